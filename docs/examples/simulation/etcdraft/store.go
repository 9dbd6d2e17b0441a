// Package store is a key-value store on etcd's Raft library, for a test in virtual time. Each operation, also a read,
// is an entry of the log.
package store

import (
	"context"
	"encoding/json"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/raftnode/wal"
	"github.com/capsize-raft/capsize/simulation"
)

const tick = 100 * time.Millisecond // a heartbeat; an election begins after 10 to 20 of them

// Store is a node of the store. One goroutine does everything: see run.
type Store struct {
	node    *simulation.Node
	raft    *raft.RawNode
	log     *wal.WAL
	storage *raft.MemoryStorage // the content of log
	peers   map[uint64]chan *raftpb.Message
	values  map[string]int64
	waiting map[uint64]chan result // by the ID of the command

	do     chan func() // for run
	stop   chan struct{}
	status atomic.Pointer[histories.Status]
}

type command struct {
	ID         uint64
	Op, Key    string
	Old, Value int64
}

type result struct {
	reply histories.Reply
	err   error
}

// Open starts a node from its disk.
func Open(n *simulation.Node) (*Store, error) {
	s := &Store{
		node: n, storage: raft.NewMemoryStorage(), peers: make(map[uint64]chan *raftpb.Message),
		values: make(map[string]int64), waiting: make(map[uint64]chan result), do: make(chan func()),
		stop: make(chan struct{}),
	}
	s.status.Store(new(histories.Status))
	var members []uint64
	for i := range n.Peers {
		members = append(members, uint64(i+1))
	}
	one := uint64(1) // all nodes begin with the same members, as a snapshot
	first := &raftpb.SnapshotMetadata{ConfState: &raftpb.ConfState{Voters: members}, Index: &one, Term: &one}
	if err := s.storage.ApplySnapshot(&raftpb.Snapshot{Metadata: first}); err != nil {
		return nil, err
	}
	var err error
	options := wal.Options{FS: n.Disk, Dir: "raft", Identity: wal.Identity{Node: n.ID}, AllocateBytes: 4 << 10}
	if s.log, _, err = wal.Open(options, s.replay); err != nil {
		return nil, err
	}
	s.raft, err = raft.NewRawNode(&raft.Config{
		ID: n.ID, ElectionTick: 10, HeartbeatTick: 1, Storage: s.storage, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 256,
		CheckQuorum: true, PreVote: true, DisableProposalForwarding: true,
		Logger: &raft.DefaultLogger{Logger: slog.NewLogLogger(n.Logger.Handler(), slog.LevelInfo)},
	})
	if err != nil {
		return nil, err
	}
	s.connect()
	go s.run()
	go func() {
		for s.later(s.raft.Tick) {
			n.Sleep(tick)
		}
	}()
	return s, nil
}

// later lets run call a function, and reports false if the node has stopped.
func (s *Store) later(do func()) bool {
	select {
	case s.do <- do:
		return true
	case <-s.stop:
		return false
	}
}

func (s *Store) run() {
	for {
		select {
		case do := <-s.do:
			do()
		case <-s.stop:
			return
		}
		for s.raft.HasReady() {
			ready := s.raft.Ready()
			if err := s.save(ready); err != nil {
				panic(err)
			}
			for _, m := range ready.Messages {
				select {
				case s.peers[m.GetTo()] <- m:
				default: // Raft sends it again
				}
			}
			for _, e := range ready.CommittedEntries {
				s.apply(e)
			}
			s.raft.Advance(ready)
		}
		status := s.raft.BasicStatus()
		role := "follower"
		if status.RaftState == raft.StateLeader {
			role = "leader"
		}
		s.status.Store(&histories.Status{Term: status.HardState.GetTerm(), Role: role})
	}
}

// Kinds of records in the log.
const (
	entryRecord = 'e'
	stateRecord = 's'
)

// save writes what must be durable before the messages are sent.
func (s *Store) save(ready raft.Ready) error {
	for _, e := range ready.Entries {
		s.node.Logged(e.GetIndex(), e.GetTerm(), e.GetData())
		if err := s.append(entryRecord, e); err != nil {
			return err
		}
	}
	if !raft.IsEmptyHardState(ready.HardState) {
		if err := s.append(stateRecord, ready.HardState); err != nil {
			return err
		}
	}
	return s.log.Sync()
}

func (s *Store) append(kind byte, m proto.Message) error {
	data, err := proto.MarshalOptions{}.MarshalAppend([]byte{kind}, m)
	if err != nil {
		return err
	}
	if err := s.log.Append(data); err != nil {
		return err
	}
	return s.replay(0, data)
}

// replay adds a record of the log to the storage.
func (s *Store) replay(_ uint64, record []byte) error {
	if record[0] == entryRecord {
		e := new(raftpb.Entry)
		if err := proto.Unmarshal(record[1:], e); err != nil {
			return err
		}
		return s.storage.Append([]*raftpb.Entry{e})
	}
	state := new(raftpb.HardState)
	if err := proto.Unmarshal(record[1:], state); err != nil {
		return err
	}
	return s.storage.SetHardState(state)
}

func (s *Store) apply(e *raftpb.Entry) {
	if len(e.GetData()) == 0 {
		return // a new leader's first entry
	}
	s.node.Applied(e.GetIndex(), e.GetData())
	var c command
	if err := json.Unmarshal(e.GetData(), &c); err != nil {
		panic(err)
	}
	var r result
	value, found := s.values[c.Key]
	switch {
	case c.Op == "get" && found:
		r.reply.Value = histories.Int(value)
	case c.Op == "get":
	case c.Op == "cas" && (!found || value != c.Old):
		r.err = &histories.Refusal{Found: histories.Int(value), Said: found}
	default:
		s.values[c.Key] = c.Value
	}
	if answer := s.waiting[c.ID]; answer != nil {
		answer <- r
		delete(s.waiting, c.ID)
	}
}

// perform proposes a command, and waits until this node has applied it.
func (s *Store) perform(ctx context.Context, c command) (histories.Reply, error) {
	c.ID = rand.Uint64()
	data, err := json.Marshal(c)
	if err != nil {
		return histories.Reply{}, histories.Definite(err)
	}
	answer := make(chan result, 1)
	s.later(func() {
		if err := s.raft.Propose(data); err != nil {
			answer <- result{err: &histories.NotLeader{Answer: err.Error()}}
			return
		}
		s.waiting[c.ID] = answer
	})
	select {
	case r := <-answer:
		return r.reply, r.err
	case <-ctx.Done():
		return histories.Reply{}, ctx.Err() // it may still be applied
	}
}

// Get reads a key.
func (s *Store) Get(ctx context.Context, key string) (histories.Reply, error) {
	return s.perform(ctx, command{Op: "get", Key: key})
}

// Put writes a key.
func (s *Store) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	return s.perform(ctx, command{Op: "put", Key: key, Value: value})
}

// CompareAndSwap writes a key if it has the expected value.
func (s *Store) CompareAndSwap(ctx context.Context, key string, expected, replacement int64) (histories.Reply, error) {
	return s.perform(ctx, command{Op: "cas", Key: key, Old: expected, Value: replacement})
}

// Status returns role and term.
func (s *Store) Status() histories.Status { return *s.status.Load() }

// Close stops the node.
func (s *Store) Close() error {
	close(s.stop)
	return nil
}
