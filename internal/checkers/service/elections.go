package service

import (
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// Elections lets [QuorumServes] judge a quorum without a leader long before its Bound, by what the statuses show. Such
// a quorum must keep beginning terms, and one of its first few dozen terms must have a leader.
//
// Only an undisturbed quorum is judged, so a fault of its links, disks or clocks explains any number of terms. Nodes
// that a fault has kept apart also get as much time again as they were apart, because TCP and most transports double
// the pauses between their retries.
type Elections struct {
	// Limit is how long a quorum that is asked may have neither a leader nor a new term. If it is 0, only the terms are
	// counted.
	Limit time.Duration
	// LinkDelay is the delay that the run adds to every message.
	LinkDelay time.Duration
}

// These constants say which correct systems [termLimit] allows for.
const (
	// chancePerElection is how often at most a correct system exceeds the limit in one election. A test with a hundred
	// elections then has a false alarm less than once in a million times.
	chancePerElection = 1e-8
	// narrowestRange is the least range of the random timeouts, as a share of a term. The Raft paper recommends a range
	// as long as the shortest timeout, which is two thirds of a term.
	narrowestRange = 0.1
	// leastCollision is the share of that range within which two timeouts collide even without a link delay, because of
	// fsyncs, or because the timeout is one of only a few ticks.
	leastCollision = 0.2
	// fewestTerms is the limit for quorums in which an election can hardly fail.
	fewestTerms = 36
)

// termLimit returns how many terms in a row a correct quorum may spend without a leader. Of its running nodes, eligible
// ones have logs with which they can win. term is the mean duration of these terms.
//
// A term has a leader if an eligible node times out first, and its request for a vote arrives before any other node
// times out. At worst all timers start together, so its timeout must be shorter than all others by a link delay. If
// some nodes are not eligible, that margin is two delays: each of their terms may restart all timers, as it does in
// etcd-raft, and their own timers then start one delay earlier. If the margin is the share c of the range from which m
// nodes draw their timeouts, one timeout is that much shorter than the others with the probability (1-c)^m. So each
// term has a leader with at least the probability p = eligible/m * (1-c)^m, and k terms in a row have none with at most
// (1-p)^k.
//
// The limit is the least k that makes this chancePerElection. For c = leastCollision it is 48 terms for two of three
// nodes, and 99 for three of five. A longer delay raises it, and one whose margin fills the narrowest range explains
// any number of terms.
func termLimit(running, eligible int, delay, term time.Duration) int {
	const unlimited = math.MaxInt32
	margin := delay
	if eligible < running {
		margin = 2 * delay
	}
	collision := leastCollision
	if margin > 0 {
		collision = max(collision, float64(margin)/(narrowestRange*float64(term)))
	}
	if collision >= 1 {
		return unlimited
	}
	success := float64(eligible) / float64(running) * math.Pow(1-collision, float64(running))
	terms := math.Ceil(math.Log(chancePerElection) / math.Log1p(-success))
	return int(min(max(terms, fewestTerms), unlimited))
}

// leaderless returns the times in which a quorum has exceeded a limit. quorums must not have noted any event.
func (limits Elections) leaderless(history []histories.Event, quorums *quorums) []checkers.Silence {
	showsLeader := func(e histories.Event) bool { return e.Status != nil && e.Status.Role == "leader" }
	if !slices.ContainsFunc(history, showsLeader) {
		return nil // The statuses may have no roles.
	}
	w := &electionWatch{limits: limits, reach: newReach(quorums), statuses: make(map[string]histories.Status)}
	for i := range history {
		e := &history[i]
		if e.Process >= 0 {
			w.operation(e)
			continue
		}
		if w.reach.note(e) {
			w.vacancy = nil
		}
		if e.Process == histories.Observer && e.Status != nil {
			w.status(e)
		}
		w.review(e.Time)
	}
	return w.found
}

// electionWatch follows the statuses of the quorum that must elect a leader.
type electionWatch struct {
	limits Elections
	reach  *reach
	// statuses has the last status of each node.
	statuses map[string]histories.Status
	sent     histories.Pairing
	// vacancy is nil unless the statuses show that the quorum has no leader.
	vacancy *vacancy
	found   []checkers.Silence

	// newestUpdate is the index of the last invocation of an update.
	newestUpdate int
	// level has the nodes whose logs are known to be equal, and levelAt is since when. They have committed the newest
	// update as a bare quorum, so each of them has stored it, and no leader has had anything to append since.
	level   []string
	levelAt time.Duration
}

// vacancy is a time in which one quorum has no leader, and commits no update.
type vacancy struct {
	// from is when the time began to count.
	from time.Duration
	// terms counts the new terms in which each member was seen. Polls may miss terms, which only delays a finding.
	terms map[string]int
	// firstTerm is the first of those terms, and firstTermAt is when it was seen.
	firstTerm   uint64
	firstTermAt time.Duration
	// asked has the members that got a request since the last new term, and askedAt is when the first one did.
	asked   map[string]bool
	askedAt time.Duration
	failed  int
	// isFound is true if the last silence that the watch has found is this one.
	isFound bool
}

// review begins or ends the vacancy after a change of the quorum or of a status.
func (w *electionWatch) review(at time.Duration) {
	switch {
	case !w.lacksLeader():
		w.vacancy = nil
	case w.vacancy == nil:
		w.vacancy = &vacancy{from: max(at, w.reach.settled), terms: make(map[string]int), asked: make(map[string]bool)}
	}
}

// lacksLeader reports whether all members of a quorum report their current terms, and none leads the highest one.
func (w *electionWatch) lacksLeader() bool {
	var highest, led uint64
	for _, member := range w.reach.members {
		status := w.statuses[member]
		if !status.Up || status.Term == 0 || status.AppliedTerm {
			return false
		}
		highest = max(highest, status.Term)
		if status.Role == "leader" {
			led = max(led, status.Term)
		}
	}
	return led < highest
}

// status counts a new term of a member. The quorum has spent only as many terms as each of its members has, because a
// node that campaigns alone may be waiting for another one to start.
func (w *electionWatch) status(e *histories.Event) {
	before := w.statuses[e.Node]
	w.statuses[e.Node] = *e.Status
	if e.Status.Role == "leader" && w.reach.since > w.levelAt {
		w.level = nil // A new leader appends an entry.
	}
	v, members := w.vacancy, w.reach.members
	isNewTerm := e.Status.Term > before.Term && slices.Contains(members, e.Node)
	if v == nil || !isNewTerm || e.Time < v.from || !w.lacksLeader() {
		return
	}
	clear(v.asked)
	v.terms[e.Node]++
	if v.firstTerm == 0 {
		v.firstTerm, v.firstTermAt = e.Status.Term, e.Time
	}
	if e.Status.Term <= v.firstTerm {
		return
	}
	spent := v.terms[e.Node]
	for _, member := range members {
		spent = min(spent, v.terms[member])
	}
	meanTerm := time.Duration(float64(e.Time-v.firstTermAt) / float64(e.Status.Term-v.firstTerm))
	// The newest term may still get a leader.
	wasted := spent - 1
	eligible := w.reach.eligible()
	if slices.Equal(members, w.level) {
		eligible = len(w.reach.quorums.traits.MayLead(members))
	}
	if limit := termLimit(len(members), eligible, w.limits.LinkDelay, meanTerm); wasted >= limit {
		w.accuse(v.from, e.Time, checkers.Leaderless{Terms: wasted, TermLimit: limit})
	}
}

// operation ends the vacancy at a successful update, and otherwise looks for a quorum that begins no term. Such a
// quorum must have been asked, because an idle group may sleep without a leader.
func (w *electionWatch) operation(e *histories.Event) {
	invoke := w.sent.Add(e)
	w.compareLogs(invoke, e)
	if invoke != nil && (e.Type == histories.OK || e.Refused) && histories.IsUpdate(invoke.F, invoke.Value) {
		if e.Type == histories.OK {
			w.reach.noteUpdate(invoke.Time, e.Time)
		}
		w.vacancy = nil
		w.review(e.Time)
		return
	}
	v := w.vacancy
	if v == nil || e.Time < v.from {
		return
	}
	if e.Type == histories.Invoke {
		if !e.Stale && slices.Contains(w.reach.members, e.Node) && w.reach.hasSteadyTimers() {
			if len(v.asked) == 0 {
				v.askedAt = e.Time
			}
			v.asked[e.Node] = true
		}
		return
	}
	if invoke == nil || e.Type == histories.OK || e.Refused || e.Cut || !slices.Contains(w.reach.members, invoke.Node) {
		return
	}
	v.failed++
	isLate := w.limits.Limit > 0 && invoke.Time >= v.askedAt+w.limits.Limit
	if isLate && len(v.asked) == len(w.reach.members) {
		w.accuse(v.askedAt, e.Time, checkers.Leaderless{Limit: w.limits.Limit})
	}
	if v.isFound {
		silence := &w.found[len(w.found)-1]
		if len(silence.Operations) < maxSilentOperations {
			silence.Operations = append(silence.Operations, histories.OperationOf(*invoke, *e))
		}
	}
}

// compareLogs keeps track of the nodes with equal logs. invoke is nil unless e completes an operation.
func (w *electionWatch) compareLogs(invoke, e *histories.Event) {
	switch {
	case e.Type == histories.Invoke && histories.IsUpdate(e.F, e.Value):
		w.newestUpdate = e.Index
		if w.level != nil && (w.reach.since <= w.levelAt || w.showsLeader()) {
			w.level = nil
		}
	case e.Type == histories.OK && invoke != nil && histories.IsUpdate(invoke.F, invoke.Value):
		w.level = nil
		if invoke.Index == w.newestUpdate && invoke.Time >= w.reach.since && w.reach.needsEveryMember() {
			w.level, w.levelAt = w.reach.members, e.Time
		}
	}
}

// showsLeader reports whether the last status of any node says that it leads.
func (w *electionWatch) showsLeader() bool {
	return slices.ContainsFunc(w.reach.quorums.nodes, func(node string) bool { return w.statuses[node].Role == "leader" })
}

// accuse adds the vacancy to the silences, or extends it if it exceeds the same limit as before.
func (w *electionWatch) accuse(from, to time.Duration, why checkers.Leaderless) {
	if !w.vacancy.isFound || w.found[len(w.found)-1].From != from {
		w.vacancy.isFound = true
		w.found = append(w.found, checkers.Silence{Quorum: w.reach.members, Since: w.reach.since, From: from, Updates: true})
	}
	silence := &w.found[len(w.found)-1]
	silence.To = to
	silence.Failed = w.vacancy.failed
	silence.Leaderless = &why
}
