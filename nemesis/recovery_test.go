package nemesis

import (
	"context"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func TestNoFaultFollowsUntilEveryNodeHasRecovered(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 3)
	steps := []Step{
		{Fault: "pause", Target: "n1", Duration: 3 * short},
		{Fault: "pause", Target: "n2", Duration: short, Entry: "all", AfterRecovery: true},
		{Fault: "pause", Target: "n3", Duration: short, Entry: "all"},
	}
	if err := f.nemesis(steps...).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, id := range []int{2, 3} {
		if f.recorded.phase(t, id, histories.Inject).Index < f.recorded.phase(t, 1, histories.Healed).Index {
			t.Errorf("step %d began before the first was healed", id)
		}
	}

	f.recorded.events = nil
	ctx, endClients := context.WithCancel(t.Context())
	defer endClients()
	f.ready = func(ctx context.Context, node string) error {
		if node == "n3" { // it is stuck until the run ends
			endClients()
		}
		return ctx.Err()
	}
	if err := f.nemesis(steps...).Run(ctx); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	expectPhases(t, f.recorded, 2, histories.Missed)
	expectPhases(t, f.recorded, 3, histories.Missed)
}
