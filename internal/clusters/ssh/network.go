package ssh

import (
	"cmp"
	"context"
	"crypto/rand"
	_ "embed"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// reachLimit is the time for a connection or a datagram to arrive. TCP sends three times in it.
const reachLimit = 4 * time.Second

//go:embed network.pl
var networkScript string

// networkTest tests the ports of a run between its hosts, and from this machine.
type networkTest struct {
	ConnectOptions
	token     string // distinguishes the listeners from other programs
	numbers   []int  // the TCP ports
	listeners map[*host]*listener
}

// listener is network.pl on a host.
type listener struct {
	script
	running bool
	lines   chan string // closed at the end of the output
	results map[string]string
}

// checkNetwork records the findings about the network, and chooses the clients' route to each host.
func checkNetwork(ctx context.Context, hosts []*host, options ConnectOptions) {
	t := networkTest{options, rand.Text(), []int{options.Preflight.ProbePort}, make(map[*host]*listener)}
	for _, port := range options.Ports {
		t.numbers = append(t.numbers, port.Number)
	}
	t.numbers = slices.Compact(slices.Sorted(slices.Values(t.numbers)))
	for _, h := range hosts {
		t.listeners[h] = &listener{lines: make(chan string), results: make(map[string]string)}
		from, _ := h.sessionEnds()
		if at := slices.IndexFunc(hosts, func(o *host) bool { return o != h && o.bound == from }); at >= 0 {
			h.rejectIf(t.Preflight.Probes, "SSH arrives from %s, the address of %s, so a network fault between the two "+
				"nodes would cut the checker off: use a checker and a jump host that are no nodes", from, hosts[at].machine.Node)
		}
	}
	if t.Preflight.ProbePort != 0 {
		inParallel(hosts, func(h *host) { t.listen(ctx, h, hosts) })
	}
	testing := slices.DeleteFunc(slices.Clone(hosts), func(h *host) bool { return !t.listeners[h].running })
	var clients sync.WaitGroup
	clients.Go(func() { inParallel(hosts, func(h *host) { t.routeClients(ctx, h) }) })
	inParallel(testing, func(h *host) { t.connect(ctx, h, testing) })
	clients.Wait()
	for _, h := range testing {
		t.judge(h, testing)
	}
	inParallel(testing, func(h *host) { // the system needs the ports
		l := t.listeners[h]
		_ = l.in.Close() // fails if the script has ended
		l.await(ctx, callLimit, "end")
	})
}

func inParallel(hosts []*host, do func(*host)) {
	var all sync.WaitGroup
	for _, h := range hosts {
		all.Go(func() { do(h) })
	}
	all.Wait()
}

// rejectIf records a problem if the run needs what is missing, and otherwise a note.
func (h *host) rejectIf(needed bool, format string, args ...any) {
	if needed {
		h.reject(format, args...)
	} else {
		h.note(format, args...)
	}
}

// listen starts the script, and waits until the ports are bound.
func (t *networkTest) listen(ctx context.Context, h *host, hosts []*host) {
	if !h.facts.has("perl") {
		h.note("perl is missing, so the ports of this host are not tested")
		return
	}
	var ports, peers []string
	for _, number := range t.numbers {
		ports = append(ports, strconv.Itoa(number))
	}
	for _, peer := range hosts {
		if peer != h {
			peers = append(peers, peer.bound.String())
		}
	}
	var command strings.Builder
	command.WriteString("LC_ALL=C exec perl -e")
	for _, word := range []string{
		networkScript, t.token, h.bound.String(), strconv.Itoa(t.Preflight.ProbePort), strings.Join(ports, ","),
		strings.Join(peers, ","),
	} {
		command.WriteString(" " + words.SingleQuoted(word))
	}
	l := t.listeners[h]
	_, err := withTimeout(ctx, h, callLimit, func(context.Context) (struct{}, error) {
		return struct{}{}, h.start(&l.script, command.String())
	})
	if err == nil && h.track(func() { l.read(h.quit) }) {
		if l.running = l.await(ctx, callLimit, "ready"); l.running {
			return
		}
		_ = l.Close() // frees the ports, if the script is only slow
	}
	h.note("the ports of this host are not tested, because the test did not start: %s", l.said())
}

func (l *listener) read(quit <-chan struct{}) {
	defer close(l.lines)
	for {
		line, err := l.out.ReadString('\n')
		if err != nil {
			_ = l.Wait() // the ports are free when the process has ended
			return
		}
		select {
		case l.lines <- strings.TrimSpace(line):
		case <-quit:
			return
		}
	}
}

// await collects results until all keys have one, and reports whether they have.
func (l *listener) await(ctx context.Context, limit time.Duration, keys ...string) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for slices.ContainsFunc(keys, func(key string) bool { _, known := l.results[key]; return !known }) {
		select {
		case line, open := <-l.lines:
			if !open {
				return false
			}
			key, result, _ := strings.Cut(line, " ")
			l.results[key] = strings.ToLower(result)
		case <-ctx.Done():
			return false
		}
	}
	return true
}

func resultKey(test string, subject any, port int) string {
	return fmt.Sprintf("%s/%s/%d", test, subject, port)
}

// connect lets a host test its peers.
func (t *networkTest) connect(ctx context.Context, h *host, hosts []*host) {
	var keys []string
	for _, peer := range hosts {
		if peer != h {
			keys = append(keys, resultKey("udp", peer.bound, t.Preflight.ProbePort))
			for _, port := range t.numbers {
				keys = append(keys, resultKey("tcp", peer.bound, port))
			}
		}
	}
	l := t.listeners[h]
	_, _ = io.WriteString(l.in, "\n") // after an error the results are missing
	l.await(ctx, reachLimit, keys...)
}

// judge records which ports of a host are in use, and which ports its peers do not reach.
func (t *networkTest) judge(h *host, hosts []*host) {
	own, probe := t.listeners[h].results, t.Preflight.ProbePort
	// failing returns the peers whose result is not ok, with a reason.
	failing := func(result func(peer *host) string) string {
		var names []string
		var why string
		for _, peer := range hosts {
			if peer != h && result(peer) != "ok" {
				names, why = append(names, peer.machine.Node), " ("+cmp.Or(result(peer), "no answer")+")"
			}
		}
		return strings.Join(names, ", ") + why
	}
	tcp := func(peer *host, port int) string { return t.listeners[peer].results[resultKey("tcp", h.bound, port)] }
	udp := func(peer *host) string { return own[resultKey("udp", peer.bound, probe)] }
	hasPeerPort := slices.ContainsFunc(t.Ports, func(p clusters.Port) bool { return p.Peer })
	for i, port := range t.Ports {
		if why := own[resultKey("bind", "TCP", port.Number)]; why != "" {
			h.reject("the %s port, TCP %d, cannot be bound at %s (%s)", port.Name, port.Number, h.bound, why)
		} else if from := failing(func(peer *host) string { return tcp(peer, port.Number) }); from != "" {
			needed := port.Peer || port.Shared || !hasPeerPort && i == 0
			h.rejectIf(needed, "the %s port, TCP %d at %s, cannot be reached from %s: open "+
				"the port in the firewall, or name another address with --hosts HOST=ADDRESS",
				port.Name, port.Number, h.bound, from)
		}
	}
	neither := failing(func(peer *host) string { return cmp.Or(udp(peer), tcp(peer, probe)) })
	switch why := own[resultKey("bind", "UDP", probe)]; {
	case why != "":
		h.rejectIf(t.Preflight.Probes, "the probe port, UDP %d, cannot be bound at %s (%s): choose another --probe-port",
			probe, h.bound, why)
	case neither != "":
		h.rejectIf(t.Preflight.Probes, "the probe port %d at %s cannot be reached by UDP or TCP from %s, so network "+
			"faults cannot be verified: open the port, or choose another --probe-port", probe, h.bound, neither)
	case failing(udp) != "":
		h.note("the probe port, UDP %d at %s, cannot be reached from %s, so probes use TCP", probe, h.bound, failing(udp))
	}
}

// routeClients chooses how clients reach a host: directly if SSH does and the ports are open, else
// through SSH. The translated address is the last choice, because a forwarder may accept connections
// for a node that is down.
func (t *networkTest) routeClients(ctx context.Context, h *host) {
	tested := t.listeners[h].running
	if h.reached == h.bound && !h.machine.Movable && (!tested || t.greets(ctx, h, h.bound)) {
		h.direct = h.bound
		return
	}
	forwards := true
	for _, port := range t.Ports {
		limited, cancel := context.WithTimeout(ctx, reachLimit)
		conn, err := h.forward(limited, joinPort(h.bound, port.Number))
		cancel()
		if err == nil {
			_ = conn.Close() // nothing was sent
		}
		forwards = forwards && (port.Peer || !prohibited(err))
	}
	if forwards {
		return
	}
	for _, address := range []netip.Addr{h.reached, h.bound} {
		if tested && address.IsValid() && h.reached.IsValid() && h.reached != h.bound && t.greets(ctx, h, address) {
			h.direct = address
			return
		}
	}
	h.reject("clients cannot reach the node at %s, and sshd forbids forwarding: open the client ports to this machine, "+
		"or %s", h.bound, allowForwarding)
}

// greets reports whether this machine reaches the host's listeners for all client ports at an address.
func (t *networkTest) greets(ctx context.Context, h *host, address netip.Addr) bool {
	deadline, want := time.Now().Add(reachLimit), fmt.Sprintf("%s %s\n", t.token, h.bound)
	for _, port := range t.Ports {
		if port.Peer {
			continue
		}
		conn, err := (&net.Dialer{Deadline: deadline}).DialContext(ctx, "tcp", joinPort(address, port.Number))
		if err != nil {
			return false
		}
		greeting := make([]byte, len(want))
		if err = conn.SetDeadline(deadline); err == nil {
			_, err = io.ReadFull(conn, greeting)
		}
		_ = conn.Close() // nothing was sent
		if err != nil || string(greeting) != want {
			return false
		}
	}
	return true
}

func joinPort(address netip.Addr, port int) string {
	return net.JoinHostPort(address.String(), strconv.Itoa(port))
}
