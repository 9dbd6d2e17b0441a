package histories

import (
	"fmt"
	"maps"
	"time"
)

// InvalidError is an event that contradicts earlier ones: a recorder cannot have written this history,
// and it supports no verdict.
type InvalidError struct {
	Position int // in the list of events, from 0
	Event    Event
	Reason   string
}

func (e *InvalidError) Error() string {
	return fmt.Sprintf("event %d (%s %s by %s): %s", e.Event.Index, e.Event.Type, e.Event.F, processName(e.Event.Process),
		e.Reason)
}

func processName(p int) string {
	switch p {
	case Nemesis:
		return "the nemesis"
	case Observer:
		return "the observer"
	default:
		return fmt.Sprintf("process %d", p)
	}
}

// Validate returns the first event that breaks a rule of histories as an [*InvalidError]. The rules:
// indices without gaps, times that never decrease, an invoke before each completion, and no process used
// after an Info. A history may end with open operations. Gaps are allowed only in an extract without
// operations, such as the polls of all nodes: a missing write would make a correct system look broken, a
// missing poll cannot.
func Validate(events []Event) error {
	v := newValidator()
	for i := range events {
		if err := v.event(&events[i]); err != nil {
			return err
		}
	}
	return nil
}

// validator applies the rules of [Validate] event by event. It stores the open operations and one bit
// per retired process, and nothing else that grows with the history.
type validator struct {
	seen     int // events
	next     int // the index of the next event, if none is missing
	last     time.Duration
	extract  bool // events were missing
	operated bool // there was an operation
	clients  map[int]*client
	most     int                    // size of clients at which idle ones are removed
	recent   [recentClients]*client // by process number; nearly every lookup ends here
	used     processSet             // processes after an Info
}

const (
	recentClients = 256
	// maxClients is the number of processes after which idle ones are removed: nothing needs to be known
	// of them.
	maxClients = 4096
)

// client is a process that was active recently.
type client struct {
	process int
	open    bool // it has an open operation: the next three fields
	index   int
	f, key  string
}

func newValidator() *validator { return &validator{clients: make(map[int]*client), most: maxClients} }

func (v *validator) event(e *Event) error {
	if reason := v.breaks(e); reason != "" {
		return &InvalidError{Position: v.seen, Event: *e, Reason: reason}
	}
	v.seen++
	v.extract = v.extract || e.Index != v.next
	v.operated = v.operated || e.Process >= 0
	v.next, v.last = e.Index+1, e.Time
	return nil
}

// breaks returns the rule that e breaks, if any.
func (v *validator) breaks(e *Event) string {
	switch {
	case e.Index < v.next, e.Index > v.next && (v.operated || e.Process >= 0):
		return fmt.Sprintf("its index must be %d: events are missing, repeated or out of order", v.next)
	case v.extract && e.Process >= 0:
		return "earlier events are missing, and operations can be checked only in a complete history"
	case e.Time < 0:
		return fmt.Sprintf("its time %s is before the start of the run", e.Time)
	case e.Time < v.last:
		return fmt.Sprintf("time goes back, from %s to %s", v.last, e.Time)
	case e.Type > Info:
		return "unknown type"
	case e.Process >= 0:
		return v.operation(e)
	case e.Process < Observer:
		return "unknown process"
	case e.Type != Info:
		return "an event of the nemesis or the observer must be info"
	default:
		return ""
	}
}

func (v *validator) operation(e *Event) string {
	c := v.recent[e.Process%recentClients]
	if c == nil || c.process != e.Process {
		if c = v.clients[e.Process]; c == nil {
			if v.used.has(e.Process) {
				return "its process had an indeterminate operation and must not be used again"
			}
			c = v.remember(e.Process)
		}
		v.recent[e.Process%recentClients] = c
	}
	switch {
	case e.Type == Invoke && c.open:
		return fmt.Sprintf("the operation that the process invoked in event %d has no completion yet", c.index)
	case e.Type == Invoke:
		c.open, c.index, c.f, c.key = true, e.Index, e.F, e.Key
	case !c.open:
		return "a completion without an invoke"
	case c.f != e.F || c.key != e.Key:
		return fmt.Sprintf("it completes %s of key %q, but event %d invoked %s of key %q",
			e.F, e.Key, c.index, c.f, c.key)
	case e.Type == Info:
		v.used.add(e.Process)
		delete(v.clients, e.Process)
		v.recent[e.Process%recentClients] = nil
	default:
		c.open = false
	}
	return ""
}

func (v *validator) remember(process int) *client {
	if len(v.clients) >= v.most {
		v.removeIdle()
	}
	c := &client{process: process}
	v.clients[process] = c
	return c
}

// removeIdle removes the processes without an open operation. The next removal is when the map has grown
// by as many clients as remain now, so that an event takes constant time on average.
func (v *validator) removeIdle() {
	maps.DeleteFunc(v.clients, func(_ int, c *client) bool { return !c.open })
	v.most = maxClients + 2*len(v.clients)
	v.recent = [recentClients]*client{}
}

// processSet is a set of process numbers, stored as pages of bits: the numbers are close together, since
// each crashed process is replaced by the next number.
type processSet struct {
	pages map[int]*[processPage / 64]uint64
}

const processPage = 4096

func (s *processSet) add(process int) {
	page := s.pages[process/processPage]
	if page == nil {
		if s.pages == nil {
			s.pages = make(map[int]*[processPage / 64]uint64)
		}
		page = new([processPage / 64]uint64)
		s.pages[process/processPage] = page
	}
	page[process%processPage/64] |= 1 << (process % 64)
}

func (s *processSet) has(process int) bool {
	page := s.pages[process/processPage]
	return page != nil && page[process%processPage/64]&(1<<(process%64)) != 0
}
