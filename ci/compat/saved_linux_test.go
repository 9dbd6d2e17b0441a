package compat

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// savedTests has a directory for each release, with the regression tests that it has saved for the bugs of bugs.patch.
const savedTests = "testdata/saved"

// savedResult is a row of checker regress --json.
type savedResult struct {
	Name, Result, Reason string
	Runs, Variants       int
	Took                 time.Duration
}

// buggyStore returns a copy of docs/examples/unchanged with the setting bug, and with the saved tests.
func buggyStore(t *testing.T) string {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(filepath.Join(root, "docs", "examples", "unchanged"))))
	must(t, os.CopyFS(dir, os.DirFS(savedTests)))
	run(t, dir, "patch", "-p1", "-i", "bugs.patch")
	return dir
}

var bugSetting = regexp.MustCompile(`bug=[\w-]+`)

// fixBugs makes the saved tests of a release run the correct store.
func fixBugs(t *testing.T, dir, release string) {
	plans, _ := filepath.Glob(filepath.Join(dir, release, "*", "plan.yaml"))
	for _, plan := range plans {
		write(t, plan, bugSetting.ReplaceAllString(read(t, plan), "bug=none"))
	}
}

// regressIn runs saved tests, each of which must have a result.
func regressIn(t *testing.T, dir, want string, args ...string) []savedResult {
	t.Helper()
	argv := append([]string{"sh", "-c", `exec "$@" >result.json`, "sh", checker(t), "regress", "--json"}, args...)
	out, _ := executeChecker(t, dir, os.Environ(), argv...)
	var results struct{ Tests []savedResult }
	if err := json.Unmarshal([]byte(read(t, filepath.Join(dir, "result.json"))), &results); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, test := range results.Tests {
		t.Logf("%s is %s after %s: %s", test.Name, test.Result, test.Took.Round(time.Second/10), test.Reason)
		if test.Result != want {
			t.Errorf("%s is %s, want %s\n%s", test.Name, test.Result, want, out)
		}
	}
	return results.Tests
}

func TestEveryTestThatAReleaseHasSavedFailsOnlyWithItsBug(t *testing.T) {
	testenv.Nightly(t)
	releases, _ := filepath.Glob(filepath.Join(savedTests, "????????"))
	if len(releases) < 3 {
		t.Fatalf("only %q have saved tests", releases)
	}
	for _, path := range releases {
		release := filepath.Base(path)
		dir := buggyStore(t)
		t.Run(release+" with the bugs", func(t *testing.T) { regressIn(t, dir, "invalid", "--corpus", release) })
		fixBugs(t, dir, release)
		t.Run(release+" without them", func(t *testing.T) { regressIn(t, dir, "valid", "--corpus", release) })
	}
}

// The seed of this test no longer finds its bug.
func TestASavedTestOfAnotherVersionRunsVariantsAndOneOfThisVersionDoesNot(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const release, name = "f84bbd8f", "conflict-kept"
	dir := buggyStore(t)
	found := regressIn(t, dir, "invalid", "--corpus", release, name)
	if t.Failed() {
		return
	}
	if out, status := executeChecker(t, dir, os.Environ(), checker(t), "regress", "--corpus=present", "--save=runs/latest",
		name); status != 0 {
		t.Fatalf("%+v cannot be saved\n%s", found, out)
	}
	if again := regressIn(t, dir, "invalid", "--corpus=present")[0]; again.Variants > 0 {
		t.Errorf("this version needs variants for its own test: %+v", again)
	}

	fixBugs(t, dir, release)
	fixBugs(t, dir, "present")
	old := regressIn(t, dir, "valid", "--corpus", release, "--repeat=1", "--explore=5s", name)[0]
	present := regressIn(t, dir, "valid", "--corpus=present", "--repeat=1")[0]
	if old.Variants == 0 || !strings.Contains(old.Reason, "variant") || present.Variants > 0 {
		t.Errorf("the old test: %+v; the present one: %+v", old, present)
	}
}

// Nodes that all lead the first term are mostly no cluster, but these are one.
func TestASavedTestInWhichBothNodesLeadStillFails(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	regressIn(t, buggyStore(t), "invalid", "--corpus=f84bbd8f", "candidate-votes-again")
}
