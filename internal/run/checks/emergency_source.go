package checks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// markKey is the key to which the number of the step is written while the clients pause. A node that has applied this
// mark has applied every operation that a client has seen, and a new generation without it has lost an acknowledged
// write.
const markKey = "capsize-emergency"

// markGrace is how long a new generation may answer without the mark until that counts as a loss instead of a stale
// read.
const markGrace = 2 * time.Second

// chooseSource writes the mark, and returns a node that has applied it, with the evidence for that.
func (e *emergency) chooseSource(ctx context.Context) (source, proof string, err error) {
	err = e.act(ctx, func(ctx context.Context) error {
		sender := e.Requests.NewClient()
		defer sender.Close()
		if err := sender.Offer(ctx, e.LeaderFirst(e.Nodes), e.ReadyLimit, e.writeMark); err != nil {
			return fmt.Errorf("the cluster accepts no write before it: %w", err)
		}
		for {
			source = e.candidate(ctx, sender)
			proof, err = e.proveCurrent(ctx, sender, source)
			if err == nil {
				return nil
			}
			if !e.Sleep(ctx, probe.RetryPause) {
				return fmt.Errorf("no node is known to have every write: %w", err)
			}
		}
	})
	return source, proof, err
}

// writeMark writes the mark, and then another key. A node that has the second write knows that the mark is committed.
func (e *emergency) writeMark(ctx context.Context, client systems.KV) error {
	if _, err := e.Marks.Write(ctx, client, markKey, int64(e.planned.ID)); err != nil {
		return err
	}
	return e.Requests.WriteAndRead(ctx, client)
}

// candidate returns the node that the step asks for as its source.
func (e *emergency) candidate(ctx context.Context, sender *probe.Client) string {
	nodes := e.LeaderFirst(e.Nodes)
	leader := nodes[max(0, slices.IndexFunc(nodes, func(node string) bool {
		_, err := e.leadingTerm(ctx, sender, node)
		return err == nil
	}))]
	if !e.planned.Params.Is("from", schedule.Follower) {
		return leader
	}
	followers := probe.Except(e.Nodes, leader)
	return followers[e.planned.ID%len(followers)]
}

// proveCurrent returns the evidence that a node has applied the mark.
func (e *emergency) proveCurrent(ctx context.Context, sender *probe.Client, node string) (string, error) {
	if e.Can.State != nil {
		return e.proveByState(ctx, node)
	}
	// A follower may forward requests and lag. A leader has all committed entries, and applies them before it reads.
	before, err := e.leadingTerm(ctx, sender, node)
	if err != nil {
		return "", err
	}
	if err := sender.Ask(ctx, node, e.Requests.WriteAndRead); err != nil {
		return "", fmt.Errorf("%s does not serve: %w", node, err)
	}
	after, err := e.leadingTerm(ctx, sender, node)
	if err == nil && after != before {
		err = fmt.Errorf("%s has changed its term", node)
	}
	return node + " has every write: it has served a write and a read as the leader", err
}

// proveByState waits until a node has applied as much as any other. That is enough, because some node has applied the
// mark in order to answer the read after it.
func (e *emergency) proveByState(ctx context.Context, node string) (string, error) {
	var goal uint64
	errs := e.Progress.States(ctx, func(_ string, state histories.State) { goal = max(goal, state.At) })
	if at := slices.IndexFunc(e.Nodes, func(n string) bool { return errs[n] != nil || e.Cluster.IsLost(n) }); at >= 0 {
		return "", errors.Join(fmt.Errorf("%s does not report its state", e.Nodes[at]), errs[e.Nodes[at]])
	}
	if goal == 0 {
		return "", errors.New("the states have no index or revision of a single Raft group")
	}
	for {
		state, err := e.Progress.State(ctx, node)
		if err != nil {
			return "", err
		}
		if state.At >= goal {
			return fmt.Sprintf("%s has every write: its state is at %d, and no node's was beyond that", node, state.At), nil
		}
		if !e.Sleep(ctx, probe.RetryPause) {
			return "", fmt.Errorf("the state of %s stays at %d, and other nodes have reached %d", node, state.At, goal)
		}
	}
}

// leadingTerm asks a node for its status, and returns its term if it leads.
func (e *emergency) leadingTerm(ctx context.Context, sender *probe.Client, node string) (uint64, error) {
	if e.Statuses.Ask == nil {
		return 0, errors.New("the nodes report no status")
	}
	status, err := e.Statuses.PollWith(ctx, sender, node)
	if err == nil && status.Role != "leader" {
		err = fmt.Errorf("%s does not lead", node)
	}
	return status.Term, err
}

// demandMark returns nil if one of the nodes has the mark. Without an answer the result is undecided.
func (e *emergency) demandMark(ctx context.Context, nodes []string) error {
	sender := e.Requests.NewClient()
	defer sender.Close()
	mark := int64(e.planned.ID)
	end := e.Clock.Now() + markGrace + e.Convergence
	for wasMissing := false; ; wasMissing = true {
		last := e.Clock.Now() >= end
		var isKept bool
		var found histories.Value
		err := sender.Offer(ctx, nodes, e.DemandLimit(), func(ctx context.Context, client systems.KV) (err error) {
			isKept, found, err = e.Marks.Find(ctx, client, markKey, mark)
			if errors.Is(err, marks.ErrUnknown) {
				return probe.ErrUndecided
			}
			return err
		})
		switch {
		case errors.Is(err, probe.ErrUndecided):
			return err
		case err != nil:
			// Some systems answer a read of a missing key with an error, so the mark may be lost.
			guess := grounds.ByGuess("unread-mark", "if that answer means a missing key, give it a rule with `means: not-found`")
			return probe.Undecided(guess, "the last write before a restore or a rebuild cannot be read", err.Error())
		case isKept && wasMissing:
			e.SetAsideStaleRead("the new generation first answered without the key " + markKey)
			return nil
		case isKept:
			return nil
		case last:
			return fmt.Errorf("%d was written to the key %s before, and %s had applied that, but the key now has %s", mark,
				markKey, e.source, found)
		}
		e.Sleep(ctx, probe.RetryPause)
	}
}
