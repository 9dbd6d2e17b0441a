package conform

import (
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/nodes/crashes"
	"github.com/capsize-raft/capsize/systems"
)

// This file reports one cause once, so that a reader sees what to correct first.

const (
	readsGuarantee = "reads-see-writes"
	dataGuarantee  = "data-stays"
	nilGuarantee   = "nothing-is-nil"
	// mainGuarantee stands for the guarantee of the workload that takes the place of registers.
	mainGuarantee = "the main workload"
)

// breaksToo has, for a guarantee, the later ones whose tests cannot pass without it.
var breaksToo = map[string][]string{
	readsGuarantee: {
		"compare-and-swap", "revisions", dataGuarantee, "fail-is-final", "paused-leader", "isolated-leader",
		"large-values", "delete", "watch", "swap-is-atomic", mainGuarantee,
	},
	// These read a key whose write has failed, or that was deleted.
	nilGuarantee:          {"one-request", "fail-is-final", "paused-leader", "isolated-leader", "delete", mainGuarantee},
	mainGuarantee:         {dataGuarantee},
	"links-are-used":      {"isolated-leader"},
	"leader-and-term":     {"new-leader", "log-indexes"},
	"time-out-is-unknown": {"paused-leader"},
	listGuarantee:         {"demote", "remove", "replace"},
	dataGuarantee:         {"fail-is-final", "data-is-reached"},
}

// test tests a guarantee after those of the earlier findings. It is untested if one of them explains why it fails.
func (b *bench) test(ctx context.Context, g guarantee, earlier []Finding) (Outcome, string) {
	if b.outage != "" {
		return result(Untested, "the cluster has not served since the test of %s", b.outage)
	}
	if g.name == readsGuarantee && b.Model != "" {
		return result(Untested, "the system promises only %s consistency", b.Model)
	}
	if b.Swapless && slices.Contains(ofSwaps, g.name) {
		return result(Untested, "the system file has neither `cas` nor `swaps: true`")
	}
	outcome, seen := g.test(ctx, b)
	if outcome != Broken {
		return outcome, seen
	}
	if b.isSilent {
		b.outage = g.name
	}
	if g.name == dataGuarantee && b.Described && b.Storage == nil {
		b.losesData = true
		return result(Untested, "a system file without `data` claims no durability; %s", seen)
	}
	if b.isSilent {
		return outcome, seen
	}
	for _, cause := range earlier {
		lacks := cause.Outcome == Broken || cause.Guarantee == readsGuarantee && b.Model != "" ||
			cause.Guarantee == dataGuarantee && b.losesData
		if lacks && slices.Contains(breaksToo[b.roleOf(cause.Guarantee)], b.roleOf(g.name)) {
			return result(Untested, "its test needs %s, and fails without it: %s", cause.Guarantee, seen)
		}
	}
	return outcome, seen
}

// roleOf returns the name of a guarantee in [breaksToo].
func (b *bench) roleOf(name string) string {
	if name == b.marks.Workload() {
		return mainGuarantee
	}
	return name
}

// lastWords returns the line of a node's log that says best why it does not serve, for the end of a sentence.
func (b *bench) lastWords(ctx context.Context, node string) string {
	const linesRead = 30
	if b.Log == nil {
		return ""
	}
	var lines []string
	b.Log(ctx, node, func(line string) { lines = append(lines[max(0, len(lines)-linesRead):], line) })
	if cause, _ := crashes.Reason(lines); cause != "" {
		return "; the log of " + node + " has: " + cause
	}
	return ""
}

// ofReadiness is for a system that says when a node is ready.
var ofReadiness = guarantee{"ready", "a node is ready only while it runs, and becomes ready after a restart", readiness}

func readiness(ctx context.Context, b *bench) (Outcome, string) {
	can := systems.CapabilitiesOf(b.System)
	node := b.Cluster.Nodes()[0]
	var restarted time.Time
	outcome, seen := b.whileDown(ctx, []string{node}, func() (Outcome, string) {
		defer func() { restarted = time.Now() }()
		if can.Starting != nil {
			can.Starting(node) // so that it is asked again
		}
		if can.Ready(ctx, b.Cluster, node) == nil {
			return result(Broken, "%s is ready although its process is down: the question must reach the process", node)
		}
		return Kept, ""
	})
	if outcome != Kept {
		return outcome, seen
	}
	return result(Kept, "not while it was down; it served %s after its restart",
		time.Since(restarted).Round(10*time.Millisecond))
}
