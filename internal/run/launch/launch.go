// Package launch starts the nodes of a cluster, waits until they serve, and explains why if they do not.
//
// It catches a system that crashes at once, or that never elects a leader. It must not accuse a follower that refuses
// requests while the leader serves them, a node that is slow to start, or a minority of nodes that stay learners.
package launch

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/stall"
	"github.com/capsize-raft/capsize/internal/run/checks/followers"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/clients"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

// Launcher starts the processes of nodes.
type Launcher interface {
	Launch(ctx context.Context, node string) error
	// LastLines returns the end of a node's log. An error means that it cannot be read.
	LastLines(ctx context.Context, node string) ([]string, error)
}

// NodeError means that a node did not start or did not serve. It is evidence against the system, and not a failure of
// the harness.
type NodeError struct {
	// Node is empty if no single node is to blame.
	Node string
	// Leaderless is true if the nodes answer, but have elected nobody.
	Leaderless bool
	Err        error
}

func (e *NodeError) Error() string { return e.Err.Error() }

func (e *NodeError) Unwrap() error { return e.Err }

// Starter starts the nodes of one run.
type Starter struct {
	*probe.Env
	Members *members.Check
	// Answers learns from the start how the followers of the system answer.
	Answers *followers.Check
	// Limit is how long the nodes may take to serve.
	Limit      time.Duration
	EarlyExits EarlyExits

	startErrors startErrors
	// reached holds the nodes to which a request could be sent.
	reached sync.Map
}

// New returns a starter with the limit of the plan.
func New(f *followers.Check) *Starter {
	return &Starter{Env: f.Env, Members: f.Members, Answers: f, Limit: f.ReadyLimit}
}

// Start starts the nodes, forms their cluster, and waits until each has served a write and a read, and is a voter. The
// caller ends ctx when a process exits meanwhile, because waiting for the limit would be pointless.
func (s *Starter) Start(ctx context.Context, launcher Launcher) error {
	if err := s.LaunchAll(ctx, launcher); err != nil {
		return err
	}
	return s.AwaitCluster(ctx, launcher, s.Form)
}

// Form performs the steps that make a cluster of the started nodes.
func (s *Starter) Form(ctx context.Context) error {
	if s.Can.Form == nil {
		return nil
	}
	return s.Can.Form(ctx, s.Hosts, s.runOn)
}

// AwaitCluster calls form, and waits until each node serves and is a voter.
func (s *Starter) AwaitCluster(ctx context.Context, launcher Launcher, form func(context.Context) error) error {
	err := s.awaitStart(ctx, launcher, s.Nodes, func(ctx context.Context) error {
		if err := form(ctx); err != nil {
			return err
		}
		return clock.Each(ctx, s.Clock, s.Nodes, s.Serves)
	})
	if err != nil {
		return err
	}
	s.Answers.EndStart()
	if s.Can.Membership == nil {
		return nil
	}
	return s.awaitStart(ctx, launcher, s.Nodes, s.awaitVoters)
}

// LaunchAll starts all nodes at once, or in order if the system needs that.
func (s *Starter) LaunchAll(ctx context.Context, launcher Launcher) error {
	if s.Can.UseCommands != nil && s.Output != nil {
		s.Can.UseCommands(s.Output)
	}
	launch := func(ctx context.Context, node string) error {
		s.EarlyExits.noteLaunch()
		return launcher.Launch(ctx, node)
	}
	if s.Can.StartAfter == "" {
		return clock.Each(ctx, s.Clock, s.Nodes, launch)
	}
	for i, node := range s.Nodes {
		if i > 0 {
			if err := s.awaitTurn(ctx, launcher, s.Nodes[:i]); err != nil {
				return err
			}
		}
		if err := launch(ctx, node); err != nil {
			return err
		}
	}
	return nil
}

// awaitTurn waits until the next node may start.
func (s *Starter) awaitTurn(ctx context.Context, launcher Launcher, started []string) error {
	// The value systems.Serving is no duration, and so gives 0.
	pause, _ := time.ParseDuration(s.Can.StartAfter)
	if pause == 0 {
		previous := started[len(started)-1]
		return s.awaitStart(ctx, launcher, started, func(ctx context.Context) error { return s.Serves(ctx, previous) })
	}
	s.Sleep(ctx, pause)
	return ctx.Err()
}

func (s *Starter) runOn(ctx context.Context, node string, argv []string) error {
	if s.Output == nil {
		return fmt.Errorf("run %s on %s: this cluster has no commands", argv[0], node)
	}
	_, err := s.Output(ctx, node, argv)
	return err
}

// awaitStart calls wait, and gives up when the context ends or the limit is over. It then looks at the started nodes
// for an explanation.
func (s *Starter) awaitStart(
	starting context.Context, launcher Launcher, started []string, wait func(context.Context) error,
) error {
	ctx, cancel := s.Timeouts.WithLimit(starting, s.Limit)
	defer cancel()
	s.Clock.Go(func() { s.explainSlowStart(ctx, launcher) })
	waiting := clock.Start(ctx, s.Clock, wait)
	ending, stopWaiting := s.Clock.WithGrace(ctx, probe.ReturnLimit, s.Timeouts.Longest(s.Limit)+probe.ReturnLimit)
	defer stopWaiting()
	returned, err := waiting.Await(ending)
	if !returned {
		err = fmt.Errorf("a client does not return: %w", ctx.Err())
	}
	if !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	if leaderless := s.explainNoLeader(starting, launcher, started); leaderless != nil {
		return leaderless
	}
	err = s.startErrors.insteadOfRedirect(err)
	err = fmt.Errorf("the cluster did not serve requests within %s of its start (%s): %w",
		s.Limit, stall.ReadyLimitKey, err)
	if silent, ok := errors.AsType[*NodeError](err); ok {
		return fmt.Errorf("%w%s", err, logTail(ctx, launcher, silent.Node))
	}
	return &NodeError{Err: err}
}

// The pause between two requests to a node that does not serve doubles from MinPause to maxPause, because an election
// can take seconds.
const (
	MinPause = 10 * time.Millisecond
	maxPause = 40 * time.Millisecond
)

// Serves waits until a node has served a write and a read. An open port, or a health page that returns OK, does not
// prove that. A follower may refuse requests while another node serves them. Serves is safe for concurrent use.
func (s *Starter) Serves(ctx context.Context, node string) error {
	open := clients.Clients{System: s.Timeouts.Adapter(s.Timeouts.Starts.Begin), Cluster: s.Hosts}
	defer open.Close()
	var last error
	timeout := s.AnswerTimeout
	// This is when the node began to refuse requests that another node serves.
	refusingSince := clock.Never
	for pause := MinPause; ; pause = min(2*pause, maxPause) {
		client, err := open.Of(node)
		if err != nil {
			return err
		}
		err = s.Timeouts.Try(ctx, &timeout, func(ctx context.Context) error { return s.Requests.WriteAndRead(ctx, client.KV) })
		if s.Can.ClientPrograms && errors.Is(err, probe.ErrNoAnswer) {
			// The timeout has killed the program, and its next start must not use up the next timeout.
			open.Close()
		}
		if err == nil || ctx.Err() == nil {
			s.startErrors.set(node, err)
		}
		if !errors.Is(err, histories.ErrNotSent) {
			s.reached.Store(node, true)
		}
		grace := s.Answers.Grace(err)
		if grace == 0 {
			refusingSince = clock.Never
		} else {
			refusingSince = min(refusingSince, s.Clock.Now())
		}
		if err == nil || grace > 0 && s.Clock.Now()-refusingSince > grace {
			s.Answers.NoteReady(ctx, node, client.KV, err)
			s.startErrors.set(node, nil)
			if s.AfterServing != nil {
				s.AfterServing(ctx, node)
			}
			return nil
		}
		if last == nil || ctx.Err() == nil {
			// The error of a canceled try explains nothing, so it does not replace an earlier one.
			last = err
		}
		if errors.Is(last, errors.ErrUnsupported) {
			return fmt.Errorf("%s does not support a request of the workload %s: %w", node, s.Workload.Name(), last)
		}
		if !s.Sleep(ctx, pause) {
			return notServing(node, last, ctx.Err())
		}
	}
}

// WasReached reports whether a node may have received a request. It is safe for concurrent use.
func (s *Starter) WasReached(node string) bool {
	_, reached := s.reached.Load(node)
	return reached
}

// AwaitRecovery returns when every node serves and has caught up, or when ctx ends.
func (s *Starter) AwaitRecovery(ctx context.Context) {
	// The error is ignored, because the final reads report a node that does not serve.
	_ = clock.Each(ctx, s.Clock, s.Nodes, s.Serves)
	s.Progress.CatchUp(ctx)
}
