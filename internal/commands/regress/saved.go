package regress

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// here stands for the directory of a saved test in the values of its plan.
const here = "${HERE}"

// Saved is a failure that [Save] has turned into a regression test. It passes if its plan is valid.
type Saved struct {
	Name string       // of its directory
	Plan harness.Plan // with the absolute paths of this checkout
}

// HasSaved reports whether a directory has saved tests.
func HasSaved(dir string) bool { return len(savedNames(dir)) > 0 }

// savedNames returns the directories below dir that have a part of a test, so that an incomplete one is not skipped.
func savedNames(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // a directory that cannot be read has none
	for _, entry := range entries {
		test := harness.Directory(filepath.Join(dir, entry.Name()))
		if slices.ContainsFunc([]string{test.Plan(), test.Schedule()}, files.Exists) {
			names = append(names, entry.Name())
		}
	}
	return names
}

// LoadSaved reads the saved tests of a directory, or only those with the given names.
func LoadSaved(dir string, names []string) ([]Saved, error) {
	known := savedNames(dir)
	if len(names) == 0 {
		names = known
	}
	var tests []Saved
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, harness.InvalidValue("NAME", name, "one of "+strings.Join(known, ", "))
		}
		plan, err := loadPlan(filepath.Join(dir, name))
		if err != nil {
			return nil, &harness.UsageError{Reason: fmt.Sprintf("the regression test %s: %v", name, err)}
		}
		tests = append(tests, Saved{Name: name, Plan: plan})
	}
	return tests, nil
}

func loadPlan(dir string) (harness.Plan, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return harness.Plan{}, err
	}
	plan, err := rundir.LoadPlan(harness.Directory(dir).Plan())
	if err != nil {
		return plan, err
	}
	plan = secrets.Rewrite(plan, func(text string) string { return strings.ReplaceAll(text, here, dir) })
	plan.Schedule = files.Resolve(dir, plan.Schedule)
	plan.SystemFile = files.Resolve(dir, plan.SystemFile)
	harness.ResolveSystem(&plan, dir)
	harness.LocateWorkingCopy(&plan, dir)
	plan.KeepFormerRelease() // The user may have removed the key by which LoadPlan recognizes a saved plan.
	plan.Name = "regress-" + files.SafeName(filepath.Base(dir), "._-", '_')
	return plan, harness.Validate(&plan)
}
