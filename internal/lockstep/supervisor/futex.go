//go:build linux && amd64

package supervisor

import (
	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// The operations and flags of futex(2).
const (
	futexWaitOp         = 0
	futexWake           = 1
	futexRequeue        = 3
	futexCompareRequeue = 4
	futexWaitBits       = 9
	futexWakeBits       = 10
	futexPrivate        = 128
	futexWallClock      = 256

	anyWaiter = 0xffffffff
	ownerDied = 1 << 30 // in the word of a robust futex
)

// futexWait is zero unless a thread waits for a futex.
type futexWait struct {
	address  uint64
	bits     uint32
	isShared bool
	isWoken  bool
}

func (s *supervisor) futex(t *thread) bool {
	address, flags := t.Arg(0), uint32(t.Arg(1))
	operation := flags &^ (futexPrivate | futexWallClock)
	bits := uint32(anyWaiter)
	if operation == futexWaitBits || operation == futexWakeBits {
		bits = uint32(t.Arg(5))
	}
	count := max(int64(int32(t.Arg(2))), 1)
	waits := operation == futexWaitOp || operation == futexWaitBits
	if bits == 0 || address%4 != 0 || flags&futexWallClock != 0 && operation != futexWaitBits {
		return true // the kernel knows the right error
	}
	switch {
	case waits:
		return s.waitForFutex(t, flags, bits)
	case operation == futexCompareRequeue && t.Load[uint32](address) != uint32(t.Arg(5)):
		return t.fail(unix.EAGAIN)
	case operation == futexRequeue || operation == futexCompareRequeue:
		count = never // every waiter must expect to be woken without a reason
	case operation != futexWake && operation != futexWakeBits:
		return refuse("futex with priority inheritance or FUTEX_WAKE_OP", unix.ENOSYS)(s, t)
	}
	if flags&futexPrivate == 0 {
		s.wakeOtherProcesses(t.process, address)
	}
	woken := s.wakeFutex(t.process, address, bits, count)
	t.answer(woken)
	if woken > 0 && t.wasPreempted {
		return s.giveWay(t)
	}
	return true
}

func (s *supervisor) waitForFutex(t *thread, flags, bits uint32) bool {
	if t.futex.isWoken {
		return t.answer(0)
	}
	var until deadline
	if !t.hasWaited {
		timeout, isValid := t.checkTime(t.Arg(3), nanoseconds)
		var word [1]uint32
		if !isValid || !t.Read(t.Arg(0), tracee.Bytes(word[:])) {
			return true // the kernel knows the right error
		}
		if word[0] != uint32(t.Arg(2)) {
			return t.fail(unix.EAGAIN)
		}
		t.futex = futexWait{address: t.Arg(0), bits: bits, isShared: flags&futexPrivate == 0}
		switch {
		case flags&^(futexPrivate|futexWallClock) == futexWaitOp:
			until = s.after(t, timeout)
		case flags&futexWallClock != 0:
			until = deadline{wallClock, timeout}
		default:
			until = deadline{monotonicClock, timeout}
		}
	}
	return s.waitOrAnswer(t, until, -int64(unix.ETIMEDOUT))
}

// wakeFutex wakes at most count threads of a process, beginning with one that the seed chooses.
func (s *supervisor) wakeFutex(p *process, address uint64, bits uint32, count int64) (woken int64) {
	first := s.order.IntN(len(p.threads))
	for i := 0; i < len(p.threads) && woken < count; i++ {
		t := p.threads[(first+i)%len(p.threads)]
		if t.futex.address == address && t.futex.bits&bits != 0 && !t.futex.isWoken {
			t.futex.isWoken = true
			t.wake()
			woken++
		}
	}
	return woken
}

// wakeOtherProcesses wakes whoever may wait for the same futex in shared memory. Another process can map it at another
// address, but only at the same offset within a page.
func (s *supervisor) wakeOtherProcesses(p *process, address uint64) {
	const pageSize = 4096
	for _, t := range s.threads {
		if t.process != p && t.futex.isShared && t.futex.address%pageSize == address%pageSize {
			t.futex.isWoken = true
			t.wake()
		}
	}
}

// wakeHeirsOfMutexes wakes the threads that wait for a robust mutex whose owner has ended. The kernel has marked its
// word (see set_robust_list(2)).
func (s *supervisor) wakeHeirsOfMutexes() {
	for _, t := range s.threads {
		if t.futex.isShared && t.Load[uint32](t.futex.address)&ownerDied > uint32(t.Arg(2))&ownerDied {
			t.futex.isWoken = true
			t.wake()
		}
	}
}
