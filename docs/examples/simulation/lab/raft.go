// Package raft is a small Raft in the style of a university lab, with a key-value store on top. It has no snapshots.
// adapter_test.go connects it to Capsize, and raft_test.go tests it against each rule of Raft.
package raft

import (
	"bytes"
	"encoding/gob"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

const (
	heartbeat = 100 * time.Millisecond
	patience  = 500 * time.Millisecond // the shortest election timeout
)

// ClientEnd calls the methods of a peer, and reports whether a reply has arrived.
type ClientEnd interface {
	Call(method string, args, reply any) bool
}

// Persister keeps state over restarts.
type Persister interface {
	Save(state, snapshot []byte)
	ReadRaftState() []byte
}

// Entry is an entry of the log.
type Entry struct {
	Term    int
	Command any
}

// ApplyMsg is a committed command.
type ApplyMsg struct {
	Command      any
	CommandIndex int
}

// durable is the state that must be saved before any reply. The log begins with an empty entry.
type durable struct {
	Term, VotedFor int
	Log            []Entry
}

const nobody = -1

// Raft is one peer.
type Raft struct {
	peers     []ClientEnd
	me        int
	persister Persister

	mu sync.Mutex
	durable
	leads       bool
	deadline    time.Time // of the election timeout
	commit      int
	committed   *sync.Cond
	next, match []int // by peer, of a leader
}

// Make starts a peer, which sends each committed command to applyCh.
func Make(peers []ClientEnd, me int, persister Persister, applyCh chan<- ApplyMsg) *Raft {
	rf := &Raft{peers: peers, me: me, persister: persister}
	rf.committed = sync.NewCond(&rf.mu)
	if state := persister.ReadRaftState(); len(state) == 0 {
		rf.durable = durable{VotedFor: nobody, Log: []Entry{{}}}
	} else if err := gob.NewDecoder(bytes.NewReader(state)).Decode(&rf.durable); err != nil {
		panic(err)
	}
	rf.resetTimeout()
	go rf.tick()
	go rf.apply(applyCh)
	return rf
}

// GetState returns the current term, and whether this peer believes that it leads.
func (rf *Raft) GetState() (term int, isLeader bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	return rf.Term, rf.leads
}

// LastIndex returns the index of the last entry of the log.
func (rf *Raft) LastIndex() int {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	return rf.last()
}

// Start appends a command if this peer leads. The command may never be committed.
func (rf *Raft) Start(command any) (isLeader bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if rf.leads {
		rf.Log = append(rf.Log, Entry{rf.Term, command})
		rf.persist()
		rf.match[rf.me] = rf.last()
		rf.advanceCommit()
		rf.replicate()
	}
	return rf.leads
}

func (rf *Raft) last() int { return len(rf.Log) - 1 }

func (rf *Raft) persist() {
	var state bytes.Buffer
	if err := gob.NewEncoder(&state).Encode(rf.durable); err != nil {
		panic(err)
	}
	rf.persister.Save(state.Bytes(), nil)
}

func (rf *Raft) resetTimeout() { rf.deadline = time.Now().Add(patience + rand.N(patience)) }

// observe follows a later term.
func (rf *Raft) observe(term int) {
	if term <= rf.Term {
		return
	}
	if rf.leads {
		rf.resetTimeout()
	}
	rf.Term, rf.VotedFor, rf.leads = term, nobody, false
	rf.persist()
}

func (rf *Raft) tick() {
	for {
		time.Sleep(heartbeat/2 + rand.N(heartbeat/2))
		rf.mu.Lock()
		if rf.leads {
			rf.replicate()
		} else if time.Now().After(rf.deadline) {
			rf.campaign()
		}
		rf.mu.Unlock()
	}
}

func (rf *Raft) apply(applyCh chan<- ApplyMsg) {
	for index := 1; ; index++ {
		rf.mu.Lock()
		for rf.commit < index {
			rf.committed.Wait()
		}
		command := rf.Log[index].Command
		rf.mu.Unlock()
		applyCh <- ApplyMsg{command, index}
	}
}

// RequestVoteArgs is the request of a candidate.
type RequestVoteArgs struct{ Term, Candidate, LastIndex, LastTerm int }

// RequestVoteReply is the answer to it.
type RequestVoteReply struct {
	Term    int
	Granted bool
}

// RequestVote grants one vote in a term, to a candidate whose log is at least as recent.
func (rf *Raft) RequestVote(args *RequestVoteArgs, reply *RequestVoteReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.observe(args.Term)
	lastTerm := rf.Log[rf.last()].Term
	isRecent := args.LastTerm > lastTerm || args.LastTerm == lastTerm && args.LastIndex >= rf.last()
	reply.Term = rf.Term
	reply.Granted = args.Term == rf.Term && isRecent && (rf.VotedFor == nobody || rf.VotedFor == args.Candidate)
	if reply.Granted {
		rf.VotedFor = args.Candidate
		rf.persist()
		rf.resetTimeout()
	}
}

func (rf *Raft) campaign() {
	rf.Term++
	rf.VotedFor = rf.me
	rf.persist()
	rf.resetTimeout()
	args := &RequestVoteArgs{rf.Term, rf.me, rf.last(), rf.Log[rf.last()].Term}
	votes := 0
	count := func() {
		votes++
		if votes == len(rf.peers)/2+1 {
			rf.lead()
		}
	}
	count()
	for peer := range rf.peers {
		if peer == rf.me {
			continue
		}
		go func() {
			var reply RequestVoteReply
			if !rf.peers[peer].Call("Raft.RequestVote", args, &reply) {
				return
			}
			rf.mu.Lock()
			defer rf.mu.Unlock()
			rf.observe(reply.Term)
			if reply.Granted && rf.Term == args.Term {
				count()
			}
		}()
	}
}

func (rf *Raft) lead() {
	rf.leads = true
	rf.next = slices.Repeat([]int{len(rf.Log)}, len(rf.peers))
	rf.match = make([]int, len(rf.peers))
	rf.replicate()
}

// AppendEntriesArgs is the request of a leader.
type AppendEntriesArgs struct {
	Term, PrevIndex, PrevTerm, Commit int
	Entries                           []Entry
}

// AppendEntriesReply is the answer to it. After a refusal, the leader continues at the index Next.
type AppendEntriesReply struct {
	Term, Next int
	Success    bool
}

// AppendEntries adds entries behind one that the logs have in common.
func (rf *Raft) AppendEntries(args *AppendEntriesArgs, reply *AppendEntriesReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.observe(args.Term)
	reply.Term = rf.Term
	if args.Term < rf.Term {
		return
	}
	rf.resetTimeout()
	if args.PrevIndex > rf.last() || rf.Log[args.PrevIndex].Term != args.PrevTerm {
		reply.Next = rf.commit + 1
		return
	}
	for i, entry := range args.Entries { // a late request must not remove entries that agree with it
		if index := args.PrevIndex + 1 + i; index > rf.last() || rf.Log[index].Term != entry.Term {
			rf.Log = append(rf.Log[:index], args.Entries[i:]...)
			rf.persist()
			break
		}
	}
	rf.commit = max(rf.commit, min(args.Commit, args.PrevIndex+len(args.Entries)))
	rf.committed.Signal()
	reply.Success = true
}

func (rf *Raft) replicate() {
	for peer, next := range rf.next {
		if peer != rf.me {
			entries := slices.Clone(rf.Log[next:])
			go rf.send(peer, &AppendEntriesArgs{rf.Term, next - 1, rf.Log[next-1].Term, rf.commit, entries})
		}
	}
}

func (rf *Raft) send(peer int, args *AppendEntriesArgs) {
	var reply AppendEntriesReply
	if !rf.peers[peer].Call("Raft.AppendEntries", args, &reply) {
		return
	}
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.observe(reply.Term)
	switch {
	case rf.Term != args.Term:
	case reply.Success:
		rf.match[peer] = max(rf.match[peer], args.PrevIndex+len(args.Entries))
		rf.next[peer] = rf.match[peer] + 1
		rf.advanceCommit()
	default:
		rf.next[peer] = min(max(reply.Next, rf.match[peer]+1), len(rf.Log))
	}
}

// advanceCommit counts replicas only for entries of the current term (figure 8 of the Raft paper).
func (rf *Raft) advanceCommit() {
	onMajority := slices.Sorted(slices.Values(rf.match))[(len(rf.peers)-1)/2]
	if onMajority > rf.commit && rf.Log[onMajority].Term == rf.Term {
		rf.commit = onMajority
		rf.committed.Signal()
	}
}
