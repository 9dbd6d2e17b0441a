package rules

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// Reach says how far a script has come. A script makes several attempts to reach the situation of each of its rounds.
type Reach struct {
	// Story has the moves of the first attempt that has reached its end, with a snapshot if the rule needs one.
	Story []evidence.Move
	// Why says why the situation did not occur. It is empty if the situation may have occurred.
	Why string
	// Unfit is true if the system lacks something that the script needs.
	Unfit bool
	// NoSnapshot is true if only the evidence of a snapshot is missing.
	NoSnapshot bool
	// Forbidden is true if the script has seen what the rule forbids. Why then describes it.
	Forbidden bool
	// Witness is true if the script would have to elect a node that never leads.
	Witness bool

	// Evidence confirms the situation of each round. It is nil if one is not confirmed.
	Evidence []string
	// Unobserved says why a round is not confirmed, although the script has come to its end.
	Unobserved string
	// LacksRound is true if no attempt of that round has come to its end.
	LacksRound bool
	// Serial says why the script has sent one request at a time, if it has.
	Serial string
}

// whyRunEnded is the reason for a script or a round of which no attempt has ended.
const whyRunEnded = "the run ended first"

// ReachIn returns how far the rule's script has come in a run.
func (r Rule) ReachIn(history []histories.Event) Reach {
	attempts := evidence.Attempts(history)
	reach := r.firstReached(attempts)
	for _, attempt := range attempts {
		for _, move := range attempt.With(evidence.ScriptSerial) {
			reach.Serial = move.Text
		}
	}

	// Forbidden behaviour in any attempt keeps the rule from holding, even if another attempt went well. So does a
	// stall, if the rule promises progress.
	if seen := r.forbiddenIn(attempts, history); seen != nil {
		return Reach{Why: "the script saw what the rule forbids: " + seen.Text, Forbidden: true, Serial: reach.Serial}
	}
	if stall, found := evidence.FirstMove(attempts, evidence.ScriptStalled); found && r.promisesProgress() {
		return Reach{Why: stall.Text, Serial: reach.Serial}
	}
	if reach.Why != "" {
		return reach
	}

	if r.Variation != nil {
		reach.Unobserved = "a varied script has no situation"
		return reach
	}

	// The rule is confirmed only if each round has an attempt that observed all of its situation.
	for round := range r.roundCount() {
		ofRound := lists.Filter(attempts, func(a evidence.Attempt) bool { return a.Round == round })
		found, missing := evidenceOf(ofRound)
		if missing != "" {
			reach.Unobserved = cmp.Or(reach.Unobserved, missing)
		}
		if !slices.ContainsFunc(ofRound, hasEnded) {
			reach.LacksRound = true
			reach.Unobserved = missing
		}
		reach.Evidence = append(reach.Evidence, found...)
	}
	if reach.Unobserved != "" {
		reach.Evidence = nil
	}
	return reach
}

// hasEnded reports whether an attempt has made all its moves, or has found that the system lacks something for them.
func hasEnded(a evidence.Attempt) bool {
	return a.Outcome == evidence.ScriptReached || a.Outcome == evidence.ScriptUnfit
}

// forbiddenIn returns the best evidence that a run has of behaviour that the rule forbids, or nil.
func (r Rule) forbiddenIn(attempts []evidence.Attempt, history []histories.Event) *evidence.Move {
	// The kinds of evidence are tried from the most certain to the least.
	for _, key := range []string{evidence.ScriptViolated, evidence.ScriptForbidden} {
		if move, found := evidence.FirstMove(attempts, key); found {
			return &move
		}
	}
	return r.unjudgedRivals(history)
}

// firstReached returns the story of the first attempt that has reached the situation, or else why none has.
func (r Rule) firstReached(attempts []evidence.Attempt) Reach {
	reach := Reach{Why: whyRunEnded}
	for _, attempt := range attempts {
		lacksSnapshot := r.Snapshots && r.Variation == nil && !attempt.Has(evidence.ScriptSnapshot)
		switch {
		case attempt.Outcome == "":
			// The run ended during this attempt, so it says nothing.
		case attempt.Outcome == evidence.ScriptReached && !lacksSnapshot:
			return Reach{Story: attempt.Moves}
		case attempt.Outcome == evidence.ScriptReached:
			reach = Reach{Why: whyNoSnapshot, NoSnapshot: true}
		case !reach.NoSnapshot:
			// A miss does not replace the reason of an earlier attempt that lacked only the snapshot.
			reach = Reach{Why: attempt.Why, Unfit: attempt.Outcome == evidence.ScriptUnfit}
			reach.Witness = attempt.Has(evidence.ScriptWitness)
		}
	}
	return reach
}

// whyNoSnapshot is the reason for a script that has reached its end, but lacks the evidence of a snapshot.
var whyNoSnapshot = fmt.Sprintf("no log line and no file shows a snapshot for a node that missed %d writes", backlog)

// evidenceOf returns the evidence of the first attempt of a round that has observed all of its situation, or else what
// is missing.
func evidenceOf(attempts []evidence.Attempt) (found []string, missing string) {
	var unobserved, missed string
	for _, attempt := range attempts {
		gaps := attempt.With(evidence.ScriptUnobserved, evidence.ScriptNoSnapshot)
		confirmed := confirmedIn(attempt)
		switch {
		case attempt.Outcome != evidence.ScriptReached:
			missed = cmp.Or(attempt.Why, missed)
		case len(gaps) > 0:
			unobserved = gaps[0].Text
		case len(confirmed) > 0:
			return confirmed, ""
		default:
			unobserved = "the history has no observations of the situation"
		}
	}
	return nil, cmp.Or(unobserved, "one of its situations did not occur: "+cmp.Or(missed, whyRunEnded))
}

// ReachAt returns how far the rule's script had come at the time of a failure. If Why is not empty, the situation of
// the rule cannot have caused the failure. mayHaveSnapshots says whether a node that has not yet caught up is likely to
// need a snapshot.
func (r Rule) ReachAt(history []histories.Event, at time.Duration, mayHaveSnapshots bool) Reach {
	reach := Reach{Why: "the script had not come that far"}
	for _, attempt := range evidence.Attempts(history) {
		// A script checks a condition when it comes to its situation, even if it cannot observe that condition.
		checked := attempt.With(evidence.ScriptConfirmed, evidence.ScriptUnobserved)
		contrary := attempt.With(evidence.ScriptRefuted, evidence.ScriptNoSnapshot)
		lacksSnapshot := r.Snapshots && !attempt.Has(evidence.ScriptSnapshot)
		// The first four cases rule the attempt out, so they must precede those that accept it as a possible cause.
		switch {
		case attempt.Began > at:
			// The attempt began after the failure, so it cannot have caused it.
		case len(contrary) > 0:
			reach.Why = contrary[0].Text
		case len(checked) == 0 || checked[0].At > at:
			// The attempt had not come to its situation at the time of the failure.
			reach.Why = cmp.Or(attempt.Why, reach.Why)
		case lacksSnapshot && !(mayHaveSnapshots && showsSnapshots(history)):
			reach.Why = "nothing shows a snapshot"
		case lacksSnapshot:
			return Reach{Unobserved: "the run failed before it showed a snapshot"}
		case attempt.Has(evidence.ScriptUnobserved):
			return Reach{Unobserved: attempt.With(evidence.ScriptUnobserved)[0].Text}
		default:
			return Reach{Evidence: confirmedIn(attempt)}
		}
	}
	return reach
}

// showsSnapshots reports whether any node was seen to have a snapshot. A Raft without them violates no rule about them.
func showsSnapshots(history []histories.Event) bool {
	return slices.ContainsFunc(history, func(e histories.Event) bool {
		return e.F == evidence.SnapshotEvent || e.Status != nil && e.Status.Snapshot > 0
	})
}

// confirmedIn words the observations that confirm the situation of an attempt.
func confirmedIn(attempt evidence.Attempt) []string {
	moves := attempt.With(evidence.ScriptConfirmed, evidence.ScriptSnapshot)
	return lists.Map(moves, func(m evidence.Move) string { return m.Statement().Phrase() })
}
