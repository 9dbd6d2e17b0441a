package checklist

import (
	"testing"

	"github.com/capsize-raft/capsize/internal/script/rules"
)

func TestARuleHoldsOnlyInAValidRunThatReachedItsSituation(t *testing.T) {
	for name, c := range map[string]struct {
		reach            rules.Reach
		undecided        string
		mayHaveSnapshots bool
		want             Result
	}{
		"confirmed":                  {want: Held},
		"unconfirmed":                {reach: rules.Reach{Unobserved: "no status"}, want: Held},
		"undecided run":              {undecided: "a fault was not healed", want: NotReached},
		"unproven finding":           {reach: rules.Reach{Why: "n1 acknowledged", Forbidden: true}, want: NotReached},
		"missing feature":            {reach: rules.Reach{Why: "it needs terms", Unfit: true}, want: NotApplicable},
		"no way to force a snapshot": {reach: rules.Reach{Why: "no snapshot", NoSnapshot: true}, want: NotApplicable},
		"no snapshot despite a setting": {
			reach: rules.Reach{Why: "no snapshot", NoSnapshot: true}, mayHaveSnapshots: true, want: NotReached,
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
	for count, want := range map[Count]bool{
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
	var count Count
	count.Add(Line{Result: Held})
	count.Add(Line{Result: Held, Why: "no status"}) // The reason marks it as unconfirmed.
	count.Add(Line{Result: NotApplicable, Why: "no members"})
	const want = "3 rules: 1 held, 1 unconfirmed, 0 violated, 0 not reached, 1 not applicable"
	if got := count.String(); got != want {
		t.Errorf("the summary is %q, want %q", got, want)
	}
}
