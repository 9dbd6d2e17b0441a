package agent

// This file makes connections to a child process, by passing their ends over a Unix socket that the child has
// inherited (see SCM_RIGHTS in unix(7)). The socket has no name, so no other process can connect. It needs Linux.

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
)

// SessionSender is the parent's side. Its methods may be called concurrently.
type SessionSender struct{ socket *net.UnixConn }

// NewSessionSender returns a sender and the socket for the child. The caller closes that after the start of the child.
func NewSessionSender() (sender *SessionSender, theirs *os.File, err error) {
	socket, theirs, err := newPair()
	return &SessionSender{socket}, theirs, err
}

// Connect returns a connection whose other end the child receives. It fails if the child has exited.
func (s *SessionSender) Connect() (*net.UnixConn, error) {
	ours, theirs, err := newPair()
	if err != nil {
		return nil, err
	}
	defer func() { _ = theirs.Close() }() // the message has its own copy
	if _, _, err := s.socket.WriteMsgUnix([]byte{0}, encodeFile(theirs), nil); err != nil {
		return nil, errors.Join(fmt.Errorf("hand over a connection: %w", err), ours.Close())
	}
	return ours, nil
}

// Close lets the receiver fail after the connections that were made.
func (s *SessionSender) Close() { _ = s.socket.Close() } // nothing is buffered

// sessionReceiver is the child's side.
type sessionReceiver struct{ socket *net.UnixConn }

// newSessionReceiver returns the receiver of an inherited socket.
func newSessionReceiver(inherited *os.File) (*sessionReceiver, error) {
	socket, err := connOf(inherited)
	return &sessionReceiver{socket}, err
}

// Receive waits for a connection. It fails when either side was closed.
func (r *sessionReceiver) Receive() (*net.UnixConn, error) {
	const roomForOneFile = 32
	control := make([]byte, roomForOneFile)
	n, size, _, _, err := r.socket.ReadMsgUnix(make([]byte, 1), control)
	if err != nil {
		return nil, err
	}
	if n == 0 {
		return nil, io.EOF
	}
	file, err := decodeFile(control[:size])
	if err != nil {
		return nil, fmt.Errorf("receive a connection: %w", err)
	}
	defer func() { _ = file.Close() }() // the connection has its own copy
	return connOf(file)
}

// Close interrupts Receive.
func (r *sessionReceiver) Close() { _ = r.socket.Close() } // only read

func newPair() (ours *net.UnixConn, theirs *os.File, err error) {
	first, theirs, err := socketPair()
	if err != nil {
		return nil, nil, fmt.Errorf("make a pair of sockets: %w", err)
	}
	defer func() { _ = first.Close() }() // the connection has its own copy
	if ours, err = connOf(first); err != nil {
		return nil, nil, errors.Join(err, theirs.Close())
	}
	return ours, theirs, nil
}

func connOf(file *os.File) (*net.UnixConn, error) {
	conn, err := net.FileConn(file)
	if err != nil {
		return nil, err
	}
	socket, isUnix := conn.(*net.UnixConn)
	if !isUnix {
		return nil, errors.Join(fmt.Errorf("%s is not a Unix socket", file.Name()), conn.Close())
	}
	return socket, nil
}
