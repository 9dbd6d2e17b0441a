package conform

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// The tests in this file pause, kill and restart nodes.

const (
	deadline = 500 * time.Millisecond // of an operation without an answer
	slack    = 2 * time.Second        // for the client to return after the deadline, on a busy machine
)

// try lets the nemesis perform a step, and waits until the cluster serves again. It returns the first failure, or else
// the evidence of one phase.
func (b *bench) try(ctx context.Context, step schedule.Step, telling histories.Phase, during func()) (Outcome, string) {
	events, lack, err := b.Try(ctx, step, during)
	if lack != "" {
		return Untested, lack
	}
	outcome, seen := judgeStep(events, telling)
	if err != nil {
		outcome, seen = Broken, err.Error()
	}
	switch err := b.waitReady(ctx); {
	case err == nil:
		return outcome, seen
	case outcome == Broken:
		return result(Broken, "%s; the cluster does not serve requests: %v", seen, err)
	default:
		return result(Broken, "after the fault %s the cluster does not serve requests: %v", step.Fault, err)
	}
}

// under returns the result of a test while some nodes have a fault, unless the fault or its healing fails.
func (b *bench) under(
	ctx context.Context, fault string, nodes []string, test func() (Outcome, string),
) (outcome Outcome, seen string) {
	step := schedule.Step{Fault: fault, Target: strings.Join(nodes, ",")}
	if tried, why := b.try(ctx, step, histories.TookEffect, func() { outcome, seen = test() }); tried != Kept {
		return tried, why
	}
	return outcome, seen
}

// restartNodes kills some nodes at once, and starts them again.
func (b *bench) restartNodes(ctx context.Context, nodes ...string) (Outcome, string) {
	return b.under(ctx, "kill", nodes, func() (Outcome, string) { return Kept, words.Plural(len(nodes), "node") })
}

// timeoutIsUnknown pauses all nodes, so that a client cannot fail over to another one.
func timeoutIsUnknown(ctx context.Context, b *bench) (Outcome, string) {
	return b.onFirstNode(ctx, func(c client, key string) (Outcome, string, error) {
		if _, err := c.put(ctx, key, b.value()); err != nil { // opens the connection
			return "", "", fmt.Errorf("put: %w", err)
		}
		var putting sync.WaitGroup
		defer putting.Wait() // a client without a deadline returns when the nodes continue
		outcome, seen := b.under(ctx, "pause", b.Cluster.Nodes(), func() (Outcome, string) {
			limited, cancel := context.WithTimeout(ctx, deadline)
			defer cancel()
			value, returned := b.value(), make(chan error, 1)
			putting.Go(func() {
				_, err := b.marks.Write(limited, c.leaderClient, key, value)
				returned <- err
			})
			return judgeTimeout(returned)
		})
		return outcome, seen, nil
	})
}

// judgeTimeout waits for the result of a put that no node answers.
func judgeTimeout(returned <-chan error) (Outcome, string) {
	started := time.Now()
	var err error
	select {
	case err = <-returned:
	case <-time.After(deadline + slack):
		return result(Broken, "a put with a timeout of %s has not returned after %s: the client must respect its context",
			deadline, deadline+slack)
	}
	switch {
	case err == nil:
		return Broken, "a put was acknowledged while all nodes were stopped"
	case histories.Outcome(err) == histories.Fail:
		return result(Broken, "a put timed out while all nodes were stopped, and the client reports a definite "+
			"failure: %v. The nodes may still perform it when they continue", err)
	}
	return result(Kept, "after %s: %v", time.Since(started).Round(time.Millisecond), err)
}

// refusedIsFail kills all nodes, so that a client cannot fail over to another one.
func refusedIsFail(ctx context.Context, b *bench) (Outcome, string) {
	node := b.Cluster.Nodes()[0]
	return b.under(ctx, "kill", b.Cluster.Nodes(), func() (Outcome, string) {
		c, err := b.open(node)
		if err != nil {
			return result(Broken, "%v: it must be possible to create a client while its node is down", err)
		}
		defer c.close()
		// The first request may have been sent before the node was killed.
		for range 10 {
			if _, err = c.put(ctx, b.key(), b.value()); histories.Outcome(err) != histories.Info {
				break
			}
			wait.Sleep(ctx, retryInterval)
		}
		switch {
		case err == nil:
			return Broken, "a put was acknowledged while all nodes were down"
		case histories.Outcome(err) != histories.Fail:
			return result(Broken,
				"nothing was sent, since all nodes were down, but the client reports an indeterminate result: %v. Mark the "+
					"error with histories.Definite, since indeterminate writes make the history harder to check", err)
		}
		return result(Kept, "%v", err)
	})
}

func restart(ctx context.Context, b *bench) (Outcome, string) {
	for _, node := range b.Cluster.Nodes() {
		outcome, seen := b.restartNodes(ctx, node)
		if outcome != Kept {
			return outcome, node + ": " + seen
		}
	}
	return Kept, "each node, one after the other"
}

// newLeader kills the leader and waits until another node reports that it leads.
func newLeader(ctx context.Context, b *bench) (Outcome, string) {
	if b.Status == nil {
		return Untested, "nodes do not report a leader"
	}
	if len(b.Cluster.Nodes()) < 3 {
		return Untested, "a cluster of fewer than three nodes has no quorum after the loss of one"
	}
	return retry(ctx, func() (Outcome, string, error) {
		leaders, err := b.leaders(ctx)
		if err != nil {
			return "", "", err // the fault before this one may have caused an election
		}
		old, term := leaders[0].node, leaders[0].term
		outcome, seen := b.under(ctx, "kill", []string{old}, func() (Outcome, string) {
			killed := time.Now()
			if node := b.awaitLeader(ctx, leaders[0]); node != "" {
				return result(Kept, "%s led %s after the leader %s was killed", node,
					time.Since(killed).Round(10*time.Millisecond), old)
			}
			return result(Broken, "within %[2]s of the death of the leader %[1]s no other node reported that it leads (in a "+
				"term after %[3]d)", old, b.Limit, term)
		})
		return outcome, seen, nil
	})
}

// awaitLeader waits until another node than old reports that it leads its group, in a later term, and returns it;
// empty: none did within the limit.
func (b *bench) awaitLeader(ctx context.Context, old leadership) string {
	for end := time.Now().Add(b.Limit); time.Now().Before(end) && ctx.Err() == nil; wait.Sleep(ctx, retryInterval) {
		for _, node := range b.Cluster.Nodes() {
			if node == old.node {
				continue
			}
			askCtx, cancel := context.WithTimeout(ctx, operationLimit)
			status, err := b.Status(askCtx, node)
			cancel()
			if err == nil && slices.ContainsFunc(eachGroup(status), func(g histories.GroupStatus) bool {
				return g.Group == old.group && g.Role == "leader" && (old.term == 0 || g.Term > old.term)
			}) {
				return node
			}
		}
	}
	return ""
}

func dataStays(ctx context.Context, b *bench) (Outcome, string) {
	if !b.marks.CanFind() {
		return workloadSurvives(ctx, b)
	}
	nodes := b.Cluster.Nodes()
	return b.onFirstNode(ctx, func(c client, key string) (Outcome, string, error) {
		value := b.value()
		if _, err := c.put(ctx, key, value); err != nil {
			return "", "", fmt.Errorf("put: %w", err)
		}
		outcome, seen := b.restartNodes(ctx, nodes...)
		if outcome != Kept {
			return outcome, seen, nil
		}
		again, err := b.open(nodes[0]) // the restart has closed the connection of the first client
		if err != nil {
			return "", "", err
		}
		defer again.close()
		// The restart may have used up the time for retries, so the read gets its own.
		outcome, seen = retry(ctx, func() (Outcome, string, error) {
			found, got, err := again.find(ctx, key, value)
			if err != nil {
				return "", "", fmt.Errorf("get: %w", err)
			}
			if !found {
				return Broken, fmt.Sprintf("%s was acknowledged, but after a restart of all nodes the key has %s: do the "+
					"nodes store their data on disk?", b.describePut(key, value), got), nil
			}
			return outcome, seen, nil
		})
		return outcome, seen, nil
	})
}

func orderlyEnd(ctx context.Context, b *bench) (Outcome, string) {
	started := time.Now()
	return b.under(ctx, "term", b.Cluster.Nodes()[:1], func() (Outcome, string) {
		return result(Kept, "after %s", time.Since(started).Round(time.Millisecond))
	})
}

// dataIsReached comes after the restarts, because they show from which files a node restores its state.
func dataIsReached(ctx context.Context, b *bench) (Outcome, string) {
	if b.Storage == nil {
		return Untested, "the nodes have no data directory, so no disk fault can be injected"
	}
	var nodes []histories.Storage
	for _, node := range b.Cluster.Nodes() {
		storage, err := b.Storage(ctx, node)
		if err != nil {
			return result(Broken, "%v", err)
		}
		nodes = append(nodes, storage)
	}
	if problems := histories.StorageProblems(nodes); len(problems) > 0 {
		return result(Broken, "%s. Disk faults would miss its state: correct `data`, or the arguments of the program",
			problems[0])
	}
	return Kept, "the nodes have written there, and have restored their state from no other file"
}
