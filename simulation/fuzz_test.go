package simulation

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// FuzzSearch is run by TestAFuzzerFindsFaults, which sets the bug.
func FuzzSearch(f *testing.F) {
	Fuzz(f, Plan{TimeLimit: 10 * second, Nemesis: []string{"power-failure", "kill"}}, open(os.Getenv(failing)))
}

func TestAFuzzerFindsFaults(t *testing.T) {
	testenv.Slow(t)
	dir := t.TempDir()
	run := func(arguments ...string) (string, error) {
		command := exec.Command(os.Args[0], arguments...)
		command.Dir = dir
		command.Env = append(os.Environ(), failing+"=writes are not synced")
		out, err := command.CombinedOutput()
		return string(out), err
	}
	if out, err := run("-test.run=^FuzzSearch$"); err != nil {
		t.Fatalf("the bug needs a fault, and none was chosen yet: %v\n%s", err, out)
	}
	out, err := run("-test.run=^$", "-test.fuzz=^FuzzSearch$", "-test.fuzzcachedir="+t.TempDir(), "-test.parallel=1",
		"-test.fuzztime=2000x", "-test.fuzzminimizetime=20x")
	if err == nil || !strings.Contains(out, "Failing input written to testdata/fuzz/FuzzSearch/") {
		t.Fatalf("%v\n%s", err, out)
	}
	if out, err := run("-test.run=^FuzzSearch$"); err == nil || !strings.Contains(out, "INVALID: linearizability") ||
		!strings.Contains(out, "repeat: go test -run '^FuzzSearch$/^") {
		t.Errorf("the input that was found: %v\n%s", err, out)
	}
}

func FuzzEachInputIsASchedule(f *testing.F) {
	plan, err := Plan{}.forTest()
	if err != nil {
		f.Fatal(err)
	}
	templates := templatesOf(&plan)
	f.Add([]byte(nil))
	f.Add([]byte{1, 2, 3, 255, 255, 255, 7, 0, 0, 9})
	f.Fuzz(func(t *testing.T, input []byte) {
		limit := fuzzTime(&plan, input)
		steps := faultsOf(templates, input, limit)
		err := schedule.Schedule{Steps: steps}.Validate(plan.nodeNames(), limit)
		if err != nil || limit < fuzzEnd || limit > fuzzLimit || len(steps) > len(input)/fuzzStep {
			t.Errorf("%s, %d faults: %v", limit, len(steps), err)
		}
	})
}
