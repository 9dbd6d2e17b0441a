package harness

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/subject"
)

func mustResolve(t *testing.T, plan Plan) *resolvedPlan {
	t.Helper()
	resolved, err := resolve(plan)
	if err != nil {
		t.Fatal(err)
	}
	return resolved
}

func TestADamagedSystemFileIsNotTakenForAMissingOne(t *testing.T) {
	plan := DefaultPlan()
	if file := mustResolve(t, plan).system.file; file.Name != "" {
		t.Errorf("a built-in system has the file %q", file.Name)
	}
	plan.System = filepath.Join(t.TempDir(), "mine.yaml")
	if err := os.WriteFile(plan.System, []byte("name: [\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	ResolveSystem(&plan, "")
	_, spaceErr := Space(&plan)
	_, fitErr := FitOf(&plan, nil)
	for _, err := range []error{Validate(&plan), spaceErr, fitErr} {
		if err == nil || !strings.Contains(err.Error(), "mine.yaml") {
			t.Errorf("got %v, want an error about the file", err)
		}
	}
}

func TestAPlanKeepsTheSystemFileThatItHasRead(t *testing.T) {
	text, err := os.ReadFile("../docs/examples/etcd.yaml")
	if err != nil {
		t.Fatal(err)
	}
	unread := DefaultPlan()
	unread.System = plankey.SystemOfFile
	unread.SystemFile = filepath.Join(t.TempDir(), "mine.yaml")
	if err := os.WriteFile(unread.SystemFile, text, 0o600); err != nil {
		t.Fatal(err)
	}
	kept := unread
	KeepSystemFile(&kept)
	if err := os.WriteFile(unread.SystemFile, []byte("name: [\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	drawn, _ := new(subject.Subject).Draw(kept, 7, explore.System{Workloads: []string{"register"}}, nil)
	if _, err := resolve(drawn); err != nil {
		t.Errorf("a drawn test has read the file again: %v", err)
	}
	if _, err := resolve(unread); err == nil {
		t.Error("a plan that has not read the file does not see its present text")
	}
	kept.SystemFile += ".missing"
	if _, err := resolve(kept); err == nil {
		t.Error("a plan that names another file uses the one that it has kept")
	}
}

func TestAGivenKeyMayHaveItsDefaultValue(t *testing.T) {
	plan := DefaultPlan()
	plan.Rate++
	if given := plan.Given(); !given[plankey.Rate] || given[plankey.Nodes] {
		t.Errorf("a changed rate is given: %t; the default nodes are given: %t", given[plankey.Rate], given[plankey.Nodes])
	}
	if given := plan.WithGiven(plankey.Set{plankey.Nodes: true}).Given(); given[plankey.Rate] || !given[plankey.Nodes] {
		t.Errorf("after only the nodes were named, the rate is given: %t, and they are: %t", given[plankey.Rate], given[plankey.Nodes])
	}
}
