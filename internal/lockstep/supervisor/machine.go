//go:build linux && amd64

package supervisor

import (
	"encoding/binary"
	"io"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// This file answers the calls that would reveal the real machine or its random numbers.

// randomize fills memory of a thread with bytes from the seed, and returns their number.
func (s *supervisor) randomize(t *thread, address, size uint64) int64 {
	const maxBytes = 32 << 20 // as in getrandom(2)
	size = min(size, maxBytes)
	data := make([]byte, 0, size+8)
	for uint64(len(data)) < size {
		data = binary.LittleEndian.AppendUint64(data, s.entropy.Uint64())
	}
	if !t.Write(address, data[:size]) {
		return -int64(unix.EFAULT)
	}
	return int64(size)
}

// describeMachine shows a machine with one processor, because runtimes spin while they wait if there are more.
func (s *supervisor) describeMachine(t *thread) bool {
	const tick = int64(10 * time.Millisecond)
	switch t.Call() {
	case unix.SYS_GETRANDOM:
		return t.answer(s.randomize(t, t.Arg(0), t.Arg(1)))
	case unix.SYS_GETCPU:
		t.Store(t.Arg(0), uint32(0))
		t.Store(t.Arg(1), uint32(0))
	case unix.SYS_SCHED_GETAFFINITY, unix.SYS_SCHED_SETAFFINITY:
		return s.useAffinity(t)
	case unix.SYS_GETRUSAGE:
		var used int64
		switch int32(t.Arg(0)) {
		case unix.RUSAGE_SELF:
			used = t.process.usedTime
		case unix.RUSAGE_THREAD:
			used = t.processorTime
		case unix.RUSAGE_CHILDREN:
			used = t.process.childrenTime
		default:
			return t.fail(unix.EINVAL)
		}
		t.Store(t.Arg(1), unix.Rusage{Utime: unix.NsecToTimeval(used), Maxrss: tracee.ResidentMemory >> 10})
	case unix.SYS_TIMES:
		t.Store(t.Arg(0), unix.Tms{Utime: t.process.usedTime / tick, Cutime: t.process.childrenTime / tick})
		return t.answer(s.now / tick)
	case unix.SYS_SYSINFO:
		t.Store(t.Arg(0), unix.Sysinfo_t{
			Uptime: s.now / int64(time.Second), Totalram: tracee.MachineMemory, Freeram: tracee.MachineMemory / 2, Unit: 1,
		})
	}
	return t.answer(0)
}

// useAffinity lets a program choose any processors, because its configuration may name those of the real machine.
func (s *supervisor) useAffinity(t *thread) bool {
	const wordSize = 8
	id, size := int(int32(t.Arg(0))), uint32(t.Arg(1))
	if id != 0 && s.findThread(id) == nil {
		return t.fail(unix.ESRCH)
	}
	if t.Call() == unix.SYS_SCHED_GETAFFINITY {
		if size == 0 || size%wordSize != 0 {
			return t.fail(unix.EINVAL)
		}
		t.Store(t.Arg(2), uint64(1))
		return t.answer(wordSize)
	}
	var chosen [1]unix.CPUSet
	text := tracee.Bytes(chosen[:])
	t.Read(t.Arg(2), text[:min(int(size), len(text))])
	if chosen[0].Count() == 0 {
		return t.fail(unix.EINVAL)
	}
	return t.answer(0)
}

// readMachineFile answers a read of /dev/urandom or of a file in /proc, and reports whether it has done so. own is a
// copy of the descriptor, with which it shares its position.
func (s *supervisor) readMachineFile(t *thread, name string, own int) bool {
	isRandom := name == "/dev/urandom" || name == "/dev/random"
	if !isRandom && !strings.HasPrefix(name, "/proc/") {
		return false
	}
	address, size := t.Arg(1), t.Arg(2)
	if t.Call() == unix.SYS_READV { // a short read fills only the first buffer that has room
		parts := t.Load[[2][2]uint64](address)
		if parts[0][1] == 0 && size > 1 {
			parts[0] = parts[1]
		}
		address, size = parts[0][0], parts[0][1]
	}
	if isRandom {
		return t.answer(s.randomize(t, address, size))
	}
	p := t.process
	position, _ := unix.Seek(own, 0, io.SeekCurrent) // a file that has none is read from its start
	if position == 0 || p.lastRead.name != name {
		text, isRewritten := s.machine().Text(name, &fileReader{fd: own})
		if !isRewritten {
			return false
		}
		p.lastRead = machineFile{name, text}
	}
	text := p.lastRead.text[min(int64(len(p.lastRead.text)), max(position, 0)):]
	text = text[:min(uint64(len(text)), size)]
	_, _ = unix.Seek(own, position+int64(len(text)), io.SeekStart)
	t.Write(address, []byte(text))
	return t.answer(int64(len(text)))
}

// fileReader reads a file from its start, without changing the position of its descriptor.
type fileReader struct {
	fd     int
	offset int64
}

func (r *fileReader) Read(buffer []byte) (int, error) {
	n, err := unix.Pread(r.fd, buffer, r.offset)
	if err != nil || n == 0 {
		return 0, io.EOF
	}
	r.offset += int64(n)
	return n, nil
}

// readLink handles readlink and readlinkat, whose results in /proc may have the number of an inode.
func (s *supervisor) readLink(t *thread) bool {
	directory, first := int32(unix.AT_FDCWD), 0
	if t.Call() == unix.SYS_READLINKAT {
		directory, first = int32(t.Arg(0)), 1
	}
	if name := t.loadPath(directory, t.Arg(first)); !strings.HasPrefix(name, "/proc/") {
		return s.useFile(t, name)
	}
	if !s.finishCall(t) {
		return false
	}
	target := make([]byte, max(t.Result(), 0))
	t.Read(t.Arg(first+1), target)
	if shown := s.machine().Link(string(target)); shown != string(target) {
		t.Regs.Rax = min(uint64(len(shown)), t.Arg(first+2))
		t.Write(t.Arg(first+1), []byte(shown)[:t.Regs.Rax])
		t.StoreRegs()
	}
	return true
}

// machineFile is a rewritten file of /proc, which a process may read in several parts.
type machineFile struct{ name, text string }

func (s *supervisor) machine() tracee.Machine {
	return tracee.Machine{
		Booted: time.Unix(0, s.epoch), Uptime: time.Duration(s.now), Random: s.entropy, Inodes: s.inodes,
		IsPaused: func(id int) bool {
			t := s.findThread(id)
			return t != nil && t.process.isPaused
		},
	}
}
