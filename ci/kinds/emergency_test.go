package kinds

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/commands/conform"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// primaryFile describes testdata/primary. Its arguments are the package, the bug, and further keys of restore.
const primaryFile = `name: primary
package: %s
files: [{from: primary}]
ports: {client: {number: 8000, peer: true}}
data: data
serve-within: none
start:
  - ./primary
  - -bug=%s
  - -name={{.Node}}
  - -listen={{.Listen "client"}}
  - &peers '-peers={{range .Peers}}{{if .Index}},{{end}}{{.Node}}={{.Dial "client"}}{{end}}'
  - '{{if .Joins}}-join={{.Through.Node}}{{end}}'
  - '{{if .Survivor}}-alone{{end}}'
client:
  get:
    method: GET
    path: /kv/{{path .Key}}
    answers: [{match: missing, means: not-found}, {status: 200, means: ok, value: Value, revision: Revision}]
  put: {method: PUT, path: "/kv/{{path .Key}}", body: "{{.Value}}", answers: [{status: 200, means: ok, revision: Revision}]}
status: {method: GET, path: /status, term: term, leader: "{{.Answer.leads}}", consistent: true}
state: {method: GET, path: /status, at: at, parts: {keys: digest}}
leader-line: 'leads term (\d+)'
members:
  list: {method: GET, path: /state, each: Members, node: Node, id: ID}
  add: {method: POST, path: "/members/{{.Node}}"}
  remove: {method: DELETE, path: "/members/{{.Node}}"}
rebuild: {}
restore: {backup: {method: GET, path: /state}, %s}
`

const (
	byTool    = `prepare: {command: [./primary, *peers, '-restore={{.Backup}}', -bug=BUG]}`
	byRequest = `load: {method: POST, path: /load}`
)

// emergencies has what every kind of run must say of a store. The source is a follower, which lags.
var emergencies = []struct {
	name, bug, restore string
	faults             []string
	status             harness.Status
	says               string
	alsoReal           bool
}{
	{"correct", "none", byTool, []string{"restore", "kill", "rebuild", "kill"}, harness.StatusValid, "", true},
	{"correct with a request", "none", byRequest, []string{"rebuild", "restore", "kill"}, harness.StatusValid, "", false},
	{"restore forgets", "forgets", byTool, []string{"restore"}, harness.StatusInvalid, "backup of n3 lost a write", true},
	{"rebuild forgets", "forgets", byTool, []string{"rebuild"}, harness.StatusInvalid, "rebuild from n3 lost a write", true},
	{"restore hangs", "hangs", byRequest, []string{"restore"}, harness.StatusInvalid, "did not serve after its restore", false},
	{"rebuild hangs", "hangs", byTool, []string{"rebuild"}, harness.StatusInvalid, "did not serve after its rebuild", false},
	{"revisions", "none", byTool + ", keeps-revisions: true", []string{"restore"}, harness.StatusInvalid, "revision", false},
	{"wrong request", "none", "load: {method: POST, path: /wrong}", []string{"restore"}, harness.StatusFailed, "404", false},
}

func TestEmergenciesOfRealProcesses(t *testing.T) {
	testenv.Nightly(t)
	runEmergencies(t, buildPrimary(t), "local")
}

func TestEmergenciesInVirtualTime(t *testing.T) {
	testenv.Slow(t)
	t.Cleanup(session.EndSimulators)
	runEmergencies(t, t.TempDir(), plans.Virtual)
}

func buildPrimary(t *testing.T) (dir string) {
	dir = t.TempDir()
	if out, err := exec.Command("go", "build", "-o", dir, "./testdata/primary").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return dir
}

// primaryPlan returns a plan with a new system file in dir.
func primaryPlan(t *testing.T, dir, bug, restore string) harness.Plan {
	source, err := filepath.Abs("testdata/primary")
	if err != nil {
		t.Fatal(err)
	}
	plan := harness.DefaultPlan()
	plan.System = "command"
	plan.SystemFile = filepath.Join(dir, filepath.Base(t.Name())+".yaml")
	text := fmt.Appendf(nil, primaryFile, source, bug, strings.ReplaceAll(restore, "BUG", bug))
	if err := os.WriteFile(plan.SystemFile, text, 0o600); err != nil {
		t.Fatal(err)
	}
	plan.Runs = t.TempDir()
	plan.Seed = 1
	plan.Nodes = 3
	return plan
}

func runEmergencies(t *testing.T, dir, cluster string) {
	for _, c := range emergencies {
		if cluster != plans.Virtual && !c.alsoReal {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			plan := primaryPlan(t, dir, c.bug, c.restore)
			plan.Cluster = cluster
			plan.Rate = 50
			plan.MinOK = 1
			plan.TimeLimit = time.Duration(2*len(c.faults)) * time.Second
			faults := new(schedule.Schedule)
			for i, fault := range c.faults {
				step := schedule.Step{At: time.Duration(i+1) * 300 * time.Millisecond, Duration: 50 * time.Millisecond}
				step.Fault = fault
				step.Target = schedule.All
				if step.IsEmergency() {
					step.Params = map[string]string{"from": schedule.Follower}
				}
				if cluster != plans.Virtual && i > 0 {
					step.Entry = fault // as a random step it may be too late on a busy machine
				}
				faults.Steps = append(faults.Steps, step)
			}
			if cluster != plans.Virtual {
				t.Parallel()
			}
			result, err := harness.RunOptions{Session: session, Faults: faults}.Run(t.Context(), plan)
			if err != nil {
				t.Fatal(err)
			}
			if j := result.Judgement; j.Status != c.status || !strings.Contains(strings.ToLower(j.Headline), c.says) {
				t.Errorf("%s: %s; want %s: %s", j.Verdict, j.Headline, c.status, c.says)
			}
		})
	}
}

func TestConformTriesEmergencies(t *testing.T) {
	testenv.Nightly(t)
	dir := buildPrimary(t)
	for bug, want := range map[string]conform.Outcome{"none": conform.Kept, "forgets": conform.Broken} {
		t.Run(bug, func(t *testing.T) {
			t.Parallel()
			plan := primaryPlan(t, dir, bug, byTool)
			plan.ReadyLimit = 5 * time.Second // for the guarantees that need a new leader
			findings, err := conform.Run(t.Context(), plan, io.Discard, func(conform.Finding) {})
			if err != nil {
				t.Fatal(err)
			}
			byGuarantee := make(map[string]conform.Finding)
			for _, f := range findings {
				byGuarantee[f.Guarantee] = f
			}
			if restore := byGuarantee["restore"]; restore.Outcome != want {
				t.Errorf("%+v", restore)
			}
			if rebuild := byGuarantee["rebuild"]; bug == "none" && rebuild.Outcome != want {
				t.Errorf("%+v", rebuild)
			}
		})
	}
}
