package main

import (
	"context"
	"flag"
	"net/http"
	"time"

	"github.com/capsize-raft/capsize/systems/library/store"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

// habits are the ways in which production programs differ in their use of this library.
type habits struct {
	store.Habits
	transition      string // a key of transitions
	demoteByRemoval bool
	tightLimits     bool
	raftNode        bool
	repeatReads     bool
	streams         bool
	separateSyncs   bool
	messageFault    store.MessageFault
}

func (h *habits) flags() {
	h.Flags()
	h.messageFault.Flag(faultyTypes)
	store.ChoiceFlag(&h.transition, "joint", "auto: only several changes are joint; otherwise all are, and are left "+
		"by the library (implicit), by the node (explicit), or by the node after two seconds (lasting)",
		"auto", "implicit", "explicit", "lasting")
	flag.BoolVar(&h.demoteByRemoval, "demote-by-removal", false, "remove a voter, and let it return as a learner")
	flag.BoolVar(&h.tightLimits, "tight-limits", false, "limit the entries in flight, uncommitted and being applied")
	flag.BoolVar(&h.raftNode, "raft-node", false, "use raft.Node, and step messages between Ready and Advance")
	flag.BoolVar(&h.repeatReads, "repeat-reads", false, "repeat the request of a slow read with the same context")
	flag.BoolVar(&h.separateSyncs, "separate-syncs", false, "sync the entries of a Ready first, and then its hard state")
	flag.BoolVar(&h.streams, "streams", false, "exchange messages over plain TCP connections instead of HTTP")
}

// configure changes the settings of a member.
func (h *habits) configure(settings *raft.Config) {
	settings.PreVote = h.HasPreVote(settings.ID)
	settings.ElectionTick = h.ElectionTicks(settings.ID)
	if h.tightLimits {
		settings.MaxInflightMsgs = 4
		settings.MaxInflightBytes = settings.MaxSizePerMsg // the least that the library accepts
		settings.MaxCommittedSizePerReady = 512
		settings.MaxUncommittedEntriesSize = 2048
	}
}

// persist makes a write of the library durable. The library's README allows a program to write the entries before the
// hard state, so that a crash can leave them with an older term and an older commit index.
func (n *node) persist(state hardState, entries []entry, s snapshot) error {
	if n.habits.separateSyncs && len(entries) > 0 && raft.IsEmptySnap(s) {
		var unchanged hardState
		if err := n.log.save(persistent(unchanged, entries, s)); err != nil {
			return err
		}
		entries = nil
	}
	return n.log.save(persistent(state, entries, s))
}

// backlog has the committed entries that wait while the state machine stalls. The library continues meanwhile only
// with AsyncStorageWrites, so a node with a backlog always has that, even if it waits for its disk.
type backlog struct {
	waiting []message        // for the library's apply thread
	resume  <-chan time.Time // nil: the state machine does not stall
	began   time.Time
}

// holdBack reports whether a message for the apply thread has to wait.
func (n *node) holdBack(m message) bool {
	b := &n.backlog
	if b.resume == nil {
		stall := n.habits.Stalls.Next()
		if stall == 0 {
			return false
		}
		b.resume = time.After(stall)
		b.began = time.Now()
	}
	b.waiting = append(b.waiting, m)
	return true
}

// shortenStall ends the stall of a leader when it has lasted long enough.
func (n *node) shortenStall() {
	b := &n.backlog
	if b.resume != nil && n.leader.Load() == n.id && time.Since(b.began) > n.habits.Stalls.OnLeader() {
		b.resume = time.After(0)
	}
}

// applyBacklog ends a stall, and returns when no entry waits.
func (n *node) applyBacklog(ctx context.Context) error {
	for len(n.backlog.waiting) > 0 {
		waiting := n.backlog.waiting
		n.backlog = backlog{}
		for _, m := range waiting {
			if err := n.applyAll(m.Entries); err != nil {
				return err
			}
			if _, err := n.deliver(ctx, m.Responses); err != nil { // they are local, so none is lost
				return err
			}
		}
		n.serveReads(nil)
		if err := n.handleAll(ctx); err != nil {
			return err
		}
	}
	return nil
}

// prepareStop transfers the leadership, and finishes the requests of clients. The node stops in any case, so it ignores
// errors.
func (n *node) prepareStop(clients *http.Server) {
	transfer, cancel := context.WithTimeout(context.Background(), store.StopLimit)
	defer cancel()
	_ = n.raft.call(transfer, n.transferToBest, never)
	_ = poll(transfer, func() bool { return n.leader.Load() != n.id })
	requests, cancel := context.WithTimeout(context.Background(), store.StopLimit)
	defer cancel()
	_ = clients.Shutdown(requests)
}

// transferToBest lets a leader transfer its leadership to the voter with the longest log.
func (n *node) transferToBest(raw library) error {
	var best, match uint64
	raw.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if id != n.id && !p.IsLearner && p.Match > match {
			best = id
			match = p.Match
		}
	})
	if best != 0 && raw.BasicStatus().RaftState == raft.StateLeader {
		raw.TransferLeader(best)
	}
	return nil
}

// poll waits until a condition holds or ctx ends.
func poll(ctx context.Context, holds func() bool) error {
	for !holds() {
		select {
		case <-time.After(tick / 10):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
