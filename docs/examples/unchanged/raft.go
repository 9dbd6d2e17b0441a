package main

import (
	"log"
	"math/rand"
	"net"
	"net/rpc"
	"slices"
	"sync"
	"time"
)

const (
	heartbeat = 100 * time.Millisecond
	timeout   = 400 * time.Millisecond
	nobody    = -1
)

// Entry writes a key, or reads it if Value is empty.
type Entry struct {
	Term       int
	Key, Value string
}

// The state of figure 2 of the Raft paper. mu guards it.
var (
	mu       sync.Mutex
	peers    []string
	term     int
	vote     = nobody
	entries  = []Entry{{}} // the first has the index 1
	leads    bool
	heard    = time.Now()
	applied  int
	values   = make(map[string]string)
	matched  []int // of a leader, by node
	appended = sync.NewCond(&mu)
	waiting  = make(map[int]chan string) // by index
	clients  sync.Map                    // idle connections, by node
)

// Message asks for a vote, or carries entries. Index and LogTerm are those of the last entry before them.
type Message struct {
	Term, From, Index, LogTerm, Commit int
	Entries                            []Entry
}

// Reply is the answer to a message.
type Reply struct {
	Term int
	OK   bool
}

// Raft has the methods that other nodes call.
type Raft struct{}

// Vote is the RequestVote of the paper.
func (Raft) Vote(m Message, reply *Reply) error {
	mu.Lock()
	defer mu.Unlock()
	observe(m.Term)
	last := len(entries) - 1
	current := m.LogTerm > entries[last].Term || m.LogTerm == entries[last].Term && m.Index >= last
	*reply = Reply{term, m.Term == term && current && (vote == nobody || vote == m.From)}
	if reply.OK {
		vote = m.From
		heard = time.Now()
		persist(len(entries))
	}
	return nil
}

// Append is the AppendEntries of the paper.
func (Raft) Append(m Message, reply *Reply) error {
	mu.Lock()
	defer mu.Unlock()
	observe(m.Term)
	if m.Term == term {
		heard = time.Now()
	}
	*reply = Reply{term, m.Term == term && m.Index < len(entries) && entries[m.Index].Term == m.LogTerm}
	if !reply.OK {
		return nil
	}
	for i, e := range m.Entries {
		if at := m.Index + 1 + i; at == len(entries) || entries[at].Term != e.Term {
			entries = append(entries[:at], m.Entries[i:]...)
			persist(at)
			break
		}
	}
	apply(min(m.Commit, m.Index+len(m.Entries)))
	return nil
}

// observe follows a higher term.
func observe(other int) {
	if other <= term {
		return
	}
	term = other
	vote = nobody
	leads = false
	persist(len(entries))
	for _, result := range waiting {
		close(result)
	}
	clear(waiting)
}

func apply(commit int) {
	for applied < commit {
		applied++
		e := entries[applied]
		if e.Value != "" {
			values[e.Key] = e.Value
		}
		if result := waiting[applied]; result != nil {
			result <- values[e.Key]
			delete(waiting, applied)
		}
	}
}

// propose returns the channel for the result of an entry, or nil if this node does not lead.
func propose(e Entry) chan string {
	mu.Lock()
	defer mu.Unlock()
	if !leads {
		return nil
	}
	result := make(chan string, 1)
	waiting[len(entries)] = result
	add(e)
	return result
}

func add(e Entry) {
	e.Term = term
	entries = append(entries, e)
	persist(len(entries) - 1)
	match(*self, len(entries)-1)
	appended.Broadcast()
}

// match commits what a majority has.
func match(node, index int) {
	matched[node] = index
	sorted := slices.Clone(matched)
	slices.Sort(sorted)
	if commit := sorted[(len(sorted)-1)/2]; entries[commit].Term == term {
		apply(commit)
	}
}

// watchLeader begins an election when no leader was heard, and wakes a leader for its heartbeats.
func watchLeader() {
	for {
		time.Sleep(heartbeat/2 + time.Duration(rand.Int63n(int64(heartbeat))))
		mu.Lock()
		if !leads && time.Since(heard) > timeout+time.Duration(rand.Int63n(int64(timeout))) {
			campaign()
		}
		appended.Broadcast()
		mu.Unlock()
	}
}

func campaign() {
	term++
	vote = *self
	heard = time.Now()
	persist(len(entries))
	m := Message{Term: term, From: *self, Index: len(entries) - 1, LogTerm: entries[len(entries)-1].Term}
	votes := 0
	for node := range peers {
		go func() {
			mu.Lock()
			defer mu.Unlock()
			if node != *self && !call(node, "Raft.Vote", m).OK || term != m.Term {
				return
			}
			votes++
			if votes == len(peers)/2+1 {
				lead()
			}
		}()
	}
}

func lead() {
	log.Printf("leader of term %d", term)
	leads = true
	matched = make([]int, len(peers))
	for node := range peers {
		if node != *self {
			go replicate(node, term, len(entries))
		}
	}
	add(Entry{})
}

// replicate sends entries to a node for as long as the term lasts.
func replicate(node, led, next int) {
	const batch = 500
	mu.Lock()
	defer mu.Unlock()
	for term == led {
		missing := slices.Clone(entries[next:min(len(entries), next+batch)])
		m := Message{led, *self, next - 1, entries[next-1].Term, applied, missing}
		reply := call(node, "Raft.Append", m)
		switch {
		case term != led:
			return
		case reply.OK:
			next += len(m.Entries)
			match(node, next-1)
		case reply.Term == led:
			next = max(1, next-batch)
		}
		if next == len(entries) || reply.Term == 0 {
			appended.Wait()
		}
	}
}

// call sends a message without the lock. The reply is empty if there is none in time.
func call(node int, method string, m Message) (reply Reply) {
	mu.Unlock()
	defer func() { mu.Lock(); observe(reply.Term) }()
	idle, found := clients.LoadAndDelete(node)
	if !found {
		conn, err := net.DialTimeout("tcp", peers[node], 3*timeout)
		if err != nil {
			return Reply{}
		}
		idle = rpc.NewClient(conn)
	}
	client := idle.(*rpc.Client)
	limit := time.AfterFunc(3*timeout, func() { _ = client.Close() }) // the call fails then
	err := client.Call(method, m, &reply)
	if inTime := limit.Stop(); err != nil || !inTime {
		_ = client.Close() // it may be closed already
		return Reply{}
	}
	if _, surplus := clients.LoadOrStore(node, client); surplus {
		_ = client.Close() // nothing is lost with it
	}
	return reply
}
