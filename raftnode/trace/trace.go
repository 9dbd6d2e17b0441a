// Package trace records what a node did, as one line of JSON per protocol event, so that checkers can
// verify the invariants of Raft.
//
// [Event.AppendJSON] encodes an [Event], and a [Writer] appends lines to a file, which can be compressed.
// The events that explain a message are passed to the kernel before the message is sent: a killed
// process leaves no action unexplained. The file is not synced.
//
// Every line has
//
//	seq   from 1 in each incarnation, without gaps
//	inc   incarnation: the number of the node's start, from 1
//	time  of the write, Unix nanoseconds
//	node  the node's name
//	group the number of the Raft group as a string, if the node has several; each has its own seq
//	ev    the event, one of the kinds below
//
// and the fields of its kind, which the comments on [Kind] list. Nodes are written by name; "" means no
// node, and #ID a node whose name is unknown. A configuration is {"voters","outgoing","learners","next",
// "auto"}, in which all fields except voters are omitted if they are empty: outgoing is the other half of
// a joint configuration, next are the voters of that half that become learners, and auto means that the
// leader leaves the joint configuration automatically. h is the hash of the log up to an entry: a function
// of the entry's term, its data and the previous h. Two logs have equal h at an index exactly if they are
// identical up to that index. digest is the state machine's. Both are 16 hexadecimal digits.
package trace

import (
	"strconv"
)

// Kind is the type of an event. Its comment lists the fields.
type Kind uint8

const (
	// Boot: t, vote, commit, applied, last, lastTerm, h (of the last entry), snapIdx, snapTerm,
	// conf (at applied). The state from which the node starts; the first line of an incarnation. t and
	// vote are those that the node uses, the others are on its disk.
	Boot Kind = iota
	// Term: t. The term is durable.
	Term
	// Campaign: t. The node became a candidate in that term.
	Campaign
	// VotePersist: t, cand. The vote is durable.
	VotePersist
	// VoteSend: t, to, granted, candLast {t, i}. The node responded to the vote request of the
	// candidate to. A candidate's vote for itself is traced when it is durable. candLast
	// is zero if it is no longer known.
	VoteSend
	// Leader: t, last, lastTerm, h (of last), conf, voters. The node became leader. voters are the
	// nodes that voted for it; last is before the leader's own first entry.
	Leader
	// StepDown: t. The node stopped being the leader of that term.
	StepDown
	// Append: i, t (the entry's), h. The entry was appended, but is not durable yet.
	Append
	// ConfAppend: i, old, new. The last appended entry changes the configuration, from the active
	// one on this node, old, to new; new is omitted if the change is not possible.
	ConfAppend
	// Truncate: from. All entries from that index on were discarded.
	Truncate
	// Persist: uptoIdx, uptoTerm, t, vote, commit. All of these are durable.
	Persist
	// AckSend: to, t, i. The node acknowledged the entries up to i.
	AckSend
	// Commit: i, role, t. The role is [Bootstrap] for the first entries of a new cluster, which are
	// committed in term 1, without a leader.
	Commit
	// Apply: i, t (the entry's), h, digest.
	Apply
	// ConfApply: i, conf. The last applied entry made that configuration active.
	ConfApply
	// SnapTake: i, t (the entry's), h, digest, conf. A snapshot of the state at i is durable.
	SnapTake
	// SnapInstall: i, t (the entry's), h, digest, conf. A snapshot from the leader replaced log and
	// state, but is not durable yet.
	SnapInstall
	// Compact: i. The entries up to that index were removed from the log.
	Compact
	// Progress: t, peer, match, next. The leader's progress of a member changed.
	Progress
	// ReadConfirm: to, t. The node confirmed to the leader, which has reads to answer, that it follows it.
	ReadConfirm
	// ReadStart: id, unique in an incarnation. A round for pending reads began.
	ReadStart
	// ReadIndex: id, i. The round was confirmed at that index.
	ReadIndex
	// ReadServe: id, applied. The reads of the round were answered.
	ReadServe
	// PreVoteSend: t (the requested one), to. The node granted a pre-vote. No invariant needs the event; reports show
	// it with an election.
	PreVoteSend
)

var kindNames = [...]string{
	"boot", "term", "campaign", "votePersist", "voteSend", "leader", "stepDown", "append", "confAppend", "truncate",
	"persist", "ackSend", "commit", "apply", "confApply", "snapTake", "snapInstall", "compact", "progress",
	"readConfirm", "readStart", "readIndex", "readServe", "preVoteSend",
}

// Bootstrap is the role in a [Commit] of entries that no leader committed.
const Bootstrap = "bootstrap"

// String returns the value of the ev field.
func (k Kind) String() string { return kindNames[k] }

// Event is a protocol event. Which fields are used depends on Kind.
type Event struct {
	Kind     Kind
	T        uint64 // t
	I        uint64 // i, from
	Node     uint64 // cand, to, vote, peer
	Last     uint64 // last, uptoIdx, candLast.i, match
	LastTerm uint64 // lastTerm, uptoTerm, candLast.t
	Next     uint64
	Commit   uint64
	Applied  uint64
	Snap     uint64 // snapIdx
	SnapTerm uint64
	Hash     uint64 // h
	Digest   uint64
	ID       uint64
	Granted  bool
	Role     string
	Conf     Conf  // conf, old
	New      *Conf // omitted if nil
	Voters   []uint64
	Group    string // empty if the node has one
}

// Conf is a configuration.
type Conf struct {
	Voters, Outgoing, Learners, Next []uint64
	Auto                             bool
}

// Chain returns the hash of a log after an entry is appended: FNV-1a over the previous hash, the
// entry's term, and its data.
func Chain(before, term uint64, data []byte) uint64 {
	const offset, prime = 0xcbf29ce484222325, 0x100000001b3
	h := uint64(offset)
	for _, n := range [...]uint64{before, term} {
		for range 8 {
			h = (h ^ n&0xff) * prime
			n >>= 8
		}
	}
	for _, b := range data {
		h = (h ^ uint64(b)) * prime
	}
	return h
}

// Names maps IDs to names.
type Names map[uint64]string

func (n Names) of(id uint64) string {
	name, known := n[id]
	if !known && id != 0 {
		return "#" + strconv.FormatUint(id, 10)
	}
	return name
}

// AppendJSON appends the event's own fields, starting with ev, without braces.
func (e Event) AppendJSON(b []byte, names Names) []byte {
	l := line{b, names}
	l.b = append(append(append(l.b, `"ev":"`...), kindNames[e.Kind]...), '"')
	switch e.Kind {
	case Boot:
		e.appendBoot(&l)
	case Term, Campaign, StepDown:
		l.number("t", e.T)
	case VotePersist:
		l.number("t", e.T)
		l.node("cand", e.Node)
	case VoteSend:
		l.number("t", e.T)
		l.node("to", e.Node)
		l.boolean("granted", e.Granted)
		l.b = append(l.b, `,"candLast":{"t":`...)
		l.b = strconv.AppendUint(l.b, e.LastTerm, 10)
		l.b = append(l.b, `,"i":`...)
		l.b = append(strconv.AppendUint(l.b, e.Last, 10), '}')
	case Leader:
		l.number("t", e.T)
		l.number("last", e.Last)
		l.number("lastTerm", e.LastTerm)
		l.hash("h", e.Hash)
		l.conf("conf", e.Conf)
		l.nodes("voters", e.Voters)
	case AckSend:
		l.node("to", e.Node)
		l.number("t", e.T)
		l.number("i", e.I)
	case Progress:
		l.number("t", e.T)
		l.node("peer", e.Node)
		l.number("match", e.Last)
		l.number("next", e.Next)
	case ReadConfirm, PreVoteSend:
		l.node("to", e.Node)
		l.number("t", e.T)
	case ReadStart:
		l.number("id", e.ID)
	case ReadIndex:
		l.number("id", e.ID)
		l.number("i", e.I)
	case ReadServe:
		l.number("id", e.ID)
		l.number("applied", e.Applied)
	default:
		e.appendLogEvent(&l)
	}
	return l.b
}

func (e Event) appendBoot(l *line) {
	l.number("t", e.T)
	l.node("vote", e.Node)
	l.number("commit", e.Commit)
	l.number("applied", e.Applied)
	l.number("last", e.Last)
	l.number("lastTerm", e.LastTerm)
	l.hash("h", e.Hash)
	l.number("snapIdx", e.Snap)
	l.number("snapTerm", e.SnapTerm)
	l.conf("conf", e.Conf)
}

// appendLogEvent appends the fields of an event that concerns the log.
func (e Event) appendLogEvent(l *line) {
	switch e.Kind {
	case Append:
		l.number("i", e.I)
		l.number("t", e.T)
		l.hash("h", e.Hash)
	case ConfAppend:
		l.number("i", e.I)
		l.conf("old", e.Conf)
		if e.New != nil {
			l.conf("new", *e.New)
		}
	case Truncate:
		l.number("from", e.I)
	case Persist:
		l.number("uptoIdx", e.Last)
		l.number("uptoTerm", e.LastTerm)
		l.number("t", e.T)
		l.node("vote", e.Node)
		l.number("commit", e.Commit)
	case Commit:
		l.number("i", e.I)
		l.b = append(append(append(l.b, `,"role":"`...), e.Role...), '"')
		l.number("t", e.T)
	case Apply:
		l.number("i", e.I)
		l.number("t", e.T)
		l.hash("h", e.Hash)
		l.hash("digest", e.Digest)
	case ConfApply:
		l.number("i", e.I)
		l.conf("conf", e.Conf)
	case SnapTake, SnapInstall:
		l.number("i", e.I)
		l.number("t", e.T)
		l.hash("h", e.Hash)
		l.hash("digest", e.Digest)
		l.conf("conf", e.Conf)
	case Compact:
		l.number("i", e.I)
	}
}

// line is a JSON object that is being encoded.
type line struct {
	b     []byte
	names Names
}

func (l *line) key(name string) {
	l.b = append(append(append(l.b, ',', '"'), name...), '"', ':')
}

func (l *line) number(name string, n uint64) {
	l.key(name)
	l.b = strconv.AppendUint(l.b, n, 10)
}

func (l *line) boolean(name string, v bool) {
	l.key(name)
	l.b = strconv.AppendBool(l.b, v)
}

func (l *line) hash(name string, h uint64) {
	l.key(name)
	l.b = append(l.b, '"')
	const digits = "0123456789abcdef"
	for shift := 60; shift >= 0; shift -= 4 {
		l.b = append(l.b, digits[h>>shift&0xf])
	}
	l.b = append(l.b, '"')
}

func (l *line) node(name string, id uint64) {
	l.key(name)
	l.b = strconv.AppendQuote(l.b, l.names.of(id))
}

func (l *line) nodes(name string, ids []uint64) {
	l.key(name)
	l.list(ids)
}

func (l *line) list(ids []uint64) {
	l.b = append(l.b, '[')
	for i, id := range ids {
		if i > 0 {
			l.b = append(l.b, ',')
		}
		l.b = strconv.AppendQuote(l.b, l.names.of(id))
	}
	l.b = append(l.b, ']')
}

func (l *line) conf(name string, c Conf) {
	l.key(name)
	l.b = append(l.b, `{"voters":`...)
	l.list(c.Voters)
	for _, part := range [...]struct {
		name string
		ids  []uint64
	}{{"outgoing", c.Outgoing}, {"learners", c.Learners}, {"next", c.Next}} {
		if len(part.ids) > 0 {
			l.nodes(part.name, part.ids)
		}
	}
	if c.Auto {
		l.boolean("auto", true)
	}
	l.b = append(l.b, '}')
}
