package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// The full storm is a separate command: go run ./ci/storm -kills 100. This one kills a checker, a disk layer
// and an agent.
func TestASmallStorm(t *testing.T) {
	testenv.Nightly(t)
	storm := filepath.Join(t.TempDir(), "storm")
	build := exec.Command("go", "build", "-o", storm, "./ci/storm")
	build.Dir = "../.."
	if said, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, said)
	}
	clusters := "local"
	if os.Geteuid() == 0 {
		clusters += ",netns"
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	run := exec.CommandContext(ctx, storm, "-kills", "3", "-seed", "18", "-clusters", clusters)
	run.Dir = "../.."
	run.Cancel = func() error { return run.Process.Signal(os.Interrupt) }
	run.WaitDelay = time.Minute
	if said, err := run.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, said)
	}
}
