package statuses

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/histories"
)

// The values of F in the events of the observer that [Checker] reads.
const (
	// suspicionEvent is a confirmed [Suspicion]. Key is its invariant, and Error its text.
	suspicionEvent = "suspicion"
	// watchEvent is the end of the watch. Value counts the statuses with both indexes. Key says whether their meaning was
	// checked, and Error why it is not the usual one.
	watchEvent     = "statuses"
	indexesChecked = "indexes-checked"
)

// Event returns the event that records a confirmed suspicion.
func (s *Suspicion) Event() histories.Event {
	return histories.Event{F: suspicionEvent, Key: s.Invariant.String(), Node: s.Node, Since: s.Since, Error: s.Text}
}

// Event returns the event that records the end of a watch after which [CheckIndexes] was not called.
func (s *Seen) Event() histories.Event {
	return histories.Event{F: watchEvent, Value: histories.Int(int64(s.Statuses))}
}

// CheckedEvent is like [Seen.Event] with the result of [CheckIndexes].
func (s *Seen) CheckedEvent(problem error) histories.Event {
	e := s.Event()
	e.Key = indexesChecked
	if problem != nil {
		e.Error = problem.Error()
	}
	return e
}

// Checker reports the suspicion that a run has confirmed, as a violation of one of Raft's invariants.
type Checker struct{}

// Name is "statuses".
func (Checker) Name() string { return "statuses" }

// Applies reports whether the statuses of a history were watched.
func Applies(events []histories.Event) bool { return find(events, watchEvent) != nil }

// Misread returns why the indexes in the statuses of a history are not judged; "" if they are, or if there are none.
func Misread(events []histories.Event) string {
	if e := find(events, watchEvent); e != nil && e.Error != "" {
		return "`last` and `commit` in `status` are not judged, because they may mean something else: " + e.Error
	}
	return ""
}

func find(events []histories.Event, f string) *histories.Event {
	for i := range slices.Backward(events) {
		if e := &events[i]; e.Process == histories.Observer && e.F == f {
			return e
		}
	}
	return nil
}

// Check needs a history for which [Applies] is true.
func (Checker) Check(_ context.Context, run *checkers.Run) checkers.Result {
	watch, suspicion := find(run.History, watchEvent), find(run.History, suspicionEvent)
	count, _ := watch.Value.Int()
	skipped := checkers.Result{Verdict: checkers.Valid, Skip: true, Needs: checkers.NeedIndexes}
	switch {
	case count == 0:
		skipped.Summary = checkers.NotChecked + "no status has a last index and a commit index"
		return skipped
	case watch.Error != "":
		skipped.Summary = checkers.NotChecked + Misread(run.History)
		skipped.Advice = "`last` and `commit` with their meaning in the Raft paper, but " + watch.Error
		return skipped
	case suspicion == nil:
		summary := fmt.Sprintf("%d statuses show no commit without a quorum, no dropped entry and no leader without a vote",
			count)
		return checkers.Result{Verdict: checkers.Valid, Summary: summary}
	}
	v := invariants.Violation{Explanation: suspicion.Error + ".", Node: suspicion.Node, At: suspicion.Since}
	if why := whyUnproven(run, watch, suspicion); why != "" || v.Invariant.UnmarshalText([]byte(suspicion.Key)) != nil {
		return checkers.Result{Verdict: checkers.Valid, Summary: "unconfirmed: " + suspicion.Error + "; but " + why}
	}
	v.Name = v.Invariant.Name()
	return checkers.Result{
		Verdict: checkers.Invalid, Summary: fmt.Sprintf("%s, %s: %s", v.Invariant, v.Name, v.Explanation),
		Evidence: &checkers.InvariantsEvidence{
			Events: uint64(count), Report: invariants.Report{Violations: []invariants.Violation{v}},
		},
	}
}

// exitDelay is how much later than its last status the exit of a process may be recorded.
const exitDelay = 2 * time.Second

// whyUnproven returns what the whole history has against a suspicion, beyond what its watcher knew; "" for nothing.
func whyUnproven(run *checkers.Run, watch, suspicion *histories.Event) string {
	if watch.Key != indexesChecked {
		return "the run ended before the meaning of the indexes was checked"
	}
	for _, broken := range run.Breaches {
		if broken.At <= suspicion.Time {
			return "a correct system may not survive " + broken.String()
		}
	}
	for i := range run.History {
		e := &run.History[i]
		isBetween := e.Time >= suspicion.Since && e.Time <= suspicion.Time+exitDelay
		if e.Process == histories.Observer && (e.F == histories.Exited && isBetween || e.F == histories.Lost) {
			return e.Node + " has exited or was lost meanwhile"
		}
	}
	return ""
}
