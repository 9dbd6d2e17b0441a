package main

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/systems/web"
)

// Capsize has an HTTP client of its own, which needs fewer system calls. The client of net/http is its oracle.
func TestOurClientReadsEachHabitAsNetHTTPDoes(t *testing.T) {
	for name, h := range protocolHabits {
		if name == "idle-timeout" { // A request that meets the timeout is lost for any client.
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			listener := must(net.Listen("tcp", "127.0.0.1:0"))
			t.Cleanup(func() { _ = listener.Close() })
			go serve(listener, h.answer.around(func(x *exchange) { x.reply(http.StatusConflict, string(x.content)) }))
			ours := web.New()
			t.Cleanup(ours.Close)
			theirs := &http.Transport{DisableKeepAlives: true}
			// The requests share a connection if the habit allows that, and there are more than any habit allows.
			for _, size := range []int{0, 1, 5000, 200_000, 1, 1, 1} {
				request := func() *http.Request {
					url := "http://" + listener.Addr().String() + "/v1/kv/k"
					return must(http.NewRequestWithContext(t.Context(), http.MethodPut, url, strings.NewReader(strings.Repeat("x", size))))
				}
				want := must(theirs.RoundTrip(request()))
				wantBody := must(io.ReadAll(want.Body))
				must(0, want.Body.Close())
				if want.Header.Get("Content-Encoding") != "" { // Package net/http decodes only gzip.
					wantBody = []byte(`"` + strings.Repeat("x", size) + `"`)
				}
				got, body, err := ours.Exchange(request())
				if err != nil {
					t.Fatalf("%d bytes: %v", size, err)
				}
				isSameHead := got.StatusCode == want.StatusCode && got.Header.Get("Location") == want.Header.Get("Location")
				if !isSameHead || !bytes.Equal(body, wantBody) {
					t.Errorf("%d bytes: %s %.40q, want %s %.40q", size, got.Status, body, want.Status, wantBody)
				}
			}
		})
	}
}
