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
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/record/statement"
)

// Story is the steps that lead to a failure, like the panels of figure 8 in the Raft paper.
type Story struct {
	Steps []Step
	// Write names the write that the steps follow; empty if there is none, or if the files do not show where it was.
	Write string
}

// Step is one record, with the state of the cluster right after it.
type Step struct {
	At       time.Duration // when the record was made
	Text     string
	Citation string   // names the records that show Text
	IsWrong  bool     // a correct cluster would not have taken it
	IsShared bool     // the failed tests of a search have it in common
	Nodes    []Node   // in the order of the cluster
	Cut      []string // as in [histories.Fault]
	Unsure   []string // the links that may have been cut or disturbed too
}

// Node is the state of a node in a [Step].
type Node struct {
	Name string
	Role string // that of its last poll, "not leading", "down" or "paused"; empty: unknown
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
	events = slices.Concat(c.required(f, last), events)
	events = slices.Concat(c.interruption(f.At), c.background(events, w, f), events)
	events = mostImportant(blaming(f.Node, withShared(events, f.Shared)))
	if !slices.ContainsFunc(events, func(e event) bool { return e.isChange || len(c.CutAt(e.at())) > 0 }) {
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
	statement.Statement
	nodes      []string
	importance importance
	isWrong    bool
	isShared   bool
	isExtra    bool // it takes the room of no other event
	isChange   bool // it is an election, a fault or a change of a node's state
	// topic is the same for events that say the same at different times. It may be empty.
	topic string
}

// at returns when the record of the event was made.
func (e event) at() time.Duration {
	_, by := e.Record().Span()
	return by
}

// mostImportant sorts events as their records are, and drops the least important ones, of those the earliest first.
func mostImportant(events []event) []event {
	events = lists.Filter(events, func(e event) bool { return e.Record().Exists() })
	slices.SortStableFunc(events, func(a, b event) int { return a.Record().Compare(b.Record()) })
	extra := len(lists.Filter(events, func(e event) bool { return e.isExtra }))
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
	open := words.Links(c.Nodes, nil)
	links := open
	var stranded []timeline.Sighting
	for i, e := range events {
		cut, since := c.CutWhen(e.Record())
		unsure, doubts := c.UnsureWhen(e.Record())
		now := words.Links(c.Nodes, cut)
		var said statement.Statement
		switch _, changed := since.Span(); {
		case now+doubts.String() == links:
		case len(unsure) > 0 && now == open:
			said = doubts
		case len(unsure) > 0:
			said = statement.New(since, "", strings.Replace(now, "only ", "at most ", 1)).Then(doubts)
		case e.at()-changed < timeline.PollDelay/2:
			said = statement.New(since, "", now)
		default:
			said = statement.New(since, "", "At least since "+checkers.Clock(changed)+", "+now)
		}
		links = now + doubts.String()
		before := stranded
		stranded = c.strandedLeaders(cut, e)
		for _, leader := range stranded {
			if !slices.ContainsFunc(before, func(told timeline.Sighting) bool { return told.Node == leader.Node }) {
				said = said.Then(describeStranded(leader, said.String()))
			}
		}
		said = said.Then(c.returns(e, events[:i]), e.Statement)
		if after, _ := e.Record().Span(); i > 0 && e.isChange && !e.Record().IsInstant() && after < events[i-1].at() {
			said = said.Then(statement.New(e.Record(), "", "That may have been before the previous step"))
		}
		step := Step{
			At: e.at(), Text: said.Paragraph(), Citation: said.Citation(), IsWrong: e.isWrong, IsShared: e.isShared,
			Cut: cut, Unsure: unsure,
		}
		for _, name := range c.Nodes {
			node := c.nodeAt(name, e.Record())
			node.Acts = slices.Contains(e.nodes, name)
			if w != nil && w.IsFollowed {
				node.Copy = w.copyOn(name, e.at())
			}
			step.Nodes = append(step.Nodes, node)
		}
		steps = append(steps, step)
	}
	return steps
}

// strandedLeaders returns the nodes that were last seen as leaders, and that cut links keep from a majority.
func (c *teller) strandedLeaders(cut []string, e event) (leaders []timeline.Sighting) {
	for _, node := range c.Nodes {
		seen := c.LastSeen(node, e.Record())
		if len(cut) > 0 && seen.Role == "leader" && seen.Record != e.Record() && c.LeavesMinority(cut, node, e.at()) {
			leaders = append(leaders, seen)
		}
	}
	return leaders
}

// describeStranded states that a leader is cut off. links is what the step has already said about the links.
func describeStranded(leader timeline.Sighting, links string) statement.Statement {
	if strings.HasSuffix(links, leader.Node+" is cut off.") {
		return statement.New(leader.Record, "It", "was last seen as the leader")
	}
	return statement.New(leader.Record, leader.Node+", last seen as the leader,", "is cut off from a majority")
}

// returns says which nodes of the earlier events were paused or down at the last of them, and run again at an event.
// Otherwise a stopped node would seem to act, or to stay away.
func (c *teller) returns(e event, earlier []event) (said statement.Statement) {
	for _, node := range c.Nodes {
		if !slices.ContainsFunc(earlier, func(other event) bool { return slices.Contains(other.nodes, node) }) {
			continue
		}
		stop := c.StopWhen(node, earlier[len(earlier)-1].Record())
		if stop == nil || c.StopWhen(node, e.Record()) != nil {
			continue
		}
		if _, healing := stop.Records(); c.Effects.Of(stop.Kind).Process == histories.ProcessPaused {
			said = said.Then(statement.New(healing, node, "resumed").Dated())
		} else if healing != e.Record() {
			said = said.Then(statement.New(healing, node, "was allowed to restart").Dated())
		}
	}
	return said
}

// nodeAt returns the role of a node at a record.
func (c *teller) nodeAt(name string, at statement.Record) Node {
	request, _ := c.LastRequest(name, at, evidence.KillRequested, evidence.RestartRequested, evidence.PauseRequested,
		evidence.ReturnRequested)
	seen := c.LastSeen(name, at)
	switch stop := c.StopWhen(name, at); {
	case request == evidence.KillRequested, stop != nil && c.Effects.Of(stop.Kind).Process == histories.ProcessEnded:
		return Node{Name: name, Role: "down"}
	case request == evidence.PauseRequested, stop != nil:
		seen.Role = "paused"
	}
	return Node{Name: name, Role: seen.Role, Term: seen.Term}
}

// copyOn returns what the files of a node are known to have had of the write at a time.
func (w *write) copyOn(node string, at time.Duration) Copy {
	isOwn := func(c timeline.Copy) bool { return c.Node == node && c.Record.Compare(statement.Files(at)) <= 0 }
	switch held := w.IsOn(node, at); {
	case held == follow.Unknown || !slices.ContainsFunc(slices.DeleteFunc(w.Stores(at), w.MayBeOfRead), isOwn):
		return Absent
	case held == follow.No:
		return Lost
	case slices.ContainsFunc(w.Losses(), isOwn): // The key may have returned with a read.
		return Absent
	case w.IsUnsynced(node, at):
		return Unsynced
	}
	return Stored
}
