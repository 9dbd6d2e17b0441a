package trial

// This file checks the promise that a seed gives the same history in virtual time. A program can break it, for
// example with a map whose keys are pointers, so a search repeats each failure in a new process and reports the result.

import (
	"encoding/json"
	"fmt"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// Record has one line for each event of a history. It is empty if the process of the run has crashed.
type Record []string

// RecordOf returns the record of a history.
func RecordOf(events []histories.Event) Record {
	record := make(Record, len(events))
	for i := range events {
		line, err := json.Marshal(&events[i])
		if err != nil {
			line = fmt.Appendf(nil, "(the event cannot be written: %v)", err)
		}
		record[i] = string(line)
	}
	return record
}

// RecordComparison is the result of repeating a failed test.
type RecordComparison struct {
	// Exact is true if the test has failed again, with the same history.
	Exact bool
	// Text describes the result for people. Its further lines are indented.
	Text string
}

// CompareRecords compares first, the record of a failed run, with again, that of its repetition in a new process.
// failedAgain says whether the repetition has failed too.
func CompareRecords(first, again Record, failedAgain bool) RecordComparison {
	at := FirstDifference(first, again)
	switch {
	case len(first) == 0 && failedAgain:
		return RecordComparison{Exact: true, Text: "a new process crashed too, so there are no histories to compare"}
	case len(first) == 0:
		return RecordComparison{Text: "a new process did not crash, so the command may need several tries"}
	case at < 0 && failedAgain:
		return RecordComparison{Exact: true, Text: "a new process gave the same history"}
	case at < 0:
		return RecordComparison{Text: "a new process gave the same history, but not the same verdict"}
	}
	outcome := "did not fail"
	if failedAgain {
		outcome = "failed too"
	}
	firstLine, againLine := excerptsAtDifference(first.line(at), again.line(at))
	return RecordComparison{Text: fmt.Sprintf("a new process gave another history and %s, so the command may need "+
		"several tries; they differ from event %d on:\n  first: %s\n  again: %s", outcome, at, firstLine, againLine)}
}

// FirstDifference returns the index of the first event in which two records differ, or -1 if they are equal.
func FirstDifference(a, b Record) int {
	for i := range max(len(a), len(b)) {
		if a.line(i) != b.line(i) {
			return i
		}
	}
	return -1
}

// line returns the line of the event at index i, or a placeholder if the history is shorter.
func (r Record) line(i int) string {
	if i >= len(r) {
		return "(the history has ended)"
	}
	return r[i]
}

// maxShown is the number of characters that are shown of an event, so that a large value does not fill the screen.
const maxShown = 300

// excerptsAtDifference shortens two lines to about maxShown characters each, in a way that keeps their first
// difference.
func excerptsAtDifference(a, b string) (string, string) {
	x, y := []rune(a), []rune(b)
	common := 0
	for common < min(len(x), len(y)) && x[common] == y[common] {
		common++
	}
	// Up to two thirds of the shown characters precede the difference, so that the reader sees to what it belongs.
	if from := common - maxShown*2/3; from > 0 {
		a = "…" + string(x[from:])
		b = "…" + string(y[from:])
	}
	return words.Printable(words.Short(a, maxShown)), words.Printable(words.Short(b, maxShown))
}

// VersionWarning returns a warning if a test was written by another version of Capsize than the running one, and ""
// otherwise. written is empty for a test from a version that did not record itself.
func VersionWarning(written, own string) string {
	const consequence = "so its history may differ, and a failure may need another seed"
	switch written {
	case own:
		return ""
	case "":
		return "warning: this test is from an earlier version of Capsize, " + consequence
	}
	return fmt.Sprintf("warning: this test is from Capsize %s and not from %s, %s",
		words.Printable(written), own, consequence)
}
