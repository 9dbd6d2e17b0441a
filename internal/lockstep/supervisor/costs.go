//go:build linux && amd64

package supervisor

import (
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// This file decides how much virtual time the calls of a thread take. A stop costs far more real time than the
// microsecond that it usually gets, so threads that never wait would otherwise almost stop the clock.

// A machine whose threads keep each other busy, as in an endless exchange of messages, becomes slower with each stop,
// until its clock is about as fast as a real one. It recovers while all threads wait.
const (
	// freeBacklog is the number of stops without a rest that keep their usual cost. Most programs start in fewer.
	freeBacklog = 20_000
	// Each backlogPerCost further stops add one [callCost] to a stop, up to maxCostFactor.
	backlogPerCost = 1000
	maxCostFactor  = 100
	// restPerCall is the rest that makes up for one stop.
	restPerCall = 5 * callCost
)

// chargeCall lets the time of a stop pass.
func (s *supervisor) chargeCall() {
	s.backlog = min(s.backlog+1, freeBacklog+maxCostFactor*backlogPerCost)
	s.now += callCost * max((s.backlog-freeBacklog)/backlogPerCost, 1)
}

// rest accounts for a time in which all threads have waited.
func (s *supervisor) rest(span int64) { s.backlog = max(s.backlog-span/restPerCall, 0) }

func (s *supervisor) isOverworked() bool { return s.backlog > freeBacklog }

// lookups are the calls with which a program searches its PATH.
var lookups = []uint64{
	unix.SYS_EXECVE, unix.SYS_STAT, unix.SYS_LSTAT, unix.SYS_NEWFSTATAT, unix.SYS_STATX, unix.SYS_ACCESS,
	unix.SYS_FACCESSAT, unix.SYS_FACCESSAT2,
}

// countLookup notes whether the call at which a thread has stopped is a lookup. These take no time and let no other
// thread run, so that a directory in which a shell finds nothing does not change the history.
func (t *thread) countLookup() {
	t.lookups++
	if !slices.Contains(lookups, t.Call()) {
		t.lookups = 0
	}
}

// isLookingUp reports whether the latest stop of a thread is free. It is not if the thread waits for a file to appear.
func (t *thread) isLookingUp() bool {
	const maxFreeLookups = 1000
	return 0 < t.lookups && t.lookups <= maxFreeLookups
}

// freePolls is how often in a row a thread can poll without a pause. An event loop does so between two tasks.
const freePolls = 20

// idlePause returns the pause of a polling thread, which is the longer the longer it has polled.
func (t *thread) idlePause() int64 {
	const firstPause, longestPause = 5 * callCost, int64(time.Millisecond)
	return min(int64(t.idleCalls)*firstPause, longestPause)
}

// backOff is for a call with which a thread may be polling. It makes the thread pause, and reports whether that is
// over.
func (s *supervisor) backOff(t *thread) bool {
	if !t.hasWaited {
		t.idleCalls++
	}
	return s.pause(t, t.idlePause())
}

// transfers are the calls that use one descriptor, which is their first argument, and fail at once if it does not
// block.
var transfers = []uint64{
	unix.SYS_READ, unix.SYS_READV, unix.SYS_RECVFROM, unix.SYS_RECVMSG, unix.SYS_RECVMMSG, unix.SYS_ACCEPT,
	unix.SYS_ACCEPT4, unix.SYS_WRITE, unix.SYS_WRITEV, unix.SYS_SENDTO, unix.SYS_SENDMSG, unix.SYS_SENDMMSG,
}

// noticePolling is called before the kernel performs a call. A thread that keeps trying descriptors which are not ready
// pauses once in each round of its loop, so that its latency does not grow with the number of its connections.
func (s *supervisor) noticePolling(t *thread) {
	if len(t.watched) != 1 || t.hasWaited || !slices.Contains(transfers, t.Call()) {
		return
	}
	if anyReady(t.watched) {
		t.idleCalls = 0
		t.tried = t.tried[:0]
		return
	}
	this := attempt{call: t.Call(), fd: int32(t.Arg(0))}
	if slices.Contains(t.tried, this) {
		t.tried = t.tried[:0]
		t.idleCalls++
		if t.idleCalls > freePolls {
			t.delayedUntil = max(t.delayedUntil, s.now+t.idlePause())
		}
	}
	t.tried = append(t.tried, this)
}

// attempt is a call on a descriptor.
type attempt struct {
	call uint64
	fd   int32
}

// readingsOf returns how often a thread can read the clock before it stops. A thread that has done nothing else for
// long gets few readings, because its loop may have further calls that do not stop it.
func readingsOf(t *thread) int64 {
	const readingsOfIdle, idleAfter = 50, 1000
	if t.idleCalls > idleAfter {
		return readingsOfIdle
	}
	return maxReadings
}
