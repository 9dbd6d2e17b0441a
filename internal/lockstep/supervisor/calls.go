//go:build linux && amd64

package supervisor

import "fmt"

// This file has the ways in which a handler lets its thread make other calls than the one at which it has stopped.

// restartIfAllowed is the result ERESTARTSYS, which the kernel turns into EINTR or a repetition of the call when it
// delivers a signal.
const restartIfAllowed = -512

// setResult replaces the result of a thread that has stopped at the end of its call.
func (t *thread) setResult(result int64) bool {
	t.Regs.Rax = uint64(result)
	t.StoreRegs()
	return true
}

// attempt performs a call with another value for an argument, which keeps it from blocking. It reports whether the
// thread has stopped at the end of the call.
func (s *supervisor) attempt(t *thread, argument int, value uint64) bool {
	arguments := t.Args()
	arguments[argument] = value
	return s.substitute(t, t.Call(), arguments[:]...)
}

// substitute performs another call in place of the call of a thread, which gets its result. It reports whether the
// thread has stopped at the end of the call.
func (s *supervisor) substitute(t *thread, number uint64, arguments ...uint64) bool {
	original := t.Regs
	t.Regs.Orig_rax = number
	for i, value := range arguments {
		t.SetArg(i, value)
	}
	t.StoreRegs()
	if !s.finishCall(t) {
		return false
	}
	original.Rax = t.Regs.Rax
	t.Regs = original
	t.StoreRegs()
	return true
}

// perform lets a thread make a call that cannot block, and keeps the state of its own call. The thread is at the end of
// its own call afterwards, so the handler may perform further calls, and must set the result.
func (s *supervisor) perform(t *thread, number uint64, arguments ...uint64) (result int64, hasStopped bool) {
	if t.isAtEnd {
		return s.performAgain(t, number, arguments...)
	}
	kept := t.call
	t.call = call{}
	if !s.substitute(t, number, arguments...) {
		for _, fd := range kept.watched {
			closeDescriptor(int(fd.Fd))
		}
		return 0, false
	}
	t.call = kept
	t.isAtEnd = true
	return t.Result(), true
}

// performAgain is like perform for a thread that has stopped at the end of a call.
func (s *supervisor) performAgain(t *thread, number uint64, arguments ...uint64) (result int64, hasStopped bool) {
	result, err := t.CallAgain(number, arguments...)
	if err != nil {
		s.giveUp(fmt.Errorf("make a system call in %s: %w", t.process.name, err))
	}
	return result, err == nil
}

// repeatAt makes a thread repeat its last call, which would have blocked, when it wakes.
func (s *supervisor) repeatAt(t *thread, at int64) bool {
	t.wakeAt = at
	t.handler = func(_ *supervisor, t *thread) bool {
		if t.mayHaveSignal && t.hasSignal() {
			return t.setResult(restartIfAllowed)
		}
		t.Rewind()
		return true
	}
	s.hurryMonitor(t.process)
	return false
}
