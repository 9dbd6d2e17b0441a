package consensus

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

// Leaders checks election safety: at most one leader in a term (Raft paper, figure 3). Its sources are the nodes'
// traces, their polled status, and their logs.
type Leaders struct {
	// LogLine matches the log line of a new leader, with the term as its first group. It is nil if the logs have none.
	LogLine *regexp.Regexp
	// RoleLine matches the log line of any new role, with the groups "term" and "role". It may be nil too.
	RoleLine *regexp.Regexp
	// Groups is the number of Raft groups on a node, where 0 means 1. A term may have that many leaders, unless their
	// lines name the Raft group, in a group "group".
	Groups int
	// NotReported is true if the system does not report leaders with their terms.
	NotReported bool
	// IgnoreTraces is true if the traces are those of a library, whose terms need not be the ones that the system reports.
	// They are then read only if no other source has a leader.
	IgnoreTraces bool
}

// Name is "one-leader-a-term".
func (*Leaders) Name() string { return "one-leader-a-term" }

// Check compares all claims to leadership. With an unreadable trace the result is unknown, unless the others show two
// leaders.
func (l *Leaders) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	c := claims{byTerm: make(map[slot]map[string]checkers.Leadership)}
	evidence := &checkers.LeadersEvidence{}
	var problems []string
	readTraces := func() {
		for _, node := range slices.Sorted(maps.Keys(run.Traces)) {
			if err := c.readTrace(ctx, run, node); err != nil {
				problems = append(problems, err.Error())
				continue
			}
			evidence.Sources = append(evidence.Sources, "trace of "+node)
		}
	}
	if !l.IgnoreTraces {
		readTraces()
	}
	answered, loose := c.readStatus(run.History)
	if answered {
		evidence.Sources = append(evidence.Sources, "status polls")
	}
	if l.LogLine != nil || l.RoleLine != nil {
		for _, node := range slices.Sorted(maps.Keys(run.Logs)) {
			if err := c.readLog(ctx, run, node, l); err != nil {
				problems = append(problems, err.Error())
				continue
			}
			evidence.Sources = append(evidence.Sources, "log of "+node)
		}
	}
	if l.IgnoreTraces && len(c.byTerm) == 0 {
		readTraces()
	}
	allowed := judging.AllowedValues(run, l.Groups)
	c.judge(evidence, allowed)
	result := checkers.Result{Evidence: evidence}
	switch {
	case len(evidence.Conflicts) > 0:
		result.Verdict, result.Summary = checkers.Invalid, checkers.DescribeConflict(evidence.Conflicts[0])
		result.Group = evidence.Conflicts[0].Group
		result.Summary += checkers.AndMore(len(evidence.Conflicts)-1, "such term")
	case len(problems) > 0:
		result.Verdict, result.Summary = checkers.Unknown, "incomplete input: "+strings.Join(problems, "; ")
	case len(evidence.Sources) == 0 && (l.NotReported || loose):
		return checkers.Skipped(checkers.NeedLeaders, "the system does not report leaders with their terms", evidence)
	case len(evidence.Sources) == 0:
		result.Verdict, result.Summary = checkers.Unknown, "no trace and no status: nothing to check"
	case len(evidence.Terms) == 0:
		return l.withoutLeaders(run, evidence)
	default:
		perGroup := ""
		if result.Verdict = checkers.Valid; allowed("") > 1 {
			perGroup = " for each Raft group"
		}
		result.Summary = fmt.Sprintf("%s with a leader, none with two%s (%s)", words.Plural(len(c.byTerm), "term"), perGroup,
			strings.Join(evidence.Sources, ", "))
	}
	return result
}

// withoutLeaders returns the result for a run in which no source has a leader with its term. If the statuses have shown
// a leader, a pattern for the logs is merely out of date, and the run is judged like that of a system without one.
func (l *Leaders) withoutLeaders(run *checkers.Run, evidence *checkers.LeadersEvidence) checkers.Result {
	summary := fmt.Sprintf("no leader in %s: nothing to check", strings.Join(evidence.Sources, ", "))
	pattern := cmp.Or(l.LogLine, l.RoleLine)
	if pattern == nil {
		return checkers.Result{Verdict: checkers.Unknown, Summary: summary, Evidence: evidence}
	}
	unmatched := fmt.Sprintf("no line of the logs shows a leader by the pattern `%s`", pattern)
	if slices.ContainsFunc(run.History, showsLeader) {
		return checkers.Skipped(checkers.NeedLeaders, unmatched+", and the statuses do not prove a leader's term", evidence)
	}
	return checkers.Result{Verdict: checkers.Unknown, Summary: summary + "; " + unmatched, Evidence: evidence}
}

// showsLeader reports whether an event is a status in which a node leads a Raft group.
func showsLeader(e histories.Event) bool {
	if e.Process != histories.Observer || e.Status == nil || !e.Status.Up {
		return false
	}
	leads := func(s histories.GroupStatus) bool { return s.Role == "leader" }
	return e.Status.Role == "leader" || slices.ContainsFunc(e.Status.EachGroup(), leads)
}

// claims holds, by generation, Raft group and term, the first claim of each node.
type claims struct {
	byTerm map[slot]map[string]checkers.Leadership
}

func (c claims) add(generation uint64, l checkers.Leadership) {
	term := slot{generation: generation, group: l.Group, number: l.Term}
	nodes := c.byTerm[term]
	if nodes == nil {
		nodes = make(map[string]checkers.Leadership)
		c.byTerm[term] = nodes
	}
	if _, known := nodes[l.Node]; !known {
		nodes[l.Node] = l
	}
}

func (c claims) judge(evidence *checkers.LeadersEvidence, allowed func(group string) int) {
	inOrder := func(a, b slot) int {
		return cmp.Or(cmp.Compare(a.generation, b.generation), cmp.Compare(a.number, b.number), cmp.Compare(a.group, b.group))
	}
	for _, term := range slices.SortedFunc(maps.Keys(c.byTerm), inOrder) {
		all := slices.SortedFunc(maps.Values(c.byTerm[term]), func(a, b checkers.Leadership) int {
			return cmp.Compare(a.Node, b.Node)
		})
		evidence.Terms = append(evidence.Terms, all...)
		if len(all) > allowed(term.group) {
			evidence.Conflicts = append(evidence.Conflicts, checkers.LeaderConflict{
				Term: term.number, Claims: all, Group: term.group, Generation: term.generation,
			})
		}
	}
}

// readStatus adds the leaders of the polled status. It reports whether any node answered, and whether any answer had a
// role and a term of different times.
func (c claims) readStatus(events []histories.Event) (answered, loose bool) {
	for i := range events {
		e := &events[i]
		if e.Process == histories.Observer && e.F == histories.Led {
			c.readClaim(e)
		}
		if e.Process != histories.Observer || e.Status == nil || !e.Status.Up {
			continue
		}
		statuses := e.Status.EachGroup()
		if e.Status.Groups == nil {
			statuses = []histories.GroupStatus{{Status: *e.Status}}
		}
		for _, s := range statuses {
			loose, answered = loose || s.Loose, answered || s.Up && !s.Loose
			if s.Role == "leader" && !s.Loose {
				c.add(e.Status.Generation, checkers.Leadership{
					Term: s.Term, Node: e.Node, Source: "its status at " + checkers.Clock(e.Time), Group: s.Group,
				})
			}
		}
	}
	return answered, loose
}

// readClaim adds the leader of a [histories.Led] event.
func (c claims) readClaim(e *histories.Event) {
	if numbers, _ := e.Value.Ints(); len(numbers) == 2 {
		c.add(uint64(numbers[1]), checkers.Leadership{
			Term: uint64(numbers[0]), Node: e.Node, Source: "its status at " + checkers.Clock(e.Time), Group: e.Group,
		})
	}
}

// readLog adds the leaderships in a node's log.
func (c claims) readLog(ctx context.Context, run *checkers.Run, node string, l *Leaders) error {
	path := run.Logs[node]
	var generation uint64
	return eachLine(ctx, run, path, []*regexp.Regexp{l.LogLine, l.RoleLine}, func(number int, text string) {
		if next, begins := loglines.ParseGeneration(text); begins {
			generation = next
		} else if r, leads, _ := loglines.ParseRole(l.LogLine, l.RoleLine, text); leads {
			source := fmt.Sprintf("%s/%s:%d", node, filepath.Base(path), number)
			c.add(generation, checkers.Leadership{Term: r.Number, Node: node, Source: source, Group: r.Group})
		}
	})
}

// readTrace adds the leaderships in a node's trace. The leader is the node that the line names, if it is one of the
// run's, or else the owner of the trace. Traces end with the first generation.
func (c claims) readTrace(ctx context.Context, run *checkers.Run, owner string) error {
	path := run.Traces[owner]
	return readLeaderEvents(ctx, path, func(line int, event leaderEvent) {
		if line > checkers.IntactLines(run, path) {
			return
		}
		node := owner
		if slices.Contains(run.Nodes, event.Node) {
			node = event.Node
		}
		source := fmt.Sprintf("%s/%s:%d", owner, filepath.Base(path), line)
		c.add(0, checkers.Leadership{Term: event.Term, Node: node, Source: source, Group: event.Group})
	})
}
