package rules

import (
	"maps"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestARuleIsViolatedOnlyByWhatItsStatementForbids(t *testing.T) {
	for _, c := range []struct {
		rule, symptom string
		mechanism     evidence.Mechanism
		isViolated    bool
	}{
		{"leader-is-replaced", "no-service", evidence.StalledElection, true},
		{"leader-is-replaced", "no-recovery", evidence.StalledReplication, false},
		{"leader-is-replaced", "lost-write", "", false},
		{"follower-catches-up", "no-service", evidence.StalledReplication, true},
		{"follower-catches-up", "stale-read", evidence.UnconfirmedRead, false},
		{"commit-needs-majority", "lost-write", evidence.CommitWithoutMajority, true},
		{"commit-needs-majority", "crash", "", false},
		{"commit-needs-majority", "lost-write", evidence.Unsynced, false},
		{"log-survives-restart", "crash", "", true},
		{"log-survives-power-loss", invariants.Durability.Kind(), evidence.TwoLeaders, false},
		{"log-survives-power-loss", invariants.Durability.Kind(), evidence.ForgottenVote, false},
		{"vote-survives-power-loss", invariants.Durability.Kind(), evidence.ForgottenVote, true},
		{"deposed-leader-read", invariants.PersistBeforeSend.Kind(), "", false},
		{"deposed-leader-read", "stale-read", evidence.ForgottenVote, false},
		{"deposed-leader-read", "stale-read", evidence.UnconfirmedRead, true},
		{"commit-needs-majority", "no-service", "", false},
		{"follower-read", "stale-read", "", true},
		{"follower-read", "lost-write", evidence.Unsynced, false},
		{"follower-read", "crash", "", false},
		{"new-member-catches-up", "diverged-state", "", true},
		{"new-member-catches-up", "two-leaders", "", false},
		{"members-survive-restart", "membership", "", true},
		{"members-survive-restart", "lost-write", evidence.LostAtRestart, false},
		{"removed-leader-retires", "stale-read", evidence.UnconfirmedRead, true},
		{"removed-leader-retires", "stale-read", evidence.EarlyRead, false},
		{"learner-does-not-count", "lost-write", evidence.CommitWithoutMajority, true},
		{"learner-does-not-count", invariants.PersistBeforeSend.Kind(), "", false},
		{"learner-does-not-count", "crash", "", false},
		{"one-change-at-a-time", invariants.Membership.Kind(), "", true},
		{"one-change-at-a-time", "stale-read", evidence.UnconfirmedRead, false},
		{"new-leader-commits-first", "two-leaders", "", true},
		{"new-leader-commits-first", "two-leaders", evidence.ForgottenVote, false},
		{"transfer-loses-nothing", "stale-read", evidence.OutdatedLeader, true},
		{"transfer-loses-nothing", "no-service", "", false},
		{"failed-transfer-ends", "no-service", evidence.StalledReplication, true},
		{"failed-transfer-ends", "lost-write", "", false},
		// Any failure violates a script that is no rule of Raft, such as a cell.
		{Cells()[0].Name, "no-service", "", true},
	} {
		t.Run(c.rule+": "+c.symptom+": "+string(c.mechanism), func(t *testing.T) {
			rule := ruleNamed(t, c.rule)
			if got := rule.IsViolatedBy(Failure{Symptom: c.symptom, Mechanism: c.mechanism}); got != c.isViolated {
				t.Errorf("with the mechanism %q, IsViolatedBy returned %t, want %t", c.mechanism, got, c.isViolated)
			}
		})
	}
}

func TestTheListsOfStatementsNameOnlyExistingRules(t *testing.T) {
	for _, name := range slices.Concat(promisingElection, promisingOnlySafety, slices.Collect(maps.Keys(contradictions))) {
		if _, known := Named(name); !known {
			t.Errorf("the lists name the unknown rule %s, want only existing rules", name)
		}
	}
}

func TestExactlyTheRulesAboutMembersAndTransfersListTheirContradictions(t *testing.T) {
	for _, rule := range All {
		_, isListed := contradictions[rule.Name]
		if want := rule.Topic == "membership" || rule.Topic == "transfers"; isListed != want {
			t.Errorf("%s has an entry: %t, want %t", rule.Name, isListed, want)
		}
	}
}

func TestARuleDoesNotHoldIfAnyAttemptSawWhatItForbids(t *testing.T) {
	for _, c := range []struct {
		rule, key     string
		want          checkers.Verdict
		wantUndecided bool
	}{
		{"half-commits-nothing", evidence.ScriptMoved, checkers.Valid, false},
		{"half-commits-nothing", evidence.ScriptForbidden, checkers.Unknown, true},
		{"half-commits-nothing", evidence.ScriptViolated, checkers.Invalid, false},
		// A stall counts only against a rule that promises progress.
		{"half-commits-nothing", evidence.ScriptStalled, checkers.Valid, false},
		{"follower-catches-up", evidence.ScriptStalled, checkers.Unknown, false},
	} {
		t.Run(c.rule+": "+c.key, func(t *testing.T) {
			history := append(storyOf("0 confirmed reached"), histories.Event{
				Process: histories.Observer,
				F:       evidence.ScriptEvent,
				Key:     c.key,
				Node:    "n1",
				Error:   "it was seen",
			})
			checker := Checker{&schedule.Script{Rule: c.rule}}
			run := &checkers.Run{History: history}
			// The doubts turn a finding that the setup may explain into an undecided one.
			run.Doubts = checker.Doubts(run)
			got := judging.JudgeAll(t.Context(), run, []checkers.Checker{checker})[0]
			if got.Verdict != c.want {
				t.Errorf("the verdict is %s (%s), want %s", got.Verdict, got.Summary, c.want)
			}
			if undecided := got.HasUndecidedFinding(); undecided != c.wantUndecided {
				t.Errorf("HasUndecidedFinding() = %t, want %t", undecided, c.wantUndecided)
			}
		})
	}
}
