// Package maelstrom tests programs that were written for Maelstrom, Jepsen's workbench for teaching
// distributed systems (https://github.com/jepsen-io/maelstrom): any binary that speaks its protocol, JSON
// lines on standard input and output. Each node runs unchanged next to a
// [github.com/capsize-raft/capsize/internal/systems/maelstrom/bridge], whose connections carry its messages, so that
// faults can cut them. docs/histories.md lists the corresponding workloads.
package maelstrom

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/histories/messages"
	"github.com/capsize-raft/capsize/internal/systems/maelstrom/bridge"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/systems"
)

// Options select the programs to run.
type Options struct {
	Node       string   // path of the node's program
	Args       []string // arguments of that program
	Bridge     string   // path of the program maelstrom-bridge
	BridgeArgs []string // inserted before the bridge's own arguments
	Workload   string   // Capsize's workload, which determines the requests of the readiness probe
	Status     bool     // the program answers requests of the type status, which Maelstrom lacks
	Topology   string   // one of [Topologies]; empty: the default
}

// System is a program that speaks Maelstrom's protocol.
type System struct {
	options  Options
	probes   atomic.Int64
	answered atomic.Bool // a node has answered a probe
	links    *serviceLinks

	mu      sync.Mutex
	clients map[string]int // number of clients opened so far, by node
}

// New checks that the program exists and is executable.
func New(options Options) (*System, error) {
	if options.Topology != "" && !slices.Contains(Topologies(), options.Topology) {
		return nil, fmt.Errorf("topology %q: want one of %s", options.Topology, strings.Join(Topologies(), ", "))
	}
	node, err := filepath.Abs(options.Node)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(node); err != nil {
		return nil, err
	} else if info.Mode()&0o111 == 0 {
		return nil, fmt.Errorf("%s is not executable: run chmod +x, and begin a script with its interpreter, such as "+
			"#!/usr/bin/env python3", node)
	}
	options.Node = node
	return &System{options: options, links: newServiceLinks(), clients: make(map[string]int)}, nil
}

// Name returns "maelstrom".
func (s *System) Name() string { return "maelstrom" }

// Ports returns a port for clients and one for the other nodes.
func (s *System) Ports() []clusters.Port {
	return []clusters.Port{{Name: "client", Number: 7080}, {Name: "peer", Number: 7070, Peer: true}}
}

// The names of the files on a node.
const (
	nodeProgram   = "node"
	bridgeProgram = "maelstrom-bridge"
)

// Files returns the node's program and the bridge.
func (s *System) Files(context.Context) ([]clusters.File, error) {
	return []clusters.File{
		{Local: s.options.Node, Name: nodeProgram, Mode: 0o755}, {Local: s.options.Bridge, Name: bridgeProgram, Mode: 0o755},
	}, nil
}

// maelstromNames returns the names that the programs know the nodes by, in the order of the cluster: n0, n1 and so
// on, as in Maelstrom. Some programs contain them.
func maelstromNames(c clusters.Cluster) []string {
	names := make([]string, len(c.Nodes()))
	for i := range names {
		names[i] = fmt.Sprintf("n%d", i)
	}
	return names
}

// Process returns the command line of the bridge, which starts the node. Files in the node's working
// directory survive a kill.
func (s *System) Process(c clusters.Cluster, node string) clusters.Process {
	dir := c.Host(node).Dir()
	program := path.Join(dir, nodeProgram)
	if c.Kind() == "local" {
		program = s.options.Node // run in place, as Maelstrom does, next to the files that the program needs
	}
	names := maelstromNames(c)
	var nodes []string
	for i, other := range c.Nodes() {
		entry := names[i]
		if other != node {
			entry += "=" + c.Dial(node, other, "peer")
		}
		nodes = append(nodes, entry)
	}
	data := path.Join(dir, "data")
	return clusters.Process{
		Name: "db", Dir: data, Data: data, Log: path.Join(dir, "db.log"),
		Argv: slices.Concat([]string{path.Join(dir, bridgeProgram)}, s.options.BridgeArgs, []string{
			"--node=" + names[slices.Index(c.Nodes(), node)], "--nodes=" + strings.Join(nodes, ","),
			"--listen=" + c.Listen(node, "peer"), "--client=" + c.Listen(node, "client"),
			"--ids=" + path.Join(dir, "message-numbers"), "--record=" + path.Join(dir, messages.File), "--", program,
		}, s.options.Args),
	}
}

// Capabilities returns the record of the messages, a note if a node prints anything else, and the status.
func (s *System) Capabilities() systems.Capabilities {
	return systems.Capabilities{
		Messages: messages.File, Notes: s.links.notes, ClientStatus: s.options.Status,
		StatusAdvice: "a program that answers `status` with its `role` and `term` (--settings status=true)",
	}
}

// Open returns a client that talks only to node. Its number is unique in the run.
func (s *System) Open(c clusters.Cluster, node string) (systems.KV, error) {
	names, index := maelstromNames(c), slices.Index(c.Nodes(), node)
	s.mu.Lock()
	defer s.mu.Unlock()
	number := s.clients[node]*len(names) + index + 1
	if bridge.Owner(number, names) != names[index] {
		return nil, fmt.Errorf("answers to client c%d would go to %s, not to %s", number, bridge.Owner(number, names),
			names[index])
	}
	s.clients[node]++
	s.links.open(c)
	return &client{
		system: s, closed: sync.OnceFunc(s.links.close), web: web.New(),
		url: "http://" + c.Dial(clusters.Client, node, "client"), nodes: names, node: names[index],
		host: node, name: fmt.Sprintf("c%d", number),
	}, nil
}

// Client returns a client without a connection. A type assertion on it shows what the clients of Open can do.
func Client() systems.KV { return &client{} }
