package service

import (
	"cmp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
)

func TestADemandThatCouldNotBeMadeInFullShowsNoViolation(t *testing.T) {
	type events = []histories.Event
	lost := checktest.ObservedEvent(10, histories.Event{F: histories.Lost})
	leaderless := checktest.FailedProbe(15, histories.GroupLed)
	for name, c := range map[string]struct {
		events events
		want   checkers.Verdict
		rule   string // It excuses the first finding.
	}{
		"a group without a key":       {events{leaderless}, checkers.Unknown, "keyless-group"},
		"a lost write beside it":      {events{leaderless, checktest.FailedProbe(16, histories.WriteKept)}, checkers.Invalid, "keyless-group"},
		"a change after a loss":       {events{lost, checktest.FailedProbe(15, histories.MembersChanged)}, checkers.Unknown, "unasked-node"},
		"a change before a loss":      {events{lost, checktest.FailedProbe(5, histories.MembersChanged)}, checkers.Invalid, ""},
		"another demand after a loss": {events{lost, checktest.FailedProbe(15, histories.ReplicasKept)}, checkers.Invalid, ""},
	} {
		run := checktest.RunWith(nil, c.events...)
		result := Probes(run.History)[0].Check(t.Context(), run)
		rule := cmp.Or(result.Findings()[0].Excuse, &checkers.Excuse{}).Rule
		if result.Verdict != c.want || rule != c.rule || result.HasUndecidedFinding() {
			t.Errorf("%s: %s with the excuse %q: %s", name, result.Verdict, rule, result.Summary)
		}
		if c.want == checkers.Invalid && strings.Contains(result.Title+result.Summary, "leader") {
			t.Errorf("%s: the result is about the excused finding: %s", name, result.Summary)
		}
	}
}

func TestARemovalThatStallsLaterExcusesNoQuorumThatWasChosenBesideIt(t *testing.T) {
	for _, c := range []struct {
		key    string
		healAt float64
		want   checkers.Verdict
	}{
		{histories.WriteNeeding, 16, checkers.Invalid},
		{histories.MembersLed, 16, checkers.Invalid},
		{histories.WriteNeeding, 12, checkers.Unknown},
		{histories.WriteStopped, 16, checkers.Unknown},
	} {
		run := checktest.RunWith(nil, checktest.StepOf("remove")[0], checktest.StepEvent(c.healAt, "remove", histories.Heal), checktest.FailedProbe(15, c.key),
			checktest.StalledEvent(20, "remove", "n1"))
		if got := judging.JudgeAll(t.Context(), run, Probes(run.History))[0].EffectiveVerdict(); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestNeitherLoadNorAFlippedBitExcusesAWrongAnswer(t *testing.T) {
	flip := []checkers.BrokenAssumption{{Node: "n1", Faults: "file flip", Corrupts: true, Detectable: true}}
	load := checktest.ObservedEvent(5, histories.Event{F: histories.Probed, Key: histories.Overloaded})
	for key, want := range map[string]checkers.Verdict{histories.WriteKept: checkers.Invalid, histories.LimitKept: checkers.Invalid, histories.LimitServes: checkers.Unknown} {
		run := checktest.RunWith(flip, load, checktest.FailedProbe(4, histories.WriteHealed), checktest.FailedProbe(5, key))
		results := judging.JudgeAll(t.Context(), run, Probes(run.History))
		last := results[len(results)-1]
		if last.EffectiveVerdict() != want || last.Timed != (want == checkers.Unknown) || !results[0].HasUndecidedFinding() {
			t.Errorf("%s: %+v", key, last)
		}
	}
	own := checktest.Found{Verdict: checkers.Invalid, Evidence: &checkers.Table{}}
	if got := judging.Overall(judging.JudgeAll(t.Context(), checktest.RunWith(flip), []checkers.Checker{own})); got != checkers.Invalid {
		t.Errorf("a checker without typed findings: %s", got)
	}
}
