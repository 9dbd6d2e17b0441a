//go:build linux

package kernel

import (
	"os"
	"slices"
	"syscall"
)

// signalSet has a bit for each signal.
type signalSet uint64

// setOf returns the set of some signals. As in package os/signal, an empty list means all.
func setOf(signals []os.Signal) (set signalSet) {
	if len(signals) == 0 {
		return ^signalSet(0)
	}
	for _, signal := range signals {
		if number, known := signal.(syscall.Signal); known && number > 0 {
			set |= 1 << (number - 1)
		}
	}
	return set
}

// endingSignals end a Go program that does not handle them. The runtime ignores the others (see package os/signal).
var endingSignals = setOf([]os.Signal{
	syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM, syscall.SIGKILL, syscall.SIGQUIT, syscall.SIGILL, syscall.SIGTRAP,
	syscall.SIGABRT, syscall.SIGSTKFLT, syscall.SIGSYS, syscall.SIGSEGV, syscall.SIGBUS, syscall.SIGFPE,
})

// signalHandlers is the state of package os/signal for one process.
type signalHandlers struct {
	handlers []signalHandler
	ignored  signalSet
	// actions has the signals that the program has taken from the runtime with rt_sigaction.
	actions map[syscall.Signal]signalAction
}

// signalAction is the kernel's struct sigaction.
type signalAction struct{ handler, flags, restorer, mask uint64 }

// The handlers of a signalAction. runtimeHandler stands for the address of the runtime's.
const defaultHandler, ignoringHandler, runtimeHandler = 0, 1, 0x400000

// sparingSignals do not end a process that has their default action (see signal(7)).
var sparingSignals = setOf([]os.Signal{
	syscall.SIGCHLD, syscall.SIGCONT, syscall.SIGURG, syscall.SIGWINCH, syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU,
})

type signalHandler struct {
	channel chan<- os.Signal
	wanted  signalSet
}

// NotifySignals is signal.Notify.
func (p *Process) NotifySignals(c chan<- os.Signal, signals []os.Signal) {
	defer p.leave(p.enter())
	s := &p.signals
	s.ignored &^= setOf(signals)
	if at := slices.IndexFunc(s.handlers, func(h signalHandler) bool { return h.channel == c }); at >= 0 {
		s.handlers[at].wanted |= setOf(signals)
		return
	}
	s.handlers = append(s.handlers, signalHandler{c, setOf(signals)})
}

// StopSignals is signal.Stop.
func (p *Process) StopSignals(c chan<- os.Signal) {
	defer p.leave(p.enter())
	p.signals.handlers = slices.DeleteFunc(p.signals.handlers, func(h signalHandler) bool { return h.channel == c })
}

// ResetSignals is signal.Reset.
func (p *Process) ResetSignals(signals []os.Signal) {
	defer p.leave(p.enter())
	for i := range p.signals.handlers {
		p.signals.handlers[i].wanted &^= setOf(signals)
	}
}

// IgnoreSignals is signal.Ignore.
func (p *Process) IgnoreSignals(signals []os.Signal) {
	p.ResetSignals(signals)
	defer p.leave(p.enter())
	p.signals.ignored |= setOf(signals)
}

// IgnoresSignal is signal.Ignored.
func (p *Process) IgnoresSignal(signal os.Signal) bool {
	defer p.leave(p.enter())
	return p.signals.ignored&setOf([]os.Signal{signal}) != 0
}

// Signal sends a signal to the host's process.
func (h *Host) Signal(signal syscall.Signal) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.process.signal(signal)
}

// Ignores reports whether the host's process has told the kernel to discard a signal.
func (h *Host) Ignores(signal syscall.Signal) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.process.signals.ignored&setOf([]os.Signal{signal}) != 0
}

// signal delivers a signal. The caller holds the host's lock, and does not wait for the end of the process.
func (p *Process) signal(signal syscall.Signal) {
	if signal == syscall.SIGKILL || p.signals.deliver(signal) {
		const bySignal = 128 // as a shell reports it
		go p.Exit(bySignal + int(signal))
	}
}

// deliver passes a signal to the channels that want it, and reports whether it ends the process instead.
func (s *signalHandlers) deliver(signal syscall.Signal) (ends bool) {
	set := setOf([]os.Signal{signal})
	if action, taken := s.actions[signal]; taken && action.handler != runtimeHandler {
		return action.handler == defaultHandler && sparingSignals&set == 0
	}
	handled := s.ignored&set != 0
	for _, h := range s.handlers {
		if h.wanted&set == 0 {
			continue
		}
		handled = true
		select {
		case h.channel <- signal:
		default: // package os/signal does not wait either
		}
	}
	return !handled && endingSignals&set != 0
}

// setAction makes the system call rt_sigaction, with which a program such as etcd lets its signal end it after a
// shutdown. It returns the previous action. A nil action changes nothing.
func (p *Process) setAction(signal syscall.Signal, action *signalAction) (before signalAction, err error) {
	const lastSignal = 64
	s := &p.signals
	before, taken := s.actions[signal]
	if !taken {
		before.handler = runtimeHandler
	}
	switch {
	case signal < 1 || signal > lastSignal:
		return before, syscall.EINVAL
	case action == nil:
		return before, nil
	case signal == syscall.SIGKILL || signal == syscall.SIGSTOP:
		return before, syscall.EINVAL
	case action.handler > ignoringHandler && action.handler != runtimeHandler:
		return before, p.refuse("a signal handler in machine code")
	}
	if s.actions == nil {
		s.actions = make(map[syscall.Signal]signalAction)
	}
	s.actions[signal] = *action
	return before, nil
}

// kill makes the system call kill. The process sees those of its host, each of which has a group of its own.
func (p *Process) kill(pid int, signal syscall.Signal) error {
	target := p
	if pid != 0 {
		target = p.host.running[max(pid, -pid)]
	}
	switch {
	case target == nil:
		return syscall.ESRCH
	case signal == syscall.SIGSTOP:
		return p.refuse("the signal SIGSTOP")
	case signal != 0:
		target.signal(signal)
	}
	return nil
}
