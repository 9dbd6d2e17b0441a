package libraries

import (
	_ "embed"
	"fmt"
	"maps"
	"path/filepath"
	"strings"

	"github.com/capsize-raft/capsize/internal/instrument/edit"
	"github.com/capsize-raft/capsize/internal/virtual/rewrite"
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
		edit.Requires("fsm.go", "type BatchingFSM interface"),
		edit.After("api.go", "trans Transport) (*Raft, error) {", "conf, fsm = capsizeWrap(conf, fsm, snaps);"),
		edit.After("snapshot.go", "func (r *Raft) shouldSnapshot() bool {", "if capsizeIsStarting() { return false };"),
	}},
	dragonboatHooks("github.com/lni/dragonboat/v3", "ClusterID"),
	dragonboatHooks("github.com/lni/dragonboat/v4", "ShardID"),
}

// dragonboatHooks returns the hooks of a release. group is its name for the number of a Raft group.
func dragonboatHooks(module, group string) machineHooks {
	const settings = "config.SnapshotEntries, config.CompactionOverhead"
	source := strings.Replace(dragonboatMachines, "LIBRARY", rewrite.Prefix+module, 1)
	return machineHooks{module, "v3.3.0", "internal/rsm", source, []edit.Edit{
		edit.Before("node.go", "notifyCommit := nhConfig.NotifyCommit", settings+" = rsm.CapsizeLower("+settings+")"),
		edit.Before("internal/rsm/managed.go", "s := &NativeSM{",
			"ism = capsizeWrap(ism, config."+group+", config.SnapshotEntries > 0, done)"),
		edit.Before("internal/rsm/managed.go", "return true, ds.saveDummy(", "capsizeDiscard(meta.Ctx)"),
	}}
}

// hookMachines adds these hooks to some files, and returns a note for each library that they do not fit.
func hookMachines(files edit.Files, dir string, versionOf func(string) (string, bool)) (notes []string) {
	for _, h := range allMachineHooks {
		if _, linked := versionOf(h.module); !linked {
			continue
		}
		edited, err := edit.Apply(files, filepath.Join(dir, h.module), h.edits)
		if err != nil {
			notes = append(notes, fmt.Sprintf("The state machines on %s are not compared. That needs %s or later, but %v",
				h.module, h.oldest, err))
			continue
		}
		maps.Copy(files, edited)
		files[filepath.Join(dir, h.module, h.dir, "capsize.machines.go")] = []byte(h.source)
	}
	return notes
}
