package limits

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

const (
	dutyTick    = 2 * time.Millisecond
	stopTimeout = time.Second
	// dutyBurst is how much CPU time an idle program can save up, and how much a stopped one must have before it is
	// resumed.
	dutyBurst = 50 * time.Millisecond
)

// duty limits the CPU time of a program without any privilege: what has used up its share
// is stopped until it has a share again. One that is idle is never stopped.
type duty struct {
	leader tree.Process
	end    chan struct{}
	work   sync.WaitGroup

	mu      sync.Mutex // guards what is below; held while a signal is sent
	cores   float64
	held    bool // someone else decides whether the process runs
	stopped bool
	since   time.Time // it is stopped
	stops   uint64
	total   time.Duration // for which it was stopped before
}

func newDuty(leader tree.Process, cores float64, held bool) *duty {
	d := &duty{leader: leader, cores: cores, held: held, end: make(chan struct{})}
	d.work.Go(d.run)
	return d
}

// run runs until close, or until the process has ended.
func (d *duty) run() {
	ticks := time.Tick(dutyTick)
	meter := newMeter(d.leader)
	credit := dutyBurst // steer cuts it to what the limit allows
	used := meter.read()
	for at := time.Now(); d.leader.Runs(); {
		select {
		case <-d.end:
			return
		case <-ticks:
		}
		now, usedBefore := time.Now(), used
		used = meter.read()
		credit = d.steer(credit-(used-usedBefore), now.Sub(at))
		at = now
	}
}

// steer adds CPU time to a program's balance, stops the program when nothing is left, and resumes it when there is
// enough.
func (d *duty) steer(credit, passed time.Duration) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	burst := time.Duration(d.cores * float64(dutyBurst))
	credit = min(burst, credit+time.Duration(d.cores*float64(passed)))
	switch {
	case d.held || !d.leader.Runs():
	case !d.stopped && credit <= 0:
		_ = stop(d.leader) // the limiter has checked that its processes can be reached
		d.stopped, d.since = true, time.Now()
		d.stops++
	case d.stopped && credit >= burst/2:
		_ = resume(d.leader) // likewise
		d.stopped = false
		d.total += time.Since(d.since)
	}
	return credit
}

// allow changes how much the program may use.
func (d *duty) allow(cores float64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.cores = cores
}

// look adds what the duty has done to what was seen.
func (d *duty) look(seen *Seen) {
	d.mu.Lock()
	defer d.mu.Unlock()
	seen.Throttled += d.stops
	seen.HeldBack += d.total
	if d.stopped && !d.held {
		seen.HeldBack += time.Since(d.since)
	}
}

// hold stops acting on the process: the caller stops and resumes it now.
func (d *duty) hold() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stopped && !d.held {
		d.total += time.Since(d.since)
	}
	d.held = true
}

// unhold takes the process for running.
func (d *duty) unhold() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.held, d.stopped = false, false
}

// close ends the limit, and resumes the process unless it is held.
func (d *duty) close() error {
	close(d.end)
	d.work.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.stopped || d.held {
		return nil
	}
	return resume(d.leader)
}

// stop stops a program. If that has several processes, it waits for each parent, which must not see its child stop.
func stop(leader tree.Process) error {
	if members := leader.Members(); len(members) == 1 {
		return signalAll(members, unix.SIGSTOP)
	}
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	_, err := leader.Pause(ctx)
	return err
}

// resume resumes a program, children first, so that no parent sees a stopped child.
func resume(leader tree.Process) error {
	members := leader.Members()
	slices.Reverse(members)
	return signalAll(members, unix.SIGCONT)
}

func signalAll(members []tree.Process, signal unix.Signal) (err error) {
	for _, member := range members {
		err = errors.Join(err, member.Signal(signal))
	}
	return err
}
