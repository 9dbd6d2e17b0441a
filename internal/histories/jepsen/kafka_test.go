package jepsen

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
)

func TestWhatAFailedPollHasSeenIsReadAndWritten(t *testing.T) {
	const seen = `:value [[:poll {"a" [[3 7]]}]]`
	events, err := Read(strings.NewReader("{:type :invoke, :process 0, :value [[:poll]]} {:type :fail, :process 0, " + seen + "}"))
	var text bytes.Buffer
	if err == nil {
		err = Write(&text, events)
	}
	if err != nil || !strings.Contains(text.String(), seen) {
		t.Errorf("%s, %v", &text, err)
	}
}

func TestLogsAreWrittenAsJepsenDoes(t *testing.T) {
	micro := func(f, key string, value histories.Value) histories.Micro {
		return histories.Micro{F: f, Key: key, Value: value}
	}
	at := func(offset, message int64) histories.Value { return histories.Ints(offset, message) }
	var events []histories.Event
	add := func(kind histories.Type, f string, micros ...histories.Micro) {
		events = append(events, histories.Event{Index: len(events), Type: kind, F: f, Value: histories.Micros(micros...)})
	}
	add(histories.Invoke, "assign", micro("assign", "a", histories.Nil), micro("assign", "b", histories.Nil))
	add(histories.OK, "assign", micro("assign", "a", histories.Int(4)), micro("assign", "b", histories.Nil))
	add(histories.Invoke, "send", micro("send", "a", histories.Int(7)))
	add(histories.OK, "send", micro("send", "a", at(3, 7)))
	add(histories.Invoke, "poll", micro("poll", "a", histories.Int(3)), micro("poll", "b", histories.Int(0)))
	add(histories.OK, "poll", micro("poll", "a", at(3, 7)), micro("poll", "a", at(5, 8)), micro("poll", "b", at(0, 9)),
		micro("poll", "a", histories.Nil))
	add(histories.Invoke, "poll", micro("poll", "a", histories.Int(6)))
	add(histories.OK, "poll")
	add(histories.Invoke, "poll", micro("poll", "a", histories.Int(6)))
	add(histories.Info, "poll", micro("poll", "a", histories.Int(6)))

	var text bytes.Buffer
	if err := Write(&text, events); err != nil {
		t.Fatal(err)
	}
	var values []string
	for line := range strings.Lines(text.String()) {
		_, value, _ := strings.Cut(line, ":value ")
		values = append(values, strings.TrimRight(value, "}\n"))
	}
	want := []string{
		`["a" "b"]`, `["a" "b"]`, `[[:send "a" 7]]`, `[[:send "a" [3 7]]]`, `[[:poll]]`,
		`[[:poll {"a" [[3 7] [5 8]], "b" [[0 9]]}] [:poll {"a" []}]]`, `[[:poll]]`, `[[:poll {}]]`, `[[:poll]]`, `[[:poll]]`,
	}
	if !slices.Equal(values, want) {
		t.Errorf("%s\nwant\n%s", strings.Join(values, "\n"), strings.Join(want, "\n"))
	}
	read, err := Read(&text)
	if err != nil || len(read) != len(events) {
		t.Fatalf("%v: %d events", err, len(read))
	}
	for _, i := range []int{2, 3, 4, 5, 6} {
		if before, _ := events[i].Value.Micros(); true {
			if after, _ := read[i].Value.Micros(); !reflect.DeepEqual(before, after) {
				t.Errorf("event %d was %v, and is read as %v", i, before, after)
			}
		}
	}
}
