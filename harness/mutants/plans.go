package mutants

import (
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/harness"
)

// tuning is the variable part of a short run. No single tuning reveals every bug: frequent snapshots hide bugs in the
// repair of logs, and frequent elections hide a leader that waits forever.
type tuning struct {
	nemesis        []string // nil: the faults of the mutant
	nodes          int
	electionTicks  int // of 5 ms
	snapshot, keep int // entries
	interval       time.Duration
	opTimeout      time.Duration
}

const ms = time.Millisecond

var tunings = []tuning{
	{nil, 3, 12, 20, 10, 250 * ms, 300 * ms},
	{[]string{"divergent-logs"}, 3, 12, 200, 100, 250 * ms, 150 * ms},
	{[]string{"crash-points"}, 3, 12, 8, 3, 250 * ms, 150 * ms},
	{[]string{"stale-leader", "idle-election"}, 3, 12, 200, 100, 250 * ms, 150 * ms},
	{[]string{"broken-catch-up"}, 3, 40, 8, 8, 250 * ms, 150 * ms},
	{[]string{"divergent-logs"}, 3, 12, 1, 1, 250 * ms, 400 * ms},
	{nil, 3, 12, 1000, 500, 100 * ms, 150 * ms},
	{nil, 5, 20, 50, 10, 500 * ms, 500 * ms},
}

// plans returns the plans of a search in real runs: the tunings, and then the default plan.
func (m *Mutant) plans(base harness.Plan) []harness.Plan {
	base = m.plan(base)
	var plans []harness.Plan
	for _, t := range tunings {
		plans = append(plans, t.apply(base))
	}
	if m.Schedule != "" { // its times and nodes are those of the default plan
		return slices.Insert(plans, 0, base)
	}
	base.TimeLimit /= 2
	return append(plans, base)
}

func (t tuning) apply(plan harness.Plan) harness.Plan {
	if plan.Schedule = ""; t.nemesis != nil {
		plan.Nemesis = t.nemesis
	}
	plan.Nodes, plan.NemesisInterval, plan.OpTimeout = t.nodes, t.interval, t.opTimeout
	plan.TimeLimit, plan.LinkDelay, plan.StrictNames = 6*time.Second, 4*ms, true
	plan.Rate, plan.Concurrency = 400, 24
	plan.NodeArgs = []string{
		"--tick=5ms", fmt.Sprint("--election-ticks=", t.electionTicks),
		fmt.Sprint("--snapshot-entries=", t.snapshot), fmt.Sprint("--keep-entries=", t.keep),
	}
	// With one thread the disk writer falls behind the main loop, as on a busy machine.
	plan.NodeEnv = append(slices.Clip(plan.NodeEnv), "GOMAXPROCS=1")
	return plan
}
