package schedule

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/capsize-raft/capsize/histories"
)

// Leadership follows the leaders of all Raft groups, for targets and triggers. The group "" stands for the main group,
// or for the only one. The zero value is ready for use, and the methods can be called concurrently.
type Leadership struct {
	// Main is the group of the steps that name none. Empty: the first one that is reported.
	Main string

	mu     sync.Mutex
	groups map[string]Leaders  // by name
	voters map[string][]string // likewise, if the leaders report them
}

// Observe returns what has happened when a node has a status. Of several groups, the status needs to have only those
// that have changed: see [histories.StatusChanges].
func (l *Leadership) Observe(node string, status histories.Status) (events []Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case !status.Up:
		for _, name := range slices.Sorted(maps.Keys(l.groups)) {
			events = append(events, l.report(name, node, false, 0)...)
		}
	case status.Groups == nil:
		return l.report("", node, status.Role == "leader", status.Term)
	}
	for _, listed := range []bool{false, true} { // an incarnation that is gone comes before its successor
		for _, g := range status.EachGroup() {
			if g.Up == listed {
				l.noteVoters(g)
				events = append(events, l.report(g.Group, node, g.Role == "leader", g.Term)...)
			}
		}
	}
	return events
}

// Report returns what has happened when a node reports whether it leads a group, and in which term.
func (l *Leadership) Report(group, node string, leads bool, term uint64) []Event {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.report(group, node, leads, term)
}

// report returns the events of the main group twice, with and without its name.
func (l *Leadership) report(group, node string, leads bool, term uint64) []Event {
	name := cmp.Or(histories.GroupName(group), l.Main)
	l.Main = cmp.Or(l.Main, name)
	if l.groups == nil {
		l.groups = make(map[string]Leaders)
	}
	if l.groups[name] == nil {
		l.groups[name] = make(Leaders)
	}
	unnamed := l.groups[name].Report(node, leads, term)
	var events []Event
	for _, e := range unnamed {
		if name == l.Main {
			events = append(events, e)
		}
		if name != "" {
			e.Group = name
			events = append(events, e)
		}
	}
	return events
}

// Leader returns the node that leads a group in the highest term; "" if none does.
func (l *Leadership) Leader(group string) (node string, term uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.groups[cmp.Or(group, l.Main)].newest()
}

func (l Leaders) newest() (node string, term uint64) {
	for other, its := range l {
		if node == "" || its > term || its == term && other < node {
			node, term = other, its
		}
	}
	return node, term
}

// aim returns the name of a step's group, and its leader. For the target [Busiest] it returns the node that leads the
// most groups, among those that are not down. A random step takes the main group if its own has no leader, because an
// idle group may not elect one.
func (l *Leadership) aim(step Step, view View) (group, leader string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if step.IsRandom() && len(l.groups[step.Group]) == 0 {
		step.Group = ""
	}
	if len(l.groups) == 0 && step.Group == "" {
		return "", view.Leader
	}
	if step.Target != Busiest {
		group = cmp.Or(step.Group, l.Main)
		leader, _ = l.groups[group].newest()
		return group, leader
	}
	led := make(map[string]int)
	for _, leaders := range l.groups {
		if node, _ := leaders.newest(); node != "" && !view.isDown(node) {
			led[node]++
		}
	}
	for _, node := range view.Nodes {
		if led[node] > led[leader] {
			leader = node
		}
	}
	return "", leader
}

// End returns the event at which the step ends early, or nil. A hold ends at the next election unless it names another.
func (s Step) End() *Trigger {
	if s.Until == nil && s.About().EndsAtElection {
		return &Trigger{State: Elected}
	}
	return s.Until
}

// Awaits reports whether an event is the one of a trigger of the step, which may be nil. A state of the leadership
// must be that of the step's group. An event of a trace must be of that group only if the step names one.
func (s Step) Awaits(t *Trigger, e Event) bool {
	ofAnyGroup := e.Log != "" || e.State == Acknowledged || e.Trace != "" && s.Group == ""
	return t != nil && t.Matches(e) && (ofAnyGroup || e.Group == s.Group)
}
