package explore

import (
	"cmp"
	"slices"
	"time"
)

// A test with absences has keysPerOperation keys for each operation of an election time, so that about half of a node's
// wrong values are not overwritten before it leads. The number is limited, because the final reads of many keys are
// slow.
const keysPerOperation, maxKeysOfAbsences = 2, 64

// drawAbsences gives a test rounds with frequent snapshots, deletes and many keys, so that a node which is absent for a
// round has much to catch up on. Independent draws seldom combine all of these. It returns false if the cluster would
// be too small to lose a node.
func (f *faults) drawAbsences(t *Test, fixed Test, seed uint64) bool {
	sizes := nodesOfAbsences
	needsFourthNode := func(c template) bool { return c.Least > 3 && c.about.ChangesMembers() }
	if slices.ContainsFunc(f.templates, needsFourthNode) {
		sizes = nodesOfChanges
	}
	// fixed is a copy. The size and the rate are set in it, so that drawRounds keeps them.
	fixed.Nodes = cmp.Or(fixed.Nodes, f.pickNodes(sizes))
	if fixed.Nodes < 3 {
		return false
	}
	for i, setting := range f.system.Settings {
		if setting.Low != "" {
			t.Settings[i] = setting.lowEntry()
		}
	}
	if slices.Contains(f.system.Workloads, "register") && t.Groups == 0 && f.chance(registersInAbsencesOdds) {
		t.Workload = cmp.Or(fixed.Workload, "register")
	}
	t.Deletes = f.system.Deletes
	operations := f.dice.pick(operationsPerElection)
	t.Keys = cmp.Or(fixed.Keys, min(keysPerOperation*operations, maxKeysOfAbsences))
	t.KeyDistribution = cmp.Or(fixed.KeyDistribution, "uniform")
	t.Idle = fixed.Idle
	wantedRate := max(time.Duration(operations)*time.Second/f.election, 1)
	fixed.Rate = cmp.Or(fixed.Rate, min(float64(wantedRate), t.rate(f.system, 0)))
	f.drawRounds(t, fixed, seed)
	return true
}
