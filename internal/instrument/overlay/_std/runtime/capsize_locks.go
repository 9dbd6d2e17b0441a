package runtime

// The runtime knows which locks the goroutines of a process hold. Nodes share some locks, such as that of a logger, so
// a kill must release them. The same list shows deadlocks.

import "unsafe"

// CapsizeLock is a mutex, or one side of a RWMutex.
type CapsizeLock interface{ CapsizeRelease() }

type capsizeHeld struct {
	lock      CapsizeLock
	process   *capsizeProcess
	goid      uint64
	inherited bool // the holder has started a goroutine since, which may be meant to unlock it
}

// CapsizeLocking is called before a goroutine waits for a lock.
//
//go:noinline
func CapsizeLocking(l CapsizeLock) {
	if gp := getg(); gp.capsize.current() != nil && gp.bubble != nil {
		capsizeStep(gp)
		gp.capsize.wants = l
		gp.capsize.wantsSince = gp.bubble.now
	}
}

// CapsizeLocked reports whether the goroutine may keep the lock that it has got. It may not if its process was stopped
// while it waited.
//
//go:noinline
func CapsizeLocked(l CapsizeLock) bool {
	gp := getg()
	p := gp.capsize.current()
	if p == nil {
		gp.capsize.outsideLocks++
		return true
	}
	gp.capsize.wants = nil
	if p.paused || p.killed {
		return false
	}
	mp := acquirem()
	gp.capsize.locks++
	capsize.held = append(capsize.held, capsizeHeld{lock: l, process: p, goid: gp.goid})
	releasem(mp)
	return true
}

// CapsizeUnlocking is called before any goroutine releases a lock.
//
//go:noinline
func CapsizeUnlocking(l CapsizeLock) {
	gp := getg()
	if s := &gp.capsize; s.outsideLocks > 0 && s.current() == nil {
		s.outsideLocks--
		return
	}
	if len(capsize.held) == 0 {
		return
	}
	mp := acquirem()
	found := -1
	for i := len(capsize.held) - 1; i >= 0; i-- {
		if held := &capsize.held[i]; capsizeWords(&held.lock) == capsizeWords(&l) {
			found = i
			if held.goid == gp.goid {
				gp.capsize.locks--
				break
			}
		}
	}
	if found >= 0 {
		capsize.handedOver = capsize.handedOver || capsize.held[found].goid != gp.goid
		capsizeForget(found)
	}
	releasem(mp)
}

// capsizeWords returns the side of a lock and its address.
func capsizeWords(l *CapsizeLock) iface { return *(*iface)(unsafe.Pointer(l)) }

func capsizeForget(i int) {
	last := len(capsize.held) - 1
	for ; i < last; i++ {
		capsize.held[i] = capsize.held[i+1]
	}
	capsize.held = capsize.held[:last]
}

func capsizeHoldsLock(gp *g) bool {
	for i := len(capsize.held) - 1; i >= 0 && gp.capsize.locks > 0; i-- {
		if capsize.held[i].goid == gp.goid {
			return true
		}
	}
	return false
}

// Waits returns, for each goroutine that has waited at least that long for a lock, the goroutines that must release it.
// A goroutine waits for itself if the holder has ended.
func (p *capsizeProcess) Waits(nanoseconds int64) map[uint64][]uint64 {
	if capsize.handedOver {
		return nil
	}
	mp := acquirem()
	defer releasem(mp)
	waits := make(map[uint64][]uint64)
	forEachGRace(func(gp *g) {
		s := &gp.capsize
		if s.process != p || s.wants == nil || getg().bubble.now-s.wantsSince < nanoseconds {
			return
		}
		for _, held := range capsize.held {
			if held.process != p || held.inherited || capsizeWords(&held.lock).data != capsizeWords(&s.wants).data {
				continue
			}
			holder := gp.goid
			forEachGRace(func(other *g) {
				if other.goid == held.goid && other.capsize.process == p {
					holder = other.goid
				}
			})
			waits[gp.goid] = append(waits[gp.goid], holder)
		}
	})
	return waits
}
