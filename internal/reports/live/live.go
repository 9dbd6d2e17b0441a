// Package live summarizes a run in progress: a [State] takes the events of its history in order, and has the current
// figures. It keeps the last three minutes by the second. Everything else that it keeps is bounded, however long the
// run is.
package live

import (
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// Span is the time of which a State keeps single seconds.
const Span = 180 * time.Second

// Limits of what a State keeps.
const (
	maxNodes  = 100
	maxFaults = 200
	maxOpen   = 100_000 // operations that have not returned
	maxNotes  = 12
)

// State is the current state of a run. Its fields are read-only.
type State struct {
	Now            time.Duration // time of the last event
	OK, Fail, Info int           // operations by outcome
	Nodes          map[string]histories.Status
	Faults         []Fault // active now or within the last Span, in order of their beginning
	Events         []Note  // faults, elections and exits of processes, the newest first
	// faults that did not take effect or were not healed, unexpected exits, errors; the newest first
	Problems     []Note
	ProblemCount int

	led     LeadCounts
	seconds [int(Span / time.Second)]Second
	open    map[int]time.Duration // when the operation of a process was called
	leader  string
	term    uint64
	// generation is that of the cluster in which term is.
	generation uint64
}

// Second counts the operations that ended within one second of the run.
type Second struct {
	At             int // seconds since the start
	OK, Fail, Info int
	took           [histogram]uint32
}

// Fault is an active or healed fault.
type Fault struct {
	histories.Fault
	From, To time.Duration // To is 0 while it is active
}

// Note is an event for people.
type Note struct {
	At   time.Duration
	Text string
}

// New returns the state of a run without events.
func New() *State {
	return &State{Nodes: make(map[string]histories.Status), open: make(map[int]time.Duration)}
}

// Event takes the next event of the history.
func (s *State) Event(e *histories.Event) {
	s.Now = e.Time
	switch {
	case e.Fault != nil:
		s.fault(e)
	case e.Process == histories.Observer:
		s.observed(e)
	case e.Process < 0:
	case e.Type == histories.Invoke:
		if len(s.open) < maxOpen {
			s.open[e.Process] = e.Time
		}
	default:
		s.ended(e)
	}
}

func (s *State) ended(e *histories.Event) {
	second := s.second(e.Time)
	called, known := s.open[e.Process]
	delete(s.open, e.Process)
	switch e.Type {
	case histories.OK:
		s.OK++
		second.OK++
		if known {
			second.took[bucket(e.Time-called)]++
		}
	case histories.Fail:
		s.Fail++
		second.Fail++
	default:
		s.Info++
		second.Info++
		if e.Error != "" {
			s.problem(e.Time, fmt.Sprintf("%s on %s: %s", e.F, e.Node, e.Error))
		}
	}
}

// second returns the counts of the second of a time.
func (s *State) second(t time.Duration) *Second {
	at := int(t / time.Second)
	second := &s.seconds[at%len(s.seconds)]
	if second.At != at {
		*second = Second{At: at}
	}
	return second
}

// Seconds returns the last Span until now, the latest last. Seconds in which nothing ended are empty.
func (s *State) Seconds() []Second {
	now := int(s.Now / time.Second)
	list := make([]Second, len(s.seconds))
	for i := range list {
		at := now - len(list) + 1 + i
		list[i].At = at
		if at >= 0 && s.seconds[at%len(s.seconds)].At == at {
			list[i] = s.seconds[at%len(s.seconds)]
		}
	}
	return list
}

func (s *State) observed(e *histories.Event) {
	if e.F == histories.Exited {
		s.note(e.Time, e.Error)
		if e.Exit == nil || e.Exit.Excuse == "" {
			s.problem(e.Time, e.Error)
		}
	}
	if _, known := s.Nodes[e.Node]; e.Status == nil || !known && len(s.Nodes) >= maxNodes {
		return
	}
	if e.Status.Generation > s.generation { // the terms may start again
		s.generation = e.Status.Generation
		s.term = 0
	}
	s.Nodes[e.Node] = *e.Status
	s.led.Observe(e.Node, e.Status)
	if e.Status.Role == "leader" && (e.Node != s.leader || e.Status.Term != s.term) && e.Status.Term >= s.term {
		s.leader, s.term = e.Node, e.Status.Term
		s.note(e.Time, s.leader+" is leader"+histories.InTerm(" of term %d", s.term))
	}
}

// Leaders returns the leaders of the highest term that any node reports, and that term. Two leaders violate election
// safety.
func (s *State) Leaders() (nodes []string, term uint64) {
	for _, status := range s.Nodes {
		term = max(term, status.Term)
	}
	for _, node := range slices.Sorted(maps.Keys(s.Nodes)) {
		if status := s.Nodes[node]; status.Up && status.Role == "leader" && status.Term == term {
			nodes = append(nodes, node)
		}
	}
	return nodes, term
}

// Groups returns how many Raft groups the nodes have reported, and how many of them have a leader. Both are 0 for a
// system with one group.
func (s *State) Groups() (all, led int) { return s.led.Groups() }

// GroupsLedBy returns how many of several Raft groups a node leads.
func (s *State) GroupsLedBy(node string) int { return s.led.By(node) }

func (s *State) fault(e *histories.Event) {
	what := e.Fault.Title()
	if e.Fault.Detail != "" {
		what += " of " + e.Fault.Detail
	}
	at := slices.IndexFunc(s.Faults, func(f Fault) bool { return f.ID == e.Fault.ID && f.To == 0 })
	switch e.Fault.Phase {
	case histories.TookEffect:
		s.note(e.Time, what+" took effect")
		s.Faults = slices.DeleteFunc(s.Faults, func(f Fault) bool { return f.To > 0 && f.To < e.Time-Span })
		if at < 0 && len(s.Faults) < maxFaults {
			s.Faults = append(s.Faults, Fault{Fault: *e.Fault, From: e.Time})
		}
	case histories.Healed:
		s.note(e.Time, what+" healed")
		if at >= 0 {
			s.Faults[at].To = e.Time
		}
	case histories.Missed:
		s.problem(e.Time, what+" "+histories.MissedText(e.Error))
	case histories.Stuck:
		s.problem(e.Time, what+" was not healed: "+e.Error)
	}
}

func (s *State) note(at time.Duration, text string) { s.Events = newest(s.Events, Note{at, text}) }

func (s *State) problem(at time.Duration, text string) {
	s.ProblemCount++
	s.Problems = newest(s.Problems, Note{at, text})
}

// newest inserts a note at the beginning and drops the oldest.
func newest(notes []Note, note Note) []Note {
	const maxText = 300
	if text := []rune(note.Text); len(text) > maxText {
		note.Text = string(text[:maxText]) + "…"
	}
	return slices.Insert(notes[:min(len(notes), maxNotes-1)], 0, note)
}

// histogram is the number of buckets for latencies: four for each doubling of a microsecond, up to
// more than a minute.
const histogram = 4 * 27

func bucket(took time.Duration) int {
	us := uint64(max(took.Microseconds(), 4))
	doublings := bits.Len64(us) - 1
	quarter := int(us>>(doublings-2)) & 3
	return min(4*(doublings-2)+quarter, histogram-1)
}

// Quantile returns a quantile of the latency of ok operations within some seconds, up to a fifth too high; 0 for no
// operations.
func Quantile(share float64, seconds ...Second) time.Duration {
	var sum [histogram]int
	all := 0
	for i := range seconds {
		for b, n := range seconds[i].took {
			sum[b] += int(n)
			all += int(n)
		}
	}
	if all == 0 {
		return 0
	}
	left := int(share * float64(all))
	for b, n := range sum {
		if left -= n; left < 0 {
			doublings, quarter := b/4, b%4
			return time.Duration((5+quarter)<<doublings) * time.Microsecond // the bucket's upper end
		}
	}
	return time.Duration(8<<(histogram/4-1)) * time.Microsecond
}
