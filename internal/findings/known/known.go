// Package known has the findings that a user already knows, so that runs and searches can go past them. An [Entry]
// names findings by their kind and by a pattern for their text, and [Suggest] writes the entry for one finding.
package known

import (
	"cmp"
	"encoding/json"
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
	// Log is a regular expression that must match in the log of a node. It tells bugs with the same finding apart.
	Log  string `json:"log,omitempty"`
	Name string `json:"name,omitempty"` // for people, instead of the other fields
	// Cause names a condition of package openbugs, which must hold at the time of the finding.
	Cause string `json:"cause,omitempty" mask:"-"`
}

// Outage is the kind of an entry for all findings that something did not happen in time. One stuck cluster is reported
// as several of them, and which ones depends on when it got stuck.
const Outage = "outage"

// Any is the kind of an entry for all findings after its Log, which shows a bug that can have any consequence.
const Any = "any"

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
	// A run restarts such a process before it knows its later faults.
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

// Matches reports whether a finding is one of a valid entry. In its pattern, ^ and $ match at every line.
func (e Entry) Matches(kind, text string) bool {
	if e.Kind != kind && e.Kind != Any && (!IsCrash(e.Kind) || !IsCrash(kind)) {
		return false
	}
	matches, _ := regexp.MatchString("(?m)"+e.Match, text) // the entry is valid
	return matches
}

// FindIn returns the offset of the first match of a valid entry's Log in the log of a node, or -1.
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

// CutsOff reports whether a finding of the entry leaves the rest of its test unjudged, or without service.
func (e Entry) CutsOff() bool { return e.Kind == Any || e.Kind == Outage }

// String returns the entry in YAML, without its note.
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

// JSON returns the whole entry, as the key known of a plan has it.
func (e Entry) JSON() string {
	text, _ := json.Marshal(e) // it has only strings
	return string(text)
}

func quoted(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// Title returns the name of the entry, or else the entry itself.
func (e Entry) Title() string { return cmp.Or(e.Name, e.String()) }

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

// Find returns the position of the first entry that matches a finding at any time, or -1. Any other entry needs an
// [Occurrence].
func (l List) Find(kind, text string) int {
	return slices.IndexFunc(l, func(e Entry) bool {
		return e.Log+e.Cause == "" && (e.Fault == "" || e.Fault == NoFault) && e.Matches(kind, text)
	})
}

// Has reports whether [List.Find] finds an entry.
func (l List) Has(kind, text string) bool { return l.Find(kind, text) >= 0 }

// Causes returns those of the entries.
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
	// Report is that of the test which a search has kept for the entry.
	Report string `json:"report,omitempty" mask:"-"`
}

// Occurred returns the counts that are not zero.
func Occurred(counts []Count) []Count {
	return slices.DeleteFunc(slices.Clone(counts), func(c Count) bool { return c.Count == 0 })
}
