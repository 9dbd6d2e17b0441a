//go:build linux

package kernel

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Every host describes itself as the same machine, so that a seed repeats on another one.
const (
	firstProcessID = 1000
	kernelRelease  = "6.1.0"
	totalMemory    = 8 << 30
	freeMemory     = 6 << 30
	processMemory  = 64 << 20
	ticksInSecond  = 100 // USER_HZ
)

// fileSystem is the answer of statfs: ext4 with 80 of 100 GiB free.
var fileSystem = unix.Statfs_t{
	Type: unix.EXT4_SUPER_MAGIC, Bsize: pageSize, Frsize: pageSize, Namelen: unix.NAME_MAX,
	Blocks: 100 << 30 / pageSize, Bfree: 80 << 30 / pageSize, Bavail: 80 << 30 / pageSize, Files: 1 << 22, Ffree: 1 << 21,
}

// callWithProcess makes a system call that is about the process itself.
func (p *Process) callWithProcess(c *call) (int, error) {
	switch c.trap {
	case unix.SYS_GETPID, unix.SYS_GETTID, unix.SYS_GETPGID, unix.SYS_GETSID:
		return p.id, nil
	case unix.SYS_GETPPID:
		return 1, nil
	case unix.SYS_GETUID, unix.SYS_GETEUID, unix.SYS_GETGID, unix.SYS_GETEGID, unix.SYS_GETGROUPS:
		return c.execute() // the files are real, and belong to this user
	case unix.SYS_UMASK:
		before := p.umask
		p.umask = uint32(c.args[0]) & 0o777
		return int(before), nil
	case unix.SYS_KILL:
		return 0, p.kill(c.int(0), syscall.Signal(c.int(1)))
	case unix.SYS_TGKILL:
		return 0, p.kill(c.int(0), syscall.Signal(c.int(2)))
	case unix.SYS_RT_SIGACTION:
		before, err := p.setAction(syscall.Signal(c.int(0)), (*signalAction)(c.pointer(1)))
		if err != nil {
			return 0, err
		}
		store(c, 2, before)
	case unix.SYS_PIDFD_OPEN:
		return 0, p.refuseOptional(c.trap)
	case unix.SYS_EXIT_GROUP:
		code := c.int(0)
		p.unlocked(func() { p.Exit(code) })
		return 0, errEnded
	case unix.SYS_GETRUSAGE:
		store(c, 1, unix.Rusage{Utime: unix.NsecToTimeval(int64(p.processorTime())), Maxrss: processMemory >> 10})
	case unix.SYS_GETRLIMIT:
		store(c, 1, resourceLimit(c.int(0)))
	case unix.SYS_PRLIMIT64:
		store(c, 3, resourceLimit(c.int(1)))
	case unix.SYS_GETPRIORITY:
		return 20, nil // a niceness of 0
	case unix.SYS_SETRLIMIT, unix.SYS_SETPRIORITY, unix.SYS_SCHED_SETAFFINITY, unix.SYS_SCHED_YIELD:
		// They change nothing that is simulated.
	default:
		return 0, errOtherCall
	}
	return 0, nil
}

func resourceLimit(resource int) unix.Rlimit {
	if resource == unix.RLIMIT_NOFILE {
		return unix.Rlimit{Cur: maxDescriptors, Max: maxDescriptors}
	}
	return unix.Rlimit{Cur: unix.RLIM_INFINITY, Max: unix.RLIM_INFINITY}
}

// callWithMachine makes a system call that is about the whole host.
func (p *Process) callWithMachine(c *call) (int, error) {
	switch c.trap {
	case unix.SYS_UNAME:
		var actual, shown unix.Utsname
		err := unix.Uname(&actual)
		shown.Machine = actual.Machine
		copy(shown.Sysname[:], "Linux")
		copy(shown.Nodename[:], p.host.name)
		copy(shown.Release[:], kernelRelease)
		copy(shown.Version[:], "#1 SMP")
		store(c, 0, shown)
		return 0, err
	case unix.SYS_SYSINFO:
		store(c, 0, unix.Sysinfo_t{Uptime: uptime(), Totalram: totalMemory, Freeram: freeMemory, Procs: 1, Unit: 1})
		return 0, nil
	case unix.SYS_SCHED_GETAFFINITY:
		mask := unsafe.Slice((*byte)(c.pointer(2)), c.args[1])
		clear(mask)
		return copy(mask, []byte{1, 0, 0, 0, 0, 0, 0, 0}), nil
	case unix.SYS_GETRANDOM:
		return p.host.readRandom(c.buffer(0)), nil
	case unix.SYS_SYNC:
		return 0, p.syncAll()
	}
	return 0, errOtherCall
}

func (h *Host) readRandom(b []byte) int {
	for i := range b {
		b[i] = byte(h.random.Uint32())
	}
	return len(b)
}

// uptime returns the seconds since the machine was started.
func uptime() int64 { return 1 + int64(time.Since(bootTime)/time.Second) }

// procDir returns the directory of the process below /proc.
func (p *Process) procDir() string { return "/proc/" + strconv.Itoa(p.id) }

// describedAt returns the process that a generated path is about; nil if the path has an ID that no process has.
func (p *Process) describedAt(path string) *Process {
	name, _, _ := strings.Cut(strings.TrimPrefix(path, "/proc/"), "/")
	id, err := strconv.Atoi(name)
	if err != nil || id < firstProcessID {
		return p
	}
	return p.host.running[id]
}

// refuseGenerated returns the error for a generated path that does not exist.
func (p *Process) refuseGenerated(path string) error {
	described := p.describedAt(path)
	if described == nil {
		return syscall.ENOENT // as on Linux
	}
	// Without the ID it is the same refusal after a restart.
	return p.refuseWith(syscall.ENOENT, "the file "+strings.Replace(path, described.procDir(), "/proc/self", 1))
}

// isGenerated reports whether a path is in one of the file systems that describe the machine.
func isGenerated(path string) bool { return isBelow("/proc", path) || isBelow("/sys", path) }

// generate creates the file of such a path among the host's private files, if it is simulated.
func (p *Process) generate(path string) error {
	private := p.host.private(path)
	described := p.describedAt(path)
	if described == nil {
		return os.RemoveAll(private)
	}
	if described != p {
		return described.generate(path)
	}
	if err := os.MkdirAll(filepath.Dir(p.host.private("/proc")), 0o755); err != nil {
		return err
	}
	ownProc := p.procDir()
	switch path {
	case "/sys", "/sys/fs", "/sys/fs/cgroup", "/proc", "/proc/sys", "/proc/sys/kernel", "/proc/sys/kernel/random",
		"/proc/sys/net", "/proc/sys/net/core", "/proc/sys/vm", "/proc/sys/fs", ownProc, ownProc + "/net":
		return os.MkdirAll(private, 0o755)
	case "/proc/self":
		return replaceLink(ownProc, private)
	case ownProc + "/cwd":
		return replaceLink(p.cwd, private)
	case ownProc + "/exe":
		return replaceLink(p.executable(), private)
	case ownProc + "/fd":
		return p.generateDescriptors(private)
	}
	if content, simulated := p.generatedContent(path); simulated {
		return os.WriteFile(private, []byte(content), 0o644)
	}
	return nil
}

func replaceLink(target, path string) error {
	if err := os.RemoveAll(path); err != nil {
		return err
	}
	return os.Symlink(target, path)
}

func (p *Process) executable() string {
	if filepath.IsAbs(p.command.Args[0]) {
		return p.command.Args[0]
	}
	return filepath.Join(p.host.Shown(p.host.Dir()), p.command.Args[0])
}

func (p *Process) generateDescriptors(dir string) error {
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	for fd, d := range p.descriptors {
		target := "/dev/null"
		switch o := d.object.(type) {
		case *file:
			target = o.path()
		case output:
			target = "/dev/stdout"
		}
		if err := os.Symlink(target, filepath.Join(dir, strconv.Itoa(fd))); err != nil {
			return err
		}
	}
	return nil
}

// generatedContent returns the files that libraries read for their metrics and their limits (see proc(5)).
func (p *Process) generatedContent(path string) (content string, simulated bool) {
	name := filepath.Base(p.executable())
	ticks := p.processorTime() * ticksInSecond / time.Second
	ownProc := p.procDir()
	switch path {
	case "/proc/cpuinfo":
		return "processor\t: 0\nmodel name\t: simulated\ncpu cores\t: 1\n\n", true
	case "/proc/loadavg":
		return fmt.Sprintf("0.00 0.00 0.00 1/1 %d\n", p.id), true
	case "/proc/meminfo":
		return fmt.Sprintf("MemTotal: %d kB\nMemFree: %d kB\nMemAvailable: %[2]d kB\n", totalMemory>>10, freeMemory>>10), true
	case "/proc/stat":
		times := fmt.Sprintf("%d 0 0 %d 0 0 0 0 0 0", ticks, uptime()*ticksInSecond)
		return fmt.Sprintf("cpu  %s\ncpu0 %[1]s\nbtime %d\n", times, bootTime.Unix()), true
	case "/proc/uptime":
		return fmt.Sprintf("%d.00 %[1]d.00\n", uptime()), true
	case "/proc/sys/kernel/hostname":
		return p.host.name + "\n", true
	case "/proc/sys/kernel/osrelease":
		return kernelRelease + "\n", true
	case "/proc/sys/kernel/random/boot_id":
		return fmt.Sprintf("00000000-0000-4000-8000-%012x\n", hash(p.host.name)>>16), true
	case "/proc/sys/net/core/somaxconn":
		return fmt.Sprintln(maxBacklog), true
	case "/proc/sys/fs/pipe-max-size":
		return "1048576\n", true
	case "/proc/sys/vm/max_map_count":
		return "65530\n", true
	case "/proc/mounts", ownProc + "/mounts":
		return "/dev/sda / ext4 rw 0 0\n", true
	case ownProc + "/mountinfo":
		return "1 0 8:0 / / rw - ext4 /dev/sda rw\n", true
	case ownProc + "/net/netstat":
		return "IpExt: InOctets OutOctets\nIpExt: 0 0\n", true
	case ownProc + "/cgroup":
		return "0::/\n", true
	case "/sys/fs/cgroup/memory.max":
		return "max\n", true
	case "/sys/fs/cgroup/cpu.max":
		return "max 100000\n", true
	case ownProc + "/cmdline":
		return strings.Join(p.command.Args, "\x00") + "\x00", true
	case ownProc + "/comm":
		return name + "\n", true
	case ownProc + "/limits":
		return fmt.Sprintf("%-26s%-21s%-21s%s\n%-26s%-21d%-21[6]d%s\n", "Limit", "Soft Limit", "Hard Limit", "Units",
			"Max open files", maxDescriptors, "files"), true
	case ownProc + "/stat":
		began := p.started.Sub(bootTime) * ticksInSecond / time.Second
		return fmt.Sprintf("%d (%s) R 1 %[1]d %[1]d 0 -1 0 0 0 0 0 %[3]d 0 0 0 20 0 1 0 %d %d %d%s\n", p.id, name, ticks,
			began, processMemory, processMemory/pageSize, strings.Repeat(" 0", 28)), true
	case ownProc + "/statm":
		return fmt.Sprintf("%d %[1]d 0 0 0 0 0\n", processMemory/pageSize), true
	case ownProc + "/status":
		return fmt.Sprintf("Name:\t%s\nPid:\t%d\nVmSize:\t%d kB\nVmRSS:\t%[3]d kB\nThreads:\t1\n", name, p.id,
			processMemory>>10), true
	}
	return "", false
}
