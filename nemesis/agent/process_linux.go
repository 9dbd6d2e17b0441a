package agent

import (
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/procstat"
	"github.com/capsize-raft/capsize/nemesis/agent/clock"
)

// forker starts processes in sessions of their own, so that neither a hang-up of the agent's session nor a signal to
// its group reaches them.
//
// If they must die with the agent, even if it is killed, the kernel does that (PR_SET_PDEATHSIG). It acts when the
// thread that forked ends (prctl(2)), so all are started by one thread that lives as long as the agent.
type forker struct {
	jobs chan func() // nil if processes may outlive the agent
	work sync.WaitGroup
	once sync.Once
}

func newForker(dieWithAgent bool) *forker {
	f := &forker{}
	if !dieWithAgent {
		return f
	}
	f.jobs = make(chan func())
	f.work.Go(func() {
		runtime.LockOSThread() // never unlocked: the thread ends with this goroutine
		for job := range f.jobs {
			job()
		}
	})
	return f
}

// start starts a command. With hook, its clocks are hooked before its first instruction, so that they do not step back
// at the first change. A command that cannot be hooked runs without that, and a later change of its clocks returns the
// reason.
func (f *forker) start(command *exec.Cmd, hook bool) (err error) {
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	begin := command.Start
	if hook {
		begin = func() error { return startHooked(command) }
	}
	if f.jobs == nil {
		return begin()
	}
	command.SysProcAttr.Pdeathsig = syscall.SIGKILL
	done := make(chan struct{})
	f.jobs <- func() {
		defer close(done)
		err = begin()
	}
	<-done
	return err
}

func startHooked(command *exec.Cmd) error {
	c, err := clock.Start(command)
	if c != nil {
		return c.Close() // the hook stays, and is used later
	}
	if command.Process == nil {
		return err
	}
	log.Print(err)
	return nil
}

// close ends the forking thread, and with it the processes that must die with the agent.
func (f *forker) close() {
	if f.jobs != nil {
		f.once.Do(func() { close(f.jobs) })
		f.work.Wait()
	}
}

// awaitEnd waits until a child has ended, without reaping it. While this process traces the child, to change its
// clocks, the kernel also reports its stops. awaitEnd ignores them.
func awaitEnd(pid int) {
	for {
		var info unix.Siginfo
		err := unix.Waitid(unix.P_PID, pid, &info, unix.WEXITED|unix.WNOWAIT, nil)
		switch {
		case errors.Is(err, unix.EINTR):
		case err == nil && info.Code != cldExited && info.Code != cldKilled && info.Code != cldDumped:
			time.Sleep(stopPause)
		default:
			return
		}
	}
}

// The reasons why the kernel reports a child (siginfo_t, sigaction(2)).
const (
	cldExited = 1
	cldKilled = 2
	cldDumped = 3

	stopPause = 200 * time.Microsecond // between two polls of a child that its tracer has stopped
)

// ownGroup is for a command that ends with the agent, and can be killed with what it started.
func ownGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

func signalGroup(pid int, signal syscall.Signal) error {
	if err := unix.Kill(-pid, signal); err != nil {
		return fmt.Errorf("send %s to the process group of pid %d: %w", signalName(signal), pid, err)
	}
	return nil
}

func stopGroup(pid int) error   { return signalGroup(pid, unix.SIGSTOP) }
func resumeGroup(pid int) error { return signalGroup(pid, unix.SIGCONT) }

// killGroup kills the rest of a group whose leader has ended. Usually there is none.
func killGroup(pid int) { _ = unix.Kill(-pid, unix.SIGKILL) }

func signalName(signal syscall.Signal) string {
	if name := unix.SignalName(signal); name != "" {
		return name
	}
	return fmt.Sprintf("signal %d", int(signal))
}

// threads counts the threads of a process, and those of them that are stopped, by
// /proc/PID/task/TID/stat (proc_pid_stat(5)). Threads that have ended do not count.
func threads(pid int) (stopped, all int, err error) {
	dir := "/proc/" + strconv.Itoa(pid) + "/task"
	entries, err := os.ReadDir(dir)
	if err != nil {
		return 0, 0, err
	}
	for _, entry := range entries {
		stat, err := procstat.ReadFile(dir + "/" + entry.Name() + "/stat")
		if errors.Is(err, os.ErrNotExist) {
			continue // it has ended since
		}
		if err != nil {
			return 0, 0, err
		}
		switch stat.State {
		case 'Z', 'X', 'x':
		case 'T', 't':
			stopped++
			all++
		default:
			all++
		}
	}
	return stopped, all, nil
}

// isStopped reports whether a signal stopped a process.
func isStopped(pid int) bool {
	stat, err := procstat.Read(pid)
	return err == nil && stat.State == 'T'
}
