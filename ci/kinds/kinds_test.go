// Package kinds checks that every kind of run gives the same verdict for the same store.
package kinds

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/ci/kinds/testdata/store"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/simulation"
	"github.com/capsize-raft/capsize/systems"
)

// row is a store, and what every kind of run must say of it.
type row struct {
	bug     string
	fault   string
	checker string // that finds the violation; empty: the store is valid
	title   string // if it matters
}

var table = []row{
	{bug: "none", fault: "pause"},
	{store.ForgetsIdleGroup, "pause", "writes-after-healing", "A write from before the faults was lost"},
	{store.EndsReadOnly, "pause", "writes-after-healing", "No write was accepted after healing"},
	{store.VotesTwice, "pause", "one-vote-a-term", ""},
	{store.LeaksSecret, "kill", "exits", ""},
}

const (
	secret        = "correct-horse-battery"
	timeLimit     = 3 * time.Second
	recoveryLimit = 2 * time.Second
)

func (r row) faults() *schedule.Schedule {
	step := schedule.Step{At: time.Second, Duration: 300 * time.Millisecond, Fault: r.fault, Target: "n1"}
	return &schedule.Schedule{Steps: []schedule.Step{step}}
}

func TestRealProcesses(t *testing.T) {
	testenv.Long(t)
	dir := t.TempDir()
	if out, err := exec.Command("go", "build", "-o", dir, "./testdata/node").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	runTable(t, dir, "local")
}

func TestAProgramInVirtualTime(t *testing.T) {
	testenv.Slow(t)
	t.Cleanup(session.EndSimulators)
	runTable(t, t.TempDir(), plans.Virtual)
}

const systemFile = `name: broken
package: %s
files: [{from: node}]
ports: {client: {number: 8000}}
groups: 3
group-by: hash
serve-within: none
vary: {bug: [none]}
start: [./node, '-http={{.Listen "client"}}', '-bug={{.Setting "bug"}}']
vote-line: 'group (?P<group>\d), term (?P<term>\d+): voted for (?P<candidate>\S+)'
client:
  get: {method: GET, path: "/{{path .Key}}", answers: [{match: ^$, means: not-found}, {means: ok, value: body}]}
  put:
    method: PUT
    path: "/{{path .Key}}?value={{.Value}}"
    answers: [{status: 200, means: ok}, {status: 503, means: fail}]
`

// runTable runs the table with a system file in dir.
func runTable(t *testing.T, dir, cluster string) {
	t.Setenv("STORE_TOKEN", secret)
	source, err := filepath.Abs("testdata/node")
	if err != nil {
		t.Fatal(err)
	}
	plan := harness.DefaultPlan()
	plan.System = "command"
	plan.SystemFile = filepath.Join(dir, "broken.yaml")
	if err := os.WriteFile(plan.SystemFile, fmt.Appendf(nil, systemFile, source), 0o600); err != nil {
		t.Fatal(err)
	}
	plan.Cluster = cluster
	plan.Seed = 1
	plan.Nodes = 1
	plan.Rate = 200
	plan.MinOK = 10
	plan.TimeLimit = timeLimit
	plan.OpTimeout = 10 * time.Second // the long log takes seconds on a busy machine
	plan.NodeEnv = []string{"TOKEN=secret(env:STORE_TOKEN)"}
	for _, r := range table {
		t.Run(r.bug, func(t *testing.T) {
			plan.Runs = t.TempDir()
			plan.Settings = []string{"bug=" + r.bug}
			plan.RecoveryLimit = recoveryLimit
			if r.checker == "" {
				plan.RecoveryLimit = time.Minute // a correct store never reaches it
			}
			result, err := harness.RunOptions{Session: session, Faults: r.faults()}.Run(t.Context(), plan)
			if err != nil {
				t.Fatal(err)
			}
			r.check(t, result.Judgement)
			if r.bug == store.LeaksSecret {
				checkSecretIsHidden(t, result.Report.Dir)
			}
		})
	}
}

func (r row) check(t *testing.T, j *harness.Judgement) {
	if r.checker == "" {
		if j.Status != harness.StatusValid {
			t.Errorf("%s: %s", j.Verdict, j.Headline)
		}
		return
	}
	for _, result := range j.Results {
		if result.Checker == r.checker && result.Verdict == checkers.Invalid && (r.title == "" || result.Title == r.title) {
			return
		}
	}
	t.Errorf("%s has not found %q; the run is %s: %s", r.checker, r.title, j.Verdict, j.Headline)
}

// checkSecretIsHidden also demands that the node has received the secret, and has logged it.
func checkSecretIsHidden(t *testing.T, dir string) {
	hidden := false
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		if bytes.Contains(content, []byte(secret)) {
			t.Errorf("%s has the secret", path)
		}
		hidden = hidden || entry.Name() == "history.jsonl" && bytes.Contains(content, []byte("with REDACTED was refused"))
		return err
	})
	if err != nil || !hidden {
		t.Errorf("the history lacks the crash: %v", err)
	}
}

func TestALibraryInVirtualTime(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("CAPSIZE_OVERLAY", "0") // the hooks would compile this whole test again
	t.Setenv("STORE_TOKEN", secret)
	if err := secrets.Resolve("", "secret(env:STORE_TOKEN)"); err != nil {
		t.Fatal(err)
	}
	groups := systems.Groups{Names: []string{"0", "1", "2"}, Of: store.GroupOf}
	for _, r := range table {
		if r.bug == store.VotesTwice {
			continue // a library reports through the methods of its server, and no checker reads its log
		}
		t.Run(r.bug, func(t *testing.T) {
			saved := saveInTempDir(t)
			workload, err := load.Workloads["register"](load.Options{
				Keys: 5, OpsPerKey: 120, Swapless: true, Placement: load.NewPlacement(groups, 1, "register", 5),
			})
			if err != nil {
				t.Fatal(err)
			}
			plan := simulation.Plan{
				Nodes: 1, Seeds: 1, Rate: 200, TimeLimit: timeLimit, RecoveryLimit: recoveryLimit, ServeWithin: -1,
				Groups: groups, Workload: workload, Schedule: r.faults(), Expect: r.checker,
			}
			simulation.Test(t, plan, func(*simulation.Node) (simulation.Server, error) {
				restarted := time.Now().After(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)) // when a bubble begins
				s, err := store.Open(r.bug, restarted, secret, io.Discard)
				return server{store: s}, err
			})
			if r.bug == store.LeaksSecret {
				checkSecretIsHidden(t, saved)
			}
		})
	}
}

// saveInTempDir lets simulation.Test save its runs in a directory of the test, and returns that. A simulator runs this
// test too, and must keep the directory of its parent, because it would remove one of its own when it ends.
func saveInTempDir(t *testing.T) string {
	const variable = "KINDS_RUNS"
	if os.Getenv(variable) == "" {
		dir := t.TempDir()
		t.Setenv(variable, dir)
		t.Setenv("TMPDIR", dir)
	}
	return os.Getenv(variable)
}

// server is the store as a library.
type server struct {
	systems.KV // the workload has no compare-and-swap
	store      *store.Store
}

func (s server) Get(_ context.Context, key string) (histories.Reply, error) {
	if value, found := s.store.Get(key); found {
		return histories.Reply{Value: histories.Int(value)}, nil
	}
	return histories.Reply{}, nil
}

func (s server) Put(_ context.Context, key string, value int64) (histories.Reply, error) {
	if err := s.store.Put(key, value); err != nil {
		return histories.Reply{}, histories.Definite(err)
	}
	return histories.Reply{}, nil
}

func (server) Close() error { return nil }

// session lets the tests share their simulators, because even finding one in the cache takes a second.
var session = new(harness.Session)
