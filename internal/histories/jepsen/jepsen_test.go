package jepsen

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/capsize-raft/capsize/histories"
)

func TestAHistoryOfJepsenIsRead(t *testing.T) {
	const text = `[{:type :invoke, :f :read, :value [:x nil], :process 0, :time 5, :index 0}
 {:type :info, :f :start-partition, :value "n1", :process :nemesis, :time 6}
 {:type :invoke, :f :cas, :value [:x [1 2]], :process 1, :time 7, :index 1}
 {:type :ok, :f :read, :value [:x 3], :process 0, :time 8}
 {:type :fail, :f :cas, :value [:x [1 2]], :process 1, :time 9, :error :did-not-match}]`
	want := []histories.Event{
		{Process: 0, Type: histories.Invoke, F: "read", Key: "x", Time: 5},
		{Index: 1, Process: histories.Nemesis, Type: histories.Info, F: "start-partition", Time: 6},
		{Index: 2, Process: 1, Type: histories.Invoke, F: "cas", Key: "x", Value: histories.Ints(1, 2), Time: 7},
		{Index: 3, Process: 0, Type: histories.OK, F: "read", Key: "x", Value: histories.Int(3), Time: 8},
		{Index: 4, Process: 1, Type: histories.Fail, F: "cas", Key: "x", Value: histories.Ints(1, 2), Time: 9, Error: "did-not-match"},
	}
	for name, text := range map[string]string{"one vector": text, "one after the other": strings.Trim(text, "[]")} {
		got, err := Read(strings.NewReader(text))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if diff := cmp.Diff(want, got, cmp.Comparer(histories.Value.Equal)); diff != "" {
			t.Errorf("%s: (-want +got)\n%s", name, diff)
		}
	}
}

func TestFinalReadsAreMarkedAsInJepsen(t *testing.T) {
	const text = "{:type :invoke, :f :read, :process 0} {:type :ok, :f :read, :process 0} {:type :invoke, :f :read, :process 0, :final? true}"
	if events, err := Read(strings.NewReader(text)); err != nil || events[0].Final || !events[2].Final {
		t.Errorf("%v: %+v", err, events)
	}
}

func TestKeysAreRecognisedWithoutReads(t *testing.T) {
	for text, key := range map[string]string{
		"{:type :invoke, :f :write, :value [7 1], :process 0}":      "7",
		"{:type :invoke, :f :cas, :value [7 [1 2]], :process 0}":    "7",
		"{:type :invoke, :f :cas, :value [1 2], :process 0}":        "",
		"{:type :invoke, :f :write, :value 1, :process 0}":          "",
		"{:type :invoke, :f :transfer, :value [1 2], :process 0}":   "",
		"{:type :invoke, :f :enqueue, :value [:q 1], :process 0}":   "q",
		"{:type :invoke, :f :dequeue, :value [:q nil], :process 0}": "q",
	} {
		if events, err := Read(strings.NewReader(text)); err != nil || events[0].Key != key {
			t.Errorf("%s: %v: %+v, want key %q", text, err, events, key)
		}
	}
}

func TestBanksAreRead(t *testing.T) {
	const invoke = "{:type :invoke, :f :read, :process 0} {:type :ok, :f :read, :process 0, :value "
	for text, want := range map[string]histories.Value{
		"{0 10, 2 nil, 1 -90}": histories.Ints(10, -90, histories.Word("nil")),
		"{}":                   histories.Ints(),
		`{"bo" 5, "al" 6}`:     histories.Ints(5, 6),
	} {
		events, err := Read(strings.NewReader(invoke + text + "}"))
		if err != nil || !events[1].Value.Equal(want) {
			t.Errorf("%s: %v: %+v, want %s", text, err, events, want)
		}
	}
	const transfer = "{:type :invoke, :f :transfer, :process 0, :value "
	if events, err := Read(strings.NewReader(transfer + "{:from 1, :to 0, :amount 5}}")); err != nil || !events[0].Value.Equal(histories.Ints(1, 0, 5)) {
		t.Errorf("%v: %+v", err, events)
	}
	for _, text := range []string{transfer + "{:from 1, :to -1, :amount 5}}", transfer + "{:from 1, :to 2}}", invoke + "{99999999999 1}}"} {
		if _, err := Read(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), "accounts from 0 to 999") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// TestAHistoryIsReadAsWhatItMeans has the ways in which tests write down the same thing. An event is written as process,
// type, function, key, value and revision.
func TestAHistoryIsReadAsWhatItMeans(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"strings and keywords": {
			`{:type :invoke, :f :write, :value "a", :process 0} {:type :ok, :f :write, :value :b, :process 0}`,
			`0 invoke write "a"; 0 ok write ":b"`,
		},
		"a read with its value": {
			"{:type :invoke, :f :read, :value 7, :process 0} {:type :ok, :f :read, :value 7, :process 0}",
			"0 invoke read null; 0 ok read 7",
		},
		"a reason as the value": {
			"{:type :invoke, :f :write, :value 1, :process 0} {:type :fail, :f :write, :value [:full 3], :process 0}",
			"0 invoke write 1; 0 fail write 1 ([:full 3])",
		},
		"transactions without a function": {
			"{:type :invoke, :value [[:append :q 8]], :process 0} {:type :ok, :value [[:append :q 8]], :process 0}",
			`0 invoke txn [["append","q",8]]; 0 ok txn [["append","q",8]]`,
		},
		"transactions by other names, with keys of their own": {
			"{:type :invoke, :f :update, :value [5 [[:write :a 1] [:read :b nil]]], :process 0}",
			`0 invoke txn [["w","5/a",1],["r","5/b",null]]`,
		},
		"versions": {
			"{:type :invoke, :f :write, :value [0 [nil 4]], :process 0} {:type :ok, :f :write, :value [0 [1 4]], :process 0} {:type :invoke, :f :read, :value [0 [nil nil]], :process 0} {:type :ok, :f :read, :value [0 [1 4]], :process 0}",
			"0 invoke write 0 4; 0 ok write 0 4 @1; 0 invoke read 0 null; 0 ok read 0 4 @1",
		},
		"nil is written": {
			"{:type :invoke, :f :cas, :value [nil 4], :process 0} {:type :ok, :f :cas, :value [nil 4], :process 0}",
			`1073741823 invoke write "nil"; 1073741823 ok write "nil"; 0 invoke cas ["nil",4]; 0 ok cas ["nil",4]`,
		},
		"jepsen.tests.causal": {
			"{:type :invoke, :f :read-init, :value [1 nil], :process 0} {:type :ok, :f :read-init, :value [1 0], :process 0}",
			"1073741823 invoke write 1 0; 1073741823 ok write 1 0; 0 invoke read 1 null; 0 ok read 1 0",
		},
		"jepsen.tests.adya": {
			"{:type :invoke, :f :insert, :value [1 [nil 7]], :process 0}",
			`1073741823 invoke write 1 "nil"; 1073741823 ok write 1 "nil"; 0 invoke cas 1 ["nil",7]`,
		},
		"a lock with fencing tokens": {
			"{:type :invoke, :f :acquire, :value [1 nil], :process 0} {:type :ok, :f :acquire, :value [1 {:fence 5}], :process 0}",
			"0 invoke acquire 1 null; 0 ok acquire 1 null @5",
		},
		"jepsen.tests.kafka": {
			"{:type :invoke, :f :send, :value [[:send 3 21] [:poll]], :process 0} {:type :ok, :f :send, :value [[:send 3 [0 21]] [:poll {3 [[0 21] [1 22]]}]], :process 0} {:type :invoke, :f :assign, :value [3], :process 0}",
			`0 invoke txn [["send","3",21],["poll","",null]]; 0 ok txn [["send","3",[0,21]],["poll","3",[0,21]],["poll","3",[1,22]]]; 0 invoke assign [["assign","3",null]]`,
		},
		"a send without its offset": {
			"{:type :invoke, :f :send, :value [[:send 3 21]], :process 0} {:type :ok, :f :send, :value [[:send 3 [nil 21]]], :process 0}",
			`0 invoke txn [["send","3",21]]; 0 ok txn [["send","3",21]]`,
		},
		"a result without its key": {
			"{:type :invoke, :f :read, :value [7 nil], :process 0} {:type :ok, :f :read, :value [1 2 3], :process 0}",
			"0 invoke read 7 null; 0 ok read 7 [1,2,3]",
		},
		"a key-value store": {
			`{:type :invoke, :f :put, :value [:a 1], :process 0} {:type :ok, :f :put, :value [:a 1], :process 0} {:type :invoke, :f :get, :value [:a nil], :process 0}`,
			"0 invoke write a 1; 0 ok write a 1; 0 invoke read a null",
		},
		"keys beside the values": {
			`{:type :invoke, :f :put, :key "k", :value 1, :process 0} {:type :ok, :f :put, :key "k", :value 1, :process 0} {:type :invoke, :f :get, :key "k", :value nil, :process 0}`,
			"0 invoke write k 1; 0 ok write k 1; 0 invoke read k null",
		},
		"other spellings": {
			`{:type "INVOKE", :f :write, :value 1, :process "7"} {:type " ok", :f :write, :value 1, :process 7}`,
			"7 invoke write 1; 7 ok write 1",
		},
		"no processes": {
			"{:type :invoke, :f :read} {:type :invoke, :f :write, :value 1} {:type :ok, :f :read, :value nil}",
			"1073741824 invoke read null; 1073741825 invoke write 1; 1073741824 ok read null",
		},
		"a process that continues after an unknown outcome": {
			"{:type :invoke, :f :write, :value 1, :process 0} {:type :info, :f :write, :value :timeout, :process 0} {:type :invoke, :f :write, :value 2, :process 0}",
			"0 invoke write 1; 0 info write 1 (timeout); 1073741824 invoke write 2",
		},
	} {
		events, err := Read(strings.NewReader(c.text))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		var got []string
		for _, e := range events {
			text := fmt.Sprintf("%d %s %s %s %s", e.Process, e.Type, e.F, e.Key, e.Value)
			if e.Revision > 0 {
				text += fmt.Sprintf(" @%d", e.Revision)
			}
			if e.Error != "" {
				text += " (" + e.Error + ")"
			}
			got = append(got, strings.ReplaceAll(text, "  ", " "))
		}
		if text := strings.Join(got, "; "); text != c.want || histories.Validate(events) != nil {
			t.Errorf("%s: %v\n%s, want\n%s", name, histories.Validate(events), text, c.want)
		}
	}
}

func TestOperationsInJSONAreRead(t *testing.T) {
	const text = `[{"type":"invoke","f":"read","value":null,"process":0,"time":5},
 {"type":"ok","f":"read","value":{"0":10,"1":-5},"process":0.0,"time":6,"error":"a \/ b"}]`
	for name, text := range map[string]string{"an array": text, "lines": strings.ReplaceAll(strings.Trim(text, "[]"), "},", "}")} {
		events, err := ReadJSON(strings.NewReader(text))
		if err != nil || len(events) != 2 || !events[1].Value.Equal(histories.Ints(10, -5)) || events[1].Error != "a / b" || events[1].Time != 6 {
			t.Errorf("%s: %v: %+v", name, err, events)
		}
	}
	if _, err := ReadJSON(strings.NewReader(text[:120])); err == nil || !strings.Contains(err.Error(), "line 2") {
		t.Error(err)
	}
}

func TestADrainIsReadAsDequeues(t *testing.T) {
	const put = "{:type :invoke, :f :enqueue, :value 1, :process 1} {:type :ok, :f :enqueue, :value 1, :process 1}"
	drain := func(process, kind, value string) string {
		return "{:type :" + kind + ", :f :drain, :value " + value + ", :process " + process + "}"
	}
	for name, c := range map[string]struct{ text, want string }{
		"alone":   {drain("0", "invoke", "nil") + drain("0", "ok", "[1 2]"), "0 invoke null, 0 ok 1, 0 invoke null, 0 ok 2, 0 invoke null, 0 ok null"},
		"refused": {drain("0", "invoke", "nil") + drain("0", "fail", "nil"), ""},
		"crashed": {put + drain("0", "invoke", "nil") + drain("0", "info", "nil"), "2 invoke null"},
		"two, one of which takes all": {
			drain("0", "invoke", "nil") + drain("1", "invoke", "nil") + drain("0", "ok", "[]") + drain("1", "ok", "[1]"),
			"0 invoke null, 1 invoke null, 1 ok 1, 1 invoke null, 0 ok null, 1 ok null",
		},
		"while others come and go": {
			drain("0", "invoke", "nil") + put + strings.ReplaceAll(put, ":value 1", ":value 2") + drain("0", "ok", "[1 2]"),
			"2 invoke null, 3 invoke null, 0 invoke null, 2 ok 1, 3 ok 2, 0 ok null",
		},
	} {
		events, err := Read(strings.NewReader(c.text))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var got []string
		for _, e := range events {
			if e.F == "dequeue" {
				got = append(got, fmt.Sprintf("%d %s %s", e.Process, e.Type, e.Value))
			}
		}
		if err := histories.Validate(events); err != nil || strings.Join(got, ", ") != c.want {
			t.Errorf("%s: %v: %s, want %s", name, err, strings.Join(got, ", "), c.want)
		}
	}
}

func TestWrittenHistoriesCanBeRead(t *testing.T) {
	micros := histories.Micros(histories.Micro{F: "append", Key: "x", Value: histories.Int(4)}, histories.Micro{F: "r", Key: "y", Value: histories.Ints(1, 2), Revision: 9}, histories.Micro{F: "r", Key: "z"})
	for name, events := range map[string][]histories.Event{
		"without keys": {
			{F: "add", Value: histories.Int(1), Node: "n1"},
			{Index: 1, F: "add", Value: histories.Int(1), Node: "n1", Type: histories.OK, Revision: 5, Time: time.Second},
			{Index: 2, F: "read", Final: true, Time: time.Second},
			{Index: 3, F: "read", Final: true, Value: histories.Ints(1), Type: histories.OK, Time: 2 * time.Second},
		},
		"with keys": {
			{F: "cas", Key: "a b", Value: histories.Ints(1, 2), Process: 7, Stale: true},
			{Index: 1, F: "cas", Key: "a b", Value: histories.Nil, Process: 7, Type: histories.Fail, Refused: true, Error: `it "holds" nothing`},
			{Index: 2, F: "read", Key: "c", Process: 8},
			{Index: 3, F: "read", Key: "c", Process: 8, Type: histories.Info, Error: "time-out"},
		},
		"a bank": {
			{F: "transfer", Value: histories.Ints(0, 1, 5)},
			{Index: 1, F: "transfer", Value: histories.Ints(0, 1, 5), Type: histories.OK},
			{Index: 2, F: "read"},
			{Index: 3, F: "read", Value: histories.Ints(5, histories.Word("none")), Type: histories.OK},
		},
		"assigned logs": {{F: "assign", Value: histories.Micros(histories.Micro{F: "assign", Key: "1", Value: histories.Int(4)})}},
		"transactions":  {{F: "txn", Value: micros}, {Index: 1, F: "txn", Value: micros, Type: histories.OK}},
	} {
		var text bytes.Buffer
		if err := Write(&text, events); err != nil {
			t.Fatal(err)
		}
		got, err := Read(&text)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if diff := cmp.Diff(events, got, cmp.Comparer(histories.Value.Equal)); diff != "" {
			t.Errorf("%s: (-want +got)\n%s", name, diff)
		}
	}
}

func TestInvalidHistoriesAreErrorsWithALine(t *testing.T) {
	const good = "{:type :invoke, :f :read, :value nil, :process 0}\n"
	for text, says := range map[string]string{
		good + "7": "line 2: integer where an operation should be",
		good + "{:type :began, :f :read, :process 0}":              "line 2: :type :began: want :invoke",
		good + "{:type :ok, :f :read, :process -4}":                "line 2: :process -4",
		good + "{:f :read, :process 0}":                            "line 2: {:f :read, :process 0} has no :type",
		good + "{:type :ok, :f :txn, :process 0, :value [[:r 1]]}": "want what the invocation has",
		good + "{:type :ok, :f :read, :process 1, :value 1}":       "line 2: process 1 completes :read, but has not invoked it; add the line",
		good + good:                             "line 2: process 0 invokes :read, but its last operation",
		"{:type :invoke, :process 0, :value 7}": ":f is missing",
		"{:type :invoke, :f :txn, :value [[:r 1 nil] [:r]], :process 0}":                                                                                                "[:r]: want [f key value]",
		"{:type :invoke, :f :read, :value [1 nil], :process 0}\n{:type :invoke, :f :read, :value [2 nil], :process 1}\n{:type :invoke, :f :read, :value 3, :process 2}": "line 3: :value 3: want [key value]",
		"[" + good: "",
	} {
		if _, err := Read(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v, want %q", text, err, says)
		}
	}
}

func TestANameThatIsNoKeywordIsWrittenAsAString(t *testing.T) {
	for name, want := range map[string]string{
		"start-partition": `:f :start-partition`,
		"":                `:f ""`,
		"kill all}":       `:f "kill all}"`,
		":kill":           `:f ":kill"`,
	} {
		var text bytes.Buffer
		err := Write(&text, []histories.Event{{Process: histories.Nemesis, Type: histories.Info, F: name}})
		if err != nil || !strings.Contains(text.String(), want) {
			t.Errorf("%q is written as %s, %v; want %s", name, &text, err, want)
		}
		if events, err := Read(&text); err != nil || len(events) != 1 || events[0].F != name {
			t.Errorf("%q is read again as %+v, %v", name, events, err)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add([]byte(`{:type :invoke, :process :nemesis}`))
	f.Add([]byte(`[{:type :invoke, :f :read, :value [:x nil], :process 0}]`))
	f.Add([]byte(`{:type :invoke, :f :txn, :value [[:append 1 2] [:r 1 nil]], :process 0} {:type :ok, :f :txn, :value [[:append 1 2] [:r 1 [2]]], :process 0}`))
	f.Add([]byte(`{:type :invoke, :f :enqueue, :value 1, :process 1} {:type :invoke, :f :drain, :process 0} {:type :invoke, :f :drain, :process 2} {:type :ok, :f :drain, :value [1 2], :process 0}`))
	f.Add([]byte(`{:type :invoke, :f :transfer, :value {:from 0, :to 1, :amount 5}, :process 0} {:type :invoke, :f :read, :process 1} {:type :ok, :f :read, :value {0 1, 1 5}, :process 1}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		events, err := Read(bytes.NewReader(data))
		if err != nil {
			return
		}
		if err := histories.Validate(events); err != nil {
			t.Fatalf("what was read is no history: %v\n%s", err, data)
		}
		var text bytes.Buffer
		if err := Write(&text, events); err != nil {
			t.Fatal(err)
		}
		if _, err := Read(&text); err != nil {
			t.Fatalf("what was read cannot be written and read again: %v\n%s", err, data)
		}
	})
}

func TestTheHistoriesOfTwoTestsAreNotJoined(t *testing.T) {
	const test = "Running test:\n0 :invoke :read nil\n"
	if events, err := ReadLog(strings.NewReader(test + "Running test:\n")); err != nil || len(events) != 1 {
		t.Errorf("one test: %v, %v", events, err)
	}
	if _, err := ReadLog(strings.NewReader(test + test)); err == nil || !strings.Contains(err.Error(), "line 4 belongs to a second test") {
		t.Errorf("two tests: %v", err)
	}
}

func FuzzReadLog(f *testing.F) {
	f.Add([]byte("jepsen.util 0 :invoke :read nil\nRun complete, writing\n0 :ok :read 1\nRunning test:\n"))
	f.Add([]byte("INFO  jepsen.util - 4\t:invoke\t:cas\t[1 2]\n4\t:fail\t:cas\t[1 2]\tno (such] key\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if events, err := ReadLog(bytes.NewReader(data)); err == nil && histories.Validate(events) != nil {
			t.Fatalf("what was read is no history: %v\n%s", histories.Validate(events), data)
		}
	})
}

// ReadJSON reads a history whose operations are JSON objects, in an array or one after the other.
func ReadJSON(r io.Reader) ([]histories.Event, error) { return Reader{Syntax: JSON}.all(r) }
