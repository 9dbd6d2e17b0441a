package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/procstat"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/clock"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/disk"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/limits"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/packets"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

const (
	workerLeaves = leaveTimeout + time.Second // after it was asked to exit
	revertLimit  = 8 * time.Second            // for a process to resume, or to end after a kill
	orphanLimit  = 100 * time.Millisecond     // for a guardian to end completely after its first thread
	silentTicks  = int(3 * time.Second / beatPeriod)
	startTicks   = int(StartLimit / beatPeriod)
)

// Guard runs an agent as a child process, and undoes what it leaves behind if it is killed. The child has its journal,
// for [Serve], as file descriptor 3, and the standard input, output and error of the guardian. Guard returns the
// child's exit status. When ctx ends it asks the child to exit, which heals.
//
// Either heals if the other dies: the kernel sends the child a signal when its guardian dies (PR_SET_PDEATHSIG), and
// the child heals and exits. A child that is stopped, or hangs, sends no heartbeats: the guardian kills it and undoes
// what it did. The child has its own process group, so that no signal to a group ends both. Nothing heals only if both
// are killed or stopped within that time.
func Guard(ctx context.Context, child *exec.Cmd) (status int, err error) {
	runtime.LockOSThread() // the kernel watches the thread that forked
	defer runtime.UnlockOSThread()
	notes, theirs, err := os.Pipe()
	if err != nil {
		return 1, fmt.Errorf("guard the agent: %w", err)
	}
	defer func() { _ = notes.Close() }() // only read
	child.ExtraFiles = []*os.File{theirs}
	child.Stdin, child.Stdout, child.Stderr = os.Stdin, os.Stdout, os.Stderr
	child.SysProcAttr = cmp.Or(child.SysProcAttr, new(syscall.SysProcAttr))
	child.SysProcAttr.Setpgid = true
	child.SysProcAttr.Pdeathsig = syscall.SIGTERM
	err = child.Start()
	_ = theirs.Close() // the child has its own
	if err != nil {
		return 1, fmt.Errorf("guard the agent: %w", err)
	}
	leaving := context.AfterFunc(ctx, func() {
		_ = child.Process.Signal(syscall.SIGTERM) // it may have ended
		time.AfterFunc(workerLeaves, func() { _ = child.Process.Kill() })
	})
	defer leaving()
	undos, problem := listen(notes, func() {
		log.Print("the agent sends no heartbeats: it is killed")
		_ = child.Process.Kill() // it may have ended
	})
	_ = child.Wait() // ProcessState has the result
	if problem != nil {
		log.Printf("the agent's journal: %v", problem)
	}
	if len(undos) > 0 {
		log.Printf("the agent ended (%s) and left %d changes to undo", child.ProcessState, len(undos))
	}
	err = revertAll(undos)
	status = child.ProcessState.ExitCode()
	if status < 0 {
		status = 1 // by a signal
	}
	return status, err
}

// revertAll undoes changes in their order. Remedies run beside the others, because one may wait for a process that is
// paused or ended, and must not delay the rest.
func revertAll(undos []Undo) error {
	problems := make([]error, len(undos))
	var remedies sync.WaitGroup
	for i, undo := range undos {
		if undo.Remedy != nil {
			remedies.Go(func() { problems[i] = undo.revert() })
		} else {
			problems[i] = undo.revert()
		}
	}
	remedies.Wait()
	return errors.Join(problems...)
}

// isOrphan reports whether the parent of this process has ended.
func isOrphan(parent int) bool {
	return within(orphanLimit, func() bool { return os.Getppid() != parent })
}

// Notes returns the journal of an agent that runs under [Guard]. Child processes of the agent do not inherit it.
func Notes() *os.File {
	unix.CloseOnExec(3)
	_ = unix.SetNonblock(3, true) // so that writes have deadlines; if it is no file they fail
	return os.NewFile(3, "journal")
}

// listen reads a journal until the child ends, and calls silent once if there are no notes for too long. It counts
// ticks instead of time, because the guardian does not run either while the whole machine is suspended.
//
// The first note may take longer: the child's program must be loaded and initialized, and there is nothing to undo yet.
func listen(notes io.Reader, silent func()) ([]Undo, error) {
	heard := &pulse{in: notes}
	ended := make(chan struct{})
	var work sync.WaitGroup
	work.Go(func() {
		ticks := time.Tick(beatPeriod)
		var before int64
		for left := startTicks; left > 0; {
			select {
			case <-ticks:
			case <-ended:
				return
			}
			left--
			if now := heard.reads.Load(); now != before {
				before, left = now, silentTicks
			}
		}
		silent()
	})
	undos, err := readJournal(heard)
	close(ended)
	work.Wait()
	return undos, err
}

// pulse counts the reads from in.
type pulse struct {
	in    io.Reader
	reads atomic.Int64
}

func (p *pulse) Read(b []byte) (int, error) {
	n, err := p.in.Read(b)
	p.reads.Add(1)
	return n, err
}

// revert undoes one change. A process that has ended, or a change that was undone before, is no error.
func (u Undo) revert() error {
	switch {
	case u.Resume != nil:
		return u.Resume.resume()
	case u.End != nil:
		return u.End.kill()
	case u.Restart != nil:
		return u.Restart.revert()
	case u.Clock != nil:
		return resetClock(*u.Clock)
	case u.Limits != nil:
		return limits.Revert(*u.Limits)
	case u.HostClock != nil:
		return u.HostClock.restore(kernelClock{})
	case u.Disk != nil:
		return recoverDisk(*u.Disk)
	case u.Remedy != nil:
		return u.Remedy.revert()
	case u.Tables != nil:
		return errors.Join(lists.Map(*u.Tables, packets.RemoveTables)...)
	}
	return nil
}

// kill kills a process with its descendants, and the rest of its group.
func (l Life) kill() error {
	ctx, cancel := context.WithTimeout(context.Background(), revertLimit)
	defer cancel()
	err := tree.Process(l).Kill(ctx)
	if l.groupRuns() {
		killGroup(l.Pid)
	}
	return err
}

// groupRuns reports whether any process of the group still runs. Its leader may have ended: the kernel does not reuse
// the pid before the last process of the group has ended, so a process with that pid is the leader, or proves that the
// group is gone.
func (l Life) groupRuns() bool {
	if stat, err := procstat.Read(l.Pid); err == nil {
		return stat.Start == l.Start
	}
	for _, stat := range tree.All() {
		if stat.Group == l.Pid && stat.Session == l.Pid && stat.Start >= l.Start && !stat.Ended() {
			return true
		}
	}
	return false
}

func (l Life) resume() error {
	ctx, cancel := context.WithTimeout(context.Background(), revertLimit)
	defer cancel()
	_, err := tree.Process(l).Resume(ctx)
	return err
}

// revert makes sure that the process has ended, and restarts it. If the agent was killed just after it had done the
// same, there are two for a short time: the second fails, since the first has its ports and its data.
func (e Ending) revert() error {
	err := e.Life.kill()
	if err == nil {
		_, _, err = startProgram(e.Process, false, nil)
	}
	if err != nil {
		return fmt.Errorf("restart %s: %w", e.Process.Name, err)
	}
	return nil
}

// within polls until a condition is true, and reports whether that was in time.
func within(limit time.Duration, holds func() bool) bool {
	for end := time.Now().Add(limit); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

// recoverDisk detaches a layer that was killed. A layer that still runs heals itself when its agent has ended, and
// exits when nothing uses it. If it is stopped, the request may hang.
func recoverDisk(dir string) error {
	done := make(chan error, 1)
	go func() { done <- disk.Recover(dir) }() // ends with the guardian
	select {
	case err := <-done:
		return err
	case <-time.After(revertLimit):
		return fmt.Errorf("the disk layer over %s does not answer: kill it, and unmount %s", dir, dir)
	}
}

// resetClock heals the clocks of a process and its descendants, for the guardian.
func resetClock(life Life) error {
	var problems []error
	for _, member := range tree.Process(life).Members() {
		c, err := attach(member)
		if err == nil {
			err = errors.Join(c.Reset(), c.Close())
		}
		if !errors.Is(err, clock.ErrGone) && member.Runs() {
			problems = append(problems, err)
		}
	}
	return errors.Join(problems...)
}
