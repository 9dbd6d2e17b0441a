package bridge

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// ask sends a request to a service and returns the body of the answer without in_reply_to.
func ask(t *testing.T, s *Services, client, service, body string) string {
	t.Helper()
	line := fmt.Sprintf(`{"id":1,"src":%q,"dest":%q,"body":{"msg_id":9,%s}}`, client, service, body)
	var answer struct {
		Src, Dest string
		Body      map[string]any
	}
	data := s.Handle([]byte(line))
	if err := json.Unmarshal(data, &answer); err != nil || answer.Src != service || answer.Dest != client || answer.Body["in_reply_to"] != 9.0 {
		t.Fatalf("%s: %s, %v", line, data, err)
	}
	delete(answer.Body, "in_reply_to")
	delete(answer.Body, "text")
	text, _ := json.Marshal(answer.Body)
	return string(text)
}

func TestLinKVIsAKeyValueStore(t *testing.T) {
	s := NewServices(1)
	for _, c := range [][2]string{
		{`"type":"read","key":"a"`, `{"code":20,"type":"error"}`},
		{`"type":"cas","key":"a","from":1,"to":2`, `{"code":20,"type":"error"}`},
		{`"type":"cas","key":"a","from":1,"to":2,"create_if_not_exists":true`, `{"type":"cas_ok"}`},
		{`"type":"read","key":"a"`, `{"type":"read_ok","value":2}`},
		{`"type":"cas","key":"a","from":1,"to":3,"create_if_not_exists":true`, `{"code":22,"type":"error"}`},
		{`"type":"write","key":"a","value":{"x":[1,2],"y":null}`, `{"type":"write_ok"}`},
		{`"type":"cas","key":"a","from":{"y":null, "x":[1, 2]},"to":null`, `{"type":"cas_ok"}`},
		{`"type":"read","key":"a"`, `{"type":"read_ok","value":null}`},
		{`"type":"read","key":7`, `{"code":20,"type":"error"}`},
		{`"type":"read"`, `{"code":20,"type":"error"}`},
		{`"type":"write","key":1`, `{"type":"write_ok"}`},
		{`"type":"cas","key":1,"from":null,"to":4`, `{"type":"cas_ok"}`},
		{`"type":"cas","key":"new","to":5,"create_if_not_exists":true`, `{"type":"cas_ok"}`},
		{`"type":"cas","key":"new","to":6,"create_if_not_exists":true`, `{"code":22,"type":"error"}`},
		{`"type":5`, `{"code":12,"type":"error"}`},
		{`"type":"delete","key":1`, `{"code":10,"type":"error"}`},
	} {
		if got := ask(t, s, "n0", "lin-kv", c[0]); got != c[1] {
			t.Errorf("%s: %s, want %s", c[0], got, c[1])
		}
	}
	if answer := s.Handle([]byte(`{"src":"n0","dest":"lin-kv","body":{"type":"read","key":1}}`)); answer != nil {
		t.Errorf("a message without msg_id got the answer %s", answer)
	}
}

func TestARequestWithoutAnIDIsExecuted(t *testing.T) {
	for _, service := range []string{"lin-kv", "seq-kv"} {
		s := NewServices(1)
		s.Handle([]byte(`{"src":"n0","dest":"` + service + `","body":{"type":"write","key":1,"value":8}}`))
		if got := ask(t, s, "n0", service, `"type":"read","key":1`); got != `{"type":"read_ok","value":8}` {
			t.Errorf("%s: %s", service, got)
		}
	}
}

func TestLinTSOCountsFromZero(t *testing.T) {
	s := NewServices(1)
	for i := range 3 {
		if got, want := ask(t, s, "n0", "lin-tso", `"type":"ts"`), fmt.Sprintf(`{"ts":%d,"type":"ts_ok"}`, i); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	if got := ask(t, s, "n0", "lin-tso", `"type":"read","key":1`); !strings.Contains(got, "10") {
		t.Error(got)
	}
}

// read returns the value of key 1, or -1 if there is none.
func read(t *testing.T, s *Services, client, service string) int {
	t.Helper()
	value := -1
	_, _ = fmt.Sscanf(ask(t, s, client, service, `"type":"read","key":1`), `{"type":"read_ok","value":%d}`, &value)
	return value
}

func TestSeqKVReturnsStaleStatesInOrder(t *testing.T) {
	s, stale, last := NewServices(1), 0, -1
	for i := range 1000 {
		ask(t, s, "n0", "seq-kv", fmt.Sprintf(`"type":"write","key":1,"value":%d`, i))
		if got := read(t, s, "n0", "seq-kv"); got != i {
			t.Fatalf("n0 reads %d after its write of %d", got, i)
		}
		got := read(t, s, "n1", "seq-kv")
		if got < last || got <= i-staleStates {
			t.Fatalf("n1 reads %d after %d, when %d is the latest", got, last, i)
		}
		if last = got; got < i {
			stale++
		}
	}
	if stale == 0 {
		t.Error("no read was stale")
	}
	if kept := len(s.ordered.keys["1"]); kept > staleStates+1 {
		t.Errorf("%d versions are kept", kept)
	}
	for attempts := 0; read(t, s, "n1", "seq-kv") != 999; attempts++ {
		if attempts > 1000 {
			t.Fatal("n1 never reads the latest value")
		}
	}
}

func TestACompareAndSwapOfSeqKVUsesTheLatestState(t *testing.T) {
	s := NewServices(1)
	ask(t, s, "n0", "seq-kv", `"type":"write","key":1,"value":0`)
	for i, added := 0, 0; added < 300; i++ {
		client := fmt.Sprintf("n%d", i%3)
		value := max(read(t, s, client, "seq-kv"), 0)
		if strings.Contains(ask(t, s, client, "seq-kv", fmt.Sprintf(`"type":"cas","key":1,"from":%d,"to":%d`, value, value+1)), "cas_ok") {
			if added++; value+1 != added {
				t.Fatalf("increment %d wrote %d", added, value+1)
			}
		}
	}
}

func TestLWWKVConverges(t *testing.T) {
	s, stale := NewServices(1), 0
	for i := range 100 {
		ask(t, s, "n0", "lww-kv", fmt.Sprintf(`"type":"write","key":1,"value":%d`, i))
		if read(t, s, "n0", "lww-kv") != i {
			stale++
		}
	}
	if stale == 0 {
		t.Error("no read was stale")
	}
	for range 1000 { // each read merges two replicas
		read(t, s, "n0", "lww-kv")
	}
	final := read(t, s, "n0", "lww-kv")
	for range 50 {
		if got := read(t, s, "n1", "lww-kv"); got != final {
			t.Fatalf("%d after %d", got, final)
		}
	}
}

func FuzzRequests(f *testing.F) {
	f.Add([]byte(`{"src":"n0","dest":"seq-kv","body":{"type":"cas","msg_id":1,"key":1,"from":1,"to":2,"create_if_not_exists":true}}`))
	f.Add([]byte(`{"src":"n0","dest":"lww-kv","body":{"type":"write","msg_id":1,"key":null,"value":"<"}}`))
	f.Fuzz(func(t *testing.T, line []byte) {
		if answer := NewServices(1).Handle(line); answer != nil && !json.Valid(answer) {
			t.Errorf("%s", answer)
		}
	})
}
