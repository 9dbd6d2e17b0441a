package phases

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
)

func preloadedRun(bug string) (*Run, *sharded) {
	run, s := newShardedRun(bug, "")
	run.Groups = Groups{}
	run.Preload = Preload{Keys: 1000, ValueSize: 100, Limit: time.Minute}
	return run, s
}

func TestTheSampleFindsAHundredthOfThePreloadThatOneNodeLacks(t *testing.T) {
	for bug, want := range map[string]string{
		"":           "valid a sample of the preloaded values was intact on n1, n2, n3, n4, n5",
		"loses":      "invalid a preloaded value is lost or damaged on n2",
		"truncates":  "invalid a preloaded value is lost or damaged on n2",
		"unreadable": "invalid a preloaded value cannot be read from n2",
	} {
		synctest.Test(t, func(t *testing.T) {
			run, s := preloadedRun(bug)
			err := run.preload(t.Context())
			if err != nil || len(s.values) != 1000 || len(s.values["capsize-load-7"]) != 100 || len(eventsOf(run)) > 0 {
				t.Fatalf("%v, %d values, %d events", err, len(s.values), len(eventsOf(run)))
			}
			run.demandPreload(t.Context(), func(string) bool { return true })
			wantProbes(t, run, want)
		})
	}
}

func TestAStaleReadOfThePreloadCountsOnlyIfItLasts(t *testing.T) {
	for lag, want := range map[time.Duration]string{2 * time.Second: "valid", time.Hour: "invalid"} {
		synctest.Test(t, func(t *testing.T) {
			run, s := preloadedRun("loses")
			run.Consistency = consistency.Sequential
			if err := run.preload(t.Context()); err != nil {
				t.Fatal(err)
			}
			catchUp := time.AfterFunc(lag, func() { s.locked(func() { s.bug = "" }) })
			defer catchUp.Stop()
			run.demandPreload(t.Context(), func(string) bool { return true })
			wantProbes(t, run, want)
		})
	}
}

func TestATestDoesNotBeginWithAPartOfItsPreload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		run, _ := preloadedRun("full")
		err := run.preload(t.Context())
		if err == nil || !strings.Contains(err.Error(), "only 101 of 1000 keys") || !strings.Contains(err.Error(), "no room") {
			t.Errorf("got %v", err)
		}
	})
}
