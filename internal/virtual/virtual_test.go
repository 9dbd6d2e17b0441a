//go:build linux

package virtual_test

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/capsizetest"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/internal/virtual/simulator"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
	"github.com/capsize-raft/capsize/systems"
)

// Only generated code calls these functions, so this checks their types.
var (
	_ func(variables int, run func())                = simulator.Main
	_ func(name string, variables int, run func())   = simulator.AddHelper
	_ func(systems.Simulated)                        = simulator.UseAdapter
	_ func([]byte, []byte, string, *func(block int)) = simulator.Cover
)

const example = "../../docs/examples/unchanged/store.yaml"

func virtualPlan(t *testing.T, system string) harness.Plan {
	plan := harness.DefaultPlan()
	plan.System, plan.SystemFile, plan.Cluster, plan.Runs = "command", system, plans.Virtual, t.TempDir()
	return plan
}

// probe runs testdata/probe. It returns the status, and what a person reads of the run.
func probe(t *testing.T, nodes int, then string, steps ...schedule.Step) (harness.Status, string) {
	t.Helper()
	plan, outside := virtualPlan(t, "testdata/probe/probe.yaml"), filepath.Join(t.TempDir(), "owner")
	plan.Nodes, plan.Rate, plan.TimeLimit, plan.MinOK, plan.Nemesis = nodes, 50, 4*time.Second, 1, []string{"none"}
	plan.Seed = 1 // with some seeds, the clients overwrite lost values before they read them
	plan.Settings = []string{"then=" + then, "outside=" + outside}
	if len(steps) > 0 {
		plan.Schedule = filepath.Join(t.TempDir(), "schedule.yaml")
		if err := (schedule.Schedule{Steps: steps}).Save(plan.Schedule); err != nil {
			t.Fatal(err)
		}
	}
	judgement, report, err := runInSession(t, plan)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(outside); err == nil {
		t.Error("a node has written a file of this machine")
	}
	text := judgement.Headline + "\n" + strings.Join(judgement.Notes, "\n")
	for _, result := range judgement.Results {
		text += "\n" + result.Checker + ": " + result.Summary
	}
	for _, name := range []string{"nodes/n1/db.log", "goroutines.txt"} {
		content, _ := os.ReadFile(filepath.Join(report.Dir, name))
		text += "\n" + string(content)
	}
	return judgement.Status, text
}

func TestEveryProcessBeginsAsARealOneWould(t *testing.T) {
	testenv.Nightly(t)
	step := func(at time.Duration, fault string) schedule.Step {
		return schedule.Step{At: at * time.Second / 2, Duration: time.Second / 4, Fault: fault, Target: "n1"}
	}
	status, text := probe(t, 1, "", step(1, "kill"), step(3, "power-failure"), step(5, "pause"))
	if status != harness.StatusValid || strings.Count(text, "started n1 2000\n") != 3 {
		t.Errorf("after restarts: %s: %s", status, text)
	}
	// Three nodes of this store share nothing, so clients see different values, but no process notices another.
	if status, text = probe(t, 3, ""); status != harness.StatusInvalid || !strings.Contains(text, "exits: no process") {
		t.Errorf("with three nodes: %s: %s", status, text)
	}
	jump := schedule.Step{Duration: 2 * time.Second, Fault: "clock", Target: "n1", Params: schedule.Params{"by": "1h"}}
	if _, text = probe(t, 1, "clock", jump); !strings.Contains(text, "the hour is 1\n") {
		t.Errorf("after a jump of the clock: %s", text)
	}
}

func TestARefusalAtEveryStartDoesNotExcuseAnExitAfterARestart(t *testing.T) {
	testenv.Nightly(t)
	kill := schedule.Step{At: time.Second / 10, Duration: time.Second / 10, Fault: "kill", Target: "n1"}
	if status, text := probe(t, 1, "survived at the start", kill); status != harness.StatusInvalid {
		t.Errorf("%s: %s", status, text)
	}
}

func TestANodeIsRestartedAfterAKnownExitWhileTheClusterStarts(t *testing.T) {
	testenv.Nightly(t)
	described, err := os.ReadFile("testdata/probe/probe.yaml")
	if err != nil {
		t.Fatal(err)
	}
	dir, err := filepath.Abs("testdata/probe")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "known.yaml")
	described = append(described, "known: [{kind: crash, match: too early}]\ndirectory: "+dir...)
	if err := os.WriteFile(file, described, 0o600); err != nil {
		t.Fatal(err)
	}
	plan := virtualPlan(t, file)
	plan.Nodes, plan.TimeLimit, plan.MinOK, plan.Nemesis = 1, time.Second, 1, []string{"none"}
	plan.Settings = []string{"then=exit at the first start"}
	judgement, _, err := runInSession(t, plan)
	if err != nil || judgement.Status != harness.StatusValid {
		t.Errorf("%s: %s, %v", judgement.Status, judgement.Headline, err)
	}
}

func TestTheStackOfAPanicEndsWithTheMainOfTheProgram(t *testing.T) {
	testenv.Nightly(t)
	kill := schedule.Step{At: time.Second / 10, Duration: time.Second / 10, Fault: "kill", Target: "n1"}
	_, text := probe(t, 1, "panic at a restart", kill)
	if !regexp.MustCompile(`(?m)^main\.main\(\)\n\t.*probe/main\.go:.*\n(\n|\z)`).MatchString(text) {
		t.Error(text)
	}
}

func TestTheEndOfAProcessAndWhatIsNotSimulatedAreNamed(t *testing.T) {
	testenv.Nightly(t)
	for then, want := range map[string]struct {
		status harness.Status
		texts  []string
	}{
		"exit":     {harness.StatusInvalid, []string{"n1 exited unexpectedly: exit status 7"}},
		"signal":   {harness.StatusInvalid, []string{"n1 exited unexpectedly: exit status 143"}},
		"panic":    {harness.StatusInvalid, []string{"exit status 2: panic: on purpose", "testdata/probe/main.go:"}},
		"fatal":    {harness.StatusInvalid, []string{"exit status 2: fatal error: sync: unlock of unlocked mutex"}},
		"fault":    {harness.StatusInvalid, []string{"fatal error: fault", "SIGBUS", "node n1]:\nmain.misbehave"}},
		"deadlock": {harness.StatusInvalid, []string{"goroutines.txt has", "main.misbehave"}},
		"child":    {harness.StatusFailed, []string{"a child process in os/exec.(*Cmd).Run ("}},
		"limits": {harness.StatusValid, []string{
			"a socket of family 16, type 3 and protocol 0 in syscall.Socket (", "the file /proc/diskstats in os.ReadFile (",
		}},
		"refused":  {harness.StatusFailed, []string{"inotify_init1 in syscall.InotifyInit1 (", "then ended with exit status 2: panic: no watches"}},
		"survived": {harness.StatusInvalid, []string{"n1 exited unexpectedly: exit status 7"}},
		"quoted":   {harness.StatusFailed, []string{"inotify_init1 in syscall.InotifyInit1 (", "exit status 1"}},
	} {
		status, text := probe(t, 1, then)
		for _, part := range want.texts {
			if status != want.status || !strings.Contains(text, part) {
				t.Errorf("%s: %s, want %s with %q:\n%s", then, status, want.status, part, text)
			}
		}
	}
}

// repeats runs seeds under faults, each in a new simulator, and then all of them in one, in the opposite order.
func repeats(t *testing.T, plan harness.Plan, seeds uint64) {
	t.Helper()
	history := func(seed uint64) trial.Record {
		plan.Seed, plan.Nodes, plan.Rate, plan.TimeLimit, plan.MinOK = seed, 3, 50, 20*time.Second, 1
		plan.Nemesis, plan.NemesisInterval = []string{"all"}, time.Second
		_, report, err := runInSession(t, plan)
		if err != nil || len(report.History) < 100 {
			t.Fatalf("seed %d: %+v, %v", seed, report, err)
		}
		if slices.Contains(report.Notes, virtual.UnsafeReuseNote) {
			t.Errorf("seed %d: %s", seed, virtual.UnsafeReuseNote)
		}
		return trial.RecordOf(report.History)
	}
	first := make(map[uint64]trial.Record)
	for seed := uint64(1); seed <= seeds; seed++ {
		session.EndSimulators()
		first[seed] = history(seed)
		if slices.Equal(first[seed], first[seed-1]) {
			t.Errorf("seed %d gave the history of the one before", seed)
		}
	}
	for seed := seeds; seed > 0; seed-- {
		if comparison := trial.CompareRecords(first[seed], history(seed), true); !comparison.Exact {
			t.Errorf("seed %d: %s", seed, comparison.Text)
		}
	}
}

func TestASeedGivesTheSameHistoryInNewAndReusedProcesses(t *testing.T) {
	testenv.Nightly(t)
	repeats(t, virtualPlan(t, example), 2)
}

func TestTwentySeedsOfTheReferenceNodeRepeat(t *testing.T) {
	testenv.Nightly(t)
	repeats(t, virtualPlan(t, "../../docs/examples/raftnode.yaml"), 20)
}

func TestTheExampleIsValidOnlyIfItSyncs(t *testing.T) {
	testenv.Nightly(t)
	plan := virtualPlan(t, example)
	plan.Nodes, plan.Rate, plan.TimeLimit, plan.MinOK = 3, 50, 30*time.Second, 10
	plan.Nemesis, plan.RecoveryLimit = []string{"partition", "packet", "pause", "kill", "power-failure"}, time.Minute
	plan.ServeWithin = "none"
	plan.Seed = 1
	judgement, _, err := runInSession(t, plan)
	if err != nil || judgement.Status != harness.StatusValid {
		t.Fatalf("%+v, %v", judgement, err)
	}

	plan = virtualPlan(t, example)
	plan.Settings, plan.Nemesis, plan.Nodes = []string{"sync=false"}, []string{"power-failure"}, 3
	result, err := search.Run(t.Context(), harness.Runner{Session: session}, search.Options{Plan: plan, Budget: time.Hour, Tests: 50, Shrink: 2 * time.Second})
	if err != nil || len(result.Failures) == 0 {
		t.Fatalf("without syncs: %+v, %v", result, err)
	}
	if f := result.Failures[0]; f.Repeated != "a new process gave the same history" ||
		!strings.Contains(f.Real, " run --config ") || !strings.Contains(f.Command, " simulate --config ") {
		t.Errorf("%+v", f)
	}
	code := result.Coverage.Code
	if len(code) != 1 || code[0].Ran == 0 || code[0].Ran == code[0].Statements ||
		slices.ContainsFunc(code[0].NeverRan, func(f results.UnusedFunction) bool { return f.Name == "main" }) {
		t.Errorf("the coverage of its code: %+v", code)
	}
}

func TestAFailureThatDependsOnAnAddressShowsItsFirstDifference(t *testing.T) {
	testenv.Nightly(t)
	plan := virtualPlan(t, "testdata/probe/probe.yaml")
	plan.Nodes, plan.Nemesis, plan.Settings = 1, []string{"none"}, []string{"then=address"}
	result, err := search.Run(t.Context(), harness.Runner{Session: session}, search.Options{Plan: plan, Budget: time.Hour, Tests: 5})
	if err != nil || len(result.Failures) == 0 {
		t.Fatalf("%+v, %v", result, err)
	}
	want := regexp.MustCompile(`another history and failed too.*\n.*first: .*stopped at \w.*\n.*again: .*stopped at \w`)
	if got := result.Failures[0].Repeated; !want.MatchString(got) {
		t.Error(got)
	}
}

// Most public Rafts have no status, and some followers answer with an error that has other meanings too.
func TestTheLeaderIsFoundWithoutAStatus(t *testing.T) {
	testenv.Nightly(t)
	text, err := os.ReadFile(example)
	dir, absErr := filepath.Abs(filepath.Dir(example))
	if err = errors.Join(err, absErr); err != nil {
		t.Fatal(err)
	}
	for source, without := range map[string]string{
		"a line of the log": `(?m)^status:.*`, "refusals": `(?m)^(status|leader-line):.*`,
		"ambiguous errors": `(?m)^(status|leader-line):.*|.*not-leader.*`,
	} {
		plan := virtualPlan(t, filepath.Join(t.TempDir(), "store.yaml"))
		plan.Nodes, plan.Rate, plan.TimeLimit, plan.MinOK, plan.ProbeEachNode = 3, 50, 15*time.Second, 10, true
		plan.Schedule, plan.RecoveryLimit = filepath.Join(t.TempDir(), "schedule.yaml"), time.Minute
		steps := []schedule.Step{
			{At: time.Second, Duration: 4 * time.Second, Fault: "kill", Target: schedule.Leader},
			{At: 8 * time.Second, Duration: 4 * time.Second, Fault: "kill", Target: schedule.Leader},
		}
		changed := regexp.MustCompile(without).ReplaceAllString(string(text), "") + "directory: " + dir
		if err := errors.Join(os.WriteFile(plan.SystemFile, []byte(changed), 0o644),
			schedule.Schedule{Steps: steps}.Save(plan.Schedule)); err != nil {
			t.Fatal(err)
		}
		judgement, report, err := runInSession(t, plan)
		if err != nil || judgement.Status != harness.StatusValid {
			t.Fatalf("%s: %+v, %v", source, judgement, err)
		}
		var leaders []string
		probes := 0
		for _, e := range report.History {
			if e.Fault != nil && e.Fault.Phase == histories.TookEffect && e.Fault.Leader != "" {
				leaders = append(leaders, e.Fault.Leader)
			} else if e.F == histories.Probed && (e.Key == histories.WriteHealed || e.Key == histories.WriteStopped) {
				probes++
			}
		}
		if len(slices.Compact(leaders)) != 2 || probes != 1+plan.Nodes {
			t.Errorf("%s: the leaders %q were killed, and %d writes were demanded after healing", source, leaders, probes)
		}
	}
}

func TestTheExampleFromAGoTest(t *testing.T) {
	testenv.Nightly(t)
	capsizetest.Simulate(t, example, time.Minute)
}

func TestWhatCannotBeSimulatedIsRejectedBeforeABuild(t *testing.T) {
	const requests = "client: {get: {method: GET, path: /, answers: [{means: fail}]}, " +
		"put: {method: PUT, path: /, answers: [{means: ok}]}}\n"
	for text, want := range map[string]string{
		"package: .\nstart: [/bin/sh, -c, a]\n" + requests:                      "not of /bin/sh",
		"package: .\nstart: [./a]\nclient: {program: [b]}":                      "client.program is a child process",
		"package: .\npackages: {b: ./b}\nstart: [./a]\nclient: {program: [b]}":  "",
		"package: .\nstart: [./a]\nform: [{command: [./a, join]}]\n" + requests: "",
		"package: .\nstart: [./a]\nform: [{command: [./b]}]\n" + requests:       "form[0].command is a child process",
		"package: .\nstart: [./a]\n" + requests:                                 "",
	} {
		path := filepath.Join(t.TempDir(), "a.yaml")
		if err := os.WriteFile(path, []byte("name: a\nports: {client: {number: 80}}\n"+text), 0o644); err != nil {
			t.Fatal(err)
		}
		plan := virtualPlan(t, path)
		if err := harness.Validate(&plan); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

// session lets the tests share their simulators, because even finding one in the cache takes a second.
var session = new(harness.Session)

func runInSession(t *testing.T, plan harness.Plan) (*harness.Judgement, *reports.Run, error) {
	result, err := harness.RunOptions{Session: session}.Run(t.Context(), plan)
	return result.Judgement, result.Report, err
}
