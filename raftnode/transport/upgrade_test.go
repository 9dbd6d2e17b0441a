package transport

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"
)

// These tests play a node that only knows version 2. They spell out its bytes, so that they do not change together with
// the package.

// oldHello is the hello of node 1 to node 2 of the cluster "test".
func oldHello(kind string) []byte {
	return oldFrame("capspeer\x02\x00\x00\x00" + kind + "\x01\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00" +
		"\x04test")
}

func oldFrame(payload string) []byte {
	b := binary.LittleEndian.AppendUint32(nil, uint32(len(payload)))
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum([]byte(payload), crc32.MakeTable(crc32.Castagnoli)))
	return append(b, payload...)
}

// oldSnapshot is the stream of a snapshot with the message "message" and the content "abc".
func oldSnapshot() []byte {
	return slices.Concat(
		oldHello("\x01"), oldFrame("message"),
		oldFrame("\x00\x00\x00\x00\x00\x00\x00\x00abc"), oldFrame("\x03\x00\x00\x00\x00\x00\x00\x00"),
	)
}

// wire is a connection that a test reads and writes itself. Any error fails the test.
type wire struct {
	*net.TCPConn
	t *testing.T
}

func newWire(t *testing.T, conn net.Conn, err error) wire {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(20 * time.Second)) // a failure shows in the next read or write
	return wire{conn.(*net.TCPConn), t}
}

func acceptWire(t *testing.T, listener net.Listener) wire {
	t.Helper()
	_ = listener.(*net.TCPListener).SetDeadline(time.Now().Add(20 * time.Second)) // a failure shows in Accept
	conn, err := listener.Accept()
	return newWire(t, conn, err)
}

func dialWire(t *testing.T, to *node) wire {
	t.Helper()
	conn, err := net.Dial("tcp", to.config.Listener.Addr().String())
	return newWire(t, conn, err)
}

func (w wire) send(data ...[]byte) {
	w.t.Helper()
	if _, err := w.Write(slices.Concat(data...)); err != nil {
		w.t.Fatal(err)
	}
}

func (w wire) expect(want []byte) {
	w.t.Helper()
	got := make([]byte, len(want))
	_, err := io.ReadFull(w, got)
	if err != nil || !bytes.Equal(got, want) {
		w.t.Fatalf("read %q, %v; want %q", got, err, want)
	}
}

func newHello() []byte {
	return version2.appendFrame(nil, hello{version: version3, cluster: "test", from: 1, to: 2}.encode())
}

// connectToOldNode starts node 1, rejects its first hello as an old node does, and accepts the second.
func connectToOldNode(t *testing.T) (sender *node, old net.Listener, conn wire) {
	t.Helper()
	old = listen(t)
	t.Cleanup(func() { _ = old.Close() })
	sender = start(t, 1, listen(t), map[uint64]string{2: old.Addr().String()})
	rejected := acceptWire(t, old)
	rejected.expect(newHello())
	_ = rejected.Close()
	conn = acceptWire(t, old)
	conn.expect(oldHello("\x00"))
	return sender, old, conn
}

func TestAnOldNodeGetsMessagesAndSnapshotsInItsFrames(t *testing.T) {
	sender, old, messages := connectToOldNode(t)
	sender.Send(2, []byte("vote"))
	messages.expect(oldFrame("vote"))

	result := make(chan error, 1)
	sender.SendSnapshot(2, []byte("message"), io.NopCloser(strings.NewReader("abc")), func(err error) { result <- err })
	snapshot := acceptWire(t, old)
	snapshot.expect(oldSnapshot())
	snapshot.send(oldFrame(""))
	if err := <-result; err != nil {
		t.Error(err)
	}
}

func TestTheMessagesAndSnapshotsOfAnOldNodeAreReceived(t *testing.T) {
	receiver := startWith(t, Config{
		Cluster: "test", Self: 2, Listener: listen(t),
		ReceiveSnapshot: func(_ uint64, message []byte, content io.Reader) error {
			got, err := io.ReadAll(content)
			if err == nil && string(message)+string(got) != "messageabc" {
				return errors.New("another snapshot has arrived")
			}
			return err
		},
	})
	messages := dialWire(t, receiver)
	messages.send(oldHello("\x00"), oldFrame("vote"))
	_ = messages.CloseWrite() // a failure shows in the read
	response, err := io.ReadAll(messages)
	if err != nil || len(response) >= 8 {
		t.Errorf("the response is %q, %v: an old node gives up a connection when it has read a header", response, err)
	}
	if got := receiver.got(); !slices.Equal(got, []string{"1:vote"}) {
		t.Errorf("received %q", got)
	}

	snapshot := dialWire(t, receiver)
	snapshot.send(oldSnapshot())
	snapshot.expect(oldFrame(""))

	receiver.RemovePeer(1)
	removed := dialWire(t, receiver)
	removed.send(oldHello("\x00"))
	removed.expect(oldFrame("node 1 was removed from the cluster"))
}

// Damage to a hello or a greeting looks like an old peer too, so the sender must not keep to version 2.
func TestASenderFollowsTheUpgradeAndTheDowngradeOfItsPeer(t *testing.T) {
	sender, peer, conn := connectToOldNode(t)
	conn.send([]byte(greeting))
	conn = acceptWire(t, peer)
	conn.expect(newHello())
	conn.send([]byte(greeting))
	sender.Send(2, []byte("vote"))
	conn.expect(version3.appendFrame(nil, []byte("vote")))

	_ = conn.Close()
	conn = acceptWire(t, peer)
	conn.expect(newHello())
	_ = conn.Close()
	acceptWire(t, peer).expect(oldHello("\x00"))
}

// A sender that overlooked the greeting would keep the connection, and with it the frames of version 2.
func TestADamagedGreetingEndsTheConnection(t *testing.T) {
	_, peer, conn := connectToOldNode(t)
	conn.send([]byte("cbp3"))
	acceptWire(t, peer).expect(oldHello("\x00"))
}
