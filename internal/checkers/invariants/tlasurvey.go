package invariants

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

// tlaSurvey is what the traces of etcd-raft tell about each other. Memory grows with the number of acknowledgements.
type tlaSurvey struct {
	events    uint64
	owners    map[tlaID]string
	starts    map[tlaID]uint64
	loaded    map[tlaID]bool // the member's first start is complete
	promises  map[promise]delivery
	terms     map[memberTerm]*tlaTerm
	elections map[uint64]*tlaElection // by term
	disputed  bool                    // a term has two elections
	initial   uint64                  // the number of entries before the first election
}

// promise is a response that needs durable state: an acknowledgement, or a granted vote with index 0. A member sends
// both to itself, too.
type promise struct {
	from, to    tlaID
	term, index uint64
}

// promise returns the message of the line, and whether the message is a promise.
func (l *tlaLine) promise() (promise, bool) {
	m := &l.Message
	return promise{m.From, m.To, m.Term, m.Index},
		!m.Reject && (m.Type == "MsgVoteResp" && m.Index == 0 || m.Type == "MsgAppResp" && m.Index > 0)
}

func (l *tlaLine) sends() bool { return strings.HasPrefix(l.Name, "Send") }

// delivery is the fate of a promise.
type delivery struct {
	// start is the last incarnation that queued the promise. The copies of earlier ones may have been lost in a crash.
	start    uint64
	received bool
}

type memberTerm struct {
	member tlaID
	term   uint64
}

// tlaTerm is what a member did in a term.
type tlaTerm struct {
	lastTerm     uint64 // in its vote requests; 0: it sent none
	acknowledged uint64
	elected      bool
	commit       uint64
	// The same according to the requests that its followers received.
	followed       bool
	followedCommit uint64
}

type tlaElection struct {
	leader tlaID
	last   Position
}

// initialTerm stands for the term of entries that no leader appended: those of Bootstrap, or of a first snapshot.
const initialTerm = 1

func newTLASurvey() *tlaSurvey {
	return &tlaSurvey{
		owners: make(map[tlaID]string), starts: make(map[tlaID]uint64), promises: make(map[promise]delivery),
		terms: make(map[memberTerm]*tlaTerm), elections: make(map[uint64]*tlaElection), loaded: make(map[tlaID]bool),
	}
}

func (s *tlaSurvey) term(member tlaID, term uint64) *tlaTerm {
	key := memberTerm{member, term}
	if s.terms[key] == nil {
		s.terms[key] = new(tlaTerm)
	}
	return s.terms[key]
}

func (s *tlaSurvey) add(owner string, l *tlaLine) error {
	switch other, known := s.owners[l.Node]; {
	case known && other != owner:
		return fmt.Errorf("the trace of %s has member %d, too: each node needs its own file and ID", other, l.Node)
	case !known && l.Name != "InitState":
		return fmt.Errorf("the start of member %d is missing: its first event is %q, not InitState", l.Node, l.Name)
	case !known && len(s.owners) == math.MaxUint16:
		return fmt.Errorf("the traces have more than %d members", math.MaxUint16)
	}
	if l.Name == "BecomeFollower" && !s.loaded[l.Node] {
		if l.State.Vote != 0 {
			return fmt.Errorf("member %d has voted before its first start: a restarted node must append to its trace", l.Node)
		}
		s.loaded[l.Node] = true
	}
	s.events++
	own := s.term(l.Node, l.State.Term)
	own.commit = max(own.commit, l.State.Commit)
	switch l.Name {
	case "InitState":
		s.owners[l.Node] = owner
		s.starts[l.Node]++
	case "BecomeCandidate": // a crash may have undone an earlier campaign in this term, with another log
		own.lastTerm = 0
	case "SendRequestVoteRequest":
		own.lastTerm = max(l.Message.LogTerm, initialTerm)
	case "BecomeLeader":
		own.elected = true
		s.disputed = s.disputed || s.elections[l.State.Term] != nil
		s.elections[l.State.Term] = &tlaElection{l.Node, Position{own.lastTerm, l.Last}}
	case "ReceiveAppendEntriesRequest":
		leader := s.term(l.Message.From, l.Message.Term)
		leader.followed, leader.followedCommit = true, max(leader.followedCommit, l.Message.Commit)
	}
	if p, promises := l.promise(); promises {
		d := s.promises[p]
		if l.sends() {
			d.start, own.acknowledged = s.starts[l.Node], max(own.acknowledged, p.index)
		} else {
			d.received = true
		}
		s.promises[p] = d
	}
	return nil
}

// finish completes the elections, and reports the members whose traces lack lines.
func (s *tlaSurvey) finish(incomplete func(member, why string)) {
	const why = "another event shows a message of this member that its trace lacks: the logger must append every " +
		"event to the file, without a buffer or sampling"
	for p, d := range s.promises {
		if d.start == 0 {
			incomplete(p.from.String(), why)
		}
	}
	for key, t := range s.terms {
		if t.followed && (!t.elected || t.followedCommit > t.commit) {
			incomplete(key.member.String(), why)
		}
	}
	terms := slices.Sorted(maps.Keys(s.elections))
	for i, term := range terms {
		e := s.elections[term]
		if i == 0 {
			s.initial = e.last.Index
		}
		// A sole voter sends no vote request. Its last entry is of the last term of which it kept an entry.
		for j := i - 1; j >= 0 && e.last.Term == 0; j-- {
			if s.elections[terms[j]].last.Index < min(e.last.Index, s.term(e.leader, terms[j]).acknowledged) {
				e.last.Term = terms[j]
			}
		}
	}
}

// termAt returns the term of an entry in the log of the leader of a term.
func (s *tlaSurvey) termAt(term, index uint64) uint64 {
	for {
		switch e := s.elections[term]; {
		case e != nil && index > e.last.Index:
			return term
		case e == nil || e.last.Term >= term:
			return initialTerm
		default:
			term = e.last.Term
		}
	}
}
