// Package locks is the workload of locks with fencing tokens. Clients acquire a lock, read and write the
// register that it protects, and release the lock. After a random number of refusals, a client steals
// the lock, as it would from an owner that seems to have crashed.
//
// Mutual exclusion is not checked by the responses of the lock service, but by its effect: each write
// under a lock is recorded as a compare-and-swap from the value that the owner had read, although the
// store compares nothing. If two clients own the lock at the same time, both swap from the same value,
// and the register is not linearizable. The store must reject a late write of an old owner because of
// its token.
package locks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/bits"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/exclusion"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// The operations. The key of the first three is a lock, that of the others the protected register.
const (
	Acquire = "acquire" // refused if another client owns the lock; the revision is the fencing token
	Steal   = "steal"   // acquires the lock from its owner
	Release = "release"
	Read    = register.Read
	Write   = register.Write // under the lock, if the register was empty
	CAS     = register.CAS   // under the lock: [old value, new value]
)

// Options configure the workload. Zero fields get the defaults.
type Options struct {
	Locks int // default 3
	// Patience is the highest number of consecutive refusals after which a client steals the lock; default 40.
	Patience int
}

// Workload is the lock workload.
type Workload struct{ options Options }

var _ workloads.Workload = (*Workload)(nil)

// New returns the workload, or an error that names the invalid option.
func New(o Options) (*Workload, error) {
	o.Locks = cmp.Or(o.Locks, 3)
	o.Patience = cmp.Or(o.Patience, 40)
	if o.Locks < 1 || o.Patience < 1 {
		return nil, fmt.Errorf("lock workload: %d locks, stolen after %d refusals: want at least 1 of each",
			o.Locks, o.Patience)
	}
	return &Workload{o}, nil
}

// Name is "lock".
func (w *Workload) Name() string { return "lock" }

// Locks is the interface of the workload's clients. A client stores the tokens of its locks.
type Locks interface {
	// Acquire acquires a lock. It returns a [histories.Refusal] if another client owns the lock.
	Acquire(ctx context.Context, lock string) (histories.Reply, error)
	// Steal acquires a lock from any owner.
	Steal(ctx context.Context, lock string) (histories.Reply, error)
	// Release releases a lock that the client has acquired or stolen.
	Release(ctx context.Context, lock string) (histories.Reply, error)
	// PutUnder writes a key if the client's token for the lock is still the newest one.
	PutUnder(ctx context.Context, lock, key string, value int64) (histories.Reply, error)
	Get(ctx context.Context, key string) (histories.Reply, error)
}

// Fits checks that a client implements [Locks].
func (w *Workload) Fits(client any) error {
	if _, ok := client.(Locks); !ok {
		return errors.New("the lock workload needs locks with fencing tokens, which the system's client does not support")
	}
	return nil
}

const (
	lockPrefix     = "lock-"
	registerPrefix = "locked-"
)

// lockOf returns the lock that protects a register.
func lockOf(register string) string { return lockPrefix + strings.TrimPrefix(register, registerPrefix) }

func protected(key string) bool { return strings.HasPrefix(key, registerPrefix) }

// Perform performs one operation once.
func (w *Workload) Perform(ctx context.Context, client any, op workloads.Op) (histories.Reply, error) {
	locks, ok := client.(Locks)
	if !ok {
		return histories.Reply{}, histories.InHarness(w.Fits(client))
	}
	single, isSingle := op.Value.Int()
	pair, _ := op.Value.Ints()
	switch {
	case op.F == Acquire:
		return locks.Acquire(ctx, op.Key)
	case op.F == Steal:
		return locks.Steal(ctx, op.Key)
	case op.F == Release:
		return locks.Release(ctx, op.Key)
	case op.F == Read:
		return locks.Get(ctx, op.Key)
	case op.F == Write && isSingle:
		return locks.PutUnder(ctx, lockOf(op.Key), op.Key, single)
	case op.F == CAS && len(pair) == 2:
		return locks.PutUnder(ctx, lockOf(op.Key), op.Key, pair[1])
	}
	return histories.Reply{}, histories.InHarness(fmt.Errorf("%s %s %s: not an operation of the lock workload",
		op.F, op.Key, op.Value))
}

// Checkers returns the checkers for the linearizability of the registers and for the fencing tokens.
func (w *Workload) Checkers(limits checkers.Limits) []checkers.Checker {
	return []checkers.Checker{
		&linearizability.Checker{Object: linearizability.Register, Keys: protected, Limits: limits},
		&exclusion.Fencing{},
	}
}

// NewGenerator returns the generator of a run.
func (w *Workload) NewGenerator(seed uint64, threads int) workloads.Generator {
	return &generator{
		options: w.options, dice: rolling.NewDice(seed, threads), threads: make(map[int]*threadState),
		doing: make(map[int]int), last: make([]int64, w.options.Locks),
	}
}

type generator struct {
	options Options
	dice    rolling.Dice
	threads map[int]*threadState // by thread
	doing   map[int]int          // process to thread
	last    []int64              // the newest value of each register
}

// threadState is a thread's lock and its next operation on it.
type threadState struct {
	lock     int
	next     string
	seen     histories.Value
	patience int           // refusals until the thread steals the lock
	until    time.Duration // the earliest time of the next operation
}

// retryInterval is the time between two attempts to acquire a lock.
const retryInterval = 5 * time.Millisecond

// Next returns the thread's next step in the sequence acquire, read, write, release.
func (g *generator) Next(now workloads.Moment) workloads.Step {
	s := g.threads[now.Thread]
	if s == nil {
		dice := g.dice[now.Thread]
		// Only an early theft meets an owner that still writes.
		patience := max(1, g.options.Patience>>dice.IntN(bits.Len(uint(g.options.Patience))))
		s = &threadState{lock: dice.IntN(g.options.Locks), next: Acquire, patience: patience}
		g.threads[now.Thread] = s
	}
	if s.until > now.Now {
		return workloads.Sleep(s.until)
	}
	g.doing[now.Process] = now.Thread
	s.until = now.Now + retryInterval
	op := workloads.Op{F: s.next, Key: fmt.Sprint(lockPrefix, s.lock)}
	if s.next == Read || s.next == Write {
		op.Key = fmt.Sprint(registerPrefix, s.lock)
		s.until = 0
	}
	if s.next == Write {
		g.last[s.lock]++
		op.Value = histories.Int(g.last[s.lock])
		if seen, known := s.seen.Int(); known {
			op.F, op.Value = CAS, histories.Ints(seen, g.last[s.lock])
		}
	}
	return workloads.Perform(op)
}

// Completed advances the thread. After any failure, it starts again with another lock; other clients
// steal its old lock, like that of a crashed client.
func (g *generator) Completed(op histories.Operation) {
	thread, ours := g.doing[op.Process]
	if !ours {
		return
	}
	delete(g.doing, op.Process)
	s := g.threads[thread]
	switch {
	case op.Type == histories.OK && (op.F == Acquire || op.F == Steal):
		s.next, s.until = Read, 0
	case op.Type == histories.OK && op.F == Read:
		s.next, s.seen = Write, op.Output
	case op.Type == histories.OK && (op.F == Write || op.F == CAS):
		s.next = Release
	case op.F == Acquire && op.Refused:
		if s.patience--; s.patience == 0 {
			s.next = Steal
		}
	default:
		delete(g.threads, thread)
	}
}

// Final returns reads of the registers.
func (g *generator) Final() []workloads.Op {
	var ops []workloads.Op
	for lock := range g.options.Locks {
		ops = append(ops, workloads.Op{F: Read, Key: fmt.Sprint(registerPrefix, lock), Final: true})
	}
	return ops
}

// MutexCheckers returns the checkers for an imported history of a lock without fencing tokens, such as
// that of Jepsen's mutex tests: no two processes may own the lock at the same time. The workloads here
// always use fencing tokens, since a client cannot know whether it still owns a lock.
func MutexCheckers(limits checkers.Limits) []checkers.Checker {
	return []checkers.Checker{&linearizability.Checker{Object: linearizability.Mutex, Limits: limits}}
}
