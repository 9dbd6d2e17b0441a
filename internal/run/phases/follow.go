package phases

import (
	"cmp"
	"context"
	"path"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/systems"
)

// watchedCluster is a [scriptedCluster] that can find the keys of a script in the files of its nodes.
type watchedCluster interface {
	scriptedCluster
	// LookAtKeys is a [follow.Source].
	LookAtKeys(ctx context.Context, skipped map[string]int) map[string]keyscan.Report
}

// followKeys begins to follow the keys if the run has a script. stop takes the last look.
func (r *Run) followKeys(ctx context.Context, loop *clientloop.Loop) (stop func()) {
	cluster, can := r.Cluster.(watchedCluster)
	if !can || cluster.Script() == nil {
		return func() {}
	}
	r.keys = follow.NewCollector(r.Nodes, cluster.LookAtKeys, r.History.Elapsed)
	record := loop.Record
	loop.Record = func(e histories.Event) histories.Event {
		r.keys.Note(e)
		return record(e)
	}
	r.keys.Look(ctx)
	r.keys.Look(ctx) // the first one was slow, so it has said little about the clocks
	return func() { r.keys.Look(context.WithoutCancel(ctx)) }
}

// Follow looks at the files of all nodes, and returns what has been observed of the keys of the script so far. The
// result is nil if nothing is observed, and later calls do not change it. Follow is safe for concurrent use.
func (r *Run) Follow(ctx context.Context) *follow.Record {
	if r.keys != nil {
		r.keys.Look(ctx)
	}
	return r.Followed()
}

// Followed is like [Run.Follow] without a further look. After [Run.Test] the result is complete.
func (r *Run) Followed() *follow.Record {
	if r.keys == nil {
		return nil
	}
	return r.keys.Record()
}

// FilesWithKeys returns where the process of a node may store keys: in its data, or else in the directory of its host.
// What it writes for the checker does not count.
func FilesWithKeys(host clusters.Host, process clusters.Process, can *systems.Capabilities) keyscan.Directory {
	ignored := []string{process.Log, process.Trace, process.Rotate, process.Fsyncs}
	if can.Messages != "" {
		ignored = append(ignored, path.Join(host.Dir(), can.Messages))
	}
	if can.Artifacts != nil {
		for name := range can.Artifacts(host.Name()) {
			ignored = append(ignored, path.Join(host.Dir(), name))
		}
	}
	return keyscan.DirectoryOf(cmp.Or(process.Data, host.Dir()), ignored...)
}
