//go:build linux

package nemesis

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/nemesis/scheduler"
)

// manualRun is a run of a schedule whose steps begin and end when the test says so. With fixed times, a busy machine
// would change the order of the steps, or heal a fault before the test has looked at it.
type manualRun struct {
	t *testing.T
	n *Nemesis
}

// runManually runs steps without a time and a duration until the test ends.
func (f *fixture) runManually(t *testing.T, steps ...Step) manualRun {
	steps = slices.Clone(steps)
	for i := range steps {
		steps[i].At = time.Hour
		steps[i].Duration = time.Hour
	}
	r := manualRun{t: t, n: f.nemesis(steps...)}
	over := make(chan error, 1)
	go func() { over <- r.n.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-over; err != nil {
			t.Error(err)
		}
	})
	return r
}

// begin begins each step when the one before has taken effect or is over, and waits for the last one too.
func (r manualRun) begin(ids ...int) {
	r.t.Helper()
	for _, id := range ids {
		r.n.update(func(now time.Duration) {
			r.n.steps[id-1].At = now
			r.n.steps[id-1].Next = now
		})
		r.await(id, "takes effect or is over", scheduler.Active, scheduler.Over)
	}
}

// end heals steps one after the other.
func (r manualRun) end(ids ...int) {
	r.t.Helper()
	for _, id := range ids {
		r.beginHealing(id)
		r.await(id, "is over", scheduler.Over)
	}
}

// beginHealing does not wait for the end of the healing.
func (r manualRun) beginHealing(id int) {
	r.t.Helper()
	r.n.update(r.n.steps[id-1].Shorten)
	r.await(id, "is being healed", scheduler.Healing, scheduler.Over)
}

func (r manualRun) await(id int, what string, phases ...scheduler.Phase) {
	r.t.Helper()
	eventually(r.t, fmt.Sprintf("step %d %s", id, what), func() bool {
		r.n.mu.Lock()
		defer r.n.mu.Unlock()
		return slices.Contains(phases, r.n.steps[id-1].Phase)
	})
}
