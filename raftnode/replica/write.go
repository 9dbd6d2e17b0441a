package replica

import (
	"encoding/binary"

	"github.com/capsize-raft/capsize/raftnode/internal/varint"
	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/raftnode/raft"
)

// writes are the pending changes of clients.
type writes struct {
	last     uint64 // number of the latest one
	byNumber map[uint64]*write
	order    []*write // by number, including answered ones, which are removed from time to time
	queue    []*write // not proposed yet
}

type write struct {
	id       uint64
	number   uint64
	data     []byte
	deadline int
	proposed int // tick of the last proposal
	// repeatable: the session ensures that the command takes effect once.
	repeatable bool
	replied    bool
}

// tag precedes the command in an entry's data. It identifies the request for the replica that
// proposed the entry.
type tag struct{ node, incarnation, number uint64 }

func (t tag) appendTo(b []byte) []byte {
	b = binary.AppendUvarint(b, t.node)
	b = binary.AppendUvarint(b, t.incarnation)
	return binary.AppendUvarint(b, t.number)
}

// splitTag splits an entry's data into tag and command. Data without a tag gives a zero tag, and a
// command that the state machine treats as empty or malformed.
func splitTag(data []byte) (t tag, command []byte) {
	in := varint.NewReader(data)
	t = tag{in.Next(), in.Next(), in.Next()}
	if in.Bad() || len(in.Rest()) == 0 {
		return tag{}, data
	}
	return t, in.Rest()
}

func (r *Replica) addWrite(q Request, deadline int) {
	r.writes.last++
	w := &write{
		id: q.ID, number: r.writes.last, deadline: deadline, proposed: r.now, repeatable: q.Command.Session != "",
	}
	w.data = append(tag{r.config.ID, r.config.Incarnation, w.number}.appendTo(nil), q.Command.Encode()...)
	if r.writes.byNumber == nil {
		r.writes.byNumber = make(map[uint64]*write)
	}
	r.writes.byNumber[w.number] = w
	r.writes.order = append(r.writes.order, w)
	r.writes.queue = append(r.writes.queue, w)
}

// proposeQueued proposes all queued writes at once, so that one message carries them.
func (r *Replica) proposeQueued() {
	queued := r.writes.queue
	if len(queued) == 0 {
		return
	}
	batch := make([][]byte, len(queued))
	for i, w := range queued {
		batch[i] = w.data
	}
	// The core appends proposals to its log, forwards them to the leader, or rejects them. A
	// rejected proposal has no effect.
	if err := r.node.ProposeBatch(batch); err != nil {
		reason := r.rejectReason()
		for _, w := range queued {
			r.finishWrite(w, Reply{ID: w.id, Outcome: Refused, Err: reason})
		}
	}
	clear(queued)
	r.writes.queue = queued[:0]
}

// rejectReason returns why the core rejected a request.
func (r *Replica) rejectReason() error {
	if r.node.BasicStatus().Lead == raft.None {
		return ErrNoLeader
	}
	return ErrOverloaded
}

func (r *Replica) replyToWrite(number uint64, result kv.Result) {
	w := r.writes.byNumber[number]
	if w == nil {
		return // answered when it was first applied, or timed out
	}
	reply := repliesByStatus[result.Status]
	r.finishWrite(w, Reply{ID: w.id, Outcome: reply.outcome, Err: reply.err, Result: result})
}

func (r *Replica) finishWrite(w *write, reply Reply) {
	if w.replied {
		return // it timed out in the queue, before the core rejected it
	}
	w.replied = true
	delete(r.writes.byNumber, w.number)
	r.reply(reply)
	if len(r.writes.order) > 2*len(r.writes.byNumber)+64 {
		r.dropReplied()
	}
}

func (r *Replica) dropReplied() {
	kept := r.writes.order[:0]
	for _, w := range r.writes.order {
		if !w.replied {
			kept = append(kept, w)
		}
	}
	clear(r.writes.order[len(kept):])
	r.writes.order = kept
}

// expireWrites answers the writes whose deadline has passed, and proposes again those that seem to
// be lost. Every write here was proposed, or will be, so it may still take effect.
func (r *Replica) expireWrites() {
	for i := 0; i < len(r.writes.order); i++ {
		if w := r.writes.order[i]; !w.replied && r.now >= w.deadline {
			w.replied = true
			delete(r.writes.byNumber, w.number)
			r.reply(Reply{ID: w.id, Outcome: Unknown, Err: ErrTimeout})
		}
	}
	r.dropReplied()
	r.retryProposals(func(w *write) bool { return r.now-w.proposed >= r.config.ElectionTick })
}

// retryProposals proposes the selected writes again, if they are repeatable. It leaves out those in the
// queue, because proposeQueued takes a rejection for proof that a write has no effect.
func (r *Replica) retryProposals(needed func(*write) bool) {
	var batch [][]byte
	lastProposed := r.writes.last - uint64(len(r.writes.queue))
	for _, w := range r.writes.order {
		if !w.replied && w.repeatable && w.number <= lastProposed && needed(w) {
			w.proposed = r.now
			batch = append(batch, w.data)
		}
	}
	if len(batch) > 0 {
		_ = r.node.ProposeBatch(batch) // if it is rejected, the next timeout tries again
	}
}
