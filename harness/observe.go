package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/harness/clients"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/leaders"
	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// observer polls leader, term and clock of every node and records the changes. The nemesis and the
// progress line ask it for the current leader.
type observer struct {
	status   func(ctx context.Context, node string) (histories.Status, error) // nil if the system reports none
	applied  bool                                                             // its term is that of the last applied entry
	rate     pollRate                                                         // of status
	clock    func(ctx context.Context, node string) (time.Time, error)        // nil if the system reports none
	cluster  clusters.Cluster
	recorder *histories.Recorder

	event func(schedule.Event) // called when a node begins or ceases to lead

	leaders  schedule.Leadership
	inferred leaders.Inferred            // if there is no status
	readLogs func(context.Context)       // for inferred; nil if the logs are not needed
	clients  map[string]*clients.Clients // for the status, if clients ask for it

	mu      sync.Mutex
	last    map[string]histories.Status // of each node while it was up
	answers bool                        // a node has reported its status
	silence error                       // of the last poll, as long as none has
}

// pollRate is how often a node is polled, and how long it may take to answer.
type pollRate struct{ interval, limit time.Duration }

// Commands are polled less often: each starts a process, which can take a second.
var (
	requestRate = pollRate{100 * time.Millisecond, 400 * time.Millisecond}
	commandRate = pollRate{500 * time.Millisecond, 3 * time.Second}
	programRate = pollRate{100 * time.Millisecond, 2 * time.Second} // a timeout restarts the client program
)

const (
	clockLimit   = 400 * time.Millisecond // for an answer
	timePerGroup = 2 * time.Millisecond   // is added to the limit of a poll

	clockInterval    = 500 * time.Millisecond
	maxClockInterval = 5 * time.Second      // between two records of a clock, if it does not change
	minClockChange   = 5 * time.Millisecond // for a record before that
)

func newObserver(d *deployment) *observer {
	o := &observer{cluster: d.cluster, recorder: d.run.recorder, last: make(map[string]histories.Status)}
	o.inferred.Groups = &o.leaders
	if placed := d.run.plan.placement(); placed != nil {
		o.leaders.Main = placed.Main
	}
	o.status, o.rate = d.status()
	if o.status == nil && d.can.ClientStatus {
		o.status, o.rate, o.clients = o.askClient, programRate, make(map[string]*clients.Clients)
		for _, node := range d.cluster.Nodes() {
			o.clients[node] = &clients.Clients{System: d.system, Cluster: d.cluster, Pinned: true}
		}
	}
	// After a timeout the status of every group is recorded again, so a node with many of them gets more time.
	groups, _ := d.run.plan.groups()
	o.rate.limit += time.Duration(len(groups.Names)) * timePerGroup
	o.applied = d.run.plan.appliedTerms()
	o.clock = d.clock()
	return o
}

// askClient asks for the status of a node through a client. Calls for one node must not overlap.
func (o *observer) askClient(ctx context.Context, node string) (histories.Status, error) {
	client, err := o.clients[node].Of(node)
	if err != nil || client.Can.Status == nil {
		return histories.Status{}, cmp.Or(err, errors.ErrUnsupported)
	}
	return client.Can.Status(ctx)
}

func (o *observer) close() {
	for _, asking := range o.clients {
		asking.Close()
	}
}

// connect passes changes of the leader to event. Without a status it finds the first leader in other ways.
func (o *observer) connect(ctx context.Context, d *deployment, event func(schedule.Event)) {
	o.event, o.inferred.Event = event, event
	if o.status != nil {
		o.inferred.Event = func(schedule.Event) {}
		return
	}
	if d.firstLeader != "" {
		o.inferred.Answered(d.firstLeader, time.Now())
	}
	if d.can.LeaderLine != nil || d.can.RoleLine != nil {
		o.readLogs = d.followLogs(ctx, &o.inferred)
	}
	if o.isBlind() && d.schedule.NeedingLeader() > 0 && len(d.cluster.Nodes()) > 1 {
		d.run.note("no status, log line or answer has revealed the leader, so faults take each node for it in turn")
	}
}

// isBlind reports whether nothing has revealed a leader so far, and no status will.
func (o *observer) isBlind() bool {
	_, _, known := o.inferred.Get()
	return o.status == nil && !known
}

// status returns a function that asks a node for its status, and how often to call it; nil if the
// system reports none.
func (d *deployment) status() (func(ctx context.Context, node string) (histories.Status, error), pollRate) {
	switch {
	case d.can.Status != nil:
		return func(ctx context.Context, node string) (histories.Status, error) {
			return d.can.Status(ctx, d.cluster, node)
		}, requestRate
	case d.can.StatusCommand != nil:
		return d.runStatusCommand, commandRate
	}
	return nil, pollRate{}
}

// runStatusCommand runs the system's status command on the node's host and parses its output.
func (d *deployment) runStatusCommand(ctx context.Context, node string) (histories.Status, error) {
	output, err := d.output(ctx, node, d.can.StatusCommand.Line(d.cluster, node))
	if err != nil {
		return histories.Status{}, err
	}
	return d.can.StatusCommand.Parse(node, output)
}

// output runs a command on a node's host, in the directory of the node's process, and returns its output.
func (d *deployment) output(ctx context.Context, node string, argv []string) (string, error) {
	reply, err := d.controller.Run(ctx, node, d.process(node).Name, argv)
	if err != nil {
		return "", err
	}
	if reply.Status != 0 {
		return "", fmt.Errorf("%s on %s: exit status %d: %s", argv[0], node, reply.Status, reply.Output)
	}
	return reply.Output, nil
}

func (d *deployment) runOn(ctx context.Context, node string, argv []string) error {
	_, err := d.output(ctx, node, argv)
	return err
}

// Run polls every node until ctx ends. Each node has its own pollers, so that one that hangs does
// not delay the others.
func (o *observer) Run(ctx context.Context) {
	defer o.close()
	var pollers sync.WaitGroup
	if o.readLogs != nil {
		pollers.Go(func() { o.readLogs(ctx) })
	}
	for _, node := range o.cluster.Nodes() {
		if o.status != nil {
			pollers.Go(func() {
				var changes histories.StatusChanges
				for control.Sleep(ctx, o.rate.interval) {
					o.note(ctx, node, &changes, o.poll(ctx, node))
				}
			})
		}
		if o.clock != nil {
			pollers.Go(func() { o.watchClock(ctx, node) })
		}
	}
	pollers.Wait()
}

// watchClock records the offset of a node's clock from the clock of the checker when it changes,
// and at least every maxClockInterval.
func (o *observer) watchClock(ctx context.Context, node string) {
	var last histories.Clock
	var lastAt time.Time
	for control.Sleep(ctx, clockInterval) {
		clock, ok := o.readClock(ctx, node)
		if !ok || ctx.Err() != nil {
			continue
		}
		moved := (clock.Offset - last.Offset).Abs() > minClockChange+clock.Within+last.Within
		if !lastAt.IsZero() && !moved && time.Since(lastAt) < maxClockInterval {
			continue
		}
		last, lastAt = clock, time.Now()
		o.recorder.Record(histories.Event{
			Process: histories.Observer, Type: histories.Info, F: "clock", Node: node, Clock: &clock,
		})
	}
}

// readClock asks a node for its time. The offset is accurate to half of the round trip.
func (o *observer) readClock(ctx context.Context, node string) (histories.Clock, bool) {
	ctx, cancel := context.WithTimeout(ctx, clockLimit)
	defer cancel()
	asked := time.Now()
	reported, err := o.clock(ctx, node)
	within := time.Since(asked) / 2
	if err != nil {
		return histories.Clock{}, false
	}
	return histories.Clock{Offset: reported.Sub(asked.Add(within).Round(0)), Within: within}, true
}

func (o *observer) poll(ctx context.Context, node string) histories.Status {
	ctx, cancel := context.WithTimeout(ctx, o.rate.limit)
	defer cancel()
	status, err := o.status(ctx, node)
	o.mu.Lock()
	if o.answers = o.answers || err == nil; o.answers {
		o.silence = nil
	} else if !errors.Is(ctx.Err(), context.Canceled) {
		o.silence = err
	}
	o.mu.Unlock()
	status.Up = err == nil
	status.AppliedTerm = status.Up && o.applied
	return status
}

// appliedTerms reports whether the status of a node has the term of the last change that it
// applied, instead of its current term.
func (p *Plan) appliedTerms() bool {
	if p.SystemFile != "" {
		spec, err := p.systemSpec()
		return err == nil && spec.Status != nil && spec.Status.AppliedTerm
	}
	return systemsByName.get(p.System).AppliedTerm
}

// note records a status if leader or term have changed.
func (o *observer) note(ctx context.Context, node string, changes *histories.StatusChanges, polled histories.Status) {
	if ctx.Err() != nil {
		return // the end of the run canceled the poll
	}
	status, changed := changes.Of(polled)
	if !changed {
		return
	}
	if polled.Up {
		o.mu.Lock()
		o.last[node] = polled
		o.mu.Unlock()
	}
	for _, e := range o.leaders.Observe(node, status) {
		o.event(e)
	}
	o.recorder.Record(histories.Event{
		Process: histories.Observer, Type: histories.Info, F: "status", Node: node, Status: &status,
	})
}

// groupNames returns the names of the Raft groups that the nodes have now.
func (o *observer) groupNames() (names []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, status := range o.last {
		for _, g := range status.EachGroup() {
			names = append(names, histories.GroupName(g.Group))
		}
	}
	slices.SortFunc(names, histories.CompareGroups)
	return slices.Compact(names)
}

// Leader returns the node that most recently reported to lead the main group, in the highest term.
func (o *observer) Leader() (node string, term uint64, ok bool) {
	if o.status == nil {
		node, term, _ = o.inferred.Get()
		return node, term, node != ""
	}
	node, term = o.leaders.Leader("")
	return node, term, node != ""
}
