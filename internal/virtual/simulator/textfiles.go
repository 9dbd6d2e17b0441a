//go:build linux

package simulator

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/clusters"
)

// writeFiles writes the files of a process that is about to start, as the agent of a real node does.
func (n *node) writeFiles(process clusters.Process) error {
	files := slices.Clone(process.Files)
	for i := range files {
		name, err := filepath.Rel(n.Dir(), files[i].Path)
		if err != nil || !filepath.IsLocal(name) {
			return fmt.Errorf("write %s: it is not in the node's directory", files[i].Path)
		}
		files[i].Path = filepath.Join(n.host.Dir(), name)
		if _, err := files[i].Update(n.files); err != nil {
			return fmt.Errorf("write %s: %w", name, err)
		}
	}
	n.files = files
	return nil
}
