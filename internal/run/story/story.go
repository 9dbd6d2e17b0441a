// Package story selects the few steps of a timeline that have led to a failure, and words them. It decides nothing.
package story

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/internal/run/timeline"
)

// Story is the steps that lead to a failure, like the panels of figure 8 in the Raft paper.
type Story struct {
	Steps []Step
	// Write names the write that the steps follow; empty if there is none, or if the files do not show where it was.
	Write string
}

// Step is one event, with the state of the cluster right after it.
type Step struct {
	At       time.Duration
	Text     string   // one or two sentences
	IsWrong  bool     // a correct cluster would not have taken it
	IsShared bool     // the failed tests of a search have it in common
	Nodes    []Node   // in the order of the cluster
	Cut      []string // as in [histories.Fault]
}

// Node is the state of a node in a [Step].
type Node struct {
	Name string
	Role string // that of its status, "down" or "paused"; empty: unknown
	Term uint64 // 0: unknown
	Acts bool   // the step is about it
	Copy Copy
}

// Copy is what a node has of the write that a story follows.
type Copy int

// The states of a copy.
const (
	Absent   Copy = iota // or unknown
	Stored               // and synced, if fsyncs are observed
	Unsynced             // it is in a file, but no fsync has covered it
	Lost                 // it was there before
)

// Failure is what a story leads to.
type Failure struct {
	Finding   checkers.Finding
	Title     string
	Mechanism evidence.Mechanism
	// At is when the failure began.
	At time.Duration
	// Node is the node that went wrong, if that is known.
	Node string
	// Origin is the change on which the cause rests, or nil.
	Origin *timeline.Origin
	// Shared has the events that the other failed tests of a search have too.
	Shared []evidence.SharedEvent
	// Denied is a write that has failed and yet took effect, if there is one.
	Denied histories.Operation
}

// teller words the events of a timeline.
type teller struct{ *timeline.Timeline }

// write is the write that a story follows.
type write struct {
	*timeline.Write
	c *teller
}

// Tell returns the story of a failure. It has no steps if no election or fault has led to it.
func Tell(t *timeline.Timeline, f Failure) Story {
	c := &teller{t}
	if c.End() == 0 || len(c.Nodes) == 0 {
		return Story{}
	}
	var w *write
	var events []event
	if v := f.Finding.Conflict; v != nil {
		if decisive, found := c.DecisiveWrite(*v); found {
			w = &write{decisive, c}
		}
		f.At = v.At
	}
	if w != nil {
		events = append(w.events(f), c.stillLacking(*f.Finding.Conflict, w.Missed)...)
	} else {
		events = c.ending(f)
	}
	if len(events) == 0 {
		return Story{}
	}
	last := events[len(events)-1]
	events = slices.Concat(origin(f, last), events)
	events = slices.Concat(c.interruption(f.At), c.background(events, w, f), events)
	events = c.withLastChanges(events, last, w)
	events = mostImportant(blaming(f.Node, withShared(events, f.Shared)))
	isEventful := slices.ContainsFunc(events, func(e event) bool { return e.isChange || len(c.CutAt(e.at)) > 0 })
	if !isEventful {
		return Story{}
	}
	s := Story{Steps: c.steps(events, w)}
	if w != nil && w.IsFollowed {
		s.Write = w.Name()
	}
	return s
}

// importance decides which events a story has room for. Each value is the greatest number of steps that a story with
// such an event may have.
type importance int

const (
	earlier   importance = 4 // it came before the write
	between   importance = 5
	relevant  importance = 6
	essential importance = 100
)

// event is a candidate for a step.
type event struct {
	at         time.Duration
	text       string
	nodes      []string
	importance importance
	isWrong    bool
	isCrash    bool // its restart, which may have the same time, is another event
	isShared   bool
	isExtra    bool            // it takes the room of no other event, up to maxExtra
	line       string          // a sentence that quotes a log; text may then be empty
	isChange   bool            // it is an election, a fault or a change of a node's state
	fault      *timeline.Fault // that it tells of; may be nil
	seenAt     time.Duration   // when its effect on the nodes was seen, if that was later
}

func (e event) sentences() string {
	if e.text == "" || e.line == "" {
		return e.text + e.line + "."
	}
	return e.text + ". " + e.line + "."
}

// maxExtra is the number of steps that a script and a comparison of tests can add to a story.
const maxExtra = 2

// mostImportant sorts events by their times, and drops the least important ones, of those the earliest first.
func mostImportant(events []event) []event {
	slices.SortStableFunc(events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	extra := min(len(lists.Filter(events, func(e event) bool { return e.isExtra })), maxExtra)
	for {
		least := slices.MinFunc(events, func(a, b event) int { return cmp.Compare(a.importance, b.importance) })
		if len(events) <= int(least.importance)+extra {
			return events
		}
		at := slices.IndexFunc(events, func(e event) bool { return e.importance == least.importance })
		events = slices.Delete(events, at, at+1)
	}
}

// steps adds the state of the cluster to each event, and says how the links have changed since the one before.
func (c *teller) steps(events []event, w *write) (steps []Step) {
	links := c.describeLinks(nil)
	for i, e := range events {
		step := Step{At: e.at, Text: e.sentences(), IsWrong: e.isWrong, IsShared: e.isShared, Cut: c.CutAt(e.at)}
		step.Text = c.describeReturns(e, events[:i]) + step.Text
		if now := c.describeLinks(step.Cut); now != links {
			links = now
			step.Text = c.describeLinksAt(e.at) + ". " + step.Text
		}
		seen := max(e.at, e.seenAt)
		if i+1 < len(events) {
			seen = max(e.at, min(seen, events[i+1].at-1))
		}
		for _, name := range c.Nodes {
			node := c.nodeAt(name, e.at, seen)
			node.Acts = slices.Contains(e.nodes, name)
			if w != nil && w.IsFollowed {
				node.Copy = w.copyOn(name, max(e.at, e.seenAt))
			}
			step.Nodes = append(step.Nodes, node)
		}
		steps = append(steps, step)
	}
	return steps
}

// describeReturns says which nodes of an event run again, after the last of the earlier events about them has left them
// paused or down. Otherwise a stopped node would seem to act. Each sentence ends with a space.
func (c *teller) describeReturns(e event, earlier []event) (text string) {
	for _, node := range e.nodes {
		told := lists.Filter(earlier, func(other event) bool { return slices.Contains(other.nodes, node) })
		if len(told) == 0 {
			continue
		}
		stop := c.StopAt(node, told[len(told)-1].at)
		switch {
		case stop == nil, !stop.HasHeal, stop == c.StopAt(node, e.at), stop == e.fault:
			// The node has not stopped, is still stopped, or the event is its restart.
		case c.Effects.Of(stop.Kind).Process == histories.ProcessPaused:
			text += node + " resumed at " + checkers.Clock(stop.Heal) + ". "
		default:
			text += node + " restarted at " + checkers.Clock(stop.Heal) + ". "
		}
	}
	return text
}

// nodeAt returns the role of a node at an event whose effect was seen at a time. A voter has that of the next poll,
// because it has reached the term of the new leader before any poll can show it.
func (c *teller) nodeAt(name string, at, seen time.Duration) Node {
	status := c.StatusAt(name, seen)
	later := c.StatusAt(name, at+timeline.PollDelay)
	hasVoted := slices.ContainsFunc(c.ElectionsIn(at-timeline.PollDelay, at), func(e timeline.Election) bool {
		return e.Node != name && e.Term == later.Term && e.Term > status.Term && c.Reaches(name, e.Node, e.At, e.At)
	})
	if hasVoted && later.Role != "leader" {
		status = later
	}
	node := Node{Name: name, Role: c.RoleOf(name, status, seen), Term: status.Term}
	if last := c.ReportsUntil(seen)[name]; last.Restarted && last.Role == status.Role && last.Term == status.Term {
		node.Role = "" // The status is from before a crash.
	}
	for i := range c.Faults {
		f := &c.Faults[i]
		if !f.IsActive(at) || !slices.Contains(f.Nodes, name) {
			continue
		}
		switch effect := c.Effects.Of(f.Kind); {
		case effect.Process == histories.ProcessPaused:
			node.Role = "paused"
		case effect.Process == histories.ProcessEnded && effect.Silences:
			node = Node{Name: name, Role: "down"}
		}
	}
	return node
}

// copyOn returns what a node had of the write at a time.
func (w *write) copyOn(node string, at time.Duration) Copy {
	isOwn := func(c timeline.Copy) bool { return c.Node == node && c.At <= at }
	switch {
	case !slices.ContainsFunc(w.Stores(at), isOwn):
		return Absent
	case slices.ContainsFunc(w.Losses(), isOwn) && w.IsOn(node, at) != follow.Yes:
		return Lost
	case w.IsUnsynced(node, at):
		return Unsynced
	}
	return Stored
}

// describeLinksAt describes the links at a time, and says since when they are so, unless that was a moment before.
func (c *teller) describeLinksAt(at time.Duration) string {
	links := c.describeLinks(c.CutAt(at))
	var changed time.Duration
	for i := range c.Faults {
		f := &c.Faults[i]
		for _, edge := range []time.Duration{f.TookEffect, f.Heal} {
			if len(f.Cut) > 0 && changed < edge && edge <= at && c.describeLinks(c.CutAt(edge-1)) != links {
				changed = edge
			}
		}
	}
	if at-changed < timeline.PollDelay/2 {
		return links
	}
	return "Since " + checkers.Clock(changed) + ", " + words.Links(c.Nodes, c.CutAt(at))
}

// describeLinks says who cannot reach whom, as a sentence without its full stop.
func (c *teller) describeLinks(cut []string) string {
	text := words.Links(c.Nodes, cut)
	first, _, _ := strings.Cut(text, " ")
	if slices.Contains(c.Nodes, strings.TrimSuffix(first, ",")) {
		return text
	}
	return words.Capitalized(text)
}
