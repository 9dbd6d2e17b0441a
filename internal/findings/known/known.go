// Package known describes the findings that a user already knows about, so that runs and searches can go past them and
// look for new bugs. An [Entry] selects findings by their kind and by a pattern for their text, and [Suggest] writes
// the entry for one finding. An entry that is too broad would hide new bugs, so [Entry.Validate] demands a pattern or a
// condition for the most general kinds.
package known

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/secrets"
)

// Entry selects the findings that belong to one known bug.
type Entry struct {
	Kind string `json:"kind" mask:"-"`
	// Match is a regular expression that must match a part of the finding's text. If it is empty, any text matches.
	Match string `json:"match,omitempty"`
	// Note is a remark for human readers, such as the number of an issue.
	Note string `json:"note,omitempty"`
	// Rule and Fault restrict the entry to the runs that play that rule or inject that fault (see [List.In]).
	Rule  string `json:"rule,omitempty" mask:"-"`
	Fault string `json:"fault,omitempty" mask:"-"`
	// Log is a regular expression that must match in the log of a node. It tells bugs with the same finding apart.
	Log string `json:"log,omitempty"`
	// Name, if it is set, is shown to the user in place of the other fields.
	Name string `json:"name,omitempty"`
	// Cause names a condition of package openbugs, which must hold at the time of the finding.
	Cause string `json:"cause,omitempty" mask:"-"`
}

// Outage is the kind that matches every finding that something did not happen in time. One stuck cluster produces
// several such findings, and which ones depends on when it got stuck.
const Outage = "outage"

// Any is the kind that matches every finding after the entry's Log or Cause was seen. It is for a bug that can have any
// consequence.
const Any = "any"

// NoFault is the value of [Entry].Fault that selects the runs in which no fault takes effect.
const NoFault = "none"

// Crash is the kind of an unexpected exit.
const Crash = "crash"

// StaleUpdate is the kind of a compare-and-swap that acts on an old value. A user who accepts stale reads has not
// accepted that.
const StaleUpdate = "stale-update"

// KindOf returns the kind of an entry for the kind of a run, without the commas that would end it in YAML.
func KindOf(runKind string) string { return strings.ReplaceAll(runKind, ",", "") }

// endingKinds lists Crash and the kinds of log line that a process writes when it or one of its threads dies. One crash
// is reported both as an exit and as such a line, so an entry with any of these kinds matches all of them.
var endingKinds = []string{
	Crash, "panic", "fatal-error", "fatal-signal", "failed-assertion", "uncaught-exception", "program-error",
	"logged-exception",
}

// logKinds lists the kinds of log line that are findings although the process may keep running.
var logKinds = []string{"data-race", "memory-error", "line-forbidden-by-the-plan"}

// IsCrash reports whether findings of a kind end the process of a node.
func IsCrash(kind string) bool { return slices.Contains(endingKinds, kind) }

// isOfProcess reports whether findings of a kind are exits or log lines. Their kind says little about their cause.
func isOfProcess(kind string) bool { return IsCrash(kind) || slices.Contains(logKinds, kind) }

// ProcessKinds returns the kinds of all findings that are exits or log lines.
func ProcessKinds() []string { return slices.Concat(endingKinds, logKinds) }

// Validate rejects an entry that would match no finding, or far more than was meant. It does not check that the kind
// exists, because this package does not know all kinds.
func (e Entry) Validate() error {
	if e.Kind == "" {
		return fmt.Errorf("kind: want the kind of a finding, such as %s", Crash)
	}
	if e.Match == "" && isOfProcess(e.Kind) {
		return fmt.Errorf("match: want a pattern for the node's output, because every %s would be known otherwise", e.Kind)
	}
	// A run must decide at once whether to restart a crashed process, before it knows its later faults and log lines.
	if isOfProcess(e.Kind) && e.Rule+e.Fault+e.Log+e.Cause != "" {
		return fmt.Errorf("kind: a %s is known by its match alone, without rule or fault, and without log or cause", e.Kind)
	}
	if e.Kind == Any && e.Log+e.Cause == "" {
		return fmt.Errorf("log: want a pattern, because the kind %s would make every finding known otherwise", Any)
	}
	if e.Kind == Outage && e.Match+e.Rule+e.Fault+e.Log+e.Cause == "" {
		return fmt.Errorf("kind: want log, match, rule or fault too, because every %s would be known otherwise", Outage)
	}
	return cmp.Or(checkPattern("match", e.Match), checkPattern("log", e.Log))
}

func checkPattern(key, text string) error {
	pattern, err := regexp.Compile(text)
	if err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	if text != "" && pattern.MatchString("") {
		return fmt.Errorf("%s: %q matches every finding, because it matches an empty text", key, text)
	}
	return nil
}

// Matches reports whether the kind and the text of a finding match the entry, which must be valid. In the pattern, ^
// and $ match at the beginning and the end of each line.
func (e Entry) Matches(kind, text string) bool {
	if e.Kind != kind && e.Kind != Any && (!IsCrash(e.Kind) || !IsCrash(kind)) {
		return false
	}
	matches, _ := regexp.MatchString("(?m)"+secrets.HiddenPattern(e.Match), text) // Validate has checked the pattern.
	return matches
}

// FindIn returns the offset at which e.Log first matches the log of a node, or -1. The entry must be valid.
func (e Entry) FindIn(log []byte) int {
	if e.Log == "" {
		return -1
	}
	match := regexp.MustCompile("(?m)" + e.Log).FindIndex(log)
	if match == nil {
		return -1
	}
	return match[0]
}

// CutsOff reports whether a finding of the entry makes the rest of its test uninformative, because later findings are
// accepted too or because the cluster does not serve.
func (e Entry) CutsOff() bool { return e.Kind == Any || e.Kind == Outage }

// IsCutOff reports whether a test with these counts was cut off by a known finding. See [Entry.CutsOff].
func IsCutOff(counts []Count) bool { return slices.ContainsFunc(Occurred(counts), Count.CutsOff) }

// String returns the entry as one line of YAML, without its note and its name.
func (e Entry) String() string {
	text := "{kind: " + e.Kind
	if e.Rule != "" {
		text += ", rule: " + e.Rule
	}
	if e.Fault != "" {
		text += ", fault: " + e.Fault
	}
	if e.Cause != "" {
		text += ", cause: " + e.Cause
	}
	if e.Match != "" {
		text += ", match: " + quoted(e.Match)
	}
	if e.Log != "" {
		text += ", log: " + quoted(e.Log)
	}
	return text + "}"
}

// JSON returns the whole entry in the form in which a plan stores it under the key "known".
func (e Entry) JSON() string {
	text, _ := json.Marshal(e) // Encoding a struct of strings cannot fail.
	return string(text)
}

func quoted(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// Title returns the name of the entry, or its YAML if it has no name.
func (e Entry) Title() string { return cmp.Or(e.Name, e.String()) }

// List holds the entries for one system.
type List []Entry

// In returns the entries that apply to a run. rule names the rule whose script the run has played, if any, and faults
// names the faults that have taken effect.
func (l List) In(rule string, faults []string) List {
	if len(faults) == 0 {
		faults = []string{NoFault}
	}
	return slices.DeleteFunc(slices.Clone(l), func(e Entry) bool {
		return e.Rule != "" && e.Rule != rule || e.Fault != "" && !slices.Contains(faults, e.Fault)
	})
}

// Find returns the index of the first entry that matches a finding regardless of its time, or -1. It skips entries that
// depend on a log line, a cause or a fault, because these apply only during an [Occurrence].
func (l List) Find(kind, text string) int {
	return slices.IndexFunc(l, func(e Entry) bool {
		return e.Log+e.Cause == "" && (e.Fault == "" || e.Fault == NoFault) && e.Matches(kind, text)
	})
}

// Has reports whether [List.Find] finds an entry.
func (l List) Has(kind, text string) bool { return l.Find(kind, text) >= 0 }

// Causes returns the causes that the entries name.
func (l List) Causes() (causes []string) {
	for _, e := range l {
		if e.Cause != "" {
			causes = append(causes, e.Cause)
		}
	}
	return causes
}

// HasLogs reports whether an entry has a pattern for the logs.
func (l List) HasLogs() bool {
	return slices.ContainsFunc(l, func(e Entry) bool { return e.Log != "" })
}

// HasCrashes reports whether any entry describes a crash.
func (l List) HasCrashes() bool {
	return slices.ContainsFunc(l, func(e Entry) bool { return IsCrash(e.Kind) })
}

// HasAnomalies reports whether any entry describes something other than an exit or a log line.
func (l List) HasAnomalies() bool {
	return slices.ContainsFunc(l, func(e Entry) bool { return !isOfProcess(e.Kind) })
}

// Count records how often the findings of an entry have occurred.
type Count struct {
	Entry
	// Count is the number of findings in a single run, or the number of affected tests in a search.
	Count int `json:"count"`
	// Example is the title of one of the findings.
	Example string `json:"example,omitempty"`
	// Report is the path of the report of the test that a search has kept as an example.
	Report string `json:"report,omitempty" mask:"-"`
}

// Occurred returns the counts that are not zero.
func Occurred(counts []Count) []Count {
	return slices.DeleteFunc(slices.Clone(counts), func(c Count) bool { return c.Count == 0 })
}
