package nemesis

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/limits"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
	"github.com/capsize-raft/capsize/internal/nemesis/membership"
	"github.com/capsize-raft/capsize/internal/nemesis/network"
	"github.com/capsize-raft/capsize/internal/nemesis/processes"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Injector applies faults. Several steps may act on the same node or link; the injector knows all that are active, so
// that healing one does not undo another.
type Injector struct {
	controller  *control.Controller
	specs       map[string]clusters.Process        // the system's process of each node
	process     func(node string) clusters.Process // nil: as in specs
	processes   *processes.Processes
	network     *network.Network
	members     *membership.Members
	releases    Releases // nil: only one is installed
	moves       moves
	heldClients heldClients
	failpoints  func(node string) string // their address; nil: the system has none

	// What the steps ask of the agents' tools, by node. A process is locked before its layers.
	clocks     map[string]*layers[faultspec.ClockLayer, agent.ClockReply]
	hostClocks map[string]*layers[agent.HostClockLayer, agent.HostClocksReply]
	limits     map[string]*layers[limits.Limit, agent.LimitsReply]
	disks      map[string]*layers[[]faultspec.Rule, agent.DiskReply]
	names      map[string]*layers[struct{}, string]

	active     func() []Planned // steps, of all faults
	clock      func(ctx context.Context, node string) (time.Time, error)
	procedures map[string]schedule.Procedure // by the names of their faults
	readyLimit time.Duration
	writeSize  int64

	diskErrorsNeedRestart bool
}

func newInjector(c Config, active func() []Planned) *Injector {
	i := &Injector{
		controller: c.Controller, specs: c.Processes, network: network.New(c.Controller, c.Nodes),
		active: active, clock: c.Clock, readyLimit: c.ReadyLimit, releases: c.Releases,
		failpoints: c.Failpoints, writeSize: c.WriteSize, process: c.Process,
		diskErrorsNeedRestart: c.DiskErrorsNeedRestart,
	}
	i.processes = processes.New(processes.Config{
		Controller: c.Controller, Nodes: c.Nodes, Processes: c.Processes, Ready: c.Ready, ReadyLimit: c.ReadyLimit,
		Command: i.command, ExcusedBy: i.excusedBy, HasKnownExit: c.HasKnownExit,
		Removed: func(node string) bool { return i.members.WantedRemoved(node) },
		Started: func(string) { i.members.NoteRestart() }, Ended: i.endLimits,
	})
	i.members = membership.New(c.Members, c.Nodes, i.processes, c.Ready)
	i.procedures = i.newProcedures(c)
	i.clocks = newLayers(c.Nodes, func(
		ctx context.Context, node string, all []faultspec.ClockLayer,
	) (agent.ClockReply, error) {
		return control.Call(ctx, i.controller, node, agent.Clock{Process: i.specs[node].Name, Layers: all})
	})
	i.hostClocks = newLayers(c.Nodes, func(
		ctx context.Context, node string, all []agent.HostClockLayer,
	) (agent.HostClocksReply, error) {
		return control.Call(ctx, i.controller, node, agent.HostClocks{Layers: all})
	})
	i.limits = newLayers(c.Nodes, func(ctx context.Context, node string, all []limits.Limit) (agent.LimitsReply, error) {
		return control.Call(ctx, i.controller, node, agent.Limits{Process: i.specs[node].Name, Limit: tightest(all)})
	})
	i.disks = newLayers(c.Nodes, func(ctx context.Context, node string, all [][]faultspec.Rule) (agent.DiskReply, error) {
		rules := append([]faultspec.Rule{}, slices.Concat(all...)...) // never null in JSON
		return control.Call(ctx, i.controller, node, agent.Disk{Process: i.specs[node].Name, Rules: rules})
	})
	i.names = newLayers(c.Nodes, func(ctx context.Context, node string, all []struct{}) (string, error) {
		return i.controller.HideNames(ctx, node, len(all) > 0)
	})
	return i
}

// command returns how a node is started now.
func (i *Injector) command(ctx context.Context, node string) clusters.Process {
	if process, joins := i.members.Joins(ctx, node); joins {
		return process
	}
	if i.releases != nil {
		return i.releases.Process(node)
	}
	if i.process != nil {
		return i.process(node)
	}
	return i.specs[node]
}

// excusedBy returns an active step under which a correct process of the node may exit; 0 for none.
func (i *Injector) excusedBy(node string) int {
	for _, p := range i.active() {
		if slices.Contains(p.Nodes, node) && p.MayEnd() {
			return p.ID
		}
	}
	return 0
}

// Run runs a command on a node, in the directory of the process under test, and returns its output. A command that
// fails is an error.
func (i *Injector) Run(ctx context.Context, node string, argv ...string) (string, error) {
	reply, err := i.controller.Run(ctx, node, i.specs[node].Name, argv)
	if err != nil {
		return "", err
	}
	if reply.Status != 0 {
		return reply.Output, fmt.Errorf("%s on %s: exit status %d: %s", argv[0], node, reply.Status,
			strings.TrimSpace(reply.Output))
	}
	return reply.Output, nil
}

// layers are what the active steps ask of one tool on one node, in the order in which they began. The agent always gets
// all of them, so healing one step leaves the others in place.
type layers[V, R any] struct {
	sync.Mutex // held while the layers change, and while that is verified
	steps      []layer[V]
	send       func(ctx context.Context, all []V) (R, error)
}

type layer[V any] struct {
	step int
	what V
}

func newLayers[V, R any](
	nodes []string, send func(ctx context.Context, node string, all []V) (R, error),
) map[string]*layers[V, R] {
	byNode := make(map[string]*layers[V, R])
	for _, node := range nodes {
		byNode[node] = &layers[V, R]{send: func(ctx context.Context, all []V) (R, error) { return send(ctx, node, all) }}
	}
	return byNode
}

// set adds a step's layer, or replaces it, and sends all layers. The caller holds the lock. After an error the layer
// may be active, so it stays until remove.
func (l *layers[V, R]) set(ctx context.Context, step int, what V) (R, error) {
	if at := l.find(step); at >= 0 {
		l.steps[at].what = what
	} else {
		l.steps = append(l.steps, layer[V]{step, what})
	}
	return l.refresh(ctx)
}

// remove removes a step's layer, and sends the others. The caller holds the lock.
func (l *layers[V, R]) remove(ctx context.Context, step int) (R, error) {
	l.steps = slices.DeleteFunc(l.steps, func(one layer[V]) bool { return one.step == step })
	return l.refresh(ctx)
}

// refresh sends all layers, to get the reply. The caller holds the lock.
func (l *layers[V, R]) refresh(ctx context.Context) (R, error) { return l.send(ctx, l.all()) }

func (l *layers[V, R]) find(step int) int {
	return slices.IndexFunc(l.steps, func(one layer[V]) bool { return one.step == step })
}

func (l *layers[V, R]) all() []V {
	return lists.Map(l.steps, func(one layer[V]) V { return one.what })
}

// onEachUp is onEach for the nodes of a step whose process runs. It leaves out nodes that another step keeps down,
// unless all are: then the error says so.
func (i *Injector) onEachUp(p Planned, do func(node string) (line string, err error)) (Proof, error) {
	var up, down []string
	for _, node := range p.Nodes {
		if i.processes.DownBy(node) != 0 {
			down = append(down, node)
		} else {
			up = append(up, node)
		}
	}
	if len(up) == 0 {
		return onEach(p.Nodes, do)
	}
	proof, err := onEach(up, do)
	for _, node := range down {
		proof.Lines = append(proof.Lines, fmt.Sprintf("%s: nothing to do, it is down by another step", node))
	}
	return proof, err
}

// onEach calls do for several nodes at the same time. The proof has the lines in the order of the nodes.
func onEach(nodes []string, do func(node string) (line string, err error)) (Proof, error) {
	began := time.Now()
	lines, err := wait.ForEachLine(nodes, do)
	return Proof{Took: time.Since(began), Lines: lines}, err
}

// restore restarts what a step has ended, and adds that to the proof.
func (i *Injector) restore(ctx context.Context, p Planned, proof Proof) (Proof, error) {
	restored, err := onEach(p.Nodes, func(node string) (string, error) { return i.processes.Restore(ctx, node, p.ID) })
	return Proof{Took: cmp.Or(proof.Took, restored.Took), Lines: append(proof.Lines, restored.Lines...)}, err
}
