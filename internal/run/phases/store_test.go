package phases

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/systems/raftnode"
	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/systems"
)

// forgetfulStore is the state machine of the reference node behind the clients of all workloads. It is correct until it
// has a victim, which is a key whose reads then lack its last change.
type forgetfulStore struct {
	mu    sync.Mutex
	store *kv.Store
	// before has what each key held before its last change.
	before map[string]kv.Found
	victim string
	// onlyOn is the only node that loses the change. If it is empty, all nodes do.
	onlyOn  string
	clients int
}

func newForgetfulStore(onlyOn string) *forgetfulStore {
	return &forgetfulStore{store: kv.New(), before: make(map[string]kv.Found), onlyOn: onlyOn}
}

// forgetfulNode is the store as the clients of one node see it.
type forgetfulNode struct {
	*forgetfulStore
	name string
}

// lose chooses the victim among the keys that have changed so far. choose gets their number.
func (s *forgetfulStore) lose(choose func(int) int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	keys := slices.Sorted(maps.Keys(s.before))
	s.victim = keys[choose(len(keys))]
}

// Do implements [raftnode.Transport].
func (s forgetfulNode) Do(ctx context.Context, command kv.Command, _ bool) (kv.Result, error) {
	time.Sleep(time.Millisecond)
	s.mu.Lock()
	defer s.mu.Unlock()
	result := s.apply(command)
	switch result.Status {
	case kv.Applied:
	case kv.Mismatch:
		return result, raftnode.Mismatch(result.Found)
	case kv.Held:
		return result, &histories.Refusal{}
	default:
		return result, histories.Definite(fmt.Errorf("%s", result.Status))
	}
	s.forget(kv.Action{Op: command.Op, Key: command.Key, End: command.End}, &result.Found)
	actions := command.Else
	if result.Succeeded {
		actions = command.Then
	}
	for i := range result.Answers {
		s.forget(actions[i], &result.Answers[i])
	}
	return result, nil
}

// apply applies a command, and remembers the earlier states of the keys that it changes.
func (s *forgetfulStore) apply(command kv.Command) kv.Result {
	keys := []string{command.Key}
	for _, action := range slices.Concat(command.Then, command.Else) {
		keys = append(keys, action.Key)
	}
	if command.Op == kv.DeleteRange {
		entries, _ := s.store.Range(command.Key, command.End, 0)
		for _, entry := range entries {
			keys = append(keys, entry.Key)
		}
	}
	earlier := make([]kv.Found, len(keys))
	for i, key := range keys {
		earlier[i].Entry, earlier[i].Present = s.store.Get(key)
	}
	result := s.store.Apply(s.store.Applied()+1, command.Encode())
	for i, key := range keys {
		if now, isPresent := s.store.Get(key); isPresent != earlier[i].Present || now.Value != earlier[i].Entry.Value {
			s.before[key] = earlier[i]
		}
	}
	return result
}

// forget takes the last change of the victim out of the answer to a read.
func (s forgetfulNode) forget(read kv.Action, found *kv.Found) {
	old := s.before[s.victim]
	switch {
	case s.victim == "", s.onlyOn != "" && s.onlyOn != s.name:
	case read.Op == kv.Get && read.Key == s.victim:
		*found = old
	case read.Op == kv.Range && read.Key <= s.victim && s.victim < read.End:
		found.Entries = slices.DeleteFunc(found.Entries, func(e kv.Entry) bool { return e.Key == s.victim })
		if old.Present {
			found.Entries = append(found.Entries, old.Entry)
			slices.SortFunc(found.Entries, func(a, b kv.Entry) int { return strings.Compare(a.Key, b.Key) })
		}
	}
}

// Changes implements [raftnode.Transport]. A watch gets every change, so only the reads can show a loss.
func (s *forgetfulStore) Changes(_ context.Context, from, to string, after int64) ([]kv.Change, int64, error) {
	time.Sleep(10 * time.Millisecond)
	s.mu.Lock()
	defer s.mu.Unlock()
	changes, upTo, isKnown := s.store.Changes(from, to, uint64(after))
	if !isKnown {
		return nil, 0, &histories.Refusal{Found: histories.Int(int64(s.store.Since())), Said: true}
	}
	return changes, max(after, int64(upTo)), nil
}

func (s *forgetfulStore) open(node string) systems.KV {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clients++
	return &forgetfulClient{raftnode.Requester{Transport: forgetfulNode{s, node}, ID: fmt.Sprint("c", s.clients)}}
}

// forgetfulClient adds the operations of Maelstrom's workloads to those of the reference node.
type forgetfulClient struct{ raftnode.Requester }

func (*forgetfulClient) Close() error { return nil }

func (c *forgetfulClient) AddToCopy(ctx context.Context, element int64) (histories.Reply, error) {
	return c.AddElement(ctx, "copy", element)
}

func (c *forgetfulClient) ReadCopy(ctx context.Context) (histories.Reply, error) {
	return c.Elements(ctx, "copy")
}

func (c *forgetfulClient) AddToTotal(ctx context.Context, delta int64) (histories.Reply, error) {
	_, err := c.Append(ctx, "total", delta)
	return histories.Reply{}, err
}

func (c *forgetfulClient) ReadTotal(ctx context.Context) (histories.Reply, error) {
	reply, err := c.List(ctx, "total")
	deltas, _ := reply.Value.Ints()
	var sum int64
	for _, delta := range deltas {
		sum += delta
	}
	return histories.Reply{Value: histories.Int(sum)}, err
}

// Send uses a list for each log, and the positions in it as offsets.
func (c *forgetfulClient) Send(ctx context.Context, key string, message int64) (offset int64, err error) {
	s := c.Transport.(forgetfulNode)
	time.Sleep(time.Millisecond)
	s.mu.Lock()
	defer s.mu.Unlock()
	log, _ := s.store.Get(key)
	s.apply(kv.Command{Op: kv.Append, Key: key, Value: fmt.Sprint(message, " ")})
	return int64(strings.Count(log.Value, " ")), nil
}

func (c *forgetfulClient) Poll(ctx context.Context, from map[string]int64) (map[string][][2]int64, error) {
	polled := make(map[string][][2]int64)
	for key, first := range from {
		reply, err := c.List(ctx, key)
		if err != nil {
			return nil, err
		}
		messages, _ := reply.Value.Ints()
		for offset := first; offset < int64(len(messages)); offset++ {
			polled[key] = append(polled[key], [2]int64{offset, messages[offset]})
		}
	}
	return polled, nil
}

// CommitOffsets keeps no offsets, so a new consumer begins with the first message.
func (*forgetfulClient) CommitOffsets(context.Context, map[string]int64) error {
	time.Sleep(time.Millisecond)
	return nil
}

func (*forgetfulClient) CommittedOffsets(context.Context, []string) (map[string]int64, error) {
	time.Sleep(time.Millisecond)
	return nil, nil
}
