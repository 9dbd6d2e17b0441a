package search

import (
	"bufio"
	"io"
	"os"
	"regexp"
	"strings"
	"unicode"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
)

const (
	maxLogBytes = 4 << 20 // that are read of one node in one test
	maxWords    = 12      // of a template
	maxWordSize = 40
)

// wordsOf returns the first words of a log line that have no digit. They are the same in all lines that differ only in
// numbers, times, addresses and identifiers.
func wordsOf(line string) (words []string) {
	for word := range strings.FieldsFuncSeq(line, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-./", r)
	}) {
		if len(word) < 2 || len(word) > maxWordSize || strings.ContainsFunc(word, unicode.IsDigit) ||
			!strings.ContainsFunc(word, unicode.IsLetter) {
			continue
		}
		words = append(words, word)
		if len(words) == maxWords {
			break
		}
	}
	return words
}

// templateOf returns a regular expression for the lines with the same words as this one; "" if it has fewer than two.
func templateOf(line string) string {
	if words := wordsOf(line); len(words) > 1 {
		return lists.Join(words, ".+", regexp.QuoteMeta)
	}
	return ""
}

// countTemplates adds the lines of a log to the counts of their templates. It omits lines with obvious secrets, since
// templates are saved in schedules. A log that cannot be read adds nothing.
func countTemplates(path string, counts map[string]int) {
	file, err := os.Open(path)
	if err != nil {
		return
	}
	defer func() { _ = file.Close() }() // only read
	lines := bufio.NewScanner(io.LimitReader(file, maxLogBytes))
	lines.Buffer(nil, maxLogBytes)
	for lines.Scan() {
		template := templateOf(lines.Text())
		if counts[template] > 0 ||
			template != "" && len(counts) < maxTemplates && templateOf(mask.Text(lines.Text())) == template {
			counts[template]++
		}
	}
}
