// Package zookeeper describes ZooKeeper, as Debian's package installs it, as a system under test. Its
// protocol, Zab, is not Raft but similar: a Raft term corresponds to an epoch.
package zookeeper

import (
	"context"
	_ "embed"
	"fmt"
	"io"
	"net"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/systems"
)

// System is ZooKeeper as a system under test. It must be installed on each node.
type System struct{}

const (
	clientPort   = "client"
	peerPort     = "peer"
	electionPort = "election"

	statusLimit = 400 * time.Millisecond
)

// Name returns "zookeeper".
func (System) Name() string { return "zookeeper" }

// Ports returns a port for clients and two for peers.
func (System) Ports() []clusters.Port {
	return []clusters.Port{
		{Name: clientPort, Number: 2181}, {Name: peerPort, Number: 2888, Peer: true},
		{Name: electionPort, Number: 3888, Peer: true},
	}
}

// Capabilities returns the capabilities of ZooKeeper. OneAddress: all servers have the same list of
// addresses.
func (s System) Capabilities() systems.Capabilities {
	return systems.Capabilities{OneAddress: true, Status: s.Status, LeaderLine: leaderLine}
}

// Files returns nothing: Java and several dozen archives are too much to copy.
func (System) Files(context.Context) ([]clusters.File, error) { return nil, nil }

//go:embed start.sh
var start string

// Process returns the command line of a shell that writes the configuration and executes the server.
func (System) Process(c clusters.Cluster, node string) clusters.Process {
	dir := c.Host(node).Dir()
	data := path.Join(dir, "data")
	return clusters.Process{
		Name: "db", Dir: dir, Log: path.Join(dir, "db.log"), Data: data,
		Argv: []string{
			"/bin/sh", "-c", start, "start", data, strconv.Itoa(slices.Index(c.Nodes(), node) + 1), configuration(c, node, data),
		},
	}
}

// configuration returns the configuration of a server
// (https://zookeeper.apache.org/doc/r3.8.0/zookeeperAdmin.html). All of its times are multiples of the tick:
// a short tick makes elections fast.
func configuration(c clusters.Cluster, node, data string) string {
	host, port, _ := net.SplitHostPort(c.Listen(node, clientPort)) // a valid address of the cluster
	lines := []string{
		"tickTime=200", "initLimit=25", "syncLimit=10", "dataDir=" + data,
		"clientPort=" + port, "clientPortAddress=" + host, "maxClientCnxns=0",
		"admin.enableServer=false", "4lw.commands.whitelist=srvr",
	}
	for i, peer := range c.Nodes() {
		_, election, _ := net.SplitHostPort(c.Listen(peer, electionPort))
		lines = append(lines, fmt.Sprintf("server.%d=%s:%s", i+1, c.Listen(peer, peerPort), election))
	}
	return strings.Join(lines, "\n")
}

// Open returns a client that talks only to node.
func (System) Open(c clusters.Cluster, node string) (systems.KV, error) {
	return &client{address: c.Dial(clusters.Client, node, clientPort)}, nil
}

// Status asks a node for its role and for the last transaction that it has seen. The epoch is the upper half
// of the transaction's ID, and can be older than the one that the node leads.
func (System) Status(ctx context.Context, c clusters.Cluster, node string) (histories.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	answer, err := ask(ctx, c.Dial(clusters.Client, node, clientPort))
	if err != nil {
		return histories.Status{}, fmt.Errorf("status of %s: %w", node, err)
	}
	status, err := statusOf(answer)
	if err != nil {
		return histories.Status{}, fmt.Errorf("status of %s: %w", node, err)
	}
	if status.Role == "leader" {
		status.Leader = node
	}
	return status, nil
}

// ask sends the command "srvr". The client library has that command too, but cannot parse the version that
// Debian's package reports.
func ask(ctx context.Context, address string) (string, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }() // read to its end
	if deadline, ok := ctx.Deadline(); ok {
		if err := conn.SetDeadline(deadline); err != nil {
			return "", err
		}
	}
	if _, err := io.WriteString(conn, "srvr"); err != nil {
		return "", err
	}
	answer, err := io.ReadAll(io.LimitReader(conn, 1<<12))
	return string(answer), err
}

var serverLines = lazy.Compile(`(?m)^Zxid: 0x([0-9a-f]+)\nMode: (leader|follower)$`)

func statusOf(answer string) (histories.Status, error) {
	part := serverLines.FindStringSubmatch(answer)
	if part == nil {
		return histories.Status{}, fmt.Errorf("neither leader nor follower: %.100q", answer)
	}
	zxid, err := strconv.ParseUint(part[1], 16, 64)
	return histories.Status{Up: true, Loose: true, Role: part[2], Term: zxid >> 32}, err
}

// leaderLine matches the log line of a new leader. It has a transaction ID in hexadecimal, whose upper half
// is the epoch. Epochs that contain letters are skipped.
var leaderLine = regexp.MustCompile(`Have quorum of supporters, .* last processed zxid: 0x(\d+)0{8}\b`)
