package harness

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
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/nemesis/control"
)

// lostHealLimit is how long healing may take if a host is lost.
const lostHealLimit = 20 * time.Second

// lost is called when the harness loses a host, its agent or a helper process of the agent. What happens on the node
// after the agent last worked is no evidence against the system, so the history records that time. The run ends early.
func (d *deployment) lost(node string, err error) {
	r := d.run
	var since time.Duration
	loss := new(control.LostError)
	if errors.As(err, &loss) && !loss.Worked.IsZero() {
		since = max(1, r.recorder.Elapsed()-time.Since(loss.Worked))
	}
	e := r.recorder.Record(histories.Event{
		Process: histories.Observer, Type: histories.Info, F: histories.Lost, Node: node, Error: err.Error(), Since: since,
	})
	since = cmp.Or(since, e.Time)
	if !r.markLost(node, since) {
		r.progress.Say("%s: %v", node, err)
		return // a consequence of the first loss
	}
	r.stop()
	why := err.Error()
	if cluster, ok := d.cluster.(interface {
		Condition(ctx context.Context, node string) string
	}); ok && !loss.Answers {
		why += "; " + cluster.Condition(context.Background(), node)
	}
	r.progress.Say("harness failure: %s: %s", node, why)
	r.update(func(f *Facts) {
		f.Problems = append(f.Problems, node+": "+why)
		f.Failures = append(f.Failures, Problem{Kind: rundir.HostLost, Node: node, Text: why})
	})
}

// markLost records since when a node is lost. It reports whether the node was not lost before.
func (r *run) markLost(node string, since time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	before, again := r.lost[node]
	if r.lost == nil {
		r.lost = make(map[string]time.Duration)
	}
	if !again || since < before {
		r.lost[node] = since
	}
	return !again
}

// isLost reports whether a node is lost, or with an empty name whether any is.
func (r *run) isLost(node string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, lost := r.lost[node]
	return lost || node == "" && len(r.lost) > 0
}

func (r *run) notLost(nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), r.isLost)
}

// noteRemainingNodes notes how many operations the other nodes answered after the first loss. The history must be
// closed.
func (r *run) noteRemainingNodes() error {
	if !r.isLost("") {
		return nil
	}
	since := slices.Min(slices.Collect(maps.Values(r.lost))) // without a lock: the agents have exited
	history, err := histories.Scan(r.dir.History())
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
	for _, node := range r.notLost(r.facts.Nodes) {
		text := fmt.Sprintf("%s answered %d operations", node, answers[node])
		if final[node] {
			text += ", including final reads"
		}
		others = append(others, text)
	}
	if len(others) == 0 {
		others = []string{"no other node remained"}
	}
	r.note("after the loss of %s at %.1f s: %s", strings.Join(slices.Sorted(maps.Keys(r.lost)), ", "), since.Seconds(),
		strings.Join(others, "; "))
	return history.Err()
}
