//go:build linux

package simulator

import (
	"fmt"
	"path"
	"path/filepath"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// withAssertions returns the environment of a new process of the node, with a file for the assertions of an SDK of
// Antithesis. Each process gets another one, because some SDKs truncate it.
func (n *node) withAssertions() []string {
	for number := 1; ; number++ {
		name := fmt.Sprintf("%s.%d", rundir.AssertionsFile, number)
		if !files.Exists(filepath.Join(n.host.Dir(), name)) {
			return append([]string{rundir.AssertionsVariable + "=" + path.Join(n.Dir(), name)}, n.env...)
		}
	}
}

// saveAssertions copies these files to the results. Most programs write none.
func (n *node) saveAssertions() error {
	return rundir.EachAssertionsFile(func(suffix string) error {
		name := rundir.AssertionsFile + suffix
		return copyFile(filepath.Join(n.host.Dir(), name), filepath.Join(n.results, name), 0o644)
	})
}
