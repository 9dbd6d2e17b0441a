package phases

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/run/leaders"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Observer records the changes in the statuses of the nodes, and knows who leads. [Run.Test] polls the nodes of a
// system whose adapter has a status; other nodes call [Observer.Report]. It is safe for concurrent use.
type Observer struct {
	// Leaders has the leaders of all Raft groups, for the nemesis.
	Leaders schedule.Leadership

	history  History
	inferred leaders.Inferred              // the leader, if the nodes have no status
	crashes  atomic.Int64                  // see [load.ExtraClients]
	faultAt  atomic.Pointer[time.Duration] // see [Observer.lastFault]
	onFault  atomic.Pointer[func(*histories.Fault)]

	emptied sync.Map // see [Observer.EmptyNodes]

	snapshots *snapshotRecorder
	transfers moves.SnapshotLog // for a script that awaits snapshots

	mu      sync.Mutex
	notify  func(schedule.Event) // nil until the test begins
	polled  bool                 // the adapter has a status, so nothing is inferred
	changes map[string]*histories.StatusChanges
	last    map[string]histories.Status // of each node while it was up; Up is cleared when it goes down
}

// NewObserver returns an observer. main is the Raft group at whose leader faults aim; empty: the first one reported.
func NewObserver(history History, main string) *Observer {
	o := &Observer{
		Leaders: schedule.Leadership{Main: main}, history: history, snapshots: newSnapshotRecorder(history),
		changes: make(map[string]*histories.StatusChanges), last: make(map[string]histories.Status),
	}
	o.inferred.Groups = &o.Leaders
	o.inferred.Event = func(e schedule.Event) {
		if !o.isPolled() {
			o.pass(e)
		}
	}
	return o
}

// Report records the status of a node if its role, leader or term has changed, and tells the nemesis.
func (o *Observer) Report(node string, polled histories.Status) {
	defer hooks.Leave().Enter() // a simulated process must not be killed with a lock
	o.snapshots.polled(node, polled)
	status, changed := o.changeOf(node, polled)
	if !changed {
		return
	}
	events := o.Leaders.Observe(node, status)
	Observed(o.history, histories.Event{F: "status", Node: node, Status: new(status)})
	for _, e := range events {
		o.pass(e)
	}
}

func (o *Observer) changeOf(node string, polled histories.Status) (status histories.Status, changed bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.changes[node] == nil {
		o.changes[node] = new(histories.StatusChanges)
	}
	status, changed = o.changes[node].Of(polled)
	last, wasUp := o.last[node]
	switch {
	case changed && polled.Up:
		o.last[node] = polled
	case changed && wasUp:
		last.Up = false
		o.last[node] = last
	}
	return status, changed
}

// pass passes an event to the nemesis, once the test has begun.
func (o *Observer) pass(e schedule.Event) {
	o.mu.Lock()
	notify := o.notify
	o.mu.Unlock()
	if notify != nil {
		notify(e)
	}
}

// Record adds an event of the nemesis to the history, and notes it.
func (o *Observer) Record(e histories.Event) histories.Event {
	o.NoteFault(e.Fault)
	e = o.history.Record(e)
	if e.Fault != nil && (e.Fault.Phase == histories.TookEffect || e.Fault.Phase == histories.Heal) {
		o.faultAt.Store(new(e.Time))
	}
	return e
}

// lastFault returns when a fault of [Observer.Record] last began or ended; [histories.Forever] if none has.
func (o *Observer) lastFault() time.Duration {
	if at := o.faultAt.Load(); at != nil {
		return *at
	}
	return histories.Forever
}

// NoteFault lets the clients know that a process has ended, or is about to start again, and passes each event of the
// nemesis to the watch of the statuses.
func (o *Observer) NoteFault(f *histories.Fault) {
	if notify := o.onFault.Load(); notify != nil && f != nil {
		(*notify)(f)
	}
	if f == nil || f.Phase != histories.TookEffect && f.Phase != histories.Heal {
		return
	}
	if f.Phase == histories.TookEffect && faultspec.MustRejoin(f.Params) {
		for _, node := range f.Nodes {
			o.emptied.Store(node, true)
		}
	}
	if (schedule.Planned{Fault: f.Name}).About().Effect.Process == histories.ProcessEnded {
		o.crashes.Add(1)
	}
}

// EmptyNodes returns the nodes that have lost their data, and that the system has promised to take back.
func (o *Observer) EmptyNodes() (nodes []string) {
	for node := range o.emptied.Range {
		nodes = append(nodes, node.(string))
	}
	slices.Sort(nodes)
	return nodes
}

// Elected tells the nemesis of a new leader that the adapter may not report.
func (o *Observer) Elected(node string, term uint64) { o.inferred.Elected(node, term) }

// WasUp reports whether a node has reported a status while it was up.
func (o *Observer) WasUp(node string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, was := o.last[node]
	return was
}

// latestOf returns the last status of a node; one that is not up if its last poll has failed.
func (o *Observer) latestOf(node string) histories.Status {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.last[node].Up {
		return histories.Status{}
	}
	return o.last[node]
}

func (o *Observer) isPolled() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.polled
}

// Leader returns the node that most recently claimed to lead the main group, in the highest term; "" if there is none.
func (o *Observer) Leader() (node string, term uint64) {
	if node, term, known := o.inferred.Get(); known && !o.isPolled() {
		return node, term
	}
	return o.Leaders.Leader("")
}

// IsBlind reports whether the adapter has no status, and neither a log nor an answer has revealed a leader so far.
func (o *Observer) IsBlind() bool {
	_, _, known := o.inferred.Get()
	return !known && !o.isPolled()
}

// groupNames returns the names of the Raft groups that the nodes have now.
func (o *Observer) groupNames() (names []string) {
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

// connectObserver lets the observer pass its events to the nemesis, and tells it what the start has shown.
func (r *Run) connectObserver() {
	o := r.Observer
	o.mu.Lock()
	o.notify = r.Cluster.Observe
	o.polled = r.status.ask != nil
	o.mu.Unlock()
	if _, leader := r.followers.result(); leader != "" {
		o.inferred.Answered(leader, time.Now())
	}
}

// ReadsLogs reports whether only the logs of the nodes name the leader, so that [Run.Logged] needs their lines.
func (r *Run) ReadsLogs() bool {
	return r.status.ask == nil && (r.Can.LeaderLine != nil || r.Can.RoleLine != nil)
}

// Logged looks for the leader, snapshots and known bugs in a line of a node's log. An old line was logged before the
// history began, and another one at most the time age ago. Logged is safe for concurrent use.
func (r *Run) Logged(node, line string, old bool, age time.Duration) {
	r.readKnown(node, line, age)
	if !old && r.Groups.Count <= 1 { // a line does not say which group it is about
		r.Observer.snapshots.logged(node, line, age)
	}
	if r.ReadsLogs() {
		r.Observer.inferred.ReadLine(&r.Can, node, line, old)
	}
	if r.AwaitsSnapshots() {
		defer hooks.Leave().Enter() // a simulated process must not be killed with a lock
		r.Observer.transfers.Add(node, line, old)
	}
}
