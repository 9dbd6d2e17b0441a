package lockstep

import (
	"os/exec"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/lockstep/job"
)

// child returns a job in which a program runs as a node does: not as the first process, and not from its file.
func child(t testing.TB, program string, arguments ...string) job.Job {
	j := jobOf(slices.Concat([]string{needs(t, "sh"), "-c", `./program "$@"; exit $?`, "sh"}, arguments)...)
	j.Mounts = map[string]string{"program": program}
	return j
}

// probeLinux runs the probes side by side without a supervisor, and returns their outputs.
func probeLinux(t *testing.T, program, seed string, names []string) []string {
	outputs := make([]string, len(names))
	var all sync.WaitGroup
	for i, name := range names {
		command := exec.Command(program, seed, name)
		command.Dir = t.TempDir()
		all.Go(func() {
			output, err := command.Output()
			if err != nil || strings.Contains(string(output), "FAILED") {
				t.Errorf("%s does not work on Linux itself: %v\n%s", name, err, output)
			}
			outputs[i] = strings.TrimPrefix(string(output), "== ")
		})
	}
	all.Wait()
	return outputs
}

// compareWithLinux runs probes under the supervisor, and demands the outputs that they have had on Linux.
func compareWithLinux(t *testing.T, j job.Job, want []string) job.Result {
	t.Helper()
	result := run(t, j)
	got := strings.Split("\n"+result.Output, "\n== ")[1:]
	if len(got) != len(want) {
		t.Fatalf("%d of %d probes have run:\n%s", len(got), len(want), result.Output)
	}
	for i := range want {
		supervised := strings.Split(strings.TrimSpace(got[i])+"\nthe end", "\n")
		native := strings.Split(strings.TrimSpace(want[i])+"\nthe end", "\n")
		for line := range min(len(supervised), len(native)) {
			if supervised[line] != native[line] {
				t.Errorf("with the seed %d, line %d of %s differs:\n     Linux: %s\nsupervisor: %s", j.Seed, line, native[0],
					native[line], supervised[line])
				break
			}
		}
	}
	return result
}

func TestProbesPrintTheSameAsOnLinux(t *testing.T) {
	testenv.Slow(t)
	program := compile(t, "gcc", "probes.c", "-pthread")
	list, err := exec.Command(program).Output()
	if err != nil {
		t.Fatal(err)
	}
	names := strings.Fields(string(list))
	want := probeLinux(t, program, "1", names)
	j := child(t, program, append([]string{"1"}, names...)...)
	first := compareWithLinux(t, j, want)
	if again := run(t, j); !reflect.DeepEqual(again, first) {
		t.Errorf("two runs of one seed differ: %d calls and %d calls", first.Calls, again.Calls)
	}
	j.Seed++
	j.ServesFUSE = true // which gives the calls on files other handlers
	compareWithLinux(t, j, want)
}

func TestManyRandomCallsReturnTheSameAsOnLinux(t *testing.T) {
	testenv.Nightly(t)
	program := compile(t, "gcc", "probes.c", "-pthread")
	for seed := range 40 {
		text := strconv.Itoa(seed + 2)
		t.Run(text, func(t *testing.T) {
			t.Parallel()
			compareWithLinux(t, child(t, program, text, "random_calls"), probeLinux(t, program, text, []string{"random_calls"}))
		})
	}
}
