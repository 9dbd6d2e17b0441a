package conform

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/wait"
)

// The tests in this file stop, kill and restart nodes.

const (
	deadline    = 500 * time.Millisecond // of an operation without an answer
	slack       = 2 * time.Second        // for the client to return after the deadline, on a busy machine
	sigtermTime = 5 * time.Second        // a run waits as long before it sends SIGKILL
)

// timeoutIsUnknown stops all nodes, so that a client cannot fail over to another one.
func timeoutIsUnknown(ctx context.Context, b *bench) (Outcome, string) {
	return b.onFirstNode(ctx, func(c client, key string) (outcome Outcome, seen string, err error) {
		if _, err := c.put(ctx, key, b.value()); err != nil { // opens the connection
			return "", "", fmt.Errorf("put: %w", err)
		}
		var putting sync.WaitGroup
		defer putting.Wait() // a client without a deadline returns when the nodes continue
		defer func() { err = errors.Join(err, b.signalAll(ctx, "cont"), b.waitReady(ctx)) }()
		if err := b.signalAll(ctx, "stop"); err != nil {
			return "", "", err
		}
		limited, cancel := context.WithTimeout(ctx, deadline)
		defer cancel()
		started, value, returned := time.Now(), b.value(), make(chan error, 1)
		putting.Go(func() {
			_, err := b.marks.Write(limited, c.leaderClient, key, value)
			returned <- err
		})
		select {
		case err = <-returned:
		case <-time.After(deadline + slack):
			return Broken, fmt.Sprintf("a put with a timeout of %s has not returned after %s: the client must respect its "+
				"context", deadline, deadline+slack), nil
		}
		switch {
		case err == nil:
			return Broken, "a put was acknowledged while all nodes were stopped", nil
		case histories.Outcome(err) == histories.Fail:
			return Broken, fmt.Sprintf("a put timed out while all nodes were stopped, and the client reports a definite "+
				"failure: %v. The nodes may still perform it when they continue", err), nil
		}
		return Kept, fmt.Sprintf("after %s: %v", time.Since(started).Round(time.Millisecond), err), nil
	})
}

// signalAll sends a signal to every node.
func (b *bench) signalAll(ctx context.Context, signal string) error {
	var problems []error
	for _, node := range b.Cluster.Nodes() {
		problems = append(problems, b.Signal(ctx, node, signal))
	}
	return errors.Join(problems...)
}

// refusedIsFail kills all nodes, so that a client cannot fail over to another one.
func refusedIsFail(ctx context.Context, b *bench) (Outcome, string) {
	node := b.Cluster.Nodes()[0]
	return b.whileDown(ctx, b.Cluster.Nodes(), func() (Outcome, string) {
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

// whileDown kills nodes, calls do, restarts the nodes, and waits until the cluster serves requests.
func (b *bench) whileDown(ctx context.Context, nodes []string, do func() (Outcome, string)) (Outcome, string) {
	for _, node := range nodes {
		if err := b.Signal(ctx, node, "kill"); err != nil {
			return result(Broken, "kill %s: %v", node, err)
		}
	}
	outcome, seen := do()
	var problems []error
	for _, node := range nodes {
		problems = append(problems, b.Start(ctx, node))
	}
	if err := errors.Join(append(problems, b.waitReady(ctx))...); err != nil {
		return result(Broken, "after a restart of %s the cluster does not serve requests: %v", strings.Join(nodes, ", "), err)
	}
	return outcome, seen
}

func restart(ctx context.Context, b *bench) (Outcome, string) {
	for _, node := range b.Cluster.Nodes() {
		outcome, seen := b.whileDown(ctx, []string{node}, func() (Outcome, string) { return Kept, "" })
		if outcome != Kept {
			return outcome, seen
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
		outcome, seen := b.whileDown(ctx, []string{old}, func() (Outcome, string) {
			killed := time.Now()
			if node := b.awaitLeader(ctx, leaders[0], b.Limit); node != "" {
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
func (b *bench) awaitLeader(ctx context.Context, old leadership, limit time.Duration) string {
	for end := time.Now().Add(limit); time.Now().Before(end) && ctx.Err() == nil; wait.Sleep(ctx, retryInterval) {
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
		outcome, seen := b.whileDown(ctx, nodes, func() (Outcome, string) { return result(Kept, "%d nodes", len(nodes)) })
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
	node := b.Cluster.Nodes()[0]
	limited, cancel := context.WithTimeout(ctx, sigtermTime)
	defer cancel()
	started := time.Now()
	if err := b.Signal(limited, node, "term"); err != nil {
		return result(Broken, "%s does not exit after SIGTERM: %v. Runs would send SIGKILL, which can truncate its log", node,
			err)
	}
	took := time.Since(started)
	if err := errors.Join(b.Start(ctx, node), b.waitReady(ctx)); err != nil {
		return result(Broken, "after a restart of %s the cluster does not serve requests: %v", node, err)
	}
	return result(Kept, "after %s", took.Round(time.Millisecond))
}
