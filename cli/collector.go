package cli

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// The bounds of the garbage between two collections of a check.
const (
	minGarbage   = 32 << 20
	minGCPercent = 25
	maxGCPercent = 800
)

// paceCollections sets how much garbage may pile up, and repeats that after each collection. The runtime allows as much
// as is live. That is too little while a file is read, which keeps a few MB and would be collected every few
// milliseconds. It is too much for the graph of a long history, whose arrays have no pointers and cost nothing to mark.
func paceCollections(percent int) {
	debug.SetGCPercent(percent)
	runtime.AddCleanup(new(*int), func(struct{}) {
		samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}}
		metrics.Read(samples)
		paceCollections(gcPercent(samples[0].Value.Uint64(), samples[1].Value.Uint64()))
	}, struct{}{})
}

// gcPercent returns the percentage for a live heap, of which some bytes must be scanned for pointers.
func gcPercent(live, scanned uint64) int {
	garbage := max(minGarbage, min(live, 2*scanned))
	return int(min(max(100*garbage/max(live, 1), minGCPercent), maxGCPercent))
}
