package results

import (
	"slices"
	"testing"
	"time"
)

func TestAnExitTellsOnlyCrashesApart(t *testing.T) {
	for kind, want := range map[string]bool{"stale-read": true, "crash": false} {
		first := Failure{Kind: kind, Cause: "panic log has gap"}.Symptom()
		second := Failure{Kind: kind, Cause: "panic snapshot is missing"}.Symptom()
		if got := first.resembles(second); got != want {
			t.Errorf("%s with another exit: resembles is %t, want %t", kind, got, want)
		}
	}
}

func TestTheLineAlsoHasOnlyOtherKindsOfFailure(t *testing.T) {
	f := &NightFailure{Title: "Lost write of k1", Symptoms: []Symptom{{Kind: "lost-write"}}}
	f.Join(&NightFailure{Title: "Lost write of k2", Symptoms: []Symptom{{Kind: "lost-write", Mechanism: "unsynced"}}})
	f.Join(&NightFailure{Title: "Stale read", Symptoms: []Symptom{{Kind: "stale-read"}}})
	if want := []string{"Stale read"}; !slices.Equal(f.Also, want) {
		t.Errorf("got %q, want %q", f.Also, want)
	}
}

func TestANewFailureIsNotJoinedToOneThatMayBeFixed(t *testing.T) {
	for state, want := range map[FailureState]string{
		FailureGone:      "1 failure: 1 new; 1 gone.",
		FailureUndecided: "2 failures: 1 new, 1 not shown to be gone.",
		FailureRemains:   "1 failure: 1 still there.",
	} {
		lost := []Symptom{{Kind: "lost-write"}}
		old := &NightFailure{State: state, Symptoms: lost, Culprit: "fixed", Since: time.Unix(1, 0)}
		fresh := &NightFailure{State: FailureNew, Symptoms: lost, Since: time.Unix(2, 0)}
		night := Night{Tests: []NightTest{
			{Name: "real", Faults: "explore", Failures: []*NightFailure{old}},
			{Name: "virtual", Faults: "explore", Failures: []*NightFailure{fresh}},
		}}
		if got := night.Headline(); got != want {
			t.Errorf("beside a failure that is %s: got %q, want %q", state, got, want)
		}
	}
}
