package etcd

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/workloads/bank"
	"github.com/capsize-raft/capsize/workloads/collections"
	"github.com/capsize-raft/capsize/workloads/locks"
	"github.com/capsize-raft/capsize/workloads/queue"
	"github.com/capsize-raft/capsize/workloads/ranges"
	"github.com/capsize-raft/capsize/workloads/transact"
)

var (
	_ ranges.Spaces        = (*client)(nil)
	_ ranges.Watchers      = (*client)(nil)
	_ bank.Store           = (*client)(nil)
	_ collections.Lists    = (*client)(nil)
	_ collections.Sets     = (*client)(nil)
	_ collections.Counters = (*client)(nil)
	_ queue.Queues         = (*client)(nil)
	_ locks.Locks          = (*client)(nil)
	_ transact.Lists       = (*client)(nil)
	_ transact.Registers   = (*client)(nil)
)

// watchStream is a watch as seen by the node: the request, and the lines to send.
type watchStream struct {
	received string
	lines    chan string // the stream ends when it is closed
}

// watching starts a node that passes on each new watch.
func watching(t *testing.T) (*client, chan watchStream) {
	t.Helper()
	begun := make(chan watchStream, 10)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		s := watchStream{string(body), make(chan string)}
		begun <- s
		for {
			select {
			case line, open := <-s.lines:
				if !open {
					return
				}
				_, _ = fmt.Fprintln(w, line)
				w.(http.Flusher).Flush()
			case <-r.Context().Done():
				return
			}
		}
	}))
	c := open(t, &one{address: strings.TrimPrefix(server.URL, "http://")})
	t.Cleanup(server.Close)
	t.Cleanup(c.endWatch)
	return c, begun
}

const watchCreated = `{"result":{"header":{"revision":"9"},"created":true}}`

func soon(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	t.Cleanup(cancel)
	return ctx
}

// The lines are those of etcd 3.4.23.
func TestAWatchContinuesItsStream(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c, begun := watching(t)
	first := make(chan watchStream, 1)
	go func() {
		s := <-begun
		first <- s
		s.lines <- watchCreated
		s.lines <- `{"result":{"header":{"revision":"9"},"events":[{"kv":{"key":"cy8z","mod_revision":"4","value":"NDU="}},{"type":"DELETE","kv":{"key":"cy80","mod_revision":"6"}}]}}`
		s.lines <- `{"result":{"header":{"revision":"12"}}}`
	}()
	got, err := c.Watch(t.Context(), "s", 3)
	want := histories.Micros(
		histories.Micro{F: "put", Key: "3", Value: histories.Int(45), Revision: 4}, histories.Micro{F: "delete", Key: "4", Revision: 6})
	if err != nil || !got.Value.Equal(want) || got.Revision != 6 {
		t.Errorf("%+v, %v", got, err) // changes of revisions 7 to 9 may still follow
	}
	if got, err = c.Watch(t.Context(), "s", 6); err != nil || got.Revision != 12 {
		t.Errorf("a progress notification: %+v, %v", got, err)
	}
	if got, err = c.Watch(soon(t), "s", 12); err != nil || got.Revision != 12 || !got.Value.Equal(histories.Micros()) {
		t.Errorf("a silent stream: %+v, %v", got, err)
	}
	if received := (<-first).received; !strings.Contains(received, `"key":"cy8w"`) || !strings.Contains(received, `"range_end":"cy86"`) || !strings.Contains(received, `"start_revision":"4"`) {
		t.Errorf("the request is %s", received)
	}
	if len(begun) > 0 {
		t.Error("a new stream was started")
	}
	_, _ = c.Watch(soon(t), "s", 7)
	if received := (<-begun).received; !strings.Contains(received, `"start_revision":"8"`) {
		t.Errorf("the request from another revision is %s", received)
	}
}

func TestAWatchThatEndsReturnsTheReason(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c, begun := watching(t)
	if _, err := c.Watch(soon(t), "s", 3); err == nil || histories.Outcome(err) != histories.Info {
		t.Errorf("a watch that was not created: %v", err)
	}
	<-begun
	go func() {
		s := <-begun
		s.lines <- watchCreated
		s.lines <- `{"result":{"header":{"revision":"99"},"canceled":true,"compact_revision":"50"}}`
		close((<-begun).lines)
	}()
	_, err := c.Watch(t.Context(), "s", 3)
	if refusal, refused := err.(*histories.Refusal); !refused || !refusal.Found.Equal(histories.Int(49)) {
		t.Errorf("compacted: %v", err)
	}
	if _, err := c.Watch(t.Context(), "s", 3); err == nil || histories.Outcome(err) != histories.Info {
		t.Errorf("a node that has exited: %v", err)
	}
}

func TestATransactionWritesAKeyOnceAndReadsItsOwnWrites(t *testing.T) {
	cluster, received := answering(t, http.StatusOK, map[string]string{
		"/v3/kv/txn": `{"header":{"revision":"9"},"succeeded":true,"responses":[{"response_range":{"kvs":[{"value":"NDU=","mod_revision":"7"}]}},{"response_put":{}}]}`,
	})
	read := func(value histories.Value) histories.Micro { return histories.Micro{F: "r", Key: "x", Value: value} }
	write := func(value int64) histories.Micro {
		return histories.Micro{F: "w", Key: "x", Value: histories.Int(value)}
	}
	got, err := open(t, cluster).TransactRegisters(t.Context(), []histories.Micro{read(histories.Nil), write(1), read(histories.Nil), write(2)})
	want := histories.Micros(read(histories.Int(45)), write(1), read(histories.Int(1)), write(2))
	if err != nil || !got.Value.Equal(want) || got.Revision != 9 {
		t.Errorf("%+v, %v", got, err)
	}
	if body := received["/v3/kv/txn"]; strings.Count(body, "request_put") != 1 || !strings.Contains(body, `"value":"Mg=="`) || strings.Count(body, "request_range") != 1 {
		t.Errorf("the request is %s", body)
	}
}

// store is an etcd with a few keys, in which the first transactions conflict with another client.
type store struct {
	revision  int64
	held      map[string]entry
	contended int // transactions that still conflict with another client
	lost      bool
	received  []txnRequest
}

func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var request txnRequest
	_ = json.NewDecoder(r.Body).Decode(&request)
	s.received = append(s.received, request)
	answer := map[string]any{}
	var responses []any
	if len(request.Compare) > 0 && s.contended > 0 {
		s.contended--
	} else {
		answer["succeeded"] = true
		for _, a := range request.Success {
			if a.Put != nil {
				s.revision++
				s.held[string(a.Put.Key)] = entry{Key: a.Put.Key, Value: a.Put.Value, ModRevision: s.revision}
				responses = append(responses, map[string]any{})
			} else if kv, there := s.held[string(a.Range.Key)]; there {
				responses = append(responses, map[string]any{"response_range": rangeAnswer{[]entry{kv}}})
			} else {
				responses = append(responses, map[string]any{"response_range": map[string]any{}})
			}
		}
	}
	if s.lost && len(request.Compare) > 0 {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	answer["header"], answer["responses"] = header{s.revision}, responses
	_ = json.NewEncoder(w).Encode(answer)
}

func TestAnUpdateOfAnOldValueIsAppliedOnce(t *testing.T) {
	s := &store{held: make(map[string]entry), contended: 2}
	server := httptest.NewServer(s)
	defer server.Close()
	c := open(t, &one{address: strings.TrimPrefix(server.URL, "http://")})
	for i := range int64(3) {
		if _, err := c.Append(t.Context(), "list", i); err != nil {
			t.Fatal(err)
		}
	}
	if got := string(s.held["list"].Value); got != "0 1 2" {
		t.Errorf("the list is %q", got)
	}
	if got, err := c.Dequeue(t.Context(), "list"); err != nil || !got.Value.Equal(histories.Int(0)) || string(s.held["list"].Value) != "1 2" {
		t.Errorf("dequeued %+v of %q: %v", got, s.held["list"].Value, err)
	}
	if got, err := c.AddTo(t.Context(), "counter", 5); err != nil || !got.Value.Equal(histories.Int(5)) {
		t.Errorf("counted %+v: %v", got, err)
	}
	micros := []histories.Micro{{F: "append", Key: "list", Value: histories.Int(7)}, {F: "r", Key: "list"}}
	if got, err := c.TransactLists(t.Context(), micros); err != nil || got.Value.String() != histories.Micros(micros[0], histories.Micro{F: "r", Key: "list", Value: histories.Ints(1, 2, 7)}).String() {
		t.Errorf("transacted %+v: %v", got, err)
	}
	s.lost, s.received = true, nil
	if _, err := c.Append(t.Context(), "list", 8); histories.Outcome(err) != histories.Info || len(s.received) != 2 {
		t.Errorf("a write whose answer was lost: %v, after %d requests", err, len(s.received))
	}
}

func TestTheOldestKeyHoldsTheLock(t *testing.T) {
	kv := func(revision int) string {
		return fmt.Sprintf(`{"response_range":{"kvs":[{"create_revision":"%d"}]}}`, revision)
	}
	for name, c := range map[string]struct {
		oldest  int
		refused bool
	}{"its own": {9, false}, "another's": {5, true}} {
		cluster, received := answering(t, http.StatusOK, map[string]string{
			"/v3/lease/grant":    `{"ID":"171","TTL":"5"}`,
			"/v3/kv/txn":         `{"header":{"revision":"9"},"succeeded":true,"responses":[{"response_put":{}},` + kv(9) + `,` + kv(c.oldest) + `]}`,
			"/v3/kv/deleterange": `{"header":{"revision":"10"},"deleted":"1"}`,
		})
		kv := open(t, cluster)
		if _, err := kv.PutUnder(t.Context(), "l", "x", 1); histories.Outcome(err) != histories.Fail || !documented(err.Error()) {
			t.Errorf("%s: a write without a lock: %v", name, err)
		}
		got, err := kv.Acquire(t.Context(), "l")
		if _, refused := err.(*histories.Refusal); refused != c.refused || !refused && (err != nil || got.Revision != 9) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
		if given := strings.Contains(received["/v3/kv/deleterange"], `"key":"bC9hYg=="`); given != c.refused { // l/ab
			t.Errorf("%s: the client deleted its key: %v", name, given)
		}
	}
}

func TestAReleaseWithoutALeaseIsRefused(t *testing.T) {
	cluster, _ := answering(t, http.StatusOK, nil)
	c := open(t, cluster)
	if _, err := c.Release(t.Context(), "l"); histories.Outcome(err) != histories.Fail || !documented(err.Error()) {
		t.Error(err)
	}
}

func TestAWriteUnderALostLockIsRefused(t *testing.T) {
	cluster, received := answering(t, http.StatusOK, map[string]string{"/v3/kv/txn": `{"header":{"revision":"9"}}`})
	c := open(t, cluster)
	c.lease, c.tokens = &lease{171, time.Now()}, map[string]int64{"l": 8}
	if _, err := c.PutUnder(t.Context(), "l", "x", 1); histories.Outcome(err) != histories.Fail || !documented(err.Error()) {
		t.Error(err)
	}
	if body := received["/v3/kv/txn"]; !strings.Contains(body, `"key":"bC9hYg=="`) || !strings.Contains(body, `"create_revision":"8"`) {
		t.Errorf("the request is %s", body)
	}
}
