package command

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
)

// readOnce returns the value of a read, or else its outcome and whether it counts as unmatched.
func readOnce(ctx context.Context, t *testing.T, system *System, cluster pair) string {
	t.Helper()
	kv, err := system.Open(cluster, "n1")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = kv.Close() }() // Nothing is lost with a connection.
	reply, err := kv.Get(ctx, "k")
	switch {
	case err == nil:
		return reply.Value.String()
	case answers.UnmatchedStatus(err) != 0:
		return "unmatched " + histories.Outcome(err).String()
	}
	return histories.Outcome(err).String()
}

func TestARedirectWithinANodeIsFollowed(t *testing.T) {
	for location, want := range map[string]string{
		"/moved":                   "45",
		"http://127.0.0.1:1/moved": "fail", // This is a hint at the leader.
		"/loop":                    "unmatched info",
	} {
		system, cluster := answering(t, "{status: 200, means: ok, value: body}", func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/moved" {
				_, _ = io.WriteString(w, "45")
			} else {
				http.Redirect(w, r, location+"?"+r.URL.RawQuery+"1", http.StatusTemporaryRedirect)
			}
		})
		if got := readOnce(t.Context(), t, system, cluster); got != want {
			t.Errorf("%s: %s, want %s", location, got, want)
		}
	}
}

func TestAnAnswerThatCannotBeReadIsNoOrdinaryTimeout(t *testing.T) {
	const ok = "HTTP/1.1 200 OK\r\n"
	for name, c := range map[string]struct {
		wire     string
		mayBeCut bool
		want     string
	}{
		"no answer":                      {"", false, "info"},
		"another protocol":               {"VALUE 45\r\n\r\n", false, "unmatched info"},
		"a wrong length":                 {ok + "Content-Length: 9\r\n\r\n45", false, "unmatched info"},
		"damaged compression":            {ok + "Content-Encoding: gzip\r\nContent-Length: 2\r\n\r\n45", false, "unmatched info"},
		"a byte order mark":              {ok + "Content-Length: 5\r\n\r\n\uFEFF45", false, "45"},
		"no length":                      {ok + "\r\n45", false, "45"},
		"no length during a kill":        {ok + "\r\n45", true, "unmatched info"},
		"a length during a kill":         {ok + "Content-Length: 2\r\n\r\n45", true, "45"},
		"a string of JSON during a kill": {ok + "\r\n\"45\"", true, "45"},
	} {
		system, cluster := answering(t, "{status: 200, means: ok, value: body}", func(w http.ResponseWriter, _ *http.Request) {
			conn, _, _ := http.NewResponseController(w).Hijack()
			_, _ = io.WriteString(conn, c.wire)
			_ = conn.Close()
		})
		ctx := attached.With(t.Context(), func(v *attached.Values) { v.MayBeCut = func(string) bool { return c.mayBeCut } })
		if got := readOnce(ctx, t, system, cluster); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestASelectorMustSelectSomething(t *testing.T) {
	for selector, isMistake := range map[string]bool{
		"revision": false, "float": false, "revison": true, "revison | optional": false, "pending.revision": false,
	} {
		rules := fmt.Sprintf("{means: ok, value: value, revision: %q}", selector)
		system, cluster := answering(t, rules, func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, `{"value": 45, "revision": 3, "float": 3.0, "pending": null}`)
		})
		for range minMisses {
			readOnce(t.Context(), t, system, cluster)
		}
		if err := system.spec.silence(); (err != nil) != isMistake || isMistake && !strings.Contains(err.Error(), "line 5") {
			t.Errorf("%s: %v", selector, err)
		}
	}
}
