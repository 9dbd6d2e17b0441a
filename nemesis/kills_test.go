//go:build linux

package nemesis

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func TestAnOrderlyRestartEndsTheProcessBySIGTERM(t *testing.T) {
	f := newFixture(t, 3)
	before := f.pid("n2")
	n := f.nemesis(Step{Fault: "term", Target: "n2", Duration: short})
	if err := n.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	if proof := f.recorded.phase(t, 1, histories.TookEffect).Fault.Proof[0]; !strings.Contains(proof, "SIGTERM") {
		t.Errorf("proof %q", proof)
	}
	if !gone(before) || f.pid("n2") == before {
		t.Error("the process was not ended and started again")
	}
}

func TestAProcessThatIgnoresSIGTERMIsAMissedFaultAndRunsInTheEnd(t *testing.T) {
	f := newFixture(t, 1, func(c *testCluster) { c.flags = []string{"deaf to SIGTERM"} })
	n := f.nemesis(Step{Fault: "term", Target: "n1", Duration: short, Params: map[string]string{"patience": "200ms"}})
	if err := n.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, undone...)
	if hung := f.recorded.phase(t, 1, histories.Missed).Fault.Hung; hung != "" {
		t.Errorf("%s counts as hung, although it never got the signal", hung)
	}
	if err := f.serves(t.Context(), "n1"); err != nil {
		t.Error(err)
	}
}

func TestAProcessThatHangsAtSIGTERMPrintsItsStacksAndRunsInTheEnd(t *testing.T) {
	f := newFixture(t, 1, func(c *testCluster) { c.flags = []string{"hangs at SIGTERM"} })
	n := f.nemesis(Step{Fault: "term", Target: "n1", Duration: short, Params: map[string]string{"patience": "1s"}})
	if err := n.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, undone...)
	if missed := f.recorded.phase(t, 1, histories.Missed); missed.Fault.Hung != "n1" || missed.Fault.Took == 0 {
		t.Errorf("the fault ends with %q: %+v", missed.Error, missed.Fault)
	}
	if log := f.log("n1"); !strings.Contains(log, "nemesis.serveNode(") {
		t.Errorf("the log has no stacks:\n%s", log)
	}
	if err := f.serves(t.Context(), "n1"); err != nil {
		t.Error(err)
	}
}

// awaitLives waits until it has seen a node run as that many different processes.
func (f *fixture) awaitLives(node string, count int) {
	f.t.Helper()
	pids := make(map[int]bool)
	eventually(f.t, node+" is restarted repeatedly", func() bool {
		reply, err := f.controller.Signal(f.t.Context(), node, "db", "cont")
		if err == nil { // otherwise it is down
			pids[reply.Pid] = true
		}
		return len(pids) >= count
	})
}

func TestACrashLoopKillsAgainAndAgain(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 3)
	run := f.runManually(t, Step{Fault: "crash-loop", Target: "n1,n3", Params: map[string]string{"up": "60ms", "down": "20ms"}})
	run.begin(1)
	f.awaitLives("n1", 3)
	run.end(1)
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	proof := f.recorded.phase(t, 1, histories.Healed).Fault.Proof
	if len(proof) != 4 || !strings.Contains(proof[0], "n1: killed ") || strings.Contains(proof[0], "killed 1 times") || proof[3] != "n3: restarted, and serves" {
		t.Errorf("proof %q", proof)
	}
	for _, node := range f.nodes {
		if err := f.serves(t.Context(), node); err != nil {
			t.Error(err)
		}
	}
}

func TestARollingRestartTakesOneNodeAtATime(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 3)
	pids := map[string]int{}
	for _, node := range f.nodes {
		pids[node] = f.pid(node)
	}
	run := f.runManually(t, Step{Fault: "rolling-restart", Params: map[string]string{"down": "20ms"}})
	run.begin(1)
	f.awaitLives("n1", 3) // the others have their turn between two of its restarts
	run.end(1)
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	if proof := f.recorded.phase(t, 1, histories.Healed).Fault.Proof[0]; !strings.HasSuffix(proof, "restarts, one after the other") || proof[0] < '3' && proof[1] == ' ' {
		t.Errorf("proof %q", proof)
	}
	for node, before := range pids {
		if f.pid(node) == before {
			t.Errorf("%s was never restarted", node)
		}
	}
}

func TestARollingRestartGoesOnOnlyIfAnotherStepHasEndedTheStartingNode(t *testing.T) {
	testenv.Slow(t)
	for _, isByStep := range []bool{true, false} {
		f := newFixture(t, 2)
		var serves atomic.Bool
		f.ready = func(ctx context.Context, node string) error {
			if node == "n1" && !serves.Load() {
				<-ctx.Done()
			}
			return f.serves(ctx, node)
		}
		steps := []Step{{Fault: "rolling-restart", Target: "n1,n2", Params: map[string]string{"down": "20ms"}}}
		if isByStep {
			steps = append(steps, Step{Fault: "kill", Target: "n1"})
		}
		run := f.runManually(t, steps...)
		run.begin(1)
		f.awaitLives("n1", 1)
		if isByStep {
			run.begin(2)
			f.awaitLives("n2", 2)
		} else {
			if _, err := f.controller.Signal(t.Context(), "n1", "db", "kill"); err != nil {
				t.Fatal(err)
			}
		}
		serves.Store(true)
		run.end(1)
		if isByStep {
			run.end(2)
			expectPhases(t, f.recorded, 1, injectedAndHealed...)
		} else if missed := f.recorded.phase(t, 1, histories.Missed); !strings.Contains(missed.Error, "has ended") {
			t.Errorf("got %+v", missed)
		}
	}
}

func TestAmnesiaStartsWithNothingAndLosesNothing(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 2)
	data := f.process("n1").Data
	if err := os.MkdirAll(filepath.Join(data, "log"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(data, "log", "1"), []byte("what it knew"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := f.nemesis(
		Step{Fault: "amnesia", Target: "n1", Duration: short},
		Step{Fault: "amnesia", Target: "n2", Duration: short}, // it has stored nothing: there is nothing to forget
	)
	if err := n.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	expectPhases(t, f.recorded, 2, undone...)
	if left, err := os.ReadDir(data); err != nil || len(left) != 0 {
		t.Errorf("the data is still there: %v, %v", left, err)
	}
	if kept, err := os.ReadFile(data + ".original-1/log/1"); err != nil || string(kept) != "what it knew" {
		t.Errorf("the data is lost: %q, %v", kept, err)
	}
	active := f.recorded.phase(t, 1, histories.TookEffect).Fault
	if !strings.Contains(active.Beyond, "remembers its votes") || !active.MayEnd {
		t.Errorf("nothing says that a correct system may fail, and end: %+v", active)
	}
}

func TestWhoRefusesToRunWithAnEmptyDiskGetsItBack(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 1, keepData, func(c *testCluster) { c.bare, c.flags = true, []string{"refuses an empty disk"} })
	f.awaitBlocks("n1", 10)
	n := f.nemesis(Step{Fault: "amnesia", Duration: 2 * short})
	if err := n.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	if found := f.found("n1"); len(found) != 2 || found[1] < 10 {
		t.Errorf("its lives found %v blocks", found)
	}
}

func TestAnOutageIsCutShortByItsLimit(t *testing.T) {
	f := newFixture(t, 3)
	n := f.nemesis(
		Step{Fault: "pause", Target: "n1", Duration: time.Minute},
		Step{Fault: "kill", Target: "n2", Duration: time.Minute},
		Step{Fault: "pause", Target: "n3", Duration: time.Minute},
	)
	n.config.Schedule.OutageLimit = short
	n = New(n.config)
	ctx := t.Context()
	over := make(chan error, 1)
	go func() { over <- n.Run(ctx) }()
	eventually(t, "a majority works again", func() bool {
		return len(f.recorded.phases(1))+len(f.recorded.phases(2))+len(f.recorded.phases(3)) == 10
	})
	healed := 0
	for id := 1; id <= 3; id++ {
		if slices.Contains(f.recorded.phases(id), histories.Healed) {
			healed++
			if proof := f.recorded.phase(t, id, histories.Healed).Fault.Proof; proof[0] != "healed early: no majority could work for 250ms" {
				t.Errorf("proof %q", proof)
			}
		}
	}
	if healed != 2 {
		t.Errorf("%d faults were healed, want 2 of 3: one alone leaves a majority", healed)
	}
}

func TestARollingRestartOfANodeThatStaysDownHasNoEffect(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 2)
	run := f.runManually(t, Step{Fault: "kill", Target: "n1"}, Step{Fault: "rolling-restart", Target: "n1"})
	run.begin(1, 2)
	run.end(2)
	run.end(1)
	if missed := f.recorded.phase(t, 2, histories.Missed); !missed.Fault.NoEffect {
		t.Errorf("got %+v", missed)
	}
}
