package harness

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories/messages"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// removeLimit is how long the removal of a cluster may take after the context has ended.
const removeLimit = 10 * time.Second

// searchStopLimit replaces stopLimit in the short tests of a search, unless a trace must be completed. Many leaders
// wait for seconds to hand over to a node that is stopping too.
const searchStopLimit = 500 * time.Millisecond

// takeDown stops the system, collects logs and traces, stops the agents and removes the cluster.
func (d *deployment) takeDown(ctx context.Context) error {
	var problems []error
	if d.controller != nil {
		d.stop(ctx)
		problems = append(problems, d.collect(ctx), d.controller.Close(ctx))
	}
	if d.cluster != nil {
		ctx, cancel := clusters.WithGrace(ctx, removeLimit, takeDownLimit)
		defer cancel()
		problems = append(problems, d.cluster.Close(ctx))
		d.run.clearLeftovers() // an error names what remains
	}
	return errors.Join(problems...)
}

// stop ends the system's processes, first with SIGTERM, so that traces and logs are complete. Errors are ignored: a
// process may have exited already, and a failure on one node must not keep the others from being stopped.
func (d *deployment) stop(ctx context.Context) {
	d.mu.Lock()
	d.stopping = true
	d.mu.Unlock()
	d.dumpStacks(ctx)
	limit := stopLimit
	if !rundir.WantsReports(ctx) && d.can.Artifacts == nil && d.can.Messages == "" {
		limit = searchStopLimit
	}
	_ = d.everyNode(ctx, func(ctx context.Context, node string) error {
		name := d.process(node).Name
		graceful, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		if _, err := d.controller.Signal(graceful, node, name, "term"); err != nil {
			_, _ = d.controller.Signal(ctx, node, name, "kill")
		}
		d.noteCutLog(ctx, node)
		return nil
	})
}

// collect copies logs and traces to the run directory.
func (d *deployment) collect(ctx context.Context) error {
	problems := make([]error, len(d.cluster.Nodes()))
	var hosts sync.WaitGroup // unlike an errgroup, it copies from all hosts if one fails
	for i, node := range d.cluster.Nodes() {
		hosts.Go(func() { problems[i] = d.collectFrom(ctx, node) })
	}
	hosts.Wait()
	for i, node := range d.cluster.Nodes() {
		if problems[i] != nil && d.run.isLost(node) {
			d.run.note("%v", problems[i]) // the lost host is already a problem
			problems[i] = nil
		}
	}
	return errors.Join(problems...)
}

func (d *deployment) collectFrom(ctx context.Context, node string) error {
	process, host := d.process(node), d.cluster.Host(node)
	artifacts := map[string]string{}
	if d.can.Artifacts != nil {
		maps.Copy(artifacts, d.can.Artifacts(node))
	}
	logName := process.Name + ".log"
	if log, err := filepath.Rel(host.Dir(), process.Log); err == nil &&
		!linkLog(host, process.Log, filepath.Join(d.run.dir.Node(node), logName)) {
		artifacts[log] = logName
	}
	if record, err := filepath.Rel(host.Dir(), process.Fsyncs); err == nil && process.Fsyncs != "" {
		artifacts[record] = rundir.FsyncsFile
	}
	if d.can.Messages != "" {
		artifacts[d.can.Messages] = messages.File
	}
	for name, as := range artifacts {
		err := host.Get(ctx, name, filepath.Join(d.run.dir.Node(node), as))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("collect %s from %s: %w", name, node, err)
		}
	}
	return collectAssertions(ctx, host, process, d.run.dir.Node(node))
}
