package causes

import (
	"cmp"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
)

// placeOf refines the place that a finding names by the events that violate its invariant at a time.
func (r *Run) placeOf(f checkers.Finding, v invariants.Violation, at time.Duration) Place {
	if r.fellWhileRunning(v) {
		return part(RunningTerm, consensus)
	}
	p := stated(f.LookAt, f.Layers...)
	var revealing, other invariants.Event
	if n := len(v.Events); n > 0 {
		revealing, other = v.Events[0], v.Events[n-1]
	}
	ofTerms := v.Invariant == invariants.TermMonotone || v.Invariant == invariants.ElectionSafety
	if ofTerms && len(v.Events) == 0 && len(r.powerFailures(0, cmp.Or(v.At, Untimed))) > 0 {
		p.Aspects |= UnsyncedVote
	}
	switch v.Invariant {
	case invariants.ElectionSafety, invariants.VoteQuorum, invariants.CommitRule:
		if !r.Timeline.KeepsVoters(0, at) {
			p.Aspects |= ChangingMembers
			p.Layers = [2]string{membership, p.Layers[0]}
		}
	case invariants.Durability:
		if isAboutVote(v) {
			return part(StoredVote, consensus, storage)
		} else if revealing.Kind != invariants.Boot {
			return part(AcknowledgedAndTruncated, replication)
		}
	case invariants.PersistBeforeSend:
		if revealing.Kind == invariants.AckSend {
			p.Layers = [2]string{replication, storage}
		}
	case invariants.StateMachine:
		if other.Digest != 0 && other.Digest != revealing.Digest {
			return part(DeterminismAndSnapshot, stateMachine, sessions)
		}
	case invariants.Membership:
		if revealing.Kind == invariants.Boot {
			return part(NewMember, storage, membership)
		}
	}
	return p
}

// isAboutVote reports whether a violation is that a node no longer has its durable vote.
func isAboutVote(v invariants.Violation) bool {
	return v.Invariant == invariants.Durability && len(v.Events) > 1 && v.Events[len(v.Events)-1].Candidate != ""
}

// fellWhileRunning reports whether a violation is a term that fell although its node did not restart meanwhile.
func (r *Run) fellWhileRunning(v invariants.Violation) bool {
	if v.Invariant != invariants.TermMonotone {
		return false
	}
	if len(v.Events) > 0 {
		lower, higher := v.Events[0], v.Events[len(v.Events)-1]
		return lower.Kind != invariants.Boot && lower.Incarnation == higher.Incarnation
	}
	lower := r.Timeline.ReportsUntil(v.At)[v.Node].Term
	higher := time.Duration(-1) // when the node last reported a higher term
	exited := false
	for i := 0; i < len(r.History) && r.History[i].Time <= v.At; i++ {
		switch e := &r.History[i]; {
		case e.Node != v.Node:
		case e.F == histories.Exited:
			exited = true
		case e.Status != nil && e.Status.Up && e.Status.Term > lower:
			higher = e.Time
			exited = false
		}
	}
	mayHaveStopped := func(f timeline.Fault) bool {
		return f.Inject <= v.At && f.End(histories.Forever) >= higher && r.Timeline.MayStop(&f, v.Node)
	}
	return !exited && !slices.ContainsFunc(r.Timeline.Faults, mayHaveStopped)
}

// The errors of the reference node, etcd-raft and hashicorp/raft, and of the Rafts that are derived from them.
var (
	missingEntries = lazy.Compile(`tocommit\(\d+\) is out of range|committed, but the log ends`)
	replacedEntry  = lazy.Compile(`(?i)is committed with term|(conflict|truncat|overwrit|replac).*\bcommit|` +
		`\bcommitted\b.*(conflict|truncat|overwrit|replac|differ|mismatch)`)
)

// storageError matches the output of a process that fails while it reads its files.
var storageError = lazy.Compile(`\bEOF|(?i:corrupt|checksum|crc|decod|unmarshal|deserial|pars(e|ing)|no such file|` +
	`(\b|_)(wal\b|torn\b|load|open|replay|restor|recover(y|ing|\b)))`)

// placeOfExit concludes a place from an error that says which invariant is broken. Other errors have none, because they
// only reveal damage that any layer can have done. For example, "log not found" can follow from a compaction, from an
// old snapshot or from a lost entry.
func (r *Run) placeOfExit(message string, at time.Duration) Place {
	switch {
	case missingEntries.MatchString(message):
		return part(AcknowledgedAndKept, storage, replication)
	case storageError.MatchString(message): // A file can be truncated too.
	case replacedEntry.MatchString(message) && !r.Timeline.KeepsVoters(0, at):
		return part(JointMajorities, replication, membership)
	case replacedEntry.MatchString(message):
		return part(CommitRule, replication, consensus)
	}
	return Place{}
}
