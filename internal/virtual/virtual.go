// Package virtual runs an unchanged Go program as a cluster in virtual time.
//
// [Builder.Build] links the main package of a node with package simulator, and with its adapter unless a system file
// describes it. A process of the result is a simulator: it performs one [protocol.Job] after the other, and writes the
// history and the logs that a real run would have. [Program.Run] gives a job to an idle simulator, unless earlier jobs
// would change its history. Package rewrite separates the variables of the nodes, and package kernel is their operating
// system.
//
// A simulated node differs from a process on Linux in these ways:
//
//   - Computation takes no virtual time, so a busy loop would stop the clock. A goroutine is therefore charged for its
//     work once it has made thousands of lock or system calls without waiting. A million calls cost about 30 s.
//   - Socket options other than keepalive, TCP_USER_TIMEOUT and SO_LINGER have no effect on TCP.
//   - If a node changes a file outside its own directory, it changes only a private copy.
//   - A call that asks about the machine gets a fixed answer. For example, there are always two processors.
//   - The nodes share the variables that assembly code uses.
//   - The monotonic clock cannot jump, and the fault hold drops UDP datagrams instead of delivering them later.
//   - When a disk fault ends, every process that got an error is restarted, because a correct one may refuse to write
//     until then. A step with "restart: exited" restarts only the processes that have exited.
//   - The fault kill-at blocks its call on each target until all have reached it. The other goroutines of a node keep
//     running meanwhile, so the node may report a term that it never stores.
package virtual

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/child"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
)

// Program is a Go program that was built for virtual time. It is safe for concurrent use.
type Program struct {
	// Limits describes what the build has left out.
	Limits []string
	// LostChecks names the checks whose hooks do not fit the libraries of the program.
	LostChecks []string
	// Unobserved has the invariants that cannot be judged without those hooks.
	Unobserved []invariants.Invariant
	// Release names the library that the program tests, with its version. It is empty if there is none.
	Release string

	path  string
	entry *cacheEntry // keeps that file in the cache
	delve string      // the program under which it runs, if any
	mu    sync.Mutex
	idle  []*simulator // each exits when this process does, because no more jobs can follow
	reuse reuse
}

// simulator is a running process of a program.
type simulator struct {
	*child.Process
	printed   crashOutput
	functions []statements.Function // of its first result
	// isForOneJob is true if the simulator ends after its job, instead of becoming idle.
	isForOneJob bool
}

// Path returns the file of the program.
func (p *Program) Path() string { return p.path }

// scratchPrefix begins the name of the directory that has the files of the nodes of one test.
const scratchPrefix = "capsize-simulation-"

// CleanScratch removes the files of the simulated nodes that killed checkers have left, and returns their directories.
func CleanScratch() (removed []string, err error) {
	return scratch.Clean(scratchParent(), scratchPrefix)
}

// Run performs a job in a simulator of its own. An error means that the simulator has ended instead.
func (p *Program) Run(ctx context.Context, job protocol.Job) (protocol.Result, error) {
	job.AdoptedSecrets = secrets.Adopted()
	used, isChecked := p.takeIdle()
	if isChecked {
		return p.runInBoth(ctx, job, used)
	}
	return p.runIn(ctx, job, used)
}

// runIn performs a job in a simulator, or in a new one if s is nil.
func (p *Program) runIn(ctx context.Context, job protocol.Job, s *simulator) (result protocol.Result, err error) {
	dir, err := scratch.New(scratchParent(), scratchPrefix)
	if err != nil {
		if s != nil {
			_ = s.end() // It has reported all of its jobs.
		}
		return result, fmt.Errorf("make a directory for the simulated nodes: %w", err)
	}
	defer func() { _ = dir.Remove() }() // The next test removes what remains.
	job.Scratch = dir.Path
	if p.delve != "" {
		return p.debug(ctx, job)
	}
	if s == nil {
		if s, err = p.start(ctx); err != nil {
			return result, err
		}
	}
	spare := context.AfterFunc(ctx, s.Kill)
	result, err = s.perform(job)
	alive := spare()
	if alive && err == nil && !result.Last {
		if isKept := p.put(s); isKept {
			return result, nil
		}
	}
	exit := s.end()
	switch {
	case err == nil:
		return result, nil
	case ctx.Err() != nil:
		return result, ctx.Err()
	}
	return result, fmt.Errorf("the process of the simulation ended: %w\n%s", cmp.Or(exit, err), &s.printed)
}

// takeIdle returns a simulator that has performed other jobs, or nil if the next job needs a new one. isChecked says
// whether its history must be compared with that of a new one.
func (p *Program) takeIdle() (s *simulator, isChecked bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := len(p.idle) - 1
	if last < 0 {
		return nil, false
	}
	s = p.idle[last]
	p.idle = p.idle[:last]
	return s, p.reuse.next()
}

func (p *Program) start(ctx context.Context) (*simulator, error) {
	s := new(simulator)
	command := child.Command{Path: p.path, Stdout: &s.printed, Stderr: &s.printed}
	var err error
	s.Process, err = child.Start(context.WithoutCancel(ctx), command) // it outlives this job
	return s, err
}

// put keeps a simulator for a later job, and reports whether it has done so.
func (p *Program) put(s *simulator) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.reuse.isUnsafe || s.isForOneJob {
		return false
	}
	p.idle = append(p.idle, s)
	return true
}

// EndSimulators ends the idle simulators of all programs, so that the next job runs in a new process.
func (b *Builder) EndSimulators() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.programs {
		p.endIdle()
	}
}

func (p *Program) endIdle() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.idle {
		_ = s.end() // it has reported all of its jobs
	}
	p.idle = nil
}

func (s *simulator) perform(job protocol.Job) (result protocol.Result, err error) {
	if err := s.Send(job); err != nil {
		return result, err
	}
	err = s.Receive(&result)
	if result.Code.Functions != nil {
		s.functions = result.Code.Functions
	}
	result.Code.Functions = s.functions
	return result, err
}

// end waits until a simulator without a job has exited.
func (s *simulator) end() error {
	defer s.Close()
	s.CloseSend()
	_, err := s.Wait()
	return err
}

// crashOutput keeps the beginning of what the runtime prints at a crash. It drops what comes before, which is the
// output of the function println.
type crashOutput struct{ text []byte }

var crashLine = lazy.Compile(`(?m)^(fatal error|panic|runtime|unexpected fault address)\b`)

const maxCrashOutput = 4 << 10

func (c *crashOutput) Write(p []byte) (int, error) {
	c.text = append(c.text, p...)
	if at := crashLine.FindIndex(c.text); at != nil {
		c.text = c.text[at[0]:min(len(c.text), at[0]+maxCrashOutput)]
	} else {
		c.text = c.text[max(0, len(c.text)-maxCrashOutput/16):]
	}
	return len(p), nil
}

func (c *crashOutput) String() string {
	return strings.ReplaceAll(strings.TrimSpace(string(c.text)), protocol.CopyPrefix, "")
}
