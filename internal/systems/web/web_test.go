package web

import (
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/capsize-raft/capsize/histories"
)

// dropping starts a server that answers requests to /warm. It executes any other request and closes the
// connection without an answer.
func dropping(t *testing.T) (address string, executed *atomic.Int32) {
	t.Helper()
	executed = new(atomic.Int32)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if r.URL.Path == "/warm" {
			_, _ = io.WriteString(w, "warm") // the connection is busy until this is read
			return
		}
		executed.Add(1)
		conn, _, err := w.(http.Hijacker).Hijack()
		if err == nil {
			_ = conn.Close()
		}
	}))
	t.Cleanup(server.Close)
	return server.URL, executed
}

func request(t *testing.T, method, url, body string, header http.Header) *http.Request {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	maps.Copy(r.Header, header)
	return r
}

// warm leaves idle connections in the pool of the transport, and one for direct requests.
func warm(t *testing.T, client *Client, address string, connections int) {
	t.Helper()
	var open []*http.Response
	for range connections {
		response, err := client.Stream(request(t, http.MethodGet, address+"/warm", "", nil))
		if err != nil {
			t.Fatal(err)
		}
		open = append(open, response)
	}
	for _, response := range open {
		_, _ = io.Copy(io.Discard, response.Body)
		_ = response.Body.Close()
	}
	if _, _, err := client.Exchange(request(t, http.MethodGet, address+"/warm", "", nil)); err != nil {
		t.Fatal(err)
	}
}

func TestARequestIsSentOnceIfAReusedConnectionEnds(t *testing.T) {
	idempotent := http.Header{"Idempotency-Key": {"7"}}
	for _, c := range []struct {
		method, body string
		header       http.Header
	}{
		{http.MethodGet, "", nil}, {http.MethodGet, "5", nil}, {http.MethodHead, "", nil}, {http.MethodOptions, "", nil},
		{http.MethodPost, strings.Repeat("5", maxDirectBody+1), idempotent},
		{http.MethodGet, "", http.Header{"Accept": {"a", "b"}}},
		{http.MethodPost, "5", idempotent}, {http.MethodPut, "", idempotent}, {http.MethodPost, "5", nil}, {http.MethodDelete, "", nil},
	} {
		address, executed := dropping(t)
		client := New()
		warm(t, client, address, 3)
		_, _, err := client.Exchange(request(t, c.method, address+"/write", c.body, c.header))
		if histories.Outcome(err) != histories.Info || errors.Is(err, histories.ErrNotSent) {
			t.Errorf("%s %q %v: %v", c.method, c.body, c.header, err)
		}
		if n := executed.Load(); n != 1 {
			t.Errorf("%s %q %v: executed %d times", c.method, c.body, c.header, n)
		}
		client.Close()
	}
}

func TestARequestWithoutAConnectionWasNotSent(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	server.Close()
	client := New()
	defer client.Close()
	_, _, err := client.Exchange(request(t, http.MethodPost, server.URL, "5", nil))
	if !errors.Is(err, histories.ErrNotSent) || histories.Outcome(err) != histories.Fail {
		t.Error(err)
	}
}
