package explore

import (
	"cmp"
	"slices"
	"time"
)

// With two keys for each operation of an election time, about half of what a node has got wrong is not overwritten
// before it leads. But many keys take long to read at the end.
const keysPerOperation, maxKeysOfAbsences = 2, 64

// drawAbsences gives a test rounds with frequent snapshots, deletes and many keys, so that a node which is absent for a
// round has much to catch up on. Independent draws seldom have all of that. It reports whether the system can have such
// a test.
func (f *faults) drawAbsences(t *Test, fixed Test, seed uint64) bool {
	sizes := weights.nodesOfAbsences
	if slices.ContainsFunc(f.templates, func(c template) bool { return c.Least > 3 && c.about.ChangesMembers() }) {
		sizes = weights.nodesOfChanges
	}
	nodes := min(max(pick(f.dice, sizes), f.system.MinNodes), cmp.Or(f.system.MaxNodes, maxNodes))
	fixed.Nodes = cmp.Or(fixed.Nodes, nodes)
	if fixed.Nodes < 3 {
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
	f.drawRounds(t, fixed, seed)
	return true
}
