package search

import (
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/search/coverage"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// eventCounter counts the states and events of all tests, so that later tests can aim their faults at the rare ones.
type eventCounter struct {
	*coverage.Counter
	triggers map[schedule.Trigger]*frequency
	// needs counts, for each input, the tests in which a check has lacked it. The empty need, which a check has if it
	// lacks nothing, is counted too.
	needs map[checkers.Need]int
}

func newEventCounter() *eventCounter {
	return &eventCounter{
		Counter:  coverage.New(),
		triggers: make(map[schedule.Trigger]*frequency),
		needs:    make(map[checkers.Need]int),
	}
}

// frequency says how often an event happens, and how well it serves as a trigger.
type frequency struct {
	// count is how often the event happened in all tests.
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
	// The test without faults shows how often each node logs the line anyway. The division rounds up.
	perNode := (f.calm + subject.CalibrationNodes - 1) / subject.CalibrationNodes
	atStart := min(perNode, maxStartLines) * max(nodes, subject.CalibrationNodes)
	isSubset := func(part, whole []string) bool { return len(schedule.Without(part, whole)) == 0 }
	hasSimplerCause := slices.ContainsFunc(f.causes, func(known []string) bool { return isSubset(known, cause) })
	if count <= atStart || hasSimplerCause {
		return
	}
	// The new cause replaces the known ones that contain it.
	causes := lists.Filter(f.causes, func(known []string) bool { return !isSubset(cause, known) })
	causes = append(causes, cause)
	slices.SortStableFunc(causes, func(a, b []string) int { return len(a) - len(b) })
	f.causes = causes[:min(len(causes), maxCauses)]
}

// add counts the coverage and the events of a test. at is the time since the search began. If the logs show elections
// that the statuses do not, add corrects their number in seen.events.
func (c *eventCounter) add(o *trial.Outcome, seen observation, at time.Duration) {
	elected := schedule.Trigger{State: schedule.Elected}
	t := coverage.Test{
		Results:    o.Judgement.Results,
		States:     seen.states,
		Elections:  seen.events[elected],
		Code:       o.Code,
		Seed:       o.Plan.Seed,
		Verdict:    o.Judgement.Verdict,
		Title:      o.Title(),
		Rule:       o.Rule(),
		Calibrates: o.Role != trial.Drawn,
		Nodes:      o.Plan.Nodes,
		Report:     o.Report(),
	}
	if o.Decided() {
		// The verdict of the run itself can be unknown because a step had no effect. A search does not need each step to
		// take effect, so it lists the test as valid.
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
	isCalm := o.Role != trial.Drawn && len(o.Faults.Steps) == 0
	c.addEvents(o, seen, isCalm)
	c.addWaits(o, seen)
}

// addEvents counts the events of a test. isCalm is true for a test without faults that does not look for bugs, such as
// the first one of the calibration.
func (c *eventCounter) addEvents(o *trial.Outcome, seen observation, isCalm bool) {
	for trigger, count := range seen.events {
		f := c.frequencyOf(trigger)
		if f == nil {
			continue
		}
		f.count += count
		if isCalm {
			f.calm = max(f.calm, count)
		}
		f.addCause(seen.causes, count, o.Plan.Nodes)
		// A line that also appears without faults may only mention snapshots, for example in a list of settings.
		if f.calm == 0 && strings.Contains(strings.ToLower(trigger.Log), "snapshot") {
			c.Snapshots += count
		}
	}
}

// frequencyOf returns the frequency of an event, and creates it if the event is new. It returns nil for a new log line
// if there are coverage.MaxTemplates already.
func (c *eventCounter) frequencyOf(trigger schedule.Trigger) *frequency {
	if f := c.triggers[trigger]; f != nil {
		return f
	}
	if trigger.Log != "" {
		if c.Templates >= coverage.MaxTemplates {
			return nil
		}
		c.Templates++
	}
	f := new(frequency)
	c.triggers[trigger] = f
	return f
}

// addWaits counts, for each step of a test that has waited for an event, whether the event came.
func (c *eventCounter) addWaits(o *trial.Outcome, seen observation) {
	for i, step := range o.Faults.Steps {
		// The history numbers the steps from 1.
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

// weightedCount returns how frequent an event counts as. Rare events are preferred as triggers, so the count of a poor
// trigger is raised. Each miss that no success makes up for quadruples it: three misses and one success give 16 times
// the real count. That factor is at most 1024.
func (f *frequency) weightedCount(trigger schedule.Trigger) int {
	const doublingsPerMiss, maxDoublings = 2, 10
	excessMisses := max(0, f.missed-f.fired)
	count := f.count << min(doublingsPerMiss*excessMisses, maxDoublings)
	if f.calm > 0 && trigger.Log != "" {
		count *= routineWeight
	}
	return count
}

// events returns the triggers with their weighted counts, in a fixed order. It omits the log lines without a cause.
func (c *eventCounter) events() []explore.Event {
	var events []explore.Event
	for trigger, f := range c.triggers {
		count := f.weightedCount(trigger)
		switch {
		case trigger.State != "":
			// The few changes of roles must not be lost among hundreds of templates when a trigger is drawn from the
			// list. Each is therefore listed once more for every templatesPerCopy templates.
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
