package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/ci/internal/libraryedit"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/findings/known/shipped"
	"github.com/capsize-raft/capsize/internal/systems/library"
)

// countFailures runs a test of a working copy of etcd-raft with several seeds, and returns how many of them fail.
func countFailures(t *testing.T, workingCopy string, flags ...string) (failures int) {
	t.Helper()
	const seeds = 3
	for seed := 1; seed <= seeds; seed++ {
		args := []string{"run", "--cluster=virtual", "--system=etcd-raft", "--system-version=" + workingCopy, "--nodes=3"}
		c := newChecker(t, slices.Concat(args, flags, []string{fmt.Sprint("--seed=", seed)})...)
		switch status := c.run(t); status {
		case 0:
		case 1:
			failures++
		default:
			t.Fatalf("%q has the exit status %d:\n%s", flags, status, &c.out)
		}
	}
	return failures
}

// etcdRaftWith returns a working copy of etcd-raft in which a pattern is replaced.
func etcdRaftWith(t *testing.T, pattern, replacement string) string {
	t.Helper()
	dir := t.TempDir()
	if err := libraryedit.CopyRelease(t.Context(), dir, library.EtcdRaft.Module, shipped.Release("etcd-raft")); err != nil {
		t.Fatal(err)
	}
	rewriteFiles(t, dir, []string{pattern, replacement})
	return dir
}

func TestAVariedScriptFindsABugThatItsRuleMisses(t *testing.T) {
	testenv.Nightly(t)
	forgetsVote := etcdRaftWith(t, `r\.Vote = state\.GetVote\(\)`, "")
	for script, mustFail := range map[string]bool{"leader-is-replaced": false, "leader-is-replaced+restart": true} {
		schedule := filepath.Join(t.TempDir(), "schedule.yaml")
		if err := os.WriteFile(schedule, fmt.Appendf(nil, "script: {rule: %s}\n", script), 0o644); err != nil {
			t.Fatal(err)
		}
		failures := countFailures(t, forgetsVote, "--schedule="+schedule, "--time-limit=2m", "--min-ok=1")
		if (failures > 0) != mustFail {
			t.Errorf("%s has failed %d times", script, failures)
		}
	}
}

func TestADuplicateMessageFindsABugThatAHealthyNetworkHides(t *testing.T) {
	testenv.Nightly(t)
	truncatesAtEachAppend := etcdRaftWith(t, `ci := l\.findConflict\(a\.entries\)`,
		"var ci uint64\nif len(a.entries) > 0 { ci = a.prev.index + 1 }")
	for fault, mustFail := range map[string]bool{"false": false, "duplicate:MsgApp": true} {
		failures := countFailures(t, truncatesAtEachAppend, "--nemesis=none", "--time-limit=30s", "--rate=300",
			"--settings=message-fault="+fault)
		if (failures > 0) != mustFail {
			t.Errorf("message-fault=%s has failed %d times", fault, failures)
		}
	}
}
