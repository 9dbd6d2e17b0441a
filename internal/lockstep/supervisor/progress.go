//go:build linux && amd64

package supervisor

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// This file watches a thread that neither stops nor is blocked.

// watch has what was observed of a thread since it was resumed.
type watch struct {
	lastCheck time.Time
	// firstUsage is its processor time when it was first seen to run, and lastUsage that at the last check.
	firstUsage, lastUsage time.Duration
	// idleChecks counts the checks in a row between which it has slept.
	idleChecks int
	looks      looks
}

// The limits for a thread that does not stop. Neither depends on the load of the machine.
const (
	checkInterval = 100 * time.Millisecond
	// maxComputation is processor time.
	maxComputation = 10 * time.Second
	// maxSleepChecks applies to a sleep that a signal could end, and maxDiskChecks to any other, as for a real disk.
	maxSleepChecks = 25
	maxDiskChecks  = 600
)

// checkProgress interrupts a thread that may be spinning. It ends the run if the thread computes without end, or sleeps
// in a call that the supervisor does not know. To preempt such a thread would make the run depend on real time.
func (s *supervisor) checkProgress(t *thread, w *watch) {
	if t.running != nil { // it has outlasted the earlier looks
		w = t.running
	}
	now := time.Now()
	usage := t.process.processorTime()
	if w.lastCheck.IsZero() {
		w.lastCheck = now
		w.firstUsage = usage
	}
	if t.running != nil && !t.isInterrupted && w.looks.isDue(usage-w.firstUsage) {
		t.interrupt()
	}
	if now.Sub(w.lastCheck) < checkInterval {
		return
	}
	w.lastCheck = now
	state := t.File("status").Text("State")
	w.idleChecks++
	if usage != w.lastUsage || strings.HasPrefix(state, "R") {
		w.idleChecks = 0
	}
	w.lastUsage = usage
	switch {
	case usage-w.firstUsage > maxComputation:
		s.giveUpOn(t, fmt.Sprintf("has computed for %s without a system call that lets other threads run. If its loop "+
			"should end, look for the bug there. If it waits for another thread and counts its rounds, let it call "+
			"sched_yield, or test the program with real processes", maxComputation))
	case w.idleChecks > maxDiskChecks || w.idleChecks > maxSleepChecks && strings.HasPrefix(state, "S"):
		number, _, _ := strings.Cut(string(t.File("syscall")), " ")
		s.giveUpOn(t, fmt.Sprintf("waits in the system call %s (in the kernel's function %s), which the supervisor does "+
			"not support: avoid that call, or test the program with real processes", callName(number), t.File("wchan")))
	}
}

// giveUpOn ends the run because a thread hangs. how continues the sentence that names the thread.
func (s *supervisor) giveUpOn(t *thread, how string) {
	if s.hasEnded {
		return
	}
	who := fmt.Sprintf("the thread %d (%s) of %s", t.innerID, t.File("status").Text("Name"), t.process.name)
	s.result.HungHost = s.hostOf(t.process)
	if s.result.HungHost != "" {
		who = "on " + s.result.HungHost + ", " + who
	}
	s.giveUp(errors.New(who + " " + how))
}

// processorTime returns the real processor time of a process. Only one of its threads can add to it at a time.
func (p *process) processorTime() time.Duration {
	const scheduledTime = 2 // CPUCLOCK_SCHED, see clock_getcpuclockid(3)
	var usage unix.Timespec
	_ = unix.ClockGettime(int32(^p.pid<<3|scheduledTime), &usage) // a process that has ended uses none
	return time.Duration(usage.Nano())
}

// callName returns the name of a call that can block and has no handler, or else its number.
func callName(number string) string {
	for call, name := range map[int]string{
		unix.SYS_OPEN: "open", unix.SYS_OPENAT: "openat", unix.SYS_SEMOP: "semop", unix.SYS_MSGRCV: "msgrcv",
		unix.SYS_MSGSND: "msgsnd", unix.SYS_CONNECT: "connect", unix.SYS_CLOSE: "close", unix.SYS_IOCTL: "ioctl",
		unix.SYS_RECVMMSG: "recvmmsg", unix.SYS_TEE: "tee", unix.SYS_VMSPLICE: "vmsplice", unix.SYS_SPLICE: "splice",
		unix.SYS_WRITE: "write", unix.SYS_WRITEV: "writev", unix.SYS_SENDTO: "sendto", unix.SYS_SENDMSG: "sendmsg",
		unix.SYS_PWRITE64: "pwrite64", unix.SYS_PWRITEV: "pwritev",
	} {
		if fmt.Sprint(call) == number {
			return name
		}
	}
	return "with the number " + number
}
