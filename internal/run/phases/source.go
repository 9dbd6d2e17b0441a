package phases

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// markKey gets the number of an emergency's step while the clients pause. A node that has applied that mark has applied
// every operation that a client has seen, and a new generation without it has lost an acknowledged write.
const markKey = "capsize-emergency"

// markGrace is how long a new generation may answer without the mark. A stale answer is no loss.
const markGrace = 2 * time.Second

// chooseSource writes the mark, and returns a node that has applied it, with the evidence for that.
func (e *emergency) chooseSource(ctx context.Context) (source, proof string, err error) {
	r := e.run
	err = e.act(ctx, func(ctx context.Context) error {
		w := r.newWriter()
		defer w.open.Close()
		if err := w.offer(ctx, r.leaderFirst(r.Nodes), r.ReadyLimit, e.writeMark); err != nil {
			return fmt.Errorf("the cluster accepts no write before it: %w", err)
		}
		for {
			source = e.candidate(ctx, w)
			proof, err = e.proveCurrent(ctx, w, source)
			if err == nil {
				return nil
			}
			if !clock.Sleep(ctx, r.Clock, probePause) {
				return fmt.Errorf("no node is known to have every write: %w", err)
			}
		}
	})
	return source, proof, err
}

// writeMark writes the mark, and then another key. A node that has the second write knows that the mark is committed.
func (e *emergency) writeMark(ctx context.Context, client systems.KV) error {
	if _, err := e.run.marks.Write(ctx, client, markKey, int64(e.step.ID)); err != nil {
		return err
	}
	return e.run.writeAndRead(ctx, client)
}

// candidate returns the node that the step asks for as its source.
func (e *emergency) candidate(ctx context.Context, w *writer) string {
	nodes := e.run.leaderFirst(e.run.Nodes)
	leader := nodes[max(0, slices.IndexFunc(nodes, func(node string) bool {
		_, err := e.leadingTerm(ctx, w, node)
		return err == nil
	}))]
	if !e.step.Params.Is("from", schedule.Follower) {
		return leader
	}
	followers := schedule.Without(e.run.Nodes, []string{leader})
	return followers[e.step.ID%len(followers)]
}

// proveCurrent returns the evidence that a node has applied the mark.
func (e *emergency) proveCurrent(ctx context.Context, w *writer, node string) (string, error) {
	if e.run.Can.State != nil {
		return e.proveByState(ctx, node)
	}
	// A follower may forward requests and lag. A leader has all committed entries, and applies them before it reads.
	before, err := e.leadingTerm(ctx, w, node)
	if err != nil {
		return "", err
	}
	if err := w.ask(ctx, node, e.run.writeAndRead); err != nil {
		return "", fmt.Errorf("%s does not serve: %w", node, err)
	}
	after, err := e.leadingTerm(ctx, w, node)
	if err == nil && after != before {
		err = fmt.Errorf("%s has changed its term", node)
	}
	return node + " has every write: it has served a write and a read as the leader", err
}

// proveByState waits until a node has applied what any node has. One of them has applied the mark to answer its read.
func (e *emergency) proveByState(ctx context.Context, node string) (string, error) {
	r := e.run
	var goal uint64
	errs := r.readStates(ctx, func(_ string, state histories.State) { goal = max(goal, state.At) })
	if at := slices.IndexFunc(r.Nodes, func(n string) bool { return errs[n] != nil || r.Cluster.IsLost(n) }); at >= 0 {
		return "", errors.Join(fmt.Errorf("%s does not report its state", r.Nodes[at]), errs[r.Nodes[at]])
	}
	if goal == 0 {
		return "", errors.New("the states have no index or revision of a single Raft group")
	}
	for {
		state, err := r.stateOf(ctx, node)
		if err != nil {
			return "", err
		}
		if state.At >= goal {
			return fmt.Sprintf("%s has every write: its state is at %d, and no node's was beyond that", node, state.At), nil
		}
		if !clock.Sleep(ctx, r.Clock, probePause) {
			return "", fmt.Errorf("the state of %s stays at %d, and other nodes have reached %d", node, state.At, goal)
		}
	}
}

// leadingTerm asks a node for its status, and returns its term if it leads.
func (e *emergency) leadingTerm(ctx context.Context, w *writer, node string) (uint64, error) {
	r := e.run
	ask := r.status.ask
	if r.status.clients != nil { // those are in use by the observer
		ask = func(ctx context.Context, node string) (histories.Status, error) { return statusOf(ctx, &w.open, node) }
	}
	if ask == nil {
		return 0, errors.New("the nodes report no status")
	}
	ctx, cancel := r.Clock.WithTimeout(ctx, stateTimeout)
	defer cancel()
	status, err := ask(ctx, node)
	if err == nil && status.Role != "leader" {
		err = fmt.Errorf("%s does not lead", node)
	}
	return status.Term, err
}

// demandMark returns nil if one of the nodes has the mark. Without an answer the error is errUndecided.
func (e *emergency) demandMark(ctx context.Context, nodes []string) error {
	r := e.run
	w := r.newWriter()
	defer w.open.Close()
	mark := int64(e.step.ID)
	end := r.Clock.Now() + markGrace + r.Convergence
	for {
		last := r.Clock.Now() >= end
		var isKept bool
		var found histories.Value
		err := w.offer(ctx, nodes, r.probeLimit(), func(ctx context.Context, client systems.KV) (err error) {
			isKept, found, err = r.marks.Find(ctx, client, markKey, mark)
			if errors.Is(err, marks.ErrUnknown) {
				return errUndecided
			}
			return err
		})
		switch {
		case err != nil:
			return errUndecided
		case isKept:
			return nil
		case last:
			return fmt.Errorf("%d was written to the key %s before, and %s had applied that, but the key now has %s", mark,
				markKey, e.source, found)
		}
		clock.Sleep(ctx, r.Clock, probePause)
	}
}
