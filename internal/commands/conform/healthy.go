package conform

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/systems"
)

// The tests in this file leave all nodes running.

const rounds = 10 // not every read of a stale node is stale

func readsSeeWrites(ctx context.Context, b *bench) (Outcome, string) {
	if !b.marks.CanFind() {
		return b.cannotFind()
	}
	nodes := b.Cluster.Nodes()
	clients := make([]client, len(nodes))
	for i, node := range nodes {
		c, err := b.open(node)
		if err != nil {
			return result(Broken, "%v", err)
		}
		defer c.close()
		clients[i] = c
	}
	return retry(ctx, func() (Outcome, string, error) {
		key := b.key()
		var value int64
		var acknowledger string
		writes := 0
		answered := make(map[string]bool) // A follower may send its client to the leader.
		for round := range rounds {
			writer := round % len(nodes)
			for i := range nodes {
				if i == 0 || b.marks.Takes() { // a dequeue has removed the value
					key = b.keyForAnother(key)
					value = b.value()
					if _, err := clients[writer].put(ctx, key, value); err != nil {
						return "", "", fmt.Errorf("put at %s: %w%s", nodes[writer], err, followerAdvice(err, nodes))
					}
					acknowledger = clients[writer].served
					writes++
				}
				reader := (writer + i) % len(nodes) // the writer's own node first
				found, got, err := clients[reader].find(ctx, key, value)
				if err != nil {
					return "", "", fmt.Errorf("get at %s: %w", nodes[reader], err)
				}
				if !found {
					return Broken, fmt.Sprintf("%s acknowledged %s, but then %s returned %s", acknowledger,
						b.describePut(key, value), b.describeNode(ctx, clients[reader].served), got), nil
				}
				answered[clients[reader].served] = true
			}
		}
		return Kept, fmt.Sprintf("%d writes, found %d times at %s", writes, rounds*len(nodes),
			words.Plural(len(answered), "node")), nil
	})
}

// describeNode calls a node a follower if the statuses show that it leads no group.
func (b *bench) describeNode(ctx context.Context, node string) string {
	if b.Status == nil {
		return node
	}
	all, err := b.leaders(ctx)
	if err != nil || slices.ContainsFunc(all, func(l leadership) bool { return l.node == node }) {
		return node
	}
	return "the follower " + node
}

// followerAdvice ends the message of a request that has failed, because the usual reason is a missing rule.
func followerAdvice(err error, nodes []string) string {
	if len(nodes) < 2 || !clientloop.IsAnswer(err) {
		return ""
	}
	return ". If that is how a follower refuses a request, give the answer a rule with `means: not-leader`"
}

// cannotFind is the result of a test that must look for a put, if the workload has no such read.
func (b *bench) cannotFind() (Outcome, string) {
	return result(Untested, "the workload %s cannot look up whether an operation took effect", b.marks.Workload())
}

// keyForAnother returns the key for a second put. A bank or a counter does not show which put has changed it.
func (b *bench) keyForAnother(key string) string {
	if b.marks.InRegisters() {
		return key
	}
	return b.key()
}

// describePut returns the value of a put, or the operation that stands for it.
func (b *bench) describePut(key string, value int64) string {
	op := b.marks.WriteOp(key, value)
	if b.marks.InRegisters() {
		return op.Value.String()
	}
	return op.F + " " + op.Value.String()
}

// linksAreUsed runs after readsSeeWrites, so nodes must have exchanged messages.
func linksAreUsed(ctx context.Context, b *bench) (Outcome, string) {
	if len(b.Cluster.Nodes()) < 2 {
		return Untested, "the cluster has only one node"
	}
	linked, err := b.Linked(ctx)
	switch {
	case err != nil:
		return result(Broken, "%v", err)
	case !linked:
		return Broken, "no node has connected to another through a link, so partitions would have no effect: start nodes " +
			"with the peer addresses of .Dial (in Go, Cluster.Dial), not of .Listen"
	}
	return Kept, "nodes use their links, or the kernel partitions them"
}

// onFirstNode runs a test with a client of the first node and a new key.
func (b *bench) onFirstNode(
	ctx context.Context, test func(c client, key string) (Outcome, string, error),
) (Outcome, string) {
	c, err := b.open(b.Cluster.Nodes()[0])
	if err != nil {
		return result(Broken, "%v", err)
	}
	defer c.close()
	return retry(ctx, func() (Outcome, string, error) { return test(c, b.key()) })
}

func nothingIsNil(ctx context.Context, b *bench) (Outcome, string) {
	return b.onFirstNode(ctx, func(c client, key string) (Outcome, string, error) {
		got, err := c.get(ctx, key)
		if err != nil {
			return "", "", fmt.Errorf("get of a key that was never written: %w", err)
		}
		if !b.marks.InRegisters() { // the test of the workload knows what a new key must have
			return Kept, "no error", nil
		}
		if !got.Value.IsNil() {
			return Broken, fmt.Sprintf("a key that was never written has the value %s", got.Value), nil
		}
		return Kept, "no value", nil
	})
}

func compareAndSwap(ctx context.Context, b *bench) (Outcome, string) {
	failures := 0 // each directly after a put that succeeded, so that several are hardly due to elections
	return b.onFirstNode(ctx, func(c client, key string) (Outcome, string, error) {
		one, two, three := b.value(), b.value(), b.value()
		if _, err := c.put(ctx, key, one); err != nil {
			return "", "", fmt.Errorf("put: %w", err)
		}
		refusal := (*histories.Refusal)(nil)
		switch _, err := c.swap(ctx, key, one, two); {
		case errors.As(err, &refusal):
			return Broken, fmt.Sprintf("the key had the expected value %d, but: %v", one, err), nil
		case err != nil:
			if histories.Outcome(err) == histories.Fail {
				failures++
			}
			if failures == 3 {
				return Untested, fmt.Sprintf("not supported: %v", err), nil
			}
			return "", "", fmt.Errorf("compare-and-swap: %w", err)
		}
		_, err := c.swap(ctx, key, one, three)
		if err == nil {
			return Broken, fmt.Sprintf("the key had %d, but a compare-and-swap that expected %d was performed", two, one), nil
		}
		if !errors.As(err, &refusal) {
			return "", "", fmt.Errorf("a compare-and-swap of another value returned no refusal, but: %w", err)
		}
		if refusal.Said && !refusal.Found.Equal(histories.Int(two)) {
			return Broken, fmt.Sprintf("the key had %d, but a refused compare-and-swap reported %s", two, refusal.Found), nil
		}
		switch _, err := c.swap(ctx, key+"-missing", one, three); {
		case err == nil:
			return Broken, "a compare-and-swap of a key that was never written was performed", nil
		case histories.Outcome(err) != histories.Fail:
			return "", "", fmt.Errorf("a compare-and-swap of a key that was never written was not refused: %w", err)
		}
		got, err := c.get(ctx, key)
		if err != nil {
			return "", "", fmt.Errorf("get: %w", err)
		}
		if !got.Value.Equal(histories.Int(two)) {
			return Broken, fmt.Sprintf("%d was replaced by %d and a second compare-and-swap was refused, but the key has %s",
				one, two, got.Value), nil
		}
		return Kept, "one performed, two not performed", nil
	})
}

func revisions(ctx context.Context, b *bench) (Outcome, string) {
	return b.onFirstNode(ctx, func(c client, key string) (Outcome, string, error) {
		var last int64
		for range rounds {
			value := b.value()
			put, err := c.put(ctx, key, value)
			if err != nil {
				return "", "", fmt.Errorf("put: %w", err)
			}
			got, err := c.get(ctx, key)
			if err != nil {
				return "", "", fmt.Errorf("get: %w", err)
			}
			if got.Revision == 0 {
				return Untested, "reads return no revision; with revisions more violations can be detected", nil
			}
			if put.Revision != 0 && put.Revision != got.Revision {
				return Broken, fmt.Sprintf("the put of %d returned revision %d, but the get of that value returned %d", value,
					put.Revision, got.Revision), nil
			}
			if got.Revision <= last {
				return Broken, fmt.Sprintf("a change set the revision to %d, after %d", got.Revision, last), nil
			}
			last = got.Revision
		}
		return Kept, fmt.Sprintf("%d changes, the last with revision %d", rounds, last), nil
	})
}

func statesAgree(ctx context.Context, b *bench) (Outcome, string) {
	ask := systems.CapabilitiesOf(b.System).State
	if ask == nil {
		return Untested, "nodes do not report their state, so replicas are compared only by reads"
	}
	return retry(ctx, func() (Outcome, string, error) {
		first, firstNode := make(map[string]histories.State), make(map[string]string) // by group
		for _, node := range b.Cluster.Nodes() {
			askCtx, cancel := context.WithTimeout(ctx, operationLimit)
			whole, err := ask(askCtx, b.Cluster, node)
			cancel()
			if err != nil {
				return "", "", err
			}
			if whole.Groups == nil {
				whole.Groups = map[string]histories.State{"": whole}
			}
			for group, state := range whole.Groups {
				switch other, known := first[group]; {
				case !known:
					first[group], firstNode[group] = state, node
				case state.At != other.At:
					return "", "", fmt.Errorf("%s%s has applied %d, %s %d", inGroup(group), firstNode[group], other.At, node, state.At)
				case !maps.Equal(state.Parts, other.Parts):
					return Broken, fmt.Sprintf("%safter change %d %s reports %v, but %s reports %v", inGroup(group), state.At,
						firstNode[group], other.Parts, node, state.Parts), nil
				}
			}
		}
		only, single := first[""]
		if !single {
			return Kept, fmt.Sprintf("in %d groups", len(first)), nil
		}
		return Kept, fmt.Sprintf("%s, after change %d", strings.Join(slices.Sorted(maps.Keys(only.Parts)), ", "), only.At),
			nil
	})
}

func leaderAndTerm(ctx context.Context, b *bench) (Outcome, string) {
	if b.Status == nil {
		return Untested, "nodes have no status, so faults must infer the leader or try each node"
	}
	return retry(ctx, func() (Outcome, string, error) {
		leaders, err := b.leaders(ctx)
		switch {
		case err != nil:
			return "", "", err
		case leaders[0].group != "":
			return Kept, fmt.Sprintf("one leader in each of %d groups", len(leaders)), nil
		case leaders[0].term == 0:
			return Kept, "one leader, without a term", nil
		}
		return Kept, fmt.Sprintf("one leader, in term %d", leaders[0].term), nil
	})
}

// leadership is the leader of a Raft group.
type leadership struct {
	group, node string
	term        uint64
}

// leaders returns the leader of each group, of which there is at least one. Exactly one node must report that it leads.
func (b *bench) leaders(ctx context.Context) ([]leadership, error) {
	ctx, cancel := context.WithTimeout(ctx, operationLimit)
	defer cancel()
	byGroup := make(map[string]leadership)
	for _, node := range b.Cluster.Nodes() {
		status, err := b.Status(ctx, node)
		if err != nil {
			return nil, err
		}
		for _, g := range eachGroup(status) {
			switch known := byGroup[g.Group]; {
			case g.Role != "leader":
				byGroup[g.Group] = known
			case known.node != "":
				return nil, fmt.Errorf("%s%s and %s both report that they lead", inGroup(g.Group), known.node, node)
			default:
				byGroup[g.Group] = leadership{g.Group, node, g.Term}
			}
		}
	}
	var leaders []leadership
	for _, group := range slices.SortedFunc(maps.Keys(byGroup), histories.CompareGroups) {
		if byGroup[group].node == "" {
			return nil, fmt.Errorf("%sno node reports that it leads", inGroup(group))
		}
		leaders = append(leaders, byGroup[group])
	}
	if len(leaders) == 0 {
		return nil, errors.New("no node reports a group")
	}
	return leaders, nil
}

// oneRequest drops the answer to a write and checks what the client reports.
func oneRequest(ctx context.Context, b *bench) (Outcome, string) {
	node := b.Cluster.Nodes()[0]
	c, err := b.openIn(b.relays, node)
	if err != nil {
		return result(Broken, "%v", err)
	}
	defer c.close()
	first := 0 // answers to what the client asks before it writes, such as which node leads
	return retry(ctx, func() (Outcome, string, error) {
		key, before, after := b.key(), b.value(), b.value()
		showsKeys := b.relays.seek(key)
		if _, err := c.put(ctx, key, before); err != nil { // opens the connection
			return "", "", fmt.Errorf("put: %w", err)
		}
		key = b.keyForAnother(key)
		b.relays.dropAnswer(first)
		_, err := c.put(ctx, key, after)
		lost := b.relays.result()
		attempts := 1
		if can := c.Capabilities(); can.Attempts != nil {
			attempts = can.Attempts()
		}
		switch {
		case !lost.answer:
			return Untested, fmt.Sprintf("the client did not connect to the address of Dial for %s, so faults between "+
				"clients and nodes have no effect", node), nil
		case attempts > 1:
			return Kept, fmt.Sprintf("the client reports %d attempts", attempts), nil
		case showsKeys() && !bytes.Contains(lost.request, []byte(key)):
			first++
			return "", "", errors.New("only a request before the put lost its answer")
		case !showsKeys() && (err == nil || lost.again):
			return Warning, "the client went on after an answer was dropped. It has retried the put, unless that was the " +
				"answer to another request: no key was seen at the address of Dial, so puts are encoded or go elsewhere", nil
		case err == nil:
			return Broken, "the answer to a put was dropped, but the client reports success: it retried without reporting " +
				"the attempts (systems.ClientCapabilities.Attempts). Disable retries", nil
		case lost.again:
			return Broken, fmt.Sprintf("the answer to a put was dropped, and the client sent the request again before it "+
				"returned: %v. Disable retries", err), nil
		case histories.Outcome(err) == histories.Fail:
			found, _, readErr := c.find(ctx, key, after)
			if readErr != nil {
				return "", "", fmt.Errorf("get: %w", readErr)
			}
			if !found {
				first++
				return "", "", fmt.Errorf("a request before the put had no answer: %w", err)
			}
			return Broken, fmt.Sprintf("the answer to a put was dropped, and the client reports a definite failure, although "+
				"the put took effect: %v", err), nil
		}
		return Kept, fmt.Sprintf("indeterminate after one request: %v", err), nil
	})
}
