package truth

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/consensus"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/reports"
)

// view is what a report may know of a run.
type view struct {
	name      string
	hasTraces bool
	// isFresh is true if each status shows its node as it is at the time of the poll.
	isFresh bool
	// hasExactLinks is true if the history shows when each link was cut.
	hasExactLinks bool
	// hidesCandidates is true if a status only says whether its node leads.
	hidesCandidates bool
	// hasHangingPolls is true if a leader that steps down first lets a poll time out.
	hasHangingPolls bool
	// records changes what a history has recorded of the run. It may be nil.
	records func([]histories.Event) []histories.Event
}

var views = []view{
	{name: "black box", isFresh: true, hasExactLinks: true},
	{name: "traces", hasTraces: true, isFresh: true, hasExactLinks: true},
	{name: "slow statuses", hasExactLinks: true, records: slowly},
	{name: "stale statuses", hasExactLinks: true, records: stalely},
	{name: "terse statuses", isFresh: true, hasExactLinks: true, hidesCandidates: true, records: tersely},
	{name: "hanging polls", hasExactLinks: true, hasHangingPolls: true, records: withHangingPolls},
	{name: "slow partitions", records: withSlowPartitions},
	{name: "flapping partitions", records: withFlappingPartitions},
}

// of returns the run as it would be with only what the view shows.
func (v view) of(ctx context.Context, whole *reports.Run) *reports.Run {
	if v.hasTraces {
		return whole
	}
	r := *whole
	r.Traces = nil
	r.Dir = "" // The directory has the messages.
	if v.records != nil {
		r.History = v.records(r.History)
	}
	r.Results = slices.DeleteFunc(slices.Clone(r.Results), func(result checkers.Result) bool {
		switch result.Evidence.(type) {
		case *checkers.InvariantsEvidence, *checkers.LeadersEvidence:
			return true
		}
		return false
	})
	blind := &checkers.Run{Nodes: r.Nodes, History: r.History, Faults: r.Faults}
	r.Results = append(r.Results, judging.JudgeAll(ctx, blind, []checkers.Checker{new(consensus.Leaders)})...)
	r.Verdict = string(judging.Overall(r.Results))
	r.Headline = verdict.Headline(r.Verdict, r.Results)
	r.Title, r.Kind = reports.TitleOf(&r)
	return &r
}

// slowly polls the nodes only every two seconds, so that a poll is late and misses a short state.
func slowly(history []histories.Event) []histories.Event {
	const interval = 2 * time.Second
	type poll struct {
		node string
		at   time.Duration
	}
	history = slices.Clone(history)
	seen := make(map[poll]bool)
	for i := range slices.Backward(history) {
		e := &history[i]
		if !isPoll(e) {
			continue
		}
		e.Time = e.Time.Truncate(interval) + interval
		if seen[poll{e.Node, e.Time}] {
			e.Time = histories.Forever
		}
		seen[poll{e.Node, e.Time}] = true
	}
	return inOrder(history)
}

// stalely lets each node answer with a status of its own age, as from a cache. A leader that is deposed first reports
// its old role with the new term, because it reads the two at different times.
func stalely(history []histories.Event) (stale []histories.Event) {
	const step = 700 * time.Millisecond
	ages := make(map[string]time.Duration)
	last := make(map[string]histories.Status)
	for _, e := range history {
		if isPoll(&e) {
			ages[e.Node] = cmp.Or(ages[e.Node], step*time.Duration(1+len(ages)%3))
			e.Time += ages[e.Node]
			status := *e.Status
			status.Loose = status.Up
			e.Status = &status
			if before := last[e.Node]; before.Role == "leader" && status.Role == "follower" && status.Term > before.Term {
				mixed := e
				mixed.Status = &histories.Status{Up: true, Loose: true, Role: "leader", Term: status.Term}
				stale = append(stale, mixed)
				e.Time += 100 * time.Millisecond
			}
			last[e.Node] = status
		}
		stale = append(stale, e)
	}
	return inOrder(stale)
}

// tersely lets each node that does not lead call itself a follower, and name no leader, as most systems do.
func tersely(history []histories.Event) []histories.Event {
	history = slices.Clone(history)
	for i, e := range history {
		if isPoll(&e) && e.Status.Up && e.Status.Role != "leader" {
			status := *e.Status
			status.Role = "follower"
			status.Leader = ""
			history[i].Status = &status
		}
	}
	return history
}

// withHangingPolls lets a leader that steps down answer no poll for a while.
func withHangingPolls(history []histories.Event) (hung []histories.Event) {
	const timeout = 900 * time.Millisecond
	leads := make(map[string]bool)
	until := make(map[string]time.Duration)
	for _, e := range history {
		if isPoll(&e) {
			if leads[e.Node] && e.Status.Up && e.Status.Role != "leader" {
				until[e.Node] = e.Time + timeout
				failed := e
				failed.Time, failed.Status = until[e.Node], new(histories.Status)
				hung = append(hung, failed)
			}
			leads[e.Node] = e.Status.Role == "leader"
			e.Time = max(e.Time, until[e.Node])
		}
		hung = append(hung, e)
	}
	return inOrder(hung)
}

// withSlowPartitions records each partition as a real network would. Its links change at an unknown time between the
// request and the proof of that change.
func withSlowPartitions(history []histories.Event) []histories.Event {
	const margin = 300 * time.Millisecond
	history = slices.Clone(history)
	for _, step := range histories.FaultIntervals(history) {
		began, healing := step.First(histories.TookEffect), step.First(histories.Heal)
		if !began.Happened() || step.Fault.Name != "partition" {
			continue
		}
		inward := min(margin, (healing.Time-began.Time)/3)
		shifts := map[histories.Phase]time.Duration{
			histories.Inject: -margin, histories.TookEffect: inward, histories.Heal: -inward, histories.Healed: margin,
		}
		for _, e := range step.Events {
			history[e.Position].Time = max(0, e.Time+shifts[e.Fault.Phase])
		}
	}
	slices.SortStableFunc(history, func(a, b histories.Event) int { return cmp.Compare(a.Time, b.Time) })
	return history
}

// withFlappingPartitions records each partition like one that flaps, of which a history does not have the links.
func withFlappingPartitions(history []histories.Event) []histories.Event {
	history = slices.Clone(history)
	for i, e := range history {
		if e.Fault != nil {
			history[i].Fault = new(*e.Fault)
			history[i].Fault.Cut = nil
		}
	}
	return history
}

func isPoll(e *histories.Event) bool { return e.Status != nil && e.F != histories.Exited }

// inOrder sorts a history whose polls were moved, and drops those after its end. A poll gets the index of the event
// before it, because the results refer to the indexes of the other events.
func inOrder(history []histories.Event) []histories.Event {
	slices.SortStableFunc(history, func(a, b histories.Event) int { return cmp.Compare(a.Time, b.Time) })
	for len(history) > 0 && isPoll(&history[len(history)-1]) {
		history = history[:len(history)-1]
	}
	for i := 1; i < len(history); i++ {
		if isPoll(&history[i]) {
			history[i].Index = history[i-1].Index
		}
	}
	return history
}
