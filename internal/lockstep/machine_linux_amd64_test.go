package lockstep

import (
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"strings"
	"sync"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/lockstep/guest"
)

func TestTheKernelChoosesNoPortAndShowsOneProcessor(t *testing.T) {
	got := run(t, child(t, compile(t, "gcc", "machine.c"), "choices")).Output
	if want := "32769\n32770\ninode 10000\nprocessors 1 1\n"; got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
}

func TestSocketsOnOnePortShareTheClientsAlikeInEachRun(t *testing.T) {
	j := child(t, compile(t, "gcc", "machine.c"), "shared-ports")
	first := run(t, j).Output
	if again := run(t, j).Output; !reflect.DeepEqual(again, first) {
		t.Errorf("two runs differ:\n%s%s", first, again)
	}
	for line := range strings.Lines(first) {
		if !strings.Contains(line[:12], "c") || !strings.Contains(line[12:], "a") || !strings.Contains(line[12:], "b") {
			t.Errorf("some socket gets no client: %s", line)
		}
	}
}

func TestThePortOfAKilledServerIsFreeAfterAMinute(t *testing.T) {
	if got := run(t, child(t, compile(t, "gcc", "machine.c"), "time-wait")).Output; got != "60\n" {
		t.Errorf("it was held for these seconds: %s", got)
	}
}

// So many runs hold each other up, which changes what TCP measures in real time, and lets its timers expire.
func TestALargeTransferRepeatsOnABusyMachine(t *testing.T) {
	testenv.Nightly(t)
	j := scenario(t, "large")
	first := run(t, j)
	var all sync.WaitGroup
	for range 40 {
		all.Go(func() {
			if again, err := Run(t.Context(), j); err != nil || !reflect.DeepEqual(again, first) {
				t.Errorf("two runs differ (%v):\n%+v\n%+v", err, first, again)
			}
		})
	}
	all.Wait()
}

// askForRefusals starts a program once for each of its own arguments, and prints the refusal of the last one.
func askForRefusals() {
	var pid int
	for _, steps := range os.Args[1:] {
		command := exec.Command("sh", "-c", "./machine steps "+steps+"; exit $?")
		if err := command.Run(); err != nil {
			panic(err)
		}
		pid = command.Process.Pid
	}
	call, _ := guest.RefusalOf(pid)
	fmt.Print(call)
}

func TestARefusedCallExplainsAnExitUnlessTheProgramHasKeptWorking(t *testing.T) {
	for _, c := range []struct {
		what, lives string // see steps in machine.c
		isExplained bool
	}{
		{"nothing was refused", "m", false},
		{"it exits at its start", "r", true},
		{"it never works", "rs", true},
		{"it has begun to work", "rm", false},
		{"it exits again at its start", "r r", true},
		{"it has done without the call in an earlier life", "rm r", false},
		{"its other threads work for a moment", "mrm", true},
		{"it has worked for a second", "mrsm", false},
		{"it needs the call later, although not at its start", "rmsr", true},
		{"it gives up after three attempts", "mrsmrsmr", true},
		{"it tries the call for every request", "m" + strings.Repeat("rsm", 10) + "r", false},
	} {
		j := role(t, "refusals")
		j.Argv = append(j.Argv, strings.Fields(c.lives)...)
		j.Mounts = map[string]string{"machine": compile(t, "gcc", "machine.c")}
		result := run(t, j)
		if isExplained := result.Output == "io_uring_setup"; isExplained != c.isExplained {
			t.Errorf("%s: the refusal is %q", c.what, result.Output)
		}
		if (result.Refused == "io_uring_setup of machine") != strings.Contains(c.lives, "r") {
			t.Errorf("%s: the result lists %q", c.what, result.Refused)
		}
	}
}
