package kinds

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// strictServer runs testdata/strict on one kind of cluster.
type strictServer struct {
	cluster string
	dir     string // has the program and its files
	file    string // the text of the system file
}

func newStrictServer(t *testing.T, cluster string) strictServer {
	s := strictServer{cluster: cluster, dir: t.TempDir()}
	source, err := filepath.Abs("testdata/strict")
	if err == nil {
		err = os.CopyFS(s.dir, os.DirFS(source))
	}
	if err != nil {
		t.Fatal(err)
	}
	s.file = strings.Replace(readFile(t, source, "strict.yaml"), "package: .", "package: "+source, 1)
	if cluster == plans.Virtual {
		t.Cleanup(session.EndSimulators)
		return s
	}
	build := exec.Command("go", "build", "-tags=strict", "-ldflags=-X 'main.release=1.0 beta'", "-o", s.dir, source)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return s
}

func (s strictServer) plan(t *testing.T, file, bugs string) harness.Plan {
	plan := harness.DefaultPlan()
	plan.System = "command"
	plan.SystemFile = filepath.Join(s.dir, "strict.yaml")
	if err := os.WriteFile(plan.SystemFile, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	plan.Cluster = s.cluster
	plan.Runs = t.TempDir()
	plan.Seed = 1
	plan.Nodes = 2
	plan.Rate = 200
	plan.MinOK = 10
	plan.TimeLimit = 2 * time.Second
	plan.Settings = []string{"bugs=" + bugs}
	return plan
}

func run(t *testing.T, plan harness.Plan, steps ...schedule.Step) (*harness.Judgement, string) {
	t.Helper()
	plan.Nemesis = []string{"none"}
	var options harness.RunOptions
	if len(steps) > 0 {
		options.Faults = &schedule.Schedule{Steps: steps}
	}
	result, err := options.Run(t.Context(), plan)
	if err != nil {
		t.Fatal(err)
	}
	return result.Judgement, result.Report.Dir
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestAnOrdinaryServerGetsWhatItNeeds(t *testing.T) {
	testenv.Slow(t)
	for _, cluster := range []string{"local", plans.Virtual} {
		t.Run(cluster, func(t *testing.T) {
			s := newStrictServer(t, cluster)
			step := func(at time.Duration, fault, target string) schedule.Step {
				return schedule.Step{At: at * time.Millisecond, Duration: 300 * time.Millisecond, Fault: fault, Target: target}
			}
			steps := []schedule.Step{step(200, "partition", "n2"), step(700, "kill", "n2")}
			if cluster == plans.Virtual {
				steps = append(steps, step(1200, "readdress", "n2"))
			}
			plan := s.plan(t, s.file, "none")
			if cluster != plans.Virtual { // a busy machine may begin the steps late
				plan.TimeLimit = 4 * time.Second
				plan.Rate = 100
			}
			j, dir := run(t, plan, steps...)
			if j.Status != harness.StatusValid {
				t.Fatalf("%s: %s", j.Verdict, j.Headline)
			}
			if log := readFile(t, dir, "nodes/n2/db.log"); !strings.Contains(log, "KEY-----\nREDACTED\n") {
				t.Errorf("the log does not hide the key: %s", log)
			}
			if cluster == plans.Virtual {
				_, again := run(t, s.plan(t, s.file, "none"), steps...)
				if readFile(t, again, "history.jsonl") != readFile(t, dir, "history.jsonl") {
					t.Error("the seed has given another history")
				}
			}
			eager := strings.Replace(s.file, "ready: {method: GET, path: /ready}\n", "", 1)
			if cluster == plans.Virtual { // a real request may come too late for the crash
				if j, _ := run(t, s.plan(t, eager, "none")); !strings.Contains(j.Headline, "before the node was ready") {
					t.Errorf("without ready the run is %s: %s", j.Verdict, j.Headline)
				}
			}
		})
	}
}

func TestARunGoesPastTheFindingThatItsHintAdds(t *testing.T) {
	testenv.Slow(t)
	for _, cluster := range []string{"local", plans.Virtual} {
		t.Run(cluster, func(t *testing.T) {
			s := newStrictServer(t, cluster)
			runWith := func(file, bugs string) *harness.Judgement {
				plan := s.plan(t, file, bugs)
				plan.Nodes = 1
				plan.MinOK = 1
				j, _ := run(t, plan)
				return j
			}
			first := runWith(s.file, "once")
			_, entry, _ := strings.Cut(first.Hint, "\n")
			if first.Kind != "crash" || !strings.HasPrefix(entry, "known:") {
				t.Fatalf("%s: %s\n%s", first.Verdict, first.Headline, first.Hint)
			}
			past := runWith(s.file+entry, "once")
			if past.Status != harness.StatusValid || past.Headline != "No new violation, but 1 known finding (crash)." {
				t.Errorf("with %s the run is %s: %s", entry, past.Verdict, past.Headline)
			}
			if cluster != plans.Virtual { // a busy machine may not reach the second crash
				return
			}
			if second := runWith(s.file+entry, "two"); !strings.Contains(second.Headline, "the index is corrupt") {
				t.Errorf("with a second bug the run is %s: %s", second.Verdict, second.Headline)
			}
		})
	}
}
