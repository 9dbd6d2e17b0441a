package main

import (
	"context"
	"encoding/json"
	"strconv"
	"sync/atomic"

	"github.com/capsize-raft/capsize/systems/library/store"
)

// shard is a node's replica in one Raft group.
type shard struct {
	*node
	number uint64
	store  *store.Store
	// agreedAt is the last change of the first shard's members that this shard is known to have made too.
	agreedAt atomic.Uint64
}

// Do reads with a ReadIndex request, and writes through the log. The library forwards both to the leader, and
// retries neither.
func (s *shard) Do(ctx context.Context, c store.Command, encoded []byte) (result store.Result, err error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	if c.Op == "get" {
		return s.read(ctx, c.Key)
	}
	got, err := s.host.SyncPropose(ctx, s.host.GetNoOPSession(s.number), encoded)
	if err != nil {
		return result, refusalOf(err)
	}
	return result, json.Unmarshal(got.Data, &result)
}

// read has no effects, so its errors are definite.
func (s *shard) read(ctx context.Context, key string) (result store.Result, err error) {
	got, err := s.host.SyncRead(ctx, s.number, key)
	if err != nil {
		return result, store.NotDone("read: " + err.Error())
	}
	return got.(store.Result), nil
}

// Status returns what the library reports. It lacks the snapshot, because asking for that takes a reference, which
// keeps the library from deleting its files.
func (s *shard) Status() store.Status {
	leader, term, known, err := s.host.GetLeaderID(s.number)
	status := store.Status{Term: term}
	if err == nil && known {
		status.Leads = leader == s.id
		status.Leader = strconv.FormatUint(leader, 10)
	}
	if log, err := s.host.GetLogReader(s.number); err == nil {
		_, status.Last = log.GetRange()
	}
	return status
}
