// Package observed records what the Raft libraries in a simulated program do.
//
// The hooks that package libraries adds to a library call [Start] for each instance, and then the methods of its
// [Member]. The simulator collects these calls in a [Recording], in the order in which they happened on all nodes.
//
// Every library imports this package, so it imports as little as it can: a change here makes Go compile all that
// depends on the library again.
package observed

import (
	"hash/crc64"
	"os"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

// Position identifies an entry, and with it the whole log up to that entry (Raft paper 5.3).
type Position struct{ Index, Term uint64 }

// Kind says which method has made a [Record].
type Kind uint8

// The kinds of records.
const (
	Started Kind = iota
	Elected
	Appended
	Committed
	Adopts
	Voted
	Acknowledged
	Applied
	Uses
	Changed
	Campaigns
	Matched
	Took
	Installs
	Compacts
)

// Record is one call of a hook. Its kind decides which fields it has.
type Record struct {
	Kind   Kind
	Time   int64 // Unix nanoseconds of the simulation, whatever the node's clock says
	Member *Member
	Term   uint64
	At     Position
	Digest uint64 // of an entry, or of the candidate as the library stores it
	To     uint64 // the member that gets a vote or an acknowledgement
	Sent   bool   // the vote or acknowledgement is known to have left the library and its storage
	Next   uint64 // the next index of a follower
	*Details
}

// Member is one instance of a library, from its start until it is shut down or its process ends.
type Member struct {
	Node string
	State
	// Resumes is true if its process has shut down an earlier instance, whose storage this one may or may not have.
	Resumes bool

	recording  *Recording
	commit     uint64 // the last index of Committed
	stopped    bool
	leadership *Leadership
}

// State is what an instance has read from its storage.
type State struct {
	ID             uint64
	Term           uint64
	VoteTerm, Vote uint64 // Vote is like the Digest of a vote
	Last, Snapshot Position
	LastApplied    uint64
}

// Recording has the records of one test.
type Recording struct {
	// Records may be read when no node runs any more.
	Records []Record
	// Ended says why later calls were not recorded. It is empty if all were.
	Ended string

	elected func(node string, term uint64)

	mu        sync.Mutex         // is never held while time passes
	instances map[string]*Member // by node: the latest one in its present process, or nil
	queued    map[reply]int      // the index of the latest record of each reply that nobody has received
	hasLeader bool
	lostKinds uint32 // has a bit for each kind that is no longer recorded
}

// reply is a vote, whose index is 0, or an acknowledgement.
type reply struct{ from, to, term, index uint64 }

// maxRecords bounds the memory of a recording to about 160 MB.
const maxRecords = 2_000_000

// IsFull reports whether the recording has ended because of its size.
func (r *Recording) IsFull() bool { return r != nil && len(r.Records) == maxRecords }

// current is the recording of the test that runs. A simulator runs one test at a time.
var current *Recording

// Begin begins the recording of a test. elected is called for each new leader, outside of its process.
func Begin(elected func(node string, term uint64)) *Recording {
	current = &Recording{elected: elected, instances: make(map[string]*Member), queued: make(map[reply]int)}
	return current
}

// End ends the recording of a test, so that [Start] returns nil.
func End() { current = nil }

// ProcessStarts must be called before each process of a node. r may be nil.
func (r *Recording) ProcessStarts(node string) {
	if r != nil {
		r.locked(func() { r.instances[node] = nil })
	}
}

// locked calls do with the lock, outside of the caller's process, which therefore cannot be killed meanwhile.
func (r *Recording) locked(do func()) {
	defer hooks.Leave().Enter()
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
}

// Start records that the caller has started an instance. It returns nil if that is not observed.
func Start(state State) *Member {
	r := current
	if r == nil {
		return nil
	}
	node, _ := os.Hostname() // the simulated kernel always answers
	m := &Member{Node: node, State: state, recording: r}
	var earlier *Member
	var isNode bool
	r.locked(func() {
		earlier, isNode = r.instances[node]
		if !isNode {
			return
		}
		r.instances[node] = m
		m.Resumes = earlier != nil && earlier.stopped && earlier.ID == m.ID
		if earlier != nil && !m.Resumes {
			r.end("a process has started the Raft library twice, as for several Raft groups")
		}
	})
	if !isNode {
		return nil
	}
	m.add(Record{Kind: Started})
	return m
}

// Stopped records that the instance was shut down, so that the next one of its process is a restart. m may be nil.
func (m *Member) Stopped() {
	if m != nil {
		m.recording.locked(func() { m.stopped = true })
	}
}

// end ends the recording, unless it has ended before. The caller holds the lock.
func (r *Recording) end(why string) {
	if r.Ended == "" {
		r.Ended = why
	}
}

// Unreadable records that the caller could not read the state of an instance.
func Unreadable() {
	if r := current; r != nil {
		r.locked(func() { r.end("the stored vote of a node could not be read") })
	}
}

// LoseAll ends the recording after a panic in a hook without which the other records would be misread.
func LoseAll() {
	if r := current; r != nil {
		r.locked(func() { r.end("the code that Capsize adds to it has panicked") })
	}
}

// Lose discards the further records of some kinds after a panic in their hook, which would record only a part of them.
func Lose(kinds ...Kind) {
	if r := current; r != nil {
		r.locked(func() {
			for _, kind := range kinds {
				r.lostKinds |= 1 << kind
			}
		})
	}
}

func (m *Member) add(record Record) {
	r := m.recording
	r.locked(func() {
		if len(r.Records) == maxRecords {
			r.end("the test is too long")
		}
		if r.Ended != "" || r.lostKinds&(1<<record.Kind) != 0 {
			return
		}
		record.Member = m
		record.Time = time.Now().UnixNano()
		switch {
		case record.Sent:
		case record.Kind == Voted:
			r.queued[reply{m.ID, record.To, record.Term, 0}] = len(r.Records)
		case record.Kind == Acknowledged:
			r.queued[reply{m.ID, record.To, record.Term, record.At.Index}] = len(r.Records)
		}
		r.Records = append(r.Records, record)
	})
}

// Elected records that the member leads a term. last is the end of its log before its own first entry.
func (m *Member) Elected(term uint64, last Position) {
	m.leadership = &Leadership{member: m, term: term, matches: make(map[uint64]uint64)}
	m.add(Record{Kind: Elected, Term: term, At: last})
	r := m.recording
	var oneGroup bool
	r.locked(func() {
		r.hasLeader = r.hasLeader || r.Ended == ""
		oneGroup = r.hasLeader // a later instance is probably a restart within the process
	})
	if oneGroup {
		defer hooks.Leave().Enter()
		r.elected(m.Node, term)
	}
}

// Appended records an entry of a leader, before that stores or sends it.
func (m *Member) Appended(at Position, data []byte) {
	m.add(Record{Kind: Appended, At: at, Digest: Digest(data)})
}

// Committed records the commit index of a leader.
func (m *Member) Committed(index uint64) {
	if index > m.commit {
		m.commit = index
		m.add(Record{Kind: Committed, At: Position{Index: index}})
	}
}

// Adopts records that a follower is about to discard whatever conflicts with an entry of its leader.
func (m *Member) Adopts(at Position) { m.add(Record{Kind: Adopts, At: at}) }

// Voted records a granted vote. stored identifies the candidate as [State].Vote does. If the vote is only queued, so
// that the program can still make it durable, sent is false, and the vote counts when its receiver calls Received.
// last is the end of the candidate's log.
func (m *Member) Voted(term, to, stored uint64, last Position, sent bool) {
	m.add(Record{Kind: Voted, Term: term, To: to, Digest: stored, At: last, Sent: sent})
}

// Acknowledged records that the member has the log up to an entry. A leader acknowledges its entries to itself. sent is
// as for a vote.
func (m *Member) Acknowledged(term, to uint64, at Position, sent bool) {
	m.add(Record{Kind: Acknowledged, Term: term, To: to, At: at, Sent: sent})
}

// Received records that a vote, whose index is 0, or an acknowledgement has arrived.
func (m *Member) Received(from, term, index uint64) {
	r := m.recording
	r.locked(func() {
		key := reply{from, m.ID, term, index}
		if at, queued := r.queued[key]; queued {
			r.Records[at].Sent = true
			delete(r.queued, key)
		}
	})
}

// Applied records that the library passes a committed entry to the state machine.
func (m *Member) Applied(at Position, data []byte) {
	m.add(Record{Kind: Applied, At: at, Digest: Digest(data)})
}

var table = crc64.MakeTable(crc64.ECMA)

// Digest returns a number that identifies data. It is not 0.
func Digest(data []byte) uint64 { return crc64.Checksum(data, table) | 1<<63 }
