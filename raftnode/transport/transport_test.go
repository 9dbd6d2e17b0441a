package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

var eventually = proctest.Eventually

// node is a transport that keeps what it received.
type node struct {
	*Transport
	mu       sync.Mutex
	received []string
	logged   []string
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return listener
}

func start(t *testing.T, self uint64, listener net.Listener, peers map[uint64]string) *node {
	t.Helper()
	return startWith(t, Config{Cluster: "test", Self: self, Listener: listener, Peers: peers})
}

func startWith(t *testing.T, config Config) *node {
	t.Helper()
	n := &node{}
	config.Receive = func(from uint64, payload []byte) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.received = append(n.received, fmt.Sprintf("%d:%s", from, payload))
	}
	config.Logf = func(format string, args ...any) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.logged = append(n.logged, fmt.Sprintf(format, args...))
	}
	n.Transport = Start(config)
	t.Cleanup(func() { _ = n.Close() }) // some tests close it themselves
	return n
}

func (n *node) got() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.received)
}

func (n *node) logs() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Join(n.logged, "\n")
}

func TestMessagesArriveWholeAndInOrder(t *testing.T) {
	l1, l2 := listen(t), listen(t)
	peers := map[uint64]string{1: l1.Addr().String(), 2: l2.Addr().String()}
	a, b := start(t, 1, l1, peers), start(t, 2, l2, peers)
	eventually(t, "both connected", func() bool { return a.Stats().Dials == 1 && b.Stats().Dials == 1 })
	var want []string
	for i := range 2000 {
		payload := fmt.Sprint(i, strings.Repeat("x", i%300))
		a.Send(2, []byte(payload))
		want = append(want, "1:"+payload)
	}
	b.Send(1, nil)
	eventually(t, "all arrived", func() bool { return len(b.got()) == len(want) && len(a.got()) == 1 })
	if !slices.Equal(b.got(), want) {
		t.Error("messages were changed or reordered")
	}
	// The sender counts a message when its write has returned, which can be after the message has arrived.
	eventually(t, "all counted", func() bool { return a.Stats().Sent >= 2000 })
	if s := a.Stats(); s.Sent != 2000 || s.Dropped+s.Lost != 0 {
		t.Errorf("counted %+v", s)
	}
}

func TestTrafficFlowsSoonAfterAPeerComesBack(t *testing.T) {
	l1, l2 := listen(t), listen(t)
	address := l2.Addr().String()
	a := start(t, 1, l1, map[uint64]string{2: address})
	b := start(t, 2, l2, map[uint64]string{1: l1.Addr().String()})
	a.Send(2, []byte("before"))
	eventually(t, "first message", func() bool { return len(b.got()) == 1 })
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the loss is noticed", func() bool { return strings.Contains(a.logs(), "cannot be reached") })
	a.Send(2, []byte("lost"))
	eventually(t, "the message is dropped", func() bool { return a.Stats().Dropped+a.Stats().Lost > 0 })

	again, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	b = start(t, 2, again, map[uint64]string{1: l1.Addr().String()})
	eventually(t, "a message after the restart", func() bool {
		a.Send(2, []byte("after"))
		return len(b.got()) > 0
	})
	if got := b.got()[0]; got != "1:after" {
		t.Errorf("the restarted peer first got %q: stale messages were kept", got)
	}
}

// However long a peer was down, the next attempt to reach it follows within a fraction of a second.
func TestThePauseBetweenConnectionsIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		p := &peer{transport: &Transport{config: Config{Logf: t.Logf}}, ctx: ctx, address: "an address without a port"}
		p.run()
		if p.backOff > 100*time.Millisecond {
			t.Errorf("after ten seconds of failures the pause is %s", p.backOff)
		}
	})
}

// Nothing empties this queue, so a Send that waited for room or for time to pass would be detected in virtual time.
func TestSendNeverWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sender := new(Transport)
		sender.peers = map[uint64]*peer{2: {transport: sender, more: make(chan struct{}, 1)}}
		began := time.Now()
		for range 2 * maxQueuedFrames {
			sender.Send(2, []byte("message"))
		}
		if waited := time.Since(began); waited > 0 || sender.Stats().Dropped != maxQueuedFrames {
			t.Errorf("Send waited for %s, and counted %+v", waited, sender.Stats())
		}
	})
}

// The kernel of a stopped process still accepts connections, and data until its buffers are full.
func TestAPeerThatReadsNothingBlocksNobodyAndIsRedialled(t *testing.T) {
	testenv.Slow(t)
	stuck := listen(t)
	defer func() { _ = stuck.Close() }()
	l1, l3 := listen(t), listen(t)
	a := start(t, 1, l1, map[uint64]string{2: stuck.Addr().String(), 3: l3.Addr().String()})
	c := start(t, 3, l3, map[uint64]string{1: l1.Addr().String()})
	payload := bytes.Repeat([]byte("z"), 64<<10)
	p := a.peer(2)
	for range 2000 { // 125 MiB: more than any socket buffer
		a.Send(2, payload)
		p.mu.Lock()
		if p.queued > maxQueuedBytes || len(p.queue) > maxQueuedFrames {
			t.Fatalf("queue of %d frames, %d bytes", len(p.queue), p.queued)
		}
		p.mu.Unlock()
	}
	a.Send(3, []byte("hello"))
	eventually(t, "the other peer is served", func() bool { return len(c.got()) == 1 })
	eventually(t, "frames are dropped", func() bool { return a.Stats().Dropped > 0 })
	eventually(t, "the stuck connection is given up and dialled again", func() bool {
		a.Send(2, payload)
		return a.Stats().Lost > 0 && a.Stats().Dials >= 3
	})
}

func TestStrangersAreRefusedWithTheReason(t *testing.T) {
	testenv.Slow(t)
	listener := listen(t)
	n := start(t, 1, listener, map[uint64]string{1: "127.0.0.1:1", 2: "127.0.0.1:1", 7: "127.0.0.1:1"})
	n.RemovePeer(7)
	for _, c := range []struct {
		first []byte
		want  string
	}{
		{control.appendFrame(nil, hello{cluster: "other", from: 2, to: 1}.encode()), `cluster is "other"`},
		{control.appendFrame(nil, hello{cluster: "test", from: 2, to: 3}.encode()), "wants node 3"},
		{control.appendFrame(nil, hello{cluster: "test", from: 7, to: 1}.encode()), "node 7 was removed"},
		{control.appendFrame(nil, hello{cluster: "test", from: 1, to: 1}.encode()), "claims to be node 1"},
		{control.appendFrame(nil, hello{kind: forSnapshot, cluster: "test", from: 2, to: 1}.encode()), "sends a snapshot"},
		{control.appendFrame(nil, hello{kind: kinds, cluster: "test", from: 2, to: 1}.encode()), "malformed"},
		{helloBytesOf("\x04", "\x00"), "protocol version 4"},
		{[]byte("\x00\x00\x01\x00...."), "payload of 65536 bytes"},
		{control.appendFrame(nil, []byte("GET / HTTP/1.1")), "no hello"},
		{[]byte("\x05\x00\x00\x00....hello"), "CRC mismatch"},
	} {
		conn, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Write(append(c.first, bulk.appendFrame(nil, []byte("payload"))...)); err != nil {
			t.Fatal(err)
		}
		_ = conn.SetReadDeadline(time.Now().Add(10 * time.Second)) // a failure shows in the read
		if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s: not closed", c.want)
		}
		eventually(t, c.want, func() bool { return strings.Contains(n.logs(), c.want) })
		_ = conn.Close()
	}
	if got := n.got(); len(got) != 0 {
		t.Errorf("strangers delivered %q", got)
	}
	good, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = good.Close() }()
	hi := control.appendFrame(nil, hello{cluster: "test", from: 2, to: 1}.encode())
	if _, err := good.Write(bulk.appendFrame(hi, []byte("payload"))); err != nil {
		t.Fatal(err)
	}
	eventually(t, "a true peer is accepted", func() bool { return len(n.got()) == 1 })
}

// counted returns the number of logged lines with that text.
func (n *node) counted(text string) int { return strings.Count(n.logs(), text) }

func TestARemovedNodeIsToldSoAndFillsNobodysLog(t *testing.T) {
	l1, l2 := listen(t), listen(t)
	a := start(t, 1, l1, map[uint64]string{2: l2.Addr().String()})
	a.RemovePeer(2)
	var told atomic.Int64
	b := startWith(t, Config{Cluster: "test", Self: 2, Listener: l2, Peers: map[uint64]string{1: l1.Addr().String()}, Removed: func() { told.Add(1) }})
	eventually(t, "it is told more than once", func() bool { return told.Load() >= 4 })
	if logged := a.counted("rejected"); logged != 1 {
		t.Errorf("who refuses it logs %d lines: %s", logged, a.logs())
	}
	if n := b.counted("node 1"); n != 1 || b.counted("node 2 was removed from the cluster") != 1 {
		t.Errorf("the removed node logs: %s", b.logs())
	}
}

// A proxy in front of a peer that is down accepts connections and closes them.
func TestAPeerThatOnlySeemsToBeBackIsLoggedOnce(t *testing.T) {
	l1, proxy := listen(t), listen(t)
	closed := make(chan struct{})
	t.Cleanup(func() { <-closed })
	t.Cleanup(func() { _ = proxy.Close() })
	go func() {
		defer close(closed)
		for {
			conn, err := proxy.Accept()
			if err != nil {
				return
			}
			_ = conn.Close()
		}
	}()
	a := start(t, 1, l1, map[uint64]string{2: proxy.Addr().String()})
	eventually(t, "ten connections", func() bool { return a.Stats().Dials >= 10 })
	if logged := a.counted("node 2"); logged != 1 {
		t.Errorf("%d lines: %s", logged, a.logs())
	}
}

func TestAPeerThatIsBackIsLoggedOnce(t *testing.T) {
	testenv.Slow(t)
	l1, l2 := listen(t), listen(t)
	address := l2.Addr().String()
	_ = l2.Close()
	a := start(t, 1, l1, map[uint64]string{2: address})
	eventually(t, "it is missed", func() bool { return a.counted("cannot be reached") == 1 })
	again, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	start(t, 2, again, nil)
	eventually(t, "it is back", func() bool { return a.counted("can be reached again") == 1 })
}

func FuzzReadFrame(f *testing.F) {
	framings := []framing{control, bulk}
	for _, v := range framings {
		f.Add(v.appendFrame(nil, []byte("payload")))
		f.Add(v.appendFrame(v.appendFrame(nil, nil), []byte{1}))
	}
	f.Add([]byte{0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0})
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, v := range framings {
			in := bytes.NewReader(data)
			var again []byte
			for {
				payload, err := v.readFrame(in, MaxPayloadBytes)
				if err != nil {
					if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, errDamaged) {
						t.Fatal(err)
					}
					break
				}
				again = v.appendFrame(again, payload)
			}
			if !bytes.HasPrefix(data, again) {
				t.Fatalf("frames of framing %d were accepted that encode differently", v)
			}
		}
	})
}

func FuzzDecodeHello(f *testing.F) {
	f.Add(hello{cluster: "test", from: 1, to: 2}.encode())
	f.Add([]byte(helloMagic))
	f.Fuzz(func(t *testing.T, data []byte) {
		h, err := decodeHello(data)
		if err == nil && !bytes.Equal(h.encode(), data) {
			t.Fatalf("%+v encodes differently", h)
		}
	})
}
