package deploy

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
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/histories/messages"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

const (
	takeDownLimit = time.Minute
	stopLimit     = 5 * time.Second
)

// removeLimit is how long the removal of a cluster may take after the context has ended.
const removeLimit = 10 * time.Second

// quickStopLimit replaces stopLimit in the short tests of a search, unless a trace must be completed. Many leaders
// wait for seconds to hand over to a node that is stopping too.
const quickStopLimit = 500 * time.Millisecond

// TakeDown stops the system, collects logs and traces, stops the agents and removes the cluster. An interrupted or
// failed run does that too.
func (d *Deployment) TakeDown(ctx context.Context) error {
	ctx, cancel := d.interruption.Phase(ctx, probe.StopDeadline, takeDownLimit)
	defer cancel()
	defer d.clearLeftovers() // an error names what remains
	d.saveKeys()
	var problems []error
	if d.Controller != nil {
		d.stop(ctx)
		problems = append(problems, d.collect(ctx), d.Controller.Close(ctx))
	}
	if d.Cluster != nil {
		ctx, cancel := clusters.WithGrace(ctx, removeLimit, takeDownLimit)
		defer cancel()
		problems = append(problems, d.Cluster.Close(ctx))
	}
	d.removeHostsDir()
	d.record.Update(func(f *rundir.Facts) { f.SharedClock = f.SharedClock && d.clock.steady() })
	problems = append(problems, d.noteRemainingNodes())
	return errors.Join(problems...)
}

// stop ends the system's processes, first with SIGTERM, so that traces and logs are complete. Errors are ignored: a
// process may have exited already, and a failure on one node must not keep the others from being stopped.
func (d *Deployment) stop(ctx context.Context) {
	d.enter(stopping)
	d.dumpStacks(ctx)
	limit := stopLimit
	if d.plan.StopQuickly && d.Can.Artifacts == nil && d.Can.Messages == "" {
		limit = quickStopLimit
	}
	_ = d.everyNode(ctx, func(ctx context.Context, node string) error {
		name := d.Process(node).Name
		graceful, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		if _, err := d.Controller.Signal(graceful, node, name, "term"); err != nil {
			_, _ = d.Controller.Signal(ctx, node, name, "kill")
		}
		d.noteCutLog(ctx, node)
		return nil
	})
}

// collect copies logs and traces to the run directory.
func (d *Deployment) collect(ctx context.Context) error {
	problems := make([]error, len(d.Cluster.Nodes()))
	var hosts sync.WaitGroup // unlike an errgroup, it copies from all hosts if one fails
	for i, node := range d.Cluster.Nodes() {
		hosts.Go(func() { problems[i] = d.collectFrom(ctx, node) })
	}
	hosts.Wait()
	for i, node := range d.Cluster.Nodes() {
		if problems[i] != nil && d.isLost(node) {
			d.record.Note("%v", problems[i]) // the lost host is already a problem
			problems[i] = nil
		}
	}
	return errors.Join(problems...)
}

func (d *Deployment) collectFrom(ctx context.Context, node string) error {
	process, host := d.Process(node), d.Cluster.Host(node)
	artifacts := map[string]string{}
	if d.Can.Artifacts != nil && d.generation() == 0 { // see endTraces
		maps.Copy(artifacts, d.Can.Artifacts(node))
	}
	logName := process.Name + ".log"
	if log, err := filepath.Rel(host.Dir(), process.Log); err == nil &&
		!linkLog(host, process.Log, filepath.Join(d.record.Dir.Node(node), logName)) {
		artifacts[log] = logName
	}
	if record, err := filepath.Rel(host.Dir(), process.Fsyncs); err == nil && process.Fsyncs != "" {
		artifacts[record] = rundir.FsyncsFile
	}
	if d.Can.Messages != "" {
		artifacts[d.Can.Messages] = messages.File
	}
	if err := d.collectFiles(ctx, node, artifacts); err != nil {
		return err
	}
	if secrets.InUse() { // the node may have logged a token before it was kept, and the run may yet be killed
		err := secrets.HideInFile(filepath.Join(d.record.Dir.Node(node), logName))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove the secrets from the log of %s: %w", node, err)
		}
	}
	return collectAssertions(ctx, host, process, d.record.Dir.Node(node))
}

// collectFiles copies those files of a host that exist. artifacts has the name of each copy.
func (d *Deployment) collectFiles(ctx context.Context, node string, artifacts map[string]string) error {
	for name, as := range artifacts {
		err := d.Cluster.Host(node).Get(ctx, name, filepath.Join(d.record.Dir.Node(node), as))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("collect %s from %s: %w", name, node, err)
		}
	}
	return nil
}
