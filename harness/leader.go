package harness

import (
	"context"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/loglines"
	"github.com/capsize-raft/capsize/nemesis/agent"
	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// inferredLeader finds the leader of a system without a status, from its logs or else from its answers. It is only for
// the nemesis and is not recorded, because it can be out of date, so no checker may rely on it.
type inferredLeader struct {
	event  func(schedule.Event) // called when a node begins or ceases to lead
	groups *schedule.Leadership // gets the lines that name their Raft group

	mu     sync.Mutex
	node   string    // empty: none leads
	term   uint64    // 0: unknown
	since  time.Time // the start of the latest operation that has shown it
	known  bool      // a leader was found at some time
	logged bool      // a log has shown one
}

// get returns the present leader, and whether any has ever been found.
func (l *inferredLeader) get() (node string, term uint64, known bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.node, l.term, l.known
}

// answered records that only the leader can have completed an operation which began at a time. A former leader may
// answer late, so the latest start counts.
func (l *inferredLeader) answered(node string, began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.logged && began.After(l.since) {
		l.since = began
		l.set(node, 0)
	}
}

// readLine records the role in a line of a node's log. An old line was logged before the clients began, in an unknown
// order with those of other nodes. Later the latest line counts, because a system without a disk forgets its terms.
func (l *inferredLeader) readLine(can *systems.Capabilities, node, line string, old bool) {
	record, leads, ok := loglines.ParseRole(can.LeaderLine, can.RoleLine, line)
	if !ok {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case record.Group != "":
		l.readGroup(node, record, leads, old)
	case old && record.Number < l.term:
	case leads:
		l.logged = true
		l.set(node, record.Number)
	case l.logged && node == l.node && can.Groups <= 1:
		l.node = ""
		l.event(schedule.Event{Node: node, State: schedule.Leaderless})
	}
}

// readGroup is readLine for a line with a group. Few systems log the end of a leadership, so that of the former leader
// ends with the election. The caller holds l.mu.
func (l *inferredLeader) readGroup(node string, record loglines.Record, leads, old bool) {
	former, term := l.groups.Leader(histories.GroupName(record.Group))
	if old && record.Number < term {
		return
	}
	if leads && former != node {
		l.groups.Report(record.Group, former, false, 0)
	}
	for _, e := range l.groups.Report(record.Group, node, leads, record.Number) {
		l.event(e)
	}
	l.node, l.term = l.groups.Leader("")
	l.known, l.logged = l.known || leads, l.logged || leads
}

// set changes the leader. The caller holds l.mu.
func (l *inferredLeader) set(node string, term uint64) {
	if node != l.node || term != l.term {
		l.node, l.term, l.known = node, term, true
		l.event(schedule.Event{Node: node, State: schedule.Elected})
	}
}

const (
	leaderLogPoll = 50 * time.Millisecond
	oldLogTimeout = 5 * time.Second
)

// followLogs reads what the nodes have logged so far, and returns a function that reads on until its context ends.
func (l *inferredLeader) followLogs(ctx context.Context, d *deployment) (follow func(context.Context)) {
	var readers []func(ctx context.Context, old bool)
	for _, node := range d.cluster.Nodes() {
		read := d.logReader(node)
		readers = append(readers, func(ctx context.Context, old bool) {
			read(ctx, func(line string) { l.readLine(&d.can, node, line, old) })
		})
	}
	ctx, cancel := context.WithTimeout(ctx, oldLogTimeout)
	defer cancel()
	for _, read := range readers {
		read(ctx, true)
	}
	return func(ctx context.Context) {
		var reading sync.WaitGroup
		for _, read := range readers {
			reading.Go(func() {
				for control.Sleep(ctx, leaderLogPoll) {
					read(ctx, false)
				}
			})
		}
		reading.Wait()
	}
}

// logReader returns a function that reads the lines which a node has logged since the previous call.
func (d *deployment) logReader(node string) func(ctx context.Context, each func(line string)) {
	request := agent.Lines{Process: d.process(node).Name}
	return func(ctx context.Context, each func(string)) {
		for more := true; more; {
			reply, err := control.Call(ctx, d.controller, node, request)
			if err != nil {
				return // the controller reports a lost agent
			}
			for _, line := range reply.Lines {
				each(line)
			}
			request.From, more = reply.Next, reply.Size > reply.Next
		}
	}
}
