package reports

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/reports/causes"
)

// maxTitle is the number of characters of the longest title.
const maxTitle = 80

// TitleOf names the failure of a run in at most 80 characters, such as "Stale read on n1 while it was partitioned". The
// kind, such as "stale-read", is the same wherever and whenever the anomaly occurs, so failures can be grouped by it.
// Both are empty unless a checker has made the run invalid or unknown.
func TitleOf(r *Run) (title, kind string) {
	result := r.deciding()
	switch {
	case result == nil:
		return "", ""
	case result.Verdict != checkers.Invalid:
		return safeLine(undecidedTitle(result), maxTitle), "undecided-" + slug(result.Checker)
	}
	f := r.failureOf(result)
	if group := r.groupOf(result); group != "" {
		f.place = " in group " + histories.GroupName(group) + f.place
	}
	when := r.circumstance(f)
	if result.Beyond != "" {
		when = " after a fault beyond Raft's assumptions"
	}
	for _, title = range []string{f.name + f.place + when, f.name + f.place, f.name} {
		if utf8.RuneCountInString(title) <= maxTitle {
			break
		}
	}
	return safeLine(title, maxTitle), f.kind
}

// deciding returns the result that the headline is about; nil if the run is valid, or if its harness failed.
func (r *Run) deciding() *checkers.Result {
	at := slices.IndexFunc(r.Results, func(result checkers.Result) bool {
		return result.Beyond != "" && string(result.EffectiveVerdict()) == r.Verdict
	})
	if at < 0 {
		at = slices.IndexFunc(r.Results, func(result checkers.Result) bool {
			return result.Verdict != checkers.Valid && string(result.EffectiveVerdict()) == r.Verdict
		})
	}
	if at < 0 {
		return nil
	}
	return &r.Results[at]
}

func undecidedTitle(result *checkers.Result) string {
	switch result.Evidence.(type) {
	case *checkers.FaultsEvidence, *checkers.CoverageEvidence:
		return "The faults did not take effect as planned"
	case *checkers.Statistics:
		return "Too few operations succeeded for a verdict"
	}
	return "The check " + result.Checker + " could not decide"
}

// failure is the first violation of a result. Its texts never quote the system, because a title is truncated before its
// secrets could be masked.
type failure struct {
	kind, name string
	place      string        // follows the name: " on n1"
	node       string        // that the place names; empty: none, or several
	from, to   time.Duration // to is 0 if the time is unknown
}

func (f failure) on(node string, from, to time.Duration) failure {
	if f.node, f.from, f.to = node, from, to; node != "" {
		f.place = " on " + node
	}
	return f
}

// failureOf describes an invalid result by its evidence.
func (r *Run) failureOf(result *checkers.Result) failure {
	if result.Title != "" {
		return failure{kind: slug(result.Checker), name: result.Title}
	}
	if all := violationsOf([]checkers.Result{*result}); len(all) > 0 {
		return operationsFailure(all[0])
	}
	if f := r.nodesFailure(result.Evidence); f.name != "" {
		return f
	}
	return failure{kind: slug(result.Checker), name: "The check " + result.Checker + " failed"}
}

// nodesFailure describes evidence about nodes, as opposed to operations.
func (r *Run) nodesFailure(evidence checkers.Evidence) failure {
	switch e := evidence.(type) {
	case *checkers.LeadersEvidence:
		for _, conflict := range e.Conflicts {
			nodes := lists.Map(conflict.Claims, func(claim checkers.Leadership) string { return claim.Node })
			return failure{
				kind: twoLeaders, name: fmt.Sprintf("Two leaders in term %d", conflict.Term), place: ": " + lists.And(nodes),
			}
		}
	case *checkers.InvariantsEvidence:
		wall := newWallClock(r)
		for _, v := range wall.inOrder(e.Report.Violations) {
			return invariantFailure(v, wall.ofViolation(v))
		}
	case *checkers.AgreementEvidence:
		for _, difference := range e.Differences {
			fewest := slices.MinFunc(slices.Collect(maps.Values(difference.Held)), func(a, b []string) int {
				return cmp.Or(cmp.Compare(len(a), len(b)), slices.Compare(a, b))
			})
			return failure{kind: "diverged-state", name: "Diverged state"}.on(cmp.Or(difference.Node, lists.And(fewest)), 0, 0)
		}
	case *checkers.ExitsEvidence:
		for _, end := range e.Ends {
			if end.Excused == "" {
				return failure{kind: "crash", name: "Unexpected exit"}.on(end.Node, end.Time, end.Time)
			}
		}
	case *checkers.LogsEvidence:
		for _, line := range e.Found {
			if line.Excused == "" {
				return failure{kind: slug(line.Kind), name: capitalized(line.Kind)}.on(line.Node, 0, 0)
			}
		}
	case *checkers.LivenessEvidence:
		return failure{kind: "no-recovery", name: "No recovery"}.on(lists.And(e.Silent), 0, 0)
	case *checkers.ServingEvidence:
		for _, s := range e.Silent {
			return failure{
				kind: "no-service", name: "No service from a quorum", place: " (" + strings.Join(s.Quorum, " ") + ")",
				from: s.From, to: s.To,
			}
		}
	}
	return failure{}
}

const twoLeaders = "two-leaders"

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
		node = tracedNode(&v.Events[0])
	}
	if at == causes.Untimed {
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
	op, known := causes.Subject(v)
	f := failure{kind: slug(cmp.Or(string(v.Anomaly), v.Kind, "not linearizable"))}
	f.name = cmp.Or(anomalyTitles[f.kind], capitalized(strings.ReplaceAll(f.kind, "-", " ")))
	phenomenon := strings.TrimSuffix(strings.TrimSuffix(v.Kind, "-realtime"), "-process")
	switch {
	case commonly[phenomenon] != "":
		common := strings.TrimPrefix(strings.TrimPrefix(commonly[phenomenon], "a "), "an ")
		f.kind, f.name = slug(phenomenon), capitalized(common)+" ("+v.Kind+")"
	case v.Anomaly == "" && v.Kind == "":
		f.name = "Non-linearizable " + cmp.Or(strings.Replace(op.F, "cas", "compare-and-swap", 1), "history")
	case (f.kind == "lost-element" || f.kind == "lost-elements") && len(v.Core) > 0:
		f.kind, op, known = "lost-element", v.Core[0], true // where it was added, not where it was missed
	}
	if !known {
		return f.on("", v.At, v.At)
	}
	preposition := " of key "
	if v.Anomaly == checkers.AppliedTwice { // every node applies it, at an unknown time
		op, preposition = histories.Operation{Key: op.Key}, " to key "
	}
	if f = f.on(op.Node, op.Call, min(op.Return, v.At)); op.Node == "" && plainWord.MatchString(op.Key) {
		f.place = preposition + op.Key
	}
	return f
}

// circumstance names the fault that matters most to a failure: one on its node, which was active or had just ended, or
// else one that was active elsewhere.
func (r *Run) circumstance(f failure) string {
	const recently = 5 * time.Second
	if f.to <= 0 {
		return ""
	}
	var recent, elsewhere string
	for _, fault := range slices.Backward(faultViews(r.History)) {
		end := fault.end(histories.Forever)
		if !fault.HasLanded || fault.Landed > f.to || end < f.from-recently {
			continue
		}
		state, active := r.stateUnder(&fault), end >= f.from
		own := slices.Contains(fault.Nodes, f.node)
		if len(fault.Cut) > 0 {
			own = causes.Isolates(fault.Cut, r.Nodes, f.node)
		}
		switch {
		case own && state == "down": // the node has answered, so it was running again
			recent = cmp.Or(recent, " after its restart")
		case own && state != "" && (!active || state == "paused"):
			recent = cmp.Or(recent, " after it was "+state)
		case own && state != "":
			return " while it was " + state
		case !active:
		case own:
			recent = cmp.Or(recent, " under its "+fault.Name+" fault")
		case state == "partitioned":
			elsewhere = cmp.Or(elsewhere, " during a partition")
		case state != "" && len(fault.Nodes) == 1:
			elsewhere = cmp.Or(elsewhere, " while "+fault.Nodes[0]+" was "+state)
		default:
			elsewhere = cmp.Or(elsewhere, " during the fault "+fault.Name)
		}
	}
	return cmp.Or(recent, elsewhere)
}

// stateUnder returns what a fault makes of its nodes; "" if no word says it.
func (r *Run) stateUnder(fault *faultView) string {
	switch process := r.Faults.Of(fault.Kind).Process; {
	case len(fault.Cut) > 0 || fault.Kind == "partition":
		return "partitioned"
	case process == histories.ProcessPaused:
		return "paused"
	case process == histories.ProcessEnded:
		return "down"
	}
	return ""
}

func slug(s string) string { return strings.ToLower(strings.Join(strings.Fields(s), "-")) }

func capitalized(s string) string {
	_, size := utf8.DecodeRuneInString(s)
	return strings.ToUpper(s[:size]) + s[size:]
}
