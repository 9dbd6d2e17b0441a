// Package redis describes Redis with Sentinel as a system under test: each node runs a server and a sentinel.
// The sentinels monitor the master, and promote another server if a majority of them cannot reach it.
//
// Replication is asynchronous, so a failover loses acknowledged writes, as Redis documents
// (https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/). A tester must detect that. The
// settings are the safe ones of that page: each write is synced before it is acknowledged, and a master
// without replicas stops accepting writes.
package redis

import (
	"context"
	"crypto/sha1"
	_ "embed"
	"encoding/hex"
	"fmt"
	"net"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/systems/release"
	"github.com/capsize-raft/capsize/systems"
)

// System is Redis with Sentinel as a system under test.
type System struct {
	program *release.Bundle
}

// New finds the program: binary, or the installed redis-server if binary is empty. The same program is the
// sentinel.
func New(ctx context.Context, binary string) (*System, error) {
	if binary == "" {
		var err error
		binary, err = release.Installed("redis-server",
			"install it (Debian: apt-get install redis-server), or name the program with --node-binary")
		if err != nil {
			return nil, err
		}
	}
	program, err := release.Bundled(ctx, binary, "redis-server")
	if err != nil {
		return nil, fmt.Errorf("redis: %w", err)
	}
	return &System{program}, nil
}

const (
	serverPort   = "client"
	sentinelPort = "sentinel"
	group        = "capsize" // the sentinels' name for the master and its replicas

	// downAfter is how long a master must be unreachable to count as down. failoverLimit is how long a
	// failover may take before another sentinel starts one.
	downAfter     = 2 * time.Second
	failoverLimit = 10 * time.Second

	statusLimit = 400 * time.Millisecond
)

// Name returns "redis-sentinel".
func (s *System) Name() string { return "redis-sentinel" }

// Version returns the output of redis-server --version.
func (s *System) Version(ctx context.Context) (string, error) {
	return release.Version(ctx, s.program.Files()[0].Local)
}

// Ports returns the ports of the server and the sentinel. Both are used by clients and by other nodes.
func (s *System) Ports() []clusters.Port {
	return []clusters.Port{{Name: serverPort, Number: 6379}, {Name: sentinelPort, Number: 26379}}
}

// Capabilities of Redis. OneAddress: the sentinels report one address of each server to clients and to each other.
func (s *System) Capabilities() systems.Capabilities {
	return systems.Capabilities{OneAddress: true, Status: s.Status, Version: s.Version}
}

// Files returns the program and its libraries.
func (s *System) Files(context.Context) ([]clusters.File, error) { return s.program.Files(), nil }

// start runs the two programs of a node as one process: see there.
//
// start runs the two programs of a node as one process: see there.
//
//go:embed start.sh
var start string

// Process returns the command line of a shell that starts the sentinel and executes the server. Both write
// their state into their configuration files, which therefore belong to the data. The configurations here are
// for the first start.
func (s *System) Process(c clusters.Cluster, node string) clusters.Process {
	dir := c.Host(node).Dir()
	data, log := path.Join(dir, "data"), path.Join(dir, "db.log")
	serving := "Ready to accept connections"
	if node != c.Nodes()[0] {
		serving = "MASTER <-> REPLICA sync: Finished with success"
	}
	argv := []string{
		"/bin/sh", "-c", start, "start", data, s.serverConfig(c, node, data), s.sentinelConfig(c, node, data), log, serving,
	}
	return clusters.Process{Name: "db", Dir: dir, Log: log, Data: data, Argv: append(argv, s.program.Argv(dir)...)}
}

// serverConfig makes the first node the master. The sentinels can change that.
func (s *System) serverConfig(c clusters.Cluster, node, data string) string {
	host, port := split(c.Listen(node, serverPort))
	lines := []string{
		"bind " + host, "port " + port, "protected-mode no", "dir " + data,
		"appendonly yes", "appendfsync always", "save ''", "repl-diskless-sync-delay 0",
	}
	if len(c.Nodes()) > 1 {
		lines = append(lines, "min-replicas-to-write 1", "min-replicas-max-lag 10")
	}
	if first := c.Nodes()[0]; node != first {
		host, port := split(c.Listen(first, serverPort))
		lines = append(lines, "replicaof "+host+" "+port)
	}
	return strings.Join(lines, "\n") + "\n"
}

// sentinelConfig lists the other sentinels, which a sentinel would otherwise discover within seconds. So the
// sentinels can agree on a failover from the start.
func (s *System) sentinelConfig(c clusters.Cluster, node, data string) string {
	nodes := c.Nodes()
	host, port := split(c.Listen(node, sentinelPort))
	masterHost, masterPort := split(c.Listen(nodes[0], serverPort))
	lines := []string{
		"bind " + host, "port " + port, "protected-mode no", "dir " + data, "sentinel myid " + identity(node),
		fmt.Sprintf("sentinel monitor %s %s %s %d", group, masterHost, masterPort, len(nodes)/2+1),
		fmt.Sprintf("sentinel down-after-milliseconds %s %d", group, downAfter.Milliseconds()),
		fmt.Sprintf("sentinel failover-timeout %s %d", group, failoverLimit.Milliseconds()),
	}
	for _, other := range nodes {
		if other != nodes[0] {
			host, port := split(c.Listen(other, serverPort))
			lines = append(lines, fmt.Sprintf("sentinel known-replica %s %s %s", group, host, port))
		}
		if other != node {
			host, port := split(c.Listen(other, sentinelPort))
			lines = append(lines, fmt.Sprintf("sentinel known-sentinel %s %s %s %s", group, host, port, identity(other)))
		}
	}
	return strings.Join(lines, "\n") + "\n"
}

// identity returns the ID of a sentinel: 40 hexadecimal digits.
func identity(node string) string {
	sum := sha1.Sum([]byte(node))
	return hex.EncodeToString(sum[:])
}

func split(address string) (host, port string) {
	host, port, _ = net.SplitHostPort(address) // a valid address of the cluster
	return host, port
}

// Open returns a client that asks the sentinel of node for the master, and talks to the master.
func (s *System) Open(c clusters.Cluster, node string) (systems.KV, error) {
	return &client{cluster: c, node: node}, nil
}

// Status asks the server of a node for its role, and its sentinel for the epoch of the last known failover.
// Since these are two programs, role and epoch can be from different times.
func (s *System) Status(ctx context.Context, c clusters.Cluster, node string) (histories.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	status, err := statusOf(ctx, c, node)
	if err != nil {
		return status, fmt.Errorf("status of %s: %w", node, err)
	}
	return status, nil
}

func statusOf(ctx context.Context, c clusters.Cluster, node string) (histories.Status, error) {
	server, err := connect(ctx, c, node, serverPort)
	if err != nil {
		return histories.Status{}, err
	}
	defer server.close()
	role, err := server.role(ctx)
	if err != nil {
		return histories.Status{}, err
	}
	status := histories.Status{Up: true, Loose: true, Role: "follower"}
	if role == "master" {
		status.Role = "leader"
	}
	sentinel, err := connect(ctx, c, node, sentinelPort)
	if err != nil {
		return histories.Status{}, err
	}
	defer sentinel.close()
	fields, err := sentinel.fields(ctx, "SENTINEL", "MASTER", group)
	if err != nil {
		return histories.Status{}, err
	}
	status.Term, _ = strconv.ParseUint(fields["config-epoch"], 10, 64) // 0 before the first failover
	status.Leader = nodeAt(c, net.JoinHostPort(fields["ip"], fields["port"]))
	return status, nil
}

// nodeAt returns the node whose server has an address, or "".
func nodeAt(c clusters.Cluster, address string) string {
	for _, node := range c.Nodes() {
		if c.Listen(node, serverPort) == address {
			return node
		}
	}
	return ""
}
