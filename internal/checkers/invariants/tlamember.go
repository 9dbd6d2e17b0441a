package invariants

import (
	"fmt"
	"slices"
)

// tlaMember translates the lines of one member of etcd-raft into events.
type tlaMember struct {
	checker     *Checker
	survey      *tlaSurvey
	name, owner string

	line             *tlaLine // in translation
	starts           uint64   // including those that ended before the member had loaded its state
	starting         bool
	incarnation, seq uint64

	// log has the terms of the entries from index 1 on, as far as they are known. The real log, of length last, is
	// longer after a start with entries of unknown origin.
	log  []uint64
	last uint64
	// intact is the index up to which no entry was replaced since the last promise. Beyond it, the disk may have the old
	// entries or the new ones.
	intact uint64
	commit uint64

	promised, voted uint64   // the last terms with any promise, and with a vote
	candidate       Position // the last entry in the last vote request
	voters          []string // for this member, since its last campaign
	leads           bool
	matches         map[tlaID]uint64
}

// maxInitial bounds the entries that have no event, and with them the memory that a wrong index can demand.
const maxInitial = 1 << 16

func (m *tlaMember) translate(l *tlaLine) error {
	if index := max(l.Last, l.Message.Index); index > m.survey.events+maxInitial {
		return fmt.Errorf("index %d after %d events: the traces must begin with a new cluster", index, m.survey.events)
	}
	m.line = l
	switch {
	case l.Name == "InitState": // before the library loads term and vote
		m.starts++
		m.starting = true
		return nil
	case l.Name == "ApplyConfChange": // also in the middle of a start, and of the installation of a snapshot
		return nil
	case m.starting:
		m.boot()
	}
	if m.leads && l.Role != "StateLeader" {
		m.leads = false
		m.emit(Event{Kind: StepDown, Term: l.State.Term})
	}
	m.updateLog()
	m.updateCommit()
	switch p, promises := l.promise(); {
	case l.Name == "BecomeCandidate":
		m.voters = nil
		m.emit(Event{Kind: Campaign, Term: l.State.Term})
	case l.Name == "BecomeLeader":
		m.leads, m.matches = true, make(map[tlaID]uint64)
		slices.Sort(m.voters)
		m.emitWithLog(Event{Kind: Leader, Term: l.State.Term, Conf: l.conf(), Voters: slices.Clone(m.voters)})
	case l.Name == "ReceiveRequestVoteRequest":
		m.candidate = Position{max(l.Message.LogTerm, initialTerm), l.Message.Index}
	case promises && l.sends():
		m.sent(p)
	case promises && p.term == l.State.Term:
		m.received(p)
	}
	return nil
}

func (m *tlaMember) emit(e Event) {
	m.seq++
	e.Node, e.Owner, e.Incarnation, e.Seq, e.Time = m.name, m.owner, m.incarnation, m.seq, m.line.time
	m.checker.Add(e)
}

// emitWithLog adds the end of the log to an event. The term serves as the hash, since index and term identify a log.
func (m *tlaMember) emitWithLog(e Event) {
	end := m.end()
	e.Last, e.LastTerm, e.Hash = end.Index, end.Term, Hash(end.Term)
	m.emit(e)
}

func (m *tlaMember) known() uint64 { return uint64(len(m.log)) }

func (m *tlaMember) end() Position {
	if len(m.log) == 0 {
		return Position{}
	}
	return Position{m.log[len(m.log)-1], m.known()}
}

// boot omits a term and a vote that the member never promised. A process may read them from a file that is not synced,
// and may lose them at a later power failure.
func (m *tlaMember) boot() {
	l := m.line
	m.incarnation++
	m.starting, m.leads, m.seq = false, false, 0
	m.log = m.log[:min(m.known(), m.intact, l.Last)]
	m.intact, m.commit, m.promised = maxIndex, min(l.State.Commit, m.known()), min(l.State.Term, m.promised)
	e := Event{Kind: Boot, Term: m.promised, Commit: m.commit}
	if l.State.Term == m.voted {
		e.Vote = l.State.Vote.String()
	} else if b := m.checker.ballots[nodeTerm{m.checker.node(m.name).number, e.Term}]; b != nil {
		e.Vote = b.candidate // the vote of another term says nothing about this one
	}
	m.emitWithLog(e)
}

func (m *tlaMember) updateLog() {
	l := m.line
	if p, promises := l.promise(); m.leads || l.Name == "BecomeLeader" {
		m.adopt(l.State.Term, l.Last)
	} else if promises && l.sends() && p.index > m.commit { // committed entries are acknowledged without a comparison
		m.adopt(p.term, p.index)
	}
	if l.Last < m.known() {
		m.truncate(l.Last)
	}
	m.last = l.Last
}

// adopt makes the log equal to that of the leader of a term, up to an index.
func (m *tlaMember) adopt(term, index uint64) {
	var missing []uint64 // terms, from the last entry backwards
	for ; index > 0; index-- {
		term = m.survey.termAt(term, index)
		if index <= m.known() && m.log[index-1] == term {
			break
		}
		missing = append(missing, term)
	}
	if len(missing) > 0 && index < m.last {
		m.truncate(index)
	}
	for _, term := range slices.Backward(missing) {
		m.log = append(m.log, term)
		m.emit(Event{Kind: Append, Index: m.known(), Term: term, Hash: Hash(term)})
	}
}

// truncate removes the entries after an index, known or not.
func (m *tlaMember) truncate(index uint64) {
	m.intact = min(m.intact, index)
	if index < m.known() {
		m.log = m.log[:index]
		m.emit(Event{Kind: Truncate, From: index + 1})
	}
}

func (m *tlaMember) updateCommit() {
	index := min(m.line.State.Commit, m.known())
	if index == m.commit || index == 0 {
		return
	}
	m.commit = index
	role := "follower"
	switch {
	case m.leads:
		role = "leader"
		// An event ConfApply needs the index of the change, which no line has.
		if n, conf := m.checker.node(m.name), m.line.conf(); n.conf == nil || !n.conf.equal(conf) {
			n.conf = conf
		}
	case index <= m.survey.initial:
		role = "bootstrap"
	}
	m.emit(Event{Kind: Commit, Index: index, Term: m.line.State.Term, Role: role})
}

func (l *tlaLine) conf() *Conf {
	var names [2][]string
	for i, members := range l.Conf {
		for _, member := range members {
			names[i] = append(names[i], member.String())
		}
	}
	conf := &Conf{Voters: names[0], Outgoing: names[1]}
	conf.sort()
	return conf
}

// sent translates a promise that reached its receiver: the state of this line must have become durable before.
func (m *tlaMember) sent(p promise) {
	if d := m.survey.promises[p]; !d.received || d.start != m.starts {
		return
	}
	m.promised, m.intact = p.term, maxIndex
	m.emit(Event{Kind: Persist, Term: p.term, UpTo: m.known(), UpToTerm: m.end().Term})
	if p.index > 0 {
		m.emit(Event{Kind: AckSend, Term: p.term, To: p.to.String(), Index: p.index})
		return
	}
	m.voted = p.term
	if p.to == p.from {
		m.candidate = m.end()
	}
	m.emit(Event{Kind: VotePersist, Term: p.term, Candidate: p.to.String()})
	m.emit(Event{Kind: VoteSend, Term: p.term, To: p.to.String(), Granted: true, CandLast: m.candidate})
}

// received translates a promise of the current term.
func (m *tlaMember) received(p promise) {
	switch from := p.from.String(); {
	case p.index == 0 && !slices.Contains(m.voters, from):
		m.voters = append(m.voters, from)
	case m.leads && p.index > m.matches[p.from]:
		m.matches[p.from] = p.index
		m.emit(Event{Kind: Progress, Term: p.term, Peer: from, Match: p.index, Next: p.index + 1})
	}
}
