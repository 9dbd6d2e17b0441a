package harness

import (
	"path"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// withFsyncs lets the disk layer record the fsyncs of a process, if their times can be compared with the trace.
func (d *deployment) withFsyncs(process clusters.Process) clusters.Process {
	if process.Disk && d.sharesClock() {
		process.Fsyncs = path.Join(path.Dir(process.Log), rundir.FsyncsFile)
	}
	return process
}
