package reports

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/reports/pictures"
)

// The groups beyond these numbers share one lane of the time axis, and one row of the table.
const (
	groupsDrawn  = 8
	groupsListed = 16
)

// groupView is what happened to one of several Raft groups.
type groupView struct {
	name       string
	members    []string
	tenures    []tenure // without gaps, from its first status
	leaders    int      // how often another node or term began to lead
	leaderless time.Duration
	ok, others int // operations
}

// tenure is a time in which the same nodes reported that they lead the highest term of a group; none: it had no leader.
type tenure struct {
	from, to time.Duration
	nodes    []string
	term     uint64
}

// groupsOf returns the groups of a run. The first is the one with this name, if any. If not all can be drawn, those
// without a leader at the end follow, then those with operations, and then those that lacked a leader longest.
func groupsOf(r *Run, first string) []groupView {
	split := histories.SplitGroups(r.History)
	groups := lists.Map(split.Names(), func(name string) groupView {
		return newGroupView(name, split.Members(name), split.Events(name), r.end())
	})
	slices.SortStableFunc(groups, func(a, b groupView) int { return cmp.Compare(b.began(), a.began()) })
	replaced := make(map[string]time.Duration) // when the next incarnation of each name began
	for i := range groups {
		g := &groups[i]
		name := histories.GroupName(groups[i].name)
		if at, is := replaced[name]; is {
			g.tenures = lists.Filter(g.tenures, func(t tenure) bool { return t.from < at })
			if last := len(g.tenures) - 1; last >= 0 {
				g.tenures[last].to = min(g.tenures[last].to, at)
			}
		} else if name == first {
			first = g.name
		}
		replaced[name] = g.began()
		for _, t := range g.tenures {
			if len(t.nodes) == 0 {
				g.leaderless += t.to - t.from
			}
		}
	}
	slices.SortFunc(groups, func(a, b groupView) int {
		rank := 0
		if len(groups) > groupsDrawn {
			rank = cmp.Or(lists.TrueFirst(a.endsLeaderless(), b.endsLeaderless()), lists.TrueFirst(!a.isIdle(), !b.isIdle()),
				cmp.Compare(b.leaderless, a.leaderless))
		}
		return cmp.Or(lists.TrueFirst(a.name == first, b.name == first), rank,
			histories.CompareGroups(histories.GroupName(a.name), histories.GroupName(b.name)), cmp.Compare(a.began(), b.began()))
	})
	return groups
}

func (g *groupView) isIdle() bool { return g.ok+g.others == 0 }

func (g *groupView) endsLeaderless() bool {
	return len(g.tenures) > 0 && len(g.tenures[len(g.tenures)-1].nodes) == 0
}

func (g *groupView) began() time.Duration {
	if len(g.tenures) == 0 {
		return 0
	}
	return g.tenures[0].from
}

func newGroupView(name string, members []string, events []histories.Event, end time.Duration) groupView {
	g := groupView{name: name, members: members}
	leads := make(map[string]uint64) // the term, by node
	var led tenure                   // the last one with a leader
	for i := range events {
		switch e := &events[i]; {
		case e.Process >= 0 && e.Type == histories.OK:
			g.ok++
		case e.Process >= 0 && e.Type != histories.Invoke:
			g.others++
		case e.Status != nil && (e.Status.Up || len(g.tenures) > 0):
			delete(leads, e.Node)
			if e.Status.Up && e.Status.Role == "leader" {
				leads[e.Node] = e.Status.Term
			}
			now := highest(leads)
			if last := len(g.tenures) - 1; last >= 0 {
				if now.equal(g.tenures[last]) {
					continue
				}
				g.tenures[last].to = e.Time
			}
			now.from, now.to = e.Time, end
			g.tenures = append(g.tenures, now)
			if len(now.nodes) > 0 && !now.equal(led) {
				g.leaders++
				led = now
			}
		}
	}
	return g
}

// highest returns the leaders of the highest term.
func highest(leads map[string]uint64) (t tenure) {
	for _, node := range slices.Sorted(maps.Keys(leads)) {
		if term := leads[node]; term > t.term {
			t = tenure{nodes: []string{node}, term: term}
		} else if term == t.term {
			t.nodes = append(t.nodes, node)
		}
	}
	return t
}

func (t tenure) equal(other tenure) bool {
	return t.term == other.term && slices.Equal(t.nodes, other.nodes)
}

func (t tenure) String() string {
	if len(t.nodes) == 0 {
		return "no leader"
	}
	return safeLine(strings.Join(t.nodes, " and "), 60) + histories.InTerm(", term %d", t.term)
}

// groupLanes adds a lane with the leaders of each of the first groups, and one for all the others.
func (t *timeAxis) groupLanes(groups []groupView, claims map[string]leaderClaims) {
	groups = lists.Filter(groups, func(g groupView) bool { return len(g.tenures) > 0 })
	drawn, more := limited(groups, groupsDrawn)
	for _, g := range drawn {
		name := safeLine(histories.GroupName(g.name), 40)
		if len(name) <= len("1000") { // a label has room for ten characters
			name = "group " + name
		}
		t.Nodes = append(t.Nodes, name)
		for _, own := range g.tenures {
			state := pictures.Leader
			names := []string{own.String(), safeLine(strings.Join(own.nodes, " "), 20)}
			if len(own.nodes) == 0 {
				state = pictures.Seeking
				names = names[:1]
			} else if len(claims[g.name][termKey{term: own.term}]) > 1 {
				state = pictures.Rival
			}
			t.addStay(own, state, safeLine(own.String()+ofGroup(g.name), 300), names...)
		}
	}
	if more > 0 {
		t.Nodes = append(t.Nodes, grouped(more)+" more")
		t.sharedLane(groups[len(drawn):])
	}
}

// addStay adds to the last lane.
func (t *timeAxis) addStay(during tenure, state pictures.State, text string, names ...string) {
	t.Stays = append(t.Stays, pictures.Stay{
		Node: len(t.Nodes) - 1, From: pictures.Micros(during.from), To: pictures.Micros(during.to), State: state,
		Text: text, Names: names,
	})
}

// sharedLane shows when all groups had a leader, and otherwise how many lacked one at the same time.
func (t *timeAxis) sharedLane(groups []groupView) {
	changes := make(map[time.Duration]int) // of the number of groups without a leader
	for _, g := range groups {
		changes[g.began()] += 0
		for _, own := range g.tenures {
			if len(own.nodes) == 0 {
				changes[own.from]++
				changes[own.to]--
			}
		}
	}
	times := append(slices.Sorted(maps.Keys(changes)), time.Duration(t.End))
	from := times[0]
	lacking := 0
	most := 0
	for i, at := range times {
		lacking += changes[at]
		if i > 0 && (lacking > 0) != (most > 0) || i == len(times)-1 {
			if text := "up to " + grouped(most) + " without a leader"; most > 0 {
				t.addStay(tenure{from: from, to: at}, pictures.Seeking, text, text, grouped(most))
			} else if from < at {
				t.addStay(tenure{from: from, to: at}, pictures.Leader, "each has a leader", "each has a leader")
			}
			from = at
			most = 0
		}
		most = max(most, lacking)
	}
}

// groupsTable has a row for each of the first groups, and one for all the others.
func groupsTable(groups []groupView) checkers.Table {
	t := checkers.Table{Columns: []string{
		"group", "members", "leader at the end", "elections seen", "without a leader", "ok operations", "others",
	}}
	listed, more := limited(groups, groupsListed)
	var rest groupView
	led := make(map[string]int)
	idle := 0
	for i, g := range groups {
		row := []string{short(g.name, 40), strings.Join(g.members, " "), "not reported", "–", "–"}
		if len(g.tenures) > 0 {
			last := g.tenures[len(g.tenures)-1]
			row[2] = last.String()
			row[3] = grouped(g.leaders)
			row[4] = clock(g.leaderless)
			led[cmp.Or(strings.Join(last.nodes, " and "), "nobody")]++
		}
		if g.isIdle() {
			idle++
		}
		if i < len(listed) {
			t.Rows = append(t.Rows, append(row, grouped(g.ok), grouped(g.others)))
			continue
		}
		rest.leaders += g.leaders
		rest.leaderless = max(rest.leaderless, g.leaderless)
		rest.ok += g.ok
		rest.others += g.others
	}
	t.Text = fmt.Sprintf("%s, of which the workload left %s idle.", plural(len(groups), "group"), grouped(idle))
	if len(led) > 0 {
		t.Text += " At the end " + lists.Join(slices.Sorted(maps.Keys(led)), ", ", func(node string) string {
			return node + " led " + grouped(led[node])
		}) + ". A leader counts only while it answers the polls of its status."
	}
	if more > 0 {
		t.Text += " The last row has the sums of the other groups, and the longest time that one of them had no leader."
		t.Rows = append(t.Rows, []string{
			grouped(more) + " more", "", "", grouped(rest.leaders), clock(rest.leaderless),
			grouped(rest.ok), grouped(rest.others),
		})
	}
	return t
}
