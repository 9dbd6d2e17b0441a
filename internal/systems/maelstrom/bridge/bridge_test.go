package bridge

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/histories/messages"
)

const patience = 10 * time.Second

// node is a program next to a bridge, with the lines that it has received and a writer for its output.
type node struct {
	t        *testing.T
	bridge   *Bridge
	client   string // address
	received chan string
	out      io.Writer
}

func (n *node) say(format string, args ...any) {
	if _, err := fmt.Fprintf(n.out, format+"\n", args...); err != nil {
		n.t.Error(err)
	}
}

// hears waits for a message that contains a text.
func (n *node) hears(part string) string {
	n.t.Helper()
	late := time.After(patience)
	for {
		select {
		case line := <-n.received:
			if strings.Contains(line, part) {
				return line
			}
		case <-late:
			n.t.Fatalf("%s did not receive a message with %s", n.bridge.options.Node, part)
		}
	}
}

// together starts bridges. If answer is true, their nodes answer init.
func together(t *testing.T, names []string, answer bool) []*node {
	t.Helper()
	peers, clients := make(map[string]string), make(map[string]string)
	for _, name := range names {
		peers[name], clients[name] = proctest.Address(t, "127.0.0.1"), proctest.Address(t, "127.0.0.1")
	}
	var all []*node
	for _, name := range names {
		others := make(map[string]string)
		for other, address := range peers {
			if other != name {
				others[other] = address
			}
		}
		fromBridge, toNode := io.Pipe()
		fromNode, out := io.Pipe()
		n := &node{t: t, client: clients[name], received: make(chan string, 100_000), out: out}
		n.bridge = New(Options{Node: name, Nodes: names, Peers: others, Listen: peers[name], Client: clients[name], Record: filepath.Join(t.TempDir(), messages.File)})
		ended := make(chan error, 1)
		go func() { ended <- n.bridge.Run(toNode, fromNode) }()
		go func() {
			for lines := bufio.NewScanner(fromBridge); lines.Scan(); {
				n.received <- lines.Text()
			}
		}()
		t.Cleanup(func() {
			_ = out.Close()
			if err := <-ended; err != nil {
				t.Error(err)
			}
		})
		if answer {
			n.hears(`"type":"init"`)
			n.say(`{"src":%q,"dest":"c0","body":{"type":"init_ok","in_reply_to":1}}`, name)
		}
		all = append(all, n)
	}
	return all
}

func (n *node) ask(line string) (int, string) {
	n.t.Helper()
	for began := time.Now(); ; time.Sleep(time.Millisecond) {
		response, err := http.Post("http://"+n.client, "application/json", strings.NewReader(line))
		if err != nil && time.Since(began) < patience {
			continue // the bridge is starting
		}
		if err != nil {
			n.t.Error(err)
			return 0, ""
		}
		data, _ := io.ReadAll(response.Body)
		_ = response.Body.Close()
		if response.StatusCode == http.StatusServiceUnavailable && strings.Contains(string(data), "has not answered init") && time.Since(began) < patience && n.bridge.options.Node != "shy" {
			continue
		}
		return response.StatusCode, strings.TrimSpace(string(data))
	}
}

func TestInitIsTheFirstMessage(t *testing.T) {
	n := together(t, []string{"shy", "n2"}, false)[0]
	const request = `{"src":"c1","dest":"shy","body":{"type":"read","msg_id":5,"key":1}}`
	if status, text := n.ask(request); status != http.StatusServiceUnavailable || !strings.Contains(text, "has not answered init") {
		t.Errorf("before init: %d %s", status, text)
	}
	var first struct {
		Src  string
		Body struct {
			Type    string   `json:"type"`
			ID      int      `json:"msg_id"`
			NodeID  string   `json:"node_id"`
			NodeIDs []string `json:"node_ids"`
		}
	}
	if err := json.Unmarshal([]byte(<-n.received), &first); err != nil || first.Body.Type != "init" || first.Body.NodeID != "shy" || !slices.Equal(first.Body.NodeIDs, []string{"shy", "n2"}) {
		t.Errorf("%+v, %v", first, err)
	}
	n.say(`{"src":"shy","dest":%q,"body":{"type":"error","code":13,"text":"no disk","in_reply_to":%d}}`, first.Src, first.Body.ID)
	for text := ""; !strings.Contains(text, "the node answered init with error: no disk"); {
		_, text = n.ask(request)
	}
}

func TestAClientGetsTheAnswerToItsRequest(t *testing.T) {
	nodes := together(t, []string{"n1", "n2"}, true)
	for i, owner := range nodes {
		client := fmt.Sprintf("c%d", i+1)
		if got := Owner(i+1, []string{"n1", "n2"}); got != owner.bridge.options.Node {
			t.Fatalf("%s belongs to %s", client, got)
		}
		// The answer may come from the other node, which a node may pass a request on to.
		for _, answers := range nodes {
			var work sync.WaitGroup
			var answered atomic.Bool
			work.Go(func() {
				owner.hears(`"msg_id":7`)
				for ; !answered.Load(); time.Sleep(10 * time.Millisecond) { // an answer is lost while there is no connection
					answers.say(`{"src":"x","dest":%q,"body":{"type":"read_ok","value":1,"in_reply_to":6}}`, client) // a late answer to another request
					answers.say("a line that was meant for standard error")
					answers.say(`{"src":"x","dest":%q,"body":{"type":"read_ok","value":2,"in_reply_to":7}}`, client)
				}
			})
			request := fmt.Sprintf(`{"src":%q,"dest":%q,"body":{"type":"read","msg_id":7}}`, client, owner.bridge.options.Node)
			if status, text := owner.ask(request); status != http.StatusOK || !strings.Contains(text, `"value":2`) {
				t.Errorf("%d %s", status, text)
			}
			answered.Store(true)
			work.Wait()
		}
	}
	for _, wrong := range []string{`no`, `{"src":"c1","dest":"n2","body":{"msg_id":1}}`, `{"src":"c1","dest":"n1","body":{}}`, "{\"src\":\"c1\",\n\"dest\":\"n1\",\"body\":{\"msg_id\":1}}"} {
		if status, text := nodes[0].ask(wrong); status != http.StatusBadRequest {
			t.Errorf("%s: %d %s", wrong, status, text)
		}
	}
}

func TestInvalidAnswersAreReported(t *testing.T) {
	b := New(Options{Node: "n0", Nodes: []string{"n0"}})
	b.warnings = maxWarnings // nothing is logged
	const valid = `{"src":"n0","dest":"c1","body":{"type":"read_ok","value":1,"in_reply_to":7}}`
	for _, c := range []struct{ printed, says string }{
		{`{"src":"n0","dest":"c1","body":{"type":"read_ok"}}`, "has no integer in_reply_to"},
		{`{"src":"n0","dest":"c1","body":{"type":"read_ok","in_reply_to":"7"}}`, "has no integer in_reply_to"},
		{`{'src': 'n0', 'dest': 'c1', 'body': {'type': 'read_ok', 'in_reply_to': 7}}`, "is not a JSON message"},
		{`{"type":"read_ok","in_reply_to":7}`, "is not a JSON message"},
		{`{"level":"info","msg":"a log line"}`, ""},
		{`{"src":"n0","dest":"c1","body":{"type":"read_ok"}}` + "\n" + valid, ""},
	} {
		b.invalidAnswer = ""
		b.waiting[call{"c1", 7}] = make(chan []byte, 1)
		if err := b.route(strings.NewReader(c.printed + "\n")); err != nil {
			t.Fatal(err)
		}
		reply := httptest.NewRecorder()
		b.serve(reply, httptest.NewRequest(http.MethodGet, "/", nil))
		got := reply.Body.String()
		if c.says == "" && got != "" || !strings.Contains(got, c.says) || c.says != "" && !strings.HasSuffix(got, c.printed) {
			t.Errorf("%s: %q", c.printed, got)
		}
	}
}

func TestOtherLinesCountAsAnswersOnlyIfNoNodeAnswersForLong(t *testing.T) {
	for _, c := range []struct {
		starting bool
		since    time.Duration
		want     bool
	}{{true, 2 * firstAnswerLimit, true}, {true, 0, false}, {false, 2 * firstAnswerLimit, false}} {
		b := New(Options{Node: "n0", Nodes: []string{"n0"}})
		b.warnings = maxWarnings // nothing is logged
		if err := b.route(strings.NewReader(`{"src":"n0","dest":"c0","body":{"type":"init_ok"}}` + "\nwrite received\n")); err != nil {
			t.Fatal(err)
		}
		b.initialised = b.initialised.Add(-c.since)
		if got := b.describeOutput(c.starting); strings.HasSuffix(got, ": write received") != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestMessagesAreLostButNeitherDuplicatedNorReordered(t *testing.T) {
	testenv.Slow(t)
	nodes := together(t, []string{"n1", "n2"}, true)
	nodes[0].say(`{"src":"n1","dest":"n1","body":"to itself"}`)
	nodes[0].hears("to itself")
	const count, cutEvery = 30_000, 3_000
	var sending sync.WaitGroup
	var arrives atomic.Bool
	defer sending.Wait()
	defer arrives.Store(true)
	sending.Go(func() {
		for i := range count {
			nodes[0].say(`{"src":"n1","dest":"n2","body":%d}`, i+1)
			if i%100 == 0 {
				time.Sleep(time.Millisecond)
			}
			if i%cutEvery != cutEvery/2 {
				continue
			}
			nodes[1].bridge.mu.Lock()
			if inbound := nodes[1].bridge.inbound["n1"]; inbound != nil {
				_ = inbound.conn.Close()
			}
			nodes[1].bridge.mu.Unlock()
		}
		for !arrives.Load() { // messages are lost while there is no connection
			nodes[0].say(`{"src":"n1","dest":"n2","body":%d}`, count+1)
			time.Sleep(10 * time.Millisecond)
		}
	})
	last, arrived := 0, 0
	for last <= count {
		var m struct{ Body int }
		if err := json.Unmarshal([]byte(nodes[1].hears(`"src":"n1"`)), &m); err != nil {
			t.Fatal(err)
		}
		if m.Body <= last {
			t.Fatalf("%d after %d", m.Body, last)
		}
		last = m.Body
		arrived++
	}
	if arrived < count/10 { // far more, unless the machine is busy
		t.Errorf("%d of %d messages arrived over connections that broke", arrived, count)
	}
}

func TestARequestToAnUnknownNodeIsRejected(t *testing.T) {
	n := together(t, []string{"n1"}, true)[0]
	n.say(`{"src":"n1","dest":"n9","body":{"type":"read","key":1,"msg_id":3}}`)
	if text := n.hears(`"in_reply_to":3`); !strings.Contains(text, `"code":1,`) || !strings.Contains(text, "n9") {
		t.Error(text)
	}
}

func TestAFullQueueDropsNewMessages(t *testing.T) {
	q := newQueue()
	for i := range maxQueued + 1 {
		if q.put([]byte{'x'}) != (i < maxQueued) {
			t.Fatalf("message %d", i)
		}
	}
	q.discard()
	big := bytes.Repeat([]byte{'x'}, maxQueuedBytes/2)
	for i := range 3 {
		if q.put(big) != (i < 2) {
			t.Errorf("half of the bytes, message %d", i+1)
		}
	}
	q.discard()
	if q.bytes.Load() != 0 || len(q.messages) > 0 {
		t.Error("the queue is not empty")
	}
}

func TestAnOlderConnectionDoesNotReplaceANewerOne(t *testing.T) {
	b := New(Options{Node: "n1", Nodes: []string{"n1", "n2"}})
	inbound := func(life string, number int) *inbound {
		ours, _ := net.Pipe()
		h := &inbound{hello: hello{"n2", life, number}, conn: ours, done: make(chan struct{})}
		close(h.done)
		return h
	}
	for _, c := range []struct {
		life    string
		number  int
		current bool
	}{{"a", 2, true}, {"a", 1, false}, {"a", 3, true}, {"b", 1, true}} {
		if got := b.makeCurrent(inbound(c.life, c.number)); got != c.current {
			t.Errorf("%+v: %t", c, got)
		}
	}
}

func FuzzNodeOutput(f *testing.F) {
	f.Add([]byte(`{"src":"n1","dest":"c1","body":{"type":"read_ok","in_reply_to":1}}` + "\n"))
	f.Add([]byte(`{"src":"n1","dest":"lin-kv","body":{"msg_id":1}}` + "\n" + `{"dest":"c0","body":7}`))
	f.Fuzz(func(t *testing.T, printed []byte) {
		b := New(Options{Node: "n1", Nodes: []string{"n1", "n2"}, Peers: map[string]string{"n2": ""}})
		b.warnings = maxWarnings // nothing is logged
		if err := b.route(bytes.NewReader(printed)); err != nil {
			t.Error(err)
		}
	})
}

func TestTheRecordHasEachMessageWhereItWasSentAndReceived(t *testing.T) {
	nodes := together(t, []string{"n0", "n1"}, true)
	for began, heard := time.Now(), false; !heard; { // messages are lost until there is a connection
		nodes[0].say(`{"src":"n0","dest":"n1","body":{"type":"gossip"}}`)
		select {
		case line := <-nodes[1].received:
			heard = strings.Contains(line, "gossip")
		case <-time.After(10 * time.Millisecond):
			if time.Since(began) > patience {
				t.Fatal("n1 received nothing")
			}
		}
	}
	sent, received := make(map[int64]bool), make(map[int64]bool)
	for i, numbers := range []map[int64]bool{sent, received} {
		if err := messages.Read(nodes[i].bridge.options.Record, func(m *messages.Message) {
			if m.Body == `{"type":"gossip"}` && m.Received == (i == 1) {
				numbers[m.Number] = true
			}
		}); err != nil {
			t.Error(err)
		}
	}
	for number := range received {
		if !sent[number] {
			t.Errorf("%d was received, but %v were sent", number, sent)
		}
	}
	if len(received) == 0 {
		t.Error("the message that was received is not recorded")
	}
}
