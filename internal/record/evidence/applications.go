package evidence

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// AnswersEvent is F in the events of the observer about the answers to the reads of an application, and the name of
// their checker. The Error of such an event is a sentence, and its Key is one of the constants below.
const AnswersEvent = "answers"

// The results of a comparison of answers.
const (
	AnswersSame       = "same"
	AnswersDiffer     = "different"    // it is not confirmed yet
	AnswerChanged     = "confirmed"    // it is a violation
	AnswerChangedOnce = "not-repeated" // it may be one
	AnswersLeftOut    = "left-out"     // only in the runs of earlier releases; see package aside
	AnswersUntested   = "untested"     // a situation was not reached
	AnswersRestored   = "restored"     // the steps have included a restart from snapshots
	AnswersComplete   = "complete"
	AnswersIncomplete = "incomplete"
)

// MachinesEvent is like [AnswersEvent] for what the hooks of a Raft library have seen of the state machines.
const MachinesEvent = "state-machines"

// These keys say what a comparison of state machines has observed.
const (
	CommandsDiffer = "commands-differ"
	// MachinesDiverged means that one value differs in both a result and the state.
	MachinesDiverged  = "diverged"
	MachineBlocked    = "blocked"
	SnapshotTooNew    = "snapshot-too-new"
	SnapshotsConstant = "snapshots-constant"
	TablesEmpty       = "tables-empty"
	SnapshotsVary     = "snapshots-vary"
	RestoreDiffers    = "restore-differs"
	StatesDiffer      = "states-differ"
	ResultsDiffer     = "results-differ"
	StatesUncompared  = "states-not-compared"
	MachinesCompared  = "compared"
)

// ApplicationFinding is the value of one of these events that reports something wrong.
type ApplicationFinding struct {
	Title  string
	LookAt string // the function of the application
	// Fields has a line for each field that differs.
	Fields string
}

// Value returns the finding as the value of an event.
func (f ApplicationFinding) Value() histories.Value {
	texts := []int64{histories.Word(f.Title), histories.Word(f.LookAt)}
	if f.Fields != "" {
		texts = append(texts, histories.Word(f.Fields))
	}
	return histories.Ints(texts...)
}

// ApplicationFindingOf is the inverse of [ApplicationFinding.Value].
func ApplicationFindingOf(e *histories.Event) (f ApplicationFinding) {
	texts, _ := e.Value.Ints()
	for i, field := range []*string{&f.Title, &f.LookAt, &f.Fields} {
		if i < len(texts) {
			*field, _ = histories.TextOf(texts[i])
		}
	}
	return f
}

// Observations returns the events of the observer with an F, and with one of some keys if there are any.
func Observations(events []histories.Event, f string, keys ...string) (found []*histories.Event) {
	for i := range events {
		e := &events[i]
		if e.Process == histories.Observer && e.F == f && (len(keys) == 0 || slices.Contains(keys, e.Key)) {
			found = append(found, e)
		}
	}
	return found
}

// TableOf lists some of those events as the evidence of a checker.
func TableOf(title string, events []*histories.Event) *checkers.Table {
	table := &checkers.Table{Title: title, Columns: []string{"time", "result", "observation"}}
	for _, e := range events {
		table.Rows = append(table.Rows, []string{checkers.Clock(e.Since), e.Key, e.Error})
	}
	return table
}
