//go:build linux

package simulator

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/internal/simulation/faults"
	"github.com/capsize-raft/capsize/internal/virtual/kernel"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
)

func (t *test) forFaults() faults.Cluster {
	observer := t.phases.Env.Observer
	host := func(node string) *kernel.Host { return t.hosts.nodes[node].host }
	procedures := t.procedures()
	t.inClients = procedures.Go
	cluster := faults.Cluster{
		Nodes: t.Nodes, Cut: t.links.Cut, Shape: t.shape, Kill: t.kill, Pause: t.pause, Resume: t.resume,
		Start: t.processes.start, Procedures: procedures, Garbles: true, Reset: t.links.Reset,
		Groups: &observer.Leaders, InTurn: observer.IsBlind, AwaitRecovery: t.phases.Starter.AwaitRecovery,
		Leader: func() string {
			leader, _ := observer.Leader()
			return leader
		},
		Rate:      func(node string, rate float64) { host(node).SetRate(rate) },
		Wall:      func(node string, shift faultspec.ClockShift) { host(node).SetWall(shift.Jump, shift.Rate) },
		Cores:     func(node string, cores float64) { host(node).LimitProcessor(cores) },
		Delay:     func(node string, longest time.Duration) { host(node).DelayGoroutines(longest) },
		Disk:      func(node string, rules []faultspec.Rule) { host(node).SetDiskRules(rules) },
		Affected:  func(node string, rule faultspec.Rule) bool { return host(node).RuleFired(rule) },
		Runs:      func(node string) bool { return host(node).Runs() },
		Damage:    t.processes.damage,
		HideNames: t.network.HideNames, StopsWithin: t.hosts.nodes[t.Nodes[0]].process.Stop.Within,
		DumpIfAsked: func(node string) bool { return t.hosts.nodes[node].dumpIfAsked() },
		WriteSize:   phases.WriteSize(t.Concurrency, int64(t.ValueSize)), Stop: t.stop, Hold: t.hold,
		Readdress: t.network.Readdress, DiskErrorsNeedRestart: t.Traits.DiskErrorsNeedRestart,
	}
	if t.described.Data != "" {
		cluster.Storage = func(node string) histories.Storage { return host(node).Storage() }
	}
	return cluster
}

// stop asks a node to shut down, with the command or the signal of its system. It does not wait.
func (t *test) stop(node string) {
	n := t.hosts.nodes[node]
	n.cancelRestart()
	n.mu.Lock()
	n.asked, n.hasStopRequest = true, false
	n.mu.Unlock()
	if t.system.Can.Stopping == nil {
		t.askToExit(n, t.system.Adapter.Process(t.hosts, node).Stop)
		return
	}
	t.inClients(func() {
		how := t.phases.Stop(context.Background(), node)
		outside(func() {
			if n.wasAskedToStop() { // otherwise another process has been started meanwhile
				t.askToExit(n, how)
			}
		})
	})
}

func (t *test) askToExit(n *node, how clusters.Stop) {
	if len(how.Argv) == 0 {
		signal := unix.SignalNum("SIG" + cmp.Or(how.Signal, "TERM"))
		if !n.host.Ignores(signal) {
			n.noteStopRequest()
		}
		n.host.Signal(signal)
		return
	}
	go func() {
		// After an error the nemesis still sees whether the process exits.
		if _, err := t.hosts.output(context.Background(), n.name, how.Argv); err == nil {
			n.noteStopRequest()
		}
	}()
}

// noteStopRequest notes that the process has got its signal, or that its stop command has succeeded.
func (n *node) noteStopRequest() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hasStopRequest = true
}

// dumpIfAsked reports whether the process has got a request to stop. If so, it writes the stacks of the process to its
// log, as Go does at SIGQUIT.
func (n *node) dumpIfAsked() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.asked || !n.hasStopRequest {
		return false
	}
	n.log.Print("SIGQUIT: quit")
	for stack := range strings.SplitSeq(protocol.RestoreNames(hooks.Stacks()), "\n\n") {
		if header, _, _ := strings.Cut(stack, "\n"); strings.Contains(header, ", node "+n.name+"]") {
			for line := range strings.SplitSeq("\n"+stack, "\n") {
				n.log.Print(line)
			}
		}
	}
	n.log.Print("")
	return true
}

// hold holds the messages of exactly these pairs, and the clients of exactly these nodes.
func (t *test) hold(pairs []faultspec.Pair, clientsOf []string) {
	t.links.Hold(pairs)
	for _, name := range t.Nodes {
		t.hosts.nodes[name].holdClients(slices.Contains(clientsOf, name))
	}
}

func (n *node) holdClients(held bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case held && n.released == nil:
		n.released = make(chan struct{})
	case !held && n.released != nil:
		close(n.released)
		n.released = nil
	}
}

// awaitRelease waits while a fault holds the clients of a node.
func (t *test) awaitRelease(ctx context.Context, node string) {
	defer hooks.Leave().Enter()
	n := t.hosts.nodes[node]
	n.mu.Lock()
	released := n.released
	n.mu.Unlock()
	if released == nil {
		return
	}
	select {
	case <-released:
	case <-ctx.Done():
	}
}

func (t *test) pause(node string) {
	t.restartNow(t.hosts.nodes[node]) // or it would start during the pause
	t.hosts.nodes[node].host.Pause()
}

func (t *test) resume(node string) { t.hosts.nodes[node].host.Resume() }

func (t *test) kill(node, lost string) {
	t.hosts.nodes[node].cancelRestart()
	if err := t.hosts.nodes[node].host.Kill(lost); err != nil {
		t.observed(histories.Event{F: histories.Lost, Node: node, Error: "its disk: " + err.Error()})
	}
}

// shape adds the delay of all links between nodes to the shapes of the faults.
func (t *test) shape(shaped []faultspec.ShapedPair) {
	shaped = slices.Clone(shaped)
	delay := faultspec.Shape{Delay: t.LinkDelay}
	for _, from := range t.Nodes {
		for _, to := range t.Nodes {
			pair := faultspec.Pair{From: from, To: to}
			if at := slices.IndexFunc(shaped, func(s faultspec.ShapedPair) bool { return s.Pair == pair }); at >= 0 {
				shaped[at].Shape = shaped[at].Shape.And(delay)
			} else if from != to {
				shaped = append(shaped, faultspec.ShapedPair{Pair: pair, Shape: delay})
			}
		}
	}
	t.links.Shape(shaped)
}
