package limits

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/procstat"
)

// readStat returns the status of a process that runs. A process that has ended does not exist.
func readStat(pid int) (procstat.Stat, error) {
	s, err := procstat.Read(pid)
	if err == nil && s.Ended() {
		return procstat.Stat{}, fmt.Errorf("pid %d has ended: %w", pid, os.ErrNotExist)
	}
	return s, err
}

// lifeOf returns the identity of a process that runs.
func lifeOf(pid int) (Life, error) {
	s, err := readStat(pid)
	return Life{Pid: pid, Start: s.Start}, err
}

// runs reports whether it is still that process that has the pid.
func (l Life) runs() bool {
	now, err := lifeOf(l.Pid)
	return err == nil && now == l
}

// family returns a process and all that belong to it: its process group, its session if it
// leads one, and what descends from any of these.
func family(leader Life) ([]Life, error) {
	if !leader.runs() {
		return nil, nil
	}
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, err
	}
	all := make(map[int]procstat.Stat)
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil {
			if s, err := readStat(pid); err == nil {
				all[pid] = s
			}
		}
	}
	look := func(pid int) (procstat.Stat, error) {
		if s, known := all[pid]; known {
			return s, nil
		}
		return procstat.Stat{}, os.ErrNotExist
	}
	members := []Life{leader}
	for pid, s := range all {
		if pid != leader.Pid && belongs(pid, leader.Pid, look) {
			members = append(members, Life{Pid: pid, Start: s.Start})
		}
	}
	return members, nil
}

const maxAncestors = 1000

// belongs reports whether a process is one of a program: it or an ancestor is the program's first
// process, or is in its process group or session.
func belongs(pid, leader int, look func(pid int) (procstat.Stat, error)) bool {
	for range maxAncestors {
		s, err := look(pid)
		if err != nil {
			return false
		}
		if pid == leader || s.Group == leader || s.Session == leader {
			return true
		}
		pid = s.Parent
	}
	return false
}

// Belongs reports whether a thread, by its id, is one of the program whose first process is leader:
// of that, of its process group or session, or of what descends from any of these.
func Belongs(thread, leader int) bool {
	_, err := os.Stat(fmt.Sprintf("/proc/%d/task/%d", leader, thread))
	return err == nil || belongs(thread, leader, readStat)
}

const meterLook = time.Second // after which a meter looks for new processes, which takes reading all of /proc

// meter adds up the CPU time of all processes of a program.
type meter struct {
	leader Life
	group  bool // only of those in its process group
	looked time.Time
	each   map[Life]time.Duration // as it was read last
	sum    time.Duration
}

func newMeter(leader Life, group bool) *meter {
	return &meter{leader: leader, group: group, each: make(map[Life]time.Duration)}
}

// read returns what the program has used in its life. It fails where its first process has ended.
func (m *meter) read() (time.Duration, error) {
	if now := time.Now(); now.Sub(m.looked) > meterLook {
		members, err := family(m.leader)
		if err != nil {
			return 0, err
		}
		for _, member := range members {
			if s, err := readStat(member.Pid); err == nil && (!m.group || s.Group == m.leader.Pid) {
				m.each[member] += 0 // a new one begins at nothing
			}
		}
		m.looked = now
	}
	for life, before := range m.each {
		now, err := cpuTime(life.Pid)
		switch {
		case err != nil && life == m.leader:
			return 0, err
		case err != nil || now < before: // it has ended
			delete(m.each, life)
		default:
			m.each[life] = now
			m.sum += now - before
		}
	}
	return m.sum, nil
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

// status returns a line of /proc/PID/status, or nothing.
func status(pid int, key string) string {
	text, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/status")
	for line := range strings.Lines(string(text)) {
		if value, found := strings.CutPrefix(line, key+":"); found {
			return strings.TrimSpace(value)
		}
	}
	return ""
}
