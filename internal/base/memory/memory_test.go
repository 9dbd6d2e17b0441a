package memory

import (
	"runtime"
	"runtime/debug"
	"testing"
)

func TestALimitCountsWhatIsLiveAndWhatWasThereBefore(t *testing.T) {
	before := debug.SetMemoryLimit(-1)
	earlier := make([]byte, 40<<20)
	bytes := inUse() + 30<<20
	l := Begin(uint64(bytes))
	if l.Room() > 40<<20 || debug.SetMemoryLimit(-1) >= bytes {
		t.Errorf("room for %d bytes, and the collector allows %d", l.Room(), debug.SetMemoryLimit(-1))
	}
	live := make([]byte, 28<<20)
	if !l.Reached() {
		t.Error("live memory did not reach the limit")
	}
	runtime.KeepAlive(live)
	if l.Reached() || Begin(0).Reached() {
		t.Error("garbage reached the limit")
	}
	runtime.KeepAlive(earlier)
	if l.End(); debug.SetMemoryLimit(-1) != before {
		t.Error("the limit of the collector was not restored")
	}
}
