package explore

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// The faults of a round with an absence.
var (
	absenceFaults = []string{"kill", "term", "pause", "power-failure", "partition", "remove", "remove-running", "replace"}
	missedFaults  = []string{"remove", "remove-running", "replace", "demote", "transfer", "maintain"}
	// interruptions hit the node that catches up, or its leader.
	interruptions = []string{"kill", "power-failure", "kill-at", "pause", "partition", "packet", "hold", "transfer"}
)

// With two keys for each operation of an election time, about half of what a node has got wrong is not overwritten
// before it leads. But many keys take long to read at the end.
const keysPerOperation, maxKeysOfAbsences = 2, 64

// drawAbsences gives a test frequent snapshots, deletes, and rounds in which a node is absent and leads afterwards. It
// reports whether the system can have such a test. Independent draws seldom have all of that, and without the last part
// a node that has caught up wrongly answers no client.
func (f *faults) drawAbsences(t *Test, fixed Test, seed uint64) bool {
	sizes := weights.nodesOfAbsences
	if slices.ContainsFunc(f.templates, func(c template) bool { return c.Least > 3 && c.about.ChangesMembers() }) {
		sizes = weights.nodesOfChanges
	}
	nodes := min(max(pick(f.dice, sizes), f.system.MinNodes), cmp.Or(f.system.MaxNodes, maxNodes))
	fixed.Nodes = cmp.Or(fixed.Nodes, nodes)
	f.nodes = NodeNames(fixed.Nodes)
	if fixed.Nodes < 3 || len(f.aimedAt(f.nodes[0], absenceFaults)) == 0 {
		return false
	}
	for i, setting := range f.system.Settings {
		if setting.Low != "" {
			t.Settings[i] = setting.lowEntry()
		}
	}
	if slices.Contains(f.system.Workloads, "register") && t.Groups == 0 && f.chance(weights.registersInAbsences) {
		t.Workload = cmp.Or(fixed.Workload, "register")
	}
	t.Deletes = f.system.Deletes
	operations := pick(f.dice, weights.operationsPerElection)
	t.Keys = cmp.Or(fixed.Keys, min(keysPerOperation*operations, maxKeysOfAbsences))
	t.KeyDistribution = cmp.Or(fixed.KeyDistribution, "uniform")
	t.Idle = fixed.Idle
	wanted := time.Duration(operations) * time.Second / f.election
	fixed.Rate = cmp.Or(fixed.Rate, min(float64(max(wanted, 1)), t.rate(f.system, 0)))
	f.drawRounds(t, fixed, seed, f.absence)
	return true
}

// absence returns the steps of a round in which a node misses writes, and perhaps a change of the members or of the
// leader. Another fault may interrupt its return. Then it may restart, and mostly it leads.
func (f *faults) absence() []schedule.Step {
	node := pick(f.dice, f.nodes)
	leave := pick(f.dice, f.neglected(f.aimedAt(node, absenceFaults)))
	away := f.duration(3*f.election/2, 4*f.election) // it may be the leader
	if f.chance(weights.shortAbsence) {
		away = f.duration(f.election/8, f.election)
	}
	steps := []schedule.Step{timed(leave, 0, away)}
	steps = append(steps, f.missedChange(leave, away)...)
	back := away + f.duration(f.election/4, f.election)
	if interruption := f.interruption(node, away); len(interruption) > 0 {
		steps = append(steps, interruption...)
		back += interruption[0].At + interruption[0].Duration - away
	}
	exposure := f.exposure(node, back)
	if len(exposure) > 0 { // nothing says how long a node takes to join
		exposure[0].AfterRecovery = leave.about.Effect.Rejoins
	}
	steps = append(steps, exposure...)
	for i := range steps {
		steps[i].Entry = f.entry
	}
	return steps
}

// missedChange returns a request of an operator that begins while a node is absent, or none.
func (f *faults) missedChange(leave template, away time.Duration) []schedule.Step {
	voters := len(f.nodes)
	if leave.about.Effect.Rejoins {
		voters--
	}
	other := pick(f.dice, schedule.Without(f.nodes, []string{leave.Target}))
	changes := lists.Filter(f.aimedAt(other, missedFaults), func(templates []template) bool {
		return templates[0].Least <= voters
	})
	if len(changes) == 0 || !f.chance(weights.missedChange) {
		return nil
	}
	change := pick(f.dice, f.neglected(changes))
	return []schedule.Step{timed(change, f.duration(away/8, away/2), f.duration(away/4, 2*away))}
}

// interruption returns a fault that begins while a node catches up, and perhaps a delay of its messages; or no step.
func (f *faults) interruption(node string, returns time.Duration) []schedule.Step {
	candidates := f.aimedAt(schedule.Leader, interruptions)
	if len(candidates) == 0 || f.chance(weights.interruptionAtNode) {
		candidates = f.aimedAt(node, interruptions)
	}
	if len(candidates) == 0 || !f.chance(weights.interruptedReturn) {
		return nil
	}
	c := pick(f.dice, f.neglected(candidates))
	after := f.duration(f.election/64, f.election)
	steps := []schedule.Step{timed(c, returns+after, f.adapt(c, f.duration(f.election/4, 2*f.election)))}
	slow := schedule.Step{
		At: returns - f.election/16, Duration: after + f.election/2, Fault: "packet", Target: node,
		Params: schedule.Params{"kind": "delay", "by": min(f.duration(f.election/32, f.election/8), time.Second).String()},
	}
	if f.chance(weights.slowReturn) && f.permits(slow) {
		steps = append(steps, slow)
	}
	return steps
}

// exposure returns the steps that show the state of a node to the clients, or none.
func (f *faults) exposure(node string, at time.Duration) (steps []schedule.Step) {
	crashes := f.aimedAt(node, []string{"kill", "power-failure"})
	if len(crashes) > 0 && f.chance(weights.restartAfterReturn) {
		down := f.duration(time.Millisecond, f.election/4)
		steps = append(steps, timed(pick(f.dice, pick(f.dice, crashes)), at, down))
		at += down + f.duration(f.election/2, f.election)
	}
	if !f.chance(weights.leadAfterReturn) {
		return steps
	}
	transfer := schedule.Step{At: at, Duration: f.duration(f.election, 2*f.election), Fault: "transfer", Target: node}
	if f.chance(weights.leadByTransfer) && f.permits(transfer) {
		return append(steps, transfer)
	}
	// One half of the others falls behind, and then has to vote while the other half is cut off.
	others := schedule.Without(f.nodes, []string{node})
	half := len(others) / 2
	behind := f.duration(5*f.election/4, 2*f.election)
	cut := func(side []string, at, duration time.Duration) schedule.Step {
		return schedule.Step{
			At: at, Duration: duration, Fault: "partition", Target: strings.Join(side, ","),
			Params: schedule.Params{"kind": "halves"},
		}
	}
	first := cut(others[:half], at, behind+f.election/8)
	if !f.permits(first) {
		return steps
	}
	return append(steps, first, cut(others[len(others)-half:], at+behind, f.duration(5*f.election/2, 3*f.election)))
}

// aimedAt returns the templates of some faults that can hit a single node, with a target in place of their own.
func (f *faults) aimedAt(target string, names []string) (aimed group) {
	single := []string{schedule.One, schedule.Leader, schedule.Follower, schedule.Spare, schedule.Minority}
	for _, name := range names {
		var templates []template
		for _, c := range f.templates {
			if c.about.Name != name || c.Least > len(f.nodes) || !slices.Contains(single, c.Target) {
				continue
			}
			c.Target = target
			isPointless := name == "transfer" && target == schedule.Leader
			if (name != "partition" || c.cutsOff()) && !isPointless && f.allows(c, nil) {
				templates = append(templates, c)
			}
		}
		if len(templates) > 0 {
			aimed = append(aimed, templates)
		}
	}
	return aimed
}

// cutsOff reports whether the partition of a template separates its target from all others, in one direction at least.
func (c template) cutsOff() bool {
	return c.Params["kind"] == "isolate" || c.Params["kind"] == "one-way"
}

// timed returns the step of a template with its times.
func timed(c template, at, duration time.Duration) schedule.Step {
	step := c.step()
	step.At = at
	step.Duration = duration
	return step
}
