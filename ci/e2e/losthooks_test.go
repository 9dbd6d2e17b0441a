package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/ci/internal/libraryedit"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/findings/known/shipped"
	"github.com/capsize-raft/capsize/internal/systems/library"
)

// A libraryChange is a change of a library, with what a search must say about it.
type libraryChange struct {
	name    string
	library library.Library
	// rewrites has pairs of a pattern and its replacement, which apply to each file in the root of the library.
	rewrites []string
	// lost is the list of the lost checks, or empty if there are none.
	lost   string
	status int
}

// A call through a variable of the package does the same as before, but no hook can follow it there.
var libraryChanges = []libraryChange{
	{name: "stores in a sub-struct, and a reworded log line", library: library.Hashicorp, rewrites: []string{
		`\n\t(logs LogStore|stable StableStore)\n`, "\n",
		`\n\tsnapshots SnapshotStore\n`, "\n\tdisk stores\n",
		`\ntype Raft struct`, "\ntype stores struct { entries LogStore; stable StableStore; snapshots SnapshotStore }$0",
		`\t(logs: +logs|snapshots: +snaps),\n`, "",
		`\tstable: +stable,`, "\tdisk: stores{logs, stable, snaps},",
		`\br\.logs\b`, "r.disk.entries",
		`\br\.(stable|snapshots)\b`, "r.disk.$1",
		`"election won"`, `"won the election"`,
	}},
	{name: "indexes in a sub-struct", library: library.EtcdRaft, rewrites: []string{
		`\n\t(applying|applied) uint64\n`, "\n",
		`\n\tcommitted uint64\n`, "\n\tindexes struct{ committed, applying, applied uint64 }\n",
		`\t\t(committed|applying|applied): +firstIndex - 1,\n`, "",
		`\t\tmaxApplyingEntsSize: +maxApplyingEntsSize,\n`,
		"$0 indexes: struct{ committed, applying, applied uint64 }{firstIndex - 1, firstIndex - 1, firstIndex - 1},\n",
		`\b(l|raftLog|raftlog)\.(committed|applying|applied)\b`, "$1.indexes.$2",
	}},
	{name: "hidden votes", library: library.Hashicorp, lost: "the invariants of votes", status: 2, rewrites: []string{
		`(?s)(func \(r \*Raft\) requestVote\(.*?)rpc\.Respond\(`, "var respond = (*RPC).Respond\n${1}respond(&rpc, ",
	}},
	{name: "hidden commits", library: library.Hashicorp, lost: "the invariants of commits", status: 2, rewrites: []string{
		`r\.setCommitIndex\(commitIndex\)`, "commit(&r.raftState, commitIndex)",
		`\ntype Raft struct`, "\nvar commit = (*raftState).setCommitIndex$0",
	}},
	{
		name: "hidden entries", library: library.Hashicorp, status: 2,
		lost: "leader's view of followers (I18), membership (I15), snapshots (I14), state machine safety (I11), the " +
			"invariants of commits and the invariants of logs",
		rewrites: []string{
			`r\.leaderState\.commitment\.match\(r\.localID, `, "count(r.leaderState.commitment, r.localID, ",
			`\ntype Raft struct`, "\nvar count = (*commitment).match$0",
		},
	},
	{
		name: "an unsaved vote for itself", library: library.Hashicorp, lost: "hashicorp-raft-late-snapshot", status: 1,
		rewrites: []string{`(?s)if err := r\.persistVote\(req\.Term, req\.Addr\); err != nil \{.*?\}\n`, ""},
	},
}

func TestAChangedLibraryLosesOnlyTheChecksOfItsLostHooks(t *testing.T) {
	testenv.Nightly(t)
	for _, change := range libraryChanges {
		t.Run(change.name, func(t *testing.T) {
			dir := t.TempDir()
			name := change.library.Name
			if err := libraryedit.CopyRelease(t.Context(), dir, change.library.Module, shipped.Release(name)); err != nil {
				t.Fatal(err)
			}
			rewriteFiles(t, dir, change.rewrites)
			budget := "--budget=40s"
			if change.status == 1 {
				budget = "--budget=2m"
			}
			c := newChecker(t, "simulate", "--system", name, "--system-version", dir, "--known=shipped", budget, "--shrink=0")
			status := c.run(t)
			t.Log(c.out.String())
			var lost string
			if match := lostChecks.FindStringSubmatch(strings.Join(strings.Fields(c.out.String()), " ")); match != nil {
				lost = match[1]
			}
			if status != change.status || lost != change.lost {
				t.Errorf("the status is %d, and %q are lost; want %d and %q", status, lost, change.status, change.lost)
			}
		})
	}
}

var lostChecks = regexp.MustCompile(`the library hooks for (.*?) do not fit`)

// rewriteFiles applies pairs of a pattern and its replacement to the Go files of a directory. Each must change one.
func rewriteFiles(t *testing.T, dir string, rewrites []string) {
	paths, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	for i := 0; i < len(rewrites); i += 2 {
		pattern := regexp.MustCompile(rewrites[i])
		hasMatched := false
		for _, path := range paths {
			text, err := os.ReadFile(path)
			if err == nil && pattern.Match(text) {
				hasMatched = true
				err = os.WriteFile(path, pattern.ReplaceAll(text, []byte(rewrites[i+1])), 0o644)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if !hasMatched {
			t.Fatalf("no file matches %s", pattern)
		}
	}
}
