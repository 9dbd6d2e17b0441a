package conform

import (
	"context"
	"fmt"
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
	"restart":             {"fail-is-final"},
	dataGuarantee:         {"fail-is-final", "data-is-reached"},
}

// test tests a guarantee after those of the earlier findings.
func (b *bench) test(ctx context.Context, g guarantee, earlier []Finding) Finding {
	f := Finding{Guarantee: g.name, Meaning: g.meaning, Outcome: Untested}
	role := b.roleOf(g.name)
	switch {
	case b.outage != "":
		f.Seen = "the cluster has not served since the test of " + b.outage
	case g.name == readsGuarantee && b.Model != "":
		f.Seen = fmt.Sprintf("the system promises only %s consistency", b.Model)
		f.explains = breaksToo[role]
	case b.Swapless && slices.Contains(ofSwaps, g.name):
		f.Seen = "the system file has neither `cas` nor `swaps: true`"
	default:
		f.Outcome, f.Seen = g.test(ctx, b)
	}
	if f.Outcome != Broken {
		return f
	}
	f.explains = breaksToo[role]
	if b.isSilent {
		b.outage = g.name
	}
	if b.isSilent && role != "restart" { // The test may have passed until its fault was healed.
		f.Meaning = "every node serves again after a fault, also after it was killed and restarted"
	}
	if g.name == dataGuarantee && b.Described && b.Storage == nil {
		f.Outcome, f.Seen = result(Untested, "a system file without `data` claims no durability; %s", f.Seen)
	}
	if !b.isSilent {
		f.blame(role, earlier)
	}
	return f
}

// blame makes a broken guarantee untested if an earlier finding explains that. role is its name in [breaksToo].
func (f *Finding) blame(role string, earlier []Finding) {
	at := slices.IndexFunc(earlier, func(cause Finding) bool { return slices.Contains(cause.explains, role) })
	if f.Outcome == Broken && at >= 0 {
		f.Outcome, f.Seen = result(Untested, "its test needs %s, and fails without it: %s", earlier[at].Guarantee, f.Seen)
	}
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
	outcome, seen := b.under(ctx, "kill", []string{node}, func() (Outcome, string) {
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
