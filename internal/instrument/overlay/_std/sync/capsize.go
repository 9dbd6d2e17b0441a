package sync

// The methods of the locks are renamed, and these tell the runtime who holds what.

import "runtime"

type (
	heldMutex  Mutex
	heldWriter RWMutex
	heldReader RWMutex
)

// A program can overwrite a lock that it holds, so each release makes sure that there is something to release.

func (h *heldMutex) CapsizeRelease() {
	(*Mutex)(h).tryLock()
	(*Mutex)(h).unlock()
}

func (h *heldWriter) CapsizeRelease() {
	(*RWMutex)(h).tryLock()
	(*RWMutex)(h).unlock()
}

func (h *heldReader) CapsizeRelease() {
	if rw := (*RWMutex)(h); rw.tryLock() {
		rw.unlock()
	} else {
		rw.rUnlock()
	}
}

func (m *Mutex) Lock() {
	for {
		runtime.CapsizeLocking((*heldMutex)(m))
		m.lock()
		if runtime.CapsizeLocked((*heldMutex)(m)) {
			return
		}
		m.unlock()
	}
}

func (rw *RWMutex) Lock() {
	for {
		runtime.CapsizeLocking((*heldWriter)(rw))
		rw.lock()
		if runtime.CapsizeLocked((*heldWriter)(rw)) {
			return
		}
		rw.unlock()
	}
}

func (rw *RWMutex) RLock() {
	for {
		runtime.CapsizeLocking((*heldReader)(rw))
		rw.rLock()
		if runtime.CapsizeLocked((*heldReader)(rw)) {
			return
		}
		rw.rUnlock()
	}
}

func (m *Mutex) TryLock() bool     { return capsizeTry((*heldMutex)(m), m.tryLock) }
func (rw *RWMutex) TryLock() bool  { return capsizeTry((*heldWriter)(rw), rw.tryLock) }
func (rw *RWMutex) TryRLock() bool { return capsizeTry((*heldReader)(rw), rw.tryRLock) }

func capsizeTry(l runtime.CapsizeLock, try func() bool) bool {
	runtime.CapsizeStep()
	locked := try()
	if locked {
		runtime.CapsizeLocked(l) // it has not waited, so its process still runs
	}
	return locked
}

func (m *Mutex) Unlock() {
	runtime.CapsizeUnlocking((*heldMutex)(m))
	m.unlock()
}

func (rw *RWMutex) Unlock() {
	runtime.CapsizeUnlocking((*heldWriter)(rw))
	rw.unlock()
}

func (rw *RWMutex) RUnlock() {
	runtime.CapsizeUnlocking((*heldReader)(rw))
	rw.rUnlock()
}
