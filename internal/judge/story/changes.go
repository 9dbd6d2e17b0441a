package story

import (
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/statement"
)

// maxChangeSteps is how many of the required changes have a step of their own, and maxListed is how many earlier ones
// the step before them lists.
const maxChangeSteps, maxListed = 4, 40

// required returns the changes on which the cause rests, every restart of the nodes in the title, the last snapshot
// that each of them has installed, and every change of the members, until the last event.
func (c *teller) required(f Failure, last event) (events []event) {
	named := append(strings.FieldsFunc(f.Title, func(r rune) bool { return strings.ContainsRune(" (),:", r) }), f.Node)
	named = append(named, last.nodes...)
	var changes []timeline.Change
	for _, one := range c.changes(last.at()) {
		isOwn := slices.Contains(named, one.Node)
		switch {
		case one.Record.Compare(last.Record()) > 0:
		case one.Kind == timeline.MemberChange, one.Kind == timeline.Restart && isOwn:
			changes = append(changes, one)
		case one.Kind == timeline.Installation && isOwn:
			isReplaced := func(other timeline.Change) bool { return other.Kind == one.Kind && other.Node == one.Node }
			changes = append(slices.DeleteFunc(changes, isReplaced), one)
		}
	}
	slices.SortStableFunc(changes, func(a, b timeline.Change) int { return a.Record.Compare(b.Record) })
	if folded := len(changes) - maxChangeSteps; folded > 1 {
		events = append(events, listing(changes[:folded]))
		changes = changes[folded:]
	}
	for _, one := range changes {
		e := changeEvent(one, essential)
		e.isExtra = true
		events = append(events, e)
	}
	if f.Origin == nil {
		return events
	}
	for _, one := range f.Origin.Changes() {
		if e := changeEvent(one, essential); !slices.ContainsFunc(events, e.isSame) {
			events = append(events, e)
		}
	}
	return events
}

// listing returns one event for several changes, at the last of them.
func listing(changes []timeline.Change) event {
	said := statement.New(changes[len(changes)-1].Record, "", "This step lists earlier events")
	said = said.Then(lists.Map(changes[max(0, len(changes)-maxListed):], timeline.Change.Past)...)
	return event{Statement: said, importance: essential, isExtra: true, isChange: true}
}

// changes returns the requests, and the changes of all nodes until a time.
func (c *teller) changes(until time.Duration) []timeline.Change {
	all := c.RequestedChanges()
	for _, node := range c.Nodes {
		all = append(all, c.ChangesOf(node, until)...)
	}
	return all
}

func changeEvent(one timeline.Change, i importance) event {
	return event{Statement: one.Told(), nodes: []string{one.Node}, importance: i, isChange: true, topic: one.Does()}
}

func (e event) isSame(other event) bool {
	return e.topic == other.topic && e.Record() == other.Record()
}

// withShared marks the events that the failed tests have in common, so that the story keeps them.
func withShared(events []event, shared []evidence.SharedEvent) []event {
	for _, s := range shared {
		at := slices.IndexFunc(events, func(e event) bool {
			isSame := strings.HasPrefix(s.Node+" "+s.Does, e.topic) && s.At <= e.at() && e.at() <= s.At+time.Second
			return s.Kind != "" && e.topic != "" && !e.isShared && (isSame || e.at() == s.At && slices.Contains(e.nodes, s.Node))
		})
		if at >= 0 {
			e := &events[at]
			e.isExtra, e.isShared, e.importance = true, true, essential
		}
	}
	return events
}

// interruption returns the event at which the script last interrupted a procedure before a time, if it did.
func (c *teller) interruption(before time.Duration) []event {
	move, found := timeline.LastInterruption(c.Timeline, before)
	if !found {
		return nil
	}
	return []event{{Statement: move.Statement(), importance: essential, isChange: true, isExtra: true}}
}

// blaming marks no other node as wrong than the one that the title names, if the story has a wrong event of that node.
func blaming(node string, events []event) []event {
	isOwn := func(e event) bool { return e.isWrong && slices.Contains(e.nodes, node) }
	if !slices.ContainsFunc(events, isOwn) {
		return events
	}
	for i := range events {
		events[i].isWrong = isOwn(events[i])
	}
	return events
}
