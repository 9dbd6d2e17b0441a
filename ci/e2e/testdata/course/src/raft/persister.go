package raft

import "sync/atomic"

// Persister keeps the state of a Raft and its snapshot in memory.
type Persister struct{ saved atomic.Value }

// Save replaces both at once.
func (p *Persister) Save(state, snapshot []byte) { p.saved.Store([2][]byte{state, snapshot}) }

// ReadRaftState returns the saved state.
func (p *Persister) ReadRaftState() []byte { return p.read()[0] }

// ReadSnapshot returns the saved snapshot.
func (p *Persister) ReadSnapshot() []byte { return p.read()[1] }

func (p *Persister) read() [2][]byte {
	saved, _ := p.saved.Load().([2][]byte) // nothing was saved yet
	return saved
}
