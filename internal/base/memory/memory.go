// Package memory keeps the resident memory of the process below a limit while a checker works, and reports the memory
// of the machine.
package memory

import (
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

// program is the memory of the program's code and constants, which the runtime does not count.
const program = 32 << 20

// inUse returns the resident memory of the process in bytes, including garbage.
func inUse() int64 {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64()-samples[1].Value.Uint64()) + program
}

// Limit is a limit that is in force. The zero Limit allows everything.
type Limit struct {
	ceiling int64 // of the process
	room    int64
}

// collector has the limit of the garbage collector, which all goroutines share.
var collector struct {
	mu     sync.Mutex
	limits int   // in force
	before int64 // the collector's limit without them
}

// Begin puts a limit on the process into force, until its End is called; 0 is no limit. It tells the garbage collector,
// which would otherwise let the heap grow to twice its live size. A process that is already at its limit gets a
// sixteenth more, so that a small history can be checked in a large process.
func Begin(bytes uint64) Limit {
	if bytes == 0 {
		return Limit{}
	}
	limit := int64(min(bytes, 1<<62))
	used := inUse()
	if used > limit/2 {
		debug.FreeOSMemory()
		used = inUse()
	}
	room := max(limit-used, limit/16, 1)
	l := Limit{ceiling: used + room, room: room}
	collector.mu.Lock()
	defer collector.mu.Unlock()
	collector.limits++
	if collector.limits == 1 {
		collector.before = debug.SetMemoryLimit(-1)
		debug.SetMemoryLimit(min(collector.before, l.ceiling-program))
	}
	return l
}

// End ends the limit.
func (l Limit) End() {
	if l.room == 0 {
		return
	}
	collector.mu.Lock()
	defer collector.mu.Unlock()
	collector.limits--
	if collector.limits == 0 {
		debug.SetMemoryLimit(collector.before)
	}
}

// Room returns the bytes that were free at the beginning; 0 without a limit.
func (l Limit) Room() int64 { return l.room }

// Reached reports whether the caller must stop to stay below the limit. It leaves a margin for what is allocated
// between two calls. Near the limit it collects the garbage, which takes time.
func (l Limit) Reached() bool {
	if l.room == 0 || inUse() < l.ceiling-l.room/4 {
		return false
	}
	debug.FreeOSMemory()
	return inUse() > l.ceiling-l.room/3
}
