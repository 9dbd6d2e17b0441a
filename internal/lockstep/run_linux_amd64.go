package lockstep

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/platform"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/lockstep/job"
	"github.com/capsize-raft/capsize/internal/lockstep/supervisor"
)

// programName selects the supervisor among the programs of this executable.
const programName = "supervisor"

// init runs before main, so that a test binary or a user's own main needs no code for it.
func init() {
	if name, args := self.Program(); name == programName && len(args) == 1 {
		os.Exit(serve(args[0]))
	}
}

// interruptTimeout is the real time that an interrupted program gets to end.
const interruptTimeout = 20 * time.Second

// Run runs a job until its first program ends. If ctx ends before, that program gets SIGINT. An error means that the
// supervisor has failed or given up, and says nothing about the programs.
func Run(ctx context.Context, j job.Job) (job.Result, error) {
	ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return job.Result{}, fmt.Errorf("connect to the supervisor: %w", err)
	}
	ours := os.NewFile(uintptr(ends[0]), "supervisor")
	defer func() { _ = ours.Close() }() // the supervisor has ended
	theirs := os.NewFile(uintptr(ends[1]), "caller")
	processor, release := processors.take()
	defer release()

	var stderr bytes.Buffer
	command := exec.CommandContext(ctx, "/proc/self/exe", self.Argument(programName), strconv.Itoa(processor))
	command.ExtraFiles = []*os.File{theirs}
	command.SysProcAttr = isolatedAttributes()
	command.Stderr = &stderr
	command.Cancel = func() error { return command.Process.Signal(unix.SIGTERM) }
	command.WaitDelay = interruptTimeout
	if j.Inspection != nil {
		command.Stdin = os.Stdin
		command.Stdout = os.Stdout
	}
	err = command.Start()
	_ = theirs.Close() // the supervisor has its own copy
	if err != nil && ctx.Err() == nil {
		return job.Result{}, unavailable(withRemedy(fmt.Sprintf("it needs namespaces, which are not allowed here (%v)", err),
			os.Geteuid()))
	}
	if err != nil {
		return job.Result{}, err
	}
	var result job.Result
	err = errors.Join(json.NewEncoder(ours).Encode(j), json.NewDecoder(progressReader{ours, j}).Decode(&result))
	exit := command.Wait()
	switch {
	case err != nil && ctx.Err() != nil:
		return result, ctx.Err()
	case err != nil:
		return result, fmt.Errorf("the supervisor has ended without a result (%v): %s", exit, &stderr)
	case result.Unavailable != "" && result.LacksNamespaces:
		return result, unavailable(withRemedy(result.Unavailable, os.Geteuid()))
	case result.Unavailable != "":
		return result, unavailable(result.Unavailable)
	case result.Failure != "":
		return result, errors.New(result.Failure)
	}
	return result, nil
}

// withRemedy adds to a failure of the namespaces what a user can do about it. Root needs no user namespace.
func withRemedy(reason string, user int) string {
	if user == 0 {
		return reason
	}
	return reason + ". Run as root, or allow user namespaces: " + platform.UserNamespaces
}

// progressMark is what the supervisor sends before its result, whenever it has made progress. JSON allows white space.
const progressMark = "\n"

// progressReader reads the answer of a supervisor, and tells its job of each [progressMark].
type progressReader struct {
	answer io.Reader
	job    job.Job
}

func (r progressReader) Read(buffer []byte) (int, error) {
	n, err := r.answer.Read(buffer)
	if r.job.OnProgress != nil && bytes.HasPrefix(buffer[:n], []byte(progressMark)) {
		r.job.OnProgress()
	}
	return n, err
}

// serve is the main function of the supervisor.
func serve(processor string) (status int) {
	const callerFD = 3
	unix.CloseOnExec(callerFD)
	_ = unix.CloseRange(callerFD, math.MaxUint32, unix.CLOSE_RANGE_CLOEXEC) // few callers leave others open
	caller := os.NewFile(callerFD, "caller")
	// Ctrl-C also reaches the caller, which decides what it means.
	signal.Notify(make(chan os.Signal, 1), unix.SIGINT, unix.SIGHUP)
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, unix.SIGTERM)
	var j job.Job
	if err := json.NewDecoder(caller).Decode(&j); err != nil {
		fmt.Fprintln(os.Stderr, "read the job of the supervisor:", err)
		return 1
	}
	j.OnProgress = func() { _, _ = caller.WriteString(progressMark) } // the end of the caller is noticed below
	var isInterrupted atomic.Bool
	go func() {
		<-interrupts
		isInterrupted.Store(true)
	}()
	go func() {
		for buffer := make([]byte, 1); ; {
			if _, err := caller.Read(buffer); err != nil {
				os.Exit(1) // the caller has ended, and the kernel kills all traced processes now
			}
		}
	}()
	if number, err := strconv.Atoi(processor); err == nil {
		var only unix.CPUSet
		only.Set(number)
		_ = unix.SchedSetaffinity(0, &only) // it only saves time
	}
	var result job.Result
	if err := isolate(&j); err != nil {
		result.Unavailable = "it cannot set up its namespaces: " + err.Error()
		result.LacksNamespaces = true
	} else {
		result = supervisor.Run(&j, &isInterrupted)
	}
	if err := json.NewEncoder(caller).Encode(result); err != nil {
		return 1
	}
	return 0
}

// processorPool spreads the supervisors of this process over the processors. A supervisor and its programs share one
// processor, because they never run at the same time, and waking another processor costs more than a system call.
type processorPool struct {
	mu    sync.Mutex
	users map[int]int
}

var processors = processorPool{users: make(map[int]int)}

// take returns one of the processors that have the fewest supervisors.
func (p *processorPool) take() (processor int, release func()) {
	var allowed unix.CPUSet
	_ = unix.SchedGetaffinity(0, &allowed) // without any, the supervisor stays where it is
	p.mu.Lock()
	defer p.mu.Unlock()
	processor = -1
	for _, candidate := range rand.Perm(len(allowed) * 64) {
		if allowed.IsSet(candidate) && (processor < 0 || p.users[candidate] < p.users[processor]) {
			processor = candidate
		}
	}
	processor = max(processor, 0)
	p.users[processor]++
	return processor, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.users[processor]--
	}
}
