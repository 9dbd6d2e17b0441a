package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
)

const (
	// PollInterval is the usual time between two polls of a node, and PollTimeout is the usual time for its answer.
	PollInterval = 100 * time.Millisecond
	PollTimeout  = 400 * time.Millisecond
	// A command is polled less often, because each poll starts a process, which can take a second.
	commandInterval = 500 * time.Millisecond
	commandTimeout  = 3 * time.Second
	// A client program gets more time, because a timeout restarts it.
	programTimeout = 2 * time.Second
	// After a timeout the status of every Raft group is recorded again, so a node with many groups gets more time.
	timeoutPerGroup = 2 * time.Millisecond
)

// Statuses asks the nodes for their roles, terms and indexes, in the way that their adapter allows. It is safe for
// concurrent use.
type Statuses struct {
	// Ask sends the bare request, without a timeout. It is nil if the adapter has no status.
	Ask               askStatus
	Interval, Timeout time.Duration
	// OnPoll, if it is set, is called with each polled status, and with the time of the history at which the poll began.
	OnPoll func(ctx context.Context, node string, status histories.Status, asked time.Duration)

	env *Env
	// idle holds the client of each node while no poll uses it. It is nil unless clients ask for the status.
	idle map[string]chan *clientloop.OpenClients
}

func (s *Statuses) init(e *Env) {
	switch {
	case e.Can.Status != nil:
		*s = Statuses{Ask: s.byRequest, Interval: PollInterval, Timeout: PollTimeout}
	case e.Can.StatusCommand != nil && e.Output != nil:
		*s = Statuses{Ask: s.byCommand, Interval: commandInterval, Timeout: cmp.Or(e.Can.AdminTimeout, commandTimeout)}
	case e.Can.ClientStatus:
		*s = Statuses{Ask: s.byClient, Interval: PollInterval, Timeout: programTimeout}
		s.idle = make(map[string]chan *clientloop.OpenClients)
		for _, node := range e.Nodes {
			s.idle[node] = make(chan *clientloop.OpenClients, 1)
			s.idle[node] <- &clientloop.OpenClients{System: e.Adapter, Cluster: e.Hosts, Pinned: true}
		}
	}
	s.env = e
	s.Timeout += time.Duration(e.Groups.Count) * timeoutPerGroup
}

// Poll asks a node for its status. Once the test has begun, the observer records the answer, whoever has asked.
func (s *Statuses) Poll(ctx context.Context, node string) (histories.Status, error) {
	return s.poll(ctx, node, s.Timeout, s.Ask)
}

// askStatus sends the bare request for the status of a node.
type askStatus = func(ctx context.Context, node string) (histories.Status, error)

func (s *Statuses) poll(
	ctx context.Context, node string, timeout time.Duration, ask askStatus,
) (histories.Status, error) {
	asked := s.env.History.Elapsed()
	report := s.env.Observer.Await(node)
	status, err := s.askInTime(ctx, node, timeout, ask)
	if ctx.Err() != nil && err != nil { // The caller has canceled the poll, so its error says nothing about the node.
		return status, err
	}
	if ctx.Err() == nil && s.OnPoll != nil {
		s.OnPoll(ctx, node, status, asked)
	}
	// Nodes that have not formed a cluster yet may each lead the first term of a cluster of its own.
	if s.env.Observer.IsConnected() {
		report(status)
	}
	return status, err
}

// Current is like [Statuses.Poll], but reports an error only as a status that is not up.
func (s *Statuses) Current(ctx context.Context, node string) histories.Status {
	status, _ := s.Poll(ctx, node)
	return status
}

// PollWith is like [Statuses.Poll] with a longer timeout. If a client is needed, it uses the caller's, so that it does
// not wait for another poll.
func (s *Statuses) PollWith(ctx context.Context, c *Client, node string) (histories.Status, error) {
	if s.idle == nil {
		return s.poll(ctx, node, StateTimeout, s.Ask)
	}
	return s.poll(ctx, node, StateTimeout, func(ctx context.Context, node string) (histories.Status, error) {
		return statusOf(ctx, &c.OpenClients, node)
	})
}

// Close closes the clients that the polls have opened. A later poll opens new ones.
func (s *Statuses) Close() {
	for _, idle := range s.idle {
		open := <-idle
		open.Close()
		idle <- open
	}
}

func (s *Statuses) askInTime(
	ctx context.Context, node string, timeout time.Duration, ask askStatus,
) (histories.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	generation := s.env.Generation.Load()
	status, err := ask(ctx, node)
	// It is unknown whether the old or the new generation has answered.
	if s.env.Generation.Load() != generation {
		return histories.Status{}, errors.New("the cluster was restored or rebuilt meanwhile")
	}
	if s.env.IgnoreIndexes {
		status.Last = 0
		status.Commit = 0
	}
	isAmbiguous := func(g histories.GroupStatus) bool { return s.env.isAmbiguous(g.Group) }
	if slices.ContainsFunc(status.EachGroup(), isAmbiguous) {
		status.Groups = new(slices.DeleteFunc(*status.Groups, isAmbiguous))
	}
	status.Up = err == nil
	if status.Up {
		status.Generation = generation
	}
	status.AppliedTerm = status.Up && s.env.AppliedTerms
	return status, err
}

func (s *Statuses) byRequest(ctx context.Context, node string) (histories.Status, error) {
	return s.env.Can.Status(ctx, s.env.Hosts, node)
}

func (s *Statuses) byCommand(ctx context.Context, node string) (histories.Status, error) {
	if ask := s.env.Can.StatusCommand.Ask; ask != nil {
		return ask(ctx, s.env.Hosts, node)
	}
	if s.env.Can.Ready != nil {
		if err := s.env.Can.Ready(ctx, s.env.Hosts, node); err != nil {
			return histories.Status{}, err
		}
	}
	output, err := s.env.Output(ctx, node, s.env.Can.StatusCommand.Line(s.env.Hosts, node))
	if err != nil {
		return histories.Status{}, err
	}
	return s.env.Can.StatusCommand.Parse(node, output)
}

// byClient lets concurrent calls for one node take turns, because they share its client.
func (s *Statuses) byClient(ctx context.Context, node string) (histories.Status, error) {
	select {
	case open := <-s.idle[node]:
		defer func() { s.idle[node] <- open }()
		return statusOf(ctx, open, node)
	case <-ctx.Done():
		return histories.Status{}, ctx.Err()
	}
}

func statusOf(ctx context.Context, open *clientloop.OpenClients, node string) (histories.Status, error) {
	client, err := open.Of(node)
	if err != nil {
		return histories.Status{}, err
	}
	if client.Can.Status == nil {
		return histories.Status{}, errors.ErrUnsupported
	}
	return client.Can.Status(ctx)
}

// StateTimeout limits a request for a state. It is long, because the node may have to read all its data.
const StateTimeout = 5 * time.Second

// Progress asks the nodes what they have applied. It is safe for concurrent use.
type Progress struct{ env *Env }

// State asks a node for its state. The system must have the capability State.
func (p Progress) State(ctx context.Context, node string) (histories.State, error) {
	timeout := max(StateTimeout, p.env.Can.AdminTimeout)
	// The recovery limit has been raised to fit the amount of data.
	if p.env.Preload.Keys > 0 {
		timeout = max(timeout, p.env.RecoveryLimit)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	state, err := p.env.Can.State(ctx, p.env.Hosts, node)
	maps.DeleteFunc(state.Groups, func(group string, _ histories.State) bool { return p.env.isAmbiguous(group) })
	return state, err
}

// States asks all nodes that are not lost at the same time, and calls report with one state after the other. It returns
// the errors by node.
func (p Progress) States(ctx context.Context, report func(string, histories.State)) map[string]error {
	var mu sync.Mutex
	errs := make(map[string]error)
	reachable := slices.DeleteFunc(slices.Clone(p.env.Nodes), p.env.Cluster.IsLost)
	_ = clock.Each(ctx, p.env.Clock, reachable, func(ctx context.Context, node string) error {
		state, err := p.State(ctx, node)
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			errs[node] = err
		} else {
			report(node, state)
		}
		return nil
	})
	return errs
}

// CatchUp waits until no node reports a state that is older than the newest one at the time of the call, or until ctx
// ends.
func (p Progress) CatchUp(ctx context.Context) {
	if p.env.Can.State == nil {
		return
	}
	var goal uint64
	for first := true; ; first = false {
		var reached []uint64
		p.States(ctx, func(_ string, state histories.State) { reached = append(reached, state.At) })
		if first && len(reached) > 0 {
			goal = slices.Max(reached)
		}
		if len(reached) == 0 || slices.Min(reached) >= goal || !p.env.Sleep(ctx, PollInterval) {
			return
		}
	}
}

// IndexSource asks a node how far it has got in the log. The index is 0 if the node does not say.
type IndexSource func(ctx context.Context, node string) (uint64, error)

// OfEach asks one node after the other, and returns their indexes.
func (indexOf IndexSource) OfEach(ctx context.Context, nodes []string) []uint64 {
	return lists.Map(nodes, func(node string) uint64 {
		index, _ := indexOf(ctx, node)
		return index
	})
}

// ReachedByTwo returns the highest index that two nodes have reached. A single one would not do, because some systems
// report an index only at the leader.
func ReachedByTwo(indexes []uint64) uint64 {
	if len(indexes) < 2 {
		return 0
	}
	return slices.Sorted(slices.Values(indexes))[len(indexes)-2]
}

// Toward returns a function that tests whether a node has reached an index. A slow node is not stuck, so the result is
// [StillAdvances] as long as the node advances.
func (p Progress) Toward(ctx context.Context, node string, goal uint64, indexOf IndexSource) func() error {
	reached, _ := indexOf(ctx, node)
	advanced := p.env.Clock.Now()
	return func() error {
		index, err := indexOf(ctx, node)
		if index > reached {
			reached = index
			advanced = p.env.Clock.Now()
		}
		switch {
		case index >= goal:
			return nil
		case ctx.Err() != nil:
			return ErrUndecided
		case p.env.Clock.Now()-advanced < p.env.DemandLimit()/2:
			return StillAdvances(node, reached, goal)
		case err != nil:
			return SilentNode(node, "`status` or `state`", err)
		}
		return fmt.Errorf("it stays at index %d, and other nodes have applied %d", index, goal)
	}
}

// AppliedByStatus is an [IndexSource]. It adds up the indexes of all Raft groups, so that one group that lags keeps the
// node behind the others.
func (p Progress) AppliedByStatus(ctx context.Context, node string) (uint64, error) {
	if p.env.Can.Status == nil {
		return 0, ErrUndecided
	}
	status, err := p.env.Statuses.Poll(ctx, node)
	if err != nil {
		return 0, err
	}
	for _, g := range status.EachGroup() {
		status.Applied += g.Applied
	}
	return status.Applied, nil
}

// AppliedByState is like [Progress.AppliedByStatus], but asks for the node's state.
func (p Progress) AppliedByState(ctx context.Context, node string) (uint64, error) {
	if p.env.Can.State == nil {
		return 0, ErrUndecided
	}
	state, err := p.State(ctx, node)
	for _, g := range state.Groups {
		state.At += g.At
	}
	return state.At, err
}

// CommitByStatus is an [IndexSource] that returns the commit index.
func (p Progress) CommitByStatus(ctx context.Context, node string) (uint64, error) {
	if p.env.Statuses.Ask == nil {
		return 0, ErrUndecided
	}
	status, err := p.env.Statuses.Poll(ctx, node)
	return status.Commit, err
}
