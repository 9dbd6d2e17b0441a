// Package reading says what the names in a history of another tool mean. A [Report] lists the meanings with which a
// file was read. If a meaning could change the verdict and is not certain, the reader returns an [Uncertain] error with
// a [Mapping], which the user completes and passes back.
package reading

import (
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// Report says how a file was read.
type Report struct {
	Format   string `json:"format"`
	Workload string `json:"workload,omitempty"`
	Mapping
	// Notes say what the mapping cannot, such as the value that registers have at the beginning.
	Notes []string `json:"notes,omitempty"`
	// Truncated describes an incomplete last line, which was ignored.
	Truncated string `json:"truncated,omitempty"`
	// Disorder describes the first operation whose index or time contradicts the order of the lines, which was used.
	Disorder string `json:"disorder,omitempty"`
	// Unordered describes the first set that stands for a list, such as the result of a read. Its elements were sorted.
	Unordered string `json:"-"`
	// Line is the number of the line with the first operation of a test in a log.
	Line int `json:"-"`
	// Uninvoked is set if the file has only completions, so that it does not show when operations began.
	Uninvoked bool `json:"uninvoked,omitempty"`
	// LacksTimes is set if an operation has no time, or one that could not be read.
	LacksTimes bool `json:"-"`
	// Timing is known only once the whole history is read.
	Timing Timing `json:"-"`
	// Jepsen is set for all of Jepsen's formats, which Maelstrom writes as well.
	Jepsen bool `json:"-"`
	// Unread describes the first completion with a part that the verdict may depend on, but whose meaning is [Open].
	Unread string `json:"unread,omitempty"`
	// Guessed is an entry of a mapping for a part that was taken for the [Old] or the [New] value, although its name or
	// its form only suggests that.
	Guessed string `json:"guessed,omitempty"`
	// Cut says whether the beginning of the history is missing.
	Cut Cut `json:"-"`
}

// Cut is what a file shows about the beginning of its history.
type Cut struct {
	Likelihood Likelihood
	Evidence   string // empty below [CutLikely]
	// Orphans has an invocation for each completion that lacks one. Its F is empty if the completion does not tell what
	// was asked for, and "read" if it had no effect.
	Orphans []histories.Event
}

// Likelihood is how sure it is that the beginning of a history is missing.
type Likelihood uint8

// The likelihoods, in ascending order.
const (
	NotCut      Likelihood = iota
	CutPossible            // no reader reports this, because a file without evidence of a cut is whole
	CutLikely              // a mark is missing that such files usually have
	CutProven              // a completion has no invocation, or a list has only its end
)

// Mapping has the meanings of names in a file. A meaning that the user gives replaces the one that a reader would
// choose.
type Mapping struct {
	// Operations are by their names or numbers.
	Operations map[string]string `json:"operations,omitempty" yaml:"operations"`
	// Input has the fields of requests, and Output those of responses.
	Input  map[string]string `json:"input,omitempty" yaml:"input"`
	Output map[string]string `json:"output,omitempty" yaml:"output"`
	// Outcomes are by operation, field and value, such as "write Status=fail". The value * stands for all others.
	Outcomes map[string]string `json:"outcomes,omitempty" yaml:"outcomes"`
}

// Meanings that every section of a mapping can have.
const (
	Open   = "?"      // the user must decide
	Ignore = "ignore" // it has no influence on the verdict
)

// Meanings of the parts of a result. If a change states the old or the new value, the value of its completion is a
// micro-operation for each, which has that meaning as its function.
const (
	Token = "token" // the fencing token of a lock
	Owner = "owner" // the client for which a lock is acquired or released
	Old   = "old"   // the value of the whole object before the change
	New   = "new"   // and after it
)

// ZeroRead is the outcome that says whether a read that returned 0 found that value ("ok") or none ("absent").
const ZeroRead = "read value=0"

// Section is a part of a mapping.
type Section struct {
	Name     string
	Meanings map[string]string
	choices  []string
}

// operations are what the operation of a client can mean.
var operations = strings.Fields(`read write cas delete append append-returning-old versioned-put add add-and-get
	subtract subtract-and-get enqueue dequeue drain acquire release transfer broadcast echo generate txn`)

// IsOperation reports whether a name is one of the meanings that the operation of a client can have.
func IsOperation(name string) bool { return slices.Contains(operations, name) }

// Sections returns the parts of a mapping in the order in which people read them.
func (m Mapping) Sections() []Section {
	return []Section{
		{"operations", m.Operations, append(slices.Clip(operations), Ignore)},
		{"input", m.Input, strings.Fields("operation key value expected version node time stale final ignore")},
		{"output", m.Output, strings.Fields(`value outcome token owner old new version revision refused error attempts time
			ignore`)},
		{"outcomes", m.Outcomes, strings.Fields("ok fail unknown absent refused maybe token old new")},
	}
}

// ParseMapping reads a mapping in YAML or JSON.
func ParseMapping(r io.Reader) (m Mapping, err error) {
	text, err := yamlfile.ReadAll(r)
	if err != nil {
		return m, err
	}
	if err := yamlfile.Decode(text, &m); err != nil {
		return m, fmt.Errorf("want the sections operations, input, output and outcomes: %w",
			mistakes.InYAML(err, reflect.TypeFor[Mapping]()))
	}
	for _, s := range m.Sections() {
		for _, name := range slices.Sorted(maps.Keys(s.Meanings)) {
			switch meaning := s.Meanings[name]; {
			case meaning == Open:
				delete(s.Meanings, name) // the reader asks again
			case !slices.Contains(s.choices, meaning) && (s.Name != "operations" || meaning != name):
				return m, fmt.Errorf("%s: %q means %q: want one of %s", s.Name, name, meaning, strings.Join(s.choices, ", "))
			}
		}
	}
	return m, nil
}

// String returns the mapping in YAML, with the possible meanings as comments.
func (m Mapping) String() string {
	var b strings.Builder
	for _, s := range m.Sections() {
		if len(s.Meanings) > 0 {
			fmt.Fprintf(&b, "%s: # %s\n", s.Name, strings.Join(s.choices, ", "))
		}
		for _, name := range slices.Sorted(maps.Keys(s.Meanings)) {
			fmt.Fprintf(&b, "  %q: %q\n", name, s.Meanings[name])
		}
	}
	return b.String()
}

// Undecided returns the names whose meaning is [Open], each with its section.
func (m Mapping) Undecided() (names []string) {
	for _, s := range m.Sections() {
		for _, name := range slices.Sorted(maps.Keys(s.Meanings)) {
			if s.Meanings[name] == Open {
				names = append(names, fmt.Sprintf("%q (%s)", name, s.Name))
			}
		}
	}
	return names
}

// Unmatched returns the entries of a mapping that the report of a file does not have, each with its section. Such an
// entry had no effect, probably because it is misspelt.
func (m Mapping) Unmatched(report Mapping) (names []string) {
	found := report.Sections()
	for i, s := range m.Sections() {
		for _, name := range slices.Sorted(maps.Keys(s.Meanings)) {
			if _, matched := found[i].Meanings[name]; !matched {
				names = append(names, fmt.Sprintf("%q (%s)", name, s.Name))
			}
		}
	}
	return names
}

// Uncertain is the error of a history whose verdict depends on meanings that the file does not state.
type Uncertain struct {
	Mapping Mapping // with [Open] where the user must decide
}

// Error names what is uncertain, and ends with the mapping.
func (u *Uncertain) Error() string {
	return fmt.Sprintf("the verdict depends on the meaning of %s, which is not certain. Save the following lines in a "+
		"file, replace each %q, and pass the file with --mapping:\n\n%s",
		strings.Join(u.Mapping.Undecided(), ", "), Open, strings.TrimSuffix(u.Mapping.String(), "\n"))
}

// MaxNames is the number of different operations, or of different fields, that a history may have.
const MaxNames = 256

// ErrTooManyNames is the error of a history with more names than [MaxNames].
var ErrTooManyNames = fmt.Errorf("the history has more than %d different operations or fields, which is the limit",
	MaxNames)

// Timing says what the times of the events of a history are.
type Timing uint8

// The timings.
const (
	Measured     Timing = iota
	ByLines             // The file has no times, and each of its lines counts as a millisecond.
	WithoutTimes        // Some or all of its events have no time.
)
