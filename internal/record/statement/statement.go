// Package statement has the values from which a report words what has happened. A [Statement] says who did what, and
// cannot be built without the [Record] that shows it. The record also words the time, so whatever only a poll has seen
// is never dated more precisely than that poll allows.
package statement

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// Record is a place in a run directory that shows something. The zero value shows nothing.
type Record struct {
	file string
	// index orders records of equal time. It is the index of an event of the history.
	index int
	// What the record shows has happened between after and by.
	after, by time.Duration
}

const historyFile = "history.jsonl"

// Event returns the record of an event of the history.
func Event(e *histories.Event) Record { return Record{historyFile, e.Index, e.Time, e.Time} }

// Request returns the record of the beginning of an operation.
func Request(op histories.Operation) Record { return Record{historyFile, op.Invoked, op.Call, op.Call} }

// Answer returns the record of the completion of an operation.
func Answer(op histories.Operation) Record {
	return Record{historyFile, op.Returned, op.Return, op.Return}
}

// Files returns the record of a look at the files of a node.
func Files(at time.Duration) Record { return Record{"keys.json", math.MaxInt, at, at} }

// Finding returns the record of a checker's finding, which follows the events of its time.
func Finding(at time.Duration) Record { return Record{"verdict.json", math.MaxInt, at, at} }

// Outage returns the record of an outage. It precedes the events of the time of its end, which may have ended it. A
// failure without a duration follows them instead, as an exit follows the restart that has caused it.
func Outage(from, to time.Duration) Record {
	if from == to {
		return Finding(to)
	}
	return Record{"verdict.json", -1, from, to}
}

// Comparison returns the record of an event that the failed tests of a search have in common.
func Comparison(at time.Duration) Record { return Record{"run.json", math.MaxInt, at, at} }

// Since returns the record for a change that a poll has found, and that the poll at an earlier time had not.
func (r Record) Since(earlier time.Duration) Record {
	r.after = min(earlier, r.by)
	return r
}

// Exists reports whether the record shows anything.
func (r Record) Exists() bool { return r.file != "" }

// Span returns the times between which the recorded thing has happened.
func (r Record) Span() (after, by time.Duration) { return r.after, r.by }

// IsInstant reports whether the two times of the record look the same in a report.
func (r Record) IsInstant() bool { return checkers.Clock(r.after) == checkers.Clock(r.by) }

// Compare orders records by the time at which they were made, and records of equal time as the history does.
func (r Record) Compare(other Record) int {
	return cmp.Or(cmp.Compare(r.by, other.by), cmp.Compare(r.index, other.index))
}

// Statement is one or more sentences about a run. The zero value says nothing.
type Statement struct{ clauses []clause }

// clause is a part of a sentence with its record.
type clause struct {
	who, what      string
	record         Record
	beginsSentence bool
	isDated        bool
}

// New returns the statement that who did what. who is empty if what has its own subject. Without a record the
// statement says nothing.
func New(shown Record, who, what string) Statement {
	if !shown.Exists() {
		return Statement{}
	}
	return Statement{[]clause{{who: who, what: what, record: shown, beginsSentence: true}}}
}

// Told is like [New] for a step of a story. It has the present tense if the record shows an instant, which is then the
// time of the step. Otherwise it has the past tense, with the interval.
func Told(shown Record, who, does, did string) Statement {
	if shown.IsInstant() {
		return New(shown, who, does)
	}
	return New(shown, who, did).Dated()
}

// Dated adds the time of its record to the last clause.
func (s Statement) Dated() Statement {
	s.clauses = slices.Clone(s.clauses)
	if n := len(s.clauses); n > 0 {
		s.clauses[n-1].isDated = true
	}
	return s
}

// And continues the last sentence with some words, which begin with their space or comma. Without words, the
// statement does not cite the record.
func (s Statement) And(shown Record, more string) Statement {
	if !shown.Exists() || more == "" || len(s.clauses) == 0 {
		return s
	}
	return Statement{append(slices.Clone(s.clauses), clause{what: more, record: shown})}
}

// Then adds further sentences.
func (s Statement) Then(further ...Statement) Statement {
	for _, next := range further {
		s.clauses = slices.Concat(s.clauses, next.clauses)
	}
	return s
}

// Record returns the record of the first clause.
func (s Statement) Record() Record {
	if len(s.clauses) == 0 {
		return Record{}
	}
	return s.clauses[0].record
}

// Paragraph is like [Statement.String], but also capitalizes the first sentence.
func (s Statement) Paragraph() string { return capitalized(s.String()) }

// Phrase returns a statement of one sentence without its full stop, for an item of a list.
func (s Statement) Phrase() string { return strings.TrimSuffix(s.String(), ".") }

// Title is like [Statement.Phrase], but omits the last clauses if it would be longer than [words.MaxTitle].
func (s Statement) Title() string {
	for len(s.clauses) > 1 && utf8.RuneCountInString(s.Phrase()) > words.MaxTitle {
		s.clauses = s.clauses[:len(s.clauses)-1]
	}
	return words.SafeLine(s.Phrase(), words.MaxTitle)
}

// capitalized leaves the name of a node as it is.
func capitalized(sentence string) string {
	if subject, _, _ := strings.Cut(sentence, " "); strings.ContainsAny(subject, "0123456789") {
		return sentence
	}
	return words.Capitalized(sentence)
}

// String returns the sentences, each with its full stop. The first one keeps its case, because it may follow a label.
func (s Statement) String() (text string) {
	for i, c := range s.clauses {
		part := strings.TrimSpace(c.who + " " + c.what)
		switch {
		case !c.beginsSentence:
			part = c.what
		case i > 0:
			part = " " + capitalized(part)
		}
		text += part + c.when()
		if endsSentence := i+1 == len(s.clauses) || s.clauses[i+1].beginsSentence; endsSentence {
			text = strings.TrimSuffix(text, ".") + "."
		}
	}
	return text
}

func (c clause) when() string {
	switch r := c.record; {
	case !c.isDated:
		return ""
	case r.IsInstant():
		return " at " + checkers.Clock(r.by)
	default:
		return " between " + checkers.Clock(r.after) + " and " + checkers.Clock(r.by)
	}
}

// Citation names the records, as in "keys.json; history.jsonl, index 12 and 40".
func (s Statement) Citation() string {
	var files []string
	var indexes []int
	for _, c := range s.clauses {
		if c.record.file == historyFile {
			indexes = append(indexes, c.record.index)
		} else if !slices.Contains(files, c.record.file) {
			files = append(files, c.record.file)
		}
	}
	if slices.Sort(indexes); len(indexes) > 0 {
		files = append(files, historyFile+", index "+lists.And(lists.Map(slices.Compact(indexes), strconv.Itoa)))
	}
	return strings.Join(files, "; ")
}
