// Package launch starts the nodes of a cluster, waits until they serve, and explains why if they do not.
//
// It catches a system that crashes at once, or that never elects a leader. It must not accuse a follower that refuses
// requests while the leader serves them, a node that is slow to start, or a minority of nodes that stay learners.
package launch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/membership"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/run/checks/followers"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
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
	// BriefLeaders says in addition that the logs name leaders, none of which lasted.
	BriefLeaders bool
	Err          error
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

	// lastErrors holds the last error of each node, which is nil once the node is ready.
	lastErrors sync.Map
	// reached holds the nodes to which a request could be sent.
	reached sync.Map
	// holdsProbes is true while [Starter.Serves] is to wait before its first request.
	holdsProbes atomic.Bool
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
	go s.explainSlowStart(ctx, launcher)
	waiting := clock.Start(ctx, s.Clock, wait)
	ending, stopWaiting := clusters.WithGrace(ctx, probe.ReturnLimit, s.Timeouts.Longest(s.Limit)+probe.ReturnLimit)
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
	err = s.insteadOfRedirect(err)
	err = fmt.Errorf("the cluster did not serve requests within %s of its start (%s): %w",
		s.Limit, faultspec.ReadyLimitKey, err)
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
	_, err := s.servesOrRefuses(ctx, node)
	return err
}

// AllServe is like [Starter.Serves] for all nodes at once, but also waits until one of them has served instead of
// refusing, because all nodes refuse during an election. After an error it names the first node that is not ready.
func (s *Starter) AllServe(ctx context.Context) (node string, err error) {
	type result struct {
		hasServed bool
		err       error
	}
	for {
		results := clock.Map(ctx, s.Clock, s.Nodes, func(ctx context.Context, node string) (r result) {
			r.hasServed, r.err = s.servesOrRefuses(ctx, node)
			return r
		})
		if i := slices.IndexFunc(results, func(r result) bool { return r.err != nil }); i >= 0 {
			return s.Nodes[i], results[i].err
		}
		if slices.ContainsFunc(results, func(r result) bool { return r.hasServed }) {
			return "", nil
		}
	}
}

// servesOrRefuses waits until a node is ready. hasServed is false for a node that is taken for a follower that refuses.
func (s *Starter) servesOrRefuses(ctx context.Context, node string) (hasServed bool, err error) {
	// The node starts meanwhile, so half of its time is still enough for the requests.
	s.WaitUntil(ctx, s.ReadyLimit/2, func() bool { return !s.holdsProbes.Load() })
	open := s.Requests.NewClient()
	open.Pinned = false
	defer open.Close()
	var last error
	// This is when the node began to refuse requests that another node serves.
	refusingSince := clock.Never
	for pause := MinPause; ; pause = min(2*pause, maxPause) {
		client, err := open.Of(node)
		if err != nil {
			return false, err
		}
		err = open.Try(ctx, client.KV, s.Requests.WriteAndRead)
		if s.Can.ClientPrograms && errors.Is(err, probe.ErrNoAnswer) {
			// The timeout has killed the program, and its next start must not use up the next timeout.
			open.Close()
		}
		if err == nil || ctx.Err() == nil {
			s.lastErrors.Store(node, err)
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
			s.lastErrors.Store(node, nil)
			if s.AfterServing != nil {
				s.AfterServing(ctx, node)
			}
			return err == nil, nil
		}
		if last == nil || ctx.Err() == nil {
			// The error of a canceled try explains nothing, so it does not replace an earlier one.
			last = err
		}
		if errors.Is(last, declared.ErrUnfit) {
			return false, last
		}
		if errors.Is(last, errors.ErrUnsupported) {
			return false, fmt.Errorf("%s does not support a request of the workload %s: %w", node, s.Workload.Name(), last)
		}
		if !s.Sleep(ctx, pause) {
			return false, notServing(node, last, ctx.Err())
		}
	}
}

// HoldProbes begins or ends to delay [Starter.Serves], whose write could repair a node that a script is to examine. It
// is safe for concurrent use.
func (s *Starter) HoldProbes(isHeld bool) { s.holdsProbes.Store(isHeld) }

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

// listPause is the time between two requests for the members of a cluster that is still forming.
const listPause = 200 * time.Millisecond

// awaitVoters waits until every node is a voter, unless no node lists the members. Some systems let a node join as a
// learner and promote it seconds later. A fault before that could stop the only voter. Others keep a few learners for
// good, so a minority may still be learners when the time is over.
func (s *Starter) awaitVoters(ctx context.Context) error {
	var lastIncomplete *incompleteList
	// This is when a node first listed all nodes as voters.
	formed := clock.Never
	for {
		complete, incomplete := s.listVoters(ctx)
		if complete {
			formed = min(formed, s.Clock.Now())
		}
		switch {
		case incomplete == nil && (complete || lastIncomplete == nil):
			return nil
		case complete && s.Clock.Now()-formed > members.ChangeGrace:
			// A follower's list may stay out of date, so it is not awaited for long.
			return nil
		case incomplete != nil:
			lastIncomplete = incomplete
		}
		if s.Sleep(ctx, listPause) {
			continue
		}
		if errors.Is(ctx.Err(), context.DeadlineExceeded) && s.acceptLearners(lastIncomplete.members) {
			return nil
		}
		listed := membership.Describe(lastIncomplete.members)
		return fmt.Errorf("not every node has become a voter: %s lists %s (%w)", lastIncomplete.node, listed, ctx.Err())
	}
}

// incompleteList is the answer of a node that lists too few voters.
type incompleteList struct {
	node    string
	members []clusters.Member
}

// acceptLearners lets the run begin with the learners of a list, if all nodes are members and most of them vote.
func (s *Starter) acceptLearners(list []clusters.Member) bool {
	var learners []string
	for _, node := range s.Nodes {
		switch members.StateIn(list, node) {
		case faultspec.Removed:
			return false
		case faultspec.Learner:
			learners = append(learners, node)
		}
	}
	if 2*len(learners) >= len(s.Nodes) {
		return false
	}
	s.Say("beginning although not every node has become a voter; learners: %s", lists.And(learners))
	s.InitialLearners = learners
	s.Copies = len(s.Nodes) - len(learners)
	// The system may promote these nodes at any time, as it would a node that was just added as a voter.
	for _, node := range learners {
		s.Members.Requested.Note(clusters.MemberChange{Op: clusters.AddVoter, Node: node}, nil, false)
	}
	return true
}

// listVoters asks every node for the members. It reports whether one has listed a voter for each copy of the data,
// and returns the answer of a node that has listed fewer.
func (s *Starter) listVoters(ctx context.Context) (complete bool, incomplete *incompleteList) {
	want := len(s.Nodes)
	if s.Copies > 0 {
		want = min(want, s.Copies)
	}
	for _, node := range s.Nodes {
		limited, cancel := context.WithTimeout(ctx, max(probe.MaxAnswerTimeout, s.Can.MemberLimits.CallTimeout))
		list, err := s.Members.List(limited, node)
		cancel()
		switch {
		case err != nil || len(list) == 0:
		case len(members.Voters(list)) >= want:
			complete = true
		default:
			incomplete = &incompleteList{node, list}
		}
	}
	return complete, incomplete
}
