package follow

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

// Source asks the watcher of each of some nodes for the changes after a number of them. The first call starts the
// watchers. It returns soon, and omits a node that does not answer.
type Source func(ctx context.Context, skipped map[string]int) map[string]keyscan.Report

// Collector makes a [Record] from the reports of the nodes. It is safe for concurrent use.
type Collector struct {
	source Source
	now    func() time.Duration // of the history

	mu      sync.Mutex // is never held while time passes
	nodes   map[string]*collected
	highest Key // of those that a client has sent
}

// collected has the reports of one node, with the times of its watcher.
type collected struct {
	changes  []Change
	received int            // changes, including those that had only keys which nobody has sent
	latest   keyscan.Report // of those that were complete, without its changes
	isStale  bool           // the last look has not succeeded

	// The clock of the watcher began between these times of the history. Each report can narrow them down.
	earliestOrigin, latestOrigin time.Duration
}

// maxReports is how often one look asks for further changes. That is more than a watcher has.
const maxReports = 16

// NewCollector returns a collector that has not looked yet.
func NewCollector(nodes []string, source Source, now func() time.Duration) *Collector {
	c := &Collector{source: source, now: now, nodes: make(map[string]*collected)}
	for _, node := range nodes {
		c.nodes[node] = &collected{earliestOrigin: -Latest, latestOrigin: Latest}
	}
	return c
}

// Note is called with each event of a client before its request is sent. Any number in a file that looks like a later
// key is none of ours, and stays out of the record.
func (c *Collector) Note(e histories.Event) {
	if e.Type != histories.Invoke {
		return
	}
	key, _ := KeyOf(histories.Operation{Key: e.Key, Input: e.Value})
	c.mu.Lock()
	defer c.mu.Unlock()
	c.highest = max(c.highest, key)
}

// Look collects the changes since the last look.
func (c *Collector) Look(ctx context.Context) {
	for range maxReports {
		sent := c.now()
		reports := c.source(ctx, c.received())
		if more := c.add(reports, sent, c.now()); !more {
			return
		}
	}
}

func (c *Collector) received() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := make(map[string]int, len(c.nodes))
	for name, n := range c.nodes {
		counts[name] = n.received
	}
	return counts
}

// add adds reports that were made between two times, and reports whether a node has more changes.
func (c *Collector) add(reports map[string]keyscan.Report, sent, returned time.Duration) (more bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, n := range c.nodes {
		report, answered := reports[name]
		n.isStale = !answered || report.More || report.Ended
		if answered {
			n.narrowOrigin(sent-report.Now, returned-report.Now)
			n.add(report, c.highest)
		}
		more = more || report.More
	}
	return more
}

func (n *collected) narrowOrigin(earliest, latest time.Duration) {
	if earliest > n.latestOrigin || latest < n.earliestOrigin { // the two clocks have drifted apart
		n.earliestOrigin = min(n.earliestOrigin, earliest)
		n.latestOrigin = max(n.latestOrigin, latest)
		return
	}
	n.earliestOrigin = max(n.earliestOrigin, earliest)
	n.latestOrigin = min(n.latestOrigin, latest)
}

func (n *collected) add(report keyscan.Report, highest Key) {
	known := min(max(n.received-report.Skipped, 0), len(report.Changes)) // from a concurrent look
	for _, change := range report.Changes[known:] {
		n.received++
		change.Keys = change.Keys.UpTo(highest)
		isOfFile := func(c Change) bool { return c.File == change.File }
		if len(change.Keys) > 0 || change.Kind == Replaced && slices.ContainsFunc(n.changes, isOfFile) {
			n.changes = append(n.changes, change)
		}
	}
	if !report.More && report.Now >= n.latest.Now {
		report.Changes = nil
		n.latest = report
	}
}

// Record returns the observations so far.
func (c *Collector) Record() *Record {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := &Record{Nodes: make(map[string]Node, len(c.nodes))}
	for name, n := range c.nodes {
		node := Node{
			Changes: slices.Clone(n.changes), Until: max(0, n.earliestOrigin+n.latest.Until),
			SeesSyncs: n.latest.SeesSyncs, Partial: n.latest.Partial, Late: n.latest.Late, Stale: n.isStale,
		}
		for i := range node.Changes {
			node.Changes[i].After += n.earliestOrigin
			node.Changes[i].By += n.latestOrigin
		}
		r.Nodes[name] = node
	}
	return r
}
