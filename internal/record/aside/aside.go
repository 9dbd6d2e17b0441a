// Package aside records and judges what a workload, a check or a script has set aside before there was a finding.
//
// Code that drops or reinterprets an answer, a value, an exit or a demand adds an [Observation] to the history, usually
// with probe.Env.SetAside. It then continues as if the observation were harmless. The [Checker] makes the run unknown
// if any observation rests on a guess, and the verdict line names those that a control has set aside.
package aside

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
)

// Name is the name of the checker, and the field F of the events.
const Name = "set-aside"

// Observation is something that looks like a violation, together with its excuse.
type Observation struct {
	// Excuse, Ground and Remedy are the parts of a [grounds.Excuse].
	Excuse string
	Ground grounds.Ground
	Remedy string
	// Subject is a clause that says what was observed, such as "values of the change put vanish from the read get". It
	// has no detail of one run, so that a search can show it once for all of its tests.
	Subject string
	// Detail is the evidence of this run, such as a quoted answer. It may be empty.
	Detail string
	// Question is empty unless a control can settle a guess. It is [SameRun], or a text that its check understands.
	Question string
}

// Observe returns the observation that an excuse sets aside.
func Observe(excuse grounds.Excuse, subject, detail string) Observation {
	return Observation{
		Excuse: excuse.Name(), Ground: excuse.Ground(), Remedy: excuse.Remedy(), Subject: subject, Detail: detail,
	}
}

// Event returns the observation as an event of the observer.
func (o Observation) Event() histories.Event {
	texts := lists.Map([]string{o.Excuse, o.Subject, o.Remedy, o.Question}, histories.Word)
	return histories.Event{F: Name, Key: string(o.Ground), Value: histories.Ints(texts...), Error: o.Detail}
}

// In returns the observations of a history. One that is repeated with another detail is returned only once.
func In(history []histories.Event) (all []Observation) {
	isKnown := make(map[string]bool)
	for i := range history {
		e := &history[i]
		if e.Process != histories.Observer || e.F != Name {
			continue
		}
		o := Observation{Ground: grounds.Ground(e.Key), Detail: e.Error}
		readTexts(e.Value, &o.Excuse, &o.Subject, &o.Remedy, &o.Question)
		if !isKnown[o.ID()] {
			isKnown[o.ID()] = true
			all = append(all, o)
		}
	}
	return all
}

// readTexts sets the fields to the texts of a value, as far as it has some.
func readTexts(value histories.Value, fields ...*string) {
	texts, _ := value.Ints()
	for i, field := range fields {
		if i < len(texts) {
			*field, _ = histories.TextOf(texts[i])
		}
	}
}

// String describes the observation with its evidence, and says how to have it judged.
func (o Observation) String() string {
	text := o.Subject
	if o.Detail != "" {
		text += " (" + o.Detail + ")"
	}
	if o.Remedy != "" {
		text += "; " + o.Remedy
	}
	return text
}

const byControl = ", also without faults"

// Summary returns the subject, and says so if a control has set it aside.
func (o Observation) Summary() string {
	if o.Ground == grounds.Control {
		return o.Subject + byControl
	}
	return o.Subject
}

// QualifiesVerdict reports whether the line of a valid verdict must name the observation. A control only shows that a
// behaviour needs no fault, so a bug may still hide behind it. The same is true where the user has promised nothing.
func (o Observation) QualifiesVerdict() bool { return o.Ground == grounds.Control || o.Remedy != "" }

// Prefix begins each note about an observation, and the part of a verdict line that names one.
const Prefix = "set aside: "

// Describe returns the end of a verdict line, given the summaries of the observations that qualify it. It names only
// one, and prefers one that a control has set aside.
func Describe(summaries []string) string {
	first := slices.IndexFunc(summaries, func(summary string) bool { return strings.HasSuffix(summary, byControl) })
	text := Prefix + summaries[max(0, first)]
	if others := len(summaries) - 1; others > 0 {
		text += fmt.Sprintf(" (and %d more)", others)
	}
	return text
}

// Checker judges the observations of a run.
type Checker []Observation

// Name is "set-aside".
func (Checker) Name() string { return Name }

// Check returns unknown if an observation rests on a guess, and otherwise valid.
func (c Checker) Check(context.Context, *checkers.Run) checkers.Result {
	table := &checkers.Table{Title: "What was set aside", Columns: []string{"excuse", "ground", "observation"}}
	for _, o := range c {
		table.Rows = append(table.Rows, []string{o.Excuse, string(o.Ground), o.String()})
	}
	for _, o := range c {
		if !o.Ground.Suffices() {
			return checkers.Result{Verdict: checkers.Unknown, Summary: o.String(), Evidence: table}
		}
	}
	summary := strings.Join(lists.Union(lists.Map(c, Observation.Summary), nil), "; ")
	return checkers.Result{Verdict: checkers.Valid, Summary: summary, Evidence: table}
}
