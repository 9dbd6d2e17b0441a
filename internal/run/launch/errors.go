package launch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/leaders"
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

// startErrors holds the last error of each node that does not serve requests yet. It is safe for concurrent use.
type startErrors struct {
	mu   sync.Mutex
	last map[string]error
}

// set records the last error of a node. Nil means that the node serves requests.
func (s *startErrors) set(node string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		delete(s.last, node)
		return
	}
	if s.last == nil {
		s.last = make(map[string]error)
	}
	s.last[node] = err
}

func (s *startErrors) all() map[string]error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.last)
}

// insteadOfRedirect returns the error for a start that took too long. If err is only a follower's redirect, the answer
// of the node that leads says more.
func (s *startErrors) insteadOfRedirect(err error) error {
	if !leaders.IsRedirect(err) {
		return err
	}
	last := s.all()
	for _, node := range slices.Sorted(maps.Keys(last)) {
		if !leaders.IsRedirect(last[node]) {
			return notServing(node, last[node], context.DeadlineExceeded)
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
	errs := s.startErrors.all()
	for _, node := range slices.Sorted(maps.Keys(errs)) {
		s.Say("%s does not serve requests yet: %s%s", node, probe.ShortText(errs[node]), logTail(ctx, launcher, node))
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

// DescribeCommandLine says how a node was started, because a mistake there is the usual reason for an early exit.
func DescribeCommandLine(node string, argv []string) string {
	return "the command line of " + node + " was: " + lists.Join(argv, " ", words.Shell)
}
