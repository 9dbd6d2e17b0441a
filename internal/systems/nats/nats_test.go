package nats

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/systems"
)

var (
	_ systems.System = (*System)(nil)
)

// fake is a cluster with one node, whose server speaks NATS's protocol
// (https://docs.nats.io/reference/reference-protocols/nats-protocol) and returns fixed answers.
type fake struct {
	clusters.Cluster // nothing else is called
	address          string
	version          string            // empty: 2.15.3
	answers          map[string]string // by subject: a body, or "headers\r\n\r\nbody"; empty: the connection is closed
	once             map[string]string // answers that are used once, before those above

	mu       sync.Mutex
	received []string // "subject body"
}

func (f *fake) Nodes() []string            { return []string{"n1"} }
func (f *fake) Dial(_, _, _ string) string { return f.address }
func (f *fake) Listen(_, _ string) string  { return "10.0.0.1:7" }
func (f *fake) Host(string) clusters.Host  { return host{} }

type host struct{ clusters.Host }

func (host) Dir() string { return "/d" }

// The subjects of a system with one bucket.
const (
	subject         = "$KV.capsize."
	turn            = subject + "turn"
	readSubject     = "$JS.API.STREAM.MSG.GET.KV_capsize"
	staleSubject    = "$JS.API.DIRECT.GET.KV_capsize."
	makeSubject     = "$JS.API.STREAM.CREATE.KV_capsize"
	stepDownSubject = "$JS.API.STREAM.LEADER.STEPDOWN.KV_capsize"
)

const nobody = "NATS/1.0 503\r\n\r\n" // no responders

// answering starts a node with a bucket. Subjects without an answer have no responders.
func answering(t *testing.T, answers map[string]string) *fake {
	t.Helper()
	return answeringAs(t, "2.15.3", answers)
}

// answeringAs is answering with a server of another version.
func answeringAs(t *testing.T, version string, answers map[string]string) *fake {
	t.Helper()
	f := &fake{version: version, answers: map[string]string{makeSubject: `{}`, turn: written}, once: make(map[string]string)}
	maps.Copy(f.answers, answers)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f.address = listener.Addr().String()
	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			serving.Go(func() { f.serve(conn) })
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		serving.Wait()
	})
	return f
}

func (f *fake) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	_, _ = fmt.Fprintf(conn, `INFO {"server_id":"x","version":"%s","proto":1,"headers":true,"max_payload":1048576}`+"\r\n", f.version)
	in := bufio.NewReader(conn)
	inbox := "" // the number of the client's subscription to its answers
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return
		}
		words := strings.Fields(line)
		switch words[0] {
		case "PING":
			_, _ = io.WriteString(conn, "PONG\r\n")
		case "SUB":
			inbox = words[len(words)-1]
		case "PUB", "HPUB":
			size, _ := strconv.Atoi(words[len(words)-1])
			body := make([]byte, size+2)
			_, _ = io.ReadFull(in, body)
			f.mu.Lock()
			f.received = append(f.received, words[1]+" "+strings.TrimSpace(string(body)))
			answer, known := f.once[words[1]]
			delete(f.once, words[1])
			f.mu.Unlock()
			if !known {
				answer, known = f.answers[words[1]]
			}
			if !known {
				answer = nobody
			}
			if answer == "" {
				return
			}
			header, _, found := strings.Cut(answer, "\r\n\r\n")
			if found {
				_, _ = fmt.Fprintf(conn, "HMSG %s %s %d %d\r\n%s\r\n", words[2], inbox, len(header)+4, len(answer), answer)
			} else {
				_, _ = fmt.Fprintf(conn, "MSG %s %s %d\r\n%s\r\n", words[2], inbox, len(answer), answer)
			}
		}
	}
}

// requests returns the requests, except those that create the bucket.
func (f *fake) requests() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(f.received), func(s string) bool { return strings.HasPrefix(s, makeSubject) })
}

func open(t *testing.T, f *fake) *client {
	t.Helper()
	kv, err := new(System).Open(f, "n1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = kv.Close() })
	return kv.(*client)
}

// The answers are those of nats-server 2.15.3.
const (
	holds45  = `{"type":"io.nats.jetstream.api.v1.stream_msg_get_response","message":{"subject":"$KV.capsize.x","seq":7,"data":"NDU=","time":"2026-12-17T16:03:38.7661906Z"}}`
	nothing  = `{"type":"io.nats.jetstream.api.v1.stream_msg_get_response","error":{"code":404,"err_code":10037,"description":"no message found"}}`
	written  = `{"stream":"KV_capsize","seq":9}`
	changed  = `{"error":{"code":400,"err_code":10071,"description":"wrong last sequence: 8"},"stream":"KV_capsize","seq":0}`
	behind   = `{"error":{"code":400,"err_code":10071,"description":"wrong last sequence: 3"},"stream":"KV_capsize","seq":0}`
	underWay = `{"error":{"code":400,"err_code":10164,"description":"wrong last sequence"},"stream":"KV_capsize","seq":0}`
)

type operation func(ctx context.Context, c *client) (histories.Reply, error)

func get(ctx context.Context, c *client) (histories.Reply, error)   { return c.Get(ctx, "x") }
func stale(ctx context.Context, c *client) (histories.Reply, error) { return c.GetStale(ctx, "x") }
func put(ctx context.Context, c *client) (histories.Reply, error)   { return c.Put(ctx, "x", 5) }
func swap(ctx context.Context, c *client) (histories.Reply, error) {
	return c.CompareAndSwap(ctx, "x", 45, 6)
}

func TestOperationsAreMapped(t *testing.T) {
	const direct = staleSubject + subject + "x"
	for name, c := range map[string]struct {
		answers  map[string]string
		do       operation
		want     histories.Reply
		received []string // parts of the last request; the client sends headers in any order
	}{
		"a read": {map[string]string{readSubject: holds45}, get, histories.Reply{Value: histories.Int(45), Revision: 7}, []string{
			"$KV.capsize.turn ", "Nats-Expected-Last-Subject-Sequence: 7", "Nats-Expected-Last-Subject-Sequence-Subject: $KV.capsize.x",
		}},
		"a read of nothing": {map[string]string{readSubject: nothing}, get, histories.Reply{}, nil},
		"a stale read": {
			map[string]string{direct: "NATS/1.0\r\nNats-Stream: KV_capsize\r\nNats-Sequence: 7\r\n\r\n45"}, stale,
			histories.Reply{Value: histories.Int(45), Revision: 7}, nil,
		},
		"a stale read of nothing": {map[string]string{direct: "NATS/1.0 404 Message Not Found\r\n\r\n"}, stale, histories.Reply{}, nil},
		"a write":                 {map[string]string{subject + "x": written}, put, histories.Reply{Revision: 9}, []string{"$KV.capsize.x 5"}},
		"a swap": {
			map[string]string{readSubject: holds45, subject + "x": written}, swap, histories.Reply{Revision: 9},
			[]string{"$KV.capsize.x ", "Nats-Expected-Last-Subject-Sequence: 7\r\n", "\r\n\r\n6"},
		},
	} {
		f := answering(t, c.answers)
		got, err := c.do(t.Context(), open(t, f))
		if err != nil || !got.Value.Equal(c.want.Value) || got.Revision != c.want.Revision {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
		received := f.requests()
		for _, part := range c.received {
			if len(received) == 0 || !strings.Contains(received[len(received)-1], part) {
				t.Errorf("%s: %q is not in the last of the requests %q", name, part, received)
			}
		}
	}
}

func TestARefusedSwapReturnsTheValueFound(t *testing.T) {
	f := answering(t, map[string]string{readSubject: holds45})
	_, err := open(t, f).CompareAndSwap(t.Context(), "x", 1, 2)
	refusal := (*histories.Refusal)(nil)
	if !errors.As(err, &refusal) || !refusal.Said || !refusal.Found.Equal(histories.Int(45)) || refusal.Revision != 7 {
		t.Errorf("%+v", err)
	}
}

func TestAReadReturnsOnlyConfirmedValues(t *testing.T) {
	for _, conflict := range []string{changed, behind, underWay} {
		f := answering(t, map[string]string{readSubject: nothing})
		f.once = map[string]string{readSubject: holds45, turn: conflict} // a former leader still has 45
		if got, err := open(t, f).Get(t.Context(), "x"); err != nil || !got.Value.IsNil() {
			t.Errorf("%s: read %s, %v", conflict, got.Value, err)
		}
	}
	f := answering(t, map[string]string{readSubject: holds45, turn: ""})
	if got, err := open(t, f).Get(t.Context(), "x"); err == nil {
		t.Errorf("read %s without a quorum", got.Value)
	}
}

func TestAReadFromAnOldServerWritesTheSameKey(t *testing.T) {
	const empty = `{"message":{"seq":7}}`
	for found, value := range map[string]histories.Value{holds45: histories.Int(45), nothing: histories.Nil, empty: histories.Nil} {
		f := answeringAs(t, "2.10.29", map[string]string{readSubject: found, subject + "x": written})
		got, err := open(t, f).Get(t.Context(), "x")
		if err != nil || !got.Value.Equal(value) || got.Revision != 0 {
			t.Errorf("%+v, %v", got, err)
		}
		if received := f.requests(); !strings.HasPrefix(received[1], subject+"x ") || strings.HasSuffix(received[1], "\r\n45") == value.IsNil() || strings.Contains(received[1], subjectHeader) {
			t.Errorf("the requests are %q", received)
		}
	}
}

func TestErrorsAreDefiniteOnlyIfNothingWasWritten(t *testing.T) {
	for name, c := range map[string]struct {
		answers map[string]string
		do      operation
		want    histories.Type
	}{
		"the answer is lost":     {map[string]string{subject + "x": ""}, put, histories.Info},
		"another error":          {map[string]string{subject + "x": `{"error":{"code":503,"err_code":10008,"description":"JetStream system temporarily unavailable"}}`}, put, histories.Info},
		"no answer that is JSON": {map[string]string{subject + "x": "oh"}, put, histories.Info},
		"no responders":          {nil, put, histories.Fail},
		"the bucket is not made": {map[string]string{makeSubject: `{"error":{"code":503,"err_code":10008,"description":"JetStream system temporarily unavailable"}}`}, put, histories.Fail},
		"the read before a swap": {map[string]string{readSubject: ""}, swap, histories.Fail},
		"a swap that comes late": {map[string]string{readSubject: holds45, subject + "x": changed}, swap, histories.Fail},
		"a swap that a former leader refuses, which is behind":           {map[string]string{readSubject: holds45, subject + "x": behind}, swap, histories.Info},
		"a swap that a former leader refuses, which has a write waiting": {map[string]string{readSubject: holds45, subject + "x": underWay}, swap, histories.Info},
		"a swap without answer": {map[string]string{readSubject: holds45, subject + "x": ""}, swap, histories.Info},
	} {
		f := answering(t, c.answers)
		_, err := c.do(t.Context(), open(t, f))
		refusal := (*histories.Refusal)(nil)
		if got := histories.Outcome(err); got != c.want || errors.As(err, &refusal) {
			t.Errorf("%s: %s (%v)", name, got, err)
		}
		if writes := slices.DeleteFunc(f.requests(), func(s string) bool { return !strings.HasPrefix(s, subject) }); len(writes) > 1 {
			t.Errorf("%s: sent %d times", name, len(writes))
		}
	}
	if _, err := open(t, &fake{address: "127.0.0.1:1"}).Put(t.Context(), "x", 1); histories.Outcome(err) != histories.Fail {
		t.Errorf("nothing listens: %v", err)
	}
}

func TestANewerSequenceMayBeThatOfTheSwapIfSeveralServersCanGetIt(t *testing.T) {
	c := open(t, answering(t, map[string]string{readSubject: holds45, subject + "x": changed}))
	c.replicas = 3
	if _, err := swap(t.Context(), c); histories.Outcome(err) != histories.Info {
		t.Errorf("%s: %v", histories.Outcome(err), err)
	}
}

func TestALostBucketIsCreatedAgain(t *testing.T) {
	for name, answers := range map[string]map[string]string{
		"no responders": nil,
		"it is unknown": {readSubject: `{"error":{"code":404,"err_code":10059,"description":"stream not found"}}`},
	} {
		f := answering(t, answers)
		c := open(t, f)
		for range 2 {
			if _, err := c.Get(t.Context(), "x"); histories.Outcome(err) != histories.Fail {
				t.Errorf("%s: %v", name, err)
			}
		}
		f.mu.Lock()
		if made := len(f.received) - 2; made != 2 {
			t.Errorf("%s: created %d times: %q", name, made, f.received)
		}
		f.mu.Unlock()
	}
}

func TestANodeReportsItsRoleAndItsState(t *testing.T) {
	pages := map[string]string{
		"/raftz": `{"$G":{"C-R3F-a":{"id":"b","state":"FOLLOWER","term":9},"S-R3F-HNBHI9G9":{"id":"fjFyEjc1","state":"LEADER","leader":"fjFyEjc1","term":3,"committed":12,"applied":11}}}`,
		"/jsz":   `{"account_details":[{"name":"$G","stream_detail":[{"name":"KV_capsize","state":{"messages":4,"bytes":200,"first_seq":2,"last_seq":9}}]}]}`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, pages[r.URL.Path]) }))
	defer server.Close()
	s, f := &System{web: web.New()}, &fake{address: strings.TrimPrefix(server.URL, "http://")}
	got, err := proctest.Answered(t, func() (histories.Status, error) { return s.Status(t.Context(), f, "n1") })
	if want := (histories.Status{Up: true, Term: 3, Role: "leader", Leader: "n1", Commit: 12, Applied: 11}); err != nil || got != want {
		t.Errorf("%+v, %v", got, err)
	}
	state, err := s.State(t.Context(), f, "n1")
	if err != nil || state.At != 9 || state.Parts["messages"] != "4" || state.Parts["bytes"] != "200" {
		t.Errorf("%+v, %v", state, err)
	}
	pages["/raftz"], pages["/jsz"] = `{}`, `{}`
	if got, err := s.Status(t.Context(), f, "n1"); err == nil {
		t.Errorf("a node without a bucket: %+v", got)
	}
	if got, err := s.State(t.Context(), f, "n1"); err == nil {
		t.Errorf("a node without a bucket: %+v", got)
	}
}

func TestABucketHasAnOddNumberOfReplicas(t *testing.T) {
	for nodes, want := range map[int]int{1: 1, 2: 1, 3: 3, 4: 3, 5: 5, 6: 5, 9: 5} {
		if got := replicas(nodes); got != want {
			t.Errorf("%d nodes: %d replicas", nodes, got)
		}
	}
}

func TestTheOldestReleaseOfARunDecidesHowReadsAreConfirmed(t *testing.T) {
	for name, c := range map[string]struct {
		otherServer, upgradeTo string
		rewrites               bool
	}{
		"another server is old":  {"2.10.29", "nats-server: v2.11.17\n", true},
		"an old one will follow": {"2.11.17", "nats-server: v2.10.29\n", true},
		"all are new":            {"2.11.17", "nats-server: v2.12.10\n", false},
	} {
		system := new(System)
		system.Capabilities().ExpectRelease(c.upgradeTo)
		var last *fake
		var reply histories.Reply
		for _, version := range []string{c.otherServer, "2.11.17"} {
			last = answeringAs(t, version, map[string]string{readSubject: holds45, subject + "x": written, turn: written})
			kv, err := system.Open(last, "n1")
			if err != nil {
				t.Fatal(err)
			}
			if reply, err = kv.Get(t.Context(), "x"); err != nil {
				t.Fatal(err)
			}
			_ = kv.Close()
		}
		if sent := last.requests()[1]; strings.Contains(sent, subjectHeader) == c.rewrites || (reply.Revision == 0) != c.rewrites {
			t.Errorf("%s: the new server received %q, and the read has the revision %d", name, sent, reply.Revision)
		}
	}
}
