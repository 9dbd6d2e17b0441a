package simulation

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/simulation/network"
	"github.com/capsize-raft/capsize/raftnode/files"
)

// Node is what a node of the system under test gets: its name, its network, its disk and its clock. There is a new one
// for each start. Its methods can be called concurrently.
type Node struct {
	Name  string   // n1, n2 …; also its address
	ID    uint64   // 1, 2 …
	Peers []string // the names of all nodes, also of this one
	// Disk keeps files over restarts. A power failure takes what was not synced.
	Disk files.FS
	// Logger gets the node's log. A line can be the trigger of a fault.
	Logger *slog.Logger

	cluster *cluster
	host    *host
	process *network.Process
	life    *hooks.Process  // has its goroutines and timers; nil without the hooks
	boot    int             // the number of the host's start
	alive   context.Context // until the node is killed or stopped, if its goroutines outlive that
	end     context.CancelFunc
	dead    atomic.Bool // it was killed: what it reports does not count
	over    atomic.Bool // the test has ended: whoever passes ends
	server  Server      // nil until it has started; the cluster's lock guards it
}

// halt stops the goroutines of the node. Without the hooks it can only tell them.
func (n *Node) halt() {
	n.life.Kill()
	if n.dead.Store(true); n.life == nil {
		n.end()
	}
}

// pausable returns what holds the node: all its goroutines, or without the hooks those that pass [Node.Pass].
func (n *Node) pausable() interface {
	Pause()
	Resume()
} {
	if n.life != nil {
		return n.life
	}
	return n.process
}

// call calls a function of the system as the node, and closes the channel when it has returned.
func (n *Node) call(f func()) <-chan struct{} {
	done := make(chan struct{})
	n.life.Go(func() {
		defer close(done)
		f()
	})
	return done
}

// followClock gives all timers of the node the rate of its host's clock.
func (n *Node) followClock() {
	rate, _ := n.host.clock.present()
	n.life.SetClock(hooks.Clock{Rate: rate, WallRate: 1})
}

// Listen listens at the address of the node, its name. That is also where the default ports of URLs lead.
func (n *Node) Listen() net.Listener {
	l, err := n.ListenAt("")
	if err != nil {
		panic(err) // the node listens twice
	}
	return l
}

// ListenAt listens at a further port, which can be any text: the address is "n1:port".
func (n *Node) ListenAt(port string) (net.Listener, error) {
	l, err := n.process.Listen(port)
	if err != nil {
		return nil, err
	}
	return l, nil
}

// DialContext connects to a node by its name or another address. It is a dialer for http.Transport and others.
func (n *Node) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return n.process.DialContext(ctx, network, address)
}

// DialTimeout connects to a node, at most for a time; 0 sets no limit.
func (n *Node) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	return n.process.DialTimeout(address, timeout)
}

// Dir returns a real directory, for a system that writes files on its own. It keeps them over restarts. A power failure
// takes nothing, and syncs take real time: Disk is better.
func (n *Node) Dir() string { return n.host.directory(n.boot) }

// Sleep waits for a duration on the node's clock, which a fault can slow down, speed up or stop. With the hooks, so
// does time.Sleep.
func (n *Node) Sleep(d time.Duration) {
	if n.life != nil {
		time.Sleep(d)
		return
	}
	n.host.clock.sleep(n.alive, d)
	n.Pass()
}

// Scale returns how long a duration takes at the present rate of the node's clock, for a timer that cannot use Sleep.
// Such a timer keeps its duration when the fault is healed: it never fires if the clock stood still at its start.
// With the hooks every timer follows the node's clock by itself, so Scale returns d.
func (n *Node) Scale(d time.Duration) time.Duration {
	if n.life != nil {
		return d
	}
	rate, _ := n.host.clock.present()
	return scaled(d, rate)
}

// Pass waits while the node is paused. The network, the disk and the logger do that already, and with the hooks
// so does everything that waits.
func (n *Node) Pass() {
	if n.over.Load() {
		runtime.Goexit()
	}
	n.process.Pass()
}

// Logged reports that the node has written an entry to its log. Two different entries at one index and term are a
// violation of Raft's log matching property, committed or not.
func (n *Node) Logged(index, term uint64, entry []byte) {
	if !n.dead.Load() {
		n.cluster.entries.compare(n, position{index, term}, entry)
	}
}

// Applied reports that the node has applied a command. Different commands at one index are a violation of state machine
// safety.
func (n *Node) Applied(index uint64, command []byte) {
	if !n.dead.Load() {
		n.cluster.entries.compare(n, position{index, 0}, command)
	}
	n.Pass()
}

// handler is the slog.Handler of a node.
type handler struct {
	node  *Node
	attrs string
	group string
}

func (h handler) Enabled(context.Context, slog.Level) bool { return true }

func (h handler) Handle(_ context.Context, r slog.Record) error {
	var line strings.Builder
	line.WriteString(r.Message)
	line.WriteString(h.attrs)
	r.Attrs(func(a slog.Attr) bool {
		fmt.Fprintf(&line, " %s%s=%v", h.group, a.Key, a.Value)
		return true
	})
	if !h.node.dead.Load() {
		h.node.cluster.log(h.node.Name, r.Level, line.String())
	}
	h.node.Pass()
	return nil
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		h.attrs += fmt.Sprintf(" %s%s=%v", h.group, a.Key, a.Value)
	}
	return h
}

func (h handler) WithGroup(name string) slog.Handler {
	h.group += name + "."
	return h
}
