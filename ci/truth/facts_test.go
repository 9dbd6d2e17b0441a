package truth

import (
	"context"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/reports"
)

// facts is what really happened in a simulated run. It shares no code with package timeline.
type facts struct {
	dir      string
	nodes    []string
	events   map[string][]traced // by node
	messages []loglines.PeerMessage
	history  []histories.Event
	faults   []histories.FaultInterval
	// until is the time of the last traced event. The hooks of a library can end their traces early.
	until time.Duration
}

// traced is an event of a trace at its time in the run.
type traced struct {
	invariants.Event
	at time.Duration
}

const (
	// rounding is the error of a time in a report, which has milliseconds.
	rounding = time.Millisecond
	// reaction is how long a node may take from a step until it traces or logs that step, because of a slow disk.
	reaction = time.Second
	// beforeRun precedes the first election, which comes before the time 0.
	beforeRun = -time.Hour
)

func readFacts(ctx context.Context, r *reports.Run) (*facts, error) {
	f := &facts{dir: r.Dir, nodes: r.Nodes, events: make(map[string][]traced), history: r.History}
	f.faults = histories.FaultIntervals(r.History)
	_, f.messages = loglines.LoadPeerMessages(r.Dir)
	for node, path := range r.Traces {
		err := invariants.Read(ctx, path, node, func(e invariants.Event) {
			at := time.Unix(0, e.Time).Sub(r.Started)
			f.events[node] = append(f.events[node], traced{e, at})
			f.until = max(f.until, at)
		})
		if err != nil {
			return nil, err
		}
	}
	return f, nil
}

// find returns the events of one kind that a node has traced between two times of a report.
func (f *facts) find(node string, kind invariants.Kind, from, to time.Duration) []traced {
	return lists.Filter(f.events[node], func(e traced) bool {
		return e.Kind == kind && from-rounding <= e.at && e.at-rounding <= to
	})
}

func (f *facts) has(node string, kind invariants.Kind, from, to time.Duration) bool {
	return len(f.find(node, kind, from, to)) > 0
}

// wasElected reports whether a node won a term between two times. The term 0 stands for any.
func (f *facts) wasElected(node string, term uint64, from, to time.Duration) bool {
	return slices.ContainsFunc(f.find(node, invariants.Leader, from, to), func(e traced) bool {
		return term == 0 || e.Term == term
	})
}

// leads reports whether a node led a term at a time, or had done so a moment before. The term 0 stands for any.
func (f *facts) leads(node string, term uint64, at time.Duration) bool {
	won := f.find(node, invariants.Leader, beforeRun, at)
	if len(won) == 0 {
		return false
	}
	last := won[len(won)-1]
	hasEnded := func(kind invariants.Kind) bool { return f.has(node, kind, last.at+2*rounding, at-2*rounding) }
	return (term == 0 || last.Term == term) && !hasEnded(invariants.StepDown) && !hasEnded(invariants.Boot)
}

// commitsAsLeader reports whether a node still commits in the term that it leads at a time. The hooks of a library see
// only later that a leader has stepped down.
func (f *facts) commitsAsLeader(node string, at time.Duration) bool {
	return slices.ContainsFunc(f.find(node, invariants.Commit, at, at+reaction), func(e traced) bool {
		return e.Role == "leader" && f.leads(node, e.Term, at)
	})
}

// electionsOf returns the times at which nodes won a term, in their order.
func (f *facts) electionsOf(term uint64) (times []time.Duration) {
	for _, node := range f.nodes {
		for _, e := range f.find(node, invariants.Leader, beforeRun, f.until) {
			if e.Term == term {
				times = append(times, e.at)
			}
		}
	}
	slices.Sort(times)
	return times
}

// appliedBy returns the index of the last entry that a node had applied at a time.
func (f *facts) appliedBy(node string, at time.Duration) (index uint64) {
	for _, e := range f.events[node] {
		switch {
		case e.at > at:
		case e.Kind == invariants.Boot:
			index = max(e.Applied, e.SnapIndex)
		case e.Kind == invariants.Apply, e.Kind == invariants.SnapInstall:
			index = e.Index
		}
	}
	return index
}

// campaigns reports whether the polls before and at a time show that a node asks for votes.
func (f *facts) campaigns(node string, at time.Duration) bool {
	isCandidate := false
	for i := 0; i < len(f.history) && f.history[i].Time <= at; i++ {
		if e := &f.history[i]; e.Node == node && isPoll(e) {
			isCandidate = strings.HasSuffix(e.Status.Role, "candidate") && (isCandidate || e.Time < at)
		}
	}
	return isCandidate
}

// pausesOf returns the faults that have paused a node.
func (f *facts) pausesOf(node string) []histories.FaultInterval {
	return lists.Filter(f.faults, func(step histories.FaultInterval) bool {
		began := step.First(histories.TookEffect)
		return began.Happened() && strings.HasSuffix(began.Fault.Name, "pause") && slices.Contains(began.Fault.Nodes, node)
	})
}

func (f *facts) isPaused(node string, at time.Duration) bool {
	return slices.ContainsFunc(f.pausesOf(node), func(step histories.FaultInterval) bool {
		healed := step.First(histories.Healed)
		return step.First(histories.TookEffect).Time <= at && (!healed.Happened() || at <= healed.Time)
	})
}

// cutAt returns the links that the nemesis had cut after the event at a position of the history. A simulation cuts and
// restores them at once.
func (f *facts) cutAt(position int) (links []string) {
	for _, step := range f.faults {
		began, healed := step.First(histories.TookEffect), step.First(histories.Healed)
		if began.Happened() && began.Position <= position && (!healed.Happened() || position < healed.Position) {
			links = append(links, began.Fault.Cut...)
		}
	}
	return sorted(lists.Filter(links, func(link string) bool { return !strings.Contains(link, "client") }))
}

// isCutOff returns a test of whether some cut links include one direction of each link of a node.
func (f *facts) isCutOff(node string) func(cut []string) bool {
	return func(cut []string) bool {
		return lists.All(f.nodes, func(other string) bool {
			return other == node || slices.Contains(cut, node+">"+other) || slices.Contains(cut, other+">"+node)
		})
	}
}

// hasProbedLinks reports whether a check had cut links without the nemesis by some time, which [facts.cutAt] omits.
func (f *facts) hasProbedLinks(until time.Duration) bool {
	requests := evidence.Observations(f.history, evidence.RequestEvent, evidence.IsolationRequested,
		evidence.MutingRequested)
	return len(requests) > 0 && requests[0].Time <= until
}

// cutsIn returns each set of links that was cut at some moment of a period.
func (f *facts) cutsIn(from, to time.Duration) (cuts [][]string) {
	first := sort.Search(len(f.history), func(i int) bool { return f.history[i].Time >= from })
	cuts = append(cuts, f.cutAt(first-1))
	for i := first; i < len(f.history) && f.history[i].Time <= to; i++ {
		if f.history[i].Fault != nil {
			cuts = append(cuts, f.cutAt(i))
		}
	}
	return cuts
}

// cutsAtAnswers returns the cut links at each answer that a node gave at a time. It follows the order of the history.
func (f *facts) cutsAtAnswers(node string, at time.Duration) (cuts [][]string) {
	for i, e := range f.history {
		if e.Process >= 0 && e.Type != histories.Invoke && e.Node == node && e.Time == at {
			cuts = append(cuts, f.cutAt(i))
		}
	}
	return cuts
}

func sorted(links []string) []string { return slices.Compact(slices.Sorted(slices.Values(links))) }
