package command

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads"
)

// described returns a client of a server that gives one answer to all requests. Its file describes the operations of a
// workload, with a selector for their results. The client's requests are appended to received.
func described(t *testing.T, workload, value, answer string, received *[]string) workloads.ByName {
	t.Helper()
	text := smallest + "  operations:\n    " + workload + ":\n"
	for f, returns := range operations[workload] {
		rule := "{status: 200, means: ok}"
		if returns != nothing {
			rule = "{status: 200, means: ok, value: " + value + "}"
		}
		text += "      " + f + ": {method: POST, path: '/" + f + "/{{.Key}}', body: '{{.Value}}', answers: [" + rule + "]}\n"
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		*received = append(*received, r.URL.Path+" "+string(body))
		_, _ = io.WriteString(w, answer)
	}))
	t.Cleanup(server.Close)
	kv, err := (&System{spec: loaded(t, text)}).Open(pair{client: strings.TrimPrefix(server.URL, "http://")}, "n1")
	if err != nil {
		t.Fatal(err)
	}
	return kv.(workloads.ByName)
}

func TestASelectorThatFindsNothingIsNamedWithItsLine(t *testing.T) {
	var received []string
	client := described(t, "queue", "frist", `{"first":1}`, &received)
	_, err := client.PerformByName(t.Context(), "queue", "dequeue", "k", histories.Nil)
	if err == nil {
		t.Fatal("the answer is accepted")
	}
	var line int
	_, _ = fmt.Sscanf(err.Error(), "line %d: ", &line) // 0 fails below
	firstOperation := strings.Count(smallest, "\n") + 3
	isOfOperation := line >= firstOperation && line < firstOperation+len(operations["queue"])
	if !isOfOperation || !strings.Contains(err.Error(), `queue.dequeue.answers[0].value: the selector "frist" finds nothing`) {
		t.Error(err)
	}
}

func TestAFileDescribesTheOperationsOfAWorkload(t *testing.T) {
	transaction := func(text string) (v histories.Value) {
		if err := v.UnmarshalJSON([]byte(text)); err != nil {
			t.Fatal(err)
		}
		return v
	}
	for name, c := range map[string]struct {
		workload, f string
		argument    histories.Value
		value, body string // the selector, and the answer
		want        string // the result, or info
	}{
		"an array":                       {"set", "read", histories.Nil, "items", `{"items":[3,"1"]}`, "[3,1]"},
		"an empty array":                 {"set", "read", histories.Nil, "items", `{"items":[]}`, "[]"},
		"null":                           {"set", "read", histories.Nil, "items", `{"items":null}`, "null"},
		"no array":                       {"set", "read", histories.Nil, "items", `{"item":[3]}`, "info"},
		"members of objects":             {"list-append", "read", histories.Nil, "rows.*.id", `{"rows":[{"id":3},{"id":4}]}`, "[3,4]"},
		"members of no object":           {"list-append", "read", histories.Nil, "rows.*.id", `{"rows":null}`, "[]"},
		"encoded elements":               {"list-append", "read", histories.Nil, "'* | base64'", `["NDU=","NDY="]`, "[45,46]"},
		"lines":                          {"list-append", "read", histories.Nil, "body", "3\n4\n", "[3,4]"},
		"text with commas":               {"list-append", "read", histories.Nil, "body", "[3, 4]", "[3,4]"},
		"other text":                     {"list-append", "read", histories.Nil, "body", "no such list", "info"},
		"a sum":                          {"counter", "add-and-get", histories.Int(1), "body", `"7"`, "7"},
		"several numbers":                {"counter", "read", histories.Nil, "body", "7 8", "info"},
		"an empty queue":                 {"queue", "dequeue", histories.Nil, "first", `{"first":null}`, "null"},
		"a transaction":                  {"list-transactions", "txn", transaction(`[["r","x",null],["append","x",5],["r","y",null]]`), "'*.2'", `[["r","x",[4]],["append","x",5],["r","y",null]]`, `[["r","x",[4]],["append","x",5],["r","y",null]]`},
		"only the reads of it":           {"register-transactions", "txn", transaction(`[["w","x",5],["r","x",null]]`), "results", `{"results":["5"]}`, `[["w","x",5],["r","x",5]]`},
		"too few results of it":          {"register-transactions", "txn", transaction(`[["r","y",null],["r","x",null]]`), "results", `{"results":[5]}`, "info"},
		"a transaction of writes":        {"register-transactions", "txn", transaction(`[["w","x",5]]`), "results", `{"results":[]}`, `[["w","x",5]]`},
		"a transaction without an array": {"register-transactions", "txn", transaction(`[["w","x",5]]`), "results", `{"results":5}`, "info"},
	} {
		var received []string
		client := described(t, c.workload, c.value, c.body, &received)
		reply, err := client.PerformByName(t.Context(), c.workload, c.f, "k", c.argument)
		got := reply.Value.String()
		if err != nil {
			got = histories.Outcome(err).String()
		}
		if got != c.want {
			t.Errorf("%s: %s (%v), want %s", name, got, err, c.want)
		}
		if sent := "/" + c.f + "/k " + c.argument.String(); !c.argument.IsNil() && !slices.Equal(received, []string{sent}) {
			t.Errorf("%s: sent %q, want %q", name, received, sent)
		}
	}
}

func TestAClientPerformsTheWorkloadsInItsFile(t *testing.T) {
	client := described(t, "set", "body", "", new([]string))
	if !client.PerformsAll("set") || client.PerformsAll("queue") {
		t.Error("the file describes a set, and no queue")
	}
	if _, err := client.PerformByName(t.Context(), "queue", "read", "k", histories.Nil); histories.Outcome(err) != histories.Fail {
		t.Errorf("an operation that the file does not describe: %v", err)
	}
}

func TestErrorsInOperationsAreReported(t *testing.T) {
	const add, read = "add: {method: POST, path: /, answers: [{means: ok}]}", "read: {method: GET, path: /, answers: [{means: ok, value: body}]}"
	for operations, want := range map[string]string{
		"{sets: {" + add + "}}":                                                           `unknown workload "sets"; did you mean "set"?`,
		"{set: {" + read + "}}":                                                           "client.operations.set: want a request for add too",
		"{set: {" + add + ", " + read + ", remove: {}}}":                                  `client.operations.set: unknown operation "remove"; there are add, read`,
		"{set: {" + add + ", read: {method: GET, path: /}}}":                              "client.operations.set.read.answers: want at least one rule",
		"{set: {" + add + ", " + strings.Replace(read, ", value: body", "", 1) + "}}":     "client.operations.set.read.answers[0].value",
		"{set: {" + strings.Replace(add, "ok", "ok, value: body", 1) + ", " + read + "}}": "client.operations.set.add.answers[0].value",
		"{list-transactions: {txn: {method: POST, path: /, body: '{{range .Value}}{{.Kind}}{{end}}', answers: [{means: unknown}]}}}": "client.operations.list-transactions.txn.body: unknown name .Kind; there are ",
	} {
		if _, err := load(t, smallest+"  operations: "+operations+"\n"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", operations, err, want)
		}
	}
	if _, err := load(t, smallest+"  operations: {set: {"+add+", "+read+"}}\n"); err != nil {
		t.Error(err)
	}
}
