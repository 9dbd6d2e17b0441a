package search

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/search/coverage"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

// maxTemplates bounds the templates that a search remembers. A template is a pattern for the log lines that differ only
// in their numbers. Further templates are not counted.
const maxTemplates = 2000

// eventCounter counts the states and events of all tests, so that later tests can aim their faults at the rare ones.
type eventCounter struct {
	*coverage.Counter
	triggers map[schedule.Trigger]*frequency
	// needs counts, for each input, the tests in which a check has lacked it.
	needs map[checkers.Need]int
}

// frequency says how often an event happens, and how well it serves as a trigger.
type frequency struct {
	count int
	// calm is how often the event happened in the test without faults.
	calm int
	// fired and missed count the steps that have waited for the event, with and without success.
	fired, missed int
	// causes has the combinations of faults and settings that led to the event. No list contains another.
	causes [][]string
}

const (
	// maxCauses bounds the lists of causes of an event. The shortest ones are kept.
	maxCauses = 16
	// maxStartLines is how often a node may log a line while it starts and stops. A more frequent one is due to requests.
	maxStartLines = 3
)

// addCause records the faults and settings of a test in which a line was logged count times. Steps wait for lines only
// after the cluster has started, so the line is ignored unless it was logged more often than a start explains.
func (f *frequency) addCause(cause []string, count, nodes int) {
	perNode := (f.calm + subject.CalibrationNodes - 1) / subject.CalibrationNodes
	atStart := min(perNode, maxStartLines) * max(nodes, subject.CalibrationNodes)
	contains := func(all, some []string) bool { return len(schedule.Without(some, all)) == 0 }
	if count <= atStart || slices.ContainsFunc(f.causes, func(known []string) bool { return contains(cause, known) }) {
		return
	}
	causes := append(lists.Filter(f.causes, func(known []string) bool { return !contains(known, cause) }), cause)
	slices.SortStableFunc(causes, func(a, b []string) int { return len(a) - len(b) })
	f.causes = causes[:min(len(causes), maxCauses)]
}

func newEventCounter() *eventCounter {
	return &eventCounter{
		Counter:  coverage.New(),
		triggers: make(map[schedule.Trigger]*frequency),
		needs:    make(map[checkers.Need]int),
	}
}

// An observation has the states and events of one test.
type observation struct {
	length time.Duration
	// causes has the faults and settings that may have led to the events. See [explore.Event].
	causes []string
	states map[string]bool
	events map[schedule.Trigger]int
	// began says for each step that was due, by its number, whether its event happened.
	began map[int]bool

	// templates counts the log lines of each node by their templates.
	templates map[string]map[string]int
}

func lengthOf(history []histories.Event) time.Duration {
	if len(history) == 0 {
		return 0
	}
	return history[len(history)-1].Time
}

func (l *ledger) lowSettingsOf(o *trial.Outcome) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.subject.System.LowSettings(o.Plan.Settings)
}

// observe reads the history and the logs of a test.
func observe(o *trial.Outcome, lowSettings []string) observation {
	history := coverage.AimedAt(o.Run.History)
	seen := observation{
		length: lengthOf(o.Run.History),
		states: coverage.States(o.Run.Nodes, history),
		events: make(map[schedule.Trigger]int),
		began:  make(map[int]bool),
		causes: append(slices.Sorted(maps.Keys(o.EffectiveFaults())), lowSettings...),
	}
	leaders := make(schedule.Leaders)
	for i := range history {
		switch e := &history[i]; {
		case e.Status != nil:
			for _, event := range leaders.Report(e.Node, e.Status.Up && e.Status.Role == "leader", e.Status.Term) {
				seen.events[schedule.Trigger{State: event.State}]++
			}
		case e.Fault != nil:
			began := e.Fault.Phase == histories.Inject || e.Fault.Phase == histories.TookEffect
			seen.began[e.Fault.ID] = seen.began[e.Fault.ID] || began
		}
	}
	seen.templates = make(map[string]map[string]int)
	for node, path := range o.Run.Logs {
		seen.templates[node] = countTemplates(path)
		for template, count := range seen.templates[node] {
			seen.events[schedule.Trigger{Log: template}] += count
		}
	}
	return seen
}

// add adds a test that ended at a time of the search.
func (c *eventCounter) add(o *trial.Outcome, seen observation, at time.Duration) {
	elected := schedule.Trigger{State: schedule.Elected}
	t := coverage.Test{
		Results:   o.Judgement.Results,
		States:    seen.states,
		Elections: seen.events[elected],
		Code:      o.Code,
		ListedTest: reports.ListedTest{
			Seed:       o.Plan.Seed,
			Verdict:    o.Judgement.Verdict,
			Title:      o.Title(),
			Rule:       o.Rule(),
			Calibrates: o.Role != trial.Drawn,
			Nodes:      o.Plan.Nodes,
			Report:     o.Report(),
		},
	}
	if o.Decided() {
		// A search does not need each of its steps to take effect.
		t.Verdict = string(checkers.Valid)
	}
	if o.Began() {
		t.Workload = o.Plan.Workload
	}
	if o.Began() && o.Plan.Preload > 0 {
		c.Preloaded++
	}
	before := c.Elections
	c.Add(t, at)
	if elections := c.Elections - before; elections > 0 {
		// Some elections are known only from the logs.
		seen.events[elected] = elections
	}
	needs := make(map[checkers.Need]bool)
	for _, result := range o.Judgement.Results {
		needs[result.Needs] = true
	}
	for need := range needs {
		c.needs[need]++
	}
	c.addEvents(o, seen, o.Role != trial.Drawn && len(o.Faults.Steps) == 0)
}

// addEvents counts the events of a test, and whether its steps have waited for them with success. routine is true for a
// test without faults.
func (c *eventCounter) addEvents(o *trial.Outcome, seen observation, routine bool) {
	for trigger, count := range seen.events {
		if c.triggers[trigger] == nil && (trigger.Log == "" || c.Templates < maxTemplates) {
			c.triggers[trigger] = new(frequency)
			if trigger.Log != "" {
				c.Templates++
			}
		}
		if known := c.triggers[trigger]; known != nil {
			known.count += count
			if routine {
				known.calm = max(known.calm, count)
			}
			known.addCause(seen.causes, count, o.Plan.Nodes)
			if known.calm == 0 && strings.Contains(strings.ToLower(trigger.Log), "snapshot") {
				c.Snapshots += count
			}
		}
	}
	for i, step := range o.Faults.Steps {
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
func (c *eventCounter) events() []explore.Event {
	var events []explore.Event
	for trigger, f := range c.triggers {
		// Each step that has waited in vain quadruples the count, up to a limit.
		const maxDoublings = 10
		count := f.count << min(2*max(0, f.missed-f.fired), maxDoublings)
		if f.calm > 0 && trigger.Log != "" {
			count *= routineWeight
		}
		switch {
		case trigger.State != "":
			// The few changes of roles must not be lost among hundreds of templates.
			const templatesPerCopy = 8
			copies := 1 + c.Templates/templatesPerCopy
			events = append(events, slices.Repeat([]explore.Event{{Trigger: trigger, Count: count}}, copies)...)
		case len(f.causes) > 0:
			events = append(events, explore.Event{Trigger: trigger, Count: count, Causes: f.causes})
		}
	}
	slices.SortFunc(events, func(a, b explore.Event) int { return strings.Compare(a.String(), b.String()) })
	return events
}
