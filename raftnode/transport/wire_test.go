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

// These tests play a node of the last release. They spell out its bytes, so that they do not change together with the
// package.

func withChecksumOf(b, data []byte) []byte {
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)))
}

func headerOf(payload string) []byte {
	return withChecksumOf(binary.LittleEndian.AppendUint32(nil, uint32(len(payload))), []byte(payload))
}

func controlFrame(payload string) []byte { return append(headerOf(payload), payload...) }

func bulkFrame(payload string) []byte {
	return append(withChecksumOf(headerOf(payload), headerOf(payload)), payload...)
}

// helloBytesOf returns the hello of node 1 to node 2 of the cluster "test".
func helloBytesOf(version, kind string) []byte {
	const nodes = "\x01\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00"
	return controlFrame("capspeer" + version + "\x00\x00\x00" + kind + nodes + "\x04test")
}

var (
	helloForMessages = helloBytesOf("\x03", "\x00")
	// snapshotStream has the message "message" and the content "abc".
	snapshotStream = slices.Concat(
		helloBytesOf("\x03", "\x01"), bulkFrame("message"),
		bulkFrame("\x00\x00\x00\x00\x00\x00\x00\x00abc"), bulkFrame("\x03\x00\x00\x00\x00\x00\x00\x00"),
	)
)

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

// connectToTest starts node 1, and accepts its connection as node 2.
func connectToTest(t *testing.T) (sender *node, peer net.Listener, conn wire) {
	t.Helper()
	peer = listen(t)
	t.Cleanup(func() { _ = peer.Close() })
	sender = start(t, 1, listen(t), map[uint64]string{2: peer.Addr().String()})
	conn = acceptWire(t, peer)
	conn.expect(helloForMessages)
	return sender, peer, conn
}

func TestMessagesAndSnapshotsAreSentInTheReleasedFormat(t *testing.T) {
	sender, peer, messages := connectToTest(t)
	messages.send([]byte("cap3"))
	sender.Send(2, []byte("vote"))
	messages.expect(bulkFrame("vote"))

	result := make(chan error, 1)
	sender.SendSnapshot(2, []byte("message"), io.NopCloser(strings.NewReader("abc")), func(err error) { result <- err })
	snapshot := acceptWire(t, peer)
	snapshot.expect(snapshotStream)
	snapshot.send(controlFrame(""))
	if err := <-result; err != nil {
		t.Error(err)
	}
}

func TestMessagesAndSnapshotsAreReceivedInTheReleasedFormat(t *testing.T) {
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
	messages.send(helloForMessages, bulkFrame("vote"))
	messages.expect([]byte("cap3"))
	eventually(t, "the vote arrives", func() bool { return slices.Equal(receiver.got(), []string{"1:vote"}) })

	snapshot := dialWire(t, receiver)
	snapshot.send(snapshotStream)
	snapshot.expect(controlFrame(""))

	receiver.RemovePeer(1)
	removed := dialWire(t, receiver)
	removed.send(helloForMessages)
	removed.expect(controlFrame("node 1 was removed from the cluster"))
}

// A node of 5bfeb656 tries version 2 after any connection without a greeting, such as one that a proxy has closed. Only
// a greeting makes it return to version 3.
func TestAHelloOfAnotherVersionIsRejectedWithTheGreeting(t *testing.T) {
	receiver := start(t, 2, listen(t), nil)
	conn := dialWire(t, receiver)
	conn.send(helloBytesOf("\x02", "\x00"), controlFrame("vote"))
	conn.expect([]byte("cap3"))
	_ = conn.Close()
	eventually(t, "the version is logged", func() bool { return receiver.counted("protocol version 2, want 3") == 1 })
	if got := receiver.got(); len(got) > 0 {
		t.Errorf("received %q", got)
	}
}

// A sender that took the damaged greeting for a length would wait for a response that never comes.
func TestADamagedGreetingEndsTheConnection(t *testing.T) {
	_, peer, conn := connectToTest(t)
	conn.send([]byte("cbp3"))
	acceptWire(t, peer).expect(helloForMessages)
}
