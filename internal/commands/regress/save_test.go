package regress

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

const storeFile = `name: store
ports: {client: {number: 1}}
start: [./node]
client:
  get: {method: GET, path: '/{{.Key}}', answers: [{means: ok, value: body}]}
  put: {method: PUT, path: '/{{.Key}}', body: '{{.Value}}', answers: [{means: ok}]}
`

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// newCheckout returns a git working tree with the file db/store.yaml.
func newCheckout(t *testing.T, systemFile string) string {
	t.Helper()
	root := t.TempDir()
	must(t, os.Mkdir(filepath.Join(root, ".git"), 0o755), os.Mkdir(filepath.Join(root, "db"), 0o755))
	text := strings.ReplaceAll(systemFile, "ROOT", root)
	must(t, os.WriteFile(filepath.Join(root, "db", "store.yaml"), []byte(text), 0o644))
	return root
}

// recordRun writes what a run of the checkout's system leaves.
func recordRun(t *testing.T, checkout string, status harness.Status) harness.Directory {
	t.Helper()
	run := harness.Directory(t.TempDir())
	spec, err := command.Load(filepath.Join(checkout, "db", "store.yaml"))
	must(t, err)
	plan := harness.DefaultPlan()
	plan.System, plan.SystemFile = "command", "system.yaml"
	plan.Runs = filepath.Join(checkout, "runs")
	plan.NodeEnv = []string{
		"DB_PASSWORD=planted-value", "CONF=" + checkout + "/db/conf", "KEY=secret(file:" + checkout + "/key)",
		"OTHER=" + checkout + "-other",
	}
	must(t, spec.Save(run.System()), harness.SavePlan(&plan, run.Plan()), rundir.Facts{}.Save(run),
		rundir.SaveJudgement(run, &rundir.Judgement{Status: status, Verdict: status.String(), Title: "Lost write"}),
		os.WriteFile(run.Schedule(), []byte("steps: [{at: 1s, duration: 1s, fault: kill}]\n"), 0o644))
	return run
}

func TestASavedTestRunsTheCheckoutThatItIsIn(t *testing.T) {
	recorded, saving, running := newCheckout(t, storeFile), newCheckout(t, storeFile), newCheckout(t, storeFile)
	variables, err := Save(recordRun(t, recorded, harness.StatusInvalid), filepath.Join(saving, "tests", "lost"))
	if err != nil || !slices.Equal(variables, []string{"DB_PASSWORD"}) {
		t.Fatal(variables, err)
	}
	must(t, os.Rename(filepath.Join(saving, "tests"), filepath.Join(running, "tests")))
	tests, err := LoadSaved(filepath.Join(running, "tests"), nil)
	if err != nil || len(tests) != 1 {
		t.Fatal(tests, err)
	}
	plan, root := tests[0].Plan, running+"/tests/lost/../.."
	want := []string{
		"DB_PASSWORD=secret(env:DB_PASSWORD)", "CONF=" + root + "/db/conf", "KEY=secret(file:" + root + "/key)",
		"OTHER=" + recorded + "-other",
	}
	if plan.SystemFile != filepath.Join(running, "db", "store.yaml") || plan.Runs != "runs" ||
		plan.Schedule != filepath.Join(running, "tests", "lost", "schedule.yaml") || !slices.Equal(plan.NodeEnv, want) {
		t.Errorf("%+v", plan)
	}
}

func TestWhatWouldNotTestAnotherCheckoutIsNotSaved(t *testing.T) {
	for says, c := range map[string]struct {
		file   string
		status harness.Status
	}{
		"the verdict invalid":     {storeFile, harness.StatusValid},
		"make its paths relative": {storeFile + "directory: ROOT/db\n", harness.StatusInvalid},
	} {
		checkout := newCheckout(t, c.file)
		_, err := Save(recordRun(t, checkout, c.status), filepath.Join(checkout, "tests", "lost"))
		if err == nil || !strings.Contains(err.Error(), says) || HasSaved(filepath.Join(checkout, "tests")) {
			t.Errorf("%s: %v", says, err)
		}
	}
}

func TestTheCopyOfARunIsRejectedInAnotherCheckout(t *testing.T) {
	first, second := newCheckout(t, storeFile), newCheckout(t, storeFile)
	text, err := os.ReadFile(recordRun(t, first, harness.StatusInvalid).System())
	must(t, err)
	for checkout, rejected := range map[string]bool{first: false, second: true} {
		plan := harness.DefaultPlan()
		plan.System, plan.SystemFile = "command", filepath.Join(checkout, "system.yaml")
		must(t, os.WriteFile(plan.SystemFile, text, 0o644))
		if err := harness.Validate(&plan); (err != nil) != rejected {
			t.Errorf("rejected %t: %v", rejected, err)
		}
	}
}

func TestASavedTestRunsTheWorkingCopyThatItIsIn(t *testing.T) {
	const inner = "third party/raft"
	newLibrary := func() string {
		root := workcopy.Locate("", newCheckout(t, ""))
		must(t, os.CopyFS(root, fstest.MapFS{inner + "/go.mod": {Data: []byte("module github.com/hashicorp/raft\n")}}))
		return root
	}
	recorded, running := newLibrary(), newLibrary()
	run := harness.Directory(t.TempDir())
	plan := harness.DefaultPlan()
	plan.System = "hashicorp-raft"
	plan.SystemVersion = filepath.Join(recorded, inner)
	plan.Nemesis = []string{"none"}
	facts := rundir.Facts{WorkingCopy: &workcopy.State{Directory: plan.SystemVersion, Checkout: recorded}}
	judgement := &rundir.Judgement{Status: harness.StatusInvalid, Verdict: harness.StatusInvalid.String()}
	must(t, harness.SavePlan(&plan, run.Plan()), facts.Save(run), rundir.SaveJudgement(run, judgement))
	for _, saving := range []string{recorded, newLibrary()} {
		_, err := Save(run, filepath.Join(saving, "tests", "lost"))
		must(t, err, os.RemoveAll(filepath.Join(running, "tests")))
		must(t, os.Rename(filepath.Join(saving, "tests"), filepath.Join(running, "tests")))
		tests, err := LoadSaved(filepath.Join(running, "tests"), nil)
		if err != nil || tests[0].Plan.SystemVersion != filepath.Join(running, inner) {
			t.Errorf("%+v, %v", tests, err)
		}
	}
	_, err := Save(run, filepath.Join(newCheckout(t, ""), "tests", "lost"))
	if err == nil || !strings.Contains(err.Error(), "save the test in the repository of that source") {
		t.Errorf("in another project: %v", err)
	}
}
