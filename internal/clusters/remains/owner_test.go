package remains

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"
)

// deadProcess returns the ID of a process that has ended and was waited for.
func deadProcess(t *testing.T) int {
	t.Helper()
	gone := exec.Command("true")
	if err := gone.Run(); err != nil {
		t.Fatal(err)
	}
	return gone.Process.Pid
}

func TestACheckerIsTakenForAliveUnlessItIsKnownToBeGone(t *testing.T) {
	unwaited := exec.Command("sh", "-c", "read line")
	in, err := unwaited.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := unwaited.Start(); err != nil {
		t.Fatal(err)
	}
	owned := func(pid int, started string) string { return fmt.Sprintf("%s/%d/%s", hostname(), pid, started) }
	started, _ := startOf(unwaited.Process.Pid)
	zombie := owned(unwaited.Process.Pid, started)
	if !OwnerMayBeAlive(zombie) {
		t.Error("a checker that waits is taken for dead")
	}
	if err := unwaited.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat("/proc/self/stat"); err == nil {
		waitUntil(t, "a killed checker that nobody waited for is dead", func() bool { return !OwnerMayBeAlive(zombie) })
	}
	_ = in.Close()
	_ = unwaited.Wait()

	started, _ = startOf(os.Getpid())
	for what, c := range map[string]struct {
		owner string
		alive bool
	}{
		"this process":                          {Owner(), true},
		"one that has ended":                    {owned(deadProcess(t), "1"), false},
		"an earlier process with this one's id": {owned(os.Getpid(), started+"0"), false},
		"this one, its start not known":         {owned(os.Getpid(), ""), true},
		"one of another machine":                {fmt.Sprintf("elsewhere/%d/1", deadProcess(t)), true},
		"what nobody can read":                  {"nonsense", true},
		"no process":                            {owned(0, "1"), true},
		"nothing":                               {"", true},
	} {
		if OwnerMayBeAlive(c.owner) != c.alive {
			t.Errorf("%s, %q: alive is %v", what, c.owner, !c.alive)
		}
	}
}

func waitUntil(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(5 * time.Second); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("never: %s", what)
		}
	}
}
