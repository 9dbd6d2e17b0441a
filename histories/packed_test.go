package histories

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func packed(t *testing.T, events []Event) *bytes.Buffer {
	t.Helper()
	var b bytes.Buffer
	p, err := NewPacker(&b)
	for i := 0; i < len(events) && err == nil; i++ {
		err = p.Write(&events[i])
	}
	if err != nil || p.Flush() != nil {
		t.Fatal(err)
	}
	return &b
}

// There are more keys than places in the table of names, and the events fill several blocks.
func TestPackedEventsAreReadAsTheyWere(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	values := []Value{
		Nil, Int(math.MinInt64), Int(Word("a")), Ints(), Ints(-1, math.MaxInt64),
		Micros(Micro{F: "r", Key: "k", Value: Ints(1), Revision: 3}, Micro{F: "w"}),
	}
	events := make([]Event, 6000)
	for i := range events {
		events[i] = Event{
			Index: i, Time: time.Duration(i * i), Process: random.IntN(1 << 31), Type: Type(random.IntN(4)), F: "f",
			Key: fmt.Sprint(random.IntN(1e6)), Node: "n1"[:random.IntN(3)], Value: values[random.IntN(len(values))],
			Stale: i%2 == 0, Final: i%3 == 0, Refused: i%5 == 0, Revision: int64(i % 7), Error: "ab"[:i%3], Attempts: i % 4,
		}
		if i%100 == 0 {
			events[i] = Event{Index: i, Time: events[i].Time, Process: Observer, Type: Info, F: "status", Status: &Status{Term: 2}}
		}
	}
	h, err := Read(packed(t, events))
	if err != nil || len(h.Events) != len(events) {
		t.Fatalf("%v: %d events", err, len(h.Events))
	}
	for i := range events {
		if !bytes.Equal(events[i].AppendJSON(nil), h.Events[i].AppendJSON(nil)) {
			t.Fatal(cmp.Diff(events[i], h.Events[i], cmp.Comparer(Value.Equal)))
		}
	}
}

func TestOnlyAWholePackedHistoryOfThisProcessIsRead(t *testing.T) {
	text := packed(t, []Event{{F: "read"}}).String()
	for name, other := range map[string]string{
		"cut": text[:len(text)-1], "of another process": strings.Replace(text, packedHeader(), "packed history X", 1),
	} {
		if _, err := Read(strings.NewReader(other)); err == nil {
			t.Errorf("%s: it was read", name)
		}
	}
}
