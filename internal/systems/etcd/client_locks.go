package etcd

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
)

// The locks follow etcd's own recipe (client/v3/concurrency.Mutex, etcdctl lock). A client that wants a lock
// creates a key below the lock's name, bound to its lease; the oldest key holds the lock, and its revision is
// the fencing token. etcd deletes the key when the lease expires, while the old holder may still believe that
// it holds the lock. So the lock alone does not guarantee mutual exclusion (Jepsen's report on etcd 3.4.3),
// and every write under a lock has the condition that the key still exists.

// leaseTime is how long a lease lasts without renewal. etcd grants no lease shorter than one and a half
// election time-outs.
const leaseTime = 2 * time.Second

// errNotHeld rejects an operation under a lock that the client never acquired or has lost since.
var errNotHeld = errors.New("this client does not hold the lock")

// lease is the lease that a client's locks are bound to.
type lease struct {
	id      int64
	renewed time.Time
}

type leaseRequest struct {
	ID  int64 `json:"ID,omitempty,string"`
	TTL int64 `json:"TTL,omitempty,string"` // seconds
}

// leaseID returns the client's lease, which it renews or replaces if it may expire soon.
func (c *client) leaseID(ctx context.Context) (int64, error) {
	now := time.Now()
	if c.lease != nil && now.Sub(c.lease.renewed) < leaseTime/2 {
		return c.lease.id, nil
	}
	if c.lease != nil {
		var renewed struct {
			Result leaseRequest `json:"result"`
		}
		if err := c.call(ctx, "/v3/lease/keepalive", leaseRequest{ID: c.lease.id}, &renewed); err != nil {
			return 0, err
		}
		if renewed.Result.TTL > 0 {
			c.lease.renewed = now
			return c.lease.id, nil
		}
	}
	c.lease = nil
	var granted leaseRequest
	if err := c.call(ctx, "/v3/lease/grant", leaseRequest{TTL: int64(leaseTime / time.Second)}, &granted); err != nil {
		return 0, err
	}
	c.lease = &lease{granted.ID, now}
	return granted.ID, nil
}

// takeOverLease continues the lease of the client that the process used before, and so owns its locks.
func (c *client) takeOverLease(previous systems.KV) {
	if p, ok := previous.(*client); ok {
		c.lease, c.tokens = p.lease, p.tokens
	}
}

// Acquire takes a lock that is free.
func (c *client) Acquire(ctx context.Context, lock string) (histories.Reply, error) {
	token, oldest, err := c.queue(ctx, lock, nil)
	if err != nil || token == oldest {
		return histories.Reply{Revision: token}, err
	}
	// Acquire does not wait in the queue.
	if _, err := c.remove(ctx, deleteRequest{Key: c.lockKey(lock)}); err != nil {
		// %v: not definite, since the key may still reach the head of the queue
		return histories.Reply{}, fmt.Errorf("give up waiting for %s: %v", lock, err)
	}
	return histories.Reply{}, &histories.Refusal{}
}

// Steal takes a lock even if another client holds it: it deletes all other keys.
func (c *client) Steal(ctx context.Context, lock string) (histories.Reply, error) {
	token, _, err := c.queue(ctx, lock, func(mine []byte) []action {
		return []action{
			{Delete: &deleteRequest{Key: []byte(lock + "/"), End: mine}},
			{Delete: &deleteRequest{Key: append(mine[:len(mine):len(mine)], 0), End: []byte(lock + "0")}},
		}
	})
	return histories.Reply{Revision: token}, err
}

func (c *client) lockKey(lock string) []byte {
	return []byte(lock + "/" + strconv.FormatInt(c.lease.id, 16))
}

// queue creates the client's key of a lock, if there is none, and returns its revision and that of the lock's
// oldest key. The actions that before returns are executed first, in the same transaction.
func (c *client) queue(
	ctx context.Context, lock string, before func(mine []byte) []action,
) (token, oldest int64, err error) {
	id, err := c.leaseID(ctx)
	if err != nil {
		return 0, 0, histories.Definite(fmt.Errorf("%s was not requested, since there is no lease: %w", lock, err))
	}
	mine := c.lockKey(lock)
	var first []action
	if before != nil {
		first = before(mine)
	}
	reads := []action{
		{Range: &rangeRequest{Key: mine}},
		{Range: &rangeRequest{Key: []byte(lock + "/"), End: []byte(lock + "0"), Limit: 1, Order: "ASCEND", By: "CREATE"}},
	}
	got, err := c.txn(ctx, txnRequest{
		Compare: []comparison{{Target: "CREATE", Result: "EQUAL", Key: mine}},
		Success: append(append(first[:len(first):len(first)], action{Put: &putRequest{Key: mine, Lease: id}}), reads...),
		Failure: append(first[:len(first):len(first)], reads...),
	})
	if err != nil {
		c.lease = nil // the keys expire with it; use a new lease next time
		return 0, 0, err
	}
	answers := got.Responses[len(got.Responses)-len(reads):]
	if len(answers[0].Range.KVs) != 1 || len(answers[1].Range.KVs) != 1 {
		return 0, 0, fmt.Errorf("/v3/kv/txn: %s lacks the key that was just created", lock)
	}
	token, oldest = answers[0].Range.KVs[0].CreateRevision, answers[1].Range.KVs[0].CreateRevision
	if c.tokens == nil {
		c.tokens = make(map[string]int64)
	}
	c.tokens[lock] = token
	return token, oldest, nil
}

// Release releases a lock that this client acquired.
func (c *client) Release(ctx context.Context, lock string) (histories.Reply, error) {
	if c.lease == nil {
		return histories.Reply{}, histories.Definite(fmt.Errorf("release %s: %w", lock, errNotHeld))
	}
	_, err := c.remove(ctx, deleteRequest{Key: c.lockKey(lock)})
	return histories.Reply{}, err
}

// PutUnder writes a key on condition that the client's key of the lock still exists, which proves that the
// client holds the lock.
func (c *client) PutUnder(ctx context.Context, lock, key string, value int64) (histories.Reply, error) {
	if c.lease == nil || c.tokens[lock] == 0 {
		return histories.Reply{}, histories.Definite(fmt.Errorf("put %s under %s: %w", key, lock, errNotHeld))
	}
	write := put(key, value)
	got, err := c.txn(ctx, txnRequest{
		Compare: []comparison{{Target: "CREATE", Result: "EQUAL", Key: c.lockKey(lock), CreateRevision: c.tokens[lock]}},
		Success: []action{{Put: &write}},
	})
	if err == nil && !got.Succeeded {
		err = histories.Definite(fmt.Errorf("put %s under %s: %w", key, lock, errNotHeld))
	}
	return histories.Reply{Revision: got.Header.Revision}, err
}
