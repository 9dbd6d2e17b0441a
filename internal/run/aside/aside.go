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
}

// Observe returns the observation that an excuse sets aside.
func Observe(excuse grounds.Excuse, subject, detail string) Observation {
	return Observation{
		Excuse: excuse.Name(), Ground: excuse.Ground(), Remedy: excuse.Remedy(), Subject: subject, Detail: detail,
	}
}

// Event returns the observation as an event of the observer.
func (o Observation) Event() histories.Event {
	texts := lists.Map([]string{o.Excuse, o.Subject, o.Remedy}, histories.Word)
	return histories.Event{F: Name, Key: string(o.Ground), Value: histories.Ints(texts...), Error: o.Detail}
}

// In returns the observations of a history. One that is repeated with another detail is returned only once.
func In(history []histories.Event) (all []Observation) {
	for i := range history {
		e := &history[i]
		if e.Process != histories.Observer || e.F != Name {
			continue
		}
		o := observationOf(e)
		isSame := func(other Observation) bool { return other.Excuse == o.Excuse && other.Subject == o.Subject }
		if !slices.ContainsFunc(all, isSame) {
			all = append(all, o)
		}
	}
	return all
}

func observationOf(e *histories.Event) Observation {
	o := Observation{Ground: grounds.Ground(e.Key), Detail: e.Error}
	texts, _ := e.Value.Ints()
	for i, field := range []*string{&o.Excuse, &o.Subject, &o.Remedy} {
		if i < len(texts) {
			*field, _ = histories.TextOf(texts[i])
		}
	}
	return o
}

// String describes the observation with its evidence, and says how to settle a guess.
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

// DescribeHabits returns the end of a verdict line, given the subjects that a control has set aside.
func DescribeHabits(subjects []string) string {
	text := "set aside, because it also happens without faults: " + subjects[0]
	if others := len(subjects) - 1; others > 0 {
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
	summary := lists.Join(c, "; ", func(o Observation) string { return o.Subject })
	return checkers.Result{Verdict: checkers.Valid, Summary: summary, Evidence: table}
}
