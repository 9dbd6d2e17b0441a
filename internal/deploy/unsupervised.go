package deploy

// This file says which faults of a local cluster cannot work under a supervisor.

import (
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const needsCgroups = "it needs cgroups, which the supervisor of virtual time does not have: use checker run"

// UnsupervisedAbilities has what a local cluster lacks under a supervisor, each with the reason.
var UnsupervisedAbilities = map[string]string{
	faultspec.LimitMemory:    needsCgroups,
	faultspec.LimitProcesses: needsCgroups,
	faultspec.LimitIO:        needsCgroups,
	faultspec.Freezing:       needsCgroups,
	faultspec.LimitCPU:       "computation takes no time under the supervisor of virtual time: use checker run",
	faultspec.HostClock:      "all nodes share one machine under the supervisor of virtual time: use the fault clock",
	schedule.Upgrades:        "the supervisor of virtual time runs only one release: use checker run",
	schedule.NewAddresses:    "addresses cannot change under the supervisor of virtual time: use checker run",
	faultspec.HiddenNames:    "nodes have no host names under the supervisor of virtual time: use checker run",
}
