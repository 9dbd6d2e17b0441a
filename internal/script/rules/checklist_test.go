package rules

import (
	"testing"
)

func TestARuleHoldsOnlyInAValidRunThatReachedItsSituation(t *testing.T) {
	for name, c := range map[string]struct {
		reach            Reach
		undecided        string
		mayHaveSnapshots bool
		want             LineResult
	}{
		"confirmed":                  {want: Held},
		"unconfirmed":                {reach: Reach{Unobserved: "no status"}, want: Held},
		"undecided run":              {undecided: "a fault was not healed", want: NotReached},
		"unproven finding":           {reach: Reach{Why: "n1 acknowledged", Forbidden: true}, want: NotReached},
		"missing feature":            {reach: Reach{Why: "it needs terms", Unfit: true}, want: NotApplicable},
		"no way to force a snapshot": {reach: Reach{Why: "no snapshot", NoSnapshot: true}, want: NotApplicable},
		"no snapshot despite a setting": {
			reach: Reach{Why: "no snapshot", NoSnapshot: true}, mayHaveSnapshots: true, want: NotReached,
		},
	} {
		t.Run(name, func(t *testing.T) {
			if got := LineOf(c.reach, c.undecided, c.mayHaveSnapshots); got.Result != c.want {
				t.Errorf("LineOf returned %+v, want the result %s", got, c.want)
			}
		})
	}
}

func TestAChecklistPassesOnlyIfEnoughRulesHeld(t *testing.T) {
	for count, want := range map[LineCount]bool{
		{NotApplicable: 1}:       false,
		{Held: 1}:                true,
		{Held: 3, NotReached: 1}: true,
		{Held: 2, NotReached: 1}: false,
	} {
		t.Run(count.String(), func(t *testing.T) {
			if got := count.IsEnough(); got != want {
				t.Errorf("IsEnough returned %t, want %t", got, want)
			}
		})
	}
}

func TestUnconfirmedRulesAreCounted(t *testing.T) {
	var count LineCount
	count.Add(Line{Result: Held})
	count.Add(Line{Result: Held, Why: "no status"}) // The reason marks it as unconfirmed.
	count.Add(Line{Result: NotApplicable, Why: "no members"})
	const want = "3 rules: 1 held, 1 unconfirmed, 0 violated, 0 not reached, 1 not applicable"
	if got := count.String(); got != want {
		t.Errorf("the summary is %q, want %q", got, want)
	}
}
