// Package lookalikes tests --known shipped in both directions: a new bug that looks like an open one is invalid, and
// the unchanged library is valid. The searches take an hour, so they run only with a checker:
//
//	go test ./ci/lookalikes -v -timeout 0 -checker "$PWD/bin/checker"
package lookalikes

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/ci/internal/libraryedit"
	"github.com/capsize-raft/capsize/internal/findings/known/shipped"
	"github.com/capsize-raft/capsize/internal/systems/library"
)

var (
	checker = flag.String("checker", "", "absolute path of the checker that runs the searches")
	runs    = flag.String("runs", "", "absolute path of the directory for their runs; default: a temporary one")
	budget  = flag.String("budget", "5m", "of each search")
)

// lookalike is a new bug, with the settings and the faults that its search needs.
type lookalike struct {
	libraryedit.Edit `yaml:",inline"`
	Settings         string
	Nemesis          string
}

func TestANewBugThatLooksLikeAnOpenOneIsInvalid(t *testing.T) {
	text, err := os.ReadFile("edits.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var edits map[string]lookalike
	if err := yaml.Unmarshal(text, &edits); err != nil {
		t.Fatal(err)
	}
	for _, l := range []library.Library{library.Hashicorp, library.EtcdRaft, library.Dragonboat} {
		for _, cause := range shipped.Of(l.Name).Causes() {
			bug, has := edits[cause]
			if !has {
				t.Fatalf("edits.yaml lacks %s", cause)
			}
			if *checker == "" {
				continue
			}
			t.Run(cause, func(t *testing.T) {
				flags := []string{"--system", l.Name, "--system-version", bug.plant(t, l)}
				if bug.Settings != "" {
					flags = append(flags, "--settings", bug.Settings)
				}
				if bug.Nemesis != "" {
					flags = append(flags, "--nemesis", bug.Nemesis)
				}
				search(t, 1, flags...)
			})
		}
	}
}

func TestSixSearchesOfTheUnchangedLibraryAreValid(t *testing.T) {
	if *checker == "" {
		t.Skip("very slow: the nightly job runs it with -checker")
	}
	name := library.Hashicorp.Name
	for range 6 {
		search(t, 0, "--system", name, "--system-version", shipped.Release(name))
	}
}

// plant returns a working copy of a library with the bug.
func (bug lookalike) plant(t *testing.T, l library.Library) string {
	dir := t.TempDir()
	if err := libraryedit.CopyRelease(t.Context(), dir, l.Module, shipped.Release(l.Name)); err != nil {
		t.Fatal(err)
	}
	if err := bug.Apply(dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

// search runs a search with a new seed and with all hooks, which must end with a status.
func search(t *testing.T, status int, flags ...string) {
	dir := t.TempDir()
	if *runs != "" {
		dir = filepath.Join(*runs, filepath.Base(t.Name()))
	}
	args := append([]string{"simulate", "--known", "shipped", "--shrink", "0", "--budget", *budget, "--runs", dir}, flags...)
	command := exec.CommandContext(t.Context(), *checker, args...)
	out, err := command.CombinedOutput()
	t.Logf("%s", out)
	if command.ProcessState.ExitCode() != status {
		t.Errorf("want the status %d: %v", status, err)
	}
	if strings.Contains(string(out), "open bugs does not cover") {
		t.Error("the edit has removed a hook, so the search shows nothing about it")
	}
}
