package lab

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/simulation"
	"github.com/capsize-raft/capsize/workloads/register"
)

// snapshotEvery is the number of entries between two snapshots, as in the course's own tests.
const snapshotEvery = 10

// The ID of a command is the prefix and random hexadecimal digits.
const (
	idPrefix = "capsize-"
	idDigits = 16
)

// command is an operation of the register workload. Reads go through the log too.
type command struct {
	ID, F, Key      string
	Value, Expected int64
}

// result is the value of a key before a command.
type result struct {
	value  int64
	exists bool
}

// machine is the state of a store, and the content of its snapshots.
type machine struct {
	Applied int
	Values  map[string]int64
}

// store is a key-value store on a Raft of the course. It demands of that Raft what the course's own tests do.
type store struct {
	node      *simulation.Node
	course    *course
	persister coursePersister
	raft      courseRaft

	mu sync.Mutex // is never held during a call of the Raft
	machine
	waiting map[string]chan<- result // by the ID of the command
}

// newStore returns a store with the saved snapshot. It is called before Make, which may change the persister.
func newStore(n *simulation.Node, c *course, persister coursePersister) *store {
	s := &store{node: n, course: c, persister: persister, waiting: make(map[string]chan<- result)}
	s.machine = machineOf(persister.ReadSnapshot())
	return s
}

func machineOf(snapshot []byte) machine {
	m := machine{Values: make(map[string]int64)}
	if len(snapshot) > 0 {
		decode(snapshot, &m)
	}
	return m
}

// Get implements [register.Store].
func (s *store) Get(ctx context.Context, key string) (reply histories.Reply, err error) {
	found, err := s.submit(ctx, command{F: register.Read, Key: key})
	if found.exists {
		reply.Value = histories.Int(found.value)
	}
	return reply, err
}

// Put implements [register.Store].
func (s *store) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	_, err := s.submit(ctx, command{F: register.Write, Key: key, Value: value})
	return histories.Reply{}, err
}

// CompareAndSwap implements [register.Store].
func (s *store) CompareAndSwap(ctx context.Context, key string, expected, value int64) (histories.Reply, error) {
	found, err := s.submit(ctx, command{F: register.CAS, Key: key, Value: value, Expected: expected})
	if err == nil && found != (result{expected, true}) {
		err = &histories.Refusal{}
	}
	return histories.Reply{}, err
}

// submit waits until this node has applied a command. If ctx ends first, the command may still take effect.
func (s *store) submit(ctx context.Context, c command) (result, error) {
	c.ID = fmt.Sprintf("%s%0*x", idPrefix, idDigits, rand.Uint64())
	done := make(chan result, 1)
	s.locked(func() { s.waiting[c.ID] = done })
	defer s.locked(func() { delete(s.waiting, c.ID) })
	index, _, isLeader := s.raft.Start(c)
	if !isLeader {
		return result{}, &histories.NotLeader{Answer: "Start has returned false"}
	}
	s.course.hosts.setIndex(c.ID, index)
	select {
	case found := <-done:
		return found, nil
	case <-ctx.Done():
		return result{}, ctx.Err()
	}
}

func (s *store) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// applyAll is the only goroutine that changes the machine, so it reads that without the lock.
func (s *store) applyAll(applyCh reflect.Value) {
	for message := range applyCh.Seq() {
		switch m := messageOf(message); {
		case m.SnapshotValid:
			s.install(m)
		case m.CommandValid || m.CommandIndex == s.Applied+1: // an entry without a command may be reported as invalid
			s.apply(m)
			s.compact()
		}
	}
}

func (s *store) install(m applyMessage) {
	type conditional interface { // until 2022
		CondInstallSnapshot(term, index int, snapshot []byte) bool
	}
	if raft, asks := s.raft.(conditional); asks && !raft.CondInstallSnapshot(m.SnapshotTerm, m.SnapshotIndex, m.Snapshot) {
		return
	}
	installed := machineOf(m.Snapshot)
	if installed.Applied != m.SnapshotIndex {
		panic(fmt.Sprintf("lab: the Raft of %s has sent a snapshot to applyCh with SnapshotIndex %d, but its content ends "+
			"at index %d", s.node.Name, m.SnapshotIndex, installed.Applied))
	}
	if installed.Applied > s.Applied { // otherwise it may be the node's own
		s.node.Logger.Info("installed a snapshot from the leader", "index", installed.Applied)
	}
	s.locked(func() { s.machine = installed })
}

func (s *store) apply(m applyMessage) {
	if m.CommandIndex != s.Applied+1 {
		panic(fmt.Sprintf("lab: the Raft of %s has sent index %d to applyCh after index %d\n"+
			"Entries and snapshots must arrive in order, so check whether two goroutines send to applyCh. "+
			"The stack below is that of the receiver.", s.node.Name, m.CommandIndex, s.Applied))
	}
	c, _ := m.Command.(command) // a leader may append an entry of its own
	s.node.Applied(uint64(m.CommandIndex), []byte(c.ID))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Applied = m.CommandIndex
	value, exists := s.Values[c.Key]
	if c.F == register.Write || c.F == register.CAS && exists && value == c.Expected {
		s.Values[c.Key] = c.Value
	}
	if done := s.waiting[c.ID]; done != nil {
		done <- result{value, exists}
		delete(s.waiting, c.ID)
	}
}

// compact takes a snapshot if one is due.
func (s *store) compact() {
	raft, can := s.raft.(interface {
		Snapshot(index int, snapshot []byte)
	})
	if can && s.Applied%snapshotEvery == 0 {
		raft.Snapshot(s.Applied, encode(s.machine))
	}
}

// Status implements [simulation.Reporter]. GetState does not tell a candidate from a follower.
func (s *store) Status() histories.Status {
	term, isLeader := s.raft.GetState()
	status := histories.Status{Term: uint64(term), Role: "follower"}
	if isLeader {
		status.Role = "leader"
	}
	if s.course.reportsLast {
		saved := s.course.hosts.lastIndexIn(s.persister.ReadRaftState())
		s.locked(func() { status.Last = uint64(max(saved, s.Applied)) }) // a snapshot may have replaced the whole log
	}
	return status
}

// State implements [simulation.Stater].
func (s *store) State() histories.State {
	s.mu.Lock()
	defer s.mu.Unlock()
	digest := sha256.New()
	for _, key := range slices.Sorted(maps.Keys(s.Values)) {
		fmt.Fprintf(digest, "%q %d\n", key, s.Values[key])
	}
	content := fmt.Sprintf("%.8x", digest.Sum(nil))
	return histories.State{At: uint64(s.Applied), Parts: map[string]string{"content": content}}
}

// Close implements [simulation.Server].
func (s *store) Close() error {
	if raft, can := s.raft.(interface{ Kill() }); can { // until 2025
		raft.Kill()
	}
	return nil
}
