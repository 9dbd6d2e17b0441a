package simulation

import (
	"os"
	"path/filepath"
	"testing"
)

func TestStacksAreCondensedToTheLinesOfThePackage(t *testing.T) {
	stack := func(state, node, file string) string {
		return "goroutine 7 [" + state + ", synctest bubble 1, node " + node + "]:\ntime.Sleep(0x1)\n\truntime/time.go:3 +0x1\n" +
			"p.f()\n\t" + file + " +0x2\ncreated by course/raft.Make in goroutine 1\n\tcourse/raft/raft.go:99 +0x3\n\n"
	}
	stacks := stack("sleep (durable)", "n2", "/home/a b/raft/vote.go:12") + stack("sleep (durable)", "n1", "course/raft/vote.go:12") +
		stack("chan receive (durable)", "n1", "capsize/simulation/lab/store.go:5") + stack("sync.Mutex.Lock", "n3", "course/raft/raft.go:7")
	const want = "  vote.go:12 (sleep) on n1 and n2\n  raft.go:7 (sync.Mutex.Lock) on n3\n"
	if got := waitingPlaces(stacks, filepath.Join(os.TempDir(), "raft")); got != want {
		t.Errorf("the places are\n%s, want\n%s", got, want)
	}
}
