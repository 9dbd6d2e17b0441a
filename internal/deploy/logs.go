package deploy

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
	"github.com/capsize-raft/capsize/internal/run/launch"
)

const (
	leaderLogPoll   = 50 * time.Millisecond
	snapshotLogPoll = 100 * time.Millisecond
	oldLogTimeout   = 5 * time.Second
	maxLogBacklog   = 64 << 10 // bytes
)

// followLogs reads what the nodes have logged so far, and returns a function that reads on until its context ends. If
// only the report needs the lines, for their snapshots, a node that logs much has most of them skipped.
func (d *Deployment) followLogs(ctx context.Context) (follow func(context.Context)) {
	needsAll := d.Phases.NeedsEveryLine()
	interval := snapshotLogPoll
	if needsAll {
		interval = leaderLogPoll
	}
	started := d.record.Facts().Started
	var readers []func(ctx context.Context, old bool)
	arrivals := make(map[string]*logfile.Arrivals)
	for _, node := range d.Cluster.Nodes() {
		read := d.logReader(node, needsAll)
		var previous time.Time
		arrivals[node] = new(logfile.Arrivals)
		readers = append(readers, func(ctx context.Context, old bool) {
			began := time.Now()
			size, isComplete := read(ctx, func(line string) { d.Phases.Logged(node, line, old, time.Since(previous)) })
			arrivals[node].Add(size, cmp.Or(previous, started), time.Now())
			if isComplete {
				previous = began
			}
			d.Phases.KnownLogs.Polled(node, time.Since(previous))
		})
	}
	ctx, cancel := context.WithTimeout(ctx, oldLogTimeout)
	defer cancel()
	for _, read := range readers {
		read(ctx, true)
	}
	return func(ctx context.Context) {
		var reading sync.WaitGroup
		for _, read := range readers {
			reading.Go(func() {
				for wait.Sleep(ctx, interval) {
					read(ctx, false)
				}
				last, cancel := context.WithTimeout(context.WithoutCancel(ctx), crashReadTimeout)
				defer cancel()
				read(last, false) // a crash ends the run at once
			})
		}
		reading.Wait()
		d.saveArrivals(arrivals)
	}
}

// saveArrivals saves when the lines of each node were seen, unless hiding secrets will move these lines.
func (d *Deployment) saveArrivals(byNode map[string]*logfile.Arrivals) {
	if secrets.HasKept() {
		return
	}
	for node, arrivals := range byNode {
		if err := arrivals.Save(d.copyOfLog(node)); err != nil {
			d.record.Note("the times of the log of %s were not saved: %v", node, err)
		}
	}
}

// copyOfLog returns the path of a node's log in the run directory.
func (d *Deployment) copyOfLog(node string) string {
	return filepath.Join(d.record.Dir.Node(node), d.Process(node).Name+".log")
}

// LogReader returns a function that reads the lines which a node has logged since the previous call.
func (d *Deployment) LogReader(node string) func(ctx context.Context, each func(line string)) {
	read := d.logReader(node, true)
	return func(ctx context.Context, each func(string)) { read(ctx, each) }
}

// logReader is like [Deployment.LogReader], and its function returns the offset up to which it has come, and
// whether the agent has answered. Without needsAll, it skips a backlog of lines.
func (d *Deployment) logReader(node string, needsAll bool) func(context.Context, func(line string)) (int64, bool) {
	request := agent.Lines{Process: d.Process(node).Name}
	return func(ctx context.Context, each func(string)) (int64, bool) {
		for more := true; more; {
			reply, err := control.Call(ctx, d.Controller, node, request)
			if err != nil {
				return request.From, false // the controller reports a lost agent
			}
			for _, line := range reply.Lines {
				for text := range logfile.Shown(line) {
					each(text)
				}
			}
			request.From = reply.Next
			more = needsAll && reply.Size > reply.Next
			if !needsAll && reply.Size-reply.Next > maxLogBacklog {
				request.From = reply.Size
			}
		}
		return request.From, true
	}
}

// fetchLog copies the log of a node to the run directory and returns its path. collect replaces the copy.
func (d *Deployment) fetchLog(ctx context.Context, node string) (string, error) {
	process, host := d.Process(node), d.Cluster.Host(node)
	name, err := filepath.Rel(host.Dir(), process.Log)
	if err != nil {
		return "", err
	}
	local := d.copyOfLog(node)
	if err := host.Get(ctx, name, local); err != nil || !secrets.InUse() {
		return local, err
	}
	return local, secrets.HideInFile(local)
}

// noteCutLog tells the reader if the agent has cut the log of a node that has stopped.
func (d *Deployment) noteCutLog(ctx context.Context, node string) {
	cut, err := control.Call(ctx, d.Controller, node, agent.LogCut{Process: d.Process(node).Name})
	switch {
	case err != nil: // The loss of an agent is reported elsewhere.
	case cut.Lost && d.Phases != nil: // The log itself says so only if its disk has had room again.
		d.Phases.Env.LeaveUnchecked("the log of %s lacks %d bytes, because its file could not be written", node, cut.Bytes)
	case cut.Bytes > 0:
		d.record.Note("%s", launch.DescribeCut(node, logfile.Cut{Bytes: cut.Bytes, Matches: cut.Matches}))
	}
}

// linkLog gives the log of a node on this machine a second name, so that it is stored once. It reports whether that was
// possible.
func linkLog(host clusters.Host, log, name string) bool {
	if _, remote := host.(clusters.Remote); remote || os.MkdirAll(filepath.Dir(name), 0o755) != nil {
		return false
	}
	_ = os.Remove(name) // there is an older copy only if the node was slow to start
	return os.Link(log, name) == nil
}
