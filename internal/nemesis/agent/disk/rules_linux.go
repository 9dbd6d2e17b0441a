package disk

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/limits"
)

// dyingEvery is how often a waiting caller that was interrupted is looked at.
const dyingEvery = 50 * time.Millisecond

// rules are the active rules, with their counts.
type rules struct {
	healthy atomic.Bool  // no rule and no trip: the way past the lock
	program atomic.Int64 // whose operations rules are about; 0 is everybody's

	mu      sync.Mutex
	seed    uint64
	random  *rand.Rand
	active  faultspec.RuleSet
	changed chan struct{} // closed when the setting is replaced
	trip    *Trip
	tripped bool
	fsyncs  int64 // since the trip was set
	bytes   int64
	writes  int64
	notify  func() // called once at the trip, not under the lock
}

func newRules(notify func()) *rules {
	r := &rules{notify: notify}
	r.replace(Setting{})
	return r
}

// replace replaces the setting. Rules that stay the same, and a trip, keep their counts and the operations that wait
// for them.
func (r *rules) replace(s Setting) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := r.active
	r.active = before.Replace(s.Rules)
	// Rules that stay keep their random source. If it began anew with each setting, only its first numbers would be
	// used.
	if len(before) == 0 || s.Seed != r.seed {
		r.seed, r.random = s.Seed, rand.New(rand.NewPCG(s.Seed, 0x6469736b))
	}
	if s.Trip == nil || r.trip == nil || *s.Trip != *r.trip {
		r.trip, r.tripped, r.fsyncs, r.bytes, r.writes = s.Trip, false, 0, 0, 0
	}
	if r.changed != nil {
		close(r.changed)
	}
	r.changed = make(chan struct{})
	r.program.Store(int64(s.Program))
	r.healthy.Store(len(r.active) == 0 && r.trip == nil)
}

// concerns reports whether an operation is one of the program whose disk fails. Writes of the kernel
// itself, which have no caller, save pages that a program has mapped and changed: they are taken for
// its.
func (r *rules) concerns(ctx context.Context, o faultspec.DiskOperation) bool {
	program := int(r.program.Load())
	caller, known := fuse.FromContext(ctx)
	switch {
	case program == 0 || !known:
		return true
	case caller.Pid == 0:
		return o.On == faultspec.OnWrite
	default:
		return limits.Belongs(int(caller.Pid), program)
	}
}

// meet decides once what happens to an operation, and waits as long as that takes. It returns EINTR if the caller is
// being killed.
func (r *rules) meet(ctx context.Context, o faultspec.DiskOperation) faultspec.DiskVerdict {
	if r.healthy.Load() || !r.concerns(ctx, o) {
		return faultspec.DiskVerdict{}
	}
	for r.trips(o) {
		if !r.wait(ctx, nil, func() bool { return r.tripped }) {
			return faultspec.DiskVerdict{Errno: syscall.EINTR}
		}
	}
	v := r.judge(o)
	if len(v.Stalls) > 0 && !r.wait(ctx, nil, func() bool { return r.active.HasAny(v.Stalls) }) {
		return faultspec.DiskVerdict{Errno: syscall.EINTR}
	}
	if v.Delay > 0 {
		timer := time.NewTimer(v.Delay)
		defer timer.Stop()
		if !r.wait(ctx, timer.C, func() bool { return r.active.HasAny(v.Slows) }) {
			return faultspec.DiskVerdict{Errno: syscall.EINTR}
		}
	}
	return v
}

// trips reports whether the disk stops an operation.
func (r *rules) trips(o faultspec.DiskOperation) bool {
	r.mu.Lock()
	if r.trip == nil || o.On == faultspec.OnRead {
		r.mu.Unlock()
		return false
	}
	before := r.tripped
	if !before {
		if o.On == faultspec.OnFsync {
			r.fsyncs++
		}
		if o.On == faultspec.OnWrite {
			r.writes++
		}
		if o.On == faultspec.OnWrite && o.Data {
			r.bytes += o.Size
		}
		reachedFsyncs := r.trip.Fsyncs > 0 && r.fsyncs >= r.trip.Fsyncs
		reachedBytes := r.trip.Bytes > 0 && r.bytes >= r.trip.Bytes
		reachedWrites := r.trip.Writes > 0 && r.writes >= r.trip.Writes
		r.tripped = reachedFsyncs || reachedBytes || reachedWrites
	}
	after := r.tripped
	r.mu.Unlock()
	if after && !before {
		r.notify()
	}
	return after
}

// wait waits while held returns true, at most until a time. held is called under the lock. wait returns false if the
// caller is being killed. Other signals interrupt the call too, but must not end it: Go programs get SIGURG all the
// time, and no disk returns EINTR.
func (r *rules) wait(ctx context.Context, until <-chan time.Time, held func() bool) bool {
	interrupted := ctx.Done()
	var look <-chan time.Time
	for {
		r.mu.Lock()
		changed, on := r.changed, held()
		r.mu.Unlock()
		if !on {
			return true
		}
		select {
		case <-until:
			return true
		case <-changed:
			continue
		case <-interrupted:
			interrupted = nil // the kernel reports only the first signal
			look = time.Tick(dyingEvery)
		case <-look:
		}
		if dying(ctx) {
			return false
		}
	}
}

// dying reports whether the thread that waits for an operation is being killed, or has ended.
func dying(ctx context.Context) bool {
	caller, ok := fuse.FromContext(ctx)
	if !ok || caller.Pid == 0 { // it is in another world of processes
		return true
	}
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", caller.Pid))
	return err != nil || killPending(status)
}

// killPending reads /proc/PID/status (proc_pid_status(5)): a kill hangs over the thread, or
// over its process.
func killPending(status []byte) bool {
	for _, name := range []string{"SigPnd", "ShdPnd"} {
		pending, err := strconv.ParseUint(files.Field(status, name, ":"), 16, 64)
		if err == nil && pending&(1<<(syscall.SIGKILL-1)) != 0 {
			return true
		}
	}
	return false
}

func (r *rules) judge(o faultspec.DiskOperation) faultspec.DiskVerdict {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.active.Judge(o, time.Now(), r.random)
}

// missed takes back that a rule has spoilt data: the operation failed for another reason.
func (r *rules) missed(v faultspec.DiskVerdict) {
	if v.Corrupter == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	v.Corrupter.Fired--
}

// count adds what was met to the stats.
func (r *rules) count(s *Stats) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s.Tripped = r.tripped
	s.Rules = map[string]RuleStats{}
	for _, a := range r.active {
		s.Rules[a.ID] = RuleStats{Matched: a.Matched, Fired: a.Fired, Path: a.Path}
	}
}
