package network

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

// Process is a program that runs on a host, from its start until [Process.Kill]. Its methods can be called
// concurrently.
type Process struct {
	network *Network
	host    string

	mu     sync.Mutex    // guards resume
	resume chan struct{} // closed at the end of a pause; nil while the process runs

	// The network's lock guards the rest.
	killed    bool
	listeners []*Listener
	conns     []*endpoint
}

// Process starts a process on a host, which gets its power back if it had none.
func (n *Network) Process(host string) *Process {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.off[host] {
		delete(n.off, host)
		n.answer(host)
	}
	return &Process{network: n, host: host}
}

// Host returns the name of the process's host.
func (p *Process) Host() string { return p.host }

// Pause holds the process: every call of it that passes [Process.Pass] waits, and with it each use of the network.
// The host still receives and acknowledges data.
func (p *Process) Pause() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.resume == nil {
		p.resume = make(chan struct{})
	}
}

// Resume ends a pause.
func (p *Process) Resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.resume != nil {
		close(p.resume)
		p.resume = nil
	}
}

// Pass waits while the process is paused. Nothing stops a goroutine between two such calls, so a program calls Pass
// wherever it meets the outside world, but never with a lock: in a bubble, time stops while a goroutine waits for a
// lock.
func (p *Process) Pass() {
	for {
		p.mu.Lock()
		resume := p.resume
		p.mu.Unlock()
		if resume == nil {
			return
		}
		<-resume
	}
}

// Kill ends the process for all others: its listeners and connections are closed, and it can open no more. Its
// goroutines continue, so the caller must end them. Listen returns a closed listener then. Accept and DialContext fail
// after [redialTime], since a program that tries again at once would stop the time.
func (p *Process) Kill() {
	p.network.mu.Lock()
	defer p.network.mu.Unlock()
	p.kill()
}

// PowerOff is [Process.Kill] for a host that loses its power: it sends nothing more, so that others see silence until
// the next process starts on it, and answers their data or their keepalive probes with a reset.
func (p *Process) PowerOff() {
	p.network.mu.Lock()
	defer p.network.mu.Unlock()
	p.network.off[p.host] = true
	p.network.discardUnsent(p.host)
	for _, c := range p.conns {
		c.in.sender.startProbes()
	}
	p.kill()
}

// DiscardUnsent loses what a partition or a lossy link has kept a host from delivering, and resets those connections.
// TCP retransmits from the memory of the sender (RFC 9293, 3.8), which a power failure erases. [Process.PowerOff] loses
// the same data.
func (n *Network) DiscardUnsent(host string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.discardUnsent(host)
}

func (n *Network) discardUnsent(host string) {
	now := time.Now()
	for _, l := range n.linksFrom[host] {
		for _, s := range l.streams {
			discarded := s.discardUnsent(now)
			switch {
			case !discarded:
			case n.off[host]:
				s.reverse.sender.startProbes()
			default:
				s.reset(now)
			}
		}
	}
}

func (p *Process) kill() {
	p.killed = true
	for _, l := range p.listeners {
		l.close()
	}
	for _, c := range slices.Clone(p.conns) {
		c.close()
	}
}

// Listen listens at a port of the host, which can be any text; empty: the address is the name of the host.
func (p *Process) Listen(port string) (*Listener, error) {
	defer hooks.Leave().Enter()
	address := p.host
	if port != "" {
		address += ":" + port
	}
	l := &Listener{process: p, address: hostPort(address)}
	l.moved.L = &p.network.mu
	p.network.mu.Lock()
	defer p.network.mu.Unlock()
	if p.killed {
		l.closed = true
		return l, nil
	}
	if p.network.listeners[address] != nil {
		return nil, l.failed("listen", os.NewSyscallError("bind", syscall.EADDRINUSE))
	}
	p.network.listeners[address] = l
	p.listeners = append(p.listeners, l)
	return l, nil
}

// DialTimeout connects to an address, at most for a time; 0 sets no limit.
func (p *Process) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	ctx := context.Background()
	if timeout > 0 {
		limited, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		ctx = limited
	}
	return p.DialContext(ctx, "tcp", address)
}

// DialContext connects to an address, like the method of net.Dialer. The attempt is repeated while the host does not
// answer.
func (p *Process) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	defer hooks.Leave().Enter()
	p.Pass()
	if !strings.HasPrefix(network, "tcp") {
		return nil, dialError(p.host, address, net.UnknownNetworkError(network))
	}
	for again := redialTime; ; again = min(2*again, maxResend) {
		conn, took, err := p.connect(address)
		answered := conn != nil || err != nil
		if !answered {
			took = again
		}
		if !answered && p.network.isPrompt {
			took = promptRedialTime
		}
		waited := sleep(ctx, took)
		p.Pass()
		switch {
		case err != nil:
			return nil, dialError(p.host, address, err)
		case waited != nil:
			if conn != nil {
				_ = conn.Close() // it returns nil
			}
			return nil, dialError(p.host, address, waited)
		case answered:
			return conn, nil
		}
	}
}

// sleep waits for a time, or until ctx ends. The error is that of package net.
func sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return os.ErrDeadlineExceeded
		}
		return ctx.Err()
	}
}

// connect tries to connect once. It returns the time until the answer, and neither a connection nor an error if there
// is no answer.
func (p *Process) connect(address string) (*endpoint, time.Duration, error) {
	n := p.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if p.killed {
		return nil, redialTime, net.ErrClosed
	}
	host, _, _ := strings.Cut(address, ":")
	there := n.link(faultspec.Pair{From: p.host, To: host})
	back := n.link(faultspec.Pair{From: host, To: p.host})
	there.dialled++
	random := rand.New(rand.NewPCG(n.seed^hash(p.host+">"+host), there.dialled))
	now := time.Now()
	took := there.latency(now, 0, random) + back.latency(now, 0, random)
	l := n.listeners[address]
	if l == nil && (address == host+":80" || address == host+":443") { // what net/http and gRPC add to a name
		l = n.listeners[host]
	}
	switch {
	case there.cut || back.cut || n.off[host] || there.loses(random) || back.loses(random):
		return nil, 0, nil
	case l == nil:
		return nil, took, os.NewSyscallError("connect", syscall.ECONNREFUSED)
	case len(l.waiting) == maxBacklog:
		return nil, 0, nil
	}
	own := hostPort(fmt.Sprintf("%s:from-%d", p.host, there.dialled))
	out := n.stream(there, host, random)
	in := n.stream(back, p.host, rand.New(rand.NewPCG(random.Uint64(), 0)))
	out.reverse = in
	in.reverse = out
	local := p.open(&endpoint{local: own, remote: l.address, in: in, out: out})
	l.waiting = append(l.waiting, l.process.open(&endpoint{local: l.address, remote: own, in: out, out: in}))
	l.moved.wake()
	return local, took, nil
}

// open adds a connection. The caller holds the network's lock.
func (p *Process) open(c *endpoint) *endpoint {
	c.process = p
	c.out.sender = c
	c.keepAlive = defaultKeepAlive
	p.conns = append(p.conns, c)
	return c
}

// hash is FNV-1a.
func hash(text string) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(text) {
		h = (h ^ uint64(text[i])) * 1099511628211
	}
	return h
}

func dialError(from, to string, err error) error {
	return &net.OpError{Op: "dial", Net: "tcp", Source: hostPort(from), Addr: hostPort(to), Err: err}
}

// hostPort is the address of a listener or of a connection.
type hostPort string

// Network returns "tcp".
func (hostPort) Network() string { return "tcp" }

func (a hostPort) String() string { return string(a) }
