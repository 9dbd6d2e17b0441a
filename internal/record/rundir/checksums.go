package rundir

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/files"
)

// Checksum identifies the content of a file.
type Checksum struct {
	// File is the name under which a node gets the file.
	File string `yaml:"file"`
	// SHA256 is the checksum in hexadecimal digits.
	SHA256 string `yaml:"sha256"`
}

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

// ListChecksums returns checksums by name as a list in the order of the names. A plan has them in that form, because
// the value of a key such as "tls.key" would be taken for a secret.
func ListChecksums(byName map[string]string) (list []Checksum) {
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		list = append(list, Checksum{name, byName[name]})
	}
	return list
}

// ChangedPrograms returns the names of the programs that had other checksums when the plan was saved.
func (p Provenance) ChangedPrograms(present map[string]string) (changed []string) {
	for _, program := range p.Programs {
		if present[program.File] != program.SHA256 {
			changed = append(changed, program.File)
		}
	}
	return changed
}
