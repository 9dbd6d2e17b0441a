//go:build linux && amd64

package supervisor

import (
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

func TestTheBatchPolicyKeepsTheNiceValue(t *testing.T) {
	runtime.LockOSThread() // the thread ends with the test, and its priority with it
	const nicest = 19
	if err := unix.Setpriority(unix.PRIO_PROCESS, unix.Gettid(), nicest); err != nil {
		t.Fatal(err)
	}
	useBatchPolicy()
	got, err := unix.SchedGetAttr(0, 0)
	if err != nil {
		t.Fatal(err)
	}
	if got.Policy != unix.SCHED_BATCH || got.Nice != nicest {
		t.Errorf("the policy is %d and the nice value %d, want %d and %d", got.Policy, got.Nice, unix.SCHED_BATCH, nicest)
	}
}
