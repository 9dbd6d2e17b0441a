package libraries

import (
	_ "embed"
	"fmt"
	"path"
	"strings"

	"github.com/capsize-raft/capsize/internal/instrument/edit"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
)

// This file has the hooks by which package machines compares the state machines of an application. They wrap only the
// interface of a library, so they fit more of its releases than those for Raft's invariants.

var (
	//go:embed _machines/hashicorp.go
	hashicorpMachines string
	//go:embed _machines/dragonboat.go
	dragonboatMachines string
)

// machineHooks are those of one module.
type machineHooks struct {
	module string
	oldest string // the first release that the edits fit
	dir    string // that gets the source, below the module
	source string
	edits  []edit.Edit
}

var allMachineHooks = []machineHooks{
	{hashicorpRaft, "v1.1.2", ".", hashicorpMachines, []edit.Edit{
		edit.AtEntry("api.go", "NewRaft", "conf, fsm = capsizeWrap(conf, fsm, snaps)"),
		edit.AtEntry("snapshot.go", "shouldSnapshot", "if capsizeIsStarting() { return false }").Returning(),
	}},
	dragonboatHooks("github.com/lni/dragonboat/v3", "ClusterID"),
	dragonboatHooks("github.com/lni/dragonboat/v4", "ShardID"),
}

// dragonboatHooks returns the hooks of a release. group is its name for the number of a Raft group.
func dragonboatHooks(module, group string) machineHooks {
	const settings = "config.SnapshotEntries, config.CompactionOverhead"
	source := strings.Replace(dragonboatMachines, "LIBRARY", protocol.CopyPrefix+module, 1)
	return machineHooks{module, "v3.3.0", "internal/rsm", source, []edit.Edit{
		edit.Before("node.go", "notifyCommit := nhConfig.NotifyCommit", settings+" = rsm.CapsizeLower("+settings+")"),
		edit.Before("internal/rsm/managed.go", "s := &NativeSM{",
			"ism = capsizeWrap(ism, config."+group+", config.SnapshotEntries > 0, done)"),
		edit.Before("internal/rsm/managed.go", "ds.saveDummy(", "capsizeDiscard(meta.Ctx)"),
	}}
}

// stateMachines is the check of the hooks that compare the state machines.
const stateMachines = "the state machines"

// library returns the hooks for the source of the module in a directory.
func (h machineHooks) library(dir string) edit.Library {
	hook := edit.Hook{
		Check: stateMachines, Edits: h.edits,
		Note: fmt.Sprintf("The state machines on %s are not compared. That needs %s or later, but %%v", h.module, h.oldest),
	}
	sources := map[string]string{path.Join(h.dir, "capsize.machines.go"): h.source}
	return edit.Library{Dir: dir, Sources: sources, Hooks: []edit.Hook{hook}}
}
