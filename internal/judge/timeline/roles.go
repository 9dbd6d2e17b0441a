package timeline

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/statement"
)

// Election is the beginning of a leadership.
type Election struct {
	Node string
	Term uint64 // 0: the system reports none
	// At is an estimate, at most maxPollDelay before the poll that showed it. It selects events, and no report states it.
	At time.Duration
	// Seen is that poll. It has no record if the poll may only have mixed an old role with a new term.
	Seen Sighting
}

// Sighting is what one poll has shown of a node. The node may have been in that state for long, or have left it.
type Sighting struct {
	Node, Role string
	Term       uint64 // 0: the poll does not prove that the node had this role in some term
	Record     statement.Record
}

// AsNewLeader states the poll of an election, which a script or a log may have shown earlier. verb is "is" or "was".
func (s Sighting) AsNewLeader(verb string) statement.Statement {
	return statement.New(s.Record, s.Node, verb+" seen as the leader"+histories.InTerm(" of term %d", s.Term))
}

// poll is a status that a node has had since a time.
type poll struct {
	since  time.Duration // an estimate for a new leader, and otherwise at
	at     time.Duration
	status *histories.Status
	seen   Sighting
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
		p := poll{since: e.Time, at: e.Time, status: e.Status, seen: Sighting{e.Node, e.Status.Role, 0, statement.Event(e)}}
		before := lastUp[e.Node]
		isUnsure := e.Status.AppliedTerm || t.mayMixTerms(i, before)
		if !isUnsure {
			p.seen.Term = e.Status.Term
		}
		if leads(*e.Status) && (!leads(before) || before.Term != e.Status.Term) {
			p.since = t.electedAt(i)
			election := Election{Node: e.Node, Term: e.Status.Term, At: p.since}
			if !isUnsure || !leads(before) {
				election.Seen = p.seen
			}
			t.Elections = append(t.Elections, election)
		}
		t.followersNameLeaders = t.followersNameLeaders || e.Status.Role == "follower" && e.Status.Leader != ""
		if e.Status.Up {
			lastUp[e.Node] = *e.Status
		}
		t.polls[e.Node] = append(t.polls[e.Node], p)
	}
	slices.SortStableFunc(t.Elections, func(a, b Election) int { return cmp.Compare(a.At, b.At) })
}

// mayMixTerms reports whether the status at a position may have a leader's role from one term, and the number of
// another. Such a status is soon replaced, and the node leads in the status before or after it.
func (t *Timeline) mayMixTerms(position int, before histories.Status) bool {
	e := &t.history[position]
	if !e.Status.Loose || !leads(*e.Status) {
		return false
	}
	for i := position + 1; i < len(t.history) && t.history[i].Time < e.Time+maxPollDelay; i++ {
		if next := &t.history[i]; next.Status != nil && next.Node == e.Node {
			return leads(*next.Status) || leads(before) && before.Term != e.Status.Term
		}
	}
	return leads(before) && before.Term != e.Status.Term && t.End() < e.Time+maxPollDelay
}

// LeadersOf returns the elections that gave a term another leader; none for the term 0, which is unknown.
func (t *Timeline) LeadersOf(term uint64) []Election {
	all := lists.Filter(t.Elections, func(e Election) bool { return e.Term == term && term > 0 })
	return slices.CompactFunc(all, func(a, b Election) bool { return a.Node == b.Node })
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

// RoleOf returns the role in a status. Most systems only report whether a node leads, so their candidates appear as
// followers. Such a node is called "leaderless" if it names no leader, although the followers of its system do.
func (t *Timeline) RoleOf(status histories.Status) string {
	switch {
	case status.Role != "follower" || status.Leader != "":
		return status.Role
	case t.followersNameLeaders:
		return "leaderless"
	}
	return "follower or candidate"
}

// LastSeen returns the last poll of a node until a record, without what may no longer have been true. That is all of it
// after a crash or an exit, or while a poll may hang, and otherwise what the next poll contradicts within [PollDelay].
func (t *Timeline) LastSeen(node string, until statement.Record) Sighting {
	polls := t.polls[node]
	next := sort.Search(len(polls), func(i int) bool { return polls[i].seen.Record.Compare(until) > 0 })
	if next == 0 {
		return Sighting{}
	}
	p := polls[next-1]
	_, now := until.Span()
	isLaterCrash := func(c Crash) bool { return c.Node == node && c.At > p.at }
	isLaterExit := func(e *histories.Event) bool { return e.Node == node && p.at < e.Time && e.Time <= now }
	if slices.ContainsFunc(t.Crashes(p.at, now), isLaterCrash) || slices.ContainsFunc(t.exits, isLaterExit) {
		return Sighting{}
	}
	if next < len(polls) && p.seen.Record != until && t.mayHang(polls[next], until) {
		return Sighting{}
	}
	if next < len(polls) && polls[next].status.Up && polls[next].at < now+PollDelay && p.seen.Record != until {
		p.seen.Term = 0
		if polls[next].status.Role != p.seen.Role {
			return Sighting{}
		}
	}
	if p.seen.Role == "follower" && p.status.Leader == "" { // It may be a candidate, as in RoleOf.
		p.seen.Role = "not leading"
	}
	return p.seen
}

// mayHang reports whether the polls of a node may have got no answer at a record. The history shows that only with its
// next status, once a poll has timed out or the links of the clients are back.
func (t *Timeline) mayHang(next poll, r statement.Record) bool {
	node := next.seen.Node
	_, now := r.Span()
	if cut, _ := t.CutWhen(r); slices.Contains(cut, node+">client") || slices.Contains(cut, "client>"+node) {
		return true
	}
	stopsLater := func(f Fault) bool {
		isSilencing := t.Effects.Of(f.Kind).Silences || t.MayStop(&f, node)
		// A fault that has been under way for longer, such as a removal, may have deposed the node already.
		isAhead := r.Compare(f.effective) <= 0 && now-PollDelay <= f.Inject && f.Inject <= next.at
		return isSilencing && isAhead && slices.Contains(f.Nodes, node)
	}
	exitsLater := func(e *histories.Event) bool { return e.Node == node && now <= e.Time && e.Time <= next.at+PollDelay }
	return !next.status.Up && next.at < now+maxPollDelay && !slices.ContainsFunc(t.faults, stopsLater) &&
		!slices.ContainsFunc(t.exits, exitsLater)
}

// ElectionsIn returns the elections after one time, and until another.
func (t *Timeline) ElectionsIn(after, until time.Duration) []Election {
	return lists.Filter(t.Elections, func(e Election) bool { return after < e.At && e.At <= until })
}

// Report is the last status that a node has reported. Up is that of the last poll.
type Report struct {
	histories.Status
	Restarted bool // a fault has ended its process since
	Seen      Sighting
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
		report := Report{*polls[last].status, slices.ContainsFunc(t.Crashes(polls[last].at, until), isOwn), polls[last].seen}
		report.Up = polls[count-1].status.Up
		reports[node] = report
	}
	return reports
}
