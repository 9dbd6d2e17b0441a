package verdict

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/findings/known"
)

// anomalyKinds are the kinds of violations between operations, by the checkers that find them.
const anomalyKinds = known.StaleUpdate + `
	not-linearizable not-sequential not-regular not-eventual stale-read lost-write diverged-replica applied-twice
	aborted-read unwritten-value refused-applied double-swap opposite-orders wrong-revision lost-update missing-element
	repeated-dequeue wrong-order lock-overlap

	one-revision-two-values one-value-two-revisions monotonic-reads read-your-writes monotonic-writes writes-follow-reads

	lost-element missing-elements unexpected-element element-still-there element-taken-twice element-twice-in-a-read
	stale-read-at-the-end unreadable-read

	internal non-repeatable-read phantom duplicate-elements incompatible-order cyclic-versions dirty-update no-order
	g0 g1a g1b g1c g-single g-nonadjacent g2-item

	different-totals wrong-total missing-balance overdrawn-account duplicate-identifier wrong-answer
	duplicate-token lock-without-a-token token-went-back

	change-out-of-bounds changes-out-of-order contradiction duplicate-change missed-change unexpected-change
	watch-went-back stalled-watch change-of-another-key wrong-owner

	cycle duplicate early-read inconsistent-offset nonmonotonic-poll nonmonotonic-send precommitted-read
	skipped-messages unknown-message unseen`

// nodeKinds are the kinds of the other violations, except for those of processes, invariants and demands.
const nodeKinds = `diverged-state no-recovery no-service one-vote-a-term state-machine-safety
	fsyncs assertions script answers state-machines`

// Kinds returns the sorted kinds of violations. Those of other checkers than the built-in ones are their names.
func Kinds(otherCheckers ...string) []string {
	kinds := slices.Concat(known.ProcessKinds(), strings.Fields(anomalyKinds), strings.Fields(nodeKinds))
	kinds = append(kinds, demands.Checkers()...)
	for _, invariant := range invariants.All() {
		kinds = append(kinds, invariant.Kind())
	}
	for _, name := range otherCheckers {
		kinds = append(kinds, KindOfChecker(name))
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// KindOfChecker returns the kind of the findings of a checker that is not built in.
func KindOfChecker(name string) string { return known.KindOf(words.Slug(name)) }
