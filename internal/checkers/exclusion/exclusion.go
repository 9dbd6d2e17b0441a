// Package exclusion checks that a lock has one owner at a time, also if it has leases or can be acquired again.
// It also checks the fencing tokens of a lock.
package exclusion

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/models"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// Locks is a history of locks whose answers may name their clients, as those of Hazelcast do. Such an answer is a list
// with the name as its only element. A client keeps its locks when it continues as another process.
type Locks struct {
	operations []histories.Operation
	// clients has the name of the client of each operation, by its invocation: that in its answer, or else in the last
	// answer of its process, or in the first one.
	clients map[int]string
	crashed map[int]int // by process: the invocation of its indeterminate operation
	// mayBeStolen reports whether a client can have stolen a lock between two times. It may be nil.
	mayBeStolen func(lock string, from, to time.Duration) bool
	premise     checkers.Premise
}

// anyClient stands for the client of a process that has had no answer with a name.
const anyClient = ""

// LocksOf returns the locks of a history.
func LocksOf(events []histories.Event) *Locks {
	l := &Locks{operations: histories.Operations(events), clients: make(map[int]string), crashed: make(map[int]int)}
	names := make(map[int]string) // by process
	for i := range slices.Backward(l.operations) {
		if name := clientNamedBy(&l.operations[i]); name != anyClient {
			names[l.operations[i].Process] = name
		}
	}
	for i := range l.operations {
		op := &l.operations[i]
		if name := cmp.Or(clientNamedBy(op), names[op.Process]); name != anyClient {
			names[op.Process] = name
			l.clients[op.Invoked] = name
		}
		if op.Type == histories.Info {
			l.crashed[op.Process] = op.Invoked
		}
	}
	return l
}

// OfRun returns the locks of one of Capsize's own runs, in which the argument of an operation may be its owner.
// premise is what the length of a lease depends on, and mayBeStolen reports whether a client can have stolen a lock
// between two times.
func OfRun(
	events []histories.Event, premise checkers.Premise, mayBeStolen func(lock string, from, to time.Duration) bool,
) *Locks {
	l := &Locks{clients: make(map[int]string), premise: premise, mayBeStolen: mayBeStolen}
	for _, op := range histories.Operations(events) {
		if op.F == declared.Try && op.Output.Equal(histories.Int(histories.Word(declared.Free))) {
			l.clients[op.Invoked] = fmt.Sprint("a try of process ", op.Process, " at ", checkers.Clock(op.Call))
			l.operations = append(l.operations, op)
		}
		if !slices.Contains([]string{"acquire", "renew", "release"}, op.F) {
			continue
		}
		if owner, isNamed := op.Input.Int(); isNamed {
			l.clients[op.Invoked] = fmt.Sprint("owner ", owner)
		}
		if op.F == "release" { // the owner gives the lock up whatever the answer is, and never asks again
			op.Type = histories.OK
		}
		l.operations = append(l.operations, op)
	}
	return l
}

func clientNamedBy(op *histories.Operation) string {
	names, _ := op.Output.Ints()
	if len(names) != 1 || op.Output.Equal(op.Input) {
		return anyClient
	}
	return "client " + histories.Int(names[0]).String()
}

// ownerOf returns for whom an operation acquires or releases a lock. In a history without names that is its process.
func (l *Locks) ownerOf(op *histories.Operation) string {
	if len(l.clients) == 0 {
		return fmt.Sprintf("process %d", op.Process)
	}
	return l.clients[op.Invoked]
}

// nameOf is like ownerOf, but for people.
func (l *Locks) nameOf(op *histories.Operation) string {
	return cmp.Or(l.ownerOf(op), fmt.Sprintf("process %d", op.Process))
}

// mayShareOwner reports whether an operation and a later one may be of one client. Without names that is also so if the
// first process has been replaced.
func (l *Locks) mayShareOwner(a, b *histories.Operation) bool {
	if len(l.clients) > 0 {
		return l.ownerOf(a) == l.ownerOf(b) || l.ownerOf(a) == anyClient || l.ownerOf(b) == anyClient
	}
	crash, hasCrashed := l.crashed[a.Process]
	return a.Process == b.Process || hasCrashed && crash < b.Invoked && b.Process > a.Process
}

// FencingChecker returns the checker of the tokens, which a grant need not have.
func (l *Locks) FencingChecker() checkers.Checker {
	return &Fencing{Optional: true, MayShareOwner: l.mayShareOwner}
}

// holding is a lock with one of its owners.
type holding struct{ lock, owner string }

// Reentry describes the first grant of a lock to its owner with the same token, or returns nothing. Without names and
// tokens, such a grant looks like one of a lock that was lost.
func (l *Locks) Reentry() string {
	tokens := make(map[holding]int64)
	for i := range l.operations {
		op := &l.operations[i]
		h := holding{op.Key, l.ownerOf(op)}
		token, holds := tokens[h]
		identified := len(l.clients) > 0 || token > 0
		switch {
		case op.Type != histories.OK:
		case op.F == "release":
			delete(tokens, h)
		case holds && identified && token == op.Revision:
			return fmt.Sprintf("%s acquires a lock that it holds already (event %d)", h.owner, op.Returned)
		default:
			tokens[h] = op.Revision
		}
	}
	return ""
}

// OwnerCheckers returns the checker that only its owner releases a lock, if the history names the clients.
func (l *Locks) OwnerCheckers() []checkers.Checker {
	if len(l.clients) == 0 {
		return nil
	}
	return []checkers.Checker{lockOwners{l}}
}

// lockOwners finds a client that releases a lock more often than it can have acquired it.
type lockOwners struct{ *Locks }

// Name is "lock-owners".
func (lockOwners) Name() string { return "lock-owners" }

// Check counts a grant from its invocation on, and a release from its completion on.
func (l lockOwners) Check(_ context.Context, run *checkers.Run) checkers.Result {
	const checked = "grants and releases"
	found := checkers.NewFindings(run, checked)
	byEvent := make(map[int]*histories.Operation)
	for i := range l.operations {
		switch op := &l.operations[i]; {
		case op.F == "acquire" && op.Type != histories.Fail:
			byEvent[op.Invoked] = op
		case op.F == "release" && op.Type == histories.OK && l.ownerOf(op) != anyClient:
			byEvent[op.Returned] = op
		}
	}
	found.Count(checked, len(byEvent))
	grants := make(map[holding]int)
	for i := range run.History {
		op := byEvent[run.History[i].Index]
		if op == nil {
			continue
		}
		own, unnamed := holding{op.Key, l.ownerOf(op)}, holding{op.Key, anyClient}
		switch {
		case op.F == "acquire":
			grants[own]++
		case grants[own] > 0:
			grants[own]--
		case grants[unnamed] > 0:
			grants[unnamed]--
		default:
			found.Add("wrong owner", []histories.Operation{*op}, "%s (process %d) released a lock that it did not hold",
				own.owner, op.Process)
		}
	}
	return found.Result()
}

// ReentrantCheckers returns the checkers of a lock that its owner may acquire again, with the same fencing token, and
// must then release as often.
func (l *Locks) ReentrantCheckers(limits checkers.Limits) []checkers.Checker {
	step := func(s reentrantLock, op histories.Operation) (bool, reentrantLock) {
		next, possible := s.step(&op, l.ownerOf(&op))
		if !possible || op.Refused {
			return op.Type != histories.OK, s
		}
		return true, next
	}
	describe := func(op histories.Operation) string { return fmt.Sprintf("%s by %s (%s)", op.F, l.nameOf(&op), op.Type) }
	model := models.Of(reentrantLock{}, step, describe, reentrantLock.String)
	return append(l.OwnerCheckers(), &linearizability.Checker{Model: model, Optional: true, Limits: limits})
}

// reentrantLock is the state of such a lock.
type reentrantLock struct {
	owner    string
	depth    int   // 0: it is free
	token    int64 // the highest one so far
	ownToken bool  // it is that of the present owner
}

func (s reentrantLock) String() string {
	switch {
	case s.depth == 0:
		return "free"
	case s.owner == anyClient:
		return fmt.Sprintf("held at depth %d", s.depth)
	}
	return fmt.Sprintf("held by %s at depth %d", s.owner, s.depth)
}

func (s reentrantLock) step(op *histories.Operation, client string) (next reentrantLock, possible bool) {
	switch {
	case s.owner == anyClient:
		s.owner = client
	case client != anyClient && client != s.owner:
		return s, false
	}
	if op.F == "release" {
		s.depth--
		if s.depth == 0 {
			return reentrantLock{token: s.token}, true
		}
		return s, s.depth > 0
	}
	s.depth++
	if op.Revision == 0 {
		return s, true
	}
	if s.ownToken {
		return s, op.Revision == s.token
	}
	return reentrantLock{owner: s.owner, depth: s.depth, token: op.Revision, ownToken: true}, op.Revision > s.token
}
