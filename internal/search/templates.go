package search

import (
	"bufio"
	"io"
	"os"
	"regexp"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

// maxLogBytes is how much of the log of one node is read in one test.
const maxLogBytes = 4 << 20

// templateOf returns a regular expression for the log lines that have the same words as line. It returns "" if line has
// fewer than two words.
func templateOf(line string) string {
	if words := loglines.Words(line); len(words) > 1 {
		return lists.Join(words, ".+", regexp.QuoteMeta)
	}
	return ""
}

// countTemplates counts the lines of a log by their templates. It omits lines with obvious secrets, since templates are
// saved in schedules. A log that cannot be read has none.
func countTemplates(path string) map[string]int {
	counts := make(map[string]int)
	eachLine(path, func(line string, _ int64) {
		template := templateOf(line)
		if counts[template] > 0 {
			counts[template]++
			return
		}
		// Masking is slow, so it is done only for a new template.
		if template != "" && len(counts) < maxTemplates && templateOf(mask.Text(line)) == template {
			counts[template] = 1
		}
	})
	return counts
}

// eachLine calls do with each line in the first maxLogBytes of a log, and with the offset at which the line begins. It
// stops silently at an error, so a log that cannot be opened has no lines.
func eachLine(path string, do func(line string, offset int64)) {
	file, err := os.Open(path)
	if err != nil {
		return
	}
	// The file was only read.
	defer func() { _ = file.Close() }()
	lines := bufio.NewReader(io.LimitReader(file, maxLogBytes))
	var offset int64
	for {
		line, err := lines.ReadString('\n')
		// The last line may lack its line end, and then comes together with io.EOF.
		if line != "" {
			do(strings.TrimRight(line, "\r\n"), offset)
		}
		if err != nil {
			return
		}
		offset += int64(len(line))
	}
}
