package verdict

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/findings/known"
)

// Description explains a name in complete sentences, for docs/checkers.md.
type Description struct{ Name, Meaning string }

// Topic is a group of descriptions with a title.
type Topic struct {
	Title string
	Items []Description
}

// KindTopics describes the kinds of violations, except for the [CheckerKinds].
var KindTopics = []Topic{
	{"Processes", []Description{
		{"crash", "A process exited unexpectedly."},
		{"panic", "A node logged a panic."},
		{"fatal-error", "A node logged a fatal error."},
		{"fatal-signal", "A node logged a fatal signal."},
		{"failed-assertion", "A node logged a failed assertion."},
		{"uncaught-exception", "A node logged an uncaught exception."},
		{"program-error", "A node logged an error such as a nil dereference, and its process may have survived."},
		{"logged-exception", "A node logged an exception that it may have expected. This is never worse than unknown."},
		{"data-race", "A race detector reported a race."},
		{"memory-error", "A sanitizer or glibc reported a memory error."},
		{"line-forbidden-by-the-plan", "A log line matched `--log-pattern`."},
	}},
	{"The cluster", []Description{
		{"no-recovery", "A node did not answer after healing."},
		{"no-service", "A connected quorum did not serve."},
		{"diverged-state", "Nodes that had applied the same entries had different states."},
	}},
	{"Raft's invariants", []Description{
		{"two-leaders", "A term had two leaders (I1)."},
		{"invariant-I2", "A node voted for two candidates in a term."},
		{"invariant-I3", "A leader was no voter, or lacked the votes of a quorum."},
		{"invariant-I4", "A node voted for a candidate whose log was less up to date."},
		{"invariant-I5", "A node's durable term decreased."},
		{"invariant-I6", "Two logs had an entry with the same index and term, but differed before it."},
		{"invariant-I7", "A leader removed or replaced an entry of its own log."},
		{"invariant-I8", "A committed entry was truncated, or a running node's commit index decreased or exceeded its log."},
		{"invariant-I9", "A leader advanced its commit index although no quorum had stored an entry of its term at " +
			"that index. Or a follower committed more than a leader had."},
		{"invariant-I10", "A leader lacked an entry that an earlier term had committed."},
		{"invariant-I11", "Nodes applied entries out of order, or had different entries or states at an index."},
		{"invariant-I12", "A node forgot an acknowledged entry, or a vote that it had sent."},
		{"invariant-I13", "A message promised a term, a vote or an entry that was not durable."},
		{"invariant-I14", "A snapshot differed from the committed log, or a compaction removed more than a snapshot " +
			"covers."},
		{"invariant-I15", "Two membership changes overlapped, two successive configurations had disjoint quorums, " +
			"nodes disagreed on a configuration, or a learner campaigned."},
		{"invariant-I16", "A read was served before a quorum had confirmed the leader, or from an old state."},
		{"invariant-I18", "A match index decreased within a term, or exceeded what the follower had acknowledged."},
	}},
	{"Operations on one key", []Description{
		{"not-linearizable", "The operations have no linearizable order."},
		{"not-sequential", "The operations violate sequential consistency."},
		{"not-regular", "The operations violate regular consistency."},
		{"not-eventual", "The operations violate eventual consistency."},
		{"stale-read", "A read returned a value that had been overwritten."},
		{"stale-update", "A compare-and-swap acted on a value that had been overwritten."},
		{"lost-write", "An acknowledged write stayed missing on every node."},
		{"diverged-replica", "One node kept an older value than another for 5 s."},
		{"applied-twice", "A write took effect twice."},
		{"aborted-read", "An operation saw the value of a failed write."},
		{"unwritten-value", "An operation saw a value that nobody had written yet."},
		{"refused-applied", "A compare-and-swap was refused, but the register already had the new value of that very " +
			"operation."},
		{"double-swap", "Two compare-and-swaps replaced the same value."},
		{"opposite-orders", "Clients saw two writes in opposite orders."},
		{"wrong-revision", "A write's revision was not higher than the revision of an earlier operation."},
		{"lost-update", "An update ignored an earlier one."},
		{"missing-element", "A collection lacked an element that had been added."},
		{"repeated-dequeue", "A queue returned an element twice."},
		{"wrong-order", "A collection had its elements in an impossible order."},
		{"lock-overlap", "Two clients held a lock at the same time."},
	}},
	{"Revisions and sessions", []Description{
		{"one-revision-two-values", "One revision stood for two values. `verdict.json` writes `one-revision,-two-values`."},
		{"one-value-two-revisions", "One value had two revisions. `verdict.json` writes `one-value,-two-revisions`."},
		{"monotonic-reads", "A client read an older revision than it had read before."},
		{"read-your-writes", "A client read an older revision than it had written."},
		{"monotonic-writes", "A client's write was ordered before its earlier write."},
		{"writes-follow-reads", "A client's write was ordered before its earlier read."},
	}},
	{"Sets and queues", []Description{
		{"lost-element", "An acknowledged element was missing at the end."},
		{"missing-elements", "More elements were missing than the removals with unknown results can explain."},
		{"unexpected-element", "An element appeared that nobody had added."},
		{"element-still-there", "A read returned a removed element."},
		{"element-taken-twice", "An element was removed twice."},
		{"element-twice-in-a-read", "One read returned an element twice."},
		{"stale-read-at-the-end", "A final read missed an element that a later read returned."},
		{"unreadable-read", "A read returned no list of elements."},
	}},
	{"Transactions", []Description{
		{"internal", "A transaction contradicted its own writes."},
		{"non-repeatable-read", "A transaction read a key twice with different results."},
		{"phantom", "A read returned a value that was never written."},
		{"duplicate-elements", "A list had an element twice."},
		{"incompatible-order", "Reads of a list disagreed on its order."},
		{"cyclic-versions", "The versions of a register have no order."},
		{"dirty-update", "A transaction appended to a list after an element that a failed transaction had written."},
		{"fractured-read", "A transaction saw only some writes of another."},
		{"causality-violation", "A transaction missed a write that causally precedes it."},
		{"no-order", "The model allows no order of the transactions."},
		{"g0", "Write dependencies form a cycle."},
		{"g1a", "A transaction read a value that a failed transaction had written."},
		{"g1b", "A transaction read an intermediate write of another."},
		{"g1c", "Write and read dependencies form a cycle."},
		{"g-single", "A cycle has one anti-dependency."},
		{"g-nonadjacent", "A cycle has several anti-dependencies, none of them adjacent."},
		{"g2-item", "A cycle has two adjacent anti-dependencies."},
	}},
	{"Banks, counters, identifiers and locks", []Description{
		{"wrong-total", "A read returned an impossible sum."},
		{"different-totals", "Two nodes kept different sums."},
		{"missing-balance", "A read lacked the balance of an account."},
		{"overdrawn-account", "A balance was negative."},
		{"duplicate-identifier", "An identifier was returned twice."},
		{"wrong-answer", "An echo differed from its request."},
		{"duplicate-token", "Two grants of a lock had the same fencing token."},
		{"lock-without-a-token", "A lock was granted without a token."},
		{"token-went-back", "A later grant had a lower token."},
		{"wrong-owner", "A client released a lock that it did not hold."},
	}},
	{"Watches", []Description{
		{"change-out-of-bounds", "A change lay outside the requested revisions."},
		{"changes-out-of-order", "Changes arrived out of order."},
		{"contradiction", "Two changes of a key had one revision."},
		{"duplicate-change", "A change was delivered twice."},
		{"missed-change", "A watch skipped a change."},
		{"unexpected-change", "A watch delivered a change that nobody had made."},
		{"watch-went-back", "A watch ended before the revision at which it began."},
		{"stalled-watch", "A watch stopped delivering changes although its node served."},
		{"change-of-another-key", "A change lay outside the watched prefix."},
	}},
	{"Logs like those of Kafka", []Description{
		{"cycle", "Transactions polled each other's messages in a cycle."},
		{"duplicate", "A message had several offsets."},
		{"early-read", "A message was polled before it was sent."},
		{"inconsistent-offset", "An offset had several messages."},
		{"nonmonotonic-poll", "A poll went back to an earlier offset."},
		{"nonmonotonic-send", "A client's message did not get a higher offset than its previous message."},
		{"precommitted-read", "A transaction polled its own message."},
		{"skipped-messages", "A poll skipped messages."},
		{"unknown-message", "A poll returned a message that nobody had sent."},
		{"unseen", "An acknowledged message was never delivered."},
	}},
}

// CheckerKinds returns the kinds that are the name of the built-in checker which finds them.
func CheckerKinds() []string {
	return append(demands.Checkers(),
		"one-vote-a-term", "state-machine-safety", "fsyncs", "assertions", "script", "answers", "state-machines")
}

// Kinds returns the sorted kinds of violations. Those of other checkers than the built-in ones are their names.
func Kinds(otherCheckers ...string) []string {
	kinds := slices.Concat(known.ProcessKinds(), CheckerKinds())
	for _, topic := range KindTopics {
		for _, kind := range topic.Items {
			kinds = append(kinds, kind.Name)
		}
	}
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
