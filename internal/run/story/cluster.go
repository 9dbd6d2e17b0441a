package story

import (
	"cmp"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/follow"
)

// Cluster is what a run has recorded about the nodes of one Raft group: their links, their faults, their roles and the
// keys in their files.
type Cluster struct {
	Nodes     []string
	Elections []Election // in the order of At

	history []histories.Event
	effects histories.FaultEffects
	keys    *follow.Record // may be nil
	faults  []evidence.Fault
	polls   map[string][]poll // by node
}

// Election is the beginning of a leadership.
type Election struct {
	Node string
	Term uint64        // 0: the system reports none
	At   time.Duration // an estimate, at most maxPollDelay before the poll that showed it
	// IsUnpolled is true if no poll shows it, but Node has acknowledged a write in Term without the polled leader of that
	// term. Node may have passed the write on to the second leader.
	IsUnpolled bool
}

// poll is a status that a node has had since a time.
type poll struct {
	since  time.Duration
	status *histories.Status
}

const (
	// PollDelay is how much later than the clients a poll usually notices a new leader.
	PollDelay = 200 * time.Millisecond
	// maxPollDelay is the same for a status that needs a command, or for a busy machine.
	maxPollDelay = time.Second
)

// NewCluster reads a history. keys may be nil.
func NewCluster(
	history []histories.Event, nodes []string, effects histories.FaultEffects, keys *follow.Record,
) *Cluster {
	c := &Cluster{Nodes: nodes, history: history, effects: effects, keys: keys, polls: make(map[string][]poll)}
	c.faults = lists.Filter(evidence.Faults(history), func(f evidence.Fault) bool { return f.HasEffect })
	lastUp := make(map[string]histories.Status)
	for i := range history {
		e := &history[i]
		if e.Status == nil || e.Status.Groups != nil {
			continue
		}
		p := poll{e.Time, e.Status}
		if before := lastUp[e.Node]; leads(*e.Status) && (!leads(before) || before.Term != e.Status.Term) {
			p.since = c.electedAt(i)
			c.Elections = append(c.Elections, Election{Node: e.Node, Term: e.Status.Term, At: p.since})
		}
		if e.Status.Up {
			lastUp[e.Node] = *e.Status
		}
		c.polls[e.Node] = append(c.polls[e.Node], p)
	}
	c.addSecondLeaders()
	slices.SortStableFunc(c.Elections, func(a, b Election) int { return cmp.Compare(a.At, b.At) })
	return c
}

// addSecondLeaders adds the second leader of each term whose leadership was too short for a poll. Only a script ends a
// leadership so soon.
func (c *Cluster) addSecondLeaders() {
	for _, op := range c.Completed(func(op histories.Operation) bool {
		_, isOfScript := follow.KeyOf(op)
		return isOfScript && isAcknowledged(op)
	}) {
		status := c.StatusAt(op.Node, op.Return+PollDelay)
		leaders := c.LeadersOf(status.Term)
		if len(leaders) != 1 || status.AppliedTerm || leads(status) || leads(c.StatusAt(op.Node, op.Call)) {
			continue
		}
		first := leaders[0]
		if first.At < op.Call && c.IsIsolated(first.Node, op.Call, op.Return) &&
			!c.Reaches(op.Node, first.Node, op.Call, op.Return) {
			c.Elections = append(c.Elections, Election{Node: op.Node, Term: first.Term, At: op.Call, IsUnpolled: true})
		}
	}
}

// LeadersOf returns the elections of a term; none for the term 0, which is unknown.
func (c *Cluster) LeadersOf(term uint64) []Election {
	return lists.Filter(c.Elections, func(e Election) bool { return e.Term == term && term > 0 })
}

func leads(s histories.Status) bool { return s.Up && s.Role == "leader" }

// electedAt estimates when the leader was elected that the status at a position shows. A poll comes late, so the node
// may have answered clients before it, or have been cut off from its voters since.
func (c *Cluster) electedAt(position int) time.Duration {
	node, polled := c.history[position].Node, c.history[position].Time
	earliest := polled - maxPollDelay
	if own := c.polls[node]; len(own) > 0 {
		earliest = max(earliest, own[len(own)-1].since)
	}
	at := polled
	for i := position; i >= 0 && c.history[i].Time > max(earliest, polled-PollDelay); i-- {
		if e := &c.history[i]; e.Process >= 0 && e.Node == node && e.Type == histories.OK {
			at = e.Time - 1
		}
	}
	if !c.IsIsolated(node, at, at) {
		return at
	}
	for _, f := range slices.Backward(c.faults) {
		if before := f.TookEffect - 1; earliest <= before && before < at && !c.IsIsolated(node, before, before) {
			return before
		}
	}
	return at
}

// StatusAt returns the status that a node had at a time, as far as the polls show.
func (c *Cluster) StatusAt(node string, at time.Duration) histories.Status {
	for _, p := range slices.Backward(c.polls[node]) {
		if p.since <= at {
			return *p.status
		}
	}
	return histories.Status{}
}

// ElectionsIn returns the elections after one time, and until another.
func (c *Cluster) ElectionsIn(after, until time.Duration) []Election {
	return lists.Filter(c.Elections, func(e Election) bool { return after < e.At && e.At <= until })
}

// IsMajority reports whether some nodes are more than half of all.
func (c *Cluster) IsMajority(nodes []string) bool { return 2*len(nodes) > len(c.Nodes) }

// activeUntil returns when the nemesis began to heal a fault.
func activeUntil(f *evidence.Fault) time.Duration {
	if f.HasHeal {
		return f.Heal
	}
	return f.End(histories.Forever)
}

func isActive(f *evidence.Fault, at time.Duration) bool {
	return f.TookEffect <= at && at < activeUntil(f)
}

// cutAt returns the links that were certainly cut at a time, as in [histories.Fault].Cut.
func (c *Cluster) cutAt(at time.Duration) (links []string) {
	for i := range c.faults {
		if f := &c.faults[i]; isActive(f, at) {
			links = append(links, f.Cut...)
		}
	}
	return links
}

// cutDuring returns the links that were cut for all of a period, even if one partition replaced another.
func (c *Cluster) cutDuring(from, to time.Duration) []string {
	links := c.cutAt(from)
	for i := 0; i < len(c.faults) && len(links) > 0; i++ {
		if healed := activeUntil(&c.faults[i]); from < healed && healed < to {
			remaining := c.cutAt(healed)
			links = lists.Filter(links, func(link string) bool { return slices.Contains(remaining, link) })
		}
	}
	return links
}

// IsIsolated reports whether a node was in a minority for all of a period.
func (c *Cluster) IsIsolated(node string, from, to time.Duration) bool {
	links := c.cutDuring(from, to)
	return len(links) > 0 && evidence.Isolates(links, c.Nodes, node)
}

// Reaches reports whether the messages of one node may have arrived at another at some time of a period.
func (c *Cluster) Reaches(sender, receiver string, from, to time.Duration) bool {
	return !slices.Contains(c.cutDuring(from, to), sender+">"+receiver)
}

// Crash is a fault that has ended the process of a node.
type Crash struct {
	Node       string
	At         time.Duration
	LosesPower bool

	began, restarted time.Duration
}

// Crashes returns the crashes between two times.
func (c *Cluster) Crashes(from, to time.Duration) (crashes []Crash) {
	for i := range c.faults {
		f := &c.faults[i]
		if c.effects.Of(f.Kind).Process != histories.ProcessEnded || f.TookEffect < from || f.TookEffect > to {
			continue
		}
		for _, node := range f.Nodes {
			crashes = append(crashes, Crash{node, f.TookEffect, f.LosesPower, f.Inject, f.End(histories.Forever)})
		}
	}
	return crashes
}

// HasClockFault reports whether a fault had changed the clock of a node at a time.
func (c *Cluster) HasClockFault(node string, at time.Duration) bool {
	return slices.ContainsFunc(c.faults, func(f evidence.Fault) bool {
		return f.Kind == "clock" && isActive(&f, at) && slices.Contains(f.Nodes, node)
	})
}

// Completed returns the completed operations that match, in the order of their completions. Unlike
// [histories.Operations], it needs no memory for the others, of which a long run has millions.
func (c *Cluster) Completed(matches func(histories.Operation) bool) []histories.Operation {
	var found []histories.Operation
	var pairs histories.Pairing
	for i := range c.history {
		e := &c.history[i]
		invoke := pairs.Add(e)
		if invoke == nil {
			continue
		}
		if op := histories.OperationOf(*invoke, *e); matches(op) {
			found = append(found, op)
		}
	}
	return found
}

// recentPast is how far a story looks back in a run without a script.
const recentPast = 5 * time.Second

// beginning returns the time from which earlier events may matter to one at a time: the beginning of the script's
// attempt, or else the recent past.
func (c *Cluster) beginning(at time.Duration) (since time.Duration, isScript bool) {
	since = max(at-recentPast, 0)
	for i := 0; i < len(c.history) && c.history[i].Time <= at; i++ {
		if e := &c.history[i]; e.F == evidence.ScriptEvent && e.Key == evidence.ScriptBegan {
			since = e.Time
			isScript = true
		}
	}
	return since, isScript
}
