package aside

import (
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
)

// A control is a second run on a new cluster without faults. The healed cluster of the test cannot serve as one,
// because damage that the faults have left in it would look like a habit.
//
// A check that wants a control records a guess with a question. The harness then runs the control, and saves its
// answers with the facts of the test. Until then, and if the control cannot answer, the observation stays a guess.

// SameRun is the question whether the same plan without faults leads to the same observation. Any other question is
// answered by the check that has asked it.
const SameRun = "same-run"

// Result is what a control has shown. Run directories store these values.
type Result string

// These are all results of a control.
const (
	Shown     Result = "shown"
	Absent    Result = "absent"
	Undecided Result = "undecided"
)

// Answer is the result of a control for one observation.
type Answer struct {
	// Observation is the result of [Observation.ID].
	Observation string `json:"observation" mask:"-"`
	Result      Result `json:"result" mask:"-"`
	// Detail is a clause that says what the control has seen. It may be empty.
	Detail string `json:"detail,omitempty"`
}

// answerEvent is the field F of the events with which a control answers.
const answerEvent = "control"

// Event returns the answer as an event of the observer.
func (a Answer) Event() histories.Event {
	id := histories.Ints(histories.Word(a.Observation))
	return histories.Event{F: answerEvent, Key: string(a.Result), Value: id, Error: a.Detail}
}

// ID identifies an observation both in a test and in its control.
func (o Observation) ID() string {
	sum := fnv.New64a()
	// Writing to a hash never fails.
	_, _ = fmt.Fprintln(sum, o.Excuse, o.Subject, o.Question)
	return fmt.Sprintf("%016x", sum.Sum64())
}

// AnswersIn returns what the history of a control says about some observations of its test.
func AnswersIn(control []histories.Event, asked []Observation) (all []Answer) {
	for i := range control {
		if e := &control[i]; e.Process == histories.Observer && e.F == answerEvent {
			a := Answer{Result: Result(e.Key), Detail: e.Error}
			readTexts(e.Value, &a.Observation)
			all = append(all, a)
		}
	}
	for _, seen := range In(control) {
		isAsked := func(o Observation) bool { return o.Question == SameRun && o.ID() == seen.ID() }
		if slices.ContainsFunc(asked, isAsked) {
			all = append(all, Answer{Observation: seen.ID(), Result: Shown})
		}
	}
	return all
}

// AnswerFor returns the answer about the observation with an ID. It is undecided if there is none.
func AnswerFor(id string, all []Answer) Answer {
	if at := slices.IndexFunc(all, func(a Answer) bool { return a.Observation == id }); at >= 0 {
		return all[at]
	}
	return Answer{Observation: id, Result: Undecided}
}

// With returns the observation with the evidence of its control. It rests on that control only if the behaviour has
// occurred there too.
func (o Observation) With(a Answer) Observation {
	if a.Result == Shown {
		o.Ground = grounds.Control
	}
	if o.Detail != "" && a.Detail != "" {
		o.Detail += "; "
	}
	o.Detail += a.Detail
	return o
}
