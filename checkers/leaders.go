package checkers

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

// Leaders checks election safety: at most one leader in a term (Raft paper, figure 3). Its sources are the nodes'
// traces, their polled status, and their logs.
type Leaders struct {
	LogLine  *regexp.Regexp // matches the log line of a new leader, with the term as first group; nil: logs have none
	RoleLine *regexp.Regexp // matches that of any new role, with the groups "term" and "role"; likewise
	// Groups is the number of Raft groups on a node; 0 means 1. A term may have that many leaders, unless their lines name
	// the Raft group, in a group "group".
	Groups      int
	NotReported bool // the system does not report leaders with their terms
	// IgnoreTraces: the traces are those of a library, whose terms need not be the ones that the system reports.
	IgnoreTraces bool
}

// Name is "one-leader-a-term".
func (*Leaders) Name() string { return "one-leader-a-term" }

// Check compares all claims to leadership. With an unreadable trace the result is unknown, unless the others show two
// leaders.
func (l *Leaders) Check(ctx context.Context, run *Run) Result {
	c := claims{byTerm: make(map[slot]map[string]Leadership)}
	evidence := &LeadersEvidence{}
	var problems []string
	for _, node := range slices.Sorted(maps.Keys(run.Traces)) {
		if l.IgnoreTraces {
			break
		}
		if err := c.readTrace(ctx, run, node); err != nil {
			problems = append(problems, err.Error())
			continue
		}
		evidence.Sources = append(evidence.Sources, "trace of "+node)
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
	allowed := allowedValues(run, l.Groups)
	c.judge(evidence, allowed)
	result := Result{Evidence: evidence}
	switch {
	case len(evidence.Conflicts) > 0:
		result.Verdict, result.Summary = Invalid, describeConflict(evidence.Conflicts[0])
		result.Group = evidence.Conflicts[0].Group
		result.Summary += andMore(len(evidence.Conflicts)-1, "such term")
	case len(problems) > 0:
		result.Verdict, result.Summary = Unknown, "incomplete input: "+strings.Join(problems, "; ")
	case len(evidence.Sources) == 0 && (l.NotReported || loose):
		return skipped(NeedLeaders, "the system does not report leaders with their terms", evidence)
	case len(evidence.Sources) == 0:
		result.Verdict, result.Summary = Unknown, "no trace and no status: nothing to check"
	case len(evidence.Terms) == 0:
		result.Verdict, result.Summary = Unknown, fmt.Sprintf("no leader in %s: nothing to check",
			strings.Join(evidence.Sources, ", "))
	default:
		perGroup := ""
		if result.Verdict = Valid; allowed("") > 1 {
			perGroup = " for each Raft group"
		}
		result.Summary = fmt.Sprintf("%s with a leader, none with two%s (%s)", plural(len(c.byTerm), "term"), perGroup,
			strings.Join(evidence.Sources, ", "))
	}
	return result
}

func describeConflict(c LeaderConflict) string {
	who := lists.Join(c.Claims, " and ", func(claim Leadership) string {
		return fmt.Sprintf("%s (%s)", claim.Node, claim.Source)
	})
	return fmt.Sprintf("%sterm %d had %d leaders: %s", inGroup(c.Group), c.Term, len(c.Claims), who)
}

// claims holds, by generation, Raft group and term, the first claim of each node.
type claims struct {
	byTerm map[slot]map[string]Leadership
}

func (c claims) add(generation uint64, l Leadership) {
	term := slot{generation: generation, group: l.Group, number: l.Term}
	nodes := c.byTerm[term]
	if nodes == nil {
		nodes = make(map[string]Leadership)
		c.byTerm[term] = nodes
	}
	if _, known := nodes[l.Node]; !known {
		nodes[l.Node] = l
	}
}

func (c claims) judge(evidence *LeadersEvidence, allowed func(group string) int) {
	inOrder := func(a, b slot) int {
		return cmp.Or(cmp.Compare(a.generation, b.generation), cmp.Compare(a.number, b.number), cmp.Compare(a.group, b.group))
	}
	for _, term := range slices.SortedFunc(maps.Keys(c.byTerm), inOrder) {
		all := slices.SortedFunc(maps.Values(c.byTerm[term]), func(a, b Leadership) int {
			return cmp.Compare(a.Node, b.Node)
		})
		evidence.Terms = append(evidence.Terms, all...)
		if len(all) > allowed(term.group) {
			evidence.Conflicts = append(evidence.Conflicts, LeaderConflict{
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
				c.add(e.Status.Generation, Leadership{
					Term: s.Term, Node: e.Node, Source: "its status at " + Clock(e.Time), Group: s.Group,
				})
			}
		}
	}
	return answered, loose
}

// readLog adds the leaderships in a node's log.
func (c claims) readLog(ctx context.Context, run *Run, node string, l *Leaders) error {
	path := run.Logs[node]
	var generation uint64
	return run.eachWholeLine(ctx, path, func(number int, text string) {
		if next, begins := loglines.ParseGeneration(text); begins {
			generation = next
		} else if r, leads, _ := loglines.ParseRole(l.LogLine, l.RoleLine, text); leads {
			source := fmt.Sprintf("%s/%s:%d", node, filepath.Base(path), number)
			c.add(generation, Leadership{Term: r.Number, Node: node, Source: source, Group: r.Group})
		}
	})
}

// readTrace adds the leaderships in a node's trace. The leader is the node that the line names, if it is one of the
// run's, or else the owner of the trace. Traces end with the first generation.
func (c claims) readTrace(ctx context.Context, run *Run, owner string) error {
	path := run.Traces[owner]
	return readLeaderEvents(ctx, path, func(line int, event leaderEvent) {
		if line > run.intactLines(path) {
			return
		}
		node := owner
		if slices.Contains(run.Nodes, event.Node) {
			node = event.Node
		}
		source := fmt.Sprintf("%s/%s:%d", owner, filepath.Base(path), line)
		c.add(0, Leadership{Term: event.Term, Node: node, Source: source, Group: event.Group})
	})
}
