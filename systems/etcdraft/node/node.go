package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/systems/library/store"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

const (
	tick = 100 * time.Millisecond
	// answerLimit is the time for a command to be executed.
	answerLimit = 3 * time.Second
	// readRetry is how long a read waits for the commit index before its first retry. Retries are needed because the
	// library drops the request if no leader is known or the leader changes.
	readRetry = 500 * time.Millisecond
)

// node is a replica: the library's Raft state machine and the store. Only run uses the fields that are not
// safe for concurrent use.
type node struct {
	id            uint64
	raft          *driver
	log           *diskLog
	state         hardState // as of the last Ready
	trace         *tracer
	storage       *raft.MemoryStorage // the part of the log that the library reads
	store         *store.Store
	peers         *peers
	snapshotEvery uint64  // entries between two snapshots
	async         bool    // the library has AsyncStorageWrites
	waitsForDisk  bool    // although it has async
	writes        writes  // only with async
	backlog       backlog // likewise
	habits        *habits
	mayInterleave bool // calls may come between the next Ready and its Advance

	leader      atomic.Uint64 // 0: unknown
	pending     pendingRequests
	listed      atomic.Pointer[store.Members] // as applied
	maintenance chan chan error

	members      *raftpb.ConfState
	membersAt    uint64           // index of the entry that made them the members
	returning    uint64           // the member that was removed in order to return as a learner, or 0
	jointTicks   int              // for which this node has led the present members
	applied      uint64           // index of the last applied entry
	snapshot     uint64           // index of the last snapshot
	nextSnapshot time.Time        // before which none is due
	reads        []raft.ReadState // waiting for an entry to be applied
}

// newNode continues from the log, or bootstraps a cluster whose members have the IDs 1 to size.
func newNode(c config, size int) (*node, error) {
	disk, found, err := openLog(c.data)
	if err != nil {
		return nil, fmt.Errorf("open the log: %w", err)
	}
	start, err := countStart(c.data)
	if err != nil {
		return nil, fmt.Errorf("count the start: %w", err)
	}
	file, err := openTrace(c.trace, c.name+member(c.id), start)
	if err != nil {
		return nil, fmt.Errorf("open the trace: %w", err)
	}
	n := &node{
		id: c.id, log: disk, state: found.state, trace: &tracer{file: file, id: c.id}, storage: raft.NewMemoryStorage(),
		store: store.New(), snapshotEvery: c.snapshotEvery, maintenance: make(chan chan error),
		async: c.async || c.habits.Stalls.Longest > 0, waitsForDisk: !c.async, writes: writes{done: make(chan error, 1)},
		habits: c.habits,
	}
	n.store.SnapshotBytes = c.habits.StateBytes
	if !raft.IsEmptySnap(found.snapshot) {
		if err := n.restore(found.snapshot); err != nil {
			return nil, err
		}
	}
	n.trace.boot(found, hashIn(found.snapshot))
	isNew := raft.IsEmptyHardState(found.state) && c.join == ""
	if !isNew {
		if err := errors.Join(n.storage.SetHardState(found.state), n.storage.Append(found.entries)); err != nil {
			return nil, err
		}
	}
	settings := &raft.Config{
		ID: c.id, HeartbeatTick: 1, Storage: n.storage, Applied: n.applied,
		MaxSizePerMsg: c.messageBytes, MaxInflightMsgs: 256, MaxUncommittedEntriesSize: 1 << 30,
		CheckQuorum: true, StepDownOnRemoval: true, AsyncStorageWrites: n.async,
		TraceLogger: libraryTrace(file),
		Logger:      &raft.DefaultLogger{Logger: log.New(os.Stderr, "", log.LstdFlags|log.Lmicroseconds)},
	}
	c.habits.configure(settings)
	var members []raft.Peer
	for id := 1; isNew && id <= size; id++ {
		members = append(members, raft.Peer{ID: uint64(id)})
	}
	n.trace.bootstrap = isNew
	n.raft, err = newDriver(settings, members, c.habits.raftNode)
	return n, err
}

// run drives the library as its documentation describes. It returns at the first error: messages must not
// depend on state that was not made durable.
func (n *node) run(ctx context.Context) error {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for {
		if err := n.handleAll(ctx); err != nil {
			return err
		}
		select {
		case <-ticker.C:
			n.continueChange()
			n.shortenStall()
			n.raft.raw.Tick()
		case c := <-n.raft.calls:
			if err := n.execute(ctx, c); err != nil {
				return err
			}
		case result := <-n.writes.done:
			if err := n.finishWrite(ctx, result); err != nil {
				return err
			}
		case done := <-n.maintenance:
			err := n.compact(ctx)
			done <- err
			if err != nil {
				return err
			}
		case <-ctx.Done():
			return nil
		case <-n.backlog.resume:
			if err := n.applyBacklog(ctx); err != nil {
				return err
			}
		}
	}
}

// execute executes a call and those that wait behind it.
func (n *node) execute(ctx context.Context, c call) error {
	for range maxBatch {
		status := n.raft.raw.BasicStatus()
		term := valuesOf(status.HardState).term
		alone := c.alone(term)
		if alone {
			if err := n.handleAll(ctx); err != nil {
				return err
			}
		}
		if c.restores { // the library adopts the members of a snapshot at once, so no earlier change may follow
			if err := n.applyBacklog(ctx); err != nil {
				return err
			}
		}
		c.done <- c.do(n.raft.raw)
		now := n.raft.raw.BasicStatus()
		if alone || now.RaftState != status.RaftState || valuesOf(now.HardState).term != term {
			return nil
		}
		select {
		case c = <-n.raft.calls:
		default:
			return nil
		}
	}
	return nil
}

// handleAll handles what the library has ready, and takes a snapshot if one is due.
func (n *node) handleAll(ctx context.Context) error {
	if err := n.handleReady(ctx); err != nil {
		return err
	}
	// A new member ignores a snapshot that is older than itself, so the last one must have the present members.
	isDue := n.applied >= n.snapshot+n.snapshotEvery && (n.nextSnapshot.IsZero() || time.Now().After(n.nextSnapshot))
	if isDue || n.membersAt > n.snapshot {
		return n.compact(ctx)
	}
	if n.waitsForDisk || len(n.writes.next.responses) > maxResponses {
		return n.awaitWrites(ctx)
	}
	return nil
}

// handleReady handles what the library has ready, and what becomes ready by that.
func (n *node) handleReady(ctx context.Context) error {
	handle := n.handle
	if n.async {
		handle = n.dispatch
	}
	n.mayInterleave = n.habits.raftNode // only once, or a busy node would never tick
	for n.raft.raw.HasReady() {
		ready := n.raft.raw.Ready()
		if ready.SoftState != nil && n.leader.Swap(ready.Lead) != ready.Lead {
			n.pending.leaderChanged()
		}
		if !raft.IsEmptyHardState(ready.HardState) {
			n.state = ready.HardState
		}
		n.trace.changed(ready, n.raft.raw.BasicStatus(), confOf(n.members), n.raft.raw)
		lost, err := handle(ctx, ready)
		if err != nil {
			return err
		}
		n.serveReads(ready.ReadStates)
		n.raft.lose(lost)
	}
	return nil
}

// handle writes, sends and applies a Ready, in this order. It returns the messages that could not be sent.
func (n *node) handle(ctx context.Context, ready raft.Ready) (lost []message, err error) {
	if ready.MustSync || !raft.IsEmptySnap(ready.Snapshot) { // the commit index alone need not be durable
		// The state is written even if it did not change: the commit index of a membership change must be durable before
		// the next change is.
		if err := n.persist(n.state, ready.Entries, ready.Snapshot); err != nil {
			return nil, fmt.Errorf("write the log: %w", err)
		}
		n.trace.persisted(valuesOf(n.state), n.trace.end())
	}
	if err := n.publish(ready.Snapshot, ready.Entries); err != nil {
		return nil, err
	}
	if lost, err = n.deliver(ctx, ready.Messages); err != nil {
		return nil, err
	}
	if err := n.applyAll(ready.CommittedEntries); err != nil {
		return nil, err
	}
	if n.mayInterleave && ready.MustSync {
		n.mayInterleave = false
		n.raft.interleave()
	}
	n.raft.raw.Advance(ready)
	return lost, nil
}

// publish lets the library read what has become durable: the leader's snapshot, which may be empty, and entries.
func (n *node) publish(received snapshot, entries []entry) error {
	if !raft.IsEmptySnap(received) {
		if err := n.restore(received); err != nil {
			return err
		}
		log.Printf("restored a snapshot from the leader at index %d", n.applied)
	}
	return n.storage.Append(entries)
}

// deliver steps the messages for this member, and sends the others. It returns those that could not be sent.
func (n *node) deliver(ctx context.Context, messages []message) (lost []message, err error) {
	var remote []message
	for _, m := range messages {
		if receiverOf(m) == n.id {
			_ = n.raft.raw.Step(m) // a removed member drops its own acknowledgements
		} else {
			remote = append(remote, m)
		}
	}
	n.trace.sending(remote)
	return n.peers.send(ctx, remote)
}

// serveReads completes the confirmed reads whose entries are applied.
func (n *node) serveReads(confirmed []raft.ReadState) {
	for _, r := range confirmed {
		mayBeRepeated := n.habits.repeatReads || n.habits.messageFault.IsOn()
		if mayBeRepeated && n.isConfirmed(r.RequestCtx) {
			continue
		}
		n.trace.file.add(event{Ev: "readIndex", ID: binary.LittleEndian.Uint64(r.RequestCtx), Index: r.Index})
		n.reads = append(n.reads, r)
	}
	n.reads = slices.DeleteFunc(n.reads, func(r raft.ReadState) bool {
		if r.Index > n.applied {
			return false
		}
		number := binary.LittleEndian.Uint64(r.RequestCtx)
		n.trace.file.add(event{Ev: "readServe", ID: number, Applied: n.applied})
		n.pending.complete(number, store.Result{})
		return true
	})
	n.trace.file.flush()
}

// isConfirmed reports whether a read has had an answer of the library, or needs none any more.
func (n *node) isConfirmed(request []byte) bool {
	isSame := func(r raft.ReadState) bool { return slices.Equal(r.RequestCtx, request) }
	return slices.ContainsFunc(n.reads, isSame) || !n.pending.has(binary.LittleEndian.Uint64(request))
}

// snapshotHeader is the size of what precedes the store's content in a snapshot: the index of the members, and the
// hash of the log. With demoteByRemoval the returning member follows.
const snapshotHeader = 16

// hashIn returns the hash of the log up to a snapshot.
func hashIn(s snapshot) uint64 {
	if raft.IsEmptySnap(s) || len(dataOf(s)) < snapshotHeader {
		return 0
	}
	return binary.LittleEndian.Uint64(dataOf(s)[8:])
}

// restore replaces the state by a snapshot.
func (n *node) restore(s snapshot) error {
	if err := n.storage.ApplySnapshot(s); err != nil {
		return err
	}
	n.applied, n.snapshot = snapshotIndex(s), snapshotIndex(s)
	data := dataOf(s)
	if len(data) < snapshotHeader {
		return errors.New("the snapshot has no data")
	}
	content := data[snapshotHeader:]
	if n.habits.demoteByRemoval && len(content) >= 8 {
		n.returning = binary.LittleEndian.Uint64(content)
		content = content[8:]
	}
	n.setMembers(binary.LittleEndian.Uint64(data), membersOf(s))
	return n.store.Restore(content)
}

func (n *node) applyAll(committed []entry) error {
	for _, e := range committed {
		if err := n.apply(e); err != nil {
			return fmt.Errorf("apply entry %d: %w", indexOf(e), err)
		}
	}
	return nil
}

// apply applies a committed entry. A command begins with the number of the pending request.
func (n *node) apply(e entry) error {
	var changed *conf
	switch {
	case isCommand(e):
		number, command := binary.LittleEndian.Uint64(e.Data), e.Data[8:]
		n.pending.complete(number, n.store.Apply(indexOf(e), command))
	case isMembership(e):
		if err := n.applyChange(e); err != nil {
			return err
		}
		if n.membersAt == indexOf(e) {
			changed = confOf(n.members)
		}
	}
	n.applied = indexOf(e)
	n.trace.applied(e, changed)
	return nil
}

// compact takes a snapshot and drops the entries before it. Some stay in memory for followers that are only
// slightly behind. It waits for the asynchronous writes, because one of them could follow the snapshot in the log with
// an older commit index, or have a newer snapshot from the leader.
func (n *node) compact(ctx context.Context) error {
	if err := n.awaitWrites(ctx); err != nil {
		return err
	}
	if n.applied == n.snapshot {
		return nil
	}
	data, err := n.store.Snapshot()
	if err != nil {
		return err
	}
	header := binary.LittleEndian.AppendUint64(nil, n.membersAt)
	header = binary.LittleEndian.AppendUint64(header, n.trace.hash(n.applied))
	keep := n.snapshotEvery / 5
	if n.habits.demoteByRemoval {
		header = binary.LittleEndian.AppendUint64(header, n.returning)
		if n.membersAt > n.snapshot { // so that the member learns from a snapshot that it has returned
			keep = 0
		}
	}
	data = append(header, data...)
	taken, err := n.storage.CreateSnapshot(n.applied, n.members, data)
	if err != nil {
		return err
	}
	last, err := n.storage.LastIndex()
	if err != nil {
		return err
	}
	var after []entry
	if last > n.applied {
		if after, err = n.storage.Entries(n.applied+1, last+1, 1<<62); err != nil {
			return err
		}
	}
	if err := n.log.compact(persistent(n.state, after, taken)); err != nil {
		return fmt.Errorf("compact the log: %w", err)
	}
	n.snapshot = n.applied
	if pause := n.habits.SnapshotPause(); pause > 0 {
		n.nextSnapshot = time.Now().Add(pause)
	}
	n.trace.compacted(taken)
	n.trace.file.flush()
	log.Printf("compacted the log up to index %d", n.snapshot)
	if n.applied > keep {
		if err := n.storage.Compact(n.applied - keep); err != nil && !errors.Is(err, raft.ErrCompacted) {
			return err
		}
	}
	return nil
}

// Do reads with a ReadIndex request, and writes through the log. On a follower the library forwards both to
// the leader.
func (n *node) Do(ctx context.Context, c store.Command, encoded []byte) (store.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	if c.Op == "get" {
		return n.read(ctx, c.Key)
	}
	return n.await(ctx, func(number []byte) error { return n.raft.propose(ctx, append(number, encoded...)) })
}

// await proposes an entry that has the number of a pending request, and waits until the entry is applied.
func (n *node) await(ctx context.Context, propose func(number []byte) error) (store.Result, error) {
	if n.leader.Load() == 0 {
		return store.Result{}, store.NotDone("no leader is known")
	}
	number, answer := n.pending.add()
	defer n.pending.remove(number)
	err := propose(binary.LittleEndian.AppendUint64(nil, number))
	if errors.Is(err, raft.ErrProposalDropped) {
		return store.Result{}, store.NotDone(err.Error()) // dropped before it was in any log
	}
	if err != nil {
		return store.Result{}, err
	}
	select {
	case result, ok := <-answer:
		if !ok {
			return store.Result{}, errors.New("the leader changed: the command may or may not be executed")
		}
		return result, nil
	case <-ctx.Done():
		return store.Result{}, ctx.Err()
	}
}

// read has no effects, so it may retry, and its errors are definite. A retry abandons the previous request, so a fixed
// timeout would let no read succeed on links with a longer round trip. The timeout therefore doubles when it expires.
func (n *node) read(ctx context.Context, key string) (store.Result, error) {
	wait := readRetry
	for {
		number, answer := n.pending.add()
		err := n.raft.call(ctx, func(raw library) error {
			n.trace.file.add(event{Ev: "readStart", ID: number})
			raw.ReadIndex(binary.LittleEndian.AppendUint64(nil, number))
			return nil
		}, never)
		if err != nil {
			n.pending.remove(number)
			return store.Result{}, store.NotDone("read: " + err.Error())
		}
		if n.habits.repeatReads {
			go n.repeatRead(ctx, number)
		}
		again := time.NewTimer(wait)
		select {
		case _, ok := <-answer:
			if ok {
				return n.store.Get(key), nil
			}
		case <-again.C:
			wait *= 2
		case <-ctx.Done():
		}
		again.Stop()
		n.pending.remove(number)
		if ctx.Err() != nil {
			return store.Result{}, store.NotDone("read: no quorum answered: " + ctx.Err().Error())
		}
	}
}

// repeatRead sends the request of a read again as it was, as etcd does, if the read still waits after a while.
func (n *node) repeatRead(ctx context.Context, number uint64) {
	select {
	case <-time.After(rand.N(readRetry / 2)):
	case <-ctx.Done():
		return
	}
	_ = n.raft.call(ctx, func(raw library) error { // it fails only if the read has ended
		raw.ReadIndex(binary.LittleEndian.AppendUint64(nil, number))
		return nil
	}, never)
}

// Status returns what the library reports.
func (n *node) Status() store.Status {
	var status raft.BasicStatus
	var last, snapshot uint64
	ctx, cancel := context.WithTimeout(context.Background(), answerLimit)
	defer cancel()
	err := n.raft.call(ctx, func(raw library) error {
		status = raw.BasicStatus()
		last, snapshot = n.trace.last(), n.snapshot
		return nil
	}, never)
	if err != nil {
		return store.Status{}
	}
	hard := valuesOf(status.HardState)
	s := store.Status{
		Leads: status.RaftState == raft.StateLeader, Term: hard.term, Last: last, Commit: hard.commit, Snapshot: snapshot,
	}
	if status.Lead != 0 {
		s.Leader = strconv.FormatUint(status.Lead, 10)
	}
	return s
}

// pendingRequests are the clients that wait for a result, by request number.
type pendingRequests struct {
	mu      sync.Mutex
	waiting map[uint64]chan store.Result // each receives one result, and is closed if the leader changes
}

func (a *pendingRequests) add() (uint64, <-chan store.Result) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.waiting == nil {
		a.waiting = make(map[uint64]chan store.Result)
	}
	number := rand.Uint64() // unique across nodes and restarts
	a.waiting[number] = make(chan store.Result, 1)
	return number, a.waiting[number]
}

func (a *pendingRequests) complete(number uint64, result store.Result) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if waiting, ok := a.waiting[number]; ok {
		waiting <- result
		delete(a.waiting, number)
	}
}

func (a *pendingRequests) has(number uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.waiting[number] != nil
}

func (a *pendingRequests) remove(number uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.waiting, number)
}

// leaderChanged wakes all clients: requests to the old leader may be lost.
func (a *pendingRequests) leaderChanged() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, waiting := range a.waiting {
		close(waiting)
	}
	clear(a.waiting)
}
