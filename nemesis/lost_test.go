package nemesis

import (
	"context"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
)

func (f *fixture) loss() *control.LostError {
	f.t.Helper()
	select {
	case loss := <-f.losses:
		return loss
	case <-time.After(patience):
		f.t.Fatal("nothing was reported as lost")
		return nil
	}
}

// layer returns the process that is the disk of a node.
func (f *fixture) layer(node string) int {
	f.t.Helper()
	out, err := exec.Command("pgrep", "-f", "disk "+f.process(node).Data+"$").Output()
	pid, notNumber := strconv.Atoi(strings.TrimSpace(string(out)))
	if err != nil || notNumber != nil {
		f.t.Fatalf("find the disk layer of %s: %v, %q", node, err, out)
	}
	return pid
}

// A stopped layer would hold the process where not even SIGKILL reaches it.
func TestADiskLayerThatIsKilledOrStoppedIsReportedAndDetached(t *testing.T) {
	needDisks(t)
	for how, signal := range map[string]syscall.Signal{"killed": syscall.SIGKILL, "it was stopped": syscall.SIGSTOP} {
		t.Run(signal.String(), func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, 1, keepData)
			data, layer := f.process("n1").Data, f.layer("n1")
			before := time.Now()
			if err := syscall.Kill(layer, signal); err != nil {
				t.Fatal(err)
			}
			loss := f.loss()
			if loss.What != "the disk layer of db" || !loss.Answers || !strings.Contains(loss.Error(), how) {
				t.Errorf("lost: %+v", loss)
			}
			if loss.Worked.IsZero() || loss.Worked.After(before) {
				t.Errorf("it is said to have worked %s after it was %s", loss.Worked.Sub(before), how)
			}
			if mounted(data) {
				t.Error("the dead mount stays")
			}
			if err := f.controller.Start(t.Context(), "n1", f.process("n1")); err != nil && !strings.Contains(err.Error(), "it runs already") {
				t.Errorf("the agent does not work any more: %v", err)
			}
		})
	}
}

// Who uncovers a disk does not lose it.
func TestADiskLayerThatIsTakenAwayIsNotLost(t *testing.T) {
	testenv.Slow(t)
	needDisks(t)
	f := newFixture(t, 1, keepData)
	if err := f.nemesis(Step{Fault: "amnesia", Target: "n1", Duration: short}).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := f.controller.Close(ctx); err != nil {
		t.Error(err)
	}
	select {
	case loss := <-f.losses:
		t.Errorf("lost: %v", loss)
	default:
	}
}

// The agent says why it leaves, so that the report can.
func TestAnAgentWithoutItsGuardianLeavesAndSaysWhy(t *testing.T) {
	testenv.Slow(t)
	for signal, why := range map[syscall.Signal]string{syscall.SIGKILL: "its parent process was killed", syscall.SIGSTOP: "its parent process was stopped"} {
		t.Run(signal.String(), func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, 1, func(c *testCluster) { c.roles["n1"] = "guarded agent" })
			guardian := f.agents["n1"].Process
			before := time.Now()
			if err := guardian.Signal(signal); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = guardian.Kill() }) // before the fixture waits for it
			if loss := f.loss(); loss.Answers || !strings.Contains(loss.Error(), why) || loss.Worked.After(before) {
				t.Errorf("lost: %+v, which worked %s after %s", loss, loss.Worked.Sub(before), signal)
			}
		})
	}
}

// A loss that is noticed only when the run ends is a loss too.
func TestAnAgentThatDoesNotAnswerAtTheEndIsLost(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	f := newFixture(t, 1)
	agent := f.agents["n1"].Process
	if err := agent.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = agent.Signal(syscall.SIGCONT) }) // before the fixture waits for it
	eventually(t, "the agent is stopped", func() bool { return state(agent.Pid) == 'T' })
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_ = f.controller.Close(ctx) // that its session does not end is an error; what counts is below
	if loss := f.loss(); loss.What != "the agent" || loss.Worked.IsZero() {
		t.Errorf("lost: %+v", loss)
	}
}
