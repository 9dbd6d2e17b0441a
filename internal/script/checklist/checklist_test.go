package checklist

import (
	"testing"

	"github.com/capsize-raft/capsize/internal/script/rules"
)

func TestARuleHoldsOnlyInAValidRunThatReachedItsSituation(t *testing.T) {
	for _, c := range []struct {
		reach     rules.Reach
		undecided string
		want      Result
	}{
		{rules.Reach{}, "", Held},
		{rules.Reach{Unobserved: "no status"}, "", Held},
		{rules.Reach{}, "a fault was not healed", NotReached},
		{rules.Reach{Why: "n1 acknowledged", Forbidden: true}, "", NotReached},
		{rules.Reach{Why: "it needs terms", Unfit: true}, "", NotApplicable},
		{rules.Reach{Why: "no snapshot", NoSnapshot: true}, "", NotApplicable},
	} {
		if got := LineOf(c.reach, c.undecided, false); got.Result != c.want {
			t.Errorf("%+v: got %+v, want %s", c, got, c.want)
		}
	}
}

func TestAChecklistPassesOnlyIfEnoughRulesHeld(t *testing.T) {
	for count, want := range map[Count]bool{
		{NotApplicable: 51}:      false,
		{Held: 1}:                true,
		{Held: 3, NotReached: 1}: true,
		{Held: 2, NotReached: 1}: false,
	} {
		if got := count.IsEnough(); got != want {
			t.Errorf("%s: passes is %t, want %t", count, got, want)
		}
	}
}

func TestUnconfirmedRulesAreCounted(t *testing.T) {
	var count Count
	for _, line := range []Line{{Held, ""}, {Held, "no status"}, {NotApplicable, "no members"}} {
		count.Add(line)
	}
	const want = "3 rules: 2 held (1 unconfirmed), 0 violated, 0 not reached, 1 not applicable"
	if got := count.String(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
