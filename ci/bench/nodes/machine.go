package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
)

// tmpfsMagic is the type of a tmpfs in statfs(2) (linux/magic.h).
const tmpfsMagic = 0x01021994

// measureSync returns the median time to append 512 bytes to a file in dir and sync it, which is a lower bound
// for a single put. A directory in memory is an error, because a sync there costs nothing.
func measureSync(dir string) (time.Duration, error) {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil {
		return 0, fmt.Errorf("get the file system of %s: %w", dir, err)
	}
	if fs.Type == tmpfsMagic {
		return 0, fmt.Errorf("%s is in memory, where fsync costs nothing: use -dir with a directory on a disk", dir)
	}
	file, err := os.Create(filepath.Join(dir, "probe"))
	if err != nil {
		return 0, fmt.Errorf("measure the disk: %w", err)
	}
	defer func() { _ = file.Close() }() // the content is not needed
	block := bytes.Repeat([]byte("x"), 512)
	var took []time.Duration
	for range 50 {
		begin := time.Now()
		_, err := file.Write(block)
		if err := errors.Join(err, file.Sync()); err != nil {
			return 0, fmt.Errorf("measure the disk: %w", err)
		}
		took = append(took, time.Since(begin))
	}
	slices.Sort(took)
	return percentile(took, 50), nil
}

// proc is the file system /proc. If it is missing, its methods fail.
var proc, _ = procfs.NewDefaultFS()

// clockTick is the unit of times in /proc: 1/USER_HZ, always 10 ms on Linux.
const clockTick = 10 * time.Millisecond

// cpuTime returns the user and system CPU time of a process, with a resolution of 10 ms.
func cpuTime(pid int) (time.Duration, error) {
	process, err := proc.Proc(pid)
	if err != nil {
		return 0, err
	}
	stat, err := process.Stat()
	return time.Duration(stat.UTime+stat.STime) * clockTick, err
}

// ownCPUTime returns the CPU time of this program, which includes the clients.
func ownCPUTime() (time.Duration, error) {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		return 0, fmt.Errorf("getrusage: %w", err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()), nil
}

// memory is the memory use of a process. Anonymous memory excludes file pages, such as the program itself,
// which processes share and the kernel can drop.
type memory struct {
	residentBytes, anonymousBytes int64
}

func memoryOf(pid int) (memory, error) {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return memory{}, err
	}
	return parseStatus(string(data))
}

// parseStatus reads VmRSS and RssAnon of proc_pid_status(5), which are in KiB.
func parseStatus(status string) (memory, error) {
	var m memory
	for field, into := range map[string]*int64{"VmRSS:": &m.residentBytes, "RssAnon:": &m.anonymousBytes} {
		_, rest, found := strings.Cut(status, "\n"+field)
		line, _, _ := strings.Cut(rest, "\n")
		number, isKiB := strings.CutSuffix(strings.TrimSpace(line), " kB")
		kib, err := strconv.ParseInt(number, 10, 64)
		if !found || !isKiB || err != nil || kib < 0 {
			return memory{}, fmt.Errorf("%s %q: want a number of kB", field, line)
		}
		*into = kib << 10
	}
	return m, nil
}

// loadAverage returns the load averages over 1, 5 and 15 minutes, to show what else the machine does.
func loadAverage() string {
	data, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return "unknown"
	}
	return strings.Join(strings.Fields(string(data))[:3], " ")
}
