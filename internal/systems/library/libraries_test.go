package library

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"slices"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/instrument/edit"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

// A later log store would raise v1.3.4 to a later release.
func TestAnEarlierReleaseOrAWorkingCopyGetsModulesThatFitIt(t *testing.T) {
	testenv.Slow(t)
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	workingCopy := t.TempDir()
	if err := os.CopyFS(workingCopy, os.DirFS(edit.Download(t.Context(), Hashicorp.Module, "v1.7.3", ""))); err != nil {
		t.Fatal(err)
	}
	for version, want := range map[string]string{"v1.3.4": "v1.3.4", "v1.7.1": "v1.7.1", workingCopy: "v1.7.3 => "} {
		source, err := Hashicorp.Source(t.Context(), root, version)
		if err != nil {
			t.Fatal(err)
		}
		list := exec.CommandContext(t.Context(), "go", "list", "-modfile="+source.ModFile, "-deps", "-f={{.Module}}")
		list.Dir = source.Dir
		out, err := list.CombinedOutput()
		if err != nil || !strings.Contains(string(out), Hashicorp.Module+" "+want) {
			t.Errorf("%s: %v\n%s", version, err, out)
		}
	}
}

func TestOnlyTheLaterReleaseAndItsWorkingCopyGetTheLaterLogStore(t *testing.T) {
	for metrics, isLater := range map[string]bool{"v0.5.4": false, "v0.7.0": true} {
		dir := t.TempDir()
		module := "module " + Hashicorp.Module + "\n\nrequire github.com/hashicorp/go-metrics " + metrics + "\n"
		if err := os.WriteFile(filepath.Join(dir, "go.mod"), []byte(module), 0o600); err != nil {
			t.Fatal(err)
		}
		release := hashicorpReleaseOf(dir)
		if (release == laterRelease) != isLater || (companions(release) != nil) != isLater {
			t.Errorf("with go-metrics %s, the release is %q, and it needs %q", metrics, release, companions(release))
		}
	}
}

func TestTheDefaultReleaseIsTheSameProgramIfAPlanNamesIt(t *testing.T) {
	named, err := Hashicorp.Source(t.Context(), "../../..", Hashicorp.Release)
	if err != nil || named.ModFile != "" || named.Tags != "" {
		t.Errorf("the source is %+v: %v", named, err)
	}
}

// [Library.Spec] relies on this test, and does not try the settings itself.
func TestTheFileOfEachLibraryWorksWithEachValueOfItsSettings(t *testing.T) {
	for _, name := range []string{"dragonboat", "etcdraft", "hashicorp"} {
		file, err := os.ReadFile(name + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := command.Parse(name, slices.Concat(file, storeFile), "."); err != nil {
			t.Error(err)
		}
	}
}

func TestOnlyHabitsAreFlags(t *testing.T) {
	l := Library{Habits: Habits{"reads": {"log", "verify"}}}
	flags, others := l.separateHabits([]string{"backlog=1s", "reads=verify", "tick=5"})
	if !slices.Equal(flags, []string{"-backlog=1s", "-reads=verify"}) || !slices.Equal(others, []string{"tick=5"}) {
		t.Errorf("flags %q, other settings %q", flags, others)
	}
}
