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
		if !filepath.IsAbs(files[i].Path) {
			return fmt.Errorf("write %s: the path is not absolute", files[i].Path)
		}
		files[i].Path = n.host.Claim(filepath.Clean(files[i].Path))
		if _, err := files[i].Update(n.files); err != nil {
			return fmt.Errorf("write %s: %w", process.Files[i].Path, err)
		}
	}
	n.files = files
	return nil
}
