//go:build !wasip1

package simulation

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/hooks"
	"github.com/capsize-raft/capsize/internal/base/platform"
)

// child is a process that runs this call of Test with a share.
type child struct {
	*exec.Cmd
	input   io.WriteCloser
	report  *os.File
	dir     string // with its output and the files of its nodes
	overdue context.Context
	cancel  context.CancelFunc
}

// testArguments returns the arguments with which another process runs a test as this one does.
func testArguments(test string, more ...string) []string {
	always := []string{"-test.run=" + test, "-test.timeout=0", fmt.Sprintf("-test.short=%t", testing.Short())}
	return slices.Concat(always, more, ownArguments(os.Args[1:]))
}

// launch starts a child. If it still runs just before the deadline of the test, it prints its stacks and ends.
func (s *searching) launch(share share) (*child, error) {
	c := &child{dir: s.t.TempDir()}
	output, err := os.Create(filepath.Join(c.dir, "output"))
	if err != nil {
		return nil, err
	}
	defer func() { _ = output.Close() }() // the process has its own
	var write *os.File
	if c.report, write, err = os.Pipe(); err != nil {
		return nil, err
	}
	defer func() { _ = write.Close() }() // likewise
	c.overdue, c.cancel = s.before(lastMargin, 0)
	c.Cmd = exec.CommandContext(c.overdue, s.program, testArguments(s.test, fmt.Sprintf("-test.v=%t", testing.Verbose()),
		"-test.gocoverdir="+flag.Lookup("test.gocoverdir").Value.String())...)
	c.Cancel, c.WaitDelay = func() error { return c.Process.Signal(syscall.SIGQUIT) }, lastMargin/2
	c.Dir, c.Stdout, c.Stderr = startDirectory, output, output
	share.Descriptor = platform.Inherit(c.Cmd, write)
	text, err := json.Marshal(share)
	c.Env = append(c.Environ(), workerVariable+"="+string(text), filesVariable+"="+c.dir)
	if err == nil {
		c.input, err = c.StdinPipe()
	}
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		c.cancel()
		return nil, errors.Join(err, c.report.Close())
	}
	return c, nil
}

func (c *child) kill() { _ = c.Process.Kill() } // it may have ended

// end waits for the process. It returns the output if the process has failed, or if that is wanted.
func (c *child) end(wanted bool) (output string, err error) {
	if err = c.Wait(); err != nil || wanted {
		text, _ := os.ReadFile(filepath.Join(c.dir, "output")) // a failure is shown without it
		output = string(text)
	}
	c.cancel()
	_ = c.report.Close()    // it was only read
	_ = os.RemoveAll(c.dir) // the test removes it too
	return output, err
}

// otherBubble matches how the runtime ends a program that has kept a channel, a timer or the like from an earlier seed.
var otherBubble = regexp.MustCompile(`fatal error: .*(outside bubble|synctest bubbles?)\n`)

// worker is the runner of native processes. It starts the next one when one has used much memory. If a seed cannot run
// after another one, each gets a process of its own.
func (s *searching) worker(ctx context.Context, share share, each func(message)) message {
	for {
		share.Alone = s.alone.Load()
		last, output := s.supervise(ctx, share, each)
		switch {
		case last.Checker == ended && !share.Alone && otherBubble.MatchString(output):
			s.alone.Store(true)
			share.Done = max(share.Done, last.Runs-1)
		case last.Failure != "" && share.Report:
			last.Failure += saveOutput(s.t, output)
			return last
		case last.Failure != "" || !last.Done || last.Runs >= share.Runs || ctx.Err() != nil:
			return last
		default:
			share.Done = last.Runs
		}
	}
}

// supervise runs one worker. When the time of ctx ends, the worker is only asked to stop, so that a seed which hangs
// still fails the test.
func (s *searching) supervise(ctx context.Context, share share, each func(message)) (last message, output string) {
	plan, _, err := s.plan.at(share.Seed)
	if err != nil {
		return message{Failure: err.Error()}, ""
	}
	c, err := s.launch(share)
	if err != nil {
		return message{Failure: err.Error()}, ""
	}
	defer context.AfterFunc(ctx, func() {
		if _ = c.input.Close(); errors.Is(ctx.Err(), context.Canceled) { // the process may have ended
			c.kill()
		}
	})()
	for decoder := json.NewDecoder(c.report); ; {
		var m message
		if decoder.Decode(&m) != nil {
			break
		}
		if last = m; m.Done {
			each(m)
		}
	}
	overdue := c.overdue.Err() != nil
	output, err = c.end(last.Failure != "" || !last.Done)
	switch status := c.ProcessState.ExitCode(); {
	case last.Failure != "" || last.Done && err == nil || errors.Is(ctx.Err(), context.Canceled):
	case status == abandonedStatus && ctx.Err() != nil:
		if !last.Done && last.Seed != 0 {
			each(last)
		}
	case status == stalledStatus && strings.Contains(output, stalledPrefix):
		last = stall(s.t, plan, last, output[strings.LastIndex(output, stalledPrefix)+len(stalledPrefix):])
	case overdue:
		last = stall(s.t, plan, last, "it has not ended by the deadline of the test\n\n"+hooks.Responsible(output))
	case last.Seed == 0:
		last.Failure = fmt.Sprintf("a worker process ended before this call of simulation.Test, which must be the same "+
			"in each run of the test: %v\n%s", c.ProcessState, causeFirst(output))
	default:
		last = crash(s.t, plan, last, cmp.Or(err, errors.New("exit status 0")), output)
	}
	return last, output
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
