package runtime

// A goroutine can remember the place that started it. The value of its process then decides at each step whether the
// goroutine waits, so that all goroutines from one place can fall behind the others.

// capsizeOrigin has the innermost calls of the goroutine that ran the go statement. Some are those of the runtime.
type capsizeOrigin = [5]uintptr

// capsizeDelayer returns how many nanoseconds a goroutine waits before it asks again; 0 lets it continue.
type capsizeDelayer interface{ CapsizeDelay(capsizeOrigin) int64 }

func (*Frames) CapsizeRecordOrigins(record bool) { capsize.recordsOrigins = record }

// capsizeRecordOrigin is called for each go statement of a process. The goroutine of a timer has no origin.
func capsizeRecordOrigin(child, parent *g) {
	if capsize.recordsOrigins && child.capsize.process.delayer != nil && parent.m != nil && parent == parent.m.curg {
		gcallers(parent, 0, child.capsize.origin[:])
	}
}

// capsizeDelay spares a goroutine with a lock, because the others would then wait too.
func capsizeDelay(gp *g, p *capsizeProcess) {
	s := &gp.capsize
	if capsizeHoldsLock(gp) {
		return
	}
	s.outside = true // so the calls take no steps, and do not depend on the clock of the process
	for !p.killed {
		duration := p.delayer.CapsizeDelay(s.origin)
		if duration <= 0 {
			break
		}
		timeSleep(duration)
	}
	s.outside = false
}
