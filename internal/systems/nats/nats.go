// Package nats describes NATS as a system under test: key-value buckets of JetStream. Each bucket has its own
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
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/systems/release"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/systems"
)

// Options select the nats-server to run.
type Options struct {
	Binary  string // path of the program; empty: build Version
	Version string // a release, such as v2.12.1, or the absolute path of a working copy; the default is Release
	// Buckets is the number of buckets, whose Raft groups are reported together with the meta group: see [Groups]. With 0
	// there is one bucket, and only its group is reported.
	Buckets int
	// Builder builds Version.
	Builder release.Builder
}

// Release is the default release.
const Release = "v2.15.4"

// Module is the Go module of the server.
const Module = "github.com/nats-io/nats-server/v2"

// System is NATS as a system under test.
type System struct {
	binary string
	config string // path
	web    *web.Client

	buckets bucketCount
	made    sync.Map // the buckets that exist
	names   sync.Map // server names by Raft ID, as far as they are known
	streams sync.Map // buckets by JetStream's name of their Raft group, likewise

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
		if binary, err = options.Builder.Build(ctx, sourceOf(options.Version)); err != nil {
			return nil, fmt.Errorf("nats: %w", err)
		}
	}
	return &System{
		binary: binary, config: config, web: web.New(), buckets: bucketCount(options.Buckets),
		joined: make(map[string]int), joining: make(map[string]bool),
	}, nil
}

func sourceOf(version string) release.Source {
	return release.Source{Name: program, Module: Module, Version: cmp.Or(version, Release), Assertions: true}
}

// Source returns the source of a release, which it downloads.
func Source(ctx context.Context, version string) (systems.Source, error) {
	return sourceOf(version).Download(ctx)
}

// Simulated is the [systems.Simulated] of NATS.
func Simulated(setup systems.Setup) (systems.System, systems.Groups, error) {
	system, err := New(context.Background(), Options{Binary: program, Buckets: setup.Groups})
	return system, Groups(setup.Groups), err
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
	can := systems.Capabilities{
		OneAddress: true, Status: s.Status, State: s.State, Version: s.Version, Membership: s, SingleChanges: true,
		ExpectRelease: s.expectRelease, Limits: limits, GroupChanges: s.groupChanges(),
		MemberLimits: clusters.MemberLimits{NoLearners: true}, // JetStream gives a new server its vote by itself
	}
	if s.buckets > 0 {
		can.Form = s.makeBuckets
	}
	return can
}

// Files returns the program and its configuration.
func (s *System) Files(context.Context) ([]clusters.File, error) {
	return []clusters.File{
		{Local: s.binary, Name: program, Mode: 0o755}, {Local: s.config, Name: configFile, Mode: 0o644},
	}, nil
}

// Process returns the command line of a node. Settings without a flag are in the configuration, which takes
// their values from the environment. By default JetStream syncs to disk every two minutes; NATS_SYNC_INTERVAL
// changes that, for example to "always". NATS_DEBUG=true also logs the steps of Raft.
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
		Env: []string{"NATS_STORE=" + data, "NATS_SYNC_INTERVAL=2m", "NATS_DEBUG=false"},
		Argv: []string{
			path.Join(dir, program), "--config", path.Join(dir, configFile), "--name", server,
			"--addr", host, "--port", port, "--http_port", monitor,
			"--cluster_name", "capsize", "--cluster", "nats://" + c.Listen(node, routePort),
			"--routes", strings.Join(routes, ","),
		},
	}
}

// Open returns a client that talks only to node.
func (s *System) Open(c clusters.Cluster, node string) (systems.KV, error) {
	return s.open(c, node), nil
}

func (s *System) open(c clusters.Cluster, node string) *client {
	return &client{system: s, address: c.Dial(clusters.Client, node, clientPort), replicas: replicas(len(c.Nodes()))}
}

// replicas returns the number of replicas of a bucket, which is odd.
func replicas(nodes int) int { return min(nodes-1+nodes%2, MaxReplicas) }

// limits has the default of max_payload, less some room for headers. NATS documents no size of a batch, so that is
// twice the largest message.
var limits = systems.Limits{ValueBytes: 1<<20 - 256, BatchBytes: 2 << 20}
