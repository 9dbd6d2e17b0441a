package checkers

import (
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/histories"
)

// silence is the time in which a fault keeps a node from answering, from the proof of its effect to the command that
// heals it.
type silence struct {
	fault int
	from  int // a position in the history
}

// contradiction counts the requests that a node answered during a fault that should have silenced it.
type contradiction struct {
	first   *histories.Event
	answers int
}

// silences follows a history, and finds the answers that contradict its faults.
type silences struct {
	run    *Run
	direct bool // see [Faults].DirectClients

	open     map[string][]silence    // by node
	restarts map[string]map[int]bool // by node: the active faults that may restart its process
	lost     map[string]bool         // nodes whose agents healed their faults at an unknown time
	invoked  map[int]int             // by process: the position of its last invocation
	found    map[int]*contradiction  // by fault
}

// contradictions returns, by fault, the requests that a node received and answered while the fault should have kept it
// down or paused. A request counts only if both its invocation and its completion lie within the fault, so an answer
// that was under way, or that follows the command to heal, does not.
func contradictions(run *Run, direct bool) map[int]*contradiction {
	s := &silences{
		run: run, direct: direct, open: make(map[string][]silence), restarts: make(map[string]map[int]bool),
		lost: make(map[string]bool), invoked: make(map[int]int), found: make(map[int]*contradiction),
	}
	for i := range run.History {
		if e := &run.History[i]; e.Process == histories.Observer && e.F == histories.Lost {
			s.lost[e.Node] = true
		}
	}
	for i := range run.History {
		switch e := &run.History[i]; {
		case e.Fault != nil:
			s.noteFault(i, e.Fault)
		case e.Process >= 0 && e.Type == histories.Invoke:
			s.invoked[e.Process] = i
		case e.Process >= 0 && (e.Type == histories.OK || e.Refused):
			s.noteAnswer(e)
		}
	}
	return s.found
}

// noteFault begins and ends silences. A fault that may restart a process ends the silences of other faults on its node,
// and none begins while it is active, because a restart undoes a pause.
func (s *silences) noteFault(at int, f *histories.Fault) {
	effect := s.run.Faults.Of(f.Name)
	for _, node := range f.Nodes {
		switch f.Phase {
		case histories.Inject:
			if effect.Process == histories.ProcessEnded || effect.Rejoins || f.MayEnd {
				if s.restarts[node] == nil {
					s.restarts[node] = make(map[int]bool)
				}
				s.restarts[node][f.ID] = true
				delete(s.open, node)
			}
		case histories.Landed:
			others := maps.Clone(s.restarts[node])
			delete(others, f.ID)
			if effect.Silences && !effect.Rejoins && len(others) == 0 && !s.lost[node] {
				s.open[node] = append(s.open[node], silence{f.ID, at})
			}
		case histories.Healed:
			delete(s.restarts[node], f.ID)
			fallthrough
		default:
			s.open[node] = slices.DeleteFunc(s.open[node], func(o silence) bool { return o.fault == f.ID })
		}
	}
}

func (s *silences) noteAnswer(e *histories.Event) {
	began, known := s.invoked[e.Process]
	silenced := func(node string) bool { return len(s.open[node]) > 0 && s.open[node][0].from < began }
	// A client may answer a read from a cache, and a workload may have operations that send nothing. The invocation says
	// what is an update, because the result of a watch lists the updates of others.
	if !known || !silenced(e.Node) ||
		!histories.IsUpdate(e.F, s.run.History[began].Value) && (!s.direct || e.F != "read") {
		return
	}
	// Other clients may have followed a redirect or tried another address, unless no node was left to answer.
	mayAnswer := func(node string) bool { return !silenced(node) }
	if !s.direct && (len(s.run.Nodes) == 0 || slices.ContainsFunc(s.run.Nodes, mayAnswer)) {
		return
	}
	fault := s.open[e.Node][0].fault
	if s.found[fault] == nil {
		s.found[fault] = &contradiction{first: e}
	}
	s.found[fault].answers++
}

// explain says what contradicts a fault with this effect, and what to do about it.
func (c *contradiction) explain(effect histories.FaultEffect) string {
	state := "down"
	if effect.Process == histories.ProcessPaused {
		state = "paused"
	}
	return fmt.Sprintf("did not take effect: %s got an answer although the node was supposed to be %s, first a %s on "+
		"%s at %s; the process that answers is not a descendant of the node's start command, so start the server "+
		"directly instead of through a service manager or a container engine, and check that no other server has its port",
		plural(c.answers, "request"), state, c.first.F, c.first.Node, seconds(c.first.Time))
}
