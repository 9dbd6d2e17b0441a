package explore

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// An emergency is a restore from a backup, or a rebuild after a lost quorum. It is expected to take emergencyElections
// election times until the cluster serves, and joinElections for each node that joins it afterwards.
const (
	emergencyElections = 5
	joinElections      = 4
)

// addEmergency gives some tests a restore or a rebuild, and every test if the user has named one. The step comes early,
// because its bugs appear under the faults that follow. The nemesis postpones other faults while it runs, so the test
// gets more time unless its time limit is fixed. It replaces f.dice.
func (f *faults) addEmergency(t *Test, fixed Test, seed uint64) {
	f.dice = newDice(seed, emergencyStream)
	templates := lists.Filter(f.emergencies, func(c template) bool { return c.Least <= t.Nodes })
	isNamed := len(f.named) > 0 && !slices.Contains(f.named, schedule.AllGroups)
	if len(templates) == 0 || f.corrupts {
		// No emergency is possible, or the test must have no other faults than corruptions.
		return
	}
	if !isNamed && !f.chance(emergencyOdds) {
		return
	}
	// An earlier step would find few writes to lose, and a later one would leave less time for the faults after it.
	earliest, latest := f.timeLimit/8, f.timeLimit/3
	// The step itself is short, because most of the time passes while the cluster comes back.
	minDuration, maxDuration := f.election/16, f.election
	// The restart follows soon, because further writes may replace what the emergency has written.
	minRestartGap, maxRestartGap := f.election/4, 2*f.election

	c := f.dice.pick(templates)
	step := c.step()
	step.At = f.duration(earliest, latest)
	step.Duration = min(f.duration(minDuration, maxDuration), f.timeLimit-step.At)
	step.Entry = f.entry
	if fixed.TimeLimit == 0 {
		elections := emergencyElections
		if c.about.Effect.Rejoins {
			elections += joinElections * (t.Nodes - 1)
		}
		t.extend(time.Duration(elections) * f.election)
	}
	t.Schedule.Steps = append(t.Schedule.Steps, step)
	f.addRestart(t, step.At+step.Duration+f.duration(minRestartGap, maxRestartGap))
	t.normalizeSchedule()
}

// addRestart restarts the whole cluster in some tests, because only then do the nodes read what an emergency has
// written.
func (f *faults) addRestart(t *Test, at time.Duration) {
	i := slices.IndexFunc(f.templates, func(c template) bool {
		return c.about.Crashes && c.about.LosesUnsynced == nil && c.Target == schedule.All
	})
	if i < 0 || at >= f.timeLimit || !f.chance(restartAfterEmergencyOdds) {
		return
	}
	step := f.templates[i].step()
	step.At = at
	// No node runs during the step, so a longer downtime would only cost time.
	maxDowntime := f.election
	step.Duration = min(f.duration(time.Millisecond, maxDowntime), f.timeLimit-at)
	step.Entry = f.entry
	t.Schedule.Steps = append(t.Schedule.Steps, step)
}

// extend makes a test longer, together with the steps that last until its end.
func (t *Test) extend(by time.Duration) {
	for i := range t.Schedule.Steps {
		if step := &t.Schedule.Steps[i]; step.At+step.Duration >= t.TimeLimit {
			step.Duration += by
		}
	}
	t.TimeLimit += by
}
