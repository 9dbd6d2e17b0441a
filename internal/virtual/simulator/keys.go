//go:build linux

package simulator

import (
	"context"
	"path/filepath"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func (o operated) LookAtKeys(_ context.Context, skipped map[string]int) map[string]keyscan.Report {
	defer hooks.Leave().Enter()
	reports := make(map[string]keyscan.Report)
	for _, name := range o.t.Nodes {
		n := o.t.hosts.nodes[name]
		reports[name] = n.host.Keys(n.keyFiles, skipped[name])
	}
	return reports
}

// saveKeys saves what was observed of the keys of a script, beside the history. No verdict depends on it.
func (t *test) saveKeys() {
	if t.phases == nil {
		return
	}
	if err := rundir.SaveKeys(rundir.Directory(filepath.Dir(t.History)), t.phases.Followed()); err != nil {
		t.note("%v", err)
	}
}
