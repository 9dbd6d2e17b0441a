package runtime

// This file adds processes to a bubble of synctest: sets of goroutines that have one clock, and that are paused and
// killed together. Package hooks is its interface. While a process exists there is only one P, so code that cannot be
// preempted needs no lock.

import "unsafe"

// capsize is the state of the one bubble that has processes.
var capsize struct {
	held   []capsizeHeld // in the order in which they were locked
	timers []*timer      // of processes; some have expired
	// handedOver is set when a goroutine has unlocked what another one had locked. In such a program a cycle of locks
	// does not prove a deadlock.
	handedOver bool
	spinning   bool // a busy loop was found that only preemption interrupts

	recordsOrigins bool
	// lastStep is the time of the bubble at the last step of any process.
	lastStep int64
}

type capsizeProcess struct {
	name           string
	value          any
	delayer        capsizeDelayer   // the value, if it is one
	variables      []unsafe.Pointer // of a simulated program, by their numbers
	paused, killed bool
	waiting        gQueue // for the end of the pause
	wall, mono     capsizeClock
	lastUUID       CapsizeUUIDTime
	load           capsizeLoad
}

// CapsizeUUIDTime is the time in the last UUID of version 7, which the next one must exceed.
type CapsizeUUIDTime struct{ Seconds, Timestamp uint64 }

// capsizeLastUUID belongs to the goroutines that are in no process.
var capsizeLastUUID CapsizeUUIDTime

// CapsizeLastUUID returns what package uuid remembers for the calling goroutine's process.
func CapsizeLastUUID() *CapsizeUUIDTime {
	if p := getg().capsize.current(); p != nil {
		return &p.lastUUID
	}
	return &capsizeLastUUID
}

// capsizeG is what a goroutine has in addition.
type capsizeG struct {
	process *capsizeProcess // which it inherits
	outside bool            // it runs code of the simulator
	origin  capsizeOrigin   // is zero unless it was recorded

	wants      CapsizeLock
	wantsSince int64
	// These count the locks that it has taken and not released, inside and outside a process. They spare most searches
	// of capsize.held, which has an entry for each goroutine that waits for the network inside a decoder.
	locks, outsideLocks int

	capsizeSpin
}

//go:nosplit
func (s *capsizeG) current() *capsizeProcess {
	if s.outside {
		return nil
	}
	return s.process
}

// CapsizeValue returns the value of the calling goroutine's process, or nil.
//
//go:nosplit
func CapsizeValue() any {
	if p := getg().capsize.current(); p != nil {
		return p.value
	}
	return nil
}

// These are methods of an exported type so that package hooks finds them by a type assertion, and thus compiles
// without the overlay too.

func (*Frames) CapsizeValue() any   { return CapsizeValue() }
func (*Frames) CapsizeRun(f func()) { synctestRun(f) }
func (*Frames) CapsizeWait()        { synctestWait() }

func (*Frames) CapsizeLastStep() int64 { return capsize.lastStep }

func (*Frames) CapsizeProcess(name string, value any) any {
	if gomaxprocs != 1 {
		panic("a simulated process needs GOMAXPROCS=1")
	}
	now := getg().bubble.now
	p := &capsizeProcess{name: name, value: value, wall: capsizeClock{now, now, 1}, mono: capsizeClock{now, now, 1}}
	if program, ok := value.(CapsizeProgram); ok {
		p.variables = program.Variables()
	}
	p.delayer, _ = value.(capsizeDelayer)
	return p
}

func (*Frames) CapsizeSetOutside(outside bool) (before bool) {
	s := &getg().capsize
	before = s.outside
	s.outside = outside
	CapsizeStep()
	return before
}

func (*Frames) CapsizeReset() {
	stopped := stopTheWorld(stwUnknown)
	poolcleanup()
	poolcleanup() // the first call keeps the values for one more cycle
	capsize.held = nil
	capsize.timers = nil
	capsize.handedOver = false
	capsize.spinning = false
	startingStackSize = capsizeStackSize
	debug.adaptivestackstart = 0
	debug.gcshrinkstackoff = 1
	startTheWorld(stopped)
}

// capsizeStackSize is what each goroutine begins with. A simulated system call needs so much that most stacks would
// otherwise be copied several times.
const capsizeStackSize = 16 << 10

func (p *capsizeProcess) Join() {
	getg().capsize.process = p
	CapsizeStep()
}

func (p *capsizeProcess) Pause() { p.paused = true }

func (p *capsizeProcess) Resume() {
	mp := acquirem()
	defer releasem(mp)
	p.paused = false
	p.firePostponed()
	for gp := p.waiting.pop(); gp != nil; gp = p.waiting.pop() {
		if !p.killed || gp.capsize.preemptions == 0 { // a preempted goroutine would continue without a step
			goready(gp, 0)
		}
	}
}

// Kill needs all goroutines of the process to be blocked.
func (p *capsizeProcess) Kill() {
	if p.killed {
		return
	}
	mp := acquirem()
	p.killed = true
	p.Resume()
	for _, gp := range p.goroutines() {
		if readgstatus(gp) == _Gwaiting {
			capsizeInterrupt(gp)
		}
	}
	releasem(mp)
	for i := 0; i < len(capsize.held); i++ {
		if held := capsize.held[i]; held.process == p {
			capsizeForget(i)
			held.lock.CapsizeRelease() // it can yield, and others then change the list
			i = -1
		}
	}
}

// goroutines returns the oldest first. The order of the runtime's list depends on which goroutines it has reused.
func (p *capsizeProcess) goroutines() (sorted []*g) {
	forEachGRace(func(gp *g) {
		if gp.capsize.current() != p {
			return
		}
		sorted = append(sorted, gp)
		for i := len(sorted) - 1; i > 0 && sorted[i-1].goid > gp.goid; i-- {
			sorted[i-1], sorted[i] = gp, sorted[i-1]
		}
	})
	return sorted
}

// capsizeInterrupt wakes a goroutine of a killed process, so that it ends and no longer keeps the memory of its node.
func capsizeInterrupt(gp *g) {
	switch waiting := gp.waiting; gp.waitreason {
	case waitReasonSynctestChanReceive, waitReasonSynctestChanSend:
		c := waiting.c.get()
		lock(&c.lock)
		if gp.waitreason == waitReasonSynctestChanSend {
			c.sendq.dequeueSudoG(waiting)
		} else {
			c.recvq.dequeueSudoG(waiting)
		}
		unlock(&c.lock)
		waiting.elem.set(nil)
		waiting.success = false
		goready(gp, 0)
	case waitReasonSynctestSelect, waitReasonSelectNoCases:
		if gp.waitreason == waitReasonSelectNoCases || gp.selectDone.CompareAndSwap(0, 1) {
			goready(gp, 0)
		}
	case waitReasonSleep:
		if gp.timer != nil && gp.timer.stop() {
			goready(gp, 0)
		}
	case waitReasonSyncCondWait:
		notifyListNotifyAll((*notifyList)(waiting.elem.get()))
	case waitReasonSynctestWaitGroupWait:
		semrelease((*uint32)(waiting.elem.get()))
	}
}

// CapsizeStep is called wherever a goroutine wakes, and in what busy loops call. Here the goroutine waits if its
// process is paused, and ends without its deferred calls if the process was killed.
func CapsizeStep() {
	if gp := getg(); gp.capsize.process != nil {
		capsizeStep(gp)
	}
}

//go:yeswritebarrierrec
func capsizeStep(gp *g) {
	p := gp.capsize.current()
	if p == nil || gp.bubble == nil || gp != gp.m.curg || gp.m.locks > 0 {
		return // the simulator or the runtime itself is at work
	}
	capsize.lastStep = gp.bubble.now
	capsizeCount(gp)
	p.load.charge(gp)
	if gp.capsize.origin[0] != 0 {
		capsizeDelay(gp, p)
	}
	for p.paused && !p.killed {
		gopark(capsizeHold, unsafe.Pointer(p), waitReasonSleep, traceBlockSleep, 1)
	}
	if p.killed {
		goexit1()
	}
}

// capsizeHold lets a goroutine wait for the end of a pause. A real process does not handle what has arrived meanwhile
// in the order of arrival, and a deposed leader has bugs that need a late message to overtake an early one.
func capsizeHold(gp *g, process unsafe.Pointer) bool {
	p := (*capsizeProcess)(process)
	switch {
	case !p.paused:
	case capsizeTurns.order.below(2) == 0:
		p.waiting.push(gp)
	default:
		p.waiting.pushBack(gp)
	}
	return p.paused
}

func chansend(c *hchan, ep unsafe.Pointer, block bool, callerpc uintptr) bool {
	sent := capsizeChansend(c, ep, block, callerpc)
	CapsizeStep()
	return sent
}

func chanrecv(c *hchan, ep unsafe.Pointer, block bool) (selected, received bool) {
	selected, received = capsizeChanrecv(c, ep, block)
	CapsizeStep()
	return selected, received
}

// capsizeInherit is called for each go statement.
func capsizeInherit(child, parent *g) {
	child.capsize.process = parent.capsize.current()
	if child.capsize.process == nil {
		return
	}
	capsizeRecordOrigin(child, parent)
	capsizeInheritSteps(&child.capsize.capsizeSpin, &parent.capsize.capsizeSpin)
	if parent.capsize.locks == 0 {
		return
	}
	for i := range capsize.held {
		if held := &capsize.held[i]; held.goid == parent.goid {
			held.inherited = true
		}
	}
}

// capsizePanic lets the value of a process handle a panic that nothing has recovered.
func capsizePanic(cause any) {
	if handler, handles := CapsizeValue().(interface{ CapsizePanic(any) }); handles {
		runningPanicDefers.Add(-1)
		handler.CapsizePanic(cause)
		runningPanicDefers.Add(1)
	}
}

// capsizeFatal lets it handle the misuse of a lock, a map or an address, which would end the program too.
func capsizeFatal(cause string) {
	if handler, handles := CapsizeValue().(interface{ CapsizeFatal(string) }); handles {
		handler.CapsizeFatal(cause)
	}
}

// capsizeLabel adds the process to the first line of a stack.
func capsizeLabel(gp *g) {
	switch p := gp.capsize.process; {
	case p == nil:
	case p.killed:
		print(", killed node ", p.name)
	case p.paused:
		print(", paused node ", p.name)
	default:
		print(", node ", p.name)
	}
}
