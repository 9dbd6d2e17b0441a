package service

import (
	"cmp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/check"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
)

func TestADemandThatCouldNotBeMadeInFullShowsNoViolation(t *testing.T) {
	type events = []histories.Event
	lost := checktest.ObservedEvent(10, histories.Event{F: histories.Lost})
	leaderless := checktest.FailedProbe(15, histories.GroupLed)
	for name, c := range map[string]struct {
		events events
		want   check.Verdict
		rule   string // It excuses the first finding.
	}{
		"a group without a key":       {events{leaderless}, check.Unknown, "keyless-group"},
		"a lost write beside it":      {events{leaderless, checktest.FailedProbe(16, histories.WriteKept)}, check.Invalid, "keyless-group"},
		"a change after a loss":       {events{lost, checktest.FailedProbe(15, histories.MembersChanged)}, check.Unknown, "unasked-node"},
		"a change before a loss":      {events{lost, checktest.FailedProbe(5, histories.MembersChanged)}, check.Invalid, ""},
		"another demand after a loss": {events{lost, checktest.FailedProbe(15, histories.ReplicasKept)}, check.Invalid, ""},
	} {
		run := checktest.RunWith(nil, c.events...)
		result := Probes(run.History)[0].Check(t.Context(), run)
		rule := cmp.Or(result.Findings()[0].Excuse, &check.Excuse{}).Rule
		if result.Verdict != c.want || rule != c.rule || result.HasUndecidedFinding() {
			t.Errorf("%s: %s with the excuse %q: %s", name, result.Verdict, rule, result.Summary)
		}
		if c.want == check.Invalid && strings.Contains(result.Title+result.Summary, "leader") {
			t.Errorf("%s: the result is about the excused finding: %s", name, result.Summary)
		}
	}
}

func TestARemovalThatStallsLaterExcusesNoQuorumThatWasChosenBesideIt(t *testing.T) {
	for _, c := range []struct {
		key    string
		healAt float64
		want   check.Verdict
	}{
		{histories.WriteNeeding, 16, check.Invalid},
		{histories.MembersLed, 16, check.Invalid},
		{histories.WriteNeeding, 12, check.Unknown},
		{histories.WriteStopped, 16, check.Unknown},
	} {
		run := checktest.RunWith(nil, checktest.StepOf("remove")[0], checktest.StepEvent(c.healAt, "remove", histories.Heal), checktest.FailedProbe(15, c.key),
			checktest.StalledEvent(20, "remove", "n1"))
		if got := judging.JudgeAll(t.Context(), run, Probes(run.History))[0].EffectiveVerdict(); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestNeitherLoadNorAFlippedBitExcusesAWrongAnswer(t *testing.T) {
	flip := []check.BrokenAssumption{{Node: "n1", Faults: "file flip", Corrupts: true, Detectable: true}}
	load := checktest.ObservedEvent(5, histories.Event{F: histories.Probed, Key: histories.Overloaded})
	for key, want := range map[string]check.Verdict{histories.WriteKept: check.Invalid, histories.LimitKept: check.Invalid, histories.LimitServes: check.Unknown} {
		run := checktest.RunWith(flip, load, checktest.FailedProbe(4, histories.WriteHealed), checktest.FailedProbe(5, key))
		results := judging.JudgeAll(t.Context(), run, Probes(run.History))
		last := results[len(results)-1]
		if last.EffectiveVerdict() != want || last.Timed != (want == check.Unknown) || !results[0].HasUndecidedFinding() {
			t.Errorf("%s: %+v", key, last)
		}
	}
	own := checktest.Found{Verdict: check.Invalid, Evidence: &check.Table{}}
	if got := judging.Overall(judging.JudgeAll(t.Context(), checktest.RunWith(flip), []check.Checker{own})); got != check.Invalid {
		t.Errorf("a checker without typed findings: %s", got)
	}
}
