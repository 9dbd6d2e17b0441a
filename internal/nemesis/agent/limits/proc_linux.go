package limits

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/procstat"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

// lifeOf returns the identity of a process that runs.
func lifeOf(pid int) (tree.Process, error) {
	p, err := tree.Find(pid)
	if err == nil && !p.Runs() {
		err = fmt.Errorf("pid %d has ended: %w", pid, os.ErrNotExist)
	}
	return p, err
}

const maxAncestors = 1000

// Belongs reports whether a thread, by its id, is one of the program whose first process is leader:
// of that, of its process group or session, or of what descends from any of these.
func Belongs(thread, leader int) bool {
	if _, err := os.Stat(fmt.Sprintf("/proc/%d/task/%d", leader, thread)); err == nil {
		return true
	}
	for range maxAncestors {
		s, err := procstat.Read(thread)
		if err != nil {
			return false
		}
		if s.Parent == leader || s.Group == leader || s.Session == leader {
			return true
		}
		thread = s.Parent
	}
	return false
}

const meterLook = 100 * time.Millisecond // after which a meter looks for new processes

// meter adds up the CPU time of all processes of a program.
type meter struct {
	leader tree.Process
	looked time.Time
	each   map[tree.Process]time.Duration // as it was read last
	sum    time.Duration
}

func newMeter(leader tree.Process) *meter {
	return &meter{leader: leader, each: make(map[tree.Process]time.Duration)}
}

// read returns what the program has used in its life.
func (m *meter) read() time.Duration {
	if now := time.Now(); now.Sub(m.looked) > meterLook {
		for _, member := range m.leader.Members() {
			m.each[member] += 0 // a new one begins at nothing
		}
		m.looked = now
	}
	for life, before := range m.each {
		if now, err := cpuTime(life.Pid); err != nil || now < before { // it has ended
			delete(m.each, life)
		} else {
			m.each[life] = now
			m.sum += now - before
		}
	}
	return m.sum
}

// cpuTime returns the CPU time that a process has used, by its CPU clock, whose id the kernel
// derives from the pid (clock_getcpuclockid(3)).
func cpuTime(pid int) (time.Duration, error) {
	const scheduled = 2 // CPUCLOCK_SCHED
	var now unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|scheduled), &now); err != nil {
		return 0, fmt.Errorf("CPU clock of pid %d: %w", pid, err)
	}
	return time.Duration(now.Nano()), nil
}
