package reports

import (
	"cmp"

	"github.com/capsize-raft/capsize/checkers"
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
	failure := d.accusation(&s.result)
	var events []happening
	for _, m := range landmarksOf(d.inGroup(group).Timeline) {
		if m.at() < failure.At {
			events = append(events, happening{At: m.at(), Node: cmp.Or(m.node, "nemesis"), Text: safeLine(m.text, 110)})
		}
	}
	if len(events) > 0 {
		s.Picture = drawSequence(d.Nodes, append(events, failure))
	}
	scope := excerptScope{from: failure.At - maxExcerpt, to: failure.At, group: group, crash: s.Crash}
	if stall, isStall := d.wholeStall(d.firstFinding(&s.result)); isStall {
		scope.from, scope.to, scope.isStall = stall.from, min(stall.to, d.end()), true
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

// accusation returns the first finding of an invalid result, at the time by which its checker had seen it.
func (r *Run) accusation(result *checkers.Result) happening {
	f := r.firstFinding(result)
	lane := "cluster"
	if len(f.Nodes) == 1 {
		lane = f.Nodes[0]
	}
	at := min(cmp.Or(f.Seen, f.To, r.end()), r.end())
	return happening{At: at, Node: lane, Text: safeLine(f.Name+f.Place, 110), Guilty: true, First: true}
}
