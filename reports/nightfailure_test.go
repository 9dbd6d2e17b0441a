package reports

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/results"
)

func TestAnOldFailureSaysIfItHasAnotherSymptomTonight(t *testing.T) {
	for title, kind := range map[string]string{"Lost write on n2": "lost-write", "Stale read on n1": "stale-read"} {
		want := kind != "lost-write"
		run := new(results.NightRun)
		run.Title = title
		old := group{
			First: &results.NightTest{Run: run},
			Failure: &results.NightFailure{
				State: results.FailureRemains, Title: "Lost write on n3", Run: run,
				Symptoms: []results.Symptom{{Kind: "lost-write"}}, Tonight: results.Symptom{Kind: kind},
			},
		}
		if fields := old.fields("runs"); slices.Contains(fields, Field{"tonight", title}) != want {
			t.Errorf("with the run %q: %v", title, fields)
		}
	}
}
