//go:build linux

package nemesis

import (
	"context"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/processes"
)

func TestHealingIsStalledByTheSystemAndNotByAnAgent(t *testing.T) {
	testenv.Slow(t)
	silent := func(f *fixture, _ *changeable) {
		f.ready = func(ctx context.Context, _ string) error { <-ctx.Done(); return ctx.Err() }
	}
	withoutLog := func(f *fixture, _ *changeable) { // the agent cannot start the process
		log := f.process("n4").Log
		if os.Remove(log) != nil || os.Mkdir(log, 0o755) != nil {
			f.t.Fatal("the log is still a file")
		}
	}
	for name, c := range map[string]struct {
		fault   string
		breaks  func(*fixture, *changeable)
		stalled bool
		pending []string
	}{
		"no answer":  {"kill", silent, true, nil},
		"no restart": {"kill", withoutLog, false, nil},
		"no change":  {"remove", func(_ *fixture, s *changeable) { s.ignored = clusters.AddLearner }, true, []string{"n4"}},
		"no join":    {"remove", withoutLog, false, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, 4)
			f.readyLimit = short
			n, system := f.changing(step(c.fault, "n4", 0, short, nil))
			planned, err := n.config.Schedule.Plan(1, View{Nodes: f.nodes, Leader: "n1"})
			if err == nil {
				n.active[1] = planned
				_, err = faultOf(planned).Inject(t.Context(), n.injector, planned)
			}
			if err != nil {
				t.Fatal(err)
			}
			c.breaks(f, system)
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			err = n.HealAll(ctx)
			if _, stalled := faultspec.IsStall(err); err == nil || stalled != c.stalled {
				t.Errorf("stalled %v: %v", stalled, err)
			}
			if got := f.recorded.phase(t, 1, histories.Stuck).Fault; got.Stalled != c.stalled || !slices.Equal(got.Pending, c.pending) {
				t.Errorf("recorded %+v", got)
			}
		})
	}
}

// A process that was not restarted has five seconds to recover from a fault.
func TestAProcessThatIsStillStartingIsNotKilled(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	f := newFixture(t, 1)
	f.readyLimit = time.Hour
	var given time.Duration
	f.ready = func(ctx context.Context, _ string) error {
		end, _ := ctx.Deadline()
		given = time.Until(end)
		return nil
	}
	processes := f.nemesis().injector.processes
	if _, err := processes.AwaitExitOrServing(t.Context(), "n1", 1); err != nil || given > time.Minute {
		t.Errorf("without a restart it has %s: %v", given, err)
	}
	if _, err := processes.End(t.Context(), "n1", 1, "kill"); err != nil {
		t.Fatal(err)
	}
	if err := processes.Restart(t.Context(), "n1", 1); err != nil {
		t.Fatal(err)
	}
	if _, err := processes.AwaitExitOrServing(t.Context(), "n1", 1); err != nil || given < time.Hour/2 {
		t.Errorf("after a restart it has %s: %v", given, err)
	}
}

func TestAProcessThatAnswersWhileItCrashesHasNotRecovered(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	f := newFixture(t, 1)
	nodes := f.nemesis().injector.processes
	if err := os.WriteFile(f.process("n1").Log, []byte("started\nfatal error: runtime: out of memory\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	// The restarted process is healthy.
	for _, want := range []processes.RecoveryState{processes.KilledCrashing, processes.Serving} {
		if got, err := nodes.AwaitExitOrServing(t.Context(), "n1", 1); err != nil || got.State != want {
			t.Errorf("%q, %v; want state %d", got, err, want)
		}
		if _, err := nodes.Restore(t.Context(), "n1", 1); err != nil {
			t.Fatal(err)
		}
	}
}
