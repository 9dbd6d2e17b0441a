package simulation

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/child"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

// simulators starts and keeps the processes that perform the jobs of one call of [Test]. It is safe for concurrent use
// once it has been prepared.
type simulators struct {
	t *testing.T
	// test is the name of the Go test, and call names its call of [Test].
	test, call string
	// program is this test, and hooked says whether it was built with the hooks.
	program string
	hooked  bool

	mu   sync.Mutex
	idle []*simulator
	// isAlone is true once a job could not run after another one, so that each needs a simulator of its own.
	isAlone bool
}

// simulator is a running process.
type simulator struct {
	*child.Process
	// files is the directory for the files of its nodes.
	files string
	// deadline ends just before that of the test. The process then prints its stacks and ends.
	deadline context.Context
	cancel   context.CancelFunc
}

// ending says how a simulator has ended.
type ending struct {
	status int
	// exit is nil if the status is 0.
	exit      error
	isOverdue bool
	output    string
}

// err describes the end of a simulator that has exited too early, even if it has done so with success.
func (e ending) err() error { return cmp.Or(e.exit, errors.New("exit status 0")) }

// maxOutput bounds the bytes that are read of the output of a simulator that has failed.
const maxOutput = 256 << 20

// otherBubble matches how the runtime ends a program that has kept a channel, a timer or the like from an earlier seed.
var otherBubble = regexp.MustCompile(`fatal error: .*(outside bubble|synctest bubbles?)\n`)

// perform lets a simulator perform a job. If that ends instead, perform saves a run that says why, and reports whether
// the job hangs.
func (s *simulators) perform(ctx context.Context, plan *Plan, j job) (hangs bool, err error) {
	process, isUsed, err := s.take(j.Test.NeedsNewProcess)
	if err != nil {
		return false, err
	}
	answer, hasAnswered := process.exchange(ctx, j)
	if answer.Error != "" {
		process.end()
		return false, errors.New(answer.Error)
	}
	if hasAnswered && !answer.HasFailed && !answer.IsLast && ctx.Err() == nil && s.put(process) {
		return false, nil
	}
	ended := process.end()
	if !hasAnswered && isUsed && otherBubble.MatchString(ended.output) {
		s.mu.Lock()
		s.isAlone = true
		s.mu.Unlock()
		return s.perform(ctx, plan, j)
	}
	if !hasAnswered || answer.HasFailed {
		err = files.WriteFile(filepath.Join(string(j.Dir), outputFile), []byte(ended.output))
	}
	if hasAnswered {
		return false, err
	}
	plan = plan.of(j.Test)
	lost := &outcome{Seed: j.Test.Plan.Seed, Nodes: plan.nodeNames(), Schedule: j.Test.Faults}
	hangs = ended.explain(lost, ctx.Err() != nil)
	_, saveErr := j.save(context.WithoutCancel(ctx), plan, lost)
	return hangs, errors.Join(err, saveErr)
}

// explain records why a simulator has ended during a job, and reports whether the job hangs.
func (e ending) explain(o *outcome, wasAskedToStop bool) (hangs bool) {
	var why string
	switch {
	case e.status == abandonedStatus && wasAskedToStop:
		o.IsInterrupted = true
		return false
	case e.status == stalledStatus && strings.Contains(e.output, stalledPrefix):
		why = e.output[strings.LastIndex(e.output, stalledPrefix)+len(stalledPrefix):]
	case e.isOverdue:
		why = "it has not ended by the deadline of the test\n\n" + hooks.Responsible(e.output)
	default:
		o.recordExit(e.err(), e.output)
		return false
	}
	o.Problems = []string{fmt.Sprintf("seed %d hangs: %s", o.Seed, excerpt(why))}
	return true
}

// ask returns the reply of a new simulator to a job without a test. It is zero if there is none within a time.
func (s *simulators) ask(limit time.Duration) reply {
	process, err := s.launch()
	if err != nil {
		return reply{} // The first test meets the same error.
	}
	defer process.end()
	defer time.AfterFunc(limit, process.Kill).Stop()
	answer, _ := process.exchange(s.t.Context(), job{})
	return answer
}

// take returns an idle simulator, or a new one if there is none or the job needs it.
func (s *simulators) take(needsNew bool) (process *simulator, isUsed bool, err error) {
	s.mu.Lock()
	if last := len(s.idle) - 1; last >= 0 && !needsNew && !s.isAlone {
		process = s.idle[last]
		s.idle = s.idle[:last]
	}
	s.mu.Unlock()
	if process != nil {
		return process, true, nil
	}
	process, err = s.launch()
	return process, false, err
}

// put keeps a simulator for a later job, and reports whether it has done so.
func (s *simulators) put(process *simulator) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isAlone {
		s.idle = append(s.idle, process)
	}
	return !s.isAlone
}

func (s *simulators) endIdle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, process := range s.idle {
		process.end()
	}
	s.idle = nil
}

// launch starts a simulator, which runs the test with the flags of this process, and waits until it is ready.
func (s *simulators) launch() (process *simulator, err error) {
	flags := []string{
		"-test.run=" + pattern(s.test),
		"-test.timeout=0",
		fmt.Sprintf("-test.short=%t", testing.Short()),
		fmt.Sprintf("-test.v=%t", testing.Verbose()),
		"-test.gocoverdir=" + flag.Lookup("test.gocoverdir").Value.String(), // package testing has no function for it
	}
	process = &simulator{files: s.t.TempDir()}
	process.deadline, process.cancel = before(s.t, lastMargin, 0)
	process.Process, err = child.Start(process.deadline, child.Command{
		Path: s.program, Args: slices.Concat(flags, ownArguments(os.Args[1:])), Dir: startDirectory,
		Env:  append(os.Environ(), simulatorVariable+"="+s.call, filesVariable+"="+process.files),
		Stop: syscall.SIGQUIT, Grace: lastMargin / 2,
	})
	if err != nil {
		process.cancel()
		return nil, err
	}
	if process.Receive(new(reply)) != nil {
		ended := process.end()
		return nil, fmt.Errorf("a simulator ended before this call of simulation.Test, which must be the same in each "+
			"run of the test: %w\n%s", ended.err(), causeFirst(ended.output))
	}
	return process, nil
}

// exchange sends a job, and waits for its reply. When ctx ends, the simulator is only asked to stop, so that a seed
// which hangs still fails the test.
func (p *simulator) exchange(ctx context.Context, j job) (answer reply, hasAnswered bool) {
	if p.Send(j) != nil {
		return answer, false
	}
	defer context.AfterFunc(ctx, p.CloseSend)()
	err := p.Receive(&answer)
	return answer, err == nil
}

// end waits until a simulator has exited, and removes its files.
func (p *simulator) end() (e ending) {
	defer p.cancel()
	defer p.Close()
	p.CloseSend()
	e.status, e.exit = p.Wait()
	e.isOverdue = p.deadline.Err() != nil
	e.output = p.Output(maxOutput)
	_ = os.RemoveAll(p.files) // the test removes it too
	return e
}

// These are the times before the deadline of the test at which the seeds, the search and a simulator that hangs end.
const (
	margin       = 5 * time.Second
	searchMargin = 3 * time.Second
	lastMargin   = 2 * time.Second
)

// before returns a context that ends after a time, or a margin before the deadline of the test. 0 sets no time.
func before(t *testing.T, margin, limit time.Duration) (context.Context, context.CancelFunc) {
	end := time.Now().Add(limit)
	deadline, limited := t.Deadline()
	switch {
	case limited && (limit == 0 || deadline.Add(-margin).Before(end)):
		end = deadline.Add(-margin)
	case limit == 0:
		return context.WithCancel(t.Context())
	}
	return context.WithDeadline(t.Context(), end)
}
