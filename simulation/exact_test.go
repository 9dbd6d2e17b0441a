package simulation

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

func TestASeedGivesTheSameHistoryInNewAndReusedSimulators(t *testing.T) {
	for _, name := range []string{"locks", "rpc"} {
		before := os.Args
		os.Args = []string{before[0], "-behaviour", name} // simulators get the flags of their test
		r := runnerOf(t, *brief(t).given)
		r.runsHere = false
		r.simulators = &simulators{t: t, program: hookedProgram(t), test: "TestBehaviour", call: "TestBehaviour#1"}
		run := func(test trial.Test) trial.Record {
			o, err := r.Run(t.Context(), test)
			if err != nil || !o.Decided() {
				t.Fatalf("%s: seed %d is not decided: %v", name, test.Plan.Seed, err)
			}
			return trial.RecordOf(o.Run.History)
		}
		tests := testsOf(t, r, 3)
		reused := lists.Map(tests, run)
		tests[2].NeedsNewProcess = true
		fresh := []trial.Record{run(tests[2])}
		r.simulators.endIdle()
		os.Args = before
		if comparison := trial.CompareRecords(reused[2], fresh[0], true); !comparison.Exact || len(fresh[0]) < 100 {
			t.Errorf("%s: %d events: %s", name, len(fresh[0]), comparison.Text)
		}
		if slices.Equal(reused[0], reused[1]) {
			t.Errorf("%s: two seeds gave the same history", name)
		}
	}
}

// failUnsynced runs a command that ends in TestUnsynced, which must fail.
func failUnsynced(t *testing.T, command *exec.Cmd, environment ...string) string {
	t.Helper()
	command.Env = slices.Concat(os.Environ(), []string{"TMPDIR=" + t.TempDir(), overlayVariable + "=1"}, environment)
	out, err := command.CombinedOutput()
	if err == nil {
		t.Fatalf("the test passes:\n%s", out)
	}
	return string(out)
}

// standInForDelve checks that it is asked for the hooks, and runs a program that has them.
const standInForDelve = `#!/bin/sh
test "$1" = test && test -s "${2##*-overlay=}" && test "$3" = -- || exit 64
shift 3
exec "$HOOKED" "$@"
`

func TestThePrintedCommandsRepeatAFailureExactly(t *testing.T) {
	failure := regexp.MustCompile(`(INVALID: linearizability: .*)\n.*\n *repeat: CAPSIZE_SEED='(\{.*})' go test.*\n` +
		`(?: *output: .*\n)? *debug: (.*)\n *again: a new process gave the same history`)
	test := func() *exec.Cmd { return exec.Command(hookedProgram(t), "-test.run=^TestUnsynced$") }
	out := failUnsynced(t, test(), shrinkVariable+"=10m") // a slow machine needs more than the default
	found := failure.FindStringSubmatch(out)
	if found == nil || strings.Count(found[2], "fault: ") != 1 {
		t.Fatalf("no small test: %s", out)
	}
	finding, seed, debug := found[1], seedVariable+"="+found[2], found[3]

	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "dlv"), []byte(standInForDelve), 0o700); err != nil {
		t.Fatal(err)
	}
	path := "PATH=" + bin + string(os.PathListSeparator) + os.Getenv("PATH")
	for name, out := range map[string]string{
		"repeat": failUnsynced(t, test(), seed),
		"debug":  failUnsynced(t, exec.Command("sh", "-c", debug), path, "HOOKED="+hookedProgram(t)),
	} {
		if !strings.Contains(out, finding) || strings.Contains(out, "history may differ") {
			t.Errorf("%s: want %s in\n%s", name, finding, out)
		}
	}
}

func TestAFailureWhoseHistoryDoesNotRepeatShowsTheFirstDifference(t *testing.T) {
	behave(t, hookedProgram(t), "process id", false,
		`INVALID: state-agreement.*again: a new process gave another history and failed too.*first: \{.*again: \{`)
}

func TestASeedThatPassesIsNotTriedAgainAndAgain(t *testing.T) {
	testenv.Slow(t)
	behave(t, hookedProgram(t), "pool", true, "no violation in 2 runs of this seed", seedVariable+"=2", overlayVariable+"=1")
}
