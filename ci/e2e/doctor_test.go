package e2e

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func TestDoctorPassesAWorkingSetup(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newChecker(t, "doctor")
	if status := c.run(t); status != 0 || !strings.Contains(c.out.String(), "A run with these flags works") {
		t.Errorf("exit status %d\n%s", status, c.out.String())
	}
	if !strings.Contains(c.out.String(), "partition ") || !strings.Contains(c.out.String(), "host-clock ") {
		t.Errorf("the output does not list the faults:\n%s", c.out.String())
	}
}

// The doctor also cleans up after a failure.
func TestDoctorReportsWhatIsMissing(t *testing.T) {
	testenv.Slow(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	port := taken.Addr().(*net.TCPAddr).Port
	for name, c := range map[string]struct {
		args []string
		env  string
		want string
	}{
		"no engine":         {[]string{"--cluster=docker"}, "DOCKER_HOST=unix://" + filepath.Join(t.TempDir(), "none.sock"), "no Docker engine answers"},
		"a port in use":     {[]string{fmt.Sprintf("--base-port=%d", port)}, "", fmt.Sprintf("port %d for", port)},
		"a node that exits": {[]string{"--node-binary=/bin/false"}, "", "the cluster did not start: "},
	} {
		t.Run(name, func(t *testing.T) {
			checker := newChecker(t, append([]string{"doctor"}, c.args...)...)
			if c.env != "" {
				checker.Env = append(checker.Environ(), c.env)
			}
			status := checker.run(t)
			said := checker.out.String()
			if status != 3 || !strings.Contains(said, "checker: ") || !strings.Contains(said, c.want) || strings.Contains(said, "panic") {
				t.Errorf("exit status %d\n%s", status, said)
			}
		})
	}
}
