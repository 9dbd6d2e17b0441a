package mutants

import (
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/lists"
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
	clients        int
}

const (
	ms            = time.Millisecond
	ratePerClient = 17 // operations a second
)

var tunings = []tuning{
	{nil, 3, 12, 20, 10, 250 * ms, 300 * ms, 24},
	{[]string{"divergent-logs"}, 3, 12, 200, 100, 250 * ms, 150 * ms, 24},
	{[]string{"crash-points"}, 3, 12, 8, 3, 250 * ms, 150 * ms, 24},
	{[]string{"idle-rejoin"}, 3, 16, 1, 1, 250 * ms, 400 * ms, 48},
	{[]string{"stale-leader", "idle-election"}, 3, 12, 200, 100, 250 * ms, 150 * ms, 24},
	{[]string{"broken-catch-up"}, 3, 40, 8, 8, 250 * ms, 150 * ms, 24},
	{[]string{"split-learner"}, 3, 12, 200, 100, 250 * ms, 150 * ms, 24},
	{[]string{"short-lives"}, 3, 40, 1000, 500, 250 * ms, 150 * ms, 24},
	{[]string{"idle-rejoin"}, 3, 16, 1, 1, 250 * ms, 250 * ms, 24},
	{nil, 3, 12, 1000, 500, 100 * ms, 150 * ms, 24},
	{[]string{"idle-rejoin"}, 3, 16, 2, 1, 250 * ms, 400 * ms, 48},
	{[]string{"idle-rejoin"}, 3, 16, 1000, 500, 250 * ms, 250 * ms, 24},
	{nil, 4, 20, 50, 10, 500 * ms, 500 * ms, 24},
}

// variations returns the plans of a search in real runs: one for each tuning, and the plan itself. If the user has set
// a value that a tuning would replace, it returns only the plan.
func variations(plan harness.Plan) []harness.Plan {
	if !tunable(plan) {
		return []harness.Plan{plan}
	}
	plans := lists.Map(tunings, func(t tuning) harness.Plan { return t.apply(plan) })
	if plan.Schedule != "" { // its times and nodes are those of the default plan
		return slices.Insert(plans, 0, plan)
	}
	plan.TimeLimit /= 2
	return append(plans, plan)
}

// tunable reports whether a plan has the default cluster, and the default of every value that a tuning replaces.
func tunable(p harness.Plan) bool {
	d := harness.DefaultPlan()
	return p.Cluster == d.Cluster && p.Nodes == d.Nodes && p.LinkDelay == d.LinkDelay && len(p.NodeArgs) == 0 &&
		p.TimeLimit == d.TimeLimit && p.NemesisInterval == d.NemesisInterval &&
		p.Rate == d.Rate && p.Concurrency == d.Concurrency && p.OpTimeout == d.OpTimeout
}

func (t tuning) apply(plan harness.Plan) harness.Plan {
	if plan.Schedule = ""; t.nemesis != nil {
		plan.Nemesis = t.nemesis
	}
	plan.Nodes, plan.NemesisInterval, plan.OpTimeout = t.nodes, t.interval, t.opTimeout
	plan.TimeLimit, plan.LinkDelay, plan.StrictNames = 6*time.Second, 4*ms, true
	plan.Rate, plan.Concurrency = float64(ratePerClient*t.clients), t.clients
	plan.NodeArgs = []string{
		"--tick=5ms", fmt.Sprint("--election-ticks=", t.electionTicks),
		fmt.Sprint("--snapshot-entries=", t.snapshot), fmt.Sprint("--keep-entries=", t.keep),
	}
	// With one thread the disk writer falls behind the main loop, as on a busy machine.
	plan.NodeEnv = append([]string{"GOMAXPROCS=1"}, plan.NodeEnv...)
	return plan
}
