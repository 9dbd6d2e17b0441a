package reports

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/reports/excerpt"
)

// stacksView has the stacks that a node printed after it did not recover, or did not stop.
type stacksView struct {
	Node, Log string
	Stacks    []excerpt.Stack
	More      int
}

// illustrate adds what explains a failure that has no conflicting operations: a picture of the faults and elections
// that led to it, the logs of that time, and the stacks of silent nodes.
func (d *pageData) illustrate(s *sectionView, files *nodeFiles) {
	const stacksShown = 40
	for _, node := range stuckNodes(&s.result) {
		if file, _ := files.file(d.Logs[node]); file != nil {
			if stacks, more := limited(file.Stacks(), stacksShown); len(stacks) > 0 {
				s.Stacks = append(s.Stacks, stacksView{node, files.link(d.Logs[node]), stacks, more})
			}
		}
	}
	group := d.shownGroup(&s.result)
	events := d.failedEvents(s.result.Evidence)
	at := d.end()
	history := groupHistory(group, d.History)
	if len(events) > 0 {
		at = events[0].At
		events[0].First = true
		for i := range history {
			if e := &history[i]; e.Time < at {
				events = append(events, d.backgroundOf(e)...)
			}
		}
		slices.SortStableFunc(events, func(a, b happening) int { return cmp.Compare(a.At, b.At) })
		s.Picture = drawSequence(d.Nodes, slices.CompactFunc(events, func(a, b happening) bool {
			return a.Node == b.Node && a.Text == b.Text
		}))
		const earlier = 2 * time.Second // a fault that was just healed matters too
		s.Situation = checkers.SituationOf(&checkers.Run{History: history}, max(0, at-earlier), at)
		s.Situation.SplitAt(&checkers.Run{History: history}, at)
	}
	scope := excerptScope{from: at - maxExcerpt, to: at, group: group, faults: d.Faults, crash: s.Crash}
	if stall, isStall := d.wholeStall(d.firstFinding(&s.result)); isStall {
		scope.from, scope.to, scope.isStall = stall.from, min(stall.to, d.end()), true
		s.Tables = append(viewTables(files.stallTables(stall)), s.Tables...)
	}
	if s.BelowCrash {
		scope.crash = d.Crash
	}
	s.Excerpt = files.around(scope)
}

// stuckNodes returns the nodes that were asked for their stacks because of a result.
func stuckNodes(result *checkers.Result) (nodes []string) {
	if e, is := result.Evidence.(*checkers.LivenessEvidence); is {
		return e.Silent
	}
	if result.Checker == demands.Shutdown {
		for _, f := range result.Findings() {
			nodes = lists.Union(nodes, f.Nodes)
		}
	}
	return nodes
}

// failedEvents returns the events that evidence about nodes accuses.
func (r *Run) failedEvents(evidence checkers.Evidence) (events []happening) {
	add := func(node string, at time.Duration, text string) {
		events = append(events, happeningAt(node, at, safeLine(text, 110), true))
	}
	switch e := evidence.(type) {
	case *checkers.ExitsEvidence:
		if at := slices.IndexFunc(e.Ends, func(end checkers.ProcessEnd) bool { return end.Excused == "" }); at >= 0 {
			add(e.Ends[at].Node, e.Ends[at].Time, "has exited, although no fault explains it")
		}
	case *checkers.LivenessEvidence:
		for _, node := range e.Silent {
			if after, hasServed := e.Answered[node]; hasServed && after <= e.Bound {
				add(node, r.end(), "has not served its final reads")
			} else {
				add(node, min(e.HealedAt+e.Bound, r.end()), "has served no new operation since "+clock(e.HealedAt))
			}
		}
	case *checkers.ServingEvidence:
		for _, s := range e.Silent[:min(len(e.Silent), 1)] {
			missing := "operation"
			if s.Updates {
				missing = "write"
			}
			for _, node := range s.Quorum {
				add(node, s.To, "has served no "+missing+" since "+clock(s.From))
			}
		}
	case *checkers.LeadersEvidence:
		for _, conflict := range e.Conflicts[:min(len(e.Conflicts), 1)] {
			for _, claim := range slices.Backward(claimsOf(r)[conflict.Group][termKey{conflict.Generation, conflict.Term}]) {
				add(claim.node, min(claim.at, r.end()), "has led"+histories.InTerm(" term %d", conflict.Term)+" by now")
			}
		}
	case *checkers.AgreementEvidence:
		for _, difference := range e.Differences[:min(len(e.Differences), 1)] {
			for _, state := range e.States {
				add(state.Node, state.Time, difference.Part+": "+cmp.Or(state.Parts[difference.Part], "not reported"))
			}
		}
	}
	return events
}

// backgroundOf returns an event of the history as context of a failure, if it is a fault, a restart or an election.
func (r *Run) backgroundOf(e *histories.Event) []happening {
	switch f := e.Fault; {
	case f != nil && f.Phase == histories.Heal && r.Faults[f.Name].Process == histories.ProcessEnded &&
		r.Faults[f.Name].Silences:
		return []happening{happeningAt("nemesis", e.Time, safeLine("restart "+strings.Join(f.Nodes, " "), 50), false)}
	case f != nil && (f.Phase == histories.TookEffect || f.Phase == histories.Healed):
		text := f.Title() + " " + cmp.Or(f.Detail, f.Target)
		if f.Phase == histories.Healed {
			text = f.Title() + " healed"
		}
		return []happening{happeningAt("nemesis", e.Time, safeLine(text, 50), false)}
	case e.Status != nil && e.Status.Up && e.Status.Role == "leader":
		return []happening{happeningAt(e.Node, e.Time, "is seen to lead"+histories.InTerm(" term %d", e.Status.Term), false)}
	}
	return nil
}

func happeningAt(node string, at time.Duration, text string, guilty bool) happening {
	return happening{At: at, Text: text, Node: node, Guilty: guilty}
}
