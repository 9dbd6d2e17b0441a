package statuses

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clock"
)

func TestOnlyIndexesWithTheirUsualMeaningAreAccepted(t *testing.T) {
	for name, c := range map[string]struct {
		report  func(last, commit uint64) (uint64, uint64)
		problem string
	}{
		"the usual ones":       {func(last, commit uint64) (uint64, uint64) { return last, commit }, ""},
		"the applied index":    {func(_, commit uint64) (uint64, uint64) { return commit, commit }, "never seen above"},
		"the next index":       {func(last, commit uint64) (uint64, uint64) { return last + 1, commit }, "still above"},
		"the length of a log":  {func(last, commit uint64) (uint64, uint64) { return last - 5, commit }, "but only `last`"},
		"a status from before": {func(uint64, uint64) (uint64, uint64) { return 10, 10 }, "no node reported a `commit`"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var last, commit atomic.Uint64
			last.Store(10)
			commit.Store(10)
			err := CheckIndexes(t.Context(), Healthy{
				Nodes: []string{"n1", "n2", "n3"}, Clock: clock.Goroutines{Origin: time.Now()},
				Write: func(context.Context) error {
					last.Add(1)
					time.Sleep(time.Millisecond)
					commit.Add(1)
					return nil
				},
				Status: func(context.Context, string) (s histories.Status) {
					s.Last, s.Commit = c.report(last.Load(), commit.Load())
					return s
				},
			}, Seen{})
			if (err == nil) != (c.problem == "") || err != nil && !strings.Contains(err.Error(), c.problem) {
				t.Errorf("%s: %v, want %q", name, err, c.problem)
			}
		})
	}
}

func TestIndexesThatOneNodeSeldomRefreshesAreRefutedAtEveryMoment(t *testing.T) {
	for period, isRefuted := range map[time.Duration]bool{maxLag / 2: false, ConfirmationTime: true, 5 * time.Second: true} {
		for phase := time.Duration(0); phase < period; phase += period / 10 {
			synctest.Test(t, func(t *testing.T) {
				var index, sampled atomic.Uint64
				timer := clock.Goroutines{Origin: time.Now()}
				go func() {
					for wait := phase; clock.Sleep(t.Context(), timer, wait); wait = period {
						sampled.Store(index.Load())
					}
				}()
				err := CheckIndexes(t.Context(), Healthy{
					Nodes: []string{"n1", "n2", "n3"}, Clock: timer, CatchUp: 10 * time.Second,
					Write: func(context.Context) error {
						index.Add(1)
						return nil
					},
					Status: func(_ context.Context, node string) histories.Status {
						shown := index.Load()
						if node == "n3" {
							shown = sampled.Load()
						}
						return histories.Status{Up: true, Last: shown, Commit: shown}
					},
				}, Seen{ahead: 1})
				if (err != nil) != isRefuted {
					t.Errorf("every %s from %s: %v", period, phase, err)
				}
			})
		}
	}
}
