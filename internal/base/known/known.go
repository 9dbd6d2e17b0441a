// Package known has the findings that a user already knows, so that runs and searches can go past them. An [Entry]
// names findings by their kind and by a pattern for their text, and [Suggest] writes the entry for one finding.
package known

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Entry describes known findings.
type Entry struct {
	Kind  string `json:"kind" mask:"-"`
	Match string `json:"match,omitempty"` // a regular expression for a part of the text; empty: any text
	Note  string `json:"note,omitempty"`  // for people, such as the number of an issue
	// Rule and Fault restrict the entry to some runs: see [List.In].
	Rule  string `json:"rule,omitempty" mask:"-"`
	Fault string `json:"fault,omitempty" mask:"-"`
}

// NoFault is the Fault of an entry for runs in which no fault takes effect.
const NoFault = "none"

// Crash is the kind of an unexpected exit.
const Crash = "crash"

// endingKinds are Crash and the kinds of the log lines with which a process ends. One crash is reported as two of them,
// so they are all the same to an entry.
var endingKinds = []string{Crash, "panic", "fatal-error", "fatal-signal", "failed-assertion", "uncaught-exception"}

// logKinds are the kinds of the other log lines.
var logKinds = []string{"data-race", "memory-error", "line-forbidden-by-the-plan"}

// IsCrash reports whether findings of a kind end the process of a node.
func IsCrash(kind string) bool { return slices.Contains(endingKinds, kind) }

// isOfProcess reports whether findings of a kind are exits or log lines. Their kind says little about their cause.
func isOfProcess(kind string) bool { return IsCrash(kind) || slices.Contains(logKinds, kind) }

// ProcessKinds returns the kinds for which [isOfProcess] is true.
func ProcessKinds() []string { return slices.Concat(endingKinds, logKinds) }

// Validate rejects an entry that would match no finding, or far more than was meant. It does not know all kinds.
func (e Entry) Validate() error {
	if e.Kind == "" {
		return fmt.Errorf("kind: want the kind of a finding, such as %s", Crash)
	}
	if e.Match == "" && isOfProcess(e.Kind) {
		return fmt.Errorf("match: want a pattern for the node's output, because every %s would be known otherwise", e.Kind)
	}
	if isOfProcess(e.Kind) && e.Rule+e.Fault != "" { // a run restarts such a process before it knows its later faults
		return fmt.Errorf("kind: a %s is known by its match alone, without rule or fault", e.Kind)
	}
	pattern, err := regexp.Compile(e.Match)
	if err != nil {
		return fmt.Errorf("match: %w", err)
	}
	if e.Match != "" && pattern.MatchString("") {
		return fmt.Errorf("match: %q matches every finding, because it matches an empty text", e.Match)
	}
	return nil
}

// Matches reports whether a finding is one of a valid entry. In its pattern, ^ and $ match at every line.
func (e Entry) Matches(kind, text string) bool {
	if e.Kind != kind && (!IsCrash(e.Kind) || !IsCrash(kind)) {
		return false
	}
	matches, _ := regexp.MatchString("(?m)"+e.Match, text) // the entry is valid
	return matches
}

// String returns the entry in YAML, without its note.
func (e Entry) String() string {
	text := "{kind: " + e.Kind
	if e.Rule != "" {
		text += ", rule: " + e.Rule
	}
	if e.Fault != "" {
		text += ", fault: " + e.Fault
	}
	if e.Match != "" {
		text += ", match: '" + strings.ReplaceAll(e.Match, "'", "''") + "'"
	}
	return text + "}"
}

// List is all entries of a system.
type List []Entry

// In returns the entries that apply to a run. It has played the script of a rule, or none if that is empty, and faults
// names those that have taken effect.
func (l List) In(rule string, faults []string) List {
	if len(faults) == 0 {
		faults = []string{NoFault}
	}
	return slices.DeleteFunc(slices.Clone(l), func(e Entry) bool {
		return e.Rule != "" && e.Rule != rule || e.Fault != "" && !slices.Contains(faults, e.Fault)
	})
}

// Find returns the position of the first entry that matches a finding, or -1.
func (l List) Find(kind, text string) int {
	return slices.IndexFunc(l, func(e Entry) bool { return e.Matches(kind, text) })
}

// Has reports whether a finding is known.
func (l List) Has(kind, text string) bool { return l.Find(kind, text) >= 0 }

// HasCrashes reports whether a process may end with a known finding.
func (l List) HasCrashes() bool {
	return slices.ContainsFunc(l, func(e Entry) bool { return IsCrash(e.Kind) })
}

// HasAnomalies reports whether an entry is about something else than exits and log lines.
func (l List) HasAnomalies() bool {
	return slices.ContainsFunc(l, func(e Entry) bool { return !isOfProcess(e.Kind) })
}

// Count is how often the findings of an entry have occurred.
type Count struct {
	Entry
	Count   int    `json:"count"`             // of findings in a run, and of tests in a search
	Example string `json:"example,omitempty"` // the title of one of them
}

// Occurred returns the counts that are not zero.
func Occurred(counts []Count) []Count {
	return slices.DeleteFunc(slices.Clone(counts), func(c Count) bool { return c.Count == 0 })
}
