package reports

import "testing"

func TestAnExitTellsOnlyCrashesApart(t *testing.T) {
	for kind, want := range map[string]bool{"stale-read": true, "crash": false} {
		first := Failure{Kind: kind, Cause: "panic log has gap"}.Symptom()
		second := Failure{Kind: kind, Cause: "panic snapshot is missing"}.Symptom()
		if got := first.resembles(second); got != want {
			t.Errorf("%s with another exit: resembles is %t, want %t", kind, got, want)
		}
	}
}
