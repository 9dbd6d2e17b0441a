package reference

import "time"

// timeline has the future events, in order of time; events of the same time in the order in which they were
// pushed. It is a heap with four children a node, which needs fewer levels than a binary one.
type timeline struct {
	heap   []event
	pushed uint64
}

type event struct {
	at     time.Duration
	number uint64
	do     func()
}

func (e *event) before(f *event) bool { return e.at < f.at || e.at == f.at && e.number < f.number }

func (t *timeline) push(at time.Duration, do func()) {
	t.pushed++
	e := event{at, t.pushed, do}
	t.heap = append(t.heap, e)
	i := len(t.heap) - 1
	for i > 0 {
		parent := (i - 1) / 4
		if !e.before(&t.heap[parent]) {
			break
		}
		t.heap[i] = t.heap[parent]
		i = parent
	}
	t.heap[i] = e
}

// pop removes the next event up to a time. any is false if there is none.
func (t *timeline) pop(end time.Duration) (at time.Duration, do func(), any bool) {
	if len(t.heap) == 0 || t.heap[0].at > end {
		return 0, nil, false
	}
	first, last := t.heap[0], t.heap[len(t.heap)-1]
	t.heap[len(t.heap)-1] = event{}
	t.heap = t.heap[:len(t.heap)-1]
	if len(t.heap) > 0 {
		t.sink(last)
	}
	return first.at, first.do, true
}

// sink inserts an event from the top.
func (t *timeline) sink(e event) {
	i := 0
	for {
		least := 4*i + 1
		if least >= len(t.heap) {
			break
		}
		for child := least + 1; child < min(4*i+5, len(t.heap)); child++ {
			if t.heap[child].before(&t.heap[least]) {
				least = child
			}
		}
		if !t.heap[least].before(&e) {
			break
		}
		t.heap[i] = t.heap[least]
		i = least
	}
	t.heap[i] = e
}
