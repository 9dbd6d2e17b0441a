//go:build go1.23

package compare

import (
	"bytes"
	"context"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unsafe"
)

//go:linkname nanotime runtime.nanotime
func nanotime() int64

func clock(id uintptr) (int64, syscall.Errno) {
	var now syscall.Timespec
	_, _, errno := syscall.Syscall(syscall.SYS_CLOCK_GETTIME, id, uintptr(unsafe.Pointer(&now)), 0)
	return now.Nano(), errno
}

func clocks() {
	const slept, coarse = 40 * time.Millisecond, 20 * time.Millisecond
	const realtime, monotonic, raw, realtimeCoarse, monotonicCoarse, boottime = 0, 1, 4, 5, 6, 7
	readAll := func() (times []int64) {
		for _, id := range []uintptr{realtime, monotonic, raw, realtimeCoarse, monotonicCoarse, boottime} {
			now, _ := clock(id)
			times = append(times, now)
		}
		var day syscall.Timeval
		check(syscall.Gettimeofday(&day))
		return append(times, day.Nano(), nanotime())
	}
	before := readAll()
	time.Sleep(slept)
	for i, now := range readAll() {
		say("clock", i, "advances", now-before[i] >= int64(slept-coarse))
	}
	_, errno := clock(99)
	say("an unknown clock", errno, "the wall clock", time.Since(time.Unix(0, before[0])).Abs() < time.Hour)
	began := time.Now()
	for rest := syscall.NsecToTimespec(int64(coarse)); syscall.Nanosleep(&rest, &rest) == syscall.EINTR; {
	}
	say("nanosleep", time.Since(began) >= coarse)
}

func signals() {
	one, other := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(one, syscall.SIGUSR1, syscall.SIGHUP)
	signal.Notify(other, syscall.SIGHUP)
	check(syscall.Kill(os.Getpid(), syscall.SIGHUP))
	say("both get", <-one, <-other)
	signal.Stop(other)
	check(must(os.FindProcess(os.Getpid())).Signal(syscall.SIGUSR1))
	say("one gets", <-one, len(other))
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	check(syscall.Kill(syscall.Getpid(), syscall.SIGTERM))
	<-ctx.Done()
	stop()
	signal.Ignore(syscall.SIGHUP)
	say("ignored", syscall.Kill(os.Getpid(), syscall.SIGHUP), signal.Ignored(syscall.SIGHUP),
		signal.Ignored(syscall.SIGUSR1))
	say("without a handler", syscall.Kill(os.Getpid(), syscall.SIGUSR2), syscall.Kill(os.Getpid(), 0))
}

// SetAction gives a signal a handler, such as 0 for its default action, and returns the previous one.
func SetAction(signal syscall.Signal, handler uint64) (before uint64, errno syscall.Errno) {
	action, old := [4]uint64{handler}, [4]uint64{}
	_, _, errno = syscall.Syscall6(syscall.SYS_RT_SIGACTION, uintptr(signal), uintptr(unsafe.Pointer(&action)),
		uintptr(unsafe.Pointer(&old)), 8, 0, 0)
	return min(old[0], 2), errno
}

func signalActions() {
	const byDefault, ignore = 0, 1
	got := make(chan os.Signal, 3)
	signal.Notify(got, syscall.SIGWINCH, syscall.SIGINT, syscall.SIGUSR2)
	for _, handler := range []uint64{ignore, byDefault, byDefault} {
		before, errno := SetAction(syscall.SIGWINCH, handler)
		say("the action was", before, errno, syscall.Kill(os.Getpid(), syscall.SIGWINCH))
	}
	_, errno := SetAction(syscall.SIGINT, ignore)
	say("ignored by the kernel", errno, syscall.Kill(os.Getpid(), syscall.SIGINT))
	check(syscall.Kill(os.Getpid(), syscall.SIGUSR2))
	say("the runtime gets", <-got, len(got))
	for _, fixed := range []syscall.Signal{0, syscall.SIGKILL, 65} {
		_, errno := SetAction(fixed, ignore)
		say("no action for", int(fixed), errno)
	}
}

func machine() {
	addresses, err := net.InterfaceAddrs()
	say("addresses", err, slices.ContainsFunc(addresses, func(a net.Addr) bool { return a.String() == "127.0.0.1/8" }))
	lo := must(net.InterfaceByName("lo"))
	say("loopback", lo.Index, lo.Flags&net.FlagLoopback, must(lo.Addrs())[0])
	var info syscall.Sysinfo_t
	var disk syscall.Statfs_t
	var files syscall.Rlimit
	say("memory", syscall.Sysinfo(&info), info.Totalram > 0,
		bytes.HasPrefix(must(os.ReadFile("/proc/meminfo")), []byte("MemTotal:")))
	say("disk", syscall.Statfs(".", &disk), disk.Bavail > 0, syscall.Statfs("missing", &disk))
	say("limits", syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files), files.Cur > 100,
		syscall.Getrusage(0, new(syscall.Rusage)))
	pid := strconv.Itoa(os.Getpid())
	fields := strings.Fields(string(must(os.ReadFile("/proc/" + pid + "/stat"))))
	say("stat", fields[0] == pid, fields[1], len(fields) >= 52, filepath.Base(must(os.Executable())))
	before := len(must(os.ReadDir("/proc/self/fd")))
	file := must(os.Create("counted"))
	say("descriptors", len(must(os.ReadDir("/proc/self/fd")))-before,
		filepath.Base(must(os.Readlink("/proc/self/fd/"+strconv.Itoa(int(file.Fd()))))), file.Close())
	random := make([]byte, 32)
	must(must(os.Open("/dev/urandom")).Read(random))
	say("devices", bytes.Count(random, random[:1]) < 32, os.WriteFile("/dev/null", random, 0),
		len(must(os.ReadFile("/dev/null"))))
}
