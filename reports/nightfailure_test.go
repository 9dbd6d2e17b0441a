package reports

import (
	"slices"
	"testing"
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

func TestAnOldFailureSaysIfItHasAnotherSymptomTonight(t *testing.T) {
	for title, want := range map[string]bool{"Lost write on n3": false, "Stale read on n1": true} {
		run := new(NightRun)
		run.Title = title
		old := group{
			First:   &NightTest{Run: run},
			Failure: &NightFailure{State: FailureRemains, Title: "Lost write on n3", Run: run},
		}
		if fields := old.fields("runs"); slices.Contains(fields, Field{"tonight", title}) != want {
			t.Errorf("with the run %q: %v", title, fields)
		}
	}
}
