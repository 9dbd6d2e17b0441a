//go:build linux

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// Another user runs nodes that each need their own IP address.
func TestNodesWithAddressesNeedNoRoot(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	needInstalled(t, "etcd")
	if os.Geteuid() != 0 {
		t.Skip("needs root to become another user")
	}
	const nobodyID = 65534
	dir, err := os.MkdirTemp("", "capsize-e2e-nobody-") // other users cannot read t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if err := os.Chmod(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	c := newLightRun(t, "--system=command", "--system-file="+filepath.Join(dir, "etcd.yaml"),
		"--nodes=3", "--time-limit=5s")
	command(t, "", nil, "cp", c.Path, absolute(t, "../../docs/examples/etcd.yaml"), dir)
	c.Path, c.Dir, c.Env = filepath.Join(dir, "checker"), dir, append(os.Environ(), "HOME="+dir)
	c.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobodyID, Gid: nobodyID}}
	status := c.run(t)
	if status == 3 && strings.Contains(c.out.String(), "run as root") {
		t.Skip("this kernel does not allow user namespaces")
	}
	if status != 0 || !strings.Contains(c.out.String(), "netns cluster") {
		t.Errorf("exit status %d\n%s", status, c.out.String())
	}
}
