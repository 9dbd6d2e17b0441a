package harness

import (
	"os"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestARunAfterAFullDiskIsListedWithoutItsVerdict(t *testing.T) {
	started := time.Date(2026, 12, 17, 1, 0, 0, 0, time.UTC)
	plan := DefaultPlan()
	plan.Name = "etcd-register"
	for _, empty := range []string{"digest.json", "run.json", "verdict.json", "plan.yaml"} {
		path, err := rundir.NewTimeDirectory(t.TempDir(), plan.Name, started)
		if err != nil {
			t.Fatal(err)
		}
		d := Directory(path)
		if err := SavePlan(&plan, d.Plan()); err != nil {
			t.Fatal(err)
		}
		if err := (rundir.Facts{ID: "7", Started: started}).Save(d); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"digest.json", empty} {
			if err := os.WriteFile(path+"/"+name, nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		digest, err := LoadDigest(d)
		if err != nil || digest.Name != plan.Name || !digest.Started.Equal(started) || digest.Verdict != "" || !digest.Damaged {
			t.Errorf("without %s: %+v, %v", empty, digest, err)
		}
	}
	if _, err := LoadDigest(Directory(t.TempDir())); err == nil {
		t.Error("an empty directory is a run")
	}
}
