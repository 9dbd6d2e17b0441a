// Package invariants checks the traces of a cluster's nodes for eighteen safety properties of Raft (see
// [Invariant]): at most one leader per term, matching logs, no acknowledgement of data that a crash can
// lose, and so on.
//
// Create a [Checker], add every line of every node's trace with [Read], and get the report with [Checker.Finish].
//
// The lines of one node must be in the order of the trace. The order between nodes does not matter, so
// traces are checked without comparing clocks: a check that needs another node's lines waits for
// [Checker.Finish]. Only Options.OneClock needs the real order.
//
// There are no false alarms: whatever a correct node may do after a crash, with delayed or repeated
// messages, or during a membership change, is not a violation, and a check that depends on a missing
// line is undecided. The price is that some checks miss an event that came too early. Some published
// invariants are not checked because correct runs break them: that a commit index is durable or never
// decreases over a restart, that there is one leader at a time, and that a leader has the committed
// entries by the term of the entry, rather than by the term of the commit.
//
// Every trace must extend to the end of the run, or messages that were never sent seem to be missing:
// stop the nodes before reading their traces, and call [Checker.Incomplete] for a host that lost power.
// [Checker.Checkpoint] checks the traces of running nodes.
package invariants

import (
	"fmt"
	"maps"
	"math"
	"slices"
)

// Options enable checks that need more than the traces.
type Options struct {
	// OneClock: events are added in the order in which they happened on all nodes. Only then are reads compared with
	// what other nodes had committed and confirmed (I16), and must a message have been sent before its effect: a vote
	// before the election, an acknowledgement before the leader counts it.
	OneClock bool
}

// Checker checks events. It is for one goroutine. An event takes constant time, amortised. Memory grows
// by about 100 bytes per index of the log, and with the number of terms, votes and membership changes.
type Checker struct {
	options Options
	ledger
	nodes    []*node
	byName   map[string]*node
	newest   *node             // the node of the last event
	holes    map[string]string // node to the reason why its trace is incomplete
	dataLost map[string]string // owner of a trace to the fault that may have removed durable data
	versions versions

	leaders     map[uint64]Event // by term
	ballots     map[nodeTerm]*ballot
	granted     map[link]eventRef // votes sent
	leaderships map[nodeTerm]*leadership
	acks        map[link]ack
	confs       map[uint64]confMark
	due, next   demands         // to check at the next [Checker.Checkpoint], and at the one after it
	voters      map[string]bool // members of the configurations of leaders
	// wrongConf says why no quorum can be judged, after a node has reported another configuration than its log has.
	wrongConf string

	committed mark           // the highest index committed so far, in the order of Add
	elected   []*leadership  // in the order of Add
	confirms  map[link]int64 // when a node last confirmed to a leader that it follows it; nil: no trace contains that

	group   string              // whose events are checked here
	groups  map[string]*Checker // of the other groups
	inOrder []*Checker          // the same, in the order of their first events
}

// nodeTerm is a node in a term.
type nodeTerm struct {
	node uint16
	term uint64
}

// link is a sender, a receiver and a term.
type link struct {
	from uint16
	to   string
	term uint64
}

// mark is an index with the event that reported it.
type mark struct {
	index  uint64
	source eventRef
}

func (m *mark) raise(index uint64, p eventRef) {
	if index > m.index {
		*m = mark{index, p}
	}
}

// New returns a checker without events.
func New(options Options) *Checker {
	return &Checker{
		options: options, byName: make(map[string]*node), holes: make(map[string]string), dataLost: make(map[string]string),
		versions: newVersions(),
		leaders:  make(map[uint64]Event), ballots: make(map[nodeTerm]*ballot), granted: make(map[link]eventRef),
		leaderships: make(map[nodeTerm]*leadership), acks: make(map[link]ack), confs: make(map[uint64]confMark),
		voters: make(map[string]bool), groups: make(map[string]*Checker),
	}
}

// Incomplete reports that lines of a node's trace are missing in a way that the other lines do not show,
// for example because its host lost power.
func (c *Checker) Incomplete(node, why string) {
	if _, known := c.holes[node]; !known {
		c.holes[node] = why
	}
	for _, group := range c.inOrder {
		group.Incomplete(node, why)
	}
}

// Complete reports whether no line is known to be missing in any trace.
func (c *Checker) Complete() bool {
	return len(c.holes) == 0 && !slices.ContainsFunc(c.inOrder, func(group *Checker) bool { return !group.Complete() })
}

// DataLost reports that a fault removed durable data of a node, or may have: its files were changed or
// emptied. Such a node may restart with less data, or with lower incarnation numbers. Its later
// behaviour is checked as usual: a second vote in a term is a violation, whatever removed the first.
func (c *Checker) DataLost(owner, why string) { c.dataLost[owner] = why }

// maxIndex prevents an overflow of sums of indexes. No log is that long.
const maxIndex = 1 << 60

func (e *Event) plausible() bool {
	highest := max(e.Index, e.From, e.Last, e.SnapIndex, e.UpTo, e.Commit, e.Applied, e.Match, e.Next, e.CandLast.Index)
	return highest < maxIndex && e.Incarnation < math.MaxUint32 && e.missing() == ""
}

// Add adds the next event of its node. It keeps the configurations that e points to.
func (c *Checker) Add(e Event) {
	if e.Group != c.group {
		c = c.checkerOf(e.Group)
	}
	n := c.node(e.Node)
	if !c.inSequence(n, &e) {
		return
	}
	if n.pending.index > 0 && e.Kind != ConfApply {
		c.finishCommit(n, nil)
	}
	switch e.Kind {
	case Boot:
		c.boot(n, &e)
	case Term:
		c.durableTerm(n, &e)
	case VotePersist:
		c.durableTerm(n, &e)
		c.durableVote(n, e.Term, e.Candidate, n.at(&e))
	case Campaign:
		c.campaign(n, &e)
	case VoteSend:
		c.voteSend(n, &e)
	case Leader:
		c.leader(n, &e)
	case StepDown:
		n.leadership = nil
	case Append:
		c.append(n, &e)
	case ConfAppend:
		c.confAppend(n, &e)
	case Truncate:
		c.truncate(n, &e)
	case Persist:
		c.persist(n, &e)
	case AckSend:
		c.ackSend(n, &e)
	case Commit:
		c.commit(n, &e)
	case Apply:
		c.apply(n, &e)
	case ConfApply:
		c.confApply(n, &e)
	case ConfUse:
		c.confUse(n, &e)
	case SnapTake:
		c.snapTake(n, &e)
	case SnapInstall:
		c.snapInstall(n, &e)
	case Compact:
		c.compact(n, &e)
	case Progress:
		c.progress(n, &e)
	case ReadConfirm:
		c.readConfirm(n, &e)
	case ReadStart, ReadIndex, ReadServe:
		c.read(n, &e)
	case Other, PreVoteSend:
	}
}

// Finish performs the checks that need the traces of all nodes and returns the report. The checker
// cannot be used afterwards.
func (c *Checker) Finish() Report {
	for _, n := range c.nodes {
		if n.pending.index > 0 {
			c.finishCommit(n, nil)
		}
	}
	c.checkpoint()
	c.checkpoint()
	report := c.report()
	if len(c.holes) > 0 {
		report.Incomplete = c.holes
	}
	for _, group := range c.inOrder {
		report.addGroup(group.Finish(), group.group)
	}
	return report
}

// node returns the state of a node.
func (c *Checker) node(name string) *node {
	if c.newest != nil && c.newest.name == name {
		return c.newest
	}
	n := c.byName[name]
	if n == nil {
		n = &node{name: name, number: uint16(len(c.nodes))}
		c.nodes = append(c.nodes, n)
		c.byName[name] = n
	}
	c.newest = n
	return n
}

// inSequence reports whether the event is the next one of its node, or a later one: then the state of
// the node is unknown.
func (c *Checker) inSequence(n *node, e *Event) bool {
	started := e.Kind == Boot && e.Seq == 1
	switch {
	case !e.plausible():
		c.markMissing(n, fmt.Sprintf("incarnation %d, line %d has impossible values", e.Incarnation, e.Seq))
		return false
	case started && n.seq > 0 && c.revertedByFault(n, e):
		c.undecide(Durability, c.dataLost[e.owner()])
		n.forget(c.dataLost[e.owner()])
		n.term = 0
	case started && c.options.OneClock && n.seq > 0 && e.Incarnation <= n.incarnation:
		c.checks[Membership]++
		c.violated(Membership, []Event{*e},
			"%s started with number %d after its start %d: either the number was lost, or a new member has the ID of an "+
				"earlier one.",
			n.name, e.Incarnation, n.incarnation)
		return false
	case e.Incarnation < n.incarnation || e.Incarnation == n.incarnation && e.Seq <= n.seq:
		c.markMissing(n, fmt.Sprintf("incarnation %d, line %d is out of order", e.Incarnation, e.Seq))
		return false
	case e.Kind == Boot && e.Seq != 1:
		c.markMissing(n, fmt.Sprintf("line %d of incarnation %d is a start", e.Seq, e.Incarnation))
		return false
	case started && (e.Incarnation == n.incarnation+1 || (n.seq > 0 || e.startsEmpty()) && c.unchanged(n, e)):
	case started:
		c.markMissing(n, fmt.Sprintf("incarnation %d and earlier ones are missing", e.Incarnation-1))
	case e.Incarnation != n.incarnation:
		c.markMissing(n, fmt.Sprintf("the start of incarnation %d is missing", e.Incarnation))
	case e.Seq != n.seq+1:
		c.markMissing(n, fmt.Sprintf("incarnation %d, lines %d to %d are missing", e.Incarnation, n.seq+1, e.Seq-1))
	}
	n.incarnation, n.seq = e.Incarnation, e.Seq
	return true
}

// revertedByFault reports whether a node restarts with older data because of a fault.
func (c *Checker) revertedByFault(n *node, boot *Event) bool {
	if _, may := c.dataLost[boot.owner()]; !may {
		return false
	}
	vote := c.ballots[nodeTerm{n.number, boot.Term}]
	return boot.Incarnation != n.incarnation+1 || boot.Term < n.term || boot.Last < n.required.index ||
		vote != nil && vote.candidate != boot.Vote
}

// unchanged reports whether a node starts with the data that it had at its last line. A start gets a
// number before it is traced, and is traced before the node sends a message. So a node that was killed
// in between has a number without lines, and its data is unchanged. Every start is also checked for a
// log that the node had.
func (c *Checker) unchanged(n *node, boot *Event) bool {
	vote := c.ballots[nodeTerm{n.number, boot.Term}]
	return boot.Incarnation > n.incarnation && boot.Term == n.term &&
		(boot.Vote == "" || vote != nil && vote.candidate == boot.Vote)
}

// startsEmpty reports whether a start finds neither a log nor members. A new member whose first start failed before it
// was traced starts like that, so its trace may begin with a later incarnation.
func (e *Event) startsEmpty() bool { return e.Last == 0 && e.Conf != nil && len(e.Conf.Voters) == 0 }

// markMissing records that lines of a node are missing, and discards the state that they may have
// changed.
func (c *Checker) markMissing(n *node, what string) {
	c.Incomplete(n.name, what)
	n.forget("the trace of " + n.name + " is incomplete: " + what)
}

// missingTrace returns why a node's trace cannot prove that an event did not happen; "" if it can.
func (c *Checker) missingTrace(node string) string {
	if what, incomplete := c.holes[node]; incomplete {
		return "the trace of " + node + " is incomplete: " + what
	}
	if n := c.byName[node]; n == nil || n.seq == 0 {
		return "there is no trace of " + node
	}
	return ""
}

// missingTraces is missingTrace for several nodes.
func (c *Checker) missingTraces(nodes ...string) string {
	for _, node := range nodes {
		if why := c.missingTrace(node); why != "" {
			return why
		}
	}
	return ""
}

// Untraced tells the checker that the cluster has a node without a trace. The other traces may not name it: that of a
// follower does not say who else is a member.
func (c *Checker) Untraced(node string) { c.voters[node] = true }

// allNodes returns all nodes with a trace or in a configuration, sorted.
func (c *Checker) allNodes() []string {
	names := slices.Collect(maps.Keys(c.voters))
	for _, n := range c.nodes {
		names = append(names, n.name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// event returns the event of a reference, as evidence. The caller adds the relevant fields.
func (c *Checker) event(p eventRef) Event {
	return Event{Node: c.nodes[p.node].name, Incarnation: uint64(p.incarnation), Seq: p.seq, Time: p.time, Kind: p.kind}
}

func (c *Checker) indexEvent(m mark) Event {
	e := c.event(m.source)
	if e.Kind == Persist {
		e.UpTo = m.index
	} else {
		e.Index = m.index
	}
	return e
}

func (c *Checker) versionEvent(index uint64, v *version) Event {
	e := c.event(v.seen)
	e.Hash = v.hash
	switch e.Kind {
	case Boot, Leader:
		e.Last, e.LastTerm = index, v.term
	default:
		e.Index, e.Term = index, v.term
	}
	return e
}
