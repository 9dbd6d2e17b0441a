package reports

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/reports/pictures"
)

// groupsDrawn is the number of groups that have a lane on the time axis.
const groupsDrawn = 8

// groupView is what happened to one of several Raft groups.
type groupView struct {
	name       string
	tenures    []tenure // without gaps, from its first status
	leaderless time.Duration
	isIdle     bool // no operation of a client has ended in it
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
		return newGroupView(name, split.Events(name), r.end())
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
			rank = cmp.Or(lists.TrueFirst(a.endsLeaderless(), b.endsLeaderless()), lists.TrueFirst(!a.isIdle, !b.isIdle),
				cmp.Compare(b.leaderless, a.leaderless))
		}
		return cmp.Or(lists.TrueFirst(a.name == first, b.name == first), rank,
			histories.CompareGroups(histories.GroupName(a.name), histories.GroupName(b.name)), cmp.Compare(a.began(), b.began()))
	})
	return groups
}

func (g *groupView) endsLeaderless() bool {
	return len(g.tenures) > 0 && len(g.tenures[len(g.tenures)-1].nodes) == 0
}

func (g *groupView) began() time.Duration {
	if len(g.tenures) == 0 {
		return 0
	}
	return g.tenures[0].from
}

func newGroupView(name string, events []histories.Event, end time.Duration) groupView {
	g := groupView{name: name, isIdle: true}
	leads := make(map[string]uint64) // the term, by node
	for i := range events {
		switch e := &events[i]; {
		case e.Process >= 0 && e.Type != histories.Invoke:
			g.isIdle = false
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

// groupLanes adds a lane with the leaders of each of the first groups.
func (t *timeAxis) groupLanes(groups []groupView, claims map[string]leaderClaims) {
	groups = lists.Filter(groups, func(g groupView) bool { return len(g.tenures) > 0 })
	for _, g := range groups[:min(len(groups), groupsDrawn)] {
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
			t.Stays = append(t.Stays, pictures.Stay{
				Node: len(t.Nodes) - 1, From: pictures.Micros(own.from), To: pictures.Micros(own.to), State: state,
				Text: safeLine(own.String()+ofGroup(g.name), 300), Names: names,
			})
		}
	}
}
