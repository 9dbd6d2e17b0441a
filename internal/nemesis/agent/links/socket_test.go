package links

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"
)

func connected(t *testing.T) (near, far *net.TCPConn) {
	t.Helper()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	near, err = net.DialTCP("tcp", nil, listener.Addr().(*net.TCPAddr))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = near.Close() })
	far, err = listener.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = far.Close() })
	return near, far
}

// The pump sends the rest after a heal, so a wrong count would lose or repeat bytes.
func TestAnInterruptedWriteCountsExactlyWhatTheReaderGets(t *testing.T) {
	near, far := connected(t)
	if err := errors.Join(near.SetWriteBuffer(64<<10), far.SetReadBuffer(64<<10)); err != nil {
		t.Fatal(err)
	}
	data := make([]byte, 4<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	reader := newSocket(far)
	first := make([]byte, 512<<10) // more than the buffers have, so the writer has waited
	interrupted := make(chan error, 1)
	go func() {
		_, err := io.ReadFull(reader, first)
		interrupted <- errors.Join(err, near.SetWriteDeadline(longAgo))
	}()
	written, err := newSocket(near).Write(data)
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("wrote %d bytes: %v", written, err)
	}
	if err := errors.Join(<-interrupted, near.CloseWrite()); err != nil {
		t.Fatal(err)
	}
	rest, err := io.ReadAll(reader)
	if err != nil || !bytes.Equal(append(first, rest...), data[:written]) {
		t.Errorf("wrote %d bytes, and read %d: %v", written, len(first)+len(rest), err)
	}
}

func TestAResetIsNoEndOfStream(t *testing.T) {
	near, far := connected(t)
	reset(far)
	_ = near.SetDeadline(time.Now().Add(patience)) // a failure shows in the read
	socket := newSocket(near)
	n, err := socket.Read(make([]byte, 1))
	if n != 0 || err == nil || errors.Is(err, io.EOF) || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("read %d bytes: %v", n, err)
	}
	if n, err := socket.Write([]byte("late")); n != 0 || err == nil {
		t.Errorf("wrote %d bytes: %v", n, err)
	}
}
