package userns

import (
	"os"
	"os/exec"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

const stageVariable = "CAPSIZE_TEST_USERNS"

// The test runs itself as a user without privileges, who owns what the real one owns, and that again in a namespace.
func TestAUserWithoutRootCanMountOnlyInTheNamespace(t *testing.T) {
	again := func(stage string, attributes *syscall.SysProcAttr) {
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), stageVariable+"="+stage)
		child.SysProcAttr = attributes
		if output, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", stage, err, output)
		}
	}
	mount := func() error {
		dir := t.TempDir()
		if err := unix.Mount("tmpfs", dir, "tmpfs", 0, ""); err != nil {
			return err
		}
		return unix.Unmount(dir, 0)
	}
	switch os.Getenv(stageVariable) {
	case "":
		if err := tryNamespace(); err != nil {
			t.Skip("this kernel does not allow user namespaces")
		}
		again("user", &syscall.SysProcAttr{
			Cloneflags:  syscall.CLONE_NEWUSER,
			UidMappings: []syscall.SysProcIDMap{{ContainerID: 1000, HostID: os.Getuid(), Size: 1}},
			GidMappings: []syscall.SysProcIDMap{{ContainerID: 1000, HostID: os.Getgid(), Size: 1}},
		})
	case "user":
		if mount() == nil {
			t.Fatal("the user can mount without a namespace")
		}
		if tryNamespace() == nil { // AppArmor may allow it only to root
			again("namespace", Attributes())
		}
	case "namespace":
		if err := mount(); err != nil || os.Getuid() != 1000 {
			t.Fatalf("the user %d cannot mount: %v", os.Getuid(), err)
		}
	}
}
