package proctest

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// InNamespace reports whether the test runs in a network namespace of its own. If not, it has run the test there, and
// the caller returns. There the environment variable is "network", by which TestMain can prepare the namespace.
func InNamespace(t *testing.T, variable string) bool {
	t.Helper()
	if os.Getenv(variable) == "network" {
		return true
	}
	command := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v", "-test.timeout=120s")
	command.Env = append(os.Environ(), variable+"=network", "GORACE=atexit_sleep_ms=0")
	command.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	out, err := command.CombinedOutput()
	switch {
	case errors.Is(err, syscall.EPERM):
		t.Skipf("a network namespace takes root: %v", err)
	case strings.Contains(string(out), "SKIP: "):
		t.Skipf("%s", out)
	case err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()):
		t.Fatalf("in its own network namespace: %v\n%s", err, out)
	}
	return false
}
