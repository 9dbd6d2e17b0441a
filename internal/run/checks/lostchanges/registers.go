package lostchanges

import (
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
	"github.com/capsize-raft/capsize/workloads/register"
)

// Registers remembers what the operations in the history have shown of each register. It is safe for concurrent use.
type Registers struct {
	mu sync.Mutex
	// byNumber is nil in a run without pairs.
	byNumber map[pairs.Number]*state
}

// state is what is known of one register.
type state struct {
	number                   pairs.Number
	isAcknowledged, isDenied bool
	reads                    int
	// existsSince is the index of the first event that proves the value, or 0. lastMiss is the index at which the latest
	// read without the value began.
	existsSince, lastMiss int
	// lastShown is the time at which a read has last returned the value, or 0.
	lastShown time.Duration
	// missedAtEnd is the time at which a final read has first missed the value, or 0.
	missedAtEnd time.Duration
	// firstMiss is the index at which a read has first returned without the value although it had to exist, or 0.
	// hasReappeared is true if a read that began after that has shown it.
	firstMiss     int
	hasReappeared bool
}

func (s state) mustExist() bool     { return s.existsSince > 0 && !s.isDenied }
func (s state) isMissedAtEnd() bool { return s.missedAtEnd > 0 }
func (s state) wasStale() bool      { return s.mustExist() && s.lastMiss > s.existsSince }

func (r *Registers) begin() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.byNumber = make(map[pairs.Number]*state)
}

// Observe is called with each operation when it has completed.
func (r *Registers) Observe(op histories.Operation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byNumber == nil {
		return
	}
	n, isRegister := pairs.NumberOf(op.Key)
	if !isRegister {
		return
	}
	if r.byNumber[n] == nil {
		r.byNumber[n] = &state{number: n}
	}
	r.byNumber[n].observe(&op)
}

func (s *state) observe(op *histories.Operation) {
	exists := false
	switch {
	case op.F == register.Write:
		s.isAcknowledged = op.Type == histories.OK
		s.isDenied = op.Type == histories.Fail
		exists = s.isAcknowledged
	case op.F != register.Read:
	case op.Type == histories.OK && op.Output.IsNil():
		s.lastMiss = max(s.lastMiss, op.Invoked)
		if op.Final && !s.isMissedAtEnd() {
			s.missedAtEnd = op.Return
		}
		if s.firstMiss == 0 && s.wasStale() {
			s.firstMiss = op.Returned
		}
	case op.Output.Equal(histories.Int(s.number.Value())):
		s.lastShown = max(s.lastShown, op.Return)
		s.hasReappeared = s.hasReappeared || s.firstMiss > 0 && op.Invoked > s.firstMiss
		exists = true
	}
	if op.F == register.Read {
		s.reads++
	}
	if exists && (s.existsSince == 0 || op.Returned < s.existsSince) {
		s.existsSince = op.Returned
	}
}

// of returns the state of a register, which is empty if the history has no operation on it.
func (r *Registers) of(n pairs.Number) state {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.byNumber[n]; s != nil {
		return *s
	}
	return state{number: n}
}

func (r *Registers) acknowledged() (count int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.byNumber {
		if s.isAcknowledged {
			count++
		}
	}
	return count
}
