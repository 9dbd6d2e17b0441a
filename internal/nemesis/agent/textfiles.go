package agent

import (
	"fmt"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

// writeFiles writes the files of a process that is about to start. before are those of its previous start.
func writeFiles(spec clusters.Process, before []clusters.TextFile) error {
	for _, file := range spec.Files {
		written, err := file.Update(before)
		if err == nil && written {
			err = tree.GiveTo(spec.User, file.Path)
		}
		if err != nil {
			return fmt.Errorf("write %s: %w", file.Path, err)
		}
	}
	return nil
}
