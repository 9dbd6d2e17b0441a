package phases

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
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/leaders"
)

// startErrors has the last error of each node that does not serve requests yet.
type startErrors struct {
	mu   sync.Mutex
	last map[string]error // by node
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
			cause := fmt.Errorf("%w (%w)", last[node], context.DeadlineExceeded)
			return &NodeError{Node: node, Err: &notServing{node, cause}}
		}
	}
	return err
}

const (
	slowStart = 4 * time.Second // after which the progress explains why nodes are not ready
	tailLines = 5
)

// explainSlowStart prints the last error of each node that is not ready after slowStart. It returns early if ctx ends.
func (r *Run) explainSlowStart(ctx context.Context, launcher Launcher) {
	if !clock.Sleep(ctx, r.Clock, slowStart) {
		return
	}
	errs := r.startErrors.all()
	for _, node := range slices.Sorted(maps.Keys(errs)) {
		r.Say("%s does not serve requests yet: %s%s", node, shortText(errs[node]), logTail(ctx, launcher, node))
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
