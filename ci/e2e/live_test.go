package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// A run of an hour must end soon after a node dies, with the verdict and the evidence of a complete run.
func TestANodeThatDiesEndsTheRun(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := newChecker(t, "run", "--time-limit=1h", "--nemesis=none", "--nodes=3", "--rate=200")
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	eventually(t, time.Minute, "clients were answered", func() bool { return strings.Count(history(c.Dir), `"ok"`) > 200 })
	dir := c.runDir(t)
	if err := syscall.Kill(nodeProcess(t, dir, "n2"), syscall.SIGABRT); err != nil {
		t.Fatal(err)
	}
	if status := c.status(t); status != 1 {
		t.Fatalf("exit status %d, want 1\n%s", status, c.out.String())
	}
	if !strings.Contains(c.out.String(), "n2 exited unexpectedly") {
		t.Errorf("the output does not name the exit:\n%s", c.out.String())
	}
	traces, err := filepath.Glob(filepath.Join(dir, "nodes", "*", "trace.jsonl.zst"))
	if err != nil || len(traces) != 3 {
		t.Errorf("the run has the traces %v (%v), want those of 3 nodes", traces, err)
	}
	during := readVerdict(t, dir)
	again := newChecker(t, "check", dir)
	if status := again.run(t); status != 1 {
		t.Errorf("checker check: exit status %d, want 1\n%s", status, again.out.String())
	}
	if after := readVerdict(t, dir); after.Headline != during.Headline {
		t.Errorf("checker check says %q, and the run said %q", after.Headline, during.Headline)
	}
}

// nodeProcess returns the process of a node of the run in that directory.
func nodeProcess(t *testing.T, dir, node string) int {
	t.Helper()
	paths, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(dir, "cluster", node, "raftnode")
	for _, path := range paths {
		command, err := os.ReadFile(path)
		if err != nil || !bytes.HasPrefix(command, append([]byte(program), 0)) {
			continue
		}
		if id, err := strconv.Atoi(filepath.Base(filepath.Dir(path))); err == nil {
			return id
		}
	}
	t.Fatalf("no process runs %s", program)
	return 0
}
