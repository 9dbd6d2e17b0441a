package harness

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers/consistency"
)

func TestEachWorkloadIsCheckedForTheFirstPromisedModelThatItHas(t *testing.T) {
	planWith := func(models, workload, flag string) Plan {
		plan := DefaultPlan()
		plan.System = "command"
		plan.SystemFile = filepath.Join(t.TempDir(), "system.yaml")
		plan.Workload = workload
		plan.Consistency = flag
		text := "{name: x, ports: {client: {number: 1}}, start: [node], consistency: " + models +
			", client: {program: [client], swaps: true, workloads: [list-transactions]}}"
		if err := os.WriteFile(plan.SystemFile, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return plan
	}
	for _, c := range []struct {
		models, workload, flag string
		want                   consistency.Model
	}{
		{"Eventual", "register", "", consistency.Eventual},
		{"eventual", "register", "linearizable", consistency.Linearizable},
		{"[pl-si, regular]", "register", "", consistency.Regular},
		{"[pl-si, regular]", "list-transactions", "", consistency.SnapshotIsolation},
		{"[pl-si, linearizable]", "register", "", ""},
	} {
		plan := planWith(c.models, c.workload, c.flag)
		if err := Validate(&plan); err != nil || mustResolve(t, plan).model() != c.want {
			t.Errorf("%+v: %q, %v", c, mustResolve(t, plan).model(), err)
		}
	}
	misspelt := planWith("[regular, sequental]", "register", "")
	if err := Validate(&misspelt); err == nil || !strings.Contains(err.Error(), "sequental") {
		t.Errorf("a misspelt model: %v", err)
	}
	plan := planWith("eventual", "list-transactions", "")
	if err := Validate(&plan); err == nil || !strings.Contains(err.Error(), "cannot be checked for eventual") {
		t.Errorf("a workload without the model: %v", err)
	}
	plan.Workload = "register"
	space, err := Space(&plan)
	if err != nil || !slices.Contains(space.Workloads, "register") || slices.Contains(space.Workloads, "list-transactions") {
		t.Errorf("a search draws %q: %v", space.Workloads, err)
	}
}
