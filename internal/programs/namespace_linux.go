package programs

// This file runs a program as root of a user namespace with its own network and its own
// /run, which a cluster needs if each node has its own address.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/platform"
	"github.com/capsize-raft/capsize/internal/base/self"
)

// Namespace is the name of this program.
const Namespace = "namespace"

// RunInNamespace runs this process's program again in a namespace, with the same arguments, and returns its
// exit status. When ctx ends, it interrupts the program and waits for it.
func RunInNamespace(ctx context.Context) (int, error) {
	path, err := os.Executable()
	if err != nil {
		return 0, err
	}
	runtime.LockOSThread() // the kernel sends Pdeathsig when the thread ends that started the program
	defer runtime.UnlockOSThread()
	inside := exec.Command(path, append([]string{self.Argument(Namespace)}, os.Args[1:]...)...)
	inside.Args[0] = os.Args[0]
	inside.Stdin, inside.Stdout, inside.Stderr = os.Stdin, os.Stdout, os.Stderr
	inside.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS | syscall.CLONE_NEWNET,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
		Setpgid:     true, // Ctrl-C is for this process, which forwards it
		Pdeathsig:   syscall.SIGTERM,
	}
	if err := inside.Start(); err != nil {
		return 0, fmt.Errorf("start in a user namespace: %w", err)
	}
	defer context.AfterFunc(ctx, func() { _ = inside.Process.Signal(os.Interrupt) })()
	err = inside.Wait()
	if exit := new(exec.ExitError); errors.As(err, &exit) && exit.Exited() {
		return exit.ExitCode(), nil
	}
	return 0, err
}

// exitFailed is the checker's exit status for a failure that says nothing about the system under
// test.
const exitFailed = 3

// namespaceMain prepares the namespace and executes the program.
func namespaceMain(args []string) int {
	fmt.Fprintln(os.Stderr, "checker: nodes with their own addresses need root, and preparing a user namespace failed:",
		enter(args))
	fmt.Fprintln(os.Stderr, "Run as root, or use --cluster docker.", platform.UserNamespaces+".")
	return exitFailed
}

// enter only returns after an error.
func enter(args []string) error {
	if err := unix.Mount("none", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make the mounts private: %w", err)
	}
	if err := unix.Mount("tmpfs", "/run", "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, "mode=755"); err != nil {
		return fmt.Errorf("mount /run: %w", err)
	}
	if err := loopbackUp(); err != nil {
		return fmt.Errorf("bring the loopback interface up: %w", err)
	}
	path, err := os.Executable()
	if err != nil {
		return err
	}
	return unix.Exec(path, append([]string{os.Args[0]}, args...), os.Environ())
}

func loopbackUp() error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(socket) }()
	request, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_UP | unix.IFF_RUNNING)
	return unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, request)
}
