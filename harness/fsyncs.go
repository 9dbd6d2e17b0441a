package harness

import (
	"os"
	"path"
	"path/filepath"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
)

const fsyncsFile = "fsyncs.txt" // beside the log of a process, and in the run directory

// withFsyncs lets the disk layer record the fsyncs of a process, if their times can be compared with the trace.
func (d *deployment) withFsyncs(process clusters.Process) clusters.Process {
	if process.Disk && d.sharesClock() {
		process.Fsyncs = path.Join(path.Dir(process.Log), fsyncsFile)
	}
	return process
}

// fsyncChecker returns no checker without records, or if the clock of their times was set.
func (r *recorded) fsyncChecker() []checkers.Checker {
	records := make(map[string]string)
	for _, node := range r.facts.Nodes {
		record := filepath.Join(r.dir.Node(node), fsyncsFile)
		if _, err := os.Stat(record); err == nil {
			records[node] = record
		}
	}
	if len(records) == 0 || !r.facts.SharedClock {
		return nil
	}
	return []checkers.Checker{&checkers.Fsyncs{Records: records}}
}
