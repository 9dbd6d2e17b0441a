package deploy

import (
	"context"
	"fmt"
	"path"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// withAssertions lets a process write its assertions to a file. A value of the system or of the plan takes precedence.
// The SDK for Rust, and that for Go before v0.8, truncate the file when the process starts, hence Rotate.
func withAssertions(process clusters.Process) clusters.Process {
	process.Rotate = path.Join(path.Dir(process.Log), rundir.AssertionsFile)
	process.Env = slices.Concat([]string{rundir.AssertionsVariable + "=" + process.Rotate}, process.Env)
	return process
}

// collectAssertions copies what the processes of a node have written. Most systems write nothing.
func collectAssertions(ctx context.Context, host clusters.Host, process clusters.Process, to string) error {
	name, err := filepath.Rel(host.Dir(), process.Rotate)
	if err != nil {
		return nil // as for a log elsewhere
	}
	return rundir.EachAssertionsFile(func(suffix string) error {
		if err := host.Get(ctx, name+suffix, filepath.Join(to, rundir.AssertionsFile+suffix)); err != nil {
			return fmt.Errorf("collect %s from %s: %w", name+suffix, host.Name(), err)
		}
		return nil
	})
}
