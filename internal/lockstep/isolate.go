//go:build linux && amd64

package lockstep

// This file gives a supervisor a machine that is the same in every run: its own loopback network, host name and
// temporary directories. It is no sandbox, because the programs can still change all other files.

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/job"
	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// capabilities are those that a supervisor needs in a user namespace: to set it up, to trace programs, and to bind the
// addresses of hosts for them.
var capabilities = []uintptr{unix.CAP_SYS_ADMIN, unix.CAP_NET_ADMIN, unix.CAP_SYS_PTRACE, unix.CAP_NET_BIND_SERVICE}

// isolatedAttributes start a process in the namespaces that [isolate] needs. It keeps its user, because some servers
// refuse to run as root.
func isolatedAttributes() *syscall.SysProcAttr {
	attributes := &syscall.SysProcAttr{
		Cloneflags: unix.CLONE_NEWNS | unix.CLONE_NEWNET | unix.CLONE_NEWUTS | unix.CLONE_NEWIPC,
	}
	if os.Geteuid() != 0 {
		attributes.Cloneflags |= unix.CLONE_NEWUSER
		attributes.UidMappings = []syscall.SysProcIDMap{{ContainerID: os.Geteuid(), HostID: os.Geteuid(), Size: 1}}
		attributes.GidMappings = []syscall.SysProcIDMap{{ContainerID: os.Getegid(), HostID: os.Getegid(), Size: 1}}
		attributes.AmbientCaps = capabilities
	}
	return attributes
}

// isolate sets up the namespaces of a process that was started with [isolatedAttributes].
func isolate(j *job.Job) error {
	// A new network has no routes. Without this check a wrong start would change the real machine.
	routes, err := os.ReadFile("/proc/self/net/route")
	if err != nil || strings.Count(string(routes), "\n") > 1 || sharesMountsWithParent() {
		return errors.New("the process has no namespaces of its own")
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return fmt.Errorf("detach the mounts from those of the machine: %w", err)
	}
	// This name resolves without a network.
	if err := unix.Sethostname([]byte("localhost")); err != nil {
		return fmt.Errorf("set the host name: %w", err)
	}
	unix.Umask(0o022)
	if err := prepareNetwork(); err != nil {
		return err
	}
	return prepareFiles(j)
}

func sharesMountsWithParent() bool {
	own, _ := os.Readlink("/proc/self/ns/mnt")
	parents, _ := os.Readlink(fmt.Sprintf("/proc/%d/ns/mnt", os.Getppid())) // another user namespace may not read it
	return own == parents
}

func prepareFiles(j *job.Job) error {
	sources := make(map[string]string)
	for name, path := range j.Mounts { // before they are covered
		source, err := pin(path)
		if err != nil {
			return err
		}
		sources[name] = source
	}
	// Programs must reach no service of the machine through /run, and must not find its limits in the cgroups.
	if err := cover("/run"); err != nil {
		return err
	}
	for _, optional := range []string{"/dev/shm", "/sys/fs/cgroup"} {
		if err := cover(optional); err != nil && !os.IsNotExist(err) {
			return err
		}
	}
	if err := showOneProcessor(); err != nil {
		return err
	}
	if err := os.Mkdir(job.Root, 0o755); err != nil {
		return err
	}
	// The order of creation decides the order in which a directory lists its files.
	for _, name := range slices.Sorted(maps.Keys(j.Files)) {
		if err := os.WriteFile(filepath.Join(job.Root, name), j.Files[name], 0o600); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		if err := bind(sources[name], filepath.Join(job.Root, name)); err != nil {
			return err
		}
	}
	return privatizeNewEntries("/tmp")
}

// processorFiles describe a machine with one processor, by their directories in /sys/devices/system. Runtimes size
// their pools of threads by them.
var processorFiles = map[string]map[string]string{
	"cpu": {
		"online": "0", "possible": "0", "present": "0", "offline": "", "isolated": "", "kernel_max": "0",
		"cpu0/topology/core_id": "0", "cpu0/topology/physical_package_id": "0",
		"cpu0/topology/core_cpus": "1", "cpu0/topology/core_cpus_list": "0",
		"cpu0/topology/core_siblings": "1", "cpu0/topology/core_siblings_list": "0",
		"cpu0/topology/thread_siblings": "1", "cpu0/topology/thread_siblings_list": "0",
	},
	"node": {
		"online": "0", "possible": "0", "has_cpu": "0", "has_memory": "0",
		"node0/cpulist": "0", "node0/cpumap": "1", "node0/distance": "10",
		"node0/meminfo": fmt.Sprintf("Node 0 MemTotal: %d kB\nNode 0 MemFree: %d kB",
			tracee.MachineMemory>>10, tracee.MachineMemory>>11),
	},
}

func showOneProcessor() error {
	for _, name := range slices.Sorted(maps.Keys(processorFiles)) {
		dir := filepath.Join("/sys/devices/system", name)
		err := cover(dir)
		if os.IsNotExist(err) {
			continue
		}
		if err != nil {
			return err
		}
		for _, file := range slices.Sorted(maps.Keys(processorFiles[name])) {
			path := filepath.Join(dir, file)
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				return err
			}
			if err := os.WriteFile(path, []byte(processorFiles[name][file]+"\n"), 0o444); err != nil {
				return err
			}
		}
	}
	return nil
}

// pin returns a path that leads to a file even after a mount has covered it.
func pin(path string) (string, error) {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return "", &fs.PathError{Op: "open", Path: path, Err: err}
	}
	return "/proc/self/fd/" + strconv.Itoa(fd), nil
}

// cover mounts an empty file system in memory on a directory. By default its size would be that of the real memory.
func cover(dir string) error {
	options := fmt.Sprintf("mode=1777,size=%d,nr_inodes=%d", tracee.MachineMemory, tracee.MachineMemory>>12)
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, options); err != nil {
		return &fs.PathError{Op: "mount a tmpfs on", Path: dir, Err: err}
	}
	return nil
}

// bind creates a file or a directory that shows another one.
func bind(source, target string) error {
	info, err := os.Stat(source)
	if err != nil {
		return err
	}
	if info.IsDir() {
		err = os.Mkdir(target, 0o755)
	} else {
		err = os.WriteFile(target, nil, 0o644)
	}
	if err != nil {
		return err
	}
	if err := unix.Mount(source, target, "", unix.MS_BIND|unix.MS_REC, ""); err != nil {
		return &fs.PathError{Op: "mount", Path: target, Err: err}
	}
	return nil
}

// maxSharedEntries bounds the mounts of [privatizeNewEntries]. A larger directory stays as it is.
const maxSharedEntries = 2000

// privatizeNewEntries keeps the new entries of a directory from other runs. Concurrent runs have the same process IDs
// and random numbers, so their temporary files have the same names. What exists stays visible, because the program
// under test may be among it.
func privatizeNewEntries(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil || len(entries) > maxSharedEntries {
		return nil
	}
	covered, err := pin(dir)
	if err != nil {
		return err
	}
	if err := cover(dir); err != nil {
		return err
	}
	for _, entry := range entries {
		source := filepath.Join(covered, entry.Name())
		target := filepath.Join(dir, entry.Name())
		// An entry that cannot be shown was removed meanwhile, or belongs to another user.
		switch {
		case strings.HasPrefix(entry.Name(), "hsperfdata_"): // Java lists and removes the files of other processes there
		case entry.Type() == fs.ModeSymlink:
			link, _ := os.Readlink(source)
			_ = os.Symlink(link, target)
		case entry.IsDir() || entry.Type().IsRegular():
			_ = bind(source, target)
		}
	}
	return nil
}
