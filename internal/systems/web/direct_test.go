package web

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// answering starts a server that answers each request with a text, and then closes the connection unless it keeps it.
func answering(t *testing.T, text string, keeps bool) (address string, connections *atomic.Int32) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	connections = new(atomic.Int32)
	go func() {
		for {
			connection, err := listener.Accept()
			if err != nil {
				return
			}
			connections.Add(1)
			go answerAll(connection, text, keeps)
		}
	}()
	return listener.Addr().String(), connections
}

func answerAll(connection net.Conn, text string, keeps bool) {
	defer func() { _ = connection.Close() }()
	in := bufio.NewReader(connection)
	for {
		request, err := http.ReadRequest(in)
		if err != nil {
			return
		}
		_, _ = io.Copy(io.Discard, request.Body)
		if _, err := io.WriteString(connection, text); err != nil || !keeps {
			return
		}
	}
}

const plainAnswer = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"

// outcomeOf describes what the callers of Exchange can tell apart.
func outcomeOf(response *http.Response, data []byte, err error) string {
	if err != nil {
		return fmt.Sprint("not sent: ", errors.Is(err, histories.ErrNotSent), ", too long: ",
			errors.Is(err, answers.ErrTooLong), ", lost: ", answers.Lost.MatchString(err.Error()))
	}
	return fmt.Sprintf("%s %q", response.Status, data)
}

func TestADirectRequestEndsAsOneThroughTheTransport(t *testing.T) {
	for name, text := range map[string]string{
		"plain":            plainAnswer,
		"chunks":           "HTTP/1.1 503 Busy\r\nTransfer-Encoding: chunked\r\n\r\n1\r\no\r\n1\r\nk\r\n0\r\n\r\n",
		"without a length": "HTTP/1.0 200 OK\r\n\r\nok",
		"interim":          "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\n\r\n" + plainAnswer,
		"redirect":         "HTTP/1.1 307 Temporary Redirect\r\nLocation: /other\r\nContent-Length: 0\r\n\r\n",
		"nothing":          "",
		"half a header":    "HTTP/1.1 200 OK\r\n",
		"half a body":      plainAnswer[:len(plainAnswer)-1],
		"no HTTP":          "-ERR unknown command\r\n",
		"too long":         "HTTP/1.0 200 OK\r\n\r\n" + strings.Repeat("x", answers.MaxBytes+1),
	} {
		address, _ := answering(t, text, false)
		var outcomes []string
		for _, size := range []int{maxDirectBody, maxDirectBody + 1} {
			r := request(t, http.MethodPost, "http://"+address, strings.Repeat("5", size), nil)
			if isDirect(r) != (size == maxDirectBody) {
				t.Fatalf("a body of %d bytes takes the wrong way", size)
			}
			client := New()
			outcomes = append(outcomes, outcomeOf(client.Exchange(r)))
			client.Close()
		}
		if outcomes[0] != outcomes[1] {
			t.Errorf("%s: directly %s, but through the transport %s", name, outcomes[0], outcomes[1])
		}
	}
}

func TestOnlyAQuietConnectionIsReused(t *testing.T) {
	for _, c := range []struct {
		name, text  string
		keeps       bool
		connections int32
	}{
		{"quiet", plainAnswer, true, 1},
		{"closed by the server", plainAnswer, false, 3},
		{"with a second answer", plainAnswer + "HTTP/1.1 408 Late\r\n\r\n", true, 3},
	} {
		address, connections := answering(t, c.text, c.keeps)
		client := New()
		for range 3 {
			_, data, err := client.Exchange(request(t, http.MethodPost, "http://"+address, "5", nil))
			if string(data) != "ok" {
				t.Errorf("%s: %q, %v", c.name, data, err)
			}
			if !c.keeps {
				awaitEnd(t, client.direct.byAddress[address][0])
			}
		}
		if got := connections.Load(); got != c.connections {
			t.Errorf("%s: %d connections, want %d", c.name, got, c.connections)
		}
		client.Close()
	}
}

// awaitEnd waits until the end of a connection has arrived, which every later read then finds too.
func awaitEnd(t *testing.T, connection net.Conn) {
	t.Helper()
	if _, err := connection.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
}

func TestARequestWithoutAnAnswerEndsWithItsContext(t *testing.T) {
	address, _ := answering(t, "", true)
	client := New()
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	r := request(t, http.MethodPost, "http://"+address, "5", nil).WithContext(ctx)
	if _, _, err := client.Exchange(r); !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
	if _, _, err := client.Exchange(r); !errors.Is(err, histories.ErrNotSent) {
		t.Errorf("after the end of the context: %v", err)
	}
}

func TestAnInvalidHeaderIsNotSent(t *testing.T) {
	address, connections := answering(t, plainAnswer, true)
	client := New()
	defer client.Close()
	for _, header := range []http.Header{{"Token": {"a\r\nOther: b"}}, {"A b": {"c"}}} {
		_, _, err := client.Exchange(request(t, http.MethodPost, "http://"+address, "5", header))
		if !errors.Is(err, histories.ErrNotSent) || connections.Load() != 0 {
			t.Errorf("%q: %v, with %d connections", header, err, connections.Load())
		}
	}
}
