package nemesis

import (
	"context"
	"errors"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestAnEmergencyRunsAlone(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 3)
	run := func(ctx context.Context, heal func() error) {
		f.recorded.events = nil
		n := f.nemesis(
			Step{Fault: "pause", Target: "n1", Duration: 3 * short},
			Step{At: short, Fault: "restore", Duration: short},
			Step{At: 2 * short, Fault: "pause", Target: "n2", Duration: short},
		)
		n.injector.procedures["restore"] = schedule.Procedure{
			Inject: func(context.Context, Planned) ([]string, error) { return []string{"lost"}, nil },
			Heal:   func(context.Context, Planned) ([]string, error) { return []string{"restored"}, heal() },
		}
		if err := n.Run(ctx); err != nil {
			t.Fatal(err)
		}
	}
	overlap := func(a, b int) bool {
		at := func(id int, phase histories.Phase) int { return f.recorded.phase(t, id, phase).Index }
		return at(a, histories.Inject) < at(b, histories.Healed) && at(b, histories.Inject) < at(a, histories.Healed)
	}
	run(t.Context(), func() error { return nil })
	if overlap(1, 2) || overlap(2, 3) {
		t.Errorf("another step was active during the emergency: %v", f.recorded.events)
	}

	ctx, endClients := context.WithCancel(t.Context())
	defer endClients()
	run(ctx, func() error {
		go func() {
			wait.Sleep(ctx, 2*short)
			endClients()
		}()
		return errors.New("the tool has failed")
	})
	for _, e := range f.recorded.events[f.recorded.phase(t, 2, histories.Stuck).Index:] {
		if e.Fault.Phase == histories.Inject {
			t.Errorf("step %d began after an emergency that was not healed", e.Fault.ID)
		}
	}
}
