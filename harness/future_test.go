package harness

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/lockstep"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// supervisedStore returns a plan for testdata/store.py, which it copies to a directory of its own. The start command is
// a shell, which searches the PATH.
func supervisedStore(t *testing.T, dir string) Plan {
	t.Helper()
	testenv.Slow(t)
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" || !files.Exists("/usr/bin/python3") {
		t.Skip("python3 is not installed, or the supervisor needs Linux on amd64")
	}
	const system = `name: store
files: [{from: store.py}]
ports: {client: {number: 8000}}
start: [sh, -c, 'env true; exec /usr/bin/python3 store.py {{.Listen "client"}}']
data: data
client:
  get: {method: GET, path: '/{{.Key}}', answers: [{status: 200, means: ok, value: body}, {status: 404, means: not-found}]}
  put: {method: PUT, path: '/{{.Key}}', body: '{{.Value}}', answers: [{status: 200, means: ok}]}
`
	plan := DefaultPlan()
	plan.System = filepath.Join(dir, "store.yaml")
	program, readErr := os.ReadFile("testdata/store.py")
	err := errors.Join(readErr, os.MkdirAll(dir, 0o755), os.WriteFile(plan.System, []byte(system), 0o644),
		os.WriteFile(filepath.Join(dir, "store.py"), program, 0o644))
	if err != nil {
		t.Fatal(err)
	}
	ResolveSystem(&plan, "")
	plan.Cluster = plans.Virtual
	plan.Nodes = 1
	plan.Concurrency = 3
	plan.Seed = 8 // lets threads fall behind
	plan.Rate = 100
	plan.TimeLimit = 400 * time.Millisecond
	return plan
}

// runSteps runs a plan with a schedule whose steps are the given lines.
func runSteps(t *testing.T, plan Plan, steps ...string) RunResult {
	t.Helper()
	plan.Runs = t.TempDir()
	plan.Schedule = filepath.Join(plan.Runs, "faults.yaml")
	if err := os.WriteFile(plan.Schedule, []byte("steps: ["+strings.Join(steps, ", ")+"]"), 0o644); err != nil {
		t.Fatal(err)
	}
	result, err := RunOptions{Session: session, OmitReports: true}.Run(t.Context(), plan)
	if err != nil {
		t.Fatal(err)
	}
	for _, problem := range result.Facts.Failures {
		if strings.Contains(problem.Text, lockstep.ErrUnavailable.Error()) {
			t.Skip(problem.Text)
		}
	}
	return result
}

// wantSamePast demands that two runs have the same events before a time, and that there are some.
func wantSamePast(t *testing.T, what string, a, b RunResult, until time.Duration) {
	t.Helper()
	past := func(result RunResult) (lines []string) {
		for _, e := range result.Report.History {
			if e.Time < until {
				line, _ := json.Marshal(&e)
				lines = append(lines, string(line))
			}
		}
		return lines
	}
	first, second := past(a), past(b)
	if len(first) < 10 {
		t.Fatalf("%s: only %d events: %v", what, len(first), a.Facts.Failures)
	}
	for i, line := range first {
		if i >= len(second) || line != second[i] {
			t.Errorf("%s changes the event %d of %d: %s", what, i, len(first), line)
			return
		}
	}
	if len(second) > len(first) {
		t.Errorf("%s adds the event %s", what, second[len(first)])
	}
}

// testFuture compares a test with one fault to the same test without it, and with a longer future. later has steps that
// begin 250 ms after the clients, or later.
func testFuture(t *testing.T, plan Plan, later ...string) {
	const first = "{at: 100ms, duration: %s, fault: pause, target: n1}"
	short := runSteps(t, plan, fmt.Sprintf(first, "50ms"))
	wantSamePast(t, "removing the only fault", short, runSteps(t, plan), 100*time.Millisecond)

	plan.TimeLimit *= 2
	long := runSteps(t, plan, fmt.Sprintf(first, "50ms"))
	wantSamePast(t, "a later time limit", short, long, plan.TimeLimit/2)
	wantSamePast(t, "a longer fault", long, runSteps(t, plan, fmt.Sprintf(first, "555ms")), 150*time.Millisecond)
	disturbed := runSteps(t, plan, append([]string{fmt.Sprintf(first, "50ms")}, later...)...)
	wantSamePast(t, "later faults", long, disturbed, 250*time.Millisecond)
	if faults := histories.FaultIntervals(disturbed.Report.History); len(faults) < 3 {
		t.Errorf("only %d faults have happened: %v", len(faults), disturbed.Facts.Failures)
	}
}

func TestUnderTheSupervisorTheFutureDoesNotChangeThePast(t *testing.T) {
	plan := supervisedStore(t, t.TempDir())
	plan.Overtime = time.Second
	later := []string{
		"{at: 250ms, duration: 20ms, fault: pause, target: origin, when: {log: PUT}}",
		"{at: 300ms, duration: 20ms, fault: clock, target: n1, after-recovery: true}",
	}
	if files.Exists("/dev/fuse") && os.Geteuid() == 0 {
		later = append(later, "{at: 500ms, duration: 20ms, fault: power-failure, target: n1}")
	}
	testFuture(t, plan, later...)
}

func TestInTheSimulatorTheFutureDoesNotChangeThePast(t *testing.T) {
	testenv.Slow(t)
	t.Cleanup(session.EndSimulators)
	for seed, overtime := range []time.Duration{0, time.Second} {
		plan := DefaultPlan()
		plan.Cluster = plans.Virtual
		plan.Seed = uint64(seed + 1)
		plan.Rate = 500
		plan.TimeLimit = 400 * time.Millisecond
		plan.Overtime = overtime
		testFuture(t, plan,
			"{at: 250ms, duration: 20ms, fault: pause, target: origin, when: {state: acknowledged}}",
			"{at: 260ms, duration: 20ms, fault: pause, target: origin, when: {trace: Commit}}",
			"{at: 270ms, duration: 20ms, fault: cpu, target: n2, params: {delay: 10ms}}",
			"{at: 280ms, duration: 20ms, fault: cpu, target: n3}",
			"{at: 300ms, duration: 20ms, fault: power-failure, target: n1}",
			"{at: 350ms, duration: 20ms, fault: clock, target: n1}",
			"{at: 400ms, duration: 20ms, fault: transfer, after-recovery: true}")
	}
}

func TestASupervisedHistoryDependsNeitherOnPathsNorOnFilesThatAreNeverRead(t *testing.T) {
	notes := filepath.Join(t.TempDir(), "notes")
	runIn := func(dir string) RunResult {
		plan := supervisedStore(t, dir)
		plan.NodeEnv = []string{"NOTES=" + notes}
		return runSteps(t, plan, "{at: 100ms, duration: 50ms, fault: kill, target: n1}")
	}
	first := runIn(t.TempDir())
	if err := os.WriteFile(notes, make([]byte, 5000), 0o644); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", "/missing:"+filepath.Dir(notes)+":"+os.Getenv("PATH"))
	second := runIn(filepath.Join(t.TempDir(), "a", "much", "longer", "path"))
	wantSamePast(t, "the machine", first, second, histories.Forever)
}

func TestUnderTheSupervisorEachLogLineHasItsExactTime(t *testing.T) {
	plan := supervisedStore(t, t.TempDir())
	plan.Seed = 1 // delays no thread between its reading of the clock and its write
	result := runSteps(t, plan, "{at: 100ms, duration: 50ms, fault: kill, target: n1}")
	path := filepath.Join(Directory(result.Report.Dir).Node("n1"), "db.log")
	log, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	arrivals := logfile.LoadArrivals(path)
	var offset, lines int64
	for line := range bytes.Lines(log) {
		at := slices.IndexFunc(arrivals, func(a logfile.Arrival) bool { return a.End > offset })
		offset += int64(len(line))
		var own int64
		if _, err := fmt.Sscan(string(line), &own); err != nil {
			continue
		}
		lines++
		if at < 0 || arrivals[at].By < own || arrivals[at].By > own+int64(200*time.Microsecond) {
			t.Fatalf("the line %q has the arrival %d of %v", line, at, arrivals)
		}
	}
	if lines < 10 || !arrivals.AreExact() {
		t.Errorf("%d lines have the arrivals %v", lines, arrivals)
	}
}

func TestANodeThatHangsIsNamedAndKeepsItsLog(t *testing.T) {
	testenv.Nightly(t)
	plan := supervisedStore(t, t.TempDir())
	plan.NodeEnv = []string{"HANGS=1"}
	result := runSteps(t, plan)
	log, _ := os.ReadFile(filepath.Join(Directory(result.Report.Dir).Node("n1"), "db.log"))
	failures := result.Facts.Failures
	if len(failures) != 1 || failures[0].Kind != rundir.NodeHung || failures[0].Node != "n1" || string(log) != "counting\n" {
		t.Errorf("the failures are %+v, and the log is %q", failures, log)
	}
}

func TestASupervisedNodeThatRestoresItsStateFromTheRealMachineIsNotValid(t *testing.T) {
	for reads, want := range map[string]Status{"": StatusValid, "yes": StatusUnknown} {
		plan := supervisedStore(t, t.TempDir())
		// The supervisor gives the nodes a /tmp of their own.
		journal, err := os.CreateTemp("/var/tmp", "capsize-journal-")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = errors.Join(journal.Close(), os.Remove(journal.Name())) })
		plan.NodeEnv = []string{"JOURNAL=" + journal.Name(), "READS_JOURNAL=" + reads}
		plan.TimeLimit = time.Second
		plan.MinOK = 1
		j := runSteps(t, plan, "{at: 100ms, duration: 50ms, fault: power-failure, target: n1}").Judgement
		if j.Status != want || want == StatusUnknown && !strings.Contains(fmt.Sprint(j.Headline, j.Notes), journal.Name()) {
			t.Errorf("reading %q, the status is %s, want %s: %s", reads, j.Status, want, j.Headline)
		}
	}
}
