package phases

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clients"
	"github.com/capsize-raft/capsize/internal/run/clock"
)

// statusSource asks the nodes for their statuses.
type statusSource struct {
	ask  func(ctx context.Context, node string) (histories.Status, error) // nil if the adapter has no status
	rate pollRate
	// clients has those of each node while they are not in use, if clients ask for the status.
	clients map[string]chan *clients.Clients
}

// pollRate is how often a node is polled, and how long it may take to answer.
type pollRate struct{ interval, timeout time.Duration }

// Commands are polled less often: each starts a process, which can take a second.
var (
	requestRate = pollRate{100 * time.Millisecond, 400 * time.Millisecond}
	commandRate = pollRate{500 * time.Millisecond, 3 * time.Second}
	programRate = pollRate{100 * time.Millisecond, 2 * time.Second} // a timeout restarts the client program
)

const (
	timePerGroup = 2 * time.Millisecond // is added to the timeout of a poll

	clockTimeout     = 400 * time.Millisecond
	clockInterval    = 500 * time.Millisecond
	maxClockInterval = 5 * time.Second      // between two records of a clock, if it does not change
	minClockChange   = 5 * time.Millisecond // for a record before that
)

func (r *Run) newStatusSource() statusSource {
	var s statusSource
	switch {
	case r.Can.Status != nil:
		s = statusSource{ask: r.statusByRequest, rate: requestRate}
	case r.Can.StatusCommand != nil && r.Output != nil:
		s = statusSource{ask: r.statusByCommand, rate: commandRate}
		s.rate.timeout = cmp.Or(r.Can.AdminTimeout, s.rate.timeout)
	case r.Can.ClientStatus:
		s = statusSource{ask: r.statusByClient, rate: programRate, clients: make(map[string]chan *clients.Clients)}
		for _, node := range r.Nodes {
			s.clients[node] = make(chan *clients.Clients, 1)
			s.clients[node] <- &clients.Clients{System: r.Adapter, Cluster: r.Hosts, Pinned: true}
		}
	}
	// After a timeout the status of every group is recorded again, so a node with many of them gets more time.
	s.rate.timeout += time.Duration(r.Groups.Count) * timePerGroup
	return s
}

func (r *Run) statusByRequest(ctx context.Context, node string) (histories.Status, error) {
	return r.Can.Status(ctx, r.Hosts, node)
}

func (r *Run) statusByCommand(ctx context.Context, node string) (histories.Status, error) {
	if ask := r.Can.StatusCommand.Ask; ask != nil {
		return ask(ctx, r.Hosts, node)
	}
	if r.Can.Ready != nil {
		if err := r.Can.Ready(ctx, r.Hosts, node); err != nil {
			return histories.Status{}, err
		}
	}
	output, err := r.Output(ctx, node, r.Can.StatusCommand.Line(r.Hosts, node))
	if err != nil {
		return histories.Status{}, err
	}
	return r.Can.StatusCommand.Parse(node, output)
}

// statusByClient lets concurrent calls for one node take turns, because they share its client.
func (r *Run) statusByClient(ctx context.Context, node string) (histories.Status, error) {
	select {
	case open := <-r.status.clients[node]:
		defer func() { r.status.clients[node] <- open }()
		return statusOf(ctx, open, node)
	case <-ctx.Done():
		return histories.Status{}, ctx.Err()
	}
}

func statusOf(ctx context.Context, open *clients.Clients, node string) (histories.Status, error) {
	client, err := open.Of(node)
	if err != nil {
		return histories.Status{}, err
	}
	if client.Can.Status == nil {
		return histories.Status{}, errors.ErrUnsupported
	}
	return client.Can.Status(ctx)
}

// Status returns a function that asks a node for its status, or nil if the system has none. It is for a caller that
// does not call [Run.Test], and who calls release afterwards.
func (r *Run) Status() (ask func(ctx context.Context, node string) (histories.Status, error), release func()) {
	return r.status.ask, r.closeStatusClients
}

func (r *Run) closeStatusClients() {
	for _, idle := range r.status.clients {
		open := <-idle
		open.Close()
		idle <- open
	}
}

// observe polls every node until stop is called. Each node has its own pollers, so that one that hangs does not delay
// the others.
func (r *Run) observe(ctx context.Context) (stop func()) {
	pollers := clock.NewGroup(context.WithoutCancel(ctx), r.Clock)
	var lastError atomic.Pointer[error]
	for _, node := range r.Nodes {
		if r.status.ask != nil {
			pollers.Go(func(ctx context.Context) error {
				r.watchStatus(ctx, node, &lastError)
				return nil
			})
		}
		if r.Can.Clock != nil {
			pollers.Go(func(ctx context.Context) error {
				r.watchClock(ctx, node)
				return nil
			})
		}
	}
	if r.Traits.IsSelfManaged() && r.Can.Membership != nil {
		pollers.Go(func(ctx context.Context) error {
			r.watchVoters(ctx)
			return nil
		})
	}
	return func() {
		pollers.Stop()
		ending, cancel := r.Interruption.Phase(ctx, ReadDeadline, ReturnLimit)
		defer cancel()
		if returned, _ := pollers.Await(ending); returned { // a poll that hangs records nothing more
			r.closeStatusClients()
		}
		if err := lastError.Load(); err != nil && !slices.ContainsFunc(r.Nodes, r.Observer.WasUp) {
			r.Note("no node has reported its status: %s", shortText(*err))
		}
	}
}

// watchStatus passes the statuses of a node to the observer until ctx ends.
func (r *Run) watchStatus(ctx context.Context, node string, lastError *atomic.Pointer[error]) {
	for more := true; more; more = clock.Sleep(ctx, r.Clock, r.status.rate.interval) {
		status, err := r.poll(ctx, node)
		if ctx.Err() != nil {
			return // the end of the run canceled the poll
		}
		if err != nil {
			lastError.Store(&err)
		}
		r.Observer.Report(node, status)
	}
}

// poll asks a node for its status, and judges that.
func (r *Run) poll(ctx context.Context, node string) (histories.Status, error) {
	asked := r.History.Elapsed()
	status, err := r.askStatus(ctx, node)
	if ctx.Err() == nil {
		r.judgeStatus(ctx, node, status, asked)
	}
	return status, err
}

func (r *Run) askStatus(ctx context.Context, node string) (histories.Status, error) {
	ctx, cancel := r.Clock.WithTimeout(ctx, r.status.rate.timeout)
	defer cancel()
	generation := r.Generation()
	status, err := r.status.ask(ctx, node)
	if r.Generation() != generation { // either one may have answered
		return histories.Status{}, errors.New("the cluster was restored or rebuilt meanwhile")
	}
	if r.IgnoreIndexes {
		status.Last = 0
		status.Commit = 0
	}
	isAmbiguous := func(g histories.GroupStatus) bool { return r.isAmbiguous(g.Group) }
	if slices.ContainsFunc(status.EachGroup(), isAmbiguous) {
		status.Groups = new(slices.DeleteFunc(*status.Groups, isAmbiguous))
	}
	status.Up = err == nil
	if status.Up {
		status.Generation = generation
	}
	status.AppliedTerm = status.Up && r.AppliedTerms
	return status, err
}

// watchClock records the offset of a node's clock from the clock of the checker when it changes, and at least every
// maxClockInterval.
func (r *Run) watchClock(ctx context.Context, node string) {
	var last histories.Clock
	due := r.Clock.Now()
	for clock.Sleep(ctx, r.Clock, clockInterval) {
		read, err := r.readClock(ctx, node)
		if err != nil || ctx.Err() != nil {
			continue
		}
		moved := (read.Offset - last.Offset).Abs() > minClockChange+read.Within+last.Within
		if !moved && r.Clock.Now() < due {
			continue
		}
		last = read
		due = r.Clock.Now() + maxClockInterval
		Observed(r.History, histories.Event{F: "clock", Node: node, Clock: &read})
	}
}

// readClock asks a node for its time. The offset is accurate to half of the round trip.
func (r *Run) readClock(ctx context.Context, node string) (histories.Clock, error) {
	ctx, cancel := r.Clock.WithTimeout(ctx, clockTimeout)
	defer cancel()
	asked := time.Now()
	reported, err := r.Can.Clock(ctx, r.Hosts, node)
	within := time.Since(asked) / 2
	return histories.Clock{Offset: reported.Sub(asked.Add(within).Round(0)), Within: within}, err
}
