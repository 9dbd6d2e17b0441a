package links

import (
	"bytes"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// udpNode is a node with a socket, and the proxy of the link that leads to it.
type udpNode struct {
	socket net.PacketConn
	proxy  *Proxy
	link   clusters.Link
}

func listenUDP(t *testing.T) net.PacketConn {
	socket, err := net.ListenPacket("udp", ownAddress)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = socket.Close() })
	return socket
}

func newUDPNodes(t *testing.T) (n1, n2 udpNode) {
	start := func(name, other string) udpNode {
		n := udpNode{socket: listenUDP(t)}
		n.link = clusters.Link{From: other, To: name, Listen: ownAddress, Target: n.socket.LocalAddr().String()}
		var err error
		n.proxy, err = Listen([]clusters.Link{n.link}, 1, func(string, []byte) {})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = n.proxy.Close() })
		n.link.Listen = n.proxy.links[0].udp.LocalAddr().String()
		return n
	}
	n1, n2 = start("n1", "n2"), start("n2", "n1")
	isProbe := func(datagram []byte) bool { return bytes.HasPrefix(datagram, []byte("probe")) }
	n1.proxy.Relay([]clusters.Link{n2.link}, isProbe)
	n2.proxy.Relay([]clusters.Link{n1.link}, isProbe)
	return n1, n2
}

func sendTo(t *testing.T, socket net.PacketConn, address, text string) {
	t.Helper()
	to, err := net.ResolveUDPAddr("udp", address)
	if err == nil {
		_, err = socket.WriteTo([]byte(text), to)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// expectDatagram returns the source of the next datagram, which must have a text.
func expectDatagram(t *testing.T, socket net.PacketConn, want string) string {
	t.Helper()
	buffer := make([]byte, maxDatagram)
	_ = socket.SetReadDeadline(time.Now().Add(patience))
	n, source, err := socket.ReadFrom(buffer)
	if err != nil || string(buffer[:n]) != want {
		t.Fatalf("got %.20q, want %.20q: %v", buffer[:n], want, err)
	}
	return source.String()
}

func cutFrom(t *testing.T, p *Proxy, node string, send func()) {
	t.Helper()
	p.Block([]faultspec.Pair{{From: node, To: "n1"}, {From: node, To: "n2"}})
	send()
	eventually(t, "the datagram is dropped", func() bool { return len(p.Held()) == 1 })
	p.Block(nil)
}

func TestADatagramOfAPeerComesFromTheAddressAtWhichThatIsReached(t *testing.T) {
	n1, n2 := newUDPNodes(t)
	cutFrom(t, n2.proxy, "n1", func() { sendTo(t, n1.socket, n2.link.Listen, "lost") })
	// The probe follows the cut, because cutFrom ends as soon as any datagram is dropped.
	sendTo(t, n1.socket, n2.link.Listen, "probe")
	if used := n1.proxy.Used(); len(used) > 0 {
		t.Errorf("%v have used a link without sending", used)
	}
	large := strings.Repeat("x", 9000)
	sendTo(t, n1.socket, n2.link.Listen, large)
	source := expectDatagram(t, n2.socket, large)
	if source != n1.link.Listen {
		t.Errorf("the source is %s, want %s", source, n1.link.Listen)
	}
	sendTo(t, n2.socket, source, "answer")
	expectDatagram(t, n1.socket, "answer")
	if len(n1.proxy.Used()) != 1 {
		t.Error("a datagram does not count as a use of its link")
	}
}

func TestAnAnswerReturnsToAnyOtherSocketThroughItsOwnGate(t *testing.T) {
	_, n2 := newUDPNodes(t)
	for range maxSenders + 1 {
		sendTo(t, listenUDP(t), n2.link.Listen, "other")
		expectDatagram(t, n2.socket, "other")
	}
	asking := listenUDP(t)
	sendTo(t, asking, n2.link.Listen, "request")
	source := expectDatagram(t, n2.socket, "request")
	cutFrom(t, n2.proxy, "n2", func() { sendTo(t, n2.socket, source, "lost") })
	sendTo(t, n2.socket, source, "answer")
	if source := expectDatagram(t, asking, "answer"); source != n2.link.Listen {
		t.Errorf("the answer comes from %s, want %s", source, n2.link.Listen)
	}
}

func TestADatagramOfTheSystemIsDelayed(t *testing.T) {
	n1, n2 := newUDPNodes(t)
	n2.proxy.ShapeStreams(map[faultspec.Pair]faultspec.Shape{{From: "n1", To: "n2"}: {Delay: window}})
	began := time.Now()
	sendTo(t, n1.socket, n2.link.Listen, "late")
	expectDatagram(t, n2.socket, "late")
	if took := time.Since(began); took < window {
		t.Errorf("it took %s, want at least %s", took, window)
	}
}
