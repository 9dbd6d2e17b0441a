package histories

import (
	"cmp"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/intkeys"
)

// Pairing finds the invocation of each completion in a stream of events. Unlike [Operations], it keeps only the pending
// invocations. Its zero value is ready for use.
type Pairing struct {
	pending intkeys.Map[*Event] // by process
	unused  []*Event            // so that a long history allocates nothing for each operation
}

// Add takes the next event, and returns the invocation that it completes, or else nil. The result is a copy that is
// valid until the next call.
func (p *Pairing) Add(e *Event) (invoke *Event) {
	if e.Process < 0 {
		return nil
	}
	if e.Type == Invoke {
		p.begin(e)
		return nil
	}
	invoke = p.pending.Take(e.Process)
	if invoke != nil {
		p.unused = append(p.unused, invoke)
	}
	return invoke
}

func (p *Pairing) begin(e *Event) {
	if len(p.unused) == 0 {
		p.unused = append(p.unused, new(Event))
	}
	last := len(p.unused) - 1
	*p.unused[last] = *e
	p.pending.Set(e.Process, p.unused[last])
	p.unused = p.unused[:last]
}

// Pending returns the invocations without a completion, in order. They are valid until the next call of Add.
func (p *Pairing) Pending() []*Event {
	return slices.SortedFunc(p.pending.Values(), func(a, b *Event) int { return cmp.Compare(a.Index, b.Index) })
}
