// Package observer records what the nodes of a run say about themselves, and knows which of them leads.
//
// It sends no requests and decides nothing. The nemesis uses it to aim its faults, and the checks use it to choose the
// nodes that they ask.
package observer

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// History records the events of a run. A real run has a [histories.Recorder], whose file survives a crash of the
// checker, whereas a simulation keeps the events in memory.
type History interface {
	// Record adds an event without the secrets in it, and returns it with its index and time.
	Record(histories.Event) histories.Event
	// Elapsed returns the time of the history, which is 0 until it begins.
	Elapsed() time.Duration
	// Err returns why the recording has ended, or nil.
	Err() error
}

// Record adds an event to a history in the name of the observer.
func Record(h History, e histories.Event) histories.Event {
	e.Process = histories.Observer
	e.Type = histories.Info
	return h.Record(e)
}

// Observer records the changes in the statuses of the nodes. A run polls the nodes if their adapter has a status, and
// simulated nodes may call [Observer.Report] themselves. It is safe for concurrent use.
type Observer struct {
	// Leaders holds the leader of each Raft group, according to the statuses.
	Leaders schedule.Leadership
	// Inferred holds the leader according to logs and answers. It counts only if the nodes have no status.
	Inferred clientloop.Inferred
	// Crashes grows whenever a fault ends a process, and again when that fault is healed.
	Crashes atomic.Int64
	// ClockChanged is set once a fault has begun to change the clock of a node.
	ClockChanged atomic.Bool
	// OnFault, if it is set, is called with each event of the nemesis.
	OnFault   atomic.Pointer[func(*histories.Fault)]
	Snapshots *Snapshots
	// Steps knows which faults are active.
	Steps Steps

	history       History
	lastFaultTime atomic.Int64
	emptyNodes    concurrentMap
	notify        atomic.Pointer[func(schedule.Event)]
	polled        atomic.Bool

	// recording is held from the comparison of a status until it is recorded, so that the history has the same order.
	recording sync.Mutex

	mu sync.Mutex
	// reports counts the statuses of each node that the observer has accepted.
	reports map[string]uint64
	changes map[string]*histories.StatusChanges
	// last holds the latest status that each node gave while it was up. Its field Up is cleared when the node goes down.
	last map[string]histories.Status
	// newest holds the result of each node's last poll.
	newest map[string]histories.Status
	// advanced holds when each node last reported another commit index, or answered after a poll had failed.
	advanced map[string]time.Duration
}

// concurrentMap hides a [sync.Map]. Go compiles the generic code behind that type again in each package whose types
// lead to it, and about sixty packages use an [Observer]. That would be a twentieth of the checker's build.
type concurrentMap interface {
	Store(key, value any)
	Range(yield func(key, value any) bool)
}

// New returns an observer. Faults aim at the leader of the Raft group main. If main is empty, they use the first group
// that a node reports.
func New(history History, main string) *Observer {
	o := &Observer{
		Leaders: schedule.Leadership{Main: main}, history: history, Snapshots: newSnapshots(history),
		emptyNodes: new(sync.Map), reports: make(map[string]uint64),
		changes: make(map[string]*histories.StatusChanges), last: make(map[string]histories.Status),
		newest: make(map[string]histories.Status), advanced: make(map[string]time.Duration),
	}
	o.lastFaultTime.Store(int64(histories.Forever))
	o.Inferred.Groups = &o.Leaders
	o.Inferred.Event = func(e schedule.Event) {
		if !o.polled.Load() {
			o.pass(e)
		}
	}
	return o
}

// Connect begins to pass events to the nemesis. If the nodes are polled, their statuses alone say who leads.
func (o *Observer) Connect(notify func(schedule.Event), polled bool) {
	o.polled.Store(polled)
	o.notify.Store(&notify)
}

// IsConnected reports whether the test has begun.
func (o *Observer) IsConnected() bool { return o.notify.Load() != nil }

// Report records the status of a node if its role, leader or term has changed, and tells the nemesis. The status must
// be newer than all that were reported before.
func (o *Observer) Report(node string, status histories.Status) { o.Await(node)(status) }

// Await is called before a node is asked for its status, and returns the function that reports the answer.
//
// If another answer of the node is reported meanwhile, it is unknown which of the two is newer. The history must have
// the statuses of a node in their order, or a term could seem to decrease. So it then gets only the claims to
// leadership, whose order does not matter.
func (o *Observer) Await(node string) (report func(histories.Status)) {
	before := o.reportsOf(node)
	return func(polled histories.Status) {
		// A simulated process must not be killed while it holds a lock of the observer.
		defer hooks.Leave().Enter()
		for _, e := range o.record(node, polled, before) {
			o.pass(e)
		}
	}
}

func (o *Observer) reportsOf(node string) uint64 {
	defer hooks.Leave().Enter()
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.reports[node]
}

// record records a status that was requested after a number of reports, and returns the events for the nemesis.
func (o *Observer) record(node string, polled histories.Status, before uint64) []schedule.Event {
	o.recording.Lock()
	defer o.recording.Unlock()
	if o.reportsOf(node) != before {
		o.recordClaims(node, polled)
		return nil
	}
	o.Snapshots.polled(node, polled)
	status, changed := o.changeOf(node, polled)
	if !changed {
		return nil
	}
	events := o.Leaders.Observe(node, status)
	Record(o.history, histories.Event{F: "status", Node: node, Status: new(status)})
	return events
}

// recordClaims records the terms that a status leads, unless the latest recorded status of the node leads them too.
func (o *Observer) recordClaims(node string, polled histories.Status) {
	known := claimsOf(o.Polled(node))
	for _, claim := range claimsOf(polled) {
		if !slices.Contains(known, claim) {
			numbers := histories.Ints(int64(claim.term), int64(polled.Generation))
			Record(o.history, histories.Event{F: histories.Led, Node: node, Group: claim.group, Value: numbers})
		}
	}
}

// claim says that a node leads a Raft group in a term.
type claim struct {
	group string
	term  uint64
}

// claimsOf returns the claims of a status whose roles and terms are from the same moment.
func claimsOf(status histories.Status) (claims []claim) {
	for _, g := range append([]histories.GroupStatus{{Status: status}}, status.EachGroup()...) {
		if status.Up && g.Role == "leader" && !g.Loose && !status.Loose {
			claims = append(claims, claim{g.Group, g.Term})
		}
	}
	return claims
}

func (o *Observer) changeOf(node string, polled histories.Status) (status histories.Status, changed bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.reports[node]++
	if o.changes[node] == nil {
		o.changes[node] = new(histories.StatusChanges)
	}
	if before := o.newest[node]; !before.Up || before.Commit != polled.Commit {
		o.advanced[node] = o.history.Elapsed()
	}
	o.newest[node] = polled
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
	if notify := o.notify.Load(); notify != nil {
		(*notify)(e)
	}
}

// Record adds an event of the nemesis to the history, after it has passed the event to [Observer.NoteFault].
func (o *Observer) Record(e histories.Event) histories.Event {
	o.NoteFault(e.Fault)
	e = o.history.Record(e)
	if e.Fault != nil && (e.Fault.Phase == histories.TookEffect || e.Fault.Phase == histories.Heal) {
		o.lastFaultTime.Store(int64(e.Time))
	}
	return e
}

// LastFault returns when a recorded fault last began or ended, or [histories.Forever] if there has been no fault.
func (o *Observer) LastFault() time.Duration { return time.Duration(o.lastFaultTime.Load()) }

// NoteFault takes note of an event of the nemesis without recording it. It counts the crashes, and remembers which
// nodes have lost their data.
func (o *Observer) NoteFault(f *histories.Fault) {
	if f != nil {
		o.Steps.note(f, o.history.Elapsed())
	}
	if notify := o.OnFault.Load(); notify != nil && f != nil {
		(*notify)(f)
	}
	if f != nil && strings.HasSuffix(f.Name, "clock") {
		o.ClockChanged.Store(true)
	}
	if f == nil || f.Phase != histories.TookEffect && f.Phase != histories.Heal {
		return
	}
	if f.Phase == histories.TookEffect && faultspec.MustRejoin(f.Params) {
		for _, node := range f.Nodes {
			o.emptyNodes.Store(node, true)
		}
	}
	if (schedule.Planned{Fault: f.Name}).About().Effect.Process == histories.ProcessEnded {
		o.Crashes.Add(1)
	}
}

// EmptyNodes returns the nodes that have lost their data, and that the system has promised to take back.
func (o *Observer) EmptyNodes() (nodes []string) {
	for node := range o.emptyNodes.Range {
		nodes = append(nodes, node.(string))
	}
	slices.Sort(nodes)
	return nodes
}

// Elected tells the nemesis of a new leader that the adapter may not report.
func (o *Observer) Elected(node string, term uint64) { o.Inferred.Elected(node, term) }

// WasUp reports whether a node has reported a status while it was up.
func (o *Observer) WasUp(node string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, was := o.last[node]
	return was
}

// Latest returns the last status of a node. It returns the zero status if the last poll has failed.
func (o *Observer) Latest(node string) histories.Status {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.last[node].Up {
		return histories.Status{}
	}
	return o.last[node]
}

// Polled returns the result of a node's last poll, whose indexes may be newer than those of [Observer.Latest].
func (o *Observer) Polled(node string) histories.Status {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.newest[node]
}

// LastAdvance returns since when the polls of a node that is up have shown its present commit index.
func (o *Observer) LastAdvance(node string) time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.advanced[node]
}

// Leader returns the node that has most recently claimed to lead the main group in the highest term, or "" if there is
// none.
func (o *Observer) Leader() (node string, term uint64) {
	if node, term, known := o.Inferred.Get(); known && !o.polled.Load() {
		return node, term
	}
	return o.Leaders.Leader("")
}

// IsBlind reports whether the adapter has no status, and neither a log nor an answer has revealed a leader so far.
func (o *Observer) IsBlind() bool {
	_, _, known := o.Inferred.Get()
	return !known && !o.polled.Load()
}

// GroupNames returns the names of the Raft groups that the nodes have now.
func (o *Observer) GroupNames() (names []string) {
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
