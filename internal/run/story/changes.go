package story

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/timeline"
)

// changes returns the events of what last changed the state of a node before the failure. If the cause names no origin,
// that is still the last change of the node that went wrong, unless the story has no room for it.
func (c *teller) changes(f Failure, last event) []event {
	o, i := f.Origin, essential
	if o == nil && f.Node != "" {
		since, _ := c.Beginning(last.at)
		o, i = c.OriginOf(f.Node, since, last.at), relevant
	}
	if o == nil {
		return nil
	}
	return lists.Map(o.Changes(), func(change timeline.Change) event {
		change.At = min(change.At, last.at-1)
		return changeEvent(change, i)
	})
}

func changeEvent(change timeline.Change, i importance) event {
	return event{
		at: change.At, text: change.Does(), nodes: []string{change.Node}, importance: i, isChange: true, fault: change.Fault,
	}
}

func (e event) isSame(other event) bool { return e.text == other.text && e.fault == other.fault }

// blaming marks no other node as wrong than the one that the title names, which may be none. If that node has no wrong
// event, its last change is marked.
func blaming(node string, events []event) []event {
	if node == "" {
		return events
	}
	isOwn := func(e event) bool { return slices.Contains(e.nodes, node) }
	if !slices.ContainsFunc(events, func(e event) bool { return e.isWrong && isOwn(e) }) {
		last := -1
		for i, e := range events {
			if isOwn(e) && e.importance == essential && (last < 0 || e.at >= events[last].at) {
				last = i
			}
		}
		if last < 0 {
			return events
		}
		events[last].isWrong = true
	}
	for i := range events {
		events[i].isWrong = events[i].isWrong && isOwn(events[i])
	}
	return events
}
