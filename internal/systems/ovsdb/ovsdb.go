// Package ovsdb describes OVSDB, the clustered database of Open vSwitch, as a system under test. It is
// written in C with its own Raft implementation, and speaks JSON-RPC (RFC 7047).
//
// According to ovsdb(7), "Understanding Cluster Consistency", writing transactions are linearizable on every
// server if they have the right prerequisites, and transactions that only read may return stale data. So a
// linearizable read also writes, and each write has a prerequisite. [Options].Plain shows what happens
// without.
package ovsdb

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/systems/release"
	"github.com/capsize-raft/capsize/systems"
)

// Options select the OVSDB to run, and how clients use it.
type Options struct {
	Binary string // path of ovsdb-server; empty: use the installed program
	// Plain omits the prerequisites, as clients may that write a value unconditionally. A server that loses
	// leadership can then apply a write twice, which undoes other writes.
	Plain bool
}

// System is OVSDB as a system under test.
type System struct {
	server, tool *release.Bundle
	plain        bool
}

// New finds the programs. ovsdb-tool is always the installed one.
func New(ctx context.Context, options Options) (*System, error) {
	const advice = "install it (Debian: apt-get install openvswitch-common)"
	binary := options.Binary
	if binary == "" {
		var err error
		if binary, err = installed("ovsdb-server", advice+", or name the program with --node-binary"); err != nil {
			return nil, err
		}
	}
	server, err := release.Bundled(ctx, binary, "ovsdb-server")
	if err != nil {
		return nil, fmt.Errorf("ovsdb: %w", err)
	}
	toolPath, err := installed("ovsdb-tool", advice)
	if err != nil {
		return nil, err
	}
	tool, err := release.Bundled(ctx, toolPath, "ovsdb-tool")
	if err != nil {
		return nil, fmt.Errorf("ovsdb: %w", err)
	}
	return &System{server: server, tool: tool, plain: options.Plain}, nil
}

// installed also looks in Debian's directory for servers, which is rarely in the $PATH of users other than
// root.
func installed(name, advice string) (string, error) {
	if found, err := exec.LookPath("/usr/sbin/" + name); err == nil {
		return found, nil
	}
	return release.Installed(name, advice)
}

const (
	clientPort = "client"
	peerPort   = "peer"

	database = "kv" // name in the schema

	statusLimit = 400 * time.Millisecond
)

// Name returns "ovsdb" or "ovsdb-plain".
func (s *System) Name() string {
	if s.plain {
		return "ovsdb-plain"
	}
	return "ovsdb"
}

// Version returns the output of ovsdb-server --version.
func (s *System) Version(ctx context.Context) (string, error) {
	return release.Version(ctx, s.server.Files()[0].Local)
}

// Ports returns the ports for clients and peers.
func (s *System) Ports() []clusters.Port {
	return []clusters.Port{{Name: clientPort, Number: 6641}, {Name: peerPort, Number: 6643, Peer: true}}
}

// Capabilities returns the capabilities of OVSDB. OneAddress: the members' addresses are in the replicated
// log.
func (s *System) Capabilities() systems.Capabilities {
	return systems.Capabilities{
		OneAddress: true, Status: s.Status, State: s.State, LeaderLine: leaderLine, Version: s.Version,
	}
}

// Files returns the programs and their libraries.
func (s *System) Files(context.Context) ([]clusters.File, error) {
	files := s.server.Files()
	for _, file := range s.tool.Files() {
		if !slices.Contains(files, file) {
			files = append(files, file)
		}
	}
	return files, nil
}

var (
	//go:embed start.sh
	start string
	//go:embed kv.ovsschema
	schema string
)

// Process returns the command line of a shell that creates the database, if there is none, and executes the
// server.
func (s *System) Process(c clusters.Cluster, node string) clusters.Process {
	dir, nodes := c.Host(node).Dir(), c.Nodes()
	data, formed := path.Join(dir, "data"), ""
	if node == nodes[0] {
		formed = path.Join(dir, "formed")
	}
	var others []string
	for _, other := range nodes {
		if other != node {
			others = append(others, "tcp:"+c.Listen(other, peerPort))
		}
	}
	host, port, _ := net.SplitHostPort(c.Listen(node, clientPort)) // a valid address of the cluster
	argv := []string{
		"/bin/sh", "-c", "tool() { " + quoted(s.tool.Argv(dir)) + ` "$@"; }` + "\n" + start, "start",
		path.Join(data, "kv.db"), formed, schema, "tcp:" + c.Listen(node, peerPort), strings.Join(others, " "),
	}
	argv = append(argv, s.server.Argv(dir)...)
	return clusters.Process{
		Name: "db", Dir: dir, Log: path.Join(dir, "db.log"), Data: data,
		Argv: append(argv, "--remote=ptcp:"+port+":"+host, "--unixctl=none", "-vconsole:info"),
	}
}

// quoted quotes words for a shell.
func quoted(argv []string) string { return " " + lists.Join(argv, " ", words.SingleQuoted) }

// Open returns a client that talks only to node.
func (s *System) Open(c clusters.Cluster, node string) (systems.KV, error) {
	kv := open(c, node)
	kv.plain = s.plain
	return kv, nil
}

func open(c clusters.Cluster, node string) *client {
	return &client{address: c.Dial(clusters.Client, node, clientPort)}
}

// Status asks a node whether it is the leader (ovsdb-server(5)). OVSDB does not report the term.
func (s *System) Status(ctx context.Context, c clusters.Cluster, node string) (histories.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	kv := open(c, node)
	defer func() { _ = kv.Close() }() // only closes the connection
	server, err := kv.serverStatus(ctx)
	if err != nil {
		return histories.Status{}, fmt.Errorf("status of %s: %w", node, err)
	}
	status := histories.Status{Up: true, Loose: true, Role: "follower", Commit: server.Index, Applied: server.Index}
	if server.Leader {
		status.Role, status.Leader = "leader", node
	}
	return status, nil
}

// State asks a node for its content, between two requests for the index of the last change.
func (s *System) State(ctx context.Context, c clusters.Cluster, node string) (histories.State, error) {
	kv := open(c, node)
	defer func() { _ = kv.Close() }() // only closes the connection
	before, err := kv.serverStatus(ctx)
	if err != nil {
		return histories.State{}, fmt.Errorf("state of %s: %w", node, err)
	}
	results, err := kv.transact(ctx, database, operation{
		Op: "select", Table: "item", Where: allRows, Columns: []string{"key", "value"},
	})
	if err != nil {
		return histories.State{}, fmt.Errorf("state of %s: %w", node, err)
	}
	after, err := kv.serverStatus(ctx)
	if err == nil && after.Index != before.Index {
		err = fmt.Errorf("the content changed meanwhile, from index %d to %d", before.Index, after.Index)
	}
	if err != nil {
		return histories.State{}, fmt.Errorf("state of %s: %w", node, err)
	}
	digest, err := digestOf(results[0].Rows)
	if err != nil {
		return histories.State{}, fmt.Errorf("state of %s: %w", node, err)
	}
	return histories.State{At: after.Index, Parts: map[string]string{"items": digest}}, nil
}

// digestOf returns a digest that does not depend on the order of rows and columns.
func digestOf(rows []json.RawMessage) (string, error) {
	items := make([]row, len(rows))
	for i, text := range rows {
		if err := json.Unmarshal(text, &items[i]); err != nil {
			return "", err
		}
	}
	slices.SortFunc(items, func(a, b row) int { return strings.Compare(a.Key, b.Key) })
	text, err := json.Marshal(items)
	if err != nil {
		return "", err
	}
	digest := sha256.Sum256(text)
	return hex.EncodeToString(digest[:8]), nil
}

// leaderLine matches the log line of a new leader.
var leaderLine = regexp.MustCompile(`\bterm (\d+): elected leader by `)
