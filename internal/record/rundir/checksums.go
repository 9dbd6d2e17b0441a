package rundir

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// checksumMark begins a comment in a saved plan. It is no key, because it does not configure the run.
const checksumMark = "# sha256: "

// knownChecksums has the checksums of files by their path, size and time, because a search asks in each test.
var knownChecksums sync.Map

// ChecksumsOf returns the checksums of files by the names that paths has for them. It leaves out what is no readable
// file, because the run reports that better.
func ChecksumsOf(paths map[string]string) map[string]string {
	checksums := make(map[string]string)
	for name, path := range paths {
		info, err := os.Stat(path)
		if err != nil || !info.Mode().IsRegular() {
			continue
		}
		key := fmt.Sprint(path, " ", info.Size(), " ", info.ModTime().UnixNano())
		checksum, isKnown := knownChecksums.Load(key)
		if !isKnown {
			checksum, err = files.Checksum(path)
			if err != nil {
				continue
			}
			knownChecksums.Store(key, checksum)
		}
		checksums[name] = checksum.(string)
	}
	return checksums
}

// AddChecksums adds the comments by which a saved plan names the programs that have run it.
func AddChecksums(plan string, checksums map[string]string) error {
	text, err := os.ReadFile(plan)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(checksums)) {
		text = fmt.Appendf(text, "%s%s %+q\n", checksumMark, checksums[name], name)
	}
	return files.WriteFile(plan, text)
}

// ChangedPrograms returns the names of the programs that had other checksums when a plan was saved.
func ChangedPrograms(plan string, present map[string]string) (changed []string) {
	text, _ := yamlfile.Read(plan) // a plan that cannot be read names no programs
	for line := range strings.Lines(string(text)) {
		var checksum, name string
		_, err := fmt.Sscanf(line, checksumMark+"%s %q", &checksum, &name)
		if err == nil && present[name] != checksum {
			changed = append(changed, name)
		}
	}
	return changed
}
