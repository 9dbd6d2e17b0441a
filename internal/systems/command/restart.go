package command

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/clusters"
)

// This file has what happens around the starts and the stops of a node's process.

// beforeStopLimit is how long the steps before stop may take.
const beforeStopLimit = 3 * time.Second

func (s *Spec) compileAfterRestart() error {
	for i, step := range s.AfterRestart {
		where := fmt.Sprintf("after-restart[%d]", i)
		if step == nil {
			return fmt.Errorf("%s: want a request, a command, or program: true", where)
		}
		if err := step.compile(s, where, "after-restart", nil); err != nil {
			return err
		}
	}
	return nil
}

// waitsForNodes reports whether a node that has started needs something before it gets requests.
func (s *Spec) waitsForNodes() bool { return s.Ready != nil || len(s.AfterRestart) > 0 }

// starting is the capability Starting.
func (s *System) starting(node string) {
	formed := len(s.spec.Form) == 0 || s.formed.Load() // the steps may need what form keeps
	s.roster.with(node, func(h *nodeHistory) {
		h.pending = nil
		if h.starts > 0 && formed {
			h.pending = s.spec.AfterRestart
		}
		h.starts++
		h.ranAs = h.incarnation
	})
	s.readiness.starting(node)
}

// isRestart reports whether the next process of the node follows one of the same member.
func (h *nodeHistory) isRestart() bool { return h.starts > 0 && h.ranAs == h.incarnation }

// makeReady asks a node whether it is ready, and makes the steps after its restart that have not succeeded yet.
func (s *System) makeReady(ctx context.Context, c clusters.Cluster, node string) error {
	before := s.roster.historyOf(node)
	if s.spec.Ready != nil {
		ctx, cancel := s.spec.Ready.withTimeout(ctx, cmp.Or(s.spec.AdminTimeout, readyTimeout))
		defer cancel()
		if _, err := s.callNow(ctx, c, s.spec.Ready, invocation{node: node}); err != nil {
			return err
		}
	}
	for i, step := range before.pending {
		index := len(s.spec.AfterRestart) - len(before.pending) + i
		ctx, cancel := step.withTimeout(ctx, cmp.Or(s.spec.AdminTimeout, stepLimit))
		values, err := s.callAndKeep(ctx, c, step, invocation{node: node, args: map[string]any{"step": index}})
		cancel()
		if err != nil {
			return fmt.Errorf("after-restart[%d]: %w", index, err)
		}
		s.kept.set(node, values)
		s.roster.with(node, func(h *nodeHistory) {
			if h.starts == before.starts { // a later process needs the step again
				h.pending = before.pending[i+1:]
			}
		})
	}
	return nil
}

// dependsOnAnswers reports whether the stop is known only just before it.
func (s *Stop) dependsOnAnswers() bool {
	return s != nil && (len(s.Before) > 0 || len(keptNamesIn(s.command)) > 0)
}

// stopping is the capability Stopping. After an error it returns the file's signal, or else the default one.
func (s *System) stopping(ctx context.Context, c clusters.Cluster, node string) (clusters.Stop, error) {
	ctx, cancel := context.WithTimeout(ctx, beforeStopLimit)
	defer cancel()
	stop := clusters.Stop{Signal: s.spec.Stop.Signal, Within: s.spec.Stop.Within}
	if len(s.spec.Stop.Before) > 0 {
		if err := s.ready(ctx, c, node); err != nil {
			return stop, fmt.Errorf("stop: %w", err)
		}
	}
	err := s.afterSteps(ctx, c, s.spec.Stop.Before, invocation{node: node}, func(in invocation) (err error) {
		stop.Argv, err = s.commandLine(s.spec.Stop.command, in.view, c.Host(node).Dir())
		return err
	})
	if err != nil {
		return stop, fmt.Errorf("stop: %w", err)
	}
	return stop, nil
}

// atRestart returns the view with which the parts of templates for a restart are tried.
func (v nodeView) atRestart() *nodeView {
	v.Restart = true
	return &v
}
