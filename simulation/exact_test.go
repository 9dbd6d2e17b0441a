//go:build !wasip1 && !race

package simulation

import (
	"encoding/json"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// CI runs this test without the race detector only: it compiles the tests again.
func TestASeedRepeatsExactlyAsWebAssembly(t *testing.T) {
	testenv.Slow(t)
	m, err := newMachine(t.Context(), &searching{
		t: t, program: os.Args[0], hooked: true, test: "^TestSearch$", call: "TestSearch#1",
	})
	if err != nil {
		t.Fatal(err)
	}
	plan := brief(t)
	run := func(seed uint64) string {
		t.Helper()
		one, output, err := m.play(t.Context(), plan, seed)
		if err != nil {
			t.Fatal(err, output)
		}
		if v := one.judge(t.Context(), plan); v.Verdict != checkers.Valid {
			t.Errorf("seed %d: %s", seed, v)
		}
		text, err := json.Marshal(one)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	first := run(1)
	if run(1) != first {
		t.Error("seed 1 gave something else the second time")
	}
	if run(2) == first {
		t.Error("seed 2 gave the same as seed 1")
	}
	small := share{Seed: "{seed: 3, nodes: 3, clients: 1, rate: 10, time: 2s, faults: []}", Step: 1, Runs: 4, Each: 2}
	one := m.runner(plan)(t.Context(), small, func(message) {})
	if one.Failure != "" || one.Seed != 4 || one.Operations < 10 || one.Operations > 25 {
		t.Errorf("a smaller test: %+v", one)
	}
}

func TestAFailureIsFoundAgainAsWebAssembly(t *testing.T) {
	testenv.Slow(t)
	failure := regexp.MustCompile(`(INVALID: linearizability: .*)\n.*\n *repeat: CAPSIZE_EXACT=1 CAPSIZE_SEED='(\{.*})' go`)
	run := func(environment ...string) (finding, seed string) {
		t.Helper()
		command := exec.Command(hookedProgram(t), "-test.run=^TestUnsynced$")
		command.Env = append(append(os.Environ(), "TMPDIR="+t.TempDir()), environment...)
		out, err := command.CombinedOutput()
		found := failure.FindStringSubmatch(string(out))
		if err == nil || found == nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return found[1], found[2]
	}
	finding, seed := run()
	if strings.Count(seed, "fault: ") != 1 {
		t.Errorf("the test is not small: %s", seed)
	}
	if again, _ := run(exactVariable+"=1", seedVariable+"="+seed); again != finding {
		t.Errorf("the command found\n%s\ninstead of\n%s", again, finding)
	}
}
