package userns

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/platform"
)

// capabilities are those of the layer. It mounts, reads a file that its program may only write, and inspects the system
// calls of that program, which Yama otherwise allows only to an ancestor. They count only inside of the namespace.
var capabilities = []uintptr{unix.CAP_SYS_ADMIN, unix.CAP_DAC_OVERRIDE, unix.CAP_SYS_PTRACE}

// Attributes start a process in a new namespace. Its mounts end with its last process.
func Attributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{
		Cloneflags:   syscall.CLONE_NEWUSER,
		Unshareflags: syscall.CLONE_NEWNS, // Go then makes the mounts private, which fails where mounting is restricted
		UidMappings:  []syscall.SysProcIDMap{{ContainerID: os.Getuid(), HostID: os.Getuid(), Size: 1}},
		GidMappings:  []syscall.SysProcIDMap{{ContainerID: os.Getgid(), HostID: os.Getgid(), Size: 1}},
		AmbientCaps:  capabilities,
	}
}

// CanMount returns nil if a process with [Attributes] can mount FUSE. Otherwise the error says what would allow that,
// or wraps [errors.ErrUnsupported] if a namespace is of no use.
func CanMount() error {
	if os.Geteuid() == 0 {
		return errors.ErrUnsupported
	}
	device, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w: run the checker as root, or once run \"sudo chmod 666 /dev/fuse\"", err)
	}
	if err != nil {
		return errors.Join(errors.ErrUnsupported, err)
	}
	_ = device.Close() // nothing was written
	return tryNamespace()
}

func tryNamespace() error {
	// Executing is the last step of a start, and nothing else fails with this error.
	_, err := syscall.ForkExec(os.DevNull+"/none", nil, &syscall.ProcAttr{Sys: Attributes()})
	if !errors.Is(err, syscall.ENOTDIR) {
		return fmt.Errorf("without root, FUSE needs a user namespace: %w. %s", err, platform.UserNamespaces)
	}
	return nil
}

// DropCapabilities keeps the capabilities of [Attributes] from the programs that the calling thread starts.
func DropCapabilities() {
	for _, capability := range capabilities {
		_ = unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_LOWER, capability, 0, 0) // an old kernel has none
	}
}
