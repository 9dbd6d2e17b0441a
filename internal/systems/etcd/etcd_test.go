package etcd

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/systems"
)

var (
	_ systems.System = (*System)(nil)
)

// one is a cluster of a single node at an address.
type one struct {
	clusters.Cluster // nothing else is called
	address          string
}

func (o *one) Nodes() []string            { return []string{"n1"} }
func (o *one) Dial(_, _, _ string) string { return o.address }
func (o *one) Listen(_, _ string) string  { return o.address }
func (o *one) Host(string) clusters.Host  { return host{} }

type host struct{ clusters.Host }

func (host) Dir() string { return "/d" }

// answering starts a node that answers each path with a fixed text, and records the requests.
func answering(t *testing.T, status int, answers map[string]string) (*one, map[string]string) {
	t.Helper()
	received := make(map[string]string)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		received[r.URL.Path] = string(body)
		w.WriteHeader(status)
		_, _ = io.WriteString(w, answers[r.URL.Path])
	}))
	t.Cleanup(server.Close)
	return &one{address: strings.TrimPrefix(server.URL, "http://")}, received
}

func open(t *testing.T, c *one) *client {
	t.Helper()
	kv, err := new(System).Open(c, "n1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = kv.Close() })
	return kv.(*client)
}

// The answers are those of etcd 3.4.23.
func TestOperationsAreMapped(t *testing.T) {
	const found = `{"header":{"revision":"9"},"kvs":[{"key":"eA==","create_revision":"2","mod_revision":"7","version":"3","value":"NDU="}],"count":"1"}`
	for name, c := range map[string]struct {
		answers  map[string]string
		do       func(ctx context.Context, c *client) (histories.Reply, error)
		want     histories.Reply
		refusal  *histories.Refusal
		received string
	}{
		"a read": {
			map[string]string{"/v3/kv/range": found}, func(ctx context.Context, c *client) (histories.Reply, error) { return c.Get(ctx, "x") },
			histories.Reply{Value: histories.Int(45), Revision: 7}, nil, `{"key":"eA=="}`,
		},
		"a stale read of nothing": {
			map[string]string{"/v3/kv/range": `{"header":{"revision":"9"}}`}, func(ctx context.Context, c *client) (histories.Reply, error) { return c.GetStale(ctx, "x") },
			histories.Reply{}, nil, `{"key":"eA==","serializable":true}`,
		},
		"a write": {
			map[string]string{"/v3/kv/put": `{"header":{"revision":"10"}}`}, func(ctx context.Context, c *client) (histories.Reply, error) { return c.Put(ctx, "x", 45) },
			histories.Reply{Revision: 10}, nil, `{"key":"eA==","value":"NDU="}`,
		},
		"a swap": {
			map[string]string{"/v3/kv/txn": `{"header":{"revision":"11"},"succeeded":true,"responses":[{"response_put":{"header":{"revision":"11"}}}]}`},
			func(ctx context.Context, c *client) (histories.Reply, error) {
				return c.CompareAndSwap(ctx, "x", 45, 6)
			},
			histories.Reply{Revision: 11}, nil,
			`{"compare":[{"target":"VALUE","result":"EQUAL","key":"eA==","value":"NDU="}],"success":[{"request_put":{"key":"eA==","value":"Ng=="}}],"failure":[{"request_range":{"key":"eA=="}}]}`,
		},
		"a refused swap": {
			map[string]string{"/v3/kv/txn": `{"header":{"revision":"9"},"responses":[{"response_range":` + found + `}]}`},
			func(ctx context.Context, c *client) (histories.Reply, error) { return c.CompareAndSwap(ctx, "x", 1, 2) },
			histories.Reply{}, &histories.Refusal{Found: histories.Int(45), Said: true, Revision: 7}, "",
		},
		"a swap of nothing": {
			map[string]string{"/v3/kv/txn": `{"header":{"revision":"9"},"responses":[{"response_range":{"header":{"revision":"9"}}}]}`},
			func(ctx context.Context, c *client) (histories.Reply, error) { return c.CompareAndSwap(ctx, "x", 1, 2) },
			histories.Reply{}, &histories.Refusal{Said: true}, "",
		},
	} {
		cluster, received := answering(t, http.StatusOK, c.answers)
		got, err := c.do(t.Context(), open(t, cluster))
		refusal, refused := err.(*histories.Refusal)
		if refused != (c.refusal != nil) || err != nil && !refused {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if refused && (!refusal.Found.Equal(c.refusal.Found) || refusal.Said != c.refusal.Said || refusal.Revision != c.refusal.Revision) {
			t.Errorf("%s: refused with %+v", name, refusal)
		}
		if !got.Value.Equal(c.want.Value) || got.Revision != c.want.Revision {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
		for _, body := range received {
			if c.received != "" && body != c.received {
				t.Errorf("%s: the request is %s, want %s", name, body, c.received)
			}
		}
	}
}

func TestAMemberThatIsDeposedOrShutsDownMayRefuseARequest(t *testing.T) {
	for message, want := range map[string]bool{
		"not a primary lessor": true, "grpc: the client connection is closing": true, "lease table is broken": false,
	} {
		text := `/v3/lease/keepalive: 500 Internal Server Error: {"error":{"code":2,"message":"` + message + `"}}`
		if got := documented(text); got != want {
			t.Errorf("documented(%q) = %t, want %t", text, got, want)
		}
	}
}

func TestARemovedMemberMayStopBeforeItIsReady(t *testing.T) {
	for reason, want := range map[string]bool{"server is stopping": true, "accept: too many open files": false} {
		line := `{"level":"fatal","msg":"listener failed","error":"` + reason + `"}`
		if got := joinErrors.MatchString(line); got != want {
			t.Errorf("%s is allowed: %t, want %t", line, got, want)
		}
	}
}

func TestOnlyAMissingLogMayFailTheVerificationOfAJoiningMember(t *testing.T) {
	for reason, want := range map[string]bool{
		"open /data/member/wal: no such file or directory":                true,
		"backend.ConsistentIndex (9) must be <= WAL.HardState.commit (8)": false,
	} {
		line := `{"level":"fatal","msg":"Verification failed","error":"` + reason + `"}`
		if got := joinErrors.MatchString(line); got != want {
			t.Errorf("%s is allowed: %t, want %t", line, got, want)
		}
	}
}

func TestErrorsAreDefiniteOnlyIfNothingWasApplied(t *testing.T) {
	for answer, want := range map[string]histories.Type{
		`{"error":"etcdserver: request timed out","code":14,"message":"etcdserver: request timed out"}`: histories.Info,
		`{"error":"etcdserver: leader changed","code":14}`:                                              histories.Info,
		`{"error":"etcdserver: rpc not supported for learner","code":9}`:                                histories.Fail,
		`{"error":"etcdserver: too many requests","code":8}`:                                            histories.Fail,
		`{"message":"etcdserver: request is too large","code":3}`:                                       histories.Fail,
		`{"error":"etcdserver: requested lease not found","code":5}`:                                    histories.Fail,
		`{"error":"etcdserver: mvcc: required revision has been compacted","code":11}`:                  histories.Fail,
		`{"error":"etcdserver: mvcc: database space exceeded","code":8}`:                                histories.Info, // the write is applied
		`{"error":"etcdserver: corrupt cluster","code":15}`:                                             histories.Info,
		`oh`: histories.Info,
	} {
		cluster, _ := answering(t, http.StatusServiceUnavailable, map[string]string{"/v3/kv/put": answer})
		c := open(t, cluster)
		_, err := c.Put(t.Context(), "x", 1)
		if got := histories.Outcome(err); got != want || documented(err.Error()) != strings.Contains(answer, "etcdserver") {
			t.Errorf("%s: %s (%v)", answer, got, err)
		}
	}
	if _, err := open(t, &one{address: "127.0.0.1:1"}).Put(t.Context(), "x", 1); histories.Outcome(err) != histories.Fail {
		t.Errorf("nothing listens: %v", err)
	}
}

func TestANodeReportsItsRoleAndItsState(t *testing.T) {
	cluster, _ := answering(t, http.StatusOK, map[string]string{
		"/v3/maintenance/status":  `{"header":{"cluster_id":"1","member_id":"77","revision":"5","raft_term":"3"},"version":"3.4.23","leader":"77","raftIndex":"12","raftTerm":"3","raftAppliedIndex":"11"}`,
		"/v3/cluster/member/list": `{"members":[{"ID":"77","name":"n1"},{"ID":"78"}]}`,
		"/members/hashkv":         `{"header":{"revision":5},"hash":123,"compact_revision":-1}`,
	})
	s := &System{web: open(t, cluster).web, members: map[uint64]string{}, leaving: map[string]bool{}}
	got, err := proctest.Answered(t, func() (histories.Status, error) { return s.Status(t.Context(), cluster, "n1") })
	want := histories.Status{Up: true, Loose: true, ID: 77, Term: 3, Role: "leader", Leader: "n1", Commit: 12, Applied: 11}
	if err != nil || got != want {
		t.Errorf("%+v, %v", got, err)
	}
	state, err := s.State(t.Context(), cluster, "n1")
	if err != nil || state.At != 5 || state.Parts["keys since compaction -1"] != "0000007b" {
		t.Errorf("%+v, %v", state, err)
	}
	if part := leaderLine.FindStringSubmatch(`{"level":"info","msg":"raft.node: 8e9e05c52164694d became leader at term 7"}`); len(part) != 2 || part[1] != "7" {
		t.Errorf("%q", part)
	}
}

func TestUnknownVersionsAreRejected(t *testing.T) {
	for version, ok := range map[string]bool{"v3.5.2": true, "v3.6.16": true, "v3.4.3": true, "v3.4.9": false, "3.5.2": false, "latest": false} {
		if err := ValidVersion(version); (err == nil) != ok {
			t.Errorf("%s: %v", version, err)
		}
	}
}

func TestTheCommandLineNamesAllMembers(t *testing.T) {
	s := &System{binary: "etcd"}
	argv := s.Process(&one{address: "10.0.0.1:7"}, "n1").Argv
	data, _ := json.Marshal(argv)
	if !strings.Contains(string(data), `"--initial-cluster","n1=http://10.0.0.1:7"`) || argv[0] != "/d/etcd" {
		t.Errorf("%s", data)
	}
}

func TestTheSettingForAssertionsIsAVariableAndNoFlag(t *testing.T) {
	for settings, want := range map[string]string{"snapshot-count=9": "all", "snapshot-count=9 verify=none": "none"} {
		s, err := New(t.Context(), Options{Binary: "etcd", Settings: strings.Fields(settings)})
		if err != nil {
			t.Fatal(err)
		}
		p := s.Process(&one{address: "10.0.0.1:7"}, "n1")
		if p.Env[0] != "ETCD_VERIFY="+want || p.Argv[len(p.Argv)-1] != "--snapshot-count=9" {
			t.Errorf("%s: %q %q", settings, p.Env, p.Argv)
		}
	}
}
