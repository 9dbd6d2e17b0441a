package search

import (
	"bufio"
	"io"
	"os"
	"regexp"
	"strings"
	"unicode"

	"github.com/capsize-raft/capsize/internal/mask"
)

const (
	maxLogBytes = 4 << 20 // that are read of one node in one test
	maxWords    = 12      // of a template
	maxWordSize = 40
)

// templateOf returns a regular expression for a log line and for all lines that differ from it only in numbers, times,
// addresses and identifiers: the first words without a digit, in order. It returns "" if there are no two such words.
func templateOf(line string) string {
	var words []string
	for word := range strings.FieldsFuncSeq(line, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-./", r)
	}) {
		if len(word) < 2 || len(word) > maxWordSize || strings.ContainsFunc(word, unicode.IsDigit) ||
			!strings.ContainsFunc(word, unicode.IsLetter) {
			continue
		}
		if words = append(words, regexp.QuoteMeta(word)); len(words) == maxWords {
			break
		}
	}
	if len(words) < 2 {
		return ""
	}
	return strings.Join(words, ".+")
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
			template != "" && len(counts) < maxTemplates && templateOf(new(mask.Mask).Text(lines.Text())) == template {
			counts[template]++
		}
	}
}
