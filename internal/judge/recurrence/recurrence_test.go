package recurrence

import (
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/known"
)

func TestOnlyACrashHasItsExitInItsIdentity(t *testing.T) {
	exit := func(line string) []checkers.Result {
		exits := &checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{{Exit: &histories.Exit{Tail: []string{line}}}}}
		return []checkers.Result{{Checker: "exits", Verdict: checkers.Invalid, Evidence: exits}}
	}
	gap := exit("panic: entry 7 is missing")
	for name, c := range map[string]struct {
		a, b Identity
		want bool
	}{
		"a wrong answer beside a crash": {IdentityOf("stale-read", nil), IdentityOf("stale-read", gap), true},
		"another number":                {IdentityOf("crash", gap), IdentityOf("crash", exit("panic: entry 12 is missing")), true},
		"colours":                       {IdentityOf("crash", gap), IdentityOf("crash", exit("panic: \x1b[31mentry\x1b[0m 7 is missing")), true},
		"another reason":                {IdentityOf("crash", gap), IdentityOf("crash", exit("panic: the disk is full")), false},
		"another kind":                  {IdentityOf("stale-read", nil), IdentityOf("lost-write", nil), false},
	} {
		if got := c.a.Matches(c.b); got != c.want {
			t.Errorf("%s: %+v matches %+v: %t", name, c.a, c.b, got)
		}
	}
}

func TestOnlyTheSameFailureFailsAndOnlyAFullCheckPasses(t *testing.T) {
	vote, read := Identity{Kind: "one-vote-a-term"}, Identity{Kind: "stale-read"}
	listed, added := known.Entry{Kind: "crash"}, known.Entry{Kind: "lost-write"}
	openBug := known.Count{Kind: known.Any, Cause: "late-snapshot"}
	passed := func(met known.Count, lost ...string) Test {
		return Test{IsDecided: true, HadFaults: true, LostChecks: lost, Known: []known.Count{met}}
	}
	for name, c := range map[string]struct {
		symptom Identity
		test    Test
		want    Answer
	}{
		"the same failure":                  {vote, Test{Violation: &vote, LostChecks: []string{"votes"}}, Fails},
		"another failure":                   {vote, Test{Violation: &read}, FailsOtherwise},
		"it may be an open bug":             {vote, Test{Violation: &vote, Doubts: []string{"late-snapshot"}}, Inconclusive},
		"the first run had that doubt too":  {vote, Test{Violation: &vote, Doubts: []string{"lost before"}}, Fails},
		"an undecided test":                 {vote, Test{HadFaults: true}, Inconclusive},
		"a pass":                            {vote, passed(openBug, "lost before", "late-snapshot"), Passes},
		"a pass without its check":          {vote, passed(openBug, "votes"), Inconclusive},
		"clients need no hook":              {read, passed(openBug, "votes"), Passes},
		"an entry that the first run had":   {read, passed(known.Count{Entry: listed, Count: 1}), Passes},
		"an entry that the first run lacks": {read, passed(known.Count{Entry: added, Count: 1}), Inconclusive},
		"an open bug has ended the test":    {read, passed(known.Count{Entry: openBug.Entry, Count: 1}), Inconclusive},
		"no fault took effect":              {read, Test{IsDecided: true}, Inconclusive},
	} {
		f := Failure{
			Symptoms: []Identity{c.symptom}, HadFaults: true, LostChecks: []string{"lost before"},
			Known: []string{listed.String(), openBug.Entry.String()},
		}
		if got, reason := f.Classify(c.test); got != c.want {
			t.Errorf("%s: got the answer %d (%s), want %d", name, got, reason, c.want)
		}
	}
	if got, _ := (Failure{}).Classify(Test{IsDecided: true}); got != Passes {
		t.Errorf("a failure without faults needs none, but the answer is %d", got)
	}
}

func TestARarerFailureNeedsMorePasses(t *testing.T) {
	for counts, want := range map[Counts]int{
		{Failed: 12}: 12, {Failed: 6, Passed: 6}: 17, {Failed: 3, Passed: 9}: 53, {Failed: 1, Passed: 11}: 300, {}: 300,
	} {
		if got := counts.PassesNeeded(); got != want {
			t.Errorf("after %+v: %d, want %d", counts, got, want)
		}
	}
}

func TestInconclusiveTestsAreNoPasses(t *testing.T) {
	failing := Counts{Failed: 7}
	for other, want := range map[Counts]bool{{Passed: 14}: true, {Passed: 1, Inconclusive: 13}: false} {
		if failing.IsFarMoreThan(other) != want || other.Lacks(failing.Failures()) != want {
			t.Errorf("%+v: want %t", other, want)
		}
	}
}
