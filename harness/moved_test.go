package harness

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

// checkoutWith returns a new directory with some system files.
func checkoutWith(t *testing.T, names ...string) string {
	root := workcopy.Locate("", t.TempDir())
	for _, name := range names {
		path := filepath.Join(root, name)
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(mistakes.WithExamples(command.MarkedStarter(path, ""))), 0o644))
		if err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestACopiedRunUsesThePresentCheckoutOnlyIfItsOwnIsGone(t *testing.T) {
	const file = "deploy/mine.yaml"
	for name, c := range map[string]struct {
		marker, present string
		isGone, moves   bool
	}{
		"from CI":          {".git", file, true, true},
		"without Git":      {"README", file, true, true},
		"both exist":       {".git", file, false, false},
		"another checkout": {".git", "mine.yaml", true, false},
	} {
		first, second := checkoutWith(t, c.marker, file), checkoutWith(t, c.marker, c.present)
		plan := DefaultPlan()
		plan.SystemFile = filepath.Join(first, file)
		run := Directory(t.TempDir())
		err := mustResolve(t, plan).copySystemFile(run)
		if c.isGone {
			err = errors.Join(err, os.RemoveAll(first))
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Chdir(second)
		plan.SystemFile = run.System()
		dir := mustResolve(t, plan).system.file.Directory
		warns := strings.Contains(fmt.Sprint(Warnings(&plan)), "--system FILE")
		if (dir == filepath.Join(second, "deploy")) != c.moves || warns != (c.isGone && !c.moves) {
			t.Errorf("%s: %s, with the warnings %q", name, dir, Warnings(&plan))
		}
	}
}

func TestACopiedRunFindsItsWorkingCopyAndKeepsThePathsOfTheUser(t *testing.T) {
	gone, present := filepath.Join(t.TempDir(), "gone"), checkoutWith(t, ".git", "lib/go.mod", "bin/node")
	plan := DefaultPlan()
	plan.SystemVersion = filepath.Join(gone, "lib")
	plan.NodeBinary = filepath.Join(gone, "bin/node")
	plan.Runs = filepath.Join(gone, "results")
	run := Directory(t.TempDir())
	facts := rundir.Facts{WorkingCopy: &workcopy.State{Directory: plan.SystemVersion, Checkout: gone}}
	if err := errors.Join(SavePlan(&plan, run.Plan()), facts.Save(run)); err != nil {
		t.Fatal(err)
	}
	t.Chdir(filepath.Join(present, "bin"))
	plan.UpgradeTo = plan.NodeBinary
	Relocate(&plan, run)
	got := []string{plan.SystemVersion, plan.NodeBinary, plan.UpgradeTo, plan.Runs}
	want := []string{filepath.Join(present, "lib"), filepath.Join(present, "bin/node"), filepath.Join(gone, "bin/node"), "runs"}
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
