package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/observer"
)

// lostHealLimit is how long healing may take if a host is lost.
const lostHealLimit = 20 * time.Second

// recordLoss is called when the harness loses a host, its agent or a helper process of the agent. What happens on the
// node after the agent last worked is no evidence against the system, so the history records that time. The run ends
// early.
func (d *Deployment) recordLoss(node string, err error) {
	var since time.Duration
	loss := new(control.LostError)
	if errors.As(err, &loss) && !loss.Worked.IsZero() {
		since = max(1, d.record.Recorder.Elapsed()-time.Since(loss.Worked))
	}
	lost := histories.Event{F: histories.Lost, Node: node, Error: err.Error(), Since: since}
	e := observer.Record(d.record.Recorder, lost)
	since = cmp.Or(since, e.Time)
	if !d.markLost(node, since) {
		return // a consequence of the first loss, which only the history needs
	}
	why := err.Error()
	if cluster, ok := d.Cluster.(interface {
		Condition(ctx context.Context, node string) string
	}); ok && !loss.Answers {
		why += "; " + cluster.Condition(context.Background(), node)
	}
	d.progress.Say("harness failure: %s: %s", node, why)
	d.record.Update(func(f *rundir.Facts) {
		f.Problems = append(f.Problems, node+": "+why)
		f.Failures = append(f.Failures, rundir.Problem{Kind: rundir.HostLost, Node: node, Text: why})
	})
}

// markLost records since when a node is lost. It reports whether the node was not lost before.
func (d *Deployment) markLost(node string, since time.Duration) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	before, again := d.lost[node]
	if len(d.lost) == 0 {
		close(d.stopped)
	}
	if !again || since < before {
		d.lost[node] = since
	}
	return !again
}

// isLost reports whether a node is lost, or with an empty name whether any is.
func (d *Deployment) isLost(node string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, lost := d.lost[node]
	return lost || node == "" && len(d.lost) > 0
}

// noteRemainingNodes notes how many operations the other nodes answered after the first loss. Nothing may be
// recorded any more.
func (d *Deployment) noteRemainingNodes() error {
	if !d.isLost("") {
		return nil
	}
	since := slices.Min(slices.Collect(maps.Values(d.lost))) // without a lock: the agents have exited
	history, err := histories.Scan(d.record.Dir.History())
	if err != nil {
		return err
	}
	defer func() { _ = history.Close() }() // only read
	answers, final := make(map[string]int), make(map[string]bool)
	for history.Next() {
		if e := history.Event(); e.Process >= 0 && e.Type == histories.OK && e.Time > since {
			answers[e.Node]++
			final[e.Node] = final[e.Node] || e.Final
		}
	}
	var others []string
	for _, node := range slices.DeleteFunc(slices.Clone(d.plan.Nodes), d.isLost) {
		text := fmt.Sprintf("%s answered %d operations", node, answers[node])
		if final[node] {
			text += ", including final reads"
		}
		others = append(others, text)
	}
	if len(others) == 0 {
		others = []string{"no other node remained"}
	}
	d.record.Note("after the loss of %s at %.1f s: %s", strings.Join(slices.Sorted(maps.Keys(d.lost)), ", "),
		since.Seconds(), strings.Join(others, "; "))
	return history.Err()
}
