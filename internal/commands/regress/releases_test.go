package regress

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/systems/library"
)

func TestAKnownBugWithoutAReleaseKeepsTheFormerDefault(t *testing.T) {
	const text = "{about: a, link: l, by: [leaders], budget: 1m, plan: {system: hashicorp-raft}, control: {system: nats}}"
	c, err := parse("x", "", []byte(text))
	must(t, err)
	if bug, control := c.Plan.SystemVersion, c.ControlPlan().SystemVersion; bug != "v1.7.3" || control != "v2.15.3" {
		t.Errorf("the bug has the release %q, and its control %q", bug, control)
	}
}

func TestASavedTestKeepsTheReleaseOfItsRun(t *testing.T) {
	corpus := filepath.Join(newCheckout(t, storeFile), "capsize-regress")
	run := harness.Directory(t.TempDir())
	plan := harness.DefaultPlan()
	plan.System = library.Hashicorp.Name
	plan.Nemesis = []string{"none"}
	failed := &rundir.Judgement{Status: harness.StatusInvalid, Verdict: harness.StatusInvalid.String()}
	must(t, harness.SavePlan(&plan, run.Plan()), rundir.Facts{}.Save(run), rundir.SaveJudgement(run, failed))
	_, err := Save(run, filepath.Join(corpus, "present"))
	must(t, err)
	former := harness.Directory(filepath.Join(corpus, "former"))
	must(t, os.Mkdir(string(former), 0o755), os.WriteFile(former.Plan(), []byte("system: hashicorp-raft\n"), 0o644))

	tests, err := LoadSaved(corpus, []string{"former", "present"})
	must(t, err)
	for i, want := range []string{"v1.7.3", library.Hashicorp.Release} {
		if got := tests[i].Plan.SystemVersion; got != want {
			t.Errorf("the test %s has the release %q, want %q", tests[i].Name, got, want)
		}
	}
}
