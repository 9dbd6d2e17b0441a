//go:build linux

package simulator

import (
	"bytes"
	"encoding/json"
	"sync"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// followTrace returns a function that passes the events which a process writes to its trace on to the nemesis. It
// returns nil unless a step waits for such an event.
func (t *test) followTrace(node string) func(written []byte) {
	if t.Faults.NeedingTrace() == 0 {
		return nil
	}
	var mu sync.Mutex
	var incomplete []byte
	return func(written []byte) {
		mu.Lock()
		text := append(incomplete, written...)
		end := bytes.LastIndexByte(text, '\n') + 1
		incomplete = bytes.Clone(text[end:])
		mu.Unlock()
		for line := range bytes.Lines(text[:end]) {
			var event struct{ Ev, Group string }
			if json.Unmarshal(line, &event) == nil { // The checker of the traces reports a malformed line.
				t.nemesis.Happened(schedule.Event{Node: node, Trace: event.Ev, Group: event.Group})
			}
		}
	}
}
