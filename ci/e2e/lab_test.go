package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func TestAnUnchangedTreeOfTheCourseGetsItsChecklist(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	tree := t.TempDir()
	if err := os.CopyFS(tree, os.DirFS("testdata/course")); err != nil {
		t.Fatal(err)
	}
	command(t, tree, nil, "sh", "-c", "git init --quiet && git add .")
	lab := func(status int, want string, args ...string) {
		t.Helper()
		c := newChecker(t, append([]string{"lab"}, args...)...)
		c.Dir = tree
		if got := c.run(t); got != status || !regexp.MustCompile("(?s)"+want).MatchString(c.out.String()) {
			t.Errorf("%q ends with %d, want %d and %s:\n%s", args, got, status, want, c.out.String())
		}
	}
	lab(0, `installed a snapshot from the leader.*PASS: TestCapsizeRules/snapshot-is-durable.*6.5840/raft1`)
	changed := command(t, tree, nil, "git", "ls-files", "--modified", "--others")
	if changed != "src/raft1/capsize_test.go" {
		t.Errorf("these files have changed: %s", changed)
	}

	// The other layout gets a bug: a restart forgets the vote.
	source := filepath.Join(tree, "src", "raft", "raft.go")
	const restored = "\trf.commit = rf.Base\n"
	write(t, source, strings.Replace(read(t, source), restored, restored+"\trf.Vote = -1\n", 1))
	lab(1, `INVALID.*repeat: CAPSIZE_SEED=1 GOWORK=.*in the same way as vote-survives-restart.*`+
		`FAIL: TestCapsizeRules/vote-survives-restart.*\n2 rules: 0 held, 2 violated[^\n]*\n$`,
		"src/raft", "--", "-run", "Rules/vote-survives-(restart|power-loss)")

	write(t, source, read(t, source)+"var broken int = \"\"\n")
	lab(64, `does not build:.*raft.go:\d+`, "src/raft")
	lab(64, "a tree of the course", "src/labrpc")
}
