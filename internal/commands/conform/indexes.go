package conform

import (
	"context"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/checks/statuses"
	"github.com/capsize-raft/capsize/internal/run/clock"
)

// logIndexes only warns, because a run does not judge indexes that mean something else.
func logIndexes(ctx context.Context, b *bench) (Outcome, string) {
	if b.Status == nil {
		return Untested, "nodes have no status"
	}
	nodes := b.Cluster.Nodes()
	status := func(ctx context.Context, node string) histories.Status {
		ctx, cancel := context.WithTimeout(ctx, operationLimit)
		defer cancel()
		answer, _ := b.Status(ctx, node) // without an answer it has no indexes
		return answer
	}
	first := status(ctx, nodes[0])
	switch {
	case first.Groups != nil:
		return Untested, "the indexes of several Raft groups are not judged"
	case first.Last == 0 || first.Commit == 0:
		return Untested, b.adviceOnIndexes(ctx, nodes[0])
	}
	c, err := b.open(nodes[0])
	if err != nil {
		return result(Broken, "%v", err)
	}
	defer c.close()
	write := func(ctx context.Context) error {
		_, err := c.put(ctx, b.key(), b.value())
		return err
	}
	healthy := statuses.Healthy{Nodes: nodes, Clock: clock.Goroutines{Origin: time.Now()}, Write: write, Status: status}
	if err := statuses.CheckIndexes(ctx, healthy, statuses.Seen{}); err != nil {
		return result(Warning, "the statuses may not be judged: %v", err)
	}
	return Kept, "a wrong commit or a dropped entry is noticed before Raft repairs it"
}

// adviceOnIndexes says what a user can add to a status that lacks an index.
func (b *bench) adviceOnIndexes(ctx context.Context, node string) string {
	const advice = "with `last` and `commit` in the status, a search notices damage before Raft repairs it"
	if b.capabilities.ProposeIndexes == nil {
		return advice
	}
	ctx, cancel := context.WithTimeout(ctx, operationLimit)
	defer cancel()
	lines, _ := b.capabilities.ProposeIndexes(ctx, b.Cluster, node) // leader-and-term reports a status that fails
	if len(lines) == 0 {
		return advice
	}
	return advice + "; its answer suggests " + strings.Join(lines, ", ")
}
