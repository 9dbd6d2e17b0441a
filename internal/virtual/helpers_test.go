package virtual_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestHelpersInGoRunInsideTheSimulation(t *testing.T) {
	testenv.Slow(t)
	t.Cleanup(session.EndSimulators)
	// run returns the history, followed by the log of the server, which uses what Go 1.27 has added.
	run := func(setting string) (*harness.Judgement, string) {
		plan := virtualPlan(t, "testdata/lines/lines.yaml")
		plan.Seed = 1
		plan.Nodes = 1
		plan.Rate = 100
		plan.MinOK = 10
		plan.TimeLimit = 5 * time.Second
		plan.Nemesis = []string{"pause"}
		plan.Settings = []string{setting}
		judgement, report, err := runInSession(t, plan)
		if err != nil {
			t.Fatal(err)
		}
		history, err := os.ReadFile(harness.Directory(report.Dir).History())
		if err != nil {
			t.Fatal(err)
		}
		log, _ := os.ReadFile(filepath.Join(harness.Directory(report.Dir).Node("n1"), "db.log"))
		return judgement, string(history) + string(log)
	}
	valid, history := run("stale=false")
	if valid.Status != harness.StatusValid || !strings.Contains(history, `"term":7`) {
		t.Errorf("%s: %s; the status command has answered: %t", valid.Verdict, valid.Headline, strings.Contains(history, `"term":7`))
	}
	for _, want := range []string{`"source":"server"`, `"stale":false`, `"count":10`, `"writes":9`} {
		if !strings.Contains(history, want) {
			t.Errorf("the log of the server lacks %s", want)
		}
	}
	if _, again := run("stale=false"); again != history {
		t.Error("the seed has given another history or log")
	}
	if stale, _ := run("stale=true"); stale.Status != harness.StatusInvalid {
		t.Errorf("a server that ignores writes is %s: %s", stale.Verdict, stale.Headline)
	}
	forks, _ := run("client=fork")
	if forks.Status != harness.StatusFailed || !strings.Contains(forks.Headline, "client: ") {
		t.Errorf("with a client that cannot be simulated the run is %s: %s", forks.Verdict, forks.Headline)
	}
}

func TestAClientProgramDoesNotWaitForTheInputOfAnother(t *testing.T) {
	testenv.Slow(t)
	t.Cleanup(session.EndSimulators)
	plan := virtualPlan(t, "testdata/lines/lines.yaml")
	plan.Seed = 1
	plan.Nodes = 1
	plan.Rate = 5
	plan.TimeLimit = 10 * time.Second
	plan.Nemesis = []string{"none"}
	_, report, err := runInSession(t, plan)
	if err != nil {
		t.Fatal(err)
	}
	invoked := make(map[int]time.Duration)
	for _, e := range report.History {
		if e.Type == histories.Invoke {
			invoked[e.Process] = e.Time
		} else if took := e.Time - invoked[e.Process]; e.Process >= 0 && took > 50*time.Millisecond {
			t.Fatalf("without a fault, an operation took %s: %+v", took, e)
		}
	}
	if len(invoked) < plan.Concurrency {
		t.Errorf("only %d clients have sent an operation", len(invoked))
	}
}

func TestAStopCommandEndsASimulatedNode(t *testing.T) {
	testenv.Slow(t)
	t.Cleanup(session.EndSimulators)
	plan := virtualPlan(t, "testdata/lines/lines.yaml")
	plan.Nodes = 1
	plan.Rate = 20
	plan.TimeLimit = 3 * time.Second
	faults := &schedule.Schedule{Steps: []schedule.Step{{At: time.Second, Duration: time.Second, Fault: "term", Target: "n1"}}}
	result, err := harness.RunOptions{Session: session, Faults: faults, OmitReports: true}.Run(t.Context(), plan)
	if err != nil {
		t.Fatal(err)
	}
	log, err := os.ReadFile(filepath.Join(harness.Directory(result.Report.Dir).Node("n1"), "db.log"))
	if err != nil || !strings.Contains(string(log), "shutting down") {
		t.Errorf("the log is %q: %v", log, err)
	}
}
