package checks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads/bank"
	"github.com/capsize-raft/capsize/workloads/locks"
	"github.com/capsize-raft/capsize/workloads/ranges"
	"github.com/capsize-raft/capsize/workloads/transact"
)

// These bounds keep this check about as short as the others.
const (
	limitClients    = 64
	maxSessions     = 2048
	maxRangeItems   = 4096
	maxGrowthRounds = 64
	maxBatchWrites  = 256
	// Only batchKeys writes of a batch have keys of their own. The others share one, so that snapshots stay small.
	batchKeys = 8
)

// probeKeys writes long keys. They begin alike, so a system that shortens one overwrites another.
func (l *prober) probeKeys(ctx context.Context) bool {
	prefix := l.newKey()
	return around(l.KeyBytes, func(size int) bool {
		if size < len(prefix) {
			return true
		}
		key := prefix + strings.Repeat("k", size-len(prefix))
		e := expectation{limit: "keys", request: fmt.Sprintf("a write of a key of %d bytes", size)}
		outcome, continues := l.send(ctx, e, size <= l.KeyBytes, putOf(key, int64(size), 0))
		// A system that has refused the key may refuse to read it too.
		if outcome == histories.OK {
			l.expect(e, checkPut(key, int64(size), 0, outcome))
		}
		return continues
	})
}

func (l *prober) probeValues(ctx context.Context) bool {
	return around(l.ValueBytes, func(size int) bool {
		key := l.newKey()
		e := expectation{limit: "values", request: fmt.Sprintf("a write of a value of %d bytes", size)}
		outcome, continues := l.send(ctx, e, size <= l.ValueBytes, putOf(key, 1, size))
		l.expect(e, checkPut(key, 1, size, outcome))
		return continues
	})
}

// newWrites returns writes of the value 1 to new keys.
func (l *prober) newWrites(count int) []histories.Micro {
	writes := make([]histories.Micro, count)
	for i := range writes {
		writes[i] = histories.Micro{F: "w", Key: l.newKey(), Value: histories.Int(1)}
	}
	return writes
}

// checkWrites returns the check for the writes of a transaction.
func (l *prober) checkWrites(writes []histories.Micro, outcome histories.Type) probe.Request {
	keys := lists.Map(writes, func(m histories.Micro) string { return m.Key })
	return func(ctx context.Context, client systems.KV) error {
		var found []bool
		// A transaction without an answer may take effect between two reads, so the first key is read again at the end.
		for part := range slices.Chunk(append(slices.Clone(keys), keys[0]), l.Operations) {
			reply, err := client.(bank.Store).GetAll(ctx, part)
			if err != nil {
				return err
			}
			reads, _ := reply.Value.Micros()
			for _, read := range reads {
				found = append(found, read.Value.Equal(histories.Int(1)))
			}
		}
		if len(found) != len(keys)+1 {
			return probe.Wrong("%d reads have %d results", len(keys)+1, len(found))
		}
		if outcome == histories.Info && !found[0] && found[len(keys)] {
			return errors.New("the transaction has taken effect during the reads")
		}
		return checkWhole(outcome, len(lists.Filter(found[:len(keys)], func(is bool) bool { return is })), len(keys))
	}
}

func (l *prober) probeTransactions(ctx context.Context) bool {
	if _, can := l.client.(bank.Store); !can {
		return true
	}
	return around(l.Operations, func(size int) bool {
		writes := l.newWrites(max(size, 1))
		e := expectation{limit: "transactions", request: fmt.Sprintf("a transaction of %d writes", len(writes))}
		outcome, continues := l.send(ctx, e, size <= l.Operations, func(ctx context.Context, client systems.KV) error {
			_, err := client.(bank.Store).SwapAll(ctx, nil, writes)
			return err
		})
		l.expect(e, l.checkWrites(writes, outcome))
		return continues
	})
}

// probeConditions sends transactions of which only the last condition is false. None may take effect.
func (l *prober) probeConditions(ctx context.Context) bool {
	if _, can := l.client.(bank.Store); !can {
		return true
	}
	return around(l.Operations, func(size int) bool {
		conditions := l.newWrites(max(size, 1))
		for i := range len(conditions) - 1 {
			conditions[i].Value = histories.Nil
		}
		writes := l.newWrites(1)
		request := fmt.Sprintf("a transaction whose condition %d is false", len(conditions))
		e := expectation{limit: "transactions", request: request}
		_, continues := l.send(ctx, e, size <= l.Operations, func(ctx context.Context, client systems.KV) error {
			_, err := client.(bank.Store).SwapAll(ctx, conditions, writes)
			if errors.As(err, new(*histories.Refusal)) {
				return nil
			}
			return err
		})
		l.expect(e, func(ctx context.Context, client systems.KV) error {
			reply, err := client.Get(ctx, writes[0].Key)
			if err == nil && !reply.Value.IsNil() {
				return probe.Wrong("it has taken effect")
			}
			return err
		})
		return continues
	})
}

// probeGrowth appends to a list until it is larger than a value may be. Each transaction first appends to a second
// list, so one that fails in its middle must undo that.
func (l *prober) probeGrowth(ctx context.Context) bool {
	// An element has 19 digits and a separator.
	const element, elementBytes = 1e18, 20
	_, can := l.client.(transact.Lists)
	each := l.Operations - 1
	if !can || each < 1 || l.ValueBytes == 0 || l.ValueBytes/(each*elementBytes) > maxGrowthRounds {
		return true
	}
	short := histories.Micro{F: transact.Append, Key: l.newKey(), Value: histories.Int(1)}
	long := histories.Micro{F: transact.Append, Key: l.newKey(), Value: histories.Int(element)}
	appends := append([]histories.Micro{short}, slices.Repeat([]histories.Micro{long}, each)...)
	outcomes, returned := l.sendEach(ctx, l.ValueBytes/(each*elementBytes)+2, 1, func(int) probe.Request {
		return func(ctx context.Context, client systems.KV) error {
			_, err := client.(transact.Lists).TransactLists(ctx, appends)
			return err
		}
	})
	if !returned {
		return l.Continues(ctx, probe.ErrStuckClient)
	}
	least := countOf(outcomes, histories.OK)
	most := least + countOf(outcomes, histories.Info)
	request := fmt.Sprintf("transactions of %d appends to two lists", len(appends))
	e := expectation{limit: "growing values", request: request}
	l.expect(e, func(ctx context.Context, client systems.KV) error {
		both := []histories.Micro{{F: "r", Key: short.Key}, {F: "r", Key: long.Key}}
		reply, err := client.(transact.Lists).TransactLists(ctx, both)
		reads, _ := reply.Value.Micros()
		if err != nil {
			return err
		}
		if len(reads) != len(both) {
			return probe.Wrong("%d reads have %d results", len(both), len(reads))
		}
		applied, _ := reads[0].Value.Ints()
		elements, _ := reads[1].Value.Ints()
		if len(applied) < least || len(applied) > most || len(elements) != each*len(applied) {
			return probe.Wrong("%d to %d transactions have added 1 and %d elements each, but the lists have %d and %d",
				least, most, each, len(applied), len(elements))
		}
		return nil
	})
	return true
}

func countOf(outcomes []histories.Type, wanted histories.Type) int {
	return len(lists.Filter(outcomes, func(outcome histories.Type) bool { return outcome == wanted }))
}

// probeBatch sends more data at once than fits into one batch.
func (l *prober) probeBatch(ctx context.Context) bool {
	if l.BatchBytes == 0 || l.ValueBytes == 0 {
		return true
	}
	total := l.BatchBytes + l.BatchBytes/4
	size := min(l.ValueBytes, total/(maxBatchWrites>>l.Random.IntN(4))+1)
	keys := slices.Repeat([]string{l.newKey()}, min(total/size+1, maxBatchWrites))
	checked := l.Random.Perm(len(keys))[:min(len(keys), batchKeys)]
	for _, i := range checked {
		keys[i] = l.newKey()
	}
	outcomes, returned := l.sendEach(ctx, len(keys), len(keys), func(i int) probe.Request {
		return putOf(keys[i], int64(i+1), size)
	})
	if !returned {
		return l.Continues(ctx, probe.ErrStuckClient)
	}
	e := expectation{limit: "batches", request: fmt.Sprintf("%d concurrent writes of %d bytes", len(keys), size)}
	for _, i := range checked {
		l.expect(e, checkPut(keys[i], int64(i+1), size, outcomes[i]))
	}
	return l.DemandWrite(ctx, limitServes, e.limit, "a small write after "+e.request)
}

// probeRange fills a range, reads it, and deletes it with one request.
func (l *prober) probeRange(ctx context.Context) bool {
	if _, can := l.client.(ranges.Spaces); !can || l.RangeItems == 0 {
		return true
	}
	space := l.newKey()
	count := min(l.RangeItems, maxRangeItems)
	outcomes, returned := l.sendEach(ctx, count, limitClients, func(i int) probe.Request {
		return func(ctx context.Context, client systems.KV) error {
			_, err := client.(ranges.Spaces).PutItem(ctx, space, int64(i), 1)
			return err
		}
	})
	if !returned {
		return l.Continues(ctx, probe.ErrStuckClient)
	}
	end := int64(max(count, ranges.Items))
	has := func(least, most int) probe.Request {
		return func(ctx context.Context, client systems.KV) error {
			reply, err := client.(ranges.Spaces).Items(ctx, space, 0, end)
			if items, _ := reply.Value.Micros(); err == nil && (len(items) < least || len(items) > most) {
				return probe.Wrong("the range has %d items instead of %d to %d", len(items), least, most)
			}
			return err
		}
	}
	written := countOf(outcomes, histories.OK)
	unknown := countOf(outcomes, histories.Info)
	e := expectation{"ranges", fmt.Sprintf("writes of %d items", count), has(written, written+unknown)}
	if !l.verify(ctx, e, l.LeaderFirst(l.Present()), e.request) {
		return false
	}
	e.request = fmt.Sprintf("a delete of a range of %d items", written)
	l.expect(e, has(0, unknown))
	_, continues := l.send(ctx, e, true, func(ctx context.Context, client systems.KV) error {
		_, err := client.(ranges.Spaces).DeleteItems(ctx, space, 0, end)
		return err
	})
	return continues
}

// probeSessions demands that recent sessions are remembered. It also exceeds a limit that is low enough, so that the
// system has to drop sessions. The system must then keep a new session, and an old one that was used again.
func (l *prober) probeSessions(ctx context.Context) bool {
	if systems.ClientCapabilitiesOf(l.client).Rewind == nil || l.Sessions <= limitClients {
		return true
	}
	oldest, newest := l.Requests.NewClient(), l.Requests.NewClient()
	defer oldest.Close()
	defer newest.Close()
	// Some room is left for the sessions of earlier requests, which may still arrive.
	others := l.Sessions - limitClients
	if others > maxSessions {
		return l.retryAfter(ctx, oldest, maxSessions)
	}
	few := min(others, 2*limitClients)
	return l.retryAfter(ctx, oldest, others) && l.retryAfter(ctx, oldest, few) && l.retryAfter(ctx, newest, few)
}

// retryAfter retries a write after a number of other sessions have written the same key. It must not take effect again.
func (l *prober) retryAfter(ctx context.Context, sender *probe.Client, others int) bool {
	key := l.newKey()
	node := l.LeaderFirst(l.Present())[0]
	if l.askOnce(ctx, sender, node, putOf(key, 1, 0)) != nil {
		return l.MayProbe(ctx)
	}
	outcomes, returned := l.sendEach(ctx, others, limitClients, func(int) probe.Request {
		return func(ctx context.Context, _ systems.KV) error {
			fresh := l.Requests.NewClient()
			defer fresh.Close()
			return fresh.Ask(ctx, node, putOf(key, 2, 0))
		}
	})
	if !returned {
		return l.Continues(ctx, probe.ErrStuckClient)
	}
	if countOf(outcomes, histories.OK) == 0 {
		return true
	}
	err := l.askOnce(ctx, sender, node, func(ctx context.Context, client systems.KV) error {
		systems.ClientCapabilitiesOf(client).Rewind()
		return putOf(key, 1, 0)(ctx, client)
	})
	// After an error it is unknown whether the client has kept its session, so the retry may count as a new write.
	if err == nil {
		request := fmt.Sprintf("a retry of a write after those of %d other sessions", others)
		l.expect(expectation{limit: "sessions", request: request}, checkPut(key, 2, 0, histories.OK))
	}
	return l.MayProbe(ctx)
}

// probeFormerOwner lets a client release a lock that was taken from it, which must not free the lock. A lease may
// happen to expire at that moment, so it is a violation only if the lock is freed in each of three quick tries.
func (l *prober) probeFormerOwner(ctx context.Context) bool {
	const tries = 3
	if _, can := l.client.(locks.Locks); !can {
		return true
	}
	return l.Demand(ctx, limitKept, "locks", "a client released a lock that was taken from it", func() error {
		freed := 0
		for freed < tries && l.formerOwnerFrees(ctx) {
			freed++
		}
		switch freed {
		case 0:
			return nil
		case tries:
			return fmt.Errorf("a third client could then acquire it, in each of %d tries", tries)
		}
		guess := grounds.ByGuess("unrepeated-release", "if the lock has a lease, let it last for more than a second")
		detail := fmt.Sprintf("in %d of %d tries", freed, freed+1)
		return probe.Undecided(guess, "a lock was free after its former owner had released it", detail)
	})
}

func (l *prober) formerOwnerFrees(ctx context.Context) bool {
	const shortestLease = time.Second
	lock := l.newKey()
	node := l.LeaderFirst(l.Present())[0]
	former, owner, third := l.Requests.NewClient(), l.Requests.NewClient(), l.Requests.NewClient()
	defer former.Close()
	defer owner.Close()
	defer third.Close()
	succeeds := func(by *probe.Client, request func(locks.Locks, context.Context, string) (histories.Reply, error)) bool {
		return nil == l.askOnce(ctx, by, node, func(ctx context.Context, client systems.KV) error {
			_, err := request(client.(locks.Locks), ctx, lock)
			return err
		})
	}
	began := l.Clock.Now()
	return succeeds(former, locks.Locks.Acquire) && succeeds(owner, locks.Locks.Steal) &&
		succeeds(former, locks.Locks.Release) && succeeds(third, locks.Locks.Acquire) &&
		l.Clock.Now()-began < shortestLease
}
