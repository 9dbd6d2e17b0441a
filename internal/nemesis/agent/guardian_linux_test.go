package agent

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

// sleeper is a process in a session of its own, as the agent starts them, that is reaped when
// it ends.
func sleeper(t *testing.T, script string) (Life, <-chan struct{}) {
	t.Helper()
	command := exec.Command("/bin/sh", "-c", script)
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	life, err := tree.Find(command.Process.Pid)
	if err != nil {
		t.Fatal(err)
	}
	reaped := make(chan struct{})
	go func() {
		defer close(reaped)
		_ = command.Wait() // that it ended is the point
	}()
	t.Cleanup(func() {
		_ = syscall.Kill(-life.Pid, syscall.SIGKILL)
		<-reaped
	})
	return Life(life), reaped
}

// The kernel gives a pid to another process one day. That one is left alone.
func TestAnotherProcessWithThePidIsLeftAlone(t *testing.T) {
	life, _ := sleeper(t, "exec sleep 1000")
	if err := syscall.Kill(life.Pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	eventually(t, "it is stopped", func() bool { return state(life.Pid) == 'T' })
	other := Life{Pid: life.Pid, Start: life.Start - 1}
	for _, undo := range []Undo{{Resume: &other}, {End: &other}} {
		if err := undo.revert(); err != nil {
			t.Error(err)
		}
	}
	if s := state(life.Pid); s != 'T' {
		t.Fatalf("a process that is not meant is in state %c", s)
	}
	if err := (Undo{Resume: &life}).revert(); err != nil || state(life.Pid) == 'T' {
		t.Errorf("resume: %v, state %c", err, state(life.Pid))
	}
	if err := (Undo{End: &life}).revert(); err != nil {
		t.Error(err)
	}
	eventually(t, "it is gone", func() bool { return gone(life.Pid) })
}

// The kernel ends only the leader of a group with the agent that is killed.
func TestAGroupWithoutItsLeaderIsEnded(t *testing.T) {
	pidFile := filepath.Join(t.TempDir(), "pid")
	life, reaped := sleeper(t, "sleep 1000 & echo $! > "+pidFile)
	<-reaped
	child := 0
	text, err := os.ReadFile(pidFile)
	if err == nil {
		_, err = fmt.Sscan(string(text), &child)
	}
	if err != nil || gone(child) {
		t.Fatalf("child %q: %v, state %c", text, err, state(child))
	}
	if err := (Undo{End: &Life{Pid: life.Pid, Start: life.Start + 1_000_000}}).revert(); err != nil || gone(child) {
		t.Fatalf("a group older than the life was ended (%v)", err)
	}
	if err := (Undo{End: &life}).revert(); err != nil {
		t.Error(err)
	}
	eventually(t, "the child is gone", func() bool { return gone(child) })
	if err := (Undo{End: &life}).revert(); err != nil {
		t.Errorf("done twice: %v", err)
	}
}

// An agent may be killed after it noted that it ends a process, and before it does: two of it
// must not run.
func TestWhatWasToEndEndsBeforeItIsStartedAgain(t *testing.T) {
	dir := t.TempDir()
	life, reaped := sleeper(t, "exec sleep 1000")
	spec := clusters.Process{Name: "db", Argv: []string{"/bin/sh", "-c", "echo $$; exec sleep 1000"}, Dir: dir, Log: filepath.Join(dir, "log")}
	if err := (Undo{Restart: &Ending{Process: spec, Life: life}}).revert(); err != nil {
		t.Fatal(err)
	}
	<-reaped
	next := 0
	eventually(t, "the next life has begun", func() bool {
		text, _ := os.ReadFile(spec.Log)
		n, _ := fmt.Sscan(string(text), &next)
		return n == 1 && strings.HasSuffix(string(text), "\n")
	})
	killLater(t, next)
	if gone(next) {
		t.Errorf("pid %d does not run", next)
	}
	spec.Log = dir // cannot be opened
	if err := (Ending{Process: spec, Life: life}).revert(); err == nil || !strings.Contains(err.Error(), "restart db") {
		t.Errorf("a process that cannot be started: %v", err)
	}
}

// An agent whose guardian is gone heals and leaves, though its controller is there.
func TestAnAgentWithoutAGuardianLeaves(t *testing.T) {
	notes, theirs, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = theirs.Close() }()
	_ = notes.Close()
	in, _ := io.Pipe()
	served := make(chan error, 1)
	go func() { served <- Serve(context.Background(), in, io.Discard, theirs) }()
	select {
	case err := <-served:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(patience):
		t.Fatal("the agent does not leave")
	}
}

func TestOnlyTheFirstHeartbeatMayBeLate(t *testing.T) {
	for name, c := range map[string]struct {
		gaps   []time.Duration // before each heartbeat
		killed bool
	}{
		"a slow start":          {[]time.Duration{20 * time.Second, time.Second}, false},
		"a start that hangs":    {[]time.Duration{StartLimit + time.Second}, true},
		"silence after a start": {[]time.Duration{time.Second, 4 * time.Second}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			notes, child := io.Pipe()
			go func() {
				for _, gap := range c.gaps {
					time.Sleep(gap)
					_, _ = io.WriteString(child, "{}\n")
				}
				_ = child.Close()
			}()
			killed := false
			if _, err := listen(notes, func() { killed = true }); err != nil || killed != c.killed {
				t.Errorf("%s: killed %v, %v", name, killed, err)
			}
		})
	}
}

// latePipe is the pipe of a process that does not run between its first deadline and the write.
type latePipe struct {
	*os.File
	woke bool
}

func (p *latePipe) SetWriteDeadline(at time.Time) error {
	if !p.woke {
		p.woke, at = true, time.Unix(1, 0)
	}
	return p.File.SetWriteDeadline(at)
}

func TestADeadlineThatPassedBeforeTheWriteDoesNotLoseTheGuardian(t *testing.T) {
	notes, theirs, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = notes.Close() }()
	err = newJournal(&latePipe{File: theirs}).begin("db", Undo{Resume: &Life{Pid: 7}})
	_ = theirs.Close()
	if undos, problem := readJournal(notes); err != nil || problem != nil || len(undos) != 1 {
		t.Errorf("%v, %v, %v", undos, err, problem)
	}
}

// Faults are healed within ten seconds after the controller or a part of the agent is lost. The tests of package
// internal/programs/agent show that each loss is healed, and this one that the timeouts on the way keep the promise.
func TestTheTimeoutsOfAnAgentAddUpToTenSecondsAtMost(t *testing.T) {
	if total := time.Duration(silentTicks)*beatPeriod + workerLeaves; total > 10*time.Second {
		t.Errorf("a silent worker is replaced after %s", total)
	}
}
