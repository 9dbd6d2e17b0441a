package runtime

// The goroutines of a bubble that begins with one P take turns, in an order that a seed determines. Only the goroutine
// that has the turn is in a queue of Go's scheduler. It keeps the turn while it is preempted, makes a system call or
// works for the garbage collector, so nothing that depends on real time changes what runs next.

import (
	"math/bits"
	_ "unsafe" // for go:linkname
)

var capsizeTurns struct {
	seed   uint64 // of the next bubble
	bubble *synctestBubble
	holder guintptr
	ready  gQueue // runnable, and waiting for a turn

	order  capsizeStream // decides turns, selects and ties of timers
	values capsizeStream // is read by the program
	// salt is the result of rand, which seeds maps and their iteration. It is no stream, because the caches of the
	// standard library use maps when they are filled, so a stream would depend on the earlier bubbles. It is 0
	// between bubbles, so that a map in a package variable has the same order in every process.
	salt    uint64
	numbers capsizeStream // for the objects that become keys of maps during this turn
}

// capsizeStream is the generator wyrand.
type capsizeStream uint64

func (s *capsizeStream) next() uint64 {
	*s += 0xa0761d6478bd642f
	hi, lo := bits.Mul64(uint64(*s), uint64(*s)^0xe7037ed1a0b428db)
	return hi ^ lo
}

func (s *capsizeStream) below(n uint32) uint32 { return uint32(s.next() >> 32 * uint64(n) >> 32) }

func (*Frames) CapsizeSeed(seed uint64) { capsizeTurns.seed = seed }

// capsizeBeginTurns is called by the root of a new bubble.
func capsizeBeginTurns(root *g) {
	if t := &capsizeTurns; gomaxprocs == 1 && t.bubble == nil {
		seeds := capsizeStream(t.seed)
		t.bubble = root.bubble
		t.order = capsizeStream(seeds.next())
		t.values = capsizeStream(seeds.next())
		t.holder.set(root)
	}
}

func capsizeEndTurns(root *g) {
	if t := &capsizeTurns; capsizeTakesTurns(root) {
		t.bubble = nil
		t.holder = 0
		t.salt = 0
	}
}

// capsizeTakesTurns is false while a goroutine works for the garbage collector, which takes it out of its bubble.
func capsizeTakesTurns(gp *g) bool { return gp.bubble != nil && gp.bubble == capsizeTurns.bubble }

func capsizeHasTurn(gp *g) bool { return capsizeTakesTurns(gp) && capsizeTurns.holder.ptr() == gp }

// capsizeAwaitsTurn reports whether it has kept a runnable goroutine from the scheduler.
func capsizeAwaitsTurn(gp *g) bool {
	t := &capsizeTurns
	if !capsizeTakesTurns(gp) || t.holder.ptr() == gp {
		return false
	}
	if t.holder == 0 {
		t.holder.set(gp)
		return false
	}
	t.ready.pushBack(gp)
	return true
}

// capsizePassTurn is called on the system stack for a goroutine that stops running.
func capsizePassTurn(gp *g) {
	t := &capsizeTurns
	if !capsizeHasTurn(gp) {
		return
	}
	if debug.scheddetail > 0 { // with GODEBUG=scheddetail=1, the first difference of two runs shows what does not repeat
		println("turn", t.bubble.now, funcname(findfunc(gp.startpc)), gp.waitreason.String(), gp.capsize.steps,
			uint64(t.order), uint64(t.values))
	}
	t.holder = 0
	t.salt = t.order.next()
	t.numbers = capsizeStream(t.salt)
	if t.ready.empty() {
		return
	}
	for skipped := t.order.below(uint32(t.ready.size)); skipped > 0; skipped-- {
		t.ready.pushBack(t.ready.pop())
	}
	runqput(getg().m.p.ptr(), t.ready.pop(), false)
}

// capsizeParked passes the turn on, unless the goroutine waits for the runtime.
func capsizeParked(gp *g) {
	if why := gp.waitreason; why.isIdleInSynctest() || why.isChanWait() || why == waitReasonIOWait {
		gp.capsize.waitedForLock = why.isMutexWait()
		capsizePassTurn(gp)
	}
}

// capsizeYield does not return if another goroutine can have the turn.
func capsizeYield(gp *g) {
	if capsizeHasTurn(gp) && !capsizeTurns.ready.empty() {
		capsizePassTurn(gp)
		goyield_m(gp)
	}
}

// capsizeSwitch is called when a coroutine of package iter continues in place of another.
func capsizeSwitch(from, to *g) {
	if capsizeTurns.holder.ptr() == from {
		capsizeTurns.holder.set(to)
	}
}

// capsizeChoose replaces cheaprandn where the program can notice the result.
func capsizeChoose(n uint32) uint32 {
	if capsizeTakesTurns(getg()) {
		return capsizeTurns.order.below(n)
	}
	return cheaprandn(n)
}

// capsizeRand replaces rand for the packages that need a different number each time.
//
//go:linkname capsizeRand
func capsizeRand() uint64 {
	if capsizeTakesTurns(getg()) {
		return capsizeTurns.values.next()
	}
	return capsizeTrueRand()
}

// capsizeNameRand chooses the names of temporary files. Only a whole program has a directory of its own for them.
// Elsewhere a seeded name could exist from an earlier run, and the second attempt would shift the stream.
//
//go:linkname capsizeNameRand
func capsizeNameRand() uint64 {
	if CapsizeInProgram() {
		return capsizeRand()
	}
	return capsizeTrueRand()
}

// capsizeProcessors is the result of NumCPU, which must not depend on the machine, since it sizes pools of goroutines.
const capsizeProcessors = 2

// CapsizeRandom replaces the random bytes of the operating system. It reports whether it has done so.
func CapsizeRandom(b []byte) bool {
	if !capsizeTakesTurns(getg()) {
		return false
	}
	for i := range b {
		b[i] = byte(capsizeTurns.values.next())
	}
	return true
}
