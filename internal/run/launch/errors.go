package launch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

// ReadyAdvice is the note for a system file whose node has crashed before it served.
const ReadyAdvice = "Capsize sends a write as soon as a node has started; if that is too early for this server, add " +
	"`ready` to the system file"

// notServing returns the error for a node that still failed with last when its context ended.
func notServing(node string, last, ended error) error {
	return &NodeError{Node: node, Err: &notServingError{node, fmt.Errorf("%w (%w)", last, ended)}}
}

type notServingError struct {
	node string
	last error
}

func (n *notServingError) Error() string {
	return n.node + " does not serve requests: " + probe.ShortText(n.last)
}
func (n *notServingError) Unwrap() error { return n.last }

// lastError returns the last error of a node that does not serve requests yet, or nil.
func (s *Starter) lastError(node string) error {
	stored, _ := s.lastErrors.Load(node)
	err, _ := stored.(error)
	return err
}

// insteadOfRedirect returns the error for a start that took too long. If err is only a follower's redirect, the answer
// of the node that leads says more.
func (s *Starter) insteadOfRedirect(err error) error {
	if !clientloop.IsRedirect(err) {
		return err
	}
	for _, node := range slices.Sorted(slices.Values(s.Nodes)) {
		if last := s.lastError(node); last != nil && !clientloop.IsRedirect(last) {
			return notServing(node, last, context.DeadlineExceeded)
		}
	}
	return err
}

// slowStart is the time after which the user is told why nodes are not ready.
const slowStart = 4 * time.Second

// tailLines is how many lines of a log a message quotes.
const tailLines = 5

// explainSlowStart prints the last error of each node that is not ready after slowStart. It returns early if ctx ends.
func (s *Starter) explainSlowStart(ctx context.Context, launcher Launcher) {
	if !s.Sleep(ctx, slowStart) {
		return
	}
	for _, node := range slices.Sorted(slices.Values(s.Nodes)) {
		if err := s.lastError(node); err != nil {
			s.Say("%s does not serve requests yet: %s%s", node, probe.ShortText(err), logTail(ctx, launcher, node))
		}
	}
}

// logTail returns the last log lines of a node, as the end of a message.
func logTail(ctx context.Context, launcher Launcher, node string) string {
	lines, err := launcher.LastLines(context.WithoutCancel(ctx), node)
	switch {
	case err != nil:
		return ""
	case len(lines) == 0:
		return "; its log is empty"
	}
	return listLines(lines[max(0, len(lines)-tailLines):])
}

func listLines(lines []string) string {
	return "; its last log lines:\n    " + strings.Join(lines, "\n    ")
}

// DescribeExit returns the sentence for a process that has ended by itself. excuse says why a correct one may do that,
// and cause is the line of its log that gives the reason. Both may be empty.
func DescribeExit(node, excuse, status, cause string) string {
	text := fmt.Sprintf("%s exited %s: %s", node, cmp.Or(excuse, "unexpectedly"), status)
	if cause != "" {
		text += ": " + cause
	}
	return text
}

// ExitedAtStart returns the error for a process that has exited before the cluster served requests. status says how it
// has ended, cause is the line of its log that gives the reason, if there is one, and tail the end of that log.
func ExitedAtStart(node, status, cause string, tail []string) error {
	text := "the cluster did not start: " + DescribeExit(node, "", status, cause)
	if len(tail) > 1 {
		text += listLines(tail)
	}
	return &NodeError{Node: node, Err: errors.New(text)}
}

// WithCommandLine adds to a [NodeError] how its node was started, because a mistake there is the usual reason why a
// cluster does not form. It hides secrets. processOf returns the first process of a node, as its system describes it.
func (s *Starter) WithCommandLine(err error, processOf func(node string) clusters.Process) error {
	failed, ofNode := errors.AsType[*NodeError](err)
	if !ofNode {
		return err
	}
	node := cmp.Or(failed.Node, s.Nodes[0])
	process := processOf(node)
	add := func(what string, list []string) {
		if len(list) > 0 {
			err = fmt.Errorf("%w;\nthe %s of %s was: %s", err, what, node, lists.Join(mask.Words(list), " ", words.Shell))
		}
	}
	add("command line", process.Argv)
	add("environment", slices.Concat(process.Env, s.NodeEnv))
	return err
}

// otherExitsLimit is how long after the first exit during a start the other nodes may take to exit too.
const otherExitsLimit = 3 * time.Second

// EarlyExits compares the exits of the nodes before their cluster has served. It is safe for concurrent use.
type EarlyExits struct {
	mu       hooks.Mutex
	launched int
	// exits describes each exit by its status and the words of its cause.
	exits []string
}

func (e *EarlyExits) noteLaunch() {
	defer e.mu.Lock().Unlock()
	e.launched++
}

// Add notes an exit, and reports whether it is the first. cause is the line of the log that gives the reason, if any.
func (e *EarlyExits) Add(status, cause string) (isFirst bool) {
	defer e.mu.Lock().Unlock()
	e.exits = append(e.exits, status+": "+strings.Join(loglines.Words(cause), " "))
	return len(e.exits) == 1
}

// AwaitAlike waits briefly for the other nodes after an exit, and reports whether every node that was launched has
// exited in the same way. The setup has failed then, whatever the words of the exit are, because a bug that lets no
// node start would not have survived its author's first try.
func (e *EarlyExits) AwaitAlike(ctx context.Context, c clock.Clock) bool {
	ctx, cancel := context.WithTimeout(ctx, otherExitsLimit)
	defer cancel()
	for {
		complete, alike := e.compare()
		if complete || !alike {
			return alike
		}
		if !clock.Sleep(ctx, c, MinPause) {
			return false
		}
	}
}

func (e *EarlyExits) compare() (complete, alike bool) {
	defer e.mu.Lock().Unlock()
	differs := func(exit string) bool { return exit != e.exits[0] }
	return len(e.exits) >= e.launched, !slices.ContainsFunc(e.exits, differs)
}
