package simulation

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/simulation/network"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// clients perform the operations of the workload. Their requests and the answers go over the network, as a number that
// stands for a call of the server's method.
type clients struct {
	*cluster
	process *network.Process

	mu     sync.Mutex // guards the rest; never held while a goroutine waits for time
	calls  map[uint64]*call
	called uint64
	update update // the best one to repeat after healing
}

// serverCall is what a client asks of a server.
type serverCall func(context.Context, Server) (histories.Reply, error)

type call struct {
	request serverCall
	reply   histories.Reply
	err     error
}

// retryAfter is the pause of a client after an operation that did not succeed.
const retryAfter = 20 * time.Millisecond

func newClients(c *cluster) *clients {
	return &clients{cluster: c, process: c.network.Process(clientHost), calls: make(map[uint64]*call)}
}

// requests is the port at which a node serves the clients.
const requests = "requests"

// serve answers the requests of clients until the process ends.
func (n *Node) serve(server Server) error {
	l, err := n.ListenAt(requests)
	if err != nil {
		return err
	}
	if reporter, reports := server.(Reporter); reports && !n.cluster.plan.Rules { // scripts poll by themselves
		go n.cluster.observe(n, reporter)
	}
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go n.answer(conn, server)
		}
	}()
	return nil
}

func (n *Node) answer(conn net.Conn, server Server) {
	defer func() { _ = conn.Close() }() // it returns nil
	for {
		var id [8]byte
		if _, err := io.ReadFull(conn, id[:]); err != nil {
			return
		}
		call := n.cluster.clients.take(binary.LittleEndian.Uint64(id[:]))
		ctx, cancel := context.WithTimeout(n.alive, n.cluster.plan.OpTimeout)
		call.reply, call.err = call.request(ctx, server)
		cancel()
		if _, err := conn.Write(id[:]); err != nil {
			return
		}
	}
}

func (c *clients) take(id uint64) *call {
	c.mu.Lock()
	defer c.mu.Unlock()
	call := c.calls[id]
	delete(c.calls, id)
	return call
}

// processClient is the [clientloop.Client] of one process.
type processClient struct {
	*clients
	home string
	open map[string]net.Conn // by node
}

func (c *clients) connect(home string, _ bool) clientloop.Client {
	return &processClient{clients: c, home: home, open: make(map[string]net.Conn)}
}

func (c *processClient) Ready(context.Context, string) error { return nil }

func (c *processClient) Perform(ctx context.Context, op workloads.Op) (answer clientloop.Answer) {
	nodes := c.names
	if op.Node != "" {
		nodes = nil // the operation tests this node
	}
	var attempts clientloop.Attempts
	ask := func(node string) (err error) {
		answer.Reply, err = c.send(ctx, node, c.perform(op))
		attempts.Add(node, err)
		return err
	}
	answer.Node, answer.Err = systems.AskLeader(ctx, nodes, cmp.Or(op.Node, c.home), op.Stale || op.Final, ask)
	answer.Earlier = attempts.Earlier
	c.noteUpdate(op, answer.Err == nil)
	return answer
}

// perform returns the request for an operation of the workload.
func (c *clients) perform(op workloads.Op) serverCall {
	return func(ctx context.Context, server Server) (histories.Reply, error) {
		return workloads.PerformWith(ctx, c.plan.Workload, server, op)
	}
}

func (c *processClient) Close() error {
	for node, conn := range c.open {
		_ = conn.Close() // it returns nil
		delete(c.open, node)
	}
	return nil
}

// send lets a node perform a request, once.
func (c *processClient) send(ctx context.Context, node string, r serverCall) (histories.Reply, error) {
	conn := c.open[node]
	if conn == nil {
		var err error
		if conn, err = c.process.DialContext(ctx, "tcp", node+":"+requests); err != nil {
			return histories.Reply{}, fmt.Errorf("%w: %w", histories.ErrNotSent, err)
		}
		c.open[node] = conn
	}
	sent := &call{request: r}
	c.mu.Lock()
	c.called++
	id := binary.LittleEndian.AppendUint64(nil, c.called)
	c.calls[c.called] = sent
	c.mu.Unlock()
	limit, _ := ctx.Deadline()
	err := conn.SetDeadline(limit)
	if err == nil {
		_, err = conn.Write(id)
	}
	if err == nil {
		_, err = io.ReadFull(conn, id)
	}
	if err != nil {
		_ = conn.Close() // it returns nil
		delete(c.open, node)
		return histories.Reply{}, err
	}
	return sent.reply, sent.err
}
