//go:build linux && amd64

package supervisor

import (
	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// This file lets the processor's cycle counter follow virtual time. The instructions that read it raise SIGSEGV, and
// the supervisor performs them. Package tracee finds them in executables and libraries. The processor can trap them by
// itself (PR_SET_TSC), but in a virtual machine that more than doubles the cost of every stop. So it serves only for a
// process that writes machine code by hand, which is how a script reads the counter.

// readCounter performs the instruction at which a thread has got SIGSEGV, and reports false if that reads no counter.
func (s *supervisor) readCounter(t *thread) bool {
	if code, _ := t.SignalCode(); code != fromKernel {
		return false
	}
	t.LoadRegs()
	length, readsProcessor := tracee.CounterInstruction(t.Load[[3]byte](t.Regs.Rip))
	if length == 0 {
		return false
	}
	t.restoreFaultHandling()
	t.counterReadings++
	t.handler = func(s *supervisor, t *thread) bool {
		if t.counterReadings%maxReadings == 0 && !s.paceReadings(t) {
			return false
		}
		cycles := uint64(s.shown(t.process, monotonicClock)) * tracee.CyclesPerNanosecond
		t.Regs.Rax = uint64(uint32(cycles))
		t.Regs.Rdx = cycles >> 32
		if readsProcessor {
			t.Regs.Rcx = 0
		}
		t.Regs.Rip += uint64(length)
		t.StoreRegs()
		return true
	}
	return true
}

// restoreFaultHandling undoes what the kernel does when a thread faults that has masked SIGSEGV: it unmasks the signal,
// and removes its handler. A thread masks it together with SIGBUS, or not at all.
func (t *thread) restoreFaultHandling() {
	const maskSize = 8
	mask := t.Mask()
	if mask&bitOf(unix.SIGBUS) == 0 {
		return
	}
	t.SetMask(mask | bitOf(unix.SIGSEGV))
	if action := t.process.faultAction; action.handler != 0 {
		t.Store(tracee.ScratchAddress, action)
		_ = t.Inject(unix.SYS_RT_SIGACTION, uint64(unix.SIGSEGV), tracee.ScratchAddress, 0, maskSize) // it was valid before
	}
}

// isHandwritten reports whether a call of mmap asks for a page for machine code. A compiler asks for more.
func (t *thread) isHandwritten() bool {
	const pageSize = 4096
	return t.Arg(2)&unix.PROT_EXEC != 0 && t.Arg(3)&(unix.MAP_ANONYMOUS|unix.MAP_FIXED) == unix.MAP_ANONYMOUS &&
		t.Arg(1) <= pageSize
}

// switchCounter makes the processor trap the counter for a thread if its program needs that, and only then. The thread
// then repeats its call.
func (s *supervisor) switchCounter(t *thread) bool {
	mode := uint64(unix.PR_TSC_ENABLE)
	if t.process.writesCode {
		mode = unix.PR_TSC_SIGSEGV
	}
	if !s.substitute(t, unix.SYS_PRCTL, unix.PR_SET_TSC, mode) {
		return false
	}
	t.trapsCounter = t.process.writesCode
	t.Rewind()
	return true
}
