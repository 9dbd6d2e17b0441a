package tree

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

const otherUserVariable = "CAPSIZE_TREE_TEST_OTHER_USER"

// The test starts itself again as root without the capability to signal the processes of other users.
func TestAProcessOfAnotherUserIsUnreachableUnlessSudoHelps(t *testing.T) {
	if _, err := exec.LookPath("setpriv"); err != nil || os.Getuid() != 0 {
		t.Skip("needs root and setpriv")
	}
	if os.Getenv(otherUserVariable) == "" {
		inner := exec.Command("setpriv", "--bounding-set=-kill", os.Args[0], "-test.run=^"+t.Name()+"$")
		inner.Env = append(os.Environ(), otherUserVariable+"=1")
		if out, err := inner.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	other := exec.Command("cat") // it ends with its input
	other.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}, Setsid: true}
	input, err := other.StdinPipe()
	if err = errors.Join(err, other.Start()); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = input.Close(), other.Wait() }()
	process, _ := Find(other.Process.Pid)
	bin := t.TempDir()
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	fakeSudo := func(script string) {
		if err := os.WriteFile(filepath.Join(bin, "sudo"), []byte("#!/bin/sh\n"+script), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	fakeSudo("exit 1")
	_, err = process.Pause(t.Context())
	if !errors.Is(err, ErrUnreachable) || !strings.Contains(err.Error(), "(cat) runs as user 65534") {
		t.Errorf("pause: %v", err)
	}
	if err := process.Kill(t.Context()); !errors.Is(err, ErrUnreachable) || unix.Kill(process.Pid, 0) != unix.EPERM {
		t.Errorf("kill: %v", err)
	}

	fakeSudo(`sleep 0.1; shift; exec setpriv --reuid=65534 /bin/sh -c "$*"`)
	if threads, err := process.Pause(t.Context()); err != nil || threads != 1 {
		t.Errorf("pause with sudo: %d threads, %v", threads, err)
	}
	if err := process.Kill(t.Context()); err != nil || process.Runs() {
		t.Errorf("kill with sudo: %v", err)
	}
}
