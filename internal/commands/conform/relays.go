package conform

import (
	"bytes"
	"net"
	"sync"

	"github.com/capsize-raft/capsize/clusters"
)

// relays is a cluster whose clients connect through proxies that can drop an answer.
type relays struct {
	clusters.Cluster

	mu        sync.Mutex
	listeners map[string]net.Listener // by the address of the node
	open      map[net.Conn]bool
	drop      drop
	sought    []byte // see [relays.seek]
	isFound   bool
	closed    bool
	running   sync.WaitGroup
}

// drop is the state of one dropped answer.
type drop struct {
	armed   bool     // the answer after those of pass is dropped
	pass    int      // answers that are forwarded first
	conn    net.Conn // the client's connection whose answer was dropped
	request []byte   // sent before the answer
	later   []byte   // sent on other connections since
}

// loss is the result of dropping an answer.
type loss struct {
	answer  bool   // an answer was dropped
	again   bool   // the client sent the same request again
	request []byte // whose answer that was
}

func newRelays(c clusters.Cluster) *relays {
	return &relays{Cluster: c, listeners: make(map[string]net.Listener), open: make(map[net.Conn]bool)}
}

// Dial returns the address of a proxy for clients, and the cluster's own address for nodes. If no
// proxy can listen, clients get the cluster's address too, and the guarantee remains untested.
func (r *relays) Dial(from, to, port string) string {
	target := r.Cluster.Dial(from, to, port)
	if from != clusters.Client {
		return target
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if listener, ok := r.listeners[target]; ok {
		return listener.Addr().String()
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return target
	}
	r.listeners[target] = listener
	r.running.Go(func() { r.accept(listener, target) })
	return listener.Addr().String()
}

func (r *relays) accept(listener net.Listener, target string) {
	for {
		near, err := listener.Accept()
		if err != nil {
			return // closed
		}
		far, err := net.Dial("tcp", target)
		if err != nil {
			_ = near.Close() // like a node that is down
			continue
		}
		if !r.keep(near, far) {
			return
		}
		r.running.Go(func() { r.copy(near, far, r.record) })
		r.running.Go(func() { r.copy(far, near, func([]byte, net.Conn) bool { return !r.dropsAnswer(near) }) })
	}
}

// keep registers connections, so that close ends them.
func (r *relays) keep(conns ...net.Conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range conns {
		if r.closed {
			_ = c.Close() // it was never used
			continue
		}
		r.open[c] = true
	}
	return !r.closed
}

// copy forwards data until a connection ends or pass returns false. Then it closes both.
func (r *relays) copy(from, to net.Conn, pass func(data []byte, from net.Conn) bool) {
	defer r.disconnect(from, to)
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		if n > 0 {
			if !pass(buffer[:n], from) {
				return
			}
			if _, err := to.Write(buffer[:n]); err != nil {
				return
			}
		}
		if err != nil {
			return
		}
	}
}

func (r *relays) disconnect(conns ...net.Conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range conns {
		_ = c.Close() // the other direction may have done it
		delete(r.open, c)
	}
}

// dropAnswer lets an answer to a new request be dropped, with its connection: the next one after pass others.
func (r *relays) dropAnswer(pass int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.drop = drop{armed: true, pass: pass}
}

// seek returns a function that reports whether a client has sent a text through a proxy since.
func (r *relays) seek(text string) (isFound func() bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sought, r.isFound = []byte(text), false
	return func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.isFound
	}
}

// record records what a client sends. It returns true.
func (r *relays) record(data []byte, from net.Conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isFound = r.isFound || len(r.sought) > 0 && bytes.Contains(data, r.sought)
	switch {
	case r.drop.armed:
		r.drop.request = append(r.drop.request, data...)
	case r.drop.conn != nil && r.drop.conn != from:
		r.drop.later = append(r.drop.later, data...)
	}
	return true
}

// dropsAnswer reports whether the answer to a connection is dropped.
func (r *relays) dropsAnswer(near net.Conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.drop.armed || len(r.drop.request) == 0 {
		return false
	}
	if r.drop.pass > 0 {
		r.drop.pass--
		r.drop.request = nil
		return false
	}
	r.drop.armed, r.drop.conn = false, near
	return true
}

// result returns what happened since dropAnswer, and resets it.
func (r *relays) result() loss {
	r.mu.Lock()
	defer r.mu.Unlock()
	again := len(r.drop.request) > 0 && bytes.Contains(r.drop.later, r.drop.request)
	l := loss{answer: r.drop.conn != nil, again: again, request: r.drop.request}
	r.drop = drop{}
	return l
}

// close closes all listeners and connections.
func (r *relays) close() {
	r.mu.Lock()
	r.closed = true
	for _, listener := range r.listeners {
		_ = listener.Close() // no client is left
	}
	for c := range r.open {
		_ = c.Close() // likewise
	}
	r.mu.Unlock()
	r.running.Wait()
}
