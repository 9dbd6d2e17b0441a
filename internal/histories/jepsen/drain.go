package jepsen

import (
	"cmp"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/histories"
)

// drain is an operation that dequeues elements until the queue is empty.
type drain struct {
	invoke   histories.Event
	from, to int // events; to is -1 without a completion
	elements []int64
	ordered  bool // the elements came out in their order
}

// WithoutDrains replaces drains by dequeues, as Jepsen's checkers do (checker/expand-queue-drain-ops):
// one for each element, and one that found the queue empty.
//
// Jepsen places them at the end of the drain. But other clients may have dequeued elements meanwhile,
// and a correct queue would look wrong. So the dequeues happen at a time within the drain at which no
// other operation on the queue started or ended, if all operations concurrent with the drain were open
// at that time: then the time makes no difference. Without such a time, each dequeue lasts as long as
// the drain, and the order of its elements is lost. An indeterminate drain may have removed all elements
// that were never dequeued.
//
// A drain that returned a set has no order either. [Reader.Scan] marks its completion as stale.
func WithoutDrains(events []histories.Event) []histories.Event {
	drains, processes := drainsOf(events)
	if len(drains) == 0 {
		return events
	}
	behind := make(map[int][]histories.Event) // index of an event to the events that follow it
	dequeue := func(d *drain, process, from, to int, element histories.Value) {
		e := histories.Event{Process: process, F: "dequeue", Key: d.invoke.Key, Node: d.invoke.Node}
		behind[from] = append(behind[from], e)
		if to >= 0 {
			e.Type, e.Value = histories.OK, element
			behind[to] = append(behind[to], e)
		}
	}
	slices.SortStableFunc(drains, func(a, b drain) int { return cmp.Compare(len(b.elements), len(a.elements)) })
	left := leftIn(events, drains)
	var alone []*drain
	for i := range drains {
		d := &drains[i]
		switch _, is := d.quietTime(events); {
		case d.to < 0:
			for ; left[d.invoke.Key] > 0; left[d.invoke.Key]-- {
				dequeue(d, processes, d.from, -1, histories.Nil)
				processes++
			}
		case is && d.ordered && !slices.ContainsFunc(alone, func(o *drain) bool { return o.from < d.to && d.from < o.to }):
			alone = append(alone, d)
		default:
			for _, element := range d.elements {
				dequeue(d, processes, d.from, d.to, histories.Int(element))
				processes++
			}
			dequeue(d, d.invoke.Process, d.from, d.to, histories.Nil)
		}
	}
	for _, d := range alone { // last, since the others are open at its time
		at, _ := d.quietTime(events)
		for _, element := range d.elements {
			dequeue(d, d.invoke.Process, at, at, histories.Int(element))
		}
		dequeue(d, d.invoke.Process, at, d.to, histories.Nil)
	}
	var all []histories.Event
	for i, e := range events {
		if e.F != "drain" || e.Process < 0 {
			all = append(all, e)
		}
		for _, dequeue := range behind[i] {
			dequeue.Time = e.Time
			all = append(all, dequeue)
		}
	}
	for i := range all {
		all[i].Index = i
	}
	return all
}

// drainsOf returns the drains that did not fail, and a process number from which on none is used.
func drainsOf(events []histories.Event) (drains []drain, processes int) {
	open := make(map[int]drain)
	for i, e := range events {
		processes = max(processes, e.Process+1)
		switch d := open[e.Process]; {
		case e.F != "drain" || e.Process < 0:
		case e.Type == histories.Invoke:
			open[e.Process] = drain{invoke: e, from: i, to: -1}
		case e.Type == histories.OK:
			d.to = i
			d.ordered = !e.Stale
			d.elements, _ = e.Value.Elements()
			drains = append(drains, d)
			delete(open, e.Process)
		case e.Type == histories.Fail:
			delete(open, e.Process)
		}
	}
	// The first unfinished drain of a queue may have removed all that later ones may have removed.
	unfinished := slices.SortedFunc(maps.Values(open), func(a, b drain) int { return cmp.Compare(a.from, b.from) })
	return append(drains, unfinished...), processes
}

// leftIn counts the elements of each queue that were never dequeued.
func leftIn(events []histories.Event, drains []drain) map[string]int {
	left := make(map[string]int)
	for _, e := range events {
		switch {
		case e.F == "enqueue" && e.Type == histories.Invoke:
			left[e.Key]++
		case e.F == "enqueue" && e.Type == histories.Fail, e.F == "dequeue" && e.Type == histories.OK && !e.Value.IsNil():
			left[e.Key]--
		}
	}
	for _, d := range drains {
		left[d.invoke.Key] -= len(d.elements)
	}
	return left
}

// quietTime returns an event within a drain at which all operations concurrent with the drain are open,
// if there is one.
func (d *drain) quietTime(events []histories.Event) (at int, is bool) {
	at = d.from
	ended := false
	for i := d.from + 1; i < d.to; i++ {
		switch e := &events[i]; {
		case e.Process < 0 || e.Key != d.invoke.Key:
		case e.Type == histories.OK:
			ended = true
		case e.Type == histories.Invoke && ended:
			return 0, false
		case e.Type == histories.Invoke:
			at = i
		}
	}
	return at, true
}
