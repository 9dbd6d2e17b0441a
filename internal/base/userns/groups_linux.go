package userns

import (
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// ReplaceUnmappedGroups gives the group of this process to each file below a directory whose group the present user
// namespace does not map. Files get such a group from the directory of a shared checkout, which has the bit setgid, and
// FUSE lets nobody change them.
func ReplaceUnmappedGroups(dir string) error {
	mapped := mappedGroups()
	if len(mapped) == 0 || mapped[0].count == math.MaxUint32 {
		return nil // this process is in no namespace of its own
	}
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		group := uint64(info.Sys().(*syscall.Stat_t).Gid)
		if slices.ContainsFunc(mapped, func(r idRange) bool { return r.first <= group && group < r.first+r.count }) {
			return nil
		}
		return os.Lchown(path, -1, os.Getegid())
	})
	if err != nil {
		return fmt.Errorf("replace a group that the user namespace does not have: %w", err)
	}
	return nil
}

// idRange is a line of gid_map, as user_namespaces(7) describes it.
type idRange struct{ first, count uint64 }

func mappedGroups() (ranges []idRange) {
	text, _ := os.ReadFile("/proc/self/gid_map") // a kernel without namespaces has no such file
	for line := range strings.Lines(string(text)) {
		var r idRange
		var outside uint64
		if _, err := fmt.Sscan(line, &r.first, &outside, &r.count); err == nil {
			ranges = append(ranges, r)
		}
	}
	return ranges
}
