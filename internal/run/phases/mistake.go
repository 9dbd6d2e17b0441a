package phases

import (
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/doubts"
	"github.com/capsize-raft/capsize/systems"
)

// CheckProcesses returns the mistake in the description of a system that keeps one of its nodes from being started.
func CheckProcesses(system systems.System, hosts clusters.Cluster) error {
	mistake := systems.CapabilitiesOf(system).Mistake
	for _, node := range hosts.Nodes() {
		if mistake != nil && len(system.Process(hosts, node).Argv) == 0 {
			return mistake()
		}
	}
	return nil
}

// recordMistake records what the run has shown to be wrong with the description of the system.
func (r *Run) recordMistake() {
	if r.Can.Mistake == nil {
		return
	}
	if err := r.Can.Mistake(); err != nil {
		Observed(r.History, histories.Event{F: histories.Mistaken, Key: doubts.PartOf(err), Error: shortText(err)})
	}
}
