package deploy

import (
	"context"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func (d phasesCluster) Script() *schedule.Script { return d.schedule.Script }

func (d phasesCluster) Perform(step schedule.Step, listen func(histories.Event)) (end func()) {
	return d.injector.Perform(step, listen)
}

// lookTimeout is how long a script waits for an agent to look at the files of its node.
const lookTimeout = time.Second

func (d phasesCluster) LookAtKeys(ctx context.Context, skipped map[string]int) map[string]keyscan.Report {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	var mu sync.Mutex
	reports := make(map[string]keyscan.Report)
	// The loss of an agent is reported elsewhere.
	_ = wait.ForEach(d.Cluster.Nodes(), func(node string) error {
		request := d.keyRequestOf(node)
		request.Skipped = skipped[node]
		report, err := control.Call(ctx, d.Controller, node, request)
		if err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		reports[node] = report
		return nil
	})
	return reports
}

// keyRequestOf returns the request for the keys in the files of a node. A script asks a hundred times a second, so
// the templates of the process are executed only once.
func (d *Deployment) keyRequestOf(node string) agent.Keys {
	if known, has := d.keyRequests.Load(node); has {
		return known.(agent.Keys)
	}
	process := d.Process(node)
	request := agent.Keys{Process: process.Name, Files: phases.FilesWithKeys(d.Cluster.Host(node), process, &d.Can)}
	d.keyRequests.Store(node, request)
	return request
}

// saveKeys saves what was observed of the keys of a script. No verdict depends on it.
func (d *Deployment) saveKeys() {
	if d.Phases == nil {
		return
	}
	if err := rundir.SaveKeys(d.record.Dir, d.Phases.Followed()); err != nil {
		d.record.Note("%v", err)
	}
}
