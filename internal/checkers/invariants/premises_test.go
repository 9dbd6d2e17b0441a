package invariants

import (
	"strings"
	"testing"
)

func TestALostVoteIsPlacedWhereItFirstShows(t *testing.T) {
	const voted, restarts = "n1 boot\nn1 persist t=2 vote=n2\n", "n1 boot t=2\n"
	for script, want := range map[string]string{
		voted + restarts:                                              "boot: lost the vote in a restart",
		voted + "n1 persist t=2\n" + restarts:                         "persist: then stored that term without a vote",
		voted + "n1 persist t=2\nn1 persist t=2 vote=n2\n" + restarts: "boot: lost the vote in a restart",
		// This trace does not say what each write contains.
		"n1 boot\nn1 term t=2\nn1 votePersist t=2 cand=n2\nn1 persist t=2\n" + restarts: "boot: no longer had that vote",
		voted + "n1 persist t=2\nn1 boot t=2 vote=n2\n":                                 "",
	} {
		found := check(parse(t, script), Options{}).Violations
		kind, text, _ := strings.Cut(want, ": ")
		switch {
		case want == "" && len(found) == 0:
		case len(found) != 1 || found[0].Events[0].Kind.String() != kind || !strings.Contains(found[0].Explanation, text):
			t.Errorf("%s: got %v, want %q", script, found, want)
		}
	}
}

func TestASecondVoteIsOneViolationHoweverOftenTheTraceRepeatsIt(t *testing.T) {
	const twice = "n1 boot\nn1 persist t=2 vote=n1\nn1 persist t=2 vote=n2\n"
	for script, want := range map[string]int{
		twice + "n1 voteSend t=2 to=n2 granted\nn1 persist t=2 vote=n2\n": 1,
		twice + "n1 persist t=2 vote=n3\n":                                2,
	} {
		if found := check(parse(t, script), Options{}).Violations; len(found) != want {
			t.Errorf("%s: got %v, want %d violations", script, found, want)
		}
	}
}

func TestNoQuorumIsJudgedByMembersThatNobodyHasRequested(t *testing.T) {
	const script = `n1 boot conf=n1
n1 persist t=1 vote=n1
n1 voteSend t=1 to=n1 granted
n1 leader t=1 conf=n1 voters=n1
n1 append i=1 t=1 h=a
n1 persist uptoIdx=1 uptoTerm=1 t=1 vote=n1
n1 commit i=1 t=1 role=leader
n1 apply i=1 t=1 h=a
n1 confApply i=1 conf=n1,n2 LOGGED
n1 append i=2 t=1 h=ab
n1 persist uptoIdx=2 uptoTerm=1 t=1 vote=n1
n1 commit i=2 t=1 role=leader
n2 boot`
	for logged, want := range map[string]Invariant{"": CommitRule, "logged=n1,n2": CommitRule, "logged=n1+n2": Membership} {
		found := check(parse(t, strings.Replace(script, "LOGGED", logged, 1)), Options{}).Violations
		if len(found) != 1 || found[0].Invariant != want {
			t.Errorf("with %q: got %v, want only %s", logged, found, want)
		}
	}
}
