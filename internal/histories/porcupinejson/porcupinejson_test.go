package porcupinejson

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/capsize-raft/capsize/histories"
)

var sample = []histories.Event{
	{F: "write", Key: "x", Value: histories.Int(1), Node: "n1"},
	{Index: 1, F: "cas", Key: "x", Value: histories.Ints(1, 2), Process: 1, Time: 1},
	{Index: 2, F: "write", Key: "x", Value: histories.Int(1), Node: "n1", Type: histories.OK, Revision: 7, Attempts: 2, Time: 2},
	{Index: 3, F: "cas", Key: "x", Value: histories.Int(9), Process: 1, Type: histories.Fail, Refused: true, Error: "holds 9", Time: time.Second},
	{Index: 4, F: "read", Key: "x", Process: 1, Final: true, Stale: true, Time: time.Second},
	{Index: 5, F: "read", Key: "x", Process: 1, Final: true, Type: histories.Info, Error: "time-out", Time: time.Minute},
}

func TestWrittenHistoriesCanBeRead(t *testing.T) {
	var text bytes.Buffer
	if err := Write(&text, sample); err != nil {
		t.Fatal(err)
	}
	got, err := Read(&text)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(sample, got, cmp.Comparer(histories.Value.Equal)); diff != "" {
		t.Error(diff)
	}
}

func TestOperationsOfPorcupineAreRead(t *testing.T) {
	const text = `[{"ClientId":0,"Input":{"f":"write","value":1},"Call":5,"Output":{"type":"ok"},"Return":9},
		{"ClientId":0,"Input":{"f":"read"},"Call":9,"Output":{"type":"ok","value":1},"Return":9}]`
	got, err := Read(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	// Both were called before the first returned; so the client counts as two processes.
	want := []histories.Event{
		{F: "write", Value: histories.Int(1)}, {Index: 1, F: "read", Process: 1},
		{Index: 2, F: "write", Type: histories.OK}, {Index: 3, F: "read", Process: 1, Value: histories.Int(1), Type: histories.OK},
	}
	if diff := cmp.Diff(want, got, cmp.Comparer(histories.Value.Equal)); diff != "" {
		t.Error(diff)
	}
}

func TestInvalidHistoriesAreErrors(t *testing.T) {
	const call = `{"ClientId":0,"Kind":false,"Value":{"f":"read"},"Id":3}`
	for text, says := range map[string]string{
		`{}`:                             "want an event with Kind",
		`[` + call:                       "no end",
		`[` + call + `,` + call + `]`:    "element 1: the Id 3 has two calls",
		`[{"ClientId":"a","Kind":true}]`: `ClientId "a"`,
		`[{"ClientId":1,"Kind":false,"Value":{"x":1},"Id":0}]`:                    `"x": "?"`,
		`[` + call + `,{"ClientId":0,"Kind":true,"Value":{"type":"yes"},"Id":3}]`: "event type",
		`[` + call + `,{"ClientId":0,"Kind":true,"Value":{"type":"ok"},"Id":4}]`:  "without a call",
		`[{"ClientId":1}]`:                                  "want an event with Kind",
		`[{"ClientId":1,"Call":2,"Return":1}]`:              "before Call 2",
		`[` + call + `,{"ClientId":1,"Call":2,"Return":3}]`: "in one array",
	} {
		if _, err := Read(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, want %q", text, err, says)
		}
	}
}

func FuzzRead(f *testing.F) {
	var text bytes.Buffer
	if err := Write(&text, sample); err != nil {
		f.Fatal(err)
	}
	f.Add(text.Bytes())
	f.Add([]byte(`[{"ClientId":0,"Input":{"f":"write","value":[1]},"Call":5,"Output":{"type":"info"},"Return":9}]`))
	f.Add([]byte(`{"Input":{"Op":1,"Key":"k","Value":"a","Version":0},"Call":5,"Output":{"Err":"ErrMaybe"},"Return":9}`))
	f.Add([]byte(`{"Input":{"Type":"txn","Txn":{"OperationsOnSuccess":[{"Type":"delete-operation"}]}},"Call":1,"Return":2}
		{"ClientId":1,"Input":{"Type":"range","Range":{"End":"z"}},"Call":1,"Output":{"Range":{"KVs":[{}]}},"Return":2}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		events, err := Read(bytes.NewReader(data))
		if err != nil {
			return
		}
		if err := histories.Validate(events); err != nil {
			t.Fatalf("what was read is no history: %v\n%s", err, data)
		}
		var again bytes.Buffer
		if err := Write(&again, events); err != nil {
			t.Fatal(err)
		}
		got, err := Read(&again)
		if err != nil || len(histories.Operations(got)) != len(histories.Operations(events)) {
			t.Fatalf("what was read cannot be written and read again: %v\n%s", err, data)
		}
	})
}

func TestOperationsOfOtherTestsAreRead(t *testing.T) {
	for text, want := range map[string]string{
		`[{"ClientId":0,"Input":{"Op":1,"Key":"x","Value":"a"},"Call":1,"Output":{"Value":""},"Return":2},
		  {"ClientId":0,"Input":{"Op":0,"Key":"x","Value":""},"Call":3,"Output":{"Value":"a"},"Return":4}]`: `write x "a", ok write x "a", read x null, ok read x "a"`,
		`{"ClientId":0,"Input":{"type":"cas","k":"x","old":1,"new":2},"Call":1,"Output":{"ok":false},"Return":2}
		 {"ClientId":0,"Input":{"type":"Get","k":"x"},"Call":3,"Output":7,"Return":4}
		 {"ClientId":0,"Input":{"type":"PUT","k":"x","v":3},"Call":5,"Output":{"err":"timeout"},"Return":6}`: `cas x [1,2], fail cas x [1,2], read x null, ok read x 7, write x 3, info write x 3`,
		`{"ClientId":1,"Input":{"Type":"txn","Range":null,"Txn":{"OperationsOnSuccess":[{"Type":"put-operation","Put":{"Key":"a","Value":{"Value":"5"}}},{"Type":"put-operation","Put":{"Key":"b","Value":{"Value":"5"},"LeaseID":3}}]}},"Call":1,"Output":{"Txn":{"Results":[{},{}]},"Revision":8},"Return":2}
		 {"ClientId":2,"Input":{"Type":"range","Range":{"Start":"a"},"Txn":null},"Call":3,"Output":{"Range":{"KVs":[{"Key":"a","Value":{"Value":"5"},"ModRevision":8}]}},"Return":4}`: `etcd-txn  [["put","a","5"],["put","b","5",3]], ok etcd-txn  [["revision","",8]], etcd-range  [["get","a",null]], ok etcd-range  [["entry","a",["5",8,0]],["count","",null]]`,
	} {
		events, err := Read(strings.NewReader(text))
		var got []string
		for _, e := range events {
			line := strings.TrimPrefix(fmt.Sprintf("%s %s %s %s", e.Type, e.F, e.Key, e.Value), "invoke ")
			if e.Revision > 0 {
				line += fmt.Sprintf(" @%d", e.Revision)
			}
			got = append(got, line)
		}
		if err != nil || strings.Join(got, ", ") != want {
			t.Errorf("%v\n%s, want\n%s", err, strings.Join(got, ", "), want)
		}
	}
	if _, err := Read(strings.NewReader(`{"ClientId":1,"Input":{"Range":null,"Txn":null},"Call":1,"Output":{},"Return":2}`)); err == nil || !strings.Contains(err.Error(), "directory") {
		t.Error(err)
	}
}
