// Package adapter describes the store to Capsize: how a node is started, and how a client talks to it.
package adapter

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
)

// System is the store as a system under test.
var System = harness.Adapter(store{}, &client{}).WithSource(nodePackage, Simulated)

const nodePackage = "example.org/store/node"

// Simulated returns the adapter for virtual time. The store has one Raft group and no settings.
func Simulated(systems.Setup) (systems.System, systems.Groups, error) {
	return store{simulated: true}, systems.Groups{}, nil
}

type store struct{ simulated bool }

func (store) Name() string { return "store" }

func (store) Ports() []clusters.Port { return []clusters.Port{{Name: "client", Number: 7000}} }

// Files builds the node's program, which is copied to each host. A simulation contains it already.
func (s store) Files(ctx context.Context) ([]clusters.File, error) {
	if s.simulated {
		return nil, nil
	}
	program := filepath.Join(os.TempDir(), "example-store-node")
	build := exec.CommandContext(ctx, "go", "build", "-o", program, nodePackage)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("build the node: %w: %s", err, out)
	}
	return []clusters.File{{Local: program, Name: "node", Mode: 0o755}}, nil
}

// Process returns the command line of a node. Nodes reach the first one at the address of Dial, so that
// faults can cut the connection.
func (store) Process(c clusters.Cluster, node string) clusters.Process {
	dir, first := c.Host(node).Dir(), ""
	if node != c.Nodes()[0] {
		first = c.Dial(node, c.Nodes()[0], "client")
	}
	data := path.Join(dir, "data")
	argv := []string{path.Join(dir, "node"), c.Listen(node, "client"), first, path.Join(data, "log")}
	return clusters.Process{Name: "store", Argv: argv, Dir: data, Log: path.Join(dir, "store.log"), Data: data}
}

func (store) Open(c clusters.Cluster, node string) (systems.KV, error) {
	// With a shared transport, closing one client could break a request of another.
	own := http.Client{Transport: new(http.Transport)}
	return &client{url: "http://" + c.Dial(clusters.Client, node, "client"), http: own}, nil
}

// client is the client of one node.
type client struct {
	url  string
	http http.Client
}

var errUnavailable = errors.New("the node cannot reach the first one")

// do sends a request once. An error is definite only if nothing was sent.
func (c *client) do(ctx context.Context, method, format string, args ...any) (string, error) {
	request, err := http.NewRequestWithContext(ctx, method, c.url+fmt.Sprintf(format, args...), nil)
	if err != nil {
		return "", histories.Definite(err)
	}
	response, err := c.http.Do(request)
	if dial := new(net.OpError); errors.As(err, &dial) && dial.Op == "dial" {
		return "", histories.Definite(err)
	}
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }() // only reading
	body, err := io.ReadAll(response.Body)
	switch {
	case response.StatusCode == http.StatusConflict:
		return "", &histories.Refusal{}
	case response.StatusCode == http.StatusBadGateway:
		return "", errUnavailable
	}
	return string(body), err
}

// Capabilities documents the error for status 502, which would otherwise make the verdict unknown.
func (c *client) Capabilities() systems.ClientCapabilities {
	return systems.ClientCapabilities{
		Documented: func(text string) bool { return strings.Contains(text, errUnavailable.Error()) },
	}
}

func (c *client) Get(ctx context.Context, key string) (histories.Reply, error) {
	text, err := c.do(ctx, http.MethodGet, "/%s", key)
	if err != nil || text == "" {
		return histories.Reply{}, err
	}
	value, err := strconv.ParseInt(text, 10, 64)
	return histories.Reply{Value: histories.Int(value)}, err
}

func (c *client) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	_, err := c.do(ctx, http.MethodPut, "/%s?value=%d", key, value)
	return histories.Reply{}, err
}

func (c *client) CompareAndSwap(ctx context.Context, key string, expected, replacement int64) (histories.Reply, error) {
	_, err := c.do(ctx, http.MethodPut, "/%s?old=%d&value=%d", key, expected, replacement)
	return histories.Reply{}, err
}

func (c *client) Close() error {
	c.http.CloseIdleConnections()
	return nil
}
