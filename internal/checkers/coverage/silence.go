package coverage

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// silence is the time in which a fault keeps a node from answering, from the proof of its effect to the command that
// heals it.
type silence struct {
	fault int
	// from and to are positions in the history.
	from, to int
}

// contradiction counts the requests that a node answered during a fault that should have silenced it.
type contradiction struct {
	first   *histories.Event
	answers int
}

// contradictions returns, by fault, the requests that a node received and answered while the fault should have kept it
// down or paused. A request counts only if both its invocation and its completion lie within the fault, so an answer
// that was under way, or that follows the command to heal, does not. For direct, see [Faults].DirectClients.
func contradictions(run *checkers.Run, direct bool) map[int]*contradiction {
	silences := silencesOf(run)
	found := make(map[int]*contradiction)
	var pairs histories.Pairing
	for i := range run.History {
		e := run.History[i]
		e.Index = i // The history of a caller need not be numbered.
		invoke := pairs.Add(&e)
		isAnswer := e.Type == histories.OK || e.Refused
		if invoke == nil || !isAnswer || !needsNode(invoke, direct) {
			continue
		}
		silenceAt := func(node string) int {
			return slices.IndexFunc(silences[node], func(s silence) bool { return s.from < invoke.Index && i < s.to })
		}
		at := silenceAt(e.Node)
		if at < 0 {
			continue
		}
		// Other clients may have followed a redirect or tried another address, unless no node was left to answer.
		mayAnswer := func(node string) bool { return silenceAt(node) < 0 }
		if !direct && (len(run.Nodes) == 0 || slices.ContainsFunc(run.Nodes, mayAnswer)) {
			continue
		}
		fault := silences[e.Node][at].fault
		if found[fault] == nil {
			found[fault] = &contradiction{first: &run.History[i]}
		}
		found[fault].answers++
	}
	return found
}

// needsNode reports whether only a node can answer an operation. A client may answer a read from a cache, and a
// workload may have operations that send nothing. The invocation says what is an update, because the result of a watch
// lists the updates of others.
func needsNode(invoke *histories.Event, direct bool) bool {
	isDirectRead := direct && invoke.F == "read"
	return isDirectRead || histories.IsUpdate(invoke.F, invoke.Value)
}

// silencesOf returns the silences of each node. A restart undoes a pause, so a fault that may restart a process ends
// the silences of other faults on its node, and none begins while it is active.
func silencesOf(run *checkers.Run) map[string][]silence {
	steps := histories.FaultIntervals(run.History)
	restarting := lists.Filter(steps, func(step histories.FaultInterval) bool {
		effect := run.Faults.Of(step.Fault.Name)
		return effect.Process == histories.ProcessEnded || effect.Rejoins || step.Fault.MayEnd
	})
	silences := make(map[string][]silence)
	for _, step := range steps {
		effect := run.Faults.Of(step.Fault.Name)
		began := step.First(histories.TookEffect)
		if !began.Happened() || !effect.Silences || effect.Rejoins {
			continue
		}
		for _, node := range began.Fault.Nodes {
			s := silence{step.Fault.ID, began.Position, step.After(began).Position}
			for _, other := range restarting {
				isActiveLater := other.First(histories.Healed).Position > s.from
				if other.Fault.ID != s.fault && isActiveLater && slices.Contains(other.Fault.Nodes, node) {
					s.to = min(s.to, other.First(histories.Inject).Position)
				}
			}
			silences[node] = append(silences[node], s)
		}
	}
	for _, loss := range checkers.Losses(run.History) { // The agent has healed its faults at an unknown time.
		delete(silences, loss.Node)
	}
	return silences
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
		words.Plural(c.answers, "request"), state, c.first.F, c.first.Node, checkers.Seconds(c.first.Time))
}
