package simulation

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/child"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

// maxOutput bounds the bytes that are read of the output of a simulator that has failed.
const maxOutput = 256 << 20

// otherBubble matches how the runtime ends a program that has kept a channel, a timer or the like from an earlier seed.
var otherBubble = regexp.MustCompile(`fatal error: .*(outside bubble|synctest bubbles?)\n`)

// run tries a share in a new simulator, and starts the next one when that has used much memory. If a seed cannot run
// after another one, each gets a simulator of its own.
//
// It calls each for every result and for a seed that the end of ctx leaves unfinished, and returns the last message.
func (s *searching) run(ctx context.Context, share share, each func(message)) message {
	for {
		share.Alone = s.alone.Load()
		last, output := s.supervise(ctx, share, each)
		switch {
		case last.Checker == ended && !share.Alone && otherBubble.MatchString(output):
			s.alone.Store(true)
			share.Done = max(share.Done, last.Runs-1)
		case last.Failure != "" && share.Report:
			last.saveOutput(s.t, output)
			return last
		case last.Failure != "" || !last.Done || last.Runs >= share.Runs || ctx.Err() != nil:
			return last
		default:
			share.Done = last.Runs
		}
	}
}

// supervise runs one simulator. When the time of ctx ends, the simulator is only asked to stop, so that a seed which
// hangs still fails the test. If it runs until just before the deadline of the test, it prints its stacks and ends.
func (s *searching) supervise(ctx context.Context, share share, each func(message)) (last message, output string) {
	plan, _, err := s.plan.at(share.Seed)
	if err != nil {
		return message{Failure: err.Error()}, ""
	}
	files := s.t.TempDir()
	defer func() { _ = os.RemoveAll(files) }() // the test removes it too
	deadline, cancel := s.before(lastMargin, 0)
	defer cancel()
	simulator, err := s.launch(deadline, share, files)
	if err != nil {
		return message{Failure: err.Error()}, ""
	}
	defer simulator.Close()
	forget := context.AfterFunc(ctx, func() {
		simulator.CloseSend()
		if errors.Is(ctx.Err(), context.Canceled) {
			simulator.Kill()
		}
	})
	defer forget()

	last = receiveAll(simulator, each)
	overdue := deadline.Err() != nil
	status, exit := simulator.Wait()
	if last.Failure == "" && last.Done && exit == nil {
		return last, ""
	}
	output = simulator.Output(maxOutput)
	switch {
	case last.Failure != "" || errors.Is(ctx.Err(), context.Canceled):
	case status == abandonedStatus && ctx.Err() != nil:
		if !last.Done && last.Seed != 0 {
			each(last)
		}
	case status == stalledStatus && strings.Contains(output, stalledPrefix):
		last = stall(s.t, plan, last, output[strings.LastIndex(output, stalledPrefix)+len(stalledPrefix):])
	case overdue:
		last = stall(s.t, plan, last, "it has not ended by the deadline of the test\n\n"+hooks.Responsible(output))
	case last.Seed == 0:
		last.Failure = fmt.Sprintf("a simulator ended before this call of simulation.Test, which must be the same "+
			"in each run of the test: %v\n%s", cmp.Or(exit, errNoFailure), causeFirst(output))
	default:
		last = crash(s.t, plan, last, cmp.Or(exit, errNoFailure), output)
	}
	return last, output
}

// errNoFailure describes the end of a simulator that has exited too early, but with success.
var errNoFailure = errors.New("exit status 0")

// launch starts a simulator, which runs the test with the flags of this process. Its nodes keep their files in dir.
func (s *searching) launch(ctx context.Context, share share, dir string) (*child.Process, error) {
	text, err := json.Marshal(share)
	if err != nil {
		return nil, fmt.Errorf("describe the seeds of a simulator: %w", err)
	}
	flags := []string{
		"-test.run=" + s.test,
		"-test.timeout=0",
		fmt.Sprintf("-test.short=%t", testing.Short()),
		fmt.Sprintf("-test.v=%t", testing.Verbose()),
		"-test.gocoverdir=" + flag.Lookup("test.gocoverdir").Value.String(), // package testing has no function for it
	}
	return child.Start(ctx, child.Command{
		Path: s.program, Args: slices.Concat(flags, ownArguments(os.Args[1:])), Dir: startDirectory,
		Env:  append(os.Environ(), simulatorVariable+"="+string(text), filesVariable+"="+dir),
		Stop: syscall.SIGQUIT, Grace: lastMargin / 2,
	})
}

// receiveAll calls each for the results of a simulator until that ends, and returns its last message.
func receiveAll(simulator *child.Process, each func(message)) (last message) {
	for {
		var m message
		if simulator.Receive(&m) != nil {
			return last
		}
		last = m
		if m.Done {
			each(m)
		}
	}
}

// before returns a context that ends after a time, or a margin before the deadline of the test. 0 sets no time.
func (s *searching) before(margin, limit time.Duration) (context.Context, context.CancelFunc) {
	end := time.Now().Add(limit)
	deadline, limited := s.t.Deadline()
	switch {
	case limited && (limit == 0 || deadline.Add(-margin).Before(end)):
		end = deadline.Add(-margin)
	case limit == 0:
		return context.WithCancel(s.t.Context())
	}
	return context.WithDeadline(s.t.Context(), end)
}
