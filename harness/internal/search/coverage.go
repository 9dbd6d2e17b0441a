package search

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

// Bounds of what a search remembers. Further templates and states are not counted.
const (
	maxTemplates = 2000
	maxStates    = 1_000_000
)

// coverage is what the tests of a search have reached.
type coverage struct {
	reports.Coverage
	states   map[string]bool
	triggers map[schedule.Trigger]*frequency
	needs    map[checkers.Need]int // number of tests with a check that lacked this input
}

// frequency says how often an event happens, and how well it serves as a trigger.
type frequency struct {
	count         int
	routine       bool // it also happens without faults
	fired, missed int  // steps that waited for it
}

func newCoverage() *coverage {
	return &coverage{
		Coverage: reports.Coverage{Faults: make(map[string]int), Workloads: make(map[string]int)},
		states:   make(map[string]bool), triggers: make(map[schedule.Trigger]*frequency),
		needs: make(map[checkers.Need]int),
	}
}

// observation is what one test has reached.
type observation struct {
	length time.Duration
	states map[string]bool
	events map[schedule.Trigger]int
	began  map[int]bool // by the number of a step that was due: whether its event happened
}

func lengthOf(history []histories.Event) time.Duration {
	if len(history) == 0 {
		return 0
	}
	return history[len(history)-1].Time
}

// observe reads the history and the logs of a test.
func observe(o *outcome) observation {
	seen := observation{
		length: lengthOf(o.run.History), states: make(map[string]bool), events: make(map[schedule.Trigger]int),
		began: make(map[int]bool),
	}
	state := cluster{nodes: o.run.Nodes, status: make(map[string]histories.Status), faults: make(map[int]*histories.Fault)}
	leaders := make(schedule.Leaders)
	history := aimedAt(o.run.History)
	for i := range history {
		switch e := &history[i]; {
		case e.Status != nil:
			state.status[e.Node] = *e.Status
			for _, event := range leaders.Report(e.Node, e.Status.Up && e.Status.Role == "leader", e.Status.Term) {
				seen.events[schedule.Trigger{State: event.State}]++
			}
		case e.Fault == nil:
			continue
		case e.Fault.Phase == histories.Landed:
			state.faults[e.Fault.ID] = e.Fault
			seen.began[e.Fault.ID] = true
		default:
			delete(state.faults, e.Fault.ID)
			seen.began[e.Fault.ID] = seen.began[e.Fault.ID] || e.Fault.Phase == histories.Inject
		}
		if len(state.status) == 0 || len(state.status) == len(state.nodes) { // not while the first answers arrive
			seen.states[state.abstract()] = true
		}
	}
	templates := make(map[string]int)
	for _, path := range o.run.Logs {
		countTemplates(path, templates)
	}
	for template, count := range templates {
		seen.events[schedule.Trigger{Log: template}] = count
	}
	return seen
}

// cluster is the state of a cluster as the history shows it.
type cluster struct {
	nodes  []string
	status map[string]histories.Status
	faults map[int]*histories.Fault // active, by step
}

// abstract returns the state without names and absolute numbers: for each node its role, whether it is none, one or
// more terms behind, whether it knows a leader, and the faults on it.
func (c cluster) abstract() string {
	var newest uint64
	for _, status := range c.status {
		newest = max(newest, status.Term)
	}
	nodes := make([]string, len(c.nodes))
	for i, node := range c.nodes {
		var faults []string
		for _, fault := range c.faults {
			if slices.Contains(fault.Nodes, node) {
				faults = append(faults, fault.Name)
			}
		}
		slices.Sort(faults)
		nodes[i] = fmt.Sprint(slices.Compact(faults))
		if status := c.status[node]; status.Up {
			nodes[i] += fmt.Sprint(status.Role, min(newest-status.Term, 2), status.Leader != "")
		}
	}
	slices.Sort(nodes)
	return strings.Join(nodes, " ")
}

// add adds a test that ended at a time of the search.
func (c *coverage) add(o *outcome, seen observation, at time.Duration) {
	c.Operations += o.operations().OK
	if o.began() {
		c.Workloads[o.plan.Workload]++
		c.Nodes = append(c.Nodes, o.plan.Nodes)
		slices.Sort(c.Nodes)
		c.Nodes = slices.Compact(c.Nodes)
	}
	for name, count := range o.landed() {
		c.Faults[name] += count
	}
	elections := seen.events[schedule.Trigger{State: schedule.Elected}]
	if leaders := checkers.Find[*checkers.LeadersEvidence](o.judgement.Results...); leaders != nil {
		elections = max(elections, len(leaders.Terms))
	}
	c.Elections += elections
	if elections > 0 { // they may be known from the logs alone
		seen.events[schedule.Trigger{State: schedule.Elected}] = elections
	}
	needs := make(map[checkers.Need]bool)
	for _, result := range o.judgement.Results {
		needs[result.Needs] = true
	}
	for need := range needs {
		c.needs[need]++
	}
	before := len(c.states)
	if before < maxStates {
		maps.Copy(c.states, seen.states)
	}
	c.States = len(c.states)
	if c.States > before {
		c.Growth = append(c.Growth, reports.StatesAt{At: at.Round(time.Millisecond), States: c.States})
	}
	c.addEvents(o, seen, o.role != drawn && len(o.faults.Steps) == 0)
}

func (c *coverage) addEvents(o *outcome, seen observation, routine bool) {
	for trigger, count := range seen.events {
		if c.triggers[trigger] == nil && (trigger.Log == "" || c.Templates < maxTemplates) {
			c.triggers[trigger] = &frequency{routine: routine}
			if trigger.Log != "" {
				c.Templates++
			}
		}
		if known := c.triggers[trigger]; known != nil {
			known.count += count
			if !known.routine && strings.Contains(strings.ToLower(trigger.Log), "snapshot") {
				c.Snapshots += count
			}
		}
	}
	for i, step := range o.faults.Steps {
		began, due := seen.began[i+1]
		if step.When == nil || !due || c.triggers[*step.When] == nil {
			continue
		}
		if began {
			c.triggers[*step.When].fired++
			c.Triggered++
		} else {
			c.triggers[*step.When].missed++
		}
	}
}

// routineWeight makes an event that also happens without faults count as more frequent. Most lines of that kind are
// logged once, when a node starts or stops, so they look rare although a test seldom meets them.
const routineWeight = 10

// events returns the triggers with their frequencies, in a fixed order. An event for which steps have waited in vain
// counts as more frequent each time, so that it is chosen less often.
func (c *coverage) events() []explore.Event {
	var events []explore.Event
	for trigger, f := range c.triggers {
		count := f.count << min(2*max(0, f.missed-f.fired), 10)
		if f.routine && trigger.Log != "" {
			count *= routineWeight
		}
		copies := 1
		if trigger.State != "" { // the few changes of roles must not be lost among hundreds of templates
			copies += c.Templates / 8
		}
		events = append(events, slices.Repeat([]explore.Event{{Trigger: trigger, Count: count}}, copies)...)
	}
	slices.SortFunc(events, func(a, b explore.Event) int { return strings.Compare(a.String(), b.String()) })
	return events
}
