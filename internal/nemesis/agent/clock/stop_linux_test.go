//go:build amd64 || arm64

package clock

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Only its tracer can reap a thread that is killed while it is traced. Until then the process does not end.
func TestAProcessThatIsKilledWhileItIsHaltedEnds(t *testing.T) {
	for range 5 {
		p := goProgram(t)
		p.runUnhooked()
		pid := p.Process.Pid
		if err := halted(pid, nil, func() error { return unix.Kill(pid, unix.SIGKILL) }); err != nil {
			t.Fatal(err)
		}
		for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(time.Millisecond) {
			left, err := tasks(pid)
			if err != nil || len(left) <= 1 { // the parent reaps the last thread
				break
			}
			if time.Now().After(deadline) {
				releaseForTest(left)
				t.Fatalf("the threads %v remain", left)
			}
		}
	}
}

// releaseForTest reaps traced threads, so that the cleanup of a failed test does not wait for them.
func releaseForTest(tids []int) {
	for _, tid := range tids[1:] {
		_, _ = unix.Wait4(tid, nil, unix.WALL|unix.WNOHANG, nil) // the test has failed already
	}
}
