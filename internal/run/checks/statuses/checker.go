package statuses

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// Checker reports the suspicion that a run has confirmed, as a violation of one of Raft's invariants.
type Checker struct{}

// Name is "statuses".
func (Checker) Name() string { return "statuses" }

// Check needs a history for which [Applies] is true.
func (Checker) Check(_ context.Context, run *checkers.Run) checkers.Result {
	watch, confirmed := find(run.History, watchEvent), find(run.History, suspicionEvent)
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
	case confirmed == nil:
		return withoutSuspicion(run.History, count)
	}
	// An invariant that only a later release knows is reported without its name.
	invariant, _ := Suspected(run.History)
	commit, _ := confirmed.Value.Int()
	v := invariants.Violation{
		Invariant: invariant, Name: invariant.Name(), Explanation: confirmed.Error + ".", Node: confirmed.Node,
		At: confirmed.Since, Commit: uint64(commit),
	}
	return checkers.Result{
		Verdict: checkers.Invalid, Summary: fmt.Sprintf("%s, %s: %s", v.Invariant, v.Name, v.Explanation),
		Evidence: &checkers.InvariantsEvidence{
			Events: uint64(count), Report: invariants.Report{Violations: []invariants.Violation{v}},
		},
	}
}

// checks has the words with which a summary mentions each invariant.
var checks = []struct {
	invariant     invariants.Invariant
	held, subject string
}{
	{invariants.CommitRule, "no commit without a quorum", "commits"},
	{invariants.CommitSafety, "no entry that a running process has dropped", "logs"},
	{invariants.VoteQuorum, "no leader without a vote", "elections"},
}

// unconfirmed sets aside what only a single status has suggested.
var unconfirmed = grounds.ByFact("unconfirmed-suspicion")

// withoutSuspicion says what a number of statuses have shown, and what they could not show.
func withoutSuspicion(events []histories.Event, count int64) checkers.Result {
	unjudged := lists.Map(evidence.Observations(events, unjudgedEvent), func(e *histories.Event) string { return e.Key })
	var held, omitted []string
	for _, check := range checks {
		if slices.Contains(unjudged, check.invariant.String()) {
			omitted = append(omitted, check.subject)
		} else {
			held = append(held, check.held)
		}
	}
	summary := fmt.Sprintf("%d statuses show %s", count, lists.And(held))
	isUnconfirmed := func(o aside.Observation) bool { return o.Excuse == unconfirmed.Name() }
	if slices.ContainsFunc(aside.In(events), isUnconfirmed) {
		summary += ", apart from one or more suspicions that later statuses did not confirm"
	}
	if len(omitted) > 0 {
		summary += "; " + lists.And(omitted) + " were not checked, because it is unknown which nodes are a quorum"
	}
	return checkers.Result{Verdict: checkers.Valid, Summary: summary}
}

// exitDelay is how much later than its last status the exit of a process may be recorded.
const exitDelay = 2 * time.Second

// Doubts returns what the whole history has against a suspicion, beyond what its watcher knew.
func (c Checker) Doubts(run *checkers.Run) (all []grounds.Doubt) {
	watch, confirmed := find(run.History, watchEvent), find(run.History, suspicionEvent)
	if confirmed == nil {
		return nil
	}
	add := func(rule, reason string) {
		all = append(all, grounds.Doubt{
			Rule: rule, Checkers: []string{c.Name()}, From: confirmed.Since, To: confirmed.Time, Reason: reason,
		})
	}
	if watch.Key == indexesUnchecked {
		add(grounds.UncheckedIndexes, "the run could not test what the indexes mean, so repeat it")
	}
	named := evidence.Observations(run.History, witnessEvent)
	witnesses := lists.Map(named, func(e *histories.Event) string { return e.Node })
	// The history of an older release names no witnesses, so any node may be one.
	isWitness := func(node string) bool { return len(witnesses) == 0 || slices.Contains(witnesses, node) }
	for _, e := range evidence.Observations(run.History, histories.Exited) {
		if isWitness(e.Node) && e.Time >= confirmed.Since && e.Time <= confirmed.Time+exitDelay {
			add(grounds.DisturbedWitness, e.Node+" has exited meanwhile")
		}
	}
	for _, loss := range checkers.Losses(run.History) {
		if isWitness(loss.Node) && loss.Since <= confirmed.Time {
			add(grounds.DisturbedWitness, "the harness has lost "+loss.String())
		}
	}
	for _, broken := range run.Breaches {
		if broken.At <= confirmed.Time {
			add(grounds.DisturbedWitness, "a correct system may not survive "+broken.String())
		}
	}
	return all
}

// These are the values of F in the events that [Checker] reads.
const (
	// suspicionEvent is a confirmed [suspicion]. Key is its invariant, Error its text, and Value its Commit.
	suspicionEvent = "suspicion"
	// witnessEvent names a node whose statuses have confirmed it.
	witnessEvent = "suspicion-witness"
	// unjudgedEvent says that the invariant in Key was not checked.
	unjudgedEvent = "statuses-unjudged"
	// watchEvent is the end of the watch. Value counts the statuses with both indexes. Key says what is known of their
	// meaning, and Error what is wrong with it.
	watchEvent = "statuses"
)

// These are the keys of a [watchEvent].
const (
	indexesUnchecked = ""
	// indexesChecked means that the indexes were tested, so an error refutes their meaning.
	indexesChecked = "indexes-checked"
	// indexesUnshown means that the test has neither shown nor refuted their meaning.
	indexesUnshown = "indexes-unshown"
	// indexesKnown means that the nodes are Capsize's own, so an error is a violation.
	indexesKnown   = "indexes-known"
	indexesIgnored = "indexes-ignored"
)

// Events returns the events that record a confirmed suspicion.
func (s *suspicion) Events() []histories.Event {
	events := []histories.Event{
		{F: suspicionEvent, Key: s.Invariant.String(), Node: s.Node, Since: s.Since, Error: s.Text},
	}
	if s.Commit > 0 {
		events[0].Value = histories.Int(int64(s.Commit))
	}
	for _, node := range s.Witnesses {
		events = append(events, histories.Event{F: witnessEvent, Node: node})
	}
	return events
}

// Events returns the events that record the end of a watch. The problem is the result of [CheckIndexes], or errUntested
// if that was not called.
func (s *Seen) Events(problem error) []histories.Event {
	end := histories.Event{F: watchEvent, Key: indexesChecked, Value: histories.Int(int64(s.Statuses))}
	isUntested := errors.Is(problem, errUntested)
	switch {
	case s.isOwn:
		end.Key = indexesKnown
	case isUntested:
		end.Key = indexesUnchecked
	case errors.Is(problem, errNeverAhead), errors.Is(problem, errMayBeDamage):
		end.Key = indexesUnshown
	}
	if problem != nil && !isUntested {
		end.Error = problem.Error()
	}
	events := []histories.Event{end}
	if s.Statuses > 0 && !s.hasVoters {
		events = append(events, histories.Event{F: unjudgedEvent, Key: invariants.CommitRule.String()})
	}
	if s.Statuses > 0 && s.isSelfManaged {
		events = append(events, histories.Event{F: unjudgedEvent, Key: invariants.VoteQuorum.String()})
	}
	return events
}

// Applies reports whether the statuses of a history were watched.
func Applies(events []histories.Event) bool { return find(events, watchEvent) != nil }

// Misread returns what a run has found against the indexes in its statuses, or "" if it has found nothing. Unless the
// finding refutes them, another run may still show that they are right.
func Misread(events []histories.Event) (why string, isRefuted bool) {
	e := find(events, watchEvent)
	if e == nil || e.Key != indexesChecked && e.Key != indexesUnshown {
		return "", false
	}
	return e.Error, e.Error != "" && e.Key == indexesChecked
}

// Suspected returns the invariant of the suspicion that a run has confirmed.
func Suspected(events []histories.Event) (i invariants.Invariant, found bool) {
	e := find(events, suspicionEvent)
	if e == nil {
		return 0, false
	}
	err := i.UnmarshalText([]byte(e.Key))
	return i, err == nil
}

func find(events []histories.Event, f string) *histories.Event {
	for i := range slices.Backward(events) {
		if e := &events[i]; e.Process == histories.Observer && e.F == f {
			return e
		}
	}
	return nil
}
