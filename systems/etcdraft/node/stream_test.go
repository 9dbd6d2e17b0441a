package main

import (
	"bytes"
	"errors"
	"net"
	"testing"
)

func TestAStreamReportsALostBatchAndConnectsAgain(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	received := make(chan string, 1)
	go func() {
		_ = serveStreams(listener, func(batch []byte) error {
			if string(batch) == "refused" {
				return errors.New("the batch is refused")
			}
			received <- string(batch)
			return nil
		})
	}()
	s := stream{address: listener.Addr().String()}
	for _, batch := range []string{"first", "second", "refused", "third"} {
		err := s.send(t.Context(), []byte(batch))
		if (err != nil) != (batch == "refused") {
			t.Fatalf("the batch %q has the error %v", batch, err)
		}
		if err != nil {
			continue
		}
		if got := <-received; got != batch {
			t.Errorf("received %q, want %q", got, batch)
		}
	}
}

func FuzzReadBatch(f *testing.F) {
	f.Add(appendWithLength(nil, []byte("batch")))
	f.Add([]byte{9, 0, 0, 0, 1})
	f.Add([]byte{255, 255, 255, 255})
	f.Fuzz(func(t *testing.T, data []byte) {
		batch, err := readBatch(bytes.NewReader(data))
		if err == nil && !bytes.HasPrefix(data, appendWithLength(nil, batch)) {
			t.Errorf("read %q from %q", batch, data)
		}
	})
}
