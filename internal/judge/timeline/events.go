package timeline

import (
	"cmp"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/statement"
)

// Event is something that has happened to a node. Its kind names no node and no time, so that runs can be compared.
type Event struct {
	Kind      string // a sentence, such as "a transfer began"
	Node      string
	At        time.Duration
	Does, Did string // complete a sentence about the node
}

// wording has the words for a kind of event.
type wording struct {
	kind string
	deed
}

const (
	membersChanged = "a change of the members began"
	nodeRestarted  = "a node restarted"
	quorumLost     = "a leader lost its quorum"
)

// requestEvents has the keys of an [evidence.RequestEvent]. Runs are not compared by those without a kind.
var requestEvents = map[string]wording{
	evidence.TransferRequested:  faultEvents["transfer"],
	evidence.RemovalRequested:   {membersChanged, requested("remove")},
	evidence.DemotionRequested:  {membersChanged, requested("demote")},
	evidence.PromotionRequested: {membersChanged, requested("promote")},
	evidence.RestartRequested:   {nodeRestarted, restarts},
	evidence.KillRequested:      {deed: deed{"is killed", "was killed"}},
	evidence.PauseRequested:     {deed: faultEvents["pause"].deed},
	evidence.SilenceRequested:   {deed: deed{"is paused or cut off for a while", "was paused or cut off"}},
}

// faultEvents has the faults that change no state by themselves, but that a node must react to.
var faultEvents = map[string]wording{
	"transfer":   {"a transfer began", deed{"is asked to take over as leader", "was asked to take over"}},
	"term":       {"a node was asked to stop", deed{"is asked to stop", "was asked to stop"}},
	"pause":      {"a node was paused", deed{"is paused", "was paused"}},
	"clock":      {"a clock was changed", clockChanged},
	"host-clock": {"a clock was changed", clockChanged},
	"maintain":   {"a maintenance began", deed{"begins its maintenance", "began its maintenance"}},
}

// RestartedWithSnapshot is Did in the event of a node that restarts, and has had a snapshot before.
const RestartedWithSnapshot = "restarted with a snapshot"

// RestartedFromSnapshot is what older runs have instead, although nothing shows that the node has read the snapshot.
const RestartedFromSnapshot = "restarted from a snapshot"

var (
	clockChanged         = deed{"has its clock changed", "had its clock changed"}
	restartsFromSnapshot = deed{"restarts with a snapshot", RestartedWithSnapshot}
	losesQuorum          = deed{"loses its quorum", "lost its quorum"}
	elected              = deed{"is elected", "was elected"}
	electedAgain         = deed{"is elected again", "was elected again"}
)

// EventsOf returns the events of a timeline until a time, in their order. What has happened can be of a general and of
// a special kind, as a restart after a power failure is, and is then listed once for each.
func EventsOf(t *Timeline, until time.Duration) []Event {
	events := slices.Concat(t.eventsOfFaults(), t.eventsOfElections(), t.eventsOfRequests())
	events = append(t.handovers(events), events...)
	for _, node := range t.Nodes {
		events = append(events, t.eventsOfChanges(node, until)...)
	}
	events = lists.Filter(events, func(e Event) bool { return e.At <= until })
	slices.SortStableFunc(events, func(a, b Event) int { return cmp.Compare(a.At, b.At) })
	return events
}

// handovers returns the transfers among some events as events of their leaders.
func (t *Timeline) handovers(events []Event) (ofLeaders []Event) {
	handsOver := deed{"is asked to hand over its leadership", "was asked to hand over"}
	for _, e := range events {
		if e.Kind != faultEvents["transfer"].kind {
			continue
		}
		for _, node := range t.Nodes {
			if node != e.Node && leads(t.StatusAt(node, e.At)) {
				ofLeaders = append(ofLeaders, handsOver.event("a leader was asked to hand over", node, e.At))
			}
		}
	}
	return ofLeaders
}

// silences are the requests after which a running node reaches no other.
var silences = []string{
	evidence.SilenceRequested, evidence.PauseRequested, evidence.IsolationRequested, evidence.MutingRequested,
}

// RequestedChanges returns what scripts and probes have asked for. Only restarts and changes of members have a kind.
func (t *Timeline) RequestedChanges() (changes []Change) {
	kinds := map[string]ChangeKind{nodeRestarted: Restart, membersChanged: MemberChange}
	for _, e := range t.requests {
		if w, has := requestEvents[e.Key]; has {
			changes = append(changes,
				Change{Node: e.Node, Kind: kinds[w.kind], After: e.Time, At: e.Time, Record: statement.Event(e), deed: w.deed})
		}
	}
	return changes
}

// LastRequest returns the last request for a node until a record that has one of some keys, if there is one.
func (t *Timeline) LastRequest(node string, until statement.Record, keys ...string) (string, statement.Record) {
	for _, e := range slices.Backward(t.requests) {
		if e.Node == node && slices.Contains(keys, e.Key) && statement.Event(e).Compare(until) <= 0 {
			return e.Key, statement.Event(e)
		}
	}
	return "", statement.Record{}
}

// eventsOfRequests returns the events that a script or a probe has caused without a fault.
func (t *Timeline) eventsOfRequests() (events []Event) {
	for _, e := range t.requests {
		if w := requestEvents[e.Key]; w.kind != "" {
			events = append(events, w.event(w.kind, e.Node, e.Time))
		}
		if slices.Contains(silences, e.Key) && leads(t.StatusAt(e.Node, e.Time)) {
			events = append(events, losesQuorum.event(quorumLost, e.Node, e.Time))
		}
	}
	return events
}

func (d deed) event(kind, node string, at time.Duration) Event {
	return Event{Kind: kind, Node: node, At: at, Does: d.does, Did: d.did}
}

func (t *Timeline) eventsOfChanges(node string, until time.Duration) (events []Event) {
	hasSnapshot := false
	for _, c := range t.changesBefore(node, until) {
		at := min(c.At, until)
		add := func(d deed) { events = append(events, d.event("a node "+d.did, node, at)) }
		add(c.deed)
		switch c.Kind {
		case Installation, OwnSnapshot:
			hasSnapshot = true
		case MemberChange:
			events = append(events, c.deed.event(membersChanged, node, at))
		case Restart:
			if c.deed != restarts {
				add(restarts)
			}
			if hasSnapshot && c.deed != restartsEmpty {
				add(restartsFromSnapshot)
			}
		}
	}
	return events
}

// BeginningOf returns when a fault took effect. For a transfer or a stop that is its request, because it may never end.
func BeginningOf(f *Fault) (at time.Duration, hasBegun bool) {
	if f.about().BeginsWithRequest {
		return f.Inject, f.HasEffect || f.Course.Began()
	}
	return f.TookEffect, f.HasEffect
}

func (t *Timeline) eventsOfFaults() (events []Event) {
	for i := range t.Faults {
		f := &t.Faults[i]
		at, hasBegun := BeginningOf(f)
		if e, has := faultEvents[f.Kind]; has && hasBegun {
			for _, node := range f.Nodes {
				events = append(events, e.event(e.kind, node, at))
			}
		}
		if !f.HasEffect {
			continue
		}
		for _, node := range t.Nodes {
			if leads(t.StatusAt(node, at)) && t.lacksQuorum(node, at) && !t.lacksQuorum(node, at-1) {
				events = append(events, losesQuorum.event(quorumLost, node, at))
			}
		}
	}
	return events
}

// lacksQuorum reports whether the process of a node reaches no majority. To a leader it makes no difference whether
// links are cut, whether the others are down, or whether it is paused itself.
func (t *Timeline) lacksQuorum(node string, at time.Duration) bool {
	links := t.CutAt(at)
	for i := range t.faults {
		f := &t.faults[i]
		effect := t.Effects.Of(f.Kind)
		if !effect.Silences || !f.IsActive(at) {
			continue
		}
		if effect.Process == histories.ProcessEnded && slices.Contains(f.Nodes, node) {
			return false
		}
		for _, silent := range f.Nodes {
			links = append(links, lists.Map(t.Nodes, func(other string) string { return silent + ">" + other })...)
		}
	}
	return len(links) > 0 && t.LeavesMinority(links, node, at)
}

// eventsOfElections omits the first election, which every run has.
func (t *Timeline) eventsOfElections() (events []Event) {
	hasLed := make(map[string]bool)
	for i, e := range t.Elections {
		if i > 0 {
			events = append(events, elected.event("a new leader was elected", e.Node, e.At))
		}
		if hasLed[e.Node] {
			events = append(events, electedAgain.event("a former leader was elected again", e.Node, e.At))
		}
		hasLed[e.Node] = true
	}
	return events
}

// LastInterruption returns the last move until a time with which the script of a run has interrupted a procedure.
func LastInterruption(t *Timeline, until time.Duration) (last evidence.Move, found bool) {
	for _, attempt := range evidence.Attempts(t.history) {
		for _, move := range attempt.With(evidence.ScriptInterrupts) {
			if move.At <= until {
				last = move
				found = true
			}
		}
	}
	return last, found
}
