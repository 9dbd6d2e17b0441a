package rules

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// promisingElection names the rules that promise an election. Only a cluster without a leader violates them.
var promisingElection = []string{"leader-is-replaced", "candidate-learns-term"}

// promisingOnlySafety names the rules outside of elections, commitment, reads and requests that promise no progress.
var promisingOnlySafety = []string{
	"overwritten-request", "follower-syncs-first", "leader-syncs-first", "failed-sync", "vote-survives-restart",
	"vote-survives-power-loss", "term-survives-restart", "one-change-at-a-time", "new-leader-commits-first",
}

// stallSymptoms are the symptoms of the failures in which a cluster does not serve.
var stallSymptoms = []string{"no-service", "no-recovery", "progress"}

// promisesProgress reports whether this is a rule of Raft whose statement a cluster violates by not serving.
func (r Rule) promisesProgress() bool {
	if slices.Contains(promisingElection, r.Name) {
		return true
	}
	isSafetyTopic := slices.Contains([]string{"elections", "commitment", "reads", "requests"}, r.Topic)
	isOnlySafety := isSafetyTopic || slices.Contains(promisingOnlySafety, r.Name)
	return r.isRuleOfRaft() && !isOnlySafety
}

// isRuleOfRaft reports whether the rule is one of [All].
func (r Rule) isRuleOfRaft() bool { return r.Topic != "" }

// IsViolatedBy reports whether a failure in the situation of the rule contradicts its statement. It need not, because a
// script can meet any bug on its way.
func (r Rule) IsViolatedBy(f Failure) bool {
	isStall := slices.Contains(stallSymptoms, f.Symptom)
	isUnconfirmedRead := f.Mechanism == evidence.UnconfirmedRead || f.Mechanism == evidence.ClockLease
	listed, isListed := contradictions[r.Name]
	// The order of the cases matters. Stalls and crashes are decided before the case for reads, and those rules are
	// decided before the mechanisms that apply to the remaining ones.
	switch {
	case !r.isRuleOfRaft():
		// The statement of every other script is only that the cluster survives.
		return true
	case isListed:
		return listed.includes(f)
	case slices.Contains(promisingElection, r.Name):
		// Without a known mechanism, only a cluster that does not serve at all points to a missing leader.
		mayLackLeader := f.Mechanism != "" || f.Symptom == "no-service"
		return isStall && f.Mechanism != evidence.StalledReplication && mayLackLeader
	case isStall:
		return r.promisesProgress()
	case known.IsCrash(f.Symptom):
		// A crash does not say which rule was broken. It only contradicts the promise that a node goes on or comes back.
		return r.promisesProgress() || r.Topic == "persistence"
	case r.Reads:
		isReadBug := isUnconfirmedRead || f.Mechanism == evidence.EarlyRead
		mayBeReadBug := mayBeWrongRead(f.Symptom) && allowsReadBug(f.Mechanism)
		return isReadBug || mayBeReadBug
	case r.Topic == "requests":
		// Without revisions, a write that is applied again looks like a stale read, or like the loss of a later write.
		return true
	case f.Mechanism == evidence.EarlyRead:
		// Of the remaining rules, only those about snapshots cover a read from a state that is not yet complete.
		return r.Topic == "snapshots"
	case f.Mechanism == evidence.ForgottenVote, f.Mechanism == evidence.ForgottenTerm:
		return slices.Contains(rulesAgainst[evidence.ForgottenVote], r.Name)
	case f.Mechanism == evidence.TwoLeaders:
		return r.Topic == "elections" || slices.Contains(rulesAgainst[evidence.ForgottenVote], r.Name)
	case slices.Contains(lostState, f.Mechanism):
		return r.Topic == "persistence" || r.Topic == "snapshots"
	}
	// The remaining rules keep the log safe, which a read without a confirmed leadership does not harm.
	return !isUnconfirmedRead
}

// lostState has the mechanisms in which a node loses entries that it had stored. They contradict no rule about the
// messages of running nodes.
var lostState = []evidence.Mechanism{evidence.Unsynced, evidence.UnsyncedSnapshot, evidence.LostAtRestart}

// mayBeWrongRead reports whether a kind of failure can be about the answer to a read, rather than about the log, the
// votes or the files.
func mayBeWrongRead(symptom string) bool {
	isOfSymptom := func(i invariants.Invariant) bool { return i.Kind() == symptom }
	if slices.ContainsFunc(invariants.All(), isOfSymptom) {
		return symptom == invariants.LinearizableReads.Kind()
	}
	return !slices.Contains(nonReadSymptoms, symptom)
}

// nonReadSymptoms are the kinds of failures, apart from invariants, that no bug in reads can cause.
var nonReadSymptoms = []string{
	string(checkers.LostWrite), string(checkers.DivergedReplica), string(checkers.AppliedTwice), "two-leaders",
	"diverged-state", "one-vote-a-term", "state-machine-safety", "state-machines", "fsyncs", "assertions",
}

// allowsReadBug reports whether a mechanism leaves it possible that a node has answered a read too early.
func allowsReadBug(m evidence.Mechanism) bool { return m == "" || m == evidence.NotApplied }
