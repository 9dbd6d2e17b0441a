package harness

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/reports"
)

func TestTheKeyPackageChoosesTheSimulator(t *testing.T) {
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		t.Skip("the supervisor needs Linux on amd64")
	}
	const rest = "name: a\nports: {client: {number: 80}}\nstart: [./a]\nclient: {get: {method: GET, path: /, answers: " +
		"[{means: fail}]}, put: {method: PUT, path: /, answers: [{means: ok}]}}\n"
	for keys, want := range map[string]struct {
		isSupervised bool
		refusal      string
	}{
		"":                           {true, ""},
		"one-address: true\n":        {true, ""},
		"package: .\n":               {false, ""},
		"image: a:1\n":               {true, "a program in an image cannot run in virtual time"},
		"image: a:1\npackage: ./a\n": {false, ""},
	} {
		plan := DefaultPlan()
		plan.System = filepath.Join(t.TempDir(), "a.yaml")
		if err := os.WriteFile(plan.System, []byte(keys+rest), 0o644); err != nil {
			t.Fatal(err)
		}
		ResolveSystem(&plan, "")
		plan.Cluster = "virtual"
		err := Validate(&plan)
		if (err == nil) != (want.refusal == "") || err != nil && !strings.Contains(err.Error(), want.refusal) {
			t.Errorf("with %q: got %v, want %q", keys, err, want.refusal)
		}
		if NeedsSupervisor(&plan) != want.isSupervised {
			t.Errorf("with %q: NeedsSupervisor is not %t", keys, want.isSupervised)
		}
	}
}

func TestThePlanOfAReportNamesTheProgramsThatHaveChanged(t *testing.T) {
	plan := DefaultPlan()
	path := filepath.Join(t.TempDir(), "plan.yaml")
	programs := rundir.ListChecksums(map[string]string{"bin/a b": "01", "c\nnodes: 0": "02"})
	if err := savePlan(&plan, path, programs...); err != nil {
		t.Fatal(err)
	}
	if loaded, err := rundir.LoadPlan(path); err != nil || loaded.Nodes != plan.Nodes {
		t.Fatalf("the plan has %d nodes: %v", loaded.Nodes, err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	r := &recorded{Run: &rundir.Run{Dir: Directory(filepath.Dir(path))}}
	ofReport, _ := portable(text, r.provenance(new(reports.Run), nil))
	if err := os.WriteFile(path, ofReport, 0o644); err != nil {
		t.Fatal(err)
	}
	saved, _ := rundir.ProvenanceOf(path)
	changed := saved.ChangedPrograms(map[string]string{"bin/a b": "03", "c\nnodes: 0": "02"})
	if len(changed) != 1 || changed[0] != "bin/a b" {
		t.Errorf("got %q", changed)
	}
}
