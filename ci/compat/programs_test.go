package compat

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// userModule is a module of the archives, with the arguments of the go commands that test it.
type userModule struct {
	dir string
	// quick run without the runtime hooks, which would need a second build of all packages.
	quick []string
	// nightly run with the hooks.
	nightly []string
	// findsBug is a nightly command that must fail with [knownBug].
	findsBug string
}

var userModules = []userModule{
	{dir: "mine", quick: []string{"test -short ./..."}, nightly: []string{"test ./lab"}},
	{
		dir: "course",
		// Without the hooks a seed does not repeat, so the rule must be one that is reached even after a split vote.
		quick:   []string{"test -tags=capsize -run=Rules/leader-is-replaced ./raft1"},
		nightly: []string{"test -tags=capsize ./raft1"},
	},
	{dir: "go", nightly: []string{
		"test ./...", "run . run --system store --time-limit 10s", "run . simulate --system store --seeds 5",
	}},
	{dir: "simulation/etcdraft", nightly: []string{"test ."}},
	{dir: "simulation/hashicorp", nightly: []string{"test -skip=^TestStore$ ."}, findsBug: "test -run=^TestStore$ ."},
}

// knownBug matches the finding for issue 695 of hashicorp/raft.
var knownBug = regexp.MustCompile(`INVALID: state-agreement: .* in entry of term`)

func TestTheProgramsOfTheLastReleaseStillWork(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	if *update {
		storePrograms(t)
	}
	tree := t.TempDir()
	extract(t, releasedArchive, tree)
	extract(t, manualArchive, tree)
	for _, m := range userModules {
		t.Run(m.dir, func(t *testing.T) {
			dir := filepath.Join(tree, m.dir)
			useTheTree(t, dir, filepath.Join(root, "docs", "examples", m.dir))
			succeeds(t, dir, "0", "list -export -test -tags=capsize,soak ./...") // This compiles, and links nothing.
			for _, args := range m.quick {
				succeeds(t, dir, "0", args)
			}
			t.Run("nightly", func(t *testing.T) {
				testenv.Nightly(t)
				for _, args := range m.nightly {
					succeeds(t, dir, "1", args)
				}
				if m.findsBug == "" {
					return
				}
				if output, status := goIn(t, dir, "1", m.findsBug); status == 0 || !knownBug.MatchString(output) {
					t.Errorf("go %s does not find the known bug:\n%s", m.findsBug, output)
				}
			})
		})
	}
}

// useTheTree makes a module import the present Capsize. A module without a go.mod gets the go.mod and go.sum of the
// present example. The workspace lets Go reuse the packages that it has compiled for Capsize's own tests.
func useTheTree(t *testing.T, dir, example string) {
	if _, err := os.Stat(filepath.Join(dir, "go.mod")); err != nil {
		for _, name := range []string{"go.mod", "go.sum"} {
			write(t, filepath.Join(dir, name), read(t, filepath.Join(example, name)))
		}
		run(t, dir, "go", "mod", "edit", "-replace="+module+"="+root)
	}
	if output, status := outputOf(t, dir, goVariables(dir), "go", "work", "init", ".", root); status != 0 {
		t.Fatal(output)
	}
}

func goVariables(dir string) []string {
	flags := os.Getenv("GOFLAGS") + " -buildvcs=false -vet=off -count=1 -timeout=20m"
	return append(os.Environ(), "GOWORK="+filepath.Join(dir, "go.work"), "GOFLAGS="+flags, "PWD="+dir)
}

// goIn runs a go command in a module. hooks is the value of CAPSIZE_OVERLAY for a test.
func goIn(t *testing.T, dir, hooks, args string) (output string, status int) {
	t.Helper()
	env := goVariables(dir)
	if strings.HasPrefix(args, "test ") { // The command line rejects variables that it does not know.
		env = append(env, "CAPSIZE_OVERLAY="+hooks, "CAPSIZE_SHRINK=0")
	}
	return outputOf(t, dir, env, strings.Fields("go "+args)...)
}

func succeeds(t *testing.T, dir, hooks, args string) {
	t.Helper()
	output, status := goIn(t, dir, hooks, args)
	selectsNothing := strings.Contains(args, "-run=") && strings.Contains(output, "no tests to run")
	if status != 0 || selectsNothing {
		t.Fatalf("go %s exits with %d:\n%s", args, status, output)
	}
}
