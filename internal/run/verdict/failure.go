package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/run/evidence"
)

// failure is the first violation of a result. Its texts never quote the system, because a title is truncated before its
// secrets could be masked.
type failure struct {
	kind, name string
	place      string        // follows the name: " on n1"
	nodes      []string      // of which one has failed; none: unknown
	from, to   time.Duration // to is 0 if the time is unknown
}

func (f failure) on(node string, from, to time.Duration) failure {
	f.from, f.to = from, to
	if node != "" {
		f.nodes = []string{node}
		f.place = " on " + node
	}
	return f
}

// onOneOf places a failure at operations of which one has a wrong answer. More than two nodes would tell nothing.
func (f failure) onOneOf(suspects []histories.Operation, noticed time.Duration) failure {
	f.from = suspects[0].Call
	f.to = min(suspects[0].Return, noticed)
	for _, op := range suspects {
		f.from = min(f.from, op.Call)
	}
	switch nodes := evidence.NodesOf(suspects); {
	case len(nodes) == 1 || len(nodes) == 2:
		f.nodes = nodes
		f.place = " on " + strings.Join(nodes, " or ")
	case words.IsPlain(suspects[0].Key):
		f.place = " of key " + suspects[0].Key
	}
	return f
}

// failureOf describes an invalid result by its evidence.
func failureOf(result *checkers.Result, wall *evidence.WallClock) failure {
	if result.Title != "" {
		return failure{kind: slug(result.Checker), name: result.Title}
	}
	if all := evidence.Violations([]checkers.Result{*result}); len(all) > 0 {
		return operationsFailure(all[0])
	}
	if f := nodesFailure(result, wall); f.name != "" {
		return f
	}
	return failure{kind: slug(result.Checker), name: "The check " + result.Checker + " failed"}
}

// nodesFailure describes evidence about nodes, as opposed to operations.
func nodesFailure(result *checkers.Result, wall *evidence.WallClock) failure {
	switch e := result.Evidence.(type) {
	case *checkers.LeadersEvidence:
		for _, conflict := range e.Conflicts {
			nodes := lists.Map(conflict.Claims, func(claim checkers.Leadership) string { return claim.Node })
			return failure{
				kind: twoLeaders, name: fmt.Sprintf("Two leaders in term %d", conflict.Term), place: ": " + lists.And(nodes),
			}
		}
	case *checkers.InvariantsEvidence:
		for _, v := range wall.InOrder(e.Report.Violations) {
			return invariantFailure(v, wall.OfViolation(v))
		}
	case *checkers.AgreementEvidence:
		for _, difference := range e.Differences {
			return failure{kind: divergedState, name: "Diverged state"}.on(difference.Node, 0, 0)
		}
	case *checkers.ExitsEvidence:
		for _, end := range e.Ends {
			if end.Excused == "" {
				return failure{kind: known.Crash, name: "Unexpected exit"}.on(end.Node, end.Time, end.Time)
			}
		}
	case *checkers.LogsEvidence:
		for _, line := range e.Found {
			if line.Excused == "" {
				return failure{kind: slug(line.Kind), name: words.Capitalized(line.Kind)}.on(line.Node, 0, 0)
			}
		}
	case *checkers.LivenessEvidence:
		return failure{kind: "no-recovery", name: "No recovery"}.on(lists.And(e.Silent), 0, 0)
	case *checkers.ServingEvidence:
		for _, s := range e.Silent {
			return failure{
				kind: noService, name: "No service from a quorum", place: " (" + strings.Join(s.Quorum, " ") + ")",
				from: s.From, to: s.To,
			}
		}
	}
	return failure{}
}

// Kinds of failures.
const (
	twoLeaders    = "two-leaders"
	divergedState = "diverged-state"
	noService     = "no-service"
)

// invariantTitles say what a violation of each invariant is.
var invariantTitles = map[invariants.Invariant]string{
	invariants.ElectionSafety: "Second leader of a term", invariants.OneVote: "Two votes in one term",
	invariants.VoteQuorum: "Election won without a quorum", invariants.UpToDateVotes: "Vote for an outdated log",
	invariants.TermMonotone: "Term went back", invariants.LogMatching: "Log mismatch",
	invariants.LeaderAppendOnly: "Leader rewrote its log", invariants.CommitSafety: "Committed log changed",
	invariants.CommitRule: "Entry committed too early", invariants.LeaderCompleteness: "Leader lacks a committed entry",
	invariants.StateMachine: "State machine diverged", invariants.Durability: "Durable state lost",
	invariants.PersistBeforeSend: "Message sent before its state was durable", invariants.Snapshots: "Unsafe snapshot",
	invariants.Membership: "Membership rule broken", invariants.LinearizableReads: "Unsafe read",
	invariants.ReplicationView: "Wrong match index",
}

func invariantFailure(v invariants.Violation, at time.Duration) failure {
	f := failure{kind: "invariant-" + v.Invariant.String(), name: cmp.Or(invariantTitles[v.Invariant], v.Name)}
	if v.Invariant == invariants.ElectionSafety {
		f.kind = twoLeaders
	}
	node := v.Node
	if len(v.Events) > 0 {
		node = evidence.TracedNode(&v.Events[0])
	}
	if at == evidence.Untimed {
		at = 0
	}
	return f.on(node, at, at)
}

// anomalyTitles name the anomalies and kinds of violations that are no title when they are capitalized.
var anomalyTitles = map[string]string{
	string(checkers.AppliedTwice):   "A write was applied twice",
	string(checkers.UnwrittenValue): "Read of a value that was not written",
	string(checkers.RefusedApplied): "A refused write took effect",
	string(checkers.DoubleSwap):     "Second compare-and-swap of one value",
	string(checkers.OppositeOrders): "Writes seen in opposite orders",
	string(checkers.LockOverlap):    "Second holder of a lock",

	"monotonic-reads": "Non-monotonic read", "read-your-writes": "A client missed its own write",
	"monotonic-writes": "Non-monotonic write", "writes-follow-reads": "Write ordered before an earlier read",
	"not-sequential": "Sequential consistency violated", "not-regular": "Regular consistency violated",
	"not-eventual": "Eventual consistency violated",

	"internal": "A transaction contradicts itself", "phantom": "Read of a value that was not written",
	"non-repeatable-read": "Non-repeatable read", "no-order": "Transactions without a legal order",
	"duplicate": "Duplicate message", "unseen": "Message never delivered", "cycle": "Cycle of sends and polls",
	"contradiction": "Two changes with one revision", "element-still-there": "Removed element still present",
}

// operationsFailure describes a conflict between operations.
func operationsFailure(v checkers.Violation) failure {
	suspects := evidence.Suspects(v)
	f := failure{kind: slug(cmp.Or(string(v.Anomaly), v.Kind, "not linearizable"))}
	f.name = cmp.Or(anomalyTitles[f.kind], words.Capitalized(strings.ReplaceAll(f.kind, "-", " ")))
	phenomenon := strings.TrimSuffix(strings.TrimSuffix(v.Kind, "-realtime"), "-process")
	switch {
	case evidence.CommonName(phenomenon) != "":
		common := strings.TrimPrefix(strings.TrimPrefix(evidence.CommonName(phenomenon), "a "), "an ")
		f.kind = slug(phenomenon)
		f.name = words.Capitalized(common) + " (" + v.Kind + ")"
	case v.Anomaly == "" && v.Kind == "":
		f.name = "Non-linearizable " + commonOperation(suspects)
	case (f.kind == "lost-element" || f.kind == "lost-elements") && len(v.Core) > 0:
		f.kind = "lost-element"
		suspects = v.Core[:1] // it was lost at some time after it was added
	}
	switch {
	case len(suspects) == 0:
		return f.on("", v.At, v.At)
	case v.Anomaly == checkers.LostWrite: // at some time until a read missed it
		f = f.onOneOf(suspects, v.At)
		f.to = v.At
	case v.Anomaly != checkers.AppliedTwice:
		return f.onOneOf(suspects, v.At)
	case words.IsPlain(suspects[0].Key): // every node applies it, at an unknown time
		f.place = " to key " + suspects[0].Key
	}
	return f
}

// commonOperation returns the name that all operations have, or else "history".
func commonOperation(operations []histories.Operation) string {
	differs := func(op histories.Operation) bool { return op.F == "" || op.F != operations[0].F }
	if len(operations) == 0 || slices.ContainsFunc(operations, differs) {
		return "history"
	}
	return strings.Replace(operations[0].F, "cas", "compare-and-swap", 1)
}

func slug(s string) string { return strings.ToLower(strings.Join(strings.Fields(s), "-")) }
