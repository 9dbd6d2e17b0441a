package guest

import (
	"runtime"
	"runtime/debug"
)

// init postpones the first garbage collection of a supervised process until its heap has 256 MiB, which few tests
// reach. The moment of a collection depends on every byte that was allocated, and it changes the order of the threads.
// A test would otherwise have another history for a user whose home directory has a longer name.
func init() {
	const firstPercent = 6400 // of 4 MiB
	if IsSupervised() {
		usual := debug.SetGCPercent(firstPercent)
		runtime.AddCleanup(new(*byte), func(percent int) { debug.SetGCPercent(percent) }, usual)
	}
}
