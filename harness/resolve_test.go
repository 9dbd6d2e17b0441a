package harness

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func mustResolve(t *testing.T, plan Plan) *resolvedPlan {
	t.Helper()
	resolved, err := plan.resolve()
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
	plan.ResolveSystem("")
	_, spaceErr := plan.Space()
	_, fitErr := plan.Fit(nil)
	for _, err := range []error{plan.Validate(), spaceErr, fitErr, plan.CheckFaults(nil, nil)} {
		if err == nil || !strings.Contains(err.Error(), "mine.yaml") {
			t.Errorf("got %v, want an error about the file", err)
		}
	}
}
