package coverage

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

// MaxTemplates bounds the templates that a search remembers, so no more than that are read from one log either. A
// template is a pattern for the log lines that differ only in their numbers. Further templates are not counted.
const MaxTemplates = 2000

// maxLogBytes is how much of the log of one node is read in one test. It bounds the time that a verbose
// system costs the search. A lower value would miss more of the lines that come late in a test.
const maxLogBytes = 4 << 20

// TemplateOf returns a regular expression for the log lines that have the same words as line. It returns "" if line has
// fewer than two words, because such a pattern would match too many unrelated lines.
func TemplateOf(line string) string {
	if words := loglines.Words(line); len(words) > 1 {
		return lists.Join(words, ".+", regexp.QuoteMeta)
	}
	return ""
}

// CountLines counts the lines of the logs of a run, first by their node and then by their template.
func CountLines(logs map[string]string) map[string]map[string]int {
	counts := make(map[string]map[string]int)
	for node, path := range logs {
		counts[node] = countTemplates(path)
	}
	return counts
}

// countTemplates counts the lines of a log by their templates. It omits lines with obvious secrets, since templates are
// saved in schedules. It counts only the first MaxTemplates templates, and none if the log cannot be read.
func countTemplates(path string) map[string]int {
	counts := make(map[string]int)
	EachLine(path, func(line string, _ int64) {
		template := TemplateOf(line)
		if counts[template] > 0 {
			counts[template]++
			return
		}
		if template == "" || len(counts) >= MaxTemplates {
			return
		}
		// Masking is slow, so it is done only for a new template.
		hasSecret := TemplateOf(mask.Text(line)) != template
		if !hasSecret {
			counts[template] = 1
		}
	})
	return counts
}

// EachLine calls do with each line in the first maxLogBytes of a log, and with the offset at which the line begins. It
// stops silently at an error, so a log that cannot be opened has no lines.
func EachLine(path string, do func(line string, offset int64)) {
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
