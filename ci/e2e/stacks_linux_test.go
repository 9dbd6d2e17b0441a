package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func TestTheReportOfADeadlockHasTheStacksOfTheSilentNode(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/deadlocks")); err != nil {
		t.Fatal(err)
	}
	build := exec.CommandContext(t.Context(), "go", "build", "-o", filepath.Join(dir, "deadlocks"), "./testdata/deadlocks")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	c := newChecker(t, "run", "--system="+filepath.Join(dir, "deadlocks.yaml"), "--schedule="+filepath.Join(dir, "paused.yaml"),
		"--nodes=1", "--time-limit=4s", "--op-timeout=500ms", "--rate=100", "--min-ok=1", "--ready-limit=60s", "--recovery-limit=3s",
		"--serve-within=none")
	if status := c.run(t); status != 1 || !strings.Contains(c.out.String(), "INVALID  No recovery on n1") {
		t.Fatalf("exit status %d\n%s", status, c.out.String())
	}
	report, err := os.ReadFile(filepath.Join(c.runDir(t), "report.html"))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"Stacks of n1", "[sync.Mutex.Lock", "main.serveKey"} {
		if !strings.Contains(string(report), want) {
			t.Errorf("the report lacks %q\n%s", want, c.out.String())
		}
	}
	for _, result := range readVerdict(t, c.runDir(t)).Results {
		if result.Checker != "liveness" && result.Verdict == "invalid" {
			t.Errorf("the dump is held against the node: %s", result.Summary)
		}
	}
}
