package timeline

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/follow"
)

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
	since  time.Duration // an estimate for a new leader, and otherwise at
	at     time.Duration
	status *histories.Status
}

const (
	// PollDelay is how much later than the clients a poll usually notices a new leader.
	PollDelay = 200 * time.Millisecond
	// maxPollDelay is the same for a status that needs a command, or for a busy machine.
	maxPollDelay = time.Second
)

func (t *Timeline) readPolls() {
	t.polls = make(map[string][]poll)
	lastUp := make(map[string]histories.Status)
	for i := range t.history {
		e := &t.history[i]
		if e.Status == nil {
			continue
		}
		if e.Status.Groups != nil {
			t.HasGroups = true
			continue
		}
		p := poll{since: e.Time, at: e.Time, status: e.Status}
		if before := lastUp[e.Node]; leads(*e.Status) && (!leads(before) || before.Term != e.Status.Term) {
			p.since = t.electedAt(i)
			t.Elections = append(t.Elections, Election{Node: e.Node, Term: e.Status.Term, At: p.since})
		}
		if e.Status.Role == "follower" && e.Status.Leader != "" {
			t.followersNameLeaders = true
		}
		if e.Status.Up {
			lastUp[e.Node] = *e.Status
		}
		t.polls[e.Node] = append(t.polls[e.Node], p)
	}
	t.addSecondLeaders()
	slices.SortStableFunc(t.Elections, func(a, b Election) int { return cmp.Compare(a.At, b.At) })
}

// addSecondLeaders adds the second leader of each term whose leadership was too short for a poll. Only a script ends a
// leadership so soon.
func (t *Timeline) addSecondLeaders() {
	for _, op := range t.Completed(func(op histories.Operation) bool {
		_, isOfScript := follow.KeyOf(op)
		return isOfScript && isAcknowledged(op)
	}) {
		status := t.StatusAt(op.Node, op.Return+PollDelay)
		leaders := t.LeadersOf(status.Term)
		if len(leaders) != 1 || status.AppliedTerm || leads(status) || leads(t.StatusAt(op.Node, op.Call)) {
			continue
		}
		first := leaders[0]
		winsSoon := slices.ContainsFunc(t.ElectionsIn(op.Call, op.Return+maxPollDelay), func(e Election) bool {
			return e.Node == op.Node
		})
		if winsSoon && t.Reaches(first.Node, op.Node, first.At, first.At) { // it followed the first one, and a poll is late
			continue
		}
		if first.At < op.Call && t.IsIsolated(first.Node, op.Call, op.Return) &&
			!t.Reaches(op.Node, first.Node, op.Call, op.Return) {
			t.Elections = append(t.Elections, Election{Node: op.Node, Term: first.Term, At: op.Call, IsUnpolled: true})
		}
	}
}

// LeadersOf returns the elections of a term; none for the term 0, which is unknown.
func (t *Timeline) LeadersOf(term uint64) []Election {
	return lists.Filter(t.Elections, func(e Election) bool { return e.Term == term && term > 0 })
}

func leads(s histories.Status) bool { return s.Up && s.Role == "leader" }

// electedAt estimates when the leader was elected that the status at a position shows. A poll comes late, so the node
// may have answered clients before it, or have been cut off from its voters since.
func (t *Timeline) electedAt(position int) time.Duration {
	node, polled := t.history[position].Node, t.history[position].Time
	earliest := polled - maxPollDelay
	if own := t.polls[node]; len(own) > 0 {
		earliest = max(earliest, own[len(own)-1].since)
	}
	at := polled
	for i := position; i >= 0 && t.history[i].Time > max(earliest, polled-PollDelay); i-- {
		if e := &t.history[i]; e.Process >= 0 && e.Node == node && e.Type == histories.OK {
			at = e.Time - 1
		}
	}
	if !t.IsIsolated(node, at, at) {
		return at
	}
	for _, f := range slices.Backward(t.faults) {
		if before := f.TookEffect - 1; earliest <= before && before < at && !t.IsIsolated(node, before, before) {
			return before
		}
	}
	return at
}

// StatusAt returns the status that a node had at a time, as far as the polls show.
func (t *Timeline) StatusAt(node string, at time.Duration) histories.Status {
	for _, p := range slices.Backward(t.polls[node]) {
		if p.since <= at {
			return *p.status
		}
	}
	return histories.Status{}
}

// RoleOf returns the role that a node with a status had at a time. Most systems only report whether a node leads, so
// their candidates and pre-candidates appear as followers. Such a node is called "leaderless" if it has no leader to
// follow.
func (t *Timeline) RoleOf(node string, status histories.Status, at time.Duration) string {
	if status.Role != "follower" || status.Leader != "" {
		return status.Role
	}
	isItsLeader := func(other string) bool { return leads(t.StatusAt(other, at)) && t.Reaches(other, node, at, at) }
	if !t.followersNameLeaders && slices.ContainsFunc(t.Nodes, isItsLeader) {
		return status.Role
	}
	return "leaderless"
}

// ElectionsIn returns the elections after one time, and until another.
func (t *Timeline) ElectionsIn(after, until time.Duration) []Election {
	return lists.Filter(t.Elections, func(e Election) bool { return after < e.At && e.At <= until })
}

// Report is the last status that a node has reported. Up is that of the last poll.
type Report struct {
	histories.Status
	Restarted bool // a fault has ended its process since
}

// ReportsUntil returns the last report of each node that was polled until a time. Unlike [Timeline.StatusAt], it
// estimates nothing.
func (t *Timeline) ReportsUntil(until time.Duration) map[string]Report {
	reports := make(map[string]Report)
	for node, polls := range t.polls {
		count := sort.Search(len(polls), func(i int) bool { return polls[i].at > until })
		if count == 0 {
			continue
		}
		last := count - 1
		for last > 0 && !polls[last].status.Up {
			last--
		}
		isOwn := func(c Crash) bool { return c.Node == node }
		report := Report{*polls[last].status, slices.ContainsFunc(t.Crashes(polls[last].at, until), isOwn)}
		report.Up = polls[count-1].status.Up
		reports[node] = report
	}
	return reports
}
