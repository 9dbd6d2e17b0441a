// Package nats describes NATS as a system under test: a key-value bucket of JetStream. The bucket has its own
// Raft group, with a replica on each node.
//
// NATS guarantees linearizable writes (https://docs.nats.io/nats-concepts/jetstream), but no read-after-write
// consistency: a read returns some value that was written
// (https://github.com/nats-io/nats-architecture-and-design/blob/main/adr/ADR-8.md#consistency-guarantees). So
// a linearizable read also writes, and a stale read is JetStream's direct get.
package nats

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"net"
	"path"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/systems/internal/release"
	"github.com/capsize-raft/capsize/systems/internal/web"
)

// Options select the nats-server to run.
type Options struct {
	Binary  string // path of the program; empty: build Version
	Version string // a release, such as v2.12.1; the default is Release
}

// Release is the default release.
const Release = "v2.15.3"

// System is NATS as a system under test.
type System struct {
	binary string
	config string // path
	web    *web.Client

	made  atomic.Bool // the bucket exists
	names sync.Map    // server names by Raft ID, as far as they are known

	hasOldRelease atomic.Bool // some server of the run has a release before 2.11

	mu      sync.Mutex
	joined  map[string]int  // how often a server of a node was added
	joining map[string]bool // nodes whose server was added, and not removed since
}

//go:embed nats.conf
var configuration []byte

// New finds or builds the program. The first build of a version takes a minute or two.
func New(ctx context.Context, options Options) (*System, error) {
	config, err := release.Keep(configFile, configuration)
	if err != nil {
		return nil, fmt.Errorf("nats: %w", err)
	}
	binary := options.Binary
	if binary == "" {
		source := release.Source{
			Name: program, Module: "github.com/nats-io/nats-server/v2", Version: cmp.Or(options.Version, Release),
		}
		if binary, err = release.Build(ctx, source); err != nil {
			return nil, fmt.Errorf("nats: %w", err)
		}
	}
	return &System{
		binary: binary, config: config, web: web.New(), joined: make(map[string]int), joining: make(map[string]bool),
	}, nil
}

const (
	program     = "nats-server"
	configFile  = "nats.conf"
	clientPort  = "client"
	monitorPort = "monitor"
	routePort   = "route"

	MaxReplicas = 5 // JetStream's limit for a stream
	statusLimit = 400 * time.Millisecond
)

// Name returns "nats".
func (s *System) Name() string { return "nats" }

// Version returns the output of nats-server --version.
func (s *System) Version(ctx context.Context) (string, error) { return release.Version(ctx, s.binary) }

// Ports returns the ports for clients, for monitoring and for routes between servers.
func (s *System) Ports() []clusters.Port {
	return []clusters.Port{
		{Name: clientPort, Number: 4222}, {Name: monitorPort, Number: 8222}, {Name: routePort, Number: 6222, Peer: true},
	}
}

// Capabilities returns the capabilities of NATS. OneAddress: the servers advertise the addresses of their
// routes to each other. SingleChanges: see [System.Change].
func (s *System) Capabilities() systems.Capabilities {
	return systems.Capabilities{
		OneAddress: true, Status: s.Status, State: s.State, Version: s.Version, Membership: s, SingleChanges: true,
		ExpectRelease: s.expectRelease,
	}
}

// Files returns the program and its configuration.
func (s *System) Files(context.Context) ([]clusters.File, error) {
	return []clusters.File{
		{Local: s.binary, Name: program, Mode: 0o755}, {Local: s.config, Name: configFile, Mode: 0o644},
	}, nil
}

// Process returns the command line of a node. Settings without a flag are in the configuration, which takes
// their values from the environment. By default JetStream syncs to disk every two minutes; NATS_SYNC_INTERVAL
// changes that, for example to "always".
func (s *System) Process(c clusters.Cluster, node string) clusters.Process {
	return s.process(c, node, node)
}

func (s *System) process(c clusters.Cluster, node, server string) clusters.Process {
	dir := c.Host(node).Dir()
	data := path.Join(dir, "data")
	var routes []string
	for _, peer := range c.Nodes() {
		if peer != node {
			routes = append(routes, "nats://"+c.Listen(peer, routePort))
		}
	}
	host, port, _ := net.SplitHostPort(c.Listen(node, clientPort)) // a valid address of the cluster
	_, monitor, _ := net.SplitHostPort(c.Listen(node, monitorPort))
	return clusters.Process{
		Name: "db", Dir: dir, Log: path.Join(dir, "db.log"), Data: data,
		Env: []string{"NATS_STORE=" + data, "NATS_SYNC_INTERVAL=2m"},
		Argv: []string{
			path.Join(dir, program), "--config", path.Join(dir, configFile), "--name", server,
			"--addr", host, "--port", port, "--http_port", monitor,
			"--cluster_name", bucket, "--cluster", "nats://" + c.Listen(node, routePort), "--routes", strings.Join(routes, ","),
		},
	}
}

// Open returns a client that talks only to node.
func (s *System) Open(c clusters.Cluster, node string) (systems.KV, error) {
	return &client{system: s, address: c.Dial(clusters.Client, node, clientPort), replicas: replicas(len(c.Nodes()))}, nil
}

// replicas returns the number of replicas of the bucket, which is odd.
func replicas(nodes int) int { return min(nodes-1+nodes%2, MaxReplicas) }

// group is what a server reports about its replica in a Raft group.
type group struct {
	ID      string `json:"id"`
	State   string `json:"state"`
	Leader  string `json:"leader"`
	Term    uint64 `json:"term"`
	Commit  uint64 `json:"committed"`
	Applied uint64 `json:"applied"`
	// Peers are the other replicas by ID. A name is empty if the server does not know it.
	Peers map[string]struct {
		Name string `json:"name"`
	} `json:"peers"`
}

// Status asks a node for its replica in the bucket's Raft group. Role and term are from the same time.
func (s *System) Status(ctx context.Context, c clusters.Cluster, node string) (histories.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	g, err := s.bucketGroup(ctx, c, node)
	if err != nil {
		return histories.Status{}, err
	}
	leader, _ := memberOf(c.Nodes(), s.nameOf(g.Leader))
	return histories.Status{
		Up: true, Term: g.Term, Role: strings.ToLower(g.State), Commit: g.Commit, Applied: g.Applied, Leader: leader.Node,
	}, nil
}

// nameOf returns the name of a server, or "" if it is unknown.
func (s *System) nameOf(id string) string {
	name, _ := s.names.Load(id)
	server, _ := name.(string)
	return server
}

// bucketGroup asks a node for its replica in the bucket's Raft group.
func (s *System) bucketGroup(ctx context.Context, c clusters.Cluster, node string) (group, error) {
	g, err := s.group(ctx, c, node, "$G", "S-") // the group of a stream, of which there is one
	if err == nil {
		s.names.Store(g.ID, s.serverOn(node))
	}
	return g, err
}

// group asks a node for its replica in the Raft group of an account whose name begins with prefix.
func (s *System) group(ctx context.Context, c clusters.Cluster, node, account, prefix string) (group, error) {
	var accounts map[string]map[string]group
	if err := s.ask(ctx, c, node, "/raftz?acc="+account, &accounts); err != nil {
		return group{}, err
	}
	for name, g := range accounts[account] {
		if strings.HasPrefix(name, prefix) {
			return g, nil
		}
	}
	return group{}, fmt.Errorf("%s is not in the Raft group %s of %s", node, prefix, account)
}

// State asks a node for the last revision in its replica, and for the number and size of its messages.
// JetStream has no digest of the content, but all replicas delete the same messages.
func (s *System) State(ctx context.Context, c clusters.Cluster, node string) (histories.State, error) {
	found, err := s.replica(ctx, c, node)
	if err != nil {
		return histories.State{}, err
	}
	return histories.State{At: found.State.Last, Parts: map[string]string{
		"messages": strconv.FormatUint(found.State.Messages, 10), "bytes": strconv.FormatUint(found.State.Bytes, 10),
	}}, nil
}

// replica is what a server reports about its replica of the bucket.
type replica struct {
	Name  string `json:"name"`
	State struct {
		Messages uint64 `json:"messages"`
		Bytes    uint64 `json:"bytes"`
		Last     uint64 `json:"last_seq"`
	} `json:"state"`
	Cluster struct {
		Others []struct {
			Name    string `json:"name"`
			Current bool   `json:"current"` // it has all messages
		} `json:"replicas"`
	} `json:"cluster"`
}

func (s *System) replica(ctx context.Context, c clusters.Cluster, node string) (replica, error) {
	var answer struct {
		Accounts []struct {
			Streams []replica `json:"stream_detail"`
		} `json:"account_details"`
	}
	if err := s.ask(ctx, c, node, "/jsz?accounts=true&streams=true", &answer); err != nil {
		return replica{}, err
	}
	for _, account := range answer.Accounts {
		for _, found := range account.Streams {
			if found.Name == stream {
				return found, nil
			}
		}
	}
	return replica{}, fmt.Errorf("%s has no replica of the bucket", node)
}

// ask requests a page of a server's monitoring.
func (s *System) ask(ctx context.Context, c clusters.Cluster, node, page string, into any) error {
	if err := s.web.GetJSON(ctx, "http://"+c.Dial(clusters.Client, node, monitorPort)+page, nil, into); err != nil {
		return fmt.Errorf("%s of %s: %w", page, node, err)
	}
	return nil
}
