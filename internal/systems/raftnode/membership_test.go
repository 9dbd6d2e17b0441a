package raftnode

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
)

func TestANodeCanJoinThroughEveryMember(t *testing.T) {
	c := &loopback{nodes: []string{"n1", "n2", "n3", "n4"}, listen: map[string]string{}}
	for i, node := range c.nodes {
		c.listen[node+clientPort] = fmt.Sprintf("10.0.0.%d:7080", i+1)
	}
	s, err := New(Options{Binary: "raftnode"})
	if err != nil {
		t.Fatal(err)
	}
	argv := strings.Join(s.Joining(c, "n2", "n3").Argv, " ")
	if !strings.Contains(argv, " --join 10.0.0.3:7080,10.0.0.1:7080,10.0.0.4:7080 ") {
		t.Error(argv)
	}
}

// led is a leader with scripted answers to changes: "cut" makes the change and loses the answer.
func led(t *testing.T, script ...string) (c *loopback, received func() []string) {
	t.Helper()
	var mu sync.Mutex
	var bodies []string
	list := `{"members":[{"id":1,"name":"n1","voter":true},{"id":2,"name":"n2","voter":true}]}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		say := func(code int, body string) {
			w.WriteHeader(code)
			_, _ = io.WriteString(w, body) // the client may be gone
		}
		switch {
		case r.URL.Path == "/v1/status":
			say(200, `{"id":1,"term":2,"role":"leader","leader":"n1"}`)
		case r.Method == http.MethodGet:
			say(200, list)
		default:
			body, _ := io.ReadAll(r.Body)
			bodies = append(bodies, string(body))
			word := script[min(len(bodies), len(script))-1]
			if word == "cut" {
				list = `{"members":[{"id":1,"name":"n1","voter":true}]}`
			}
			act(w, r, word)
		}
	}))
	t.Cleanup(server.Close)
	return &loopback{nodes: []string{"n1"}, listen: map[string]string{"n1" + clientPort: server.Listener.Addr().String(), "n2" + peerPort: "peer:2"}},
		func() []string {
			mu.Lock()
			defer mu.Unlock()
			return slices.Clone(bodies)
		}
}

func TestTheOutcomeOfAChangeOfMembers(t *testing.T) {
	remove := systems.MemberChange{Op: systems.RemoveMember, Node: "n2"}
	for _, c := range []struct {
		what   string
		script []string
		want   histories.Type
		times  int // number of requests
	}{
		{"made at once", []string{"ok"}, histories.OK, 1},
		{"refused, then made", []string{"refuse", "refuse", "ok"}, histories.OK, 3},
		{"made, but the answer is lost: not requested again", []string{"cut", "refuse"}, histories.OK, 1},
		{"indeterminate, then made", []string{"timeout", "ok"}, histories.OK, 2},
	} {
		t.Run(c.what, func(t *testing.T) {
			t.Parallel()
			cluster, received := led(t, c.script...)
			s, err := New(Options{Binary: "raftnode"})
			if err != nil {
				t.Fatal(err)
			}
			err = s.Change(t.Context(), cluster, remove)
			if got := histories.Outcome(err); got != c.want {
				t.Errorf("outcome %v (%v), want %v", got, err, c.want)
			}
			if got := received(); len(got) != c.times {
				t.Errorf("%d requests, want %d: %q", len(got), c.times, got)
			}
		})
	}
}

func TestAReplacementIsOneRequestWithTheAddress(t *testing.T) {
	cluster, received := led(t, "ok")
	s, err := New(Options{Binary: "raftnode"})
	if err != nil {
		t.Fatal(err)
	}
	err = s.Change(t.Context(), cluster, systems.MemberChange{Op: systems.RemoveMember, Node: "n2"}, systems.MemberChange{Op: systems.AddVoter, Node: "n2"})
	want := `{"changes":[{"op":"remove","name":"n2"},{"op":"add","name":"n2","address":"peer:2"}]}`
	if got := received(); err != nil || len(got) != 1 || strings.TrimSpace(got[0]) != want {
		t.Errorf("requests %q, %v; want %s", got, err, want)
	}
}
