package memory

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
)

// OfMachine returns a field of /proc/meminfo in bytes, such as MemTotal or MemAvailable; 0 if it is unknown.
func OfMachine(field string) int64 {
	var kib int64
	_, _ = fmt.Sscanf(files.ReadField("/proc/meminfo", field, ":"), "%d kB", &kib) // only Linux has the file
	return kib << 10
}

// Available returns the bytes that further processes can use, on this machine and in this container; 0 if that is
// unknown.
func Available() int64 { return lower(OfMachine("MemAvailable"), InCgroup()) }

// InCgroup returns the bytes that remain below the limits of this process's cgroup and of those above it, at least 1.
// It returns 0 if there is no limit.
func InCgroup() int64 { return freeInCgroups(os.DirFS("/")) }

// lower returns the lower of two amounts, of which 0 is unknown.
func lower(a, b int64) int64 { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// cgroupFiles are the names that a version of cgroups has for memory (see cgroups(7)).
type cgroupFiles struct {
	controller, mount, limit, usage string
	cache                           []string // fields of memory.stat; the kernel reclaims these before it kills
}

var cgroupVersions = []cgroupFiles{
	{"", "sys/fs/cgroup", "memory.max", "memory.current", []string{"active_file", "inactive_file"}},
	{
		"memory", "sys/fs/cgroup/memory", "memory.limit_in_bytes", "memory.usage_in_bytes",
		[]string{"total_active_file", "total_inactive_file"},
	},
}

func freeInCgroups(root fs.FS) (free int64) {
	memberships, _ := fs.ReadFile(root, "proc/self/cgroup") // only Linux has the file
	for line := range strings.Lines(string(memberships)) {
		_, line, _ = strings.Cut(strings.TrimSpace(line), ":")
		controllers, own, _ := strings.Cut(line, ":")
		for _, version := range cgroupVersions {
			if slices.Contains(strings.Split(controllers, ","), version.controller) {
				free = lower(free, version.freeUpTo(root, path.Join("/", own)))
			}
		}
	}
	return free
}

// freeUpTo returns the least that is free in the cgroups from the highest one to a given one. A container may see its
// own as the highest, and none of the others.
func (v cgroupFiles) freeUpTo(root fs.FS, cgroup string) int64 {
	free := v.freeIn(root, path.Join(v.mount, cgroup))
	for cgroup != "/" {
		cgroup = path.Dir(cgroup)
		free = lower(free, v.freeIn(root, path.Join(v.mount, cgroup)))
	}
	return free
}

func (v cgroupFiles) freeIn(root fs.FS, dir string) int64 {
	read := func(name string) []byte {
		text, _ := fs.ReadFile(root, path.Join(dir, name)) // a missing file counts as 0
		return text
	}
	const unlimited = 1 << 62 // version 1 shows more than this, and version 2 "max"
	limit := parseBytes(string(read(v.limit)))
	if limit == 0 || limit > unlimited {
		return 0
	}
	used := parseBytes(string(read(v.usage)))
	stat := read("memory.stat")
	for _, field := range v.cache {
		used -= parseBytes(files.Field(stat, field, " "))
	}
	return max(1, limit-max(0, used))
}

func parseBytes(text string) int64 {
	bytes, _ := strconv.ParseInt(strings.TrimSpace(text), 10, 64) // 0 for anything but a number
	return bytes
}
