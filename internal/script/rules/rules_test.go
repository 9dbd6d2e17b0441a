package rules

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// storyOf returns a history that has the story of a script. A word is the key of an event, such as
// [evidence.ScriptReached], and a number begins an attempt of that round. So "0 missed 0 reached" has two attempts of
// the first round. The events are a second apart, beginning at zero, and the text of each is its word.
func storyOf(story string) (history []histories.Event) {
	for i, key := range strings.Fields(story) {
		e := histories.Event{
			Time:    time.Duration(i) * time.Second,
			Process: histories.Observer,
			F:       evidence.ScriptEvent,
			Key:     key,
			Error:   key,
		}
		if round, err := strconv.ParseInt(key, 10, 64); err == nil {
			e.Key = evidence.ScriptBegan
			e.Value = histories.Int(round)
		}
		history = append(history, e)
	}
	return history
}

// ruleNamed returns the rule with the given name, and fails the test if there is none.
func ruleNamed(t *testing.T, name string) Rule {
	t.Helper()
	rule, known := Named(name)
	if !known {
		t.Fatalf("there is no rule %s", name)
	}
	return rule
}

// These rules stand for the scripts with one round, with two rounds, and with a snapshot.
const oneRound, twoRounds, withSnapshot = "late-vote", "failed-sync", "snapshot-is-complete"

func TestAScriptIsValidOnlyIfAnAttemptHasReachedItsSituation(t *testing.T) {
	for _, c := range []struct {
		rule, story string
		want        checkers.Verdict
	}{
		{oneRound, "", checkers.Unknown},
		{oneRound, "0 moved", checkers.Unknown},
		{oneRound, "0 missed 0 refuted missed", checkers.Unknown},
		{oneRound, "0 unfit", checkers.Unknown},
		{oneRound, "0 missed 0 unobserved reached", checkers.Valid},
		// An older release recorded neither rounds nor observations.
		{oneRound, "began reached began missed", checkers.Valid},
		{withSnapshot, "0 confirmed no-snapshot reached", checkers.Unknown},
		{withSnapshot, "0 confirmed snapshot reached", checkers.Valid},
		{withSnapshot, "0 confirmed snapshot missed", checkers.Unknown},
	} {
		t.Run(c.rule+": "+c.story, func(t *testing.T) {
			run := &checkers.Run{History: storyOf(c.story)}
			if got := (Checker{&schedule.Script{Rule: c.rule}}).Check(t.Context(), run); got.Verdict != c.want {
				t.Errorf("the verdict is %s (%s), want %s", got.Verdict, got.Summary, c.want)
			}
		})
	}
}

func TestOnlyAnOlderRunOfSnapshotsIsJudgedByItsLogs(t *testing.T) {
	for _, c := range []struct {
		story, log string
		want       checkers.Verdict
	}{
		// An older release recorded no observations, so its log must show a transfer. The node's own snapshot is none.
		{"began reached", "took a snapshot\nrestored from snapshot 7", checkers.Unknown},
		{"began reached", "Installed remote snapshot", checkers.Valid},
		{"0 confirmed no-snapshot reached", "Installed remote snapshot", checkers.Unknown},
	} {
		t.Run(c.story+": "+c.log, func(t *testing.T) {
			run := &checkers.Run{History: storyOf(c.story), Logs: map[string]string{"n1": filepath.Join(t.TempDir(), "log")}}
			if err := os.WriteFile(run.Logs["n1"], []byte(c.log), 0o644); err != nil {
				t.Fatal(err)
			}
			if got := (Checker{&schedule.Script{Rule: withSnapshot}}).Check(t.Context(), run); got.Verdict != c.want {
				t.Errorf("with the log %q the verdict is %s (%s), want %s", c.log, got.Verdict, got.Summary, c.want)
			}
		})
	}
}

func TestARuleIsConfirmedOnlyIfEachRoundHasAnAttemptThatObservedEverything(t *testing.T) {
	for _, c := range []struct {
		rule, story string
		confirmed   bool
	}{
		{oneRound, "0 confirmed reached", true},
		{oneRound, "began reached", false},
		{oneRound, "0 confirmed unobserved reached", false},
		{oneRound, "0 unobserved reached 0 confirmed reached", true},
		{oneRound, "0 confirmed missed 0 unobserved reached", false},
		{twoRounds, "0 confirmed reached", false},
		{twoRounds, "0 confirmed reached 1 confirmed missed", false},
		{twoRounds, "0 confirmed reached 1 confirmed reached", true},
	} {
		t.Run(c.rule+": "+c.story, func(t *testing.T) {
			rule := ruleNamed(t, c.rule)
			reach := rule.ReachIn(storyOf(c.story))
			if reach.Why != "" {
				t.Errorf("the situation was not reached (%s), want it reached", reach.Why)
			}
			if hasEvidence := len(reach.Evidence) > 0; hasEvidence != c.confirmed {
				t.Errorf("the evidence is %q, want some: %t", reach.Evidence, c.confirmed)
			}
			if isObserved := reach.Unobserved == ""; isObserved != c.confirmed {
				t.Errorf("Unobserved is %q, want it empty: %t", reach.Unobserved, c.confirmed)
			}
		})
	}
}

func TestARuleIsBlamedOnlyAfterItsSituation(t *testing.T) {
	for _, c := range []struct {
		rule, story string
		at          time.Duration
		blamed      bool
	}{
		{oneRound, "", time.Hour, false},
		{oneRound, "0 moved missed", time.Hour, false},
		{oneRound, "0 moved confirmed missed", time.Hour, true},
		{oneRound, "0 moved unobserved", time.Hour, true},
		// The failure comes a second before the situation is confirmed.
		{oneRound, "0 moved confirmed reached", time.Second, false},
		{oneRound, "0 confirmed refuted missed", time.Hour, false},
		{withSnapshot, "0 confirmed no-snapshot reached", time.Hour, false},
		{withSnapshot, "0 confirmed missed", time.Hour, false},
		{withSnapshot, "0 confirmed snapshot missed", time.Hour, true},
	} {
		t.Run(c.rule+": "+c.story, func(t *testing.T) {
			rule := ruleNamed(t, c.rule)
			const mayHaveSnapshots = false
			if why := rule.ReachAt(storyOf(c.story), c.at, mayHaveSnapshots).Why; (why == "") != c.blamed {
				t.Errorf("at %s the objection is %q, want the rule blamed: %t", c.at, why, c.blamed)
			}
		})
	}
}

func TestARaftWithoutSnapshotsViolatesNoRuleAboutThem(t *testing.T) {
	rule := ruleNamed(t, withSnapshot)
	history := storyOf("0 confirmed")
	if rule.ReachAt(history, time.Minute, true).Why == "" {
		t.Error("the rule is blamed, although no node has had a snapshot")
	}
	history = append(history, histories.Event{Process: histories.Observer, F: evidence.SnapshotEvent})
	if why := rule.ReachAt(history, time.Minute, true).Why; why != "" {
		t.Errorf("after a snapshot the objection is %q, want none", why)
	}
}

func TestEveryRuleStatesItsSituation(t *testing.T) {
	for _, r := range All {
		if r.Situation == "" {
			t.Errorf("%s states no situation, want one for the checklist", r.Name)
		}
	}
}

func TestEveryRuleHasAMutant(t *testing.T) {
	text, err := os.ReadFile("../../../ci/e2e/testdata/rule-mutants.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct{ Mutants []struct{ Rules []string } }
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	var withMutant []string
	for _, mutant := range file.Mutants {
		withMutant = append(withMutant, mutant.Rules...)
	}
	for _, r := range All {
		if !slices.Contains(withMutant, r.Name) {
			t.Errorf("rule-mutants.yaml has no bug that %s finds, want at least one", r.Name)
		}
	}
}
