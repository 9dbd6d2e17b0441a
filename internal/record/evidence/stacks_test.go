package evidence

import (
	"strings"
	"testing"
)

func TestOnlyACallOfTheStateMachineIsNamedAsBlocked(t *testing.T) {
	const stack = `goroutine 9 [sync.Mutex.Lock (durable), synctest bubble 2, node n3]:
sync.(*Mutex).Lock(...)
	sync/mutex.go:46
jobs.(*store[...]).Snapshot(0xc0)
	jobs/main.go:127 +0x5
github.com/hashicorp/raft.(*Raft).runFSM(0xc1)
	github.com/hashicorp/raft/fsm.go:219 +0x6`
	if call, _ := BlockedMachine(stack); !strings.HasPrefix(call.LookAt, "the lock in store.Snapshot (main.go:127)") {
		t.Errorf("%+v", call)
	}
	for old, other := range map[string]string{".Snapshot(": ".StoreLogs(", "sync.Mutex.Lock ": "sleep ", "hashicorp": "x"} {
		if call, found := BlockedMachine(strings.ReplaceAll(stack, old, other)); found {
			t.Errorf("with %s: %+v", other, call)
		}
	}
}
