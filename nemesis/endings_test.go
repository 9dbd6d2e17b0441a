//go:build linux

package nemesis

import (
	"context"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func TestAHealedNodeIsNotWaitedForWhenAnotherStepTakesItDown(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 2)
	run := f.runManually(t, Step{Fault: "kill", Target: "n2"}, Step{Fault: "kill", Target: "n2"})
	var first atomic.Bool
	f.ready = func(ctx context.Context, node string) error {
		if first.CompareAndSwap(false, true) { // it answers no more before the second step
			<-ctx.Done()
			return ctx.Err()
		}
		return f.serves(ctx, node)
	}
	run.begin(1)
	run.beginHealing(1)
	eventually(t, "n2 is restarted", first.Load)
	run.begin(2)
	run.end(1, 2)
	for id, want := range []string{"n2: restarted, and killed by step 2", "n2: restarted, and serves"} {
		expectPhases(t, f.recorded, id+1, injectedAndHealed...)
		if proof := f.recorded.phase(t, id+1, histories.Healed).Fault.Proof; len(proof) != 1 || proof[0] != want {
			t.Errorf("step %d is healed with %q, want %q", id+1, proof, want)
		}
	}
}

func TestANodeThatEndsAfterItsStartIsNotWaitedFor(t *testing.T) {
	f := newFixture(t, 2)
	f.readyLimit = time.Hour
	n := f.nemesis(Step{Duration: short, Fault: "kill", Target: "n2"})
	f.ready = func(ctx context.Context, node string) error {
		if err := syscall.Kill(f.pid(node), syscall.SIGKILL); err != nil {
			return err
		}
		<-ctx.Done()
		return ctx.Err()
	}
	if err := n.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	if stuck := f.recorded.phase(t, 1, histories.Stuck); !strings.Contains(stuck.Error, "it was restarted, and has ended: ") {
		t.Errorf("stuck: %s", stuck.Error)
	}
}

// A fault that could not be healed is healed again at the end, when nothing of it may be left.
func TestWhereNothingIsLeftToHealTheProofSaysSo(t *testing.T) {
	f := newFixture(t, 5)
	n, _ := f.changing()
	for _, fault := range []Fault{kill{}, term{}, crashLoop{}, rollingRestart{}, failPower{}, killAtWrite{}, requestedFault("churn")} {
		if proof, err := fault.Heal(t.Context(), n.injector, f.planned(1, fault)); err != nil || len(proof.Lines) == 0 {
			t.Errorf("%s: healed with %q, %v", fault.About().Name, proof.Lines, err)
		}
	}
}
