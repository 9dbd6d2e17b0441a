package story

import (
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/timeline"
)

// origin returns the events of the change on which the cause of a failure rests, before its last event.
func origin(f Failure, last event) []event {
	if f.Origin == nil {
		return nil
	}
	return lists.Map(f.Origin.Changes(), func(change timeline.Change) event {
		change.At = min(change.At, last.at)
		return changeEvent(change, essential)
	})
}

// changesIn returns the requests, the changes of the members and the installed snapshots of a period, without their
// importance. If a failure is that of a single node, it adds that node's restarts and its other snapshots.
func (c *teller) changesIn(from, until time.Duration, failed []string) (events []event) {
	for _, e := range timeline.RequestsOf(c.Timeline) {
		events = append(events, event{at: e.At, text: e.Node + " " + e.Does, nodes: []string{e.Node}, isChange: true})
	}
	for _, node := range c.Nodes {
		for _, change := range c.ChangesOf(node, until) {
			isOwn := slices.Equal(failed, []string{node}) && change.Kind != timeline.Damage // its fault has an event
			if isOwn || change.Kind == timeline.MemberChange || change.Kind == timeline.Installation {
				events = append(events, changeEvent(change, 0))
			}
		}
	}
	return lists.Filter(events, func(e event) bool { return from <= e.at && e.at <= until })
}

// withShared adds the events that the failed tests have in common, with the lines that the nodes have logged. One that
// the story has already only gets its line.
func withShared(events []event, shared []evidence.SharedEvent) []event {
	for _, s := range shared {
		at := slices.IndexFunc(events, func(e event) bool {
			return s.Kind != "" && e.isChange && !e.isCrash && !e.isShared && e.at == s.At && slices.Contains(e.nodes, s.Node)
		})
		if at < 0 {
			at = len(events) - 1 // so it precedes a failure of the same moment
			events = slices.Insert(events, at, event{at: s.At, nodes: []string{s.Node}, isChange: true})
		}
		if text := s.Node + " " + s.Does; s.Kind != "" && strings.HasPrefix(text, events[at].text) {
			events[at].text = text // it says more
		}
		events[at].isExtra = true
		events[at].importance = essential
		events[at].isShared = true
		if s.Line != "" {
			events[at].line = s.LoggedBy + ` logs "` + words.Short(s.Line, maxLine) + `"`
		}
	}
	return events
}

// maxLine is the number of characters of a log line in a step.
const maxLine = 110

// interruption returns the event at which the script last interrupted a procedure before a time, if it did.
func (c *teller) interruption(before time.Duration) []event {
	move, found := timeline.LastInterruption(c.Timeline, before)
	if !found {
		return nil
	}
	return []event{{at: move.At, text: words.Capitalized(move.Text), importance: essential, isChange: true, isExtra: true}}
}

func changeEvent(change timeline.Change, i importance) event {
	return event{
		at: change.At, text: change.Does(), nodes: []string{change.Node}, importance: i, isChange: true, fault: change.Fault,
	}
}

func (e event) isSame(other event) bool { return e.text == other.text && e.fault == other.fault }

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

// withLastChanges makes sure that a story has the last restart and the last change of membership of the node at which
// its failure shows. For a story that follows a write, only those after the beginning of the write count.
func (c *teller) withLastChanges(events []event, last event, w *write) []event {
	if len(last.nodes) != 1 {
		return events
	}
	since, _ := c.Beginning(last.at)
	if w != nil {
		since = w.Op.Call
	}
	latest := make(map[timeline.ChangeKind]timeline.Change)
	for _, change := range c.ChangesOf(last.nodes[0], last.at) {
		if since <= change.At && change.At <= last.at {
			latest[change.Kind] = change
		}
	}
	for _, kind := range []timeline.ChangeKind{timeline.Restart, timeline.MemberChange} {
		change, happened := latest[kind]
		if !happened {
			continue
		}
		e := changeEvent(change, essential)
		e.isExtra = true
		switch at := slices.IndexFunc(events, e.isSame); {
		case at < 0:
			events = slices.Insert(events, len(events)-1, e) // so it precedes a failure of the same moment
		case events[at].importance < essential:
			events[at].importance = essential
		}
	}
	return events
}
