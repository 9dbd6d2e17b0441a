// Package raft is a Raft with snapshots in the layout that the course had until 2024. It has one remote procedure for
// all messages.
package raft

import (
	"bytes"
	"encoding/gob"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"6.5840/labrpc"
)

// ApplyMsg is a committed command or a snapshot.
type ApplyMsg struct {
	CommandValid bool
	Command      any
	CommandIndex int

	SnapshotValid               bool
	Snapshot                    []byte
	SnapshotTerm, SnapshotIndex int
}

type entry struct {
	Term    int
	Command any
}

// state is what is persisted. Log[0] stands for the entries up to Base, which the snapshot has.
type state struct {
	Term, Vote, Base int
	Log              []entry
}

// Raft is one peer.
type Raft struct {
	peers     []*labrpc.ClientEnd
	me        int
	persister *Persister

	mu sync.Mutex
	state
	snapshot    []byte
	commit      int
	votes       int
	next, match []int // nil unless it leads
	timeout     time.Time
	changed     chan struct{} // has a value if commit may have grown
}

const tick = 100 * time.Millisecond

// Make starts a peer.
func Make(peers []*labrpc.ClientEnd, me int, persister *Persister, applyCh chan ApplyMsg) *Raft {
	rf := &Raft{peers: peers, me: me, persister: persister, changed: make(chan struct{}, 1)}
	if gob.NewDecoder(bytes.NewReader(persister.ReadRaftState())).Decode(&rf.state) != nil {
		rf.state = state{Vote: -1, Log: []entry{{}}}
	}
	rf.snapshot = persister.ReadSnapshot()
	rf.commit = rf.Base
	rf.postpone()
	go rf.run()
	go rf.deliver(applyCh, rf.Base)
	return rf
}

// GetState returns the term, and whether this peer leads it.
func (rf *Raft) GetState() (int, bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	return rf.Term, rf.next != nil
}

// Start appends a command if this peer leads.
func (rf *Raft) Start(command any) (index, term int, isLeader bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if rf.next != nil {
		rf.Log = append(rf.Log, entry{rf.Term, command})
		rf.save()
		rf.broadcast()
	}
	return rf.end(), rf.Term, rf.next != nil
}

// Snapshot replaces the entries up to an index.
func (rf *Raft) Snapshot(index int, snapshot []byte) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if index > rf.Base {
		rf.cut(index, rf.termAt(index), snapshot)
		rf.save()
	}
}

func (rf *Raft) end() int { return rf.Base + len(rf.Log) - 1 }

// termAt returns -1 for an index outside of the log.
func (rf *Raft) termAt(index int) int {
	if index < rf.Base || index > rf.end() {
		return -1
	}
	return rf.Log[index-rf.Base].Term
}

func (rf *Raft) cut(index, term int, snapshot []byte) {
	kept := []entry{{Term: term}}
	if rf.termAt(index) == term {
		kept = append(kept, rf.Log[index-rf.Base+1:]...)
	}
	rf.Log = kept
	rf.Base = index
	rf.snapshot = snapshot
}

func (rf *Raft) save() {
	var encoded bytes.Buffer
	if err := gob.NewEncoder(&encoded).Encode(rf.state); err != nil {
		panic(err)
	}
	rf.persister.Save(encoded.Bytes(), rf.snapshot)
}

func (rf *Raft) postpone() { rf.timeout = time.Now().Add(4*tick + rand.N(4*tick)) }

func (rf *Raft) commitUpTo(index int) {
	rf.commit = max(rf.commit, index)
	select {
	case rf.changed <- struct{}{}:
	default:
	}
}

func (rf *Raft) deliver(applyCh chan<- ApplyMsg, applied int) {
	for {
		var m ApplyMsg
		rf.mu.Lock()
		if applied < rf.Base {
			applied = rf.Base
			m = ApplyMsg{SnapshotValid: true, Snapshot: rf.snapshot, SnapshotIndex: applied, SnapshotTerm: rf.Log[0].Term}
		} else if applied < rf.commit {
			applied++
			m = ApplyMsg{CommandValid: true, Command: rf.Log[applied-rf.Base].Command, CommandIndex: applied}
		}
		rf.mu.Unlock()
		if m.SnapshotValid || m.CommandValid {
			applyCh <- m
		} else {
			<-rf.changed
		}
	}
}

func (rf *Raft) run() {
	for {
		time.Sleep(tick/2 + rand.N(tick/2))
		rf.mu.Lock()
		if rf.next != nil {
			rf.postpone()
			rf.broadcast()
		} else if time.Now().After(rf.timeout) {
			rf.Term++
			rf.Vote = rf.me
			rf.votes = 1
			rf.save()
			rf.postpone()
			rf.broadcast()
		}
		rf.mu.Unlock()
	}
}

// Request asks for a vote, or appends entries after a position, up to which it may have a snapshot.
type Request struct {
	Term, From, Index, IndexTerm, Commit int
	ForVote                              bool
	Snapshot                             []byte
	Entries                              []entry
}

// Reply answers a request. After a refusal the leader continues behind Commit.
type Reply struct {
	Term, Commit int
	OK           bool
}

// broadcast sends the requests of a leader, or else those of a candidate.
func (rf *Raft) broadcast() {
	for peer := range rf.peers {
		r := &Request{Term: rf.Term, From: rf.me, Index: rf.end(), Commit: rf.commit, ForVote: rf.next == nil}
		if !r.ForVote {
			r.Index = max(rf.next[peer]-1, rf.Base)
			r.Entries = slices.Clone(rf.Log[r.Index-rf.Base+1:])
			if rf.next[peer] <= rf.Base {
				r.Snapshot = rf.snapshot
			}
		}
		r.IndexTerm = rf.termAt(r.Index)
		if peer != rf.me {
			go rf.ask(peer, r)
		}
	}
}

func (rf *Raft) follow(term int) {
	if term > rf.Term {
		rf.Term = term
		rf.Vote = -1
		rf.next = nil
		rf.save()
	}
}

// Step is the remote procedure.
func (rf *Raft) Step(r *Request, reply *Reply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.follow(r.Term)
	switch {
	case r.Term < rf.Term:
	case r.ForVote:
		reply.OK = rf.grant(r)
	default:
		reply.OK = rf.accept(r)
	}
	rf.save()
	reply.Term = rf.Term
	reply.Commit = rf.commit
}

func (rf *Raft) grant(r *Request) bool {
	isBehind := slices.Compare([]int{r.IndexTerm, r.Index}, []int{rf.termAt(rf.end()), rf.end()}) < 0
	if isBehind || rf.Vote >= 0 && rf.Vote != r.From {
		return false
	}
	rf.Vote = r.From
	rf.postpone()
	return true
}

func (rf *Raft) accept(r *Request) bool {
	rf.postpone()
	if r.Snapshot != nil && r.Index > rf.commit {
		rf.cut(r.Index, r.IndexTerm, r.Snapshot)
	}
	if rf.termAt(r.Index) != r.IndexTerm {
		return false
	}
	for i, e := range r.Entries {
		if index := r.Index + 1 + i; rf.termAt(index) != e.Term {
			rf.Log = append(rf.Log[:index-rf.Base], e)
		}
	}
	rf.commitUpTo(min(r.Commit, r.Index+len(r.Entries)))
	return true
}

func (rf *Raft) ask(peer int, r *Request) {
	var reply Reply
	if !rf.peers[peer].Call("Raft.Step", r, &reply) {
		return
	}
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.follow(reply.Term)
	switch {
	case r.Term != rf.Term:
	case r.ForVote && reply.OK:
		rf.countVote()
	case reply.OK:
		rf.matches(peer, r.Index+len(r.Entries))
	case !r.ForVote:
		rf.next[peer] = max(rf.match[peer], min(reply.Commit, rf.end())) + 1
	}
}

// countVote is called only for a reply, so a single node never elects itself, as in many labs.
func (rf *Raft) countVote() {
	rf.votes++
	if rf.votes != len(rf.peers)/2+1 {
		return
	}
	rf.match = make([]int, len(rf.peers))
	rf.next = make([]int, len(rf.peers))
	for peer := range rf.next {
		rf.next[peer] = rf.end() + 1
	}
	rf.broadcast()
}

func (rf *Raft) matches(peer, index int) {
	rf.match[peer] = max(rf.match[peer], index)
	rf.match[rf.me] = rf.end()
	rf.next[peer] = rf.match[peer] + 1
	sorted := slices.Clone(rf.match)
	slices.Sort(sorted)
	if agreed := sorted[(len(sorted)-1)/2]; rf.termAt(agreed) == rf.Term {
		rf.commitUpTo(agreed)
	}
}
