package limits

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	minCPUQuota  = 1000      // microseconds a period, by the kernel
	maxCPUPeriod = 1_000_000 // likewise
)

// set sets a limit of the cgroup, and returns it as the kernel reports it. Zero values are no limit.
func (c Cgroup) set(resource Resource, l Limit, data string) (string, error) {
	switch resource {
	case CPU:
		return c.setCPU(l.CPU)
	case Memory:
		return c.setMemory(l.Memory)
	case Processes:
		return c.setProcesses(l.Processes)
	case IO:
		return c.setIO(l.ReadRate, l.WriteRate, data)
	case Freeze:
		if err := c.freeze(l.Frozen); err != nil {
			return "", err
		}
		return c.readBack("freezer.state", "cgroup.freeze"), nil
	}
	return "", fmt.Errorf("no cgroup limits %s", resource)
}

// readBack returns the content of one of two files, depending on the cgroup's version.
func (c Cgroup) readBack(one, two string) string {
	name := one
	if c.V2 {
		name = two
	}
	return name + " " + strings.ReplaceAll(c.read(name), "\n", "; ")
}

func (c Cgroup) setCPU(cores float64) (string, error) {
	period := cpuPeriod.Microseconds()
	if cores > 0 && cores*float64(period) < minCPUQuota {
		period = min(int64(minCPUQuota/cores), maxCPUPeriod)
	}
	quota := max(int64(cores*float64(period)), minCPUQuota)
	if c.V2 {
		value := fmt.Sprintf("%d %d", quota, period)
		if cores == 0 {
			value = fmt.Sprintf("max %d", period)
		}
		err := c.write("cpu.max", value)
		return c.readBack("", "cpu.max"), err
	}
	if cores == 0 {
		quota = -1
	}
	err := errors.Join(c.write("cpu.cfs_period_us", strconv.FormatInt(period, 10)),
		c.write("cpu.cfs_quota_us", strconv.FormatInt(quota, 10)))
	return c.readBack("cpu.cfs_quota_us", "") + fmt.Sprintf(" of %d", period), err
}

func (c Cgroup) setMemory(bytes int64) (string, error) {
	if c.V2 {
		value := "max"
		if bytes > 0 {
			value = strconv.FormatInt(bytes, 10)
		}
		err := c.write("memory.max", value)
		// Swap would take what the limit refuses. Where there is none the file is not there.
		if swap := c.write("memory.swap.max", map[bool]string{true: "0", false: "max"}[bytes > 0]); !errors.Is(swap,
			fs.ErrNotExist) {
			err = errors.Join(err, swap)
		}
		return c.readBack("", "memory.max"), err
	}
	value := strconv.FormatInt(bytes, 10)
	if bytes == 0 {
		value = "-1"
	}
	// Memory with swap cannot be limited below memory alone: whatever the order is now, one of
	// lifting first and setting last is right.
	if err := c.write("memory.memsw.limit_in_bytes", "-1"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	err := c.write("memory.limit_in_bytes", value)
	if swap := c.write("memory.memsw.limit_in_bytes", value); !errors.Is(swap, fs.ErrNotExist) {
		err = errors.Join(err, swap)
	}
	return c.readBack("memory.limit_in_bytes", ""), err
}

func (c Cgroup) setProcesses(more int) (string, error) {
	value := "max"
	if more > 0 {
		value = strconv.FormatUint(c.count("pids.current", "")+uint64(more), 10)
	}
	err := c.write("pids.max", value)
	return c.readBack("pids.max", "pids.max"), err
}

func (c Cgroup) setIO(read, write int64, data string) (string, error) {
	device, err := deviceOf(data)
	if err != nil {
		return "", err
	}
	if c.V2 {
		rate := func(n int64) string {
			if n == 0 {
				return "max"
			}
			return strconv.FormatInt(n, 10)
		}
		err := c.write("io.max", fmt.Sprintf("%s rbps=%s wbps=%s", device, rate(read), rate(write)))
		return c.readBack("", "io.max"), err
	}
	err = errors.Join(
		c.write("blkio.throttle.read_bps_device", fmt.Sprintf("%s %d", device, read)),
		c.write("blkio.throttle.write_bps_device", fmt.Sprintf("%s %d", device, write)),
	)
	return c.readBack("blkio.throttle.read_bps_device", "") + ", " + c.readBack("blkio.throttle.write_bps_device", ""), err
}

// deviceOf returns the number of the disk with a path, or with the part of the path that exists. A partition is
// throttled by its disk.
func deviceOf(path string) (string, error) {
	if path == "" {
		return "", errors.New("the data directory is not known")
	}
	var info unix.Stat_t
	for at := path; ; at = filepath.Dir(at) {
		err := unix.Stat(at, &info)
		if err == nil {
			break
		}
		if !errors.Is(err, unix.ENOENT) || at == filepath.Dir(at) {
			return "", fmt.Errorf("disk of %s: %w", path, err)
		}
	}
	number := fmt.Sprintf("%d:%d", unix.Major(info.Dev), unix.Minor(info.Dev))
	block, err := filepath.EvalSymlinks("/sys/dev/block/" + number)
	if err != nil {
		return "", fmt.Errorf("%s is not on a disk (device %s): use the fault disk with kind slow", path, number)
	}
	if _, err := os.Stat(filepath.Join(block, "partition")); err == nil {
		whole, err := os.ReadFile(filepath.Join(filepath.Dir(block), "dev"))
		if err != nil {
			return "", fmt.Errorf("disk of %s: %w", path, err)
		}
		number = strings.TrimSpace(string(whole))
	}
	return number, nil
}

// look adds what the cgroup counts to what was seen.
func (c Cgroup) look(resource Resource, seen *Seen) {
	switch {
	case resource == CPU:
		seen.Throttled += c.count("cpu.stat", "nr_throttled")
		// Version 1 counts nanoseconds, version 2 microseconds. The other's line is not there.
		seen.HeldBack += time.Duration(c.count("cpu.stat", "throttled_time")) +
			time.Duration(c.count("cpu.stat", "throttled_usec"))*time.Microsecond
	case resource == Memory && c.V2:
		seen.Refused += c.count("memory.events", "max")
		seen.OOMKills += c.count("memory.events", "oom_kill")
	case resource == Memory:
		seen.Refused += c.count("memory.failcnt", "")
		seen.OOMKills += c.count("memory.oom_control", "oom_kill")
	case resource == Processes:
		seen.ForksFail += c.count("pids.events", "max")
	case resource == IO && c.V2:
		seen.addIO(ioBytes(c.read("io.stat")))
	case resource == IO:
		seen.addIO(ioBytes(c.read("blkio.throttle.io_service_bytes")))
	case resource == Freeze:
		seen.Frozen = c.frozen()
	}
}

func (s *Seen) addIO(read, written uint64) {
	s.ReadBytes, s.WriteBytes, s.IOBytes = s.ReadBytes+read, s.WriteBytes+written, s.IOBytes+read+written
}

// ioBytes returns the bytes that were read from and written to all disks, from a file of a cgroup: in version 1 with
// lines such as "8:0 Read 4096", in version 2 with "8:0 rbytes=4096 wbytes=0".
func ioBytes(text string) (read, written uint64) {
	words := strings.Fields(strings.ReplaceAll(text, "=", " "))
	for i := range max(0, len(words)-1) {
		n, _ := strconv.ParseUint(words[i+1], 10, 64)
		switch words[i] {
		case "Read", "rbytes":
			read += n
		case "Write", "wbytes":
			written += n
		}
	}
	return read, written
}

// left returns what the program may still add under a limit of the cgroup, where that is known.
func (c Cgroup) left(resource Resource) (left int64, known bool) {
	used, allowed := "pids.current", "pids.max"
	switch {
	case resource == Memory && c.V2:
		used, allowed = "memory.current", "memory.max"
	case resource == Memory:
		used, allowed = "memory.usage_in_bytes", "memory.limit_in_bytes"
	case resource != Processes:
		return 0, false
	}
	return int64(c.count(allowed, "")) - int64(c.count(used, "")), true
}
