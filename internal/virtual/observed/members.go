package observed

// The records of this file are about configurations, snapshots and a leader's view of its followers.

// Conf is a configuration, with the IDs of its members. Outgoing is empty unless it is joint.
type Conf struct{ Voters, Outgoing, Learners []uint64 }

// Details are the fields of the rare kinds of records.
type Details struct {
	Conf *Conf
	// Given is the configuration that the library has got from its storage or from a snapshot, or nil.
	Given    *Conf
	Snapshot Position // the latest one of the member
	Commit   Position // zero if the library does not know it
	Applied  uint64
	IsTrial  bool // the campaign may have only a pre-vote
}

// AppendedChange is [Member.Appended] for a change of the members. conf is the new configuration if that takes effect
// at once, and nil if it does so when the entry is applied.
func (m *Member) AppendedChange(at Position, data []byte, conf *Conf) {
	m.add(Record{Kind: Appended, At: at, Digest: Digest(data), Details: &Details{Conf: conf}})
}

// Uses records the configuration of the member. given is what it has just been told to use, or nil.
func (m *Member) Uses(conf, given *Conf) {
	m.add(Record{Kind: Uses, Details: &Details{Conf: conf, Given: given}})
}

// UsesLatest is [Member.Uses] for a member that is to use the latest configuration in its log or its snapshot.
func (m *Member) UsesLatest(conf *Conf, last, snapshot Position) {
	m.add(Record{Kind: Uses, At: last, Details: &Details{Conf: conf, Snapshot: snapshot}})
}

// Changed records the configuration of a leader that has applied a change.
func (m *Member) Changed(conf *Conf) { m.add(Record{Kind: Changed, Details: &Details{Conf: conf}}) }

// Campaigns records that the member is about to ask for votes. A trial has its present term, and any other campaign
// the next one. commit and applied may be zero.
func (m *Member) Campaigns(term uint64, isTrial bool, commit Position, applied uint64) {
	m.add(Record{Kind: Campaigns, Term: term, Details: &Details{IsTrial: isTrial, Commit: commit, Applied: applied}})
}

// Took records that the member has stored a snapshot of its own state.
func (m *Member) Took(at Position, conf *Conf) {
	m.add(Record{Kind: Took, At: at, Details: &Details{Conf: conf}})
}

// Installs records that the member replaces its state by a snapshot of the leader. conf may be nil. commit is that of
// a member which also discards its log, and otherwise zero.
func (m *Member) Installs(at Position, conf *Conf, commit Position) {
	m.add(Record{Kind: Installs, At: at, Details: &Details{Conf: conf, Commit: commit}})
}

// Compacts records that the member removes its entries up to an index.
func (m *Member) Compacts(index uint64) { m.add(Record{Kind: Compacts, At: Position{Index: index}}) }

// Leadership is one term that a member leads. Its methods must not be called concurrently.
type Leadership struct {
	member  *Member
	term    uint64
	matches map[uint64]uint64 // by follower: the last one that was recorded
}

// Leadership returns the term of the last call of [Member.Elected]. It is nil if m is, or before that call.
func (m *Member) Leadership() *Leadership {
	if m == nil {
		return nil
	}
	return m.leadership
}

// Matched records the match index and the next index of a member, if the former has changed. l may be nil.
func (l *Leadership) Matched(id, match, next uint64) {
	if l != nil && id != l.member.ID && l.matches[id] != match {
		l.matches[id] = match
		l.member.add(Record{Kind: Matched, Term: l.term, To: id, At: Position{Index: match}, Next: next})
	}
}
