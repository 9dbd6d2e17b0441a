package rules

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// A contradiction lists the failures that contradict the statement of one rule.
type contradiction struct {
	// mechanisms decides about a failure whose mechanism is known, because other bugs can have the same symptom.
	mechanisms []evidence.Mechanism
	// symptoms decides about all other failures.
	symptoms []string
}

func (c contradiction) includes(f Failure) bool {
	if f.Mechanism != "" {
		return slices.Contains(c.mechanisms, f.Mechanism)
	}
	return slices.Contains(c.symptoms, f.Symptom)
}

// contradictions has an entry for each rule about members or transfers. Their scripts also elect, replicate and
// restart, so they meet many bugs that their statements do not mention. No entry has a crash, which does not say which
// rule was broken.
var contradictions = map[string]contradiction{
	"new-member-catches-up": {
		mechanisms: []evidence.Mechanism{evidence.InstalledSnapshot, evidence.NotApplied, evidence.StalledReplication},
		symptoms: slices.Concat(lossSymptoms, stallSymptoms, []string{
			demands.Membership, string(checkers.StaleRead), "state-machines", invariants.Snapshots.Kind(),
		}),
	},
	// Nodes that have forgotten the removal wait for a majority that includes the removed node.
	"members-survive-restart": {
		mechanisms: []evidence.Mechanism{evidence.StalledElection},
		symptoms:   slices.Concat(wrongMajoritySymptoms, stallSymptoms),
	},
	"removed-leader-retires":   wrongMajorityOrRead,
	"learner-does-not-count":   wrongMajorityOrRead,
	"one-change-at-a-time":     wrongMajority,
	"new-leader-commits-first": wrongMajority,
	"transfer-loses-nothing": {
		mechanisms: []evidence.Mechanism{evidence.OutdatedLeader, evidence.EntryRemoved},
		symptoms:   append([]string{invariants.UpToDateVotes.Kind()}, lossSymptoms...),
	},
	// A leader that still waits for its transfer keeps its role, but accepts no write.
	"failed-transfer-ends": {
		mechanisms: []evidence.Mechanism{evidence.StalledReplication},
		symptoms:   append([]string{demands.Writes}, stallSymptoms...),
	},
}

// wrongMajority has the failures in which nodes that are no majority of the voters have committed or elected.
var wrongMajority = contradiction{
	mechanisms: []evidence.Mechanism{evidence.CommitWithoutMajority, evidence.OutdatedLeader, evidence.TwoLeaders},
	symptoms:   wrongMajoritySymptoms,
}

// wrongMajorityOrRead also has the reads that such nodes have confirmed.
var wrongMajorityOrRead = contradiction{
	mechanisms: append([]evidence.Mechanism{evidence.UnconfirmedRead}, wrongMajority.mechanisms...),
	symptoms: append([]string{string(checkers.StaleRead), invariants.LinearizableReads.Kind()},
		wrongMajoritySymptoms...),
}

// lossSymptoms are the kinds of failures in which a node lacks a committed entry.
var lossSymptoms = []string{
	string(checkers.LostWrite), string(checkers.DivergedReplica), "diverged-state", "state-machine-safety",
	invariants.CommitSafety.Kind(), invariants.LeaderCompleteness.Kind(), invariants.StateMachine.Kind(),
}

// wrongMajoritySymptoms are the kinds of failures that show wrong members, or follow from counting them.
var wrongMajoritySymptoms = append([]string{
	demands.Membership, demands.OneCluster, "script", invariants.ElectionSafety.Kind(), invariants.VoteQuorum.Kind(),
	invariants.CommitRule.Kind(), invariants.Membership.Kind(),
}, lossSymptoms...)
