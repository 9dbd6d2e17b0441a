package statuses

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/doubts"
)

// Checker reports the suspicion that a run has confirmed, as a violation of one of Raft's invariants.
type Checker struct{}

// Name is "statuses".
func (Checker) Name() string { return "statuses" }

// Check needs a history for which [Applies] is true.
func (Checker) Check(_ context.Context, run *checkers.Run) checkers.Result {
	watch, suspicion := find(run.History, watchEvent), find(run.History, suspicionEvent)
	count, _ := watch.Value.Int()
	skipped := checkers.Result{Verdict: checkers.Valid, Skip: true, Needs: checkers.NeedIndexes}
	switch {
	case watch.Error != "" && watch.Key == indexesKnown:
		f := checkers.Finding{
			Class: checkers.ClassLiveness, From: watch.Time, To: watch.Time, Title: "Wrong indexes in a healthy cluster",
			Text: "the statuses of a healthy cluster are wrong: " + watch.Error,
		}
		return checkers.Result{Verdict: checkers.Invalid, Title: f.Title, Summary: f.Text, Timed: true}.WithFindings(f)
	case watch.Error != "":
		skipped.Summary = checkers.NotChecked + "`last` and `commit` in `status` may mean something else: " + watch.Error
		skipped.Advice = "recent values of `last` and `commit` with their meaning in the Raft paper, but " + watch.Error
		return skipped
	case count == 0:
		skipped.Summary = checkers.NotChecked + "no status has a last index and a commit index"
		return skipped
	case suspicion == nil:
		return withoutSuspicion(run.History, count)
	}
	invariant, _ := Suspected(run.History) // that of a later release is reported without its name
	v := invariants.Violation{
		Invariant: invariant, Name: invariant.Name(), Explanation: suspicion.Error + ".", Node: suspicion.Node,
		At: suspicion.Since,
	}
	return checkers.Result{
		Verdict: checkers.Invalid, Summary: fmt.Sprintf("%s, %s: %s", v.Invariant, v.Name, v.Explanation),
		Evidence: &checkers.InvariantsEvidence{
			Events: uint64(count), Report: invariants.Report{Violations: []invariants.Violation{v}},
		},
	}
}

// checks words what the statuses show of each invariant.
var checks = []struct {
	invariant     invariants.Invariant
	held, subject string
}{
	{invariants.CommitRule, "no commit without a quorum", "commits"},
	{invariants.CommitSafety, "no dropped entry", "logs"},
	{invariants.VoteQuorum, "no leader without a vote", "elections"},
}

// withoutSuspicion says what a number of statuses have shown, and what they could not show.
func withoutSuspicion(events []histories.Event, count int64) checkers.Result {
	unjudged := lists.Map(findAll(events, unjudgedEvent), func(e *histories.Event) string { return e.Key })
	var held, omitted []string
	for _, check := range checks {
		if slices.Contains(unjudged, check.invariant.String()) {
			omitted = append(omitted, check.subject)
		} else {
			held = append(held, check.held)
		}
	}
	summary := fmt.Sprintf("%d statuses show %s", count, lists.And(held))
	if len(omitted) > 0 {
		summary += "; " + lists.And(omitted) + " were not checked, because it is unknown which nodes are a quorum"
	}
	return checkers.Result{Verdict: checkers.Valid, Summary: summary}
}

// exitDelay is how much later than its last status the exit of a process may be recorded.
const exitDelay = 2 * time.Second

// Doubts returns what the whole history has against a suspicion, beyond what its watcher knew.
func (c Checker) Doubts(run *checkers.Run) (all []doubts.Doubt) {
	watch, suspicion := find(run.History, watchEvent), find(run.History, suspicionEvent)
	if suspicion == nil {
		return nil
	}
	add := func(rule, reason string) {
		all = append(all, doubts.Doubt{
			Rule: rule, Checkers: []string{c.Name()}, From: suspicion.Since, To: suspicion.Time, Reason: reason,
		})
	}
	if watch.Key == indexesUnchecked {
		add(doubts.UncheckedIndexes, "the run could not test what the indexes mean, so repeat it")
	}
	witnesses := lists.Map(findAll(run.History, witnessEvent), func(e *histories.Event) string { return e.Node })
	// The history of an older release names none.
	isWitness := func(node string) bool { return len(witnesses) == 0 || slices.Contains(witnesses, node) }
	for _, e := range findAll(run.History, histories.Exited) {
		if isWitness(e.Node) && e.Time >= suspicion.Since && e.Time <= suspicion.Time+exitDelay {
			add(doubts.DisturbedWitness, e.Node+" has exited meanwhile")
		}
	}
	for _, loss := range checkers.Losses(run.History) {
		if isWitness(loss.Node) && loss.Since <= suspicion.Time {
			add(doubts.DisturbedWitness, "the harness has lost "+loss.String())
		}
	}
	for _, broken := range run.Breaches {
		if broken.At <= suspicion.Time {
			add(doubts.DisturbedWitness, "a correct system may not survive "+broken.String())
		}
	}
	return all
}
