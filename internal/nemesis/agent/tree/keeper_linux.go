package tree

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/userns"
	"github.com/capsize-raft/capsize/internal/lockstep/guest"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/clock"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/syncs"
)

const (
	pipeSize     = 1 << 20                // bytes that a program can log before it waits for its keeper
	drainTimeout = 500 * time.Millisecond // for a process outside the tree that has the pipe open
)

// init runs the keeper, so that every program with an agent can start one without any code for it.
func init() {
	if len(os.Args) == 1 && os.Args[0] == KeeperName {
		keep()
		syscall.Exit(0) // unlike os.Exit, it does not wait for the race detector
	}
}

// keep runs one program after the other. It reads each [Spec] from standard input, and writes a report for each event
// to standard output.
func keep() {
	runtime.GOMAXPROCS(1) // further threads would only be woken for each line of the log
	// These are caught instead of ignored, because the program would inherit that.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE, syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM)
	reports := json.NewEncoder(os.Stdout)
	send := func(r report) { _ = reports.Encode(r) } // the program may outlive the agent
	input, endInput := context.WithCancel(context.Background())
	specs := make(chan Spec)
	go func() {
		defer endInput()
		defer close(specs)
		decoder := json.NewDecoder(os.Stdin)
		for spec := (Spec{}); decoder.Decode(&spec) == nil; spec = (Spec{}) {
			specs <- spec
		}
	}()
	for spec := range specs {
		ended := make(chan error)
		go func() {
			runtime.LockOSThread() // it ends with the goroutine, so that the next program gets no filter of system calls
			ended <- keepProgram(input, spec, send)
		}()
		if err := <-ended; err != nil {
			send(report{Error: err.Error()})
			return
		}
	}
}

// keepProgram starts a program, and returns when all its processes have ended. The context input ends with the agent,
// however that ends, because the kernel then closes its end of the pipe.
func keepProgram(input context.Context, spec Spec, send func(report)) error {
	file, err := os.OpenFile(spec.Log, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // a full disk must not fail the program
	log, err := openLog(file, spec.Keep)
	if err != nil {
		return err
	}
	readers := lists.Map(spec.Readers, func(r clusters.LogReader) secrets.Reader { return secrets.Reader(r) })
	hiding := secrets.NewWriter(log, spec.Secrets, readers)
	to := &lockedWriter{to: log}
	if len(spec.Secrets) > 0 { // only then are incomplete lines held back
		to.to = hiding
	}
	first, output, err := startFirst(spec)
	if err != nil {
		return err
	}
	defer func() { _ = output.Close() }() // only read
	send(report{Process: first})
	if spec.Leash {
		defer context.AfterFunc(input, killDescendants)()
	}
	finish := copyOutput(to, output)
	stopReporting := func() {}
	if spec.Disk != "" {
		stopReporting = syncs.ReportRename(spec.Disk, to)
	}
	reapAll(send)
	stopReporting()
	finish()
	_ = hiding.Flush() // the log never fails
	cut := log.Finish()
	if err := setName(spareName); err != nil {
		return fmt.Errorf("rename the keeper: %w", err)
	}
	send(report{Cut: &cut})
	return nil
}

// reapAll reports the end of each child, until no descendant is left.
func reapAll(send func(report)) {
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, unix.WALL, nil)
		if err == nil {
			send(report{Process: Process{Pid: pid}, Status: status})
		} else if !errors.Is(err, syscall.EINTR) {
			return
		}
	}
}

// lockedWriter lets several goroutines write to a log.
type lockedWriter struct {
	mu sync.Mutex
	to io.Writer
}

func (w *lockedWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.to.Write(p)
}

// startFirst makes this process a keeper, and starts the program's first process. That gets a session of its own, so
// that a script which signals its whole group does not reach the keeper.
func startFirst(spec Spec) (first Process, output *os.File, err error) {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return first, nil, fmt.Errorf("adopt the orphans of the program: %w", err)
	}
	if err := setName(KeeperName); err != nil {
		return first, nil, fmt.Errorf("name the keeper: %w", err)
	}
	if spec.Disk != "" {
		if err := syncs.Watch(spec.Disk); err != nil {
			return first, nil, fmt.Errorf("watch the syncs of %s: %w", spec.Disk, err)
		}
		userns.DropCapabilities()
	}
	output, theirs, err := os.Pipe()
	if err != nil {
		return first, nil, fmt.Errorf("make a pipe for the output: %w", err)
	}
	defer func() { _ = theirs.Close() }()                          // the program has its own copy
	_, _ = unix.FcntlInt(theirs.Fd(), unix.F_SETPIPE_SZ, pipeSize) // the default size works too
	guest.FollowLog(output, spec.Log)
	command := guest.Command(context.Background(), spec.Argv)
	command.Dir = spec.Dir
	command.Env = append(os.Environ(), spec.Env...)
	command.Stdout = theirs
	command.Stderr = theirs
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
	if err := RunAs(command, spec.User); err != nil {
		return first, nil, err
	}
	if user := command.SysProcAttr.Credential; user != nil {
		_ = theirs.Chown(int(user.Uid), int(user.Gid)) // only a program that opens /dev/stdout needs it
	}
	if !spec.HookClock {
		err = command.Start()
	} else if hooked, failed := clock.Start(command); hooked != nil {
		_ = hooked.Close() // the hook stays, and is used later
	} else if command.Process == nil { // otherwise it runs without the hook, and a change of its clocks reports why
		err = failed
	}
	if err == nil {
		first, err = Find(command.Process.Pid)
		_ = command.Process.Release() // reapAll waits for it
	}
	return first, output, err
}

func killDescendants() {
	if self, err := Find(os.Getpid()); err == nil {
		_ = self.Kill(context.Background()) // nobody is left to report an error to
	}
}

// copyOutput copies what the program prints to its log. finish waits for the rest when the program has ended.
func copyOutput(log io.Writer, output *os.File) (finish func()) {
	var ended atomic.Bool
	copied := make(chan struct{})
	go func() {
		defer close(copied)
		buffer := make([]byte, 64<<10)
		for left := 2 * pipeSize; left > 0; {
			n, err := output.Read(buffer)
			if err != nil {
				return
			}
			_, _ = log.Write(buffer[:n]) // a full disk must not block the program
			if ended.Load() {
				left -= n
				_ = output.SetReadDeadline(time.Now().Add(drainTimeout))
			}
		}
	}()
	return func() {
		ended.Store(true)
		_ = output.SetReadDeadline(time.Now().Add(drainTimeout))
		<-copied
	}
}

// keeperCommand returns the command of a keeper. Its own session shields it from a hang-up of the agent's.
func keeperCommand() (*exec.Cmd, error) {
	return &exec.Cmd{
		Path: "/proc/self/exe", Args: []string{KeeperName}, SysProcAttr: &syscall.SysProcAttr{Setsid: true},
	}, nil
}

// watchStatus returns a function that returns how a process ended, although another process has reaped it. The kernel
// keeps that since Linux 6.15. The caller calls release once.
func watchStatus(pid int) (status func() *syscall.WaitStatus, release func()) {
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return func() *syscall.WaitStatus { return nil }, func() {}
	}
	return func() *syscall.WaitStatus {
		info := unix.PidfdInfo{Mask: unix.PIDFD_INFO_EXIT}
		if unix.IoctlPidfdInfo(fd, &info) != nil || info.Mask&unix.PIDFD_INFO_EXIT == 0 {
			return nil
		}
		return new(syscall.WaitStatus(info.Exit_code))
	}, func() { _ = unix.Close(fd) }
}

func setName(name string) error { return os.WriteFile("/proc/self/comm", []byte(name), 0) }

func killedStatus() *syscall.WaitStatus { return new(syscall.WaitStatus(syscall.SIGKILL)) }

// openLog returns a writer for a log that is open for appending.
func openLog(file *os.File, keep []clusters.LogRule) (*logfile.Writer, error) {
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	rules := lists.Map(keep, func(rule clusters.LogRule) logfile.Rule { return logfile.Rule(rule) })
	return logfile.New(file, info.Size(), rules)
}
