package nemesis

import (
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/nemesis/agent/disk"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

var scenarios = []schedule.Scenario{
	{
		Name: "divergent-logs", Faults: []string{"partition"}, Round: divergentLogs,
		Meaning: "isolates one minority after the other, together with the clients. A leader there appends a long " +
			"uncommitted tail, and often returns while its successor is isolated",
		Finds: "votes for a stale log, unchecked appends, snapshots over a conflicting log",
	},
	{
		Name: "stale-leader", Faults: []string{"partition", "pause"}, Round: staleLeader,
		Meaning: "isolates and pauses the leader. The old leader resumes after its successor is isolated, and hears only " +
			"from followers",
		Finds: "stale reads, a leader that ignores a higher term",
	},
	{
		Name: "broken-catch-up", Faults: []string{"packet"}, Round: brokenCatchUp,
		Meaning: "resets the connections of a follower over and over, while the leader stays",
		Finds:   "lost appends and snapshots that are never sent again, repeated appends that truncate",
	},
	{
		Name: "crash-points", Faults: []string{"kill-at"}, Round: crashPoints,
		Meaning: "cuts the power of one node or of a majority at a random fsync, over and over",
		Finds:   "missing fsyncs, a wrong order of writes, renames and removals",
	},
	{
		Name: "idle-election", Faults: []string{"partition"}, Round: idleElection, Last: true,
		Meaning: "cuts all links between nodes until the clients end. The final reads meet a new leader without any write",
		Finds:   "a leader that commits nothing in its own term",
	},
}

// divergentLogs names its targets: behind the cut the checker cannot ask who leads.
func divergentLogs(r schedule.Round) (steps []Step, length time.Duration) {
	var side []string
	for range 4 + r.Random.IntN(6) {
		side = schedule.Choose(schedule.Without(r.Nodes, side), (len(r.Nodes)-1)/2, r.Random)
		alone := r.Intervals(1, 1.3)
		steps = append(steps, Step{
			At: length, Duration: alone + r.Intervals(0.05, 0.1), Fault: "partition", Target: strings.Join(side, ","),
			Params: kindAnd(halves, "clients", "only"),
		})
		length += alone
	}
	return steps, length + r.Intervals(1, 1.5)
}

func staleLeader(r schedule.Round) (steps []Step, length time.Duration) {
	away, overlap := r.Intervals(1.5, 2), r.Intervals(0.2, 0.3)
	return []Step{
		{Duration: away + overlap, Fault: "partition", Target: Leader, Params: kindOf(isolateLeader)},
		{At: r.Intervals(0.01, 0.01), Duration: away + overlap, Fault: "pause", Target: Leader},
		{At: away, Duration: r.Interval, Fault: "partition", Target: Leader, Params: kindOf(isolateLeader)},
	}, away + 2*r.Interval
}

func brokenCatchUp(r schedule.Round) (steps []Step, length time.Duration) {
	shares := []string{"0.05", "0.15", "0.3"}
	broken := r.Intervals(2, 4)
	return []Step{{
		Duration: broken, Fault: "packet", Target: Follower,
		Params: kindAnd(resetStreams, "share", shares[r.Random.IntN(len(shares))]),
	}}, broken + r.Intervals(0.5, 1)
}

func crashPoints(r schedule.Round) (steps []Step, length time.Duration) {
	targets := []string{One, Leader, Majority}
	losses := []string{disk.PowerAll, disk.PowerAll, disk.PowerPrefix, disk.PowerPages}
	return []Step{{
		Duration: r.Intervals(0.05, 0.1), Fault: "kill-at", Target: targets[r.Random.IntN(len(targets))],
		Params: map[string]string{
			"fsyncs": strconv.Itoa(1 + r.Random.IntN(8)), lostWrites: losses[r.Random.IntN(len(losses))],
		},
	}}, r.Intervals(0.5, 1.5)
}

func idleElection(r schedule.Round) (steps []Step, length time.Duration) {
	pairs := strings.Join(schedule.PairNames(schedule.AllPairs(r.Nodes)), ",")
	return []Step{{Duration: 2 * r.Interval, Fault: "partition", Params: kindAnd(givenLinks, "pairs", pairs)}},
		2 * r.Interval
}
