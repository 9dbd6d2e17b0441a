package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"
)

// A stream sends batches to one member over a plain TCP connection, which takes much less processor time than an HTTP
// request for each. Each batch is preceded by its length. The receiver confirms it with one byte, so that the sender
// notices a lost connection as soon as it would with HTTP.
type stream struct {
	address string
	// conn is nil before the first batch and after an error.
	conn net.Conn
}

// send sends a batch once, and waits for its confirmation.
func (s *stream) send(ctx context.Context, batch []byte) error {
	deadline := time.Now().Add(sendLimit)
	if s.conn == nil {
		conn, err := dialer.DialContext(ctx, "tcp", s.address)
		if err != nil {
			return err
		}
		s.conn = conn
	}
	err := s.exchange(batch, deadline)
	if err != nil {
		_ = s.conn.Close() // The first error is the cause.
		s.conn = nil
	}
	return err
}

func (s *stream) exchange(batch []byte, deadline time.Time) error {
	if err := s.conn.SetDeadline(deadline); err != nil {
		return err
	}
	if _, err := s.conn.Write(appendWithLength(nil, batch)); err != nil {
		return err
	}
	_, err := io.ReadFull(s.conn, make([]byte, 1))
	return err
}

// serveStreams passes the batches of all streams to receive, until the listener fails.
func serveStreams(listener net.Listener, receive func(batch []byte) error) error {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		go serveStream(conn, receive)
	}
}

// serveStream closes the connection at the first error, which tells the sender that its batch may be lost.
func serveStream(conn net.Conn, receive func(batch []byte) error) {
	defer func() { _ = conn.Close() }()
	in := bufio.NewReader(conn)
	for {
		batch, err := readBatch(in)
		if err != nil || receive(batch) != nil {
			return
		}
		if _, err := conn.Write([]byte{0}); err != nil {
			return
		}
	}
}

func readBatch(in io.Reader) ([]byte, error) {
	var length uint32
	if err := binary.Read(in, binary.LittleEndian, &length); err != nil {
		return nil, err
	}
	if length > maxBodyBytes {
		return nil, fmt.Errorf("a batch of %d bytes exceeds the limit of %d", length, maxBodyBytes)
	}
	batch := make([]byte, length)
	_, err := io.ReadFull(in, batch)
	return batch, err
}
