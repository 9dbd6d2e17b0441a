package bridge

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestEachMessageArrivesOnceAndInOrderThoughBatchesAreLostAndRepeated(t *testing.T) {
	const count = 500
	random := rand.New(rand.NewPCG(1, 2))
	sides, next := [2]*Stream{{life: "a"}, {life: "a"}}, [2]int{}
	underway := [2][]Batch{} // to each side
	for sent := 0; next[0] < count || next[1] < count; {
		if sent < count {
			for _, s := range sides {
				s.Send(fmt.Append(nil, sent))
			}
			sent++
		}
		to := random.IntN(2)
		underway[to] = append(underway[to], sides[1-to].Batch())
		late := underway[to][max(0, len(underway[to])-1-random.IntN(5))]
		if random.IntN(3) == 0 {
			continue // lost
		}
		for _, message := range sides[to].Receive(late) {
			if string(message) != fmt.Sprint(next[to]) {
				t.Fatalf("%s instead of %d", message, next[to])
			}
			next[to]++
		}
	}
}

func TestAnAnswerDoesNotReachTheNextLifeOfANode(t *testing.T) {
	node, checker := Stream{life: "a"}, Stream{}
	node.Send([]byte(`1`))
	checker.Restart(node.Batch().Life)
	if got := checker.Receive(node.Batch()); len(got) != 1 {
		t.Fatalf("%s", got)
	}
	checker.Send([]byte(`2`))
	node = Stream{life: "b"}
	if got := node.Receive(checker.Batch()); len(got) > 0 {
		t.Errorf("%s", got)
	}
	node.Send([]byte(`3`))
	checker.Restart("b")
	if got := checker.Receive(node.Batch()); len(got) != 1 || len(checker.messages) > 0 {
		t.Errorf("%s, %s", got, checker.messages)
	}
}

func TestAStreamIsBounded(t *testing.T) {
	var s Stream
	for range maxQueued + 5 {
		s.Send(json.RawMessage(`1`))
	}
	if len(s.messages) != maxQueued {
		t.Errorf("%d messages", len(s.messages))
	}
	s.Receive(Batch{Received: maxQueued})
	if len(s.messages) != 0 || s.bytes != 0 {
		t.Errorf("%d messages of %d bytes", len(s.messages), s.bytes)
	}
}
