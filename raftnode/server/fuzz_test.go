package server

import (
	"encoding/json"
	"net/url"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"github.com/capsize-raft/capsize/raftnode/replica"
)

// FuzzBodies sends any body to each operation that has one. The test takes the place of the node's loop and refuses
// every request, so that no input changes the members or makes the node connect to an address.
func FuzzBodies(f *testing.F) {
	operations := [][2]string{
		{"PUT /v1/kv/k", `{"value":"1","fence":{"lock":"l","token":1}}`},
		{"POST /v1/kv/k/append", `{"value":"\u00e9"}`},
		{"POST /v1/kv/k/cas", `{"expected":{"version":1},"value":"2"}`},
		{"POST /v1/txn", `{"if":[{"key":"k","absent":true}],"then":[{"op":"put","key":"k","value":"1"}],"else":[{"op":"get","key":"k"}]}`},
		{"POST /v1/locks/l/acquire", `{"owner":"o"}`},
		{"POST /v1/locks/l/release", `{"owner":"o","token":1}`},
		{"POST /v1/members", `{"changes":[{"op":"add","name":"n2","address":"127.0.0.1:1"}]}`},
		{"POST /v1/leader", `{"to":"n1"}`},
	}
	peer := freeAddress(f)
	s, err := Start(f.Context(), Config{
		Name: "n1", Cluster: "test", Peers: []Peer{{"n1", peer}}, ListenPeer: peer, ListenClient: freeAddress(f),
		DataDir: f.TempDir(), Tick: time.Second, ElectionTicks: 10, HeartbeatTicks: 1,
	})
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { _ = s.close() }) // it never ran
	handler := s.handler()
	// send returns the response, and the request that reached the loop, if one did.
	send := func(operation, body string) (response *fasthttp.Response, passed *replica.Request) {
		var ctx fasthttp.RequestCtx
		method, path, _ := strings.Cut(operation, " ")
		ctx.Request.Header.SetMethod(method)
		ctx.Request.SetRequestURI(path)
		ctx.Request.SetBodyString(body)
		answered := make(chan struct{})
		go func() { handler(&ctx); close(answered) }()
		select {
		case q := <-s.requests:
			passed = &q.Request
			q.reply <- replica.Reply{Outcome: replica.Refused, Err: replica.ErrOverloaded}
			<-answered
		case <-answered:
		}
		return &ctx.Response, passed
	}
	for i, o := range operations {
		if response, passed := send(o[0], o[1]); passed == nil {
			f.Fatalf("the seed for %s is rejected: %s", o[0], response.Body())
		}
		f.Add(uint8(i), o[1])
	}
	f.Fuzz(func(t *testing.T, operation uint8, body string) {
		response, passed := send(operations[int(operation)%len(operations)][0], body)
		var failure errorBody
		if err := json.Unmarshal(response.Body(), &failure); err != nil || failure.Error == "" || failure.Outcome != "definite" {
			t.Errorf("the response is %q, want a definite error", response.Body())
		}
		if rejected := response.StatusCode()/100 == 4; rejected != (passed == nil) || !rejected && !json.Valid([]byte(body)) {
			t.Errorf("status %d, and the loop received %+v", response.StatusCode(), passed)
		}
		if body == "" || len(body) > 1000 || !utf8.ValidString(body) {
			return
		}
		put, _ := json.Marshal(map[string]string{"value": body})
		response, passed = send("PUT /v1/kv/"+url.PathEscape(body), string(put))
		if passed == nil || passed.Command.Key != body || passed.Command.Value != body {
			t.Errorf("as a key and a value the text arrives as %+v: %s", passed, response.Body())
		}
	})
}
