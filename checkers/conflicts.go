package checkers

import (
	"cmp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// Conflicts returns the conflicts between operations that some results have.
func Conflicts(results ...Result) (all []Violation) {
	for i := range results {
		all = append(all, ViolationsOf(&results[i])...)
	}
	return all
}

// Finding returns the complete finding of a conflict between operations.
func (v Violation) Finding() Finding { return Result{}.complete(v.finding()) }

// finding leaves the class of a conflict between operations to its checker, which may only have waited too briefly for
// replicas to converge. No delay makes a single operation wrong.
func (v Violation) finding() Finding {
	f := Finding{From: v.At, To: v.At, Text: v.Explanation, Symptom: v.symptom(),
		MayHideOthers: true}
	if len(v.Core) == 1 {
		f.Class = ClassSafety
	}
	var groups []string
	for _, op := range v.Core {
		f.From = min(f.From, op.Call)
		groups = append(groups, op.Group)
		if op.Node != "" && !f.IsOn(op.Node) {
			f.Nodes = append(f.Nodes, op.Node)
		}
	}
	if len(slices.Compact(groups)) == 1 {
		f.Group = groups[0]
	}
	return f
}

// symptom names a conflict, and places it at the nodes whose answers may be wrong.
func (v Violation) symptom() Symptom {
	suspects := v.Suspects()
	s := Symptom{Conflict: &v, Seen: v.At, RunKind: words.Slug(cmp.Or(string(v.Anomaly), v.Kind, "not linearizable"))}
	s.Name = cmp.Or(anomalyTitles[s.RunKind], words.Capitalized(strings.ReplaceAll(s.RunKind, "-", " ")))
	phenomenon := strings.TrimSuffix(strings.TrimSuffix(v.Kind, "-realtime"), "-process")
	switch {
	case CommonName(phenomenon) != "":
		common := strings.TrimPrefix(strings.TrimPrefix(CommonName(phenomenon), "a "), "an ")
		s.RunKind = words.Slug(phenomenon)
		s.Name = words.Capitalized(common) + " (" + v.Kind + ")"
	case v.Anomaly == "" && v.Kind == "":
		s.Name = "Non-linearizable " + commonOperation(suspects)
	case (s.RunKind == "lost-element" || s.RunKind == "lost-elements") && len(v.Core) > 0:
		s.RunKind = "lost-element"
		suspects = v.Core[:1] // It was lost at some time after it was added.
	}
	nodes := NodesOf(suspects)
	isIndeterminate := func(op histories.Operation) bool { return op.Type == histories.Info }
	if len(v.Lacking) > 1 && slices.ContainsFunc(v.Core, isIndeterminate) {
		// Several nodes lack a write that may never have been committed, so the node that has it may be the wrong one.
		nodes = nil
	}
	// A title with more than two nodes would tell nothing, and a write that is applied twice is so on every node.
	switch {
	case len(v.Lacking) > 0 && len(nodes) > 0:
		s.Suspects = nodes
		s.Place = " on " + lists.And(nodes)
	case v.Anomaly != AppliedTwice && (len(nodes) == 1 || len(nodes) == 2):
		s.Suspects = nodes
		s.Place = " on " + strings.Join(nodes, " or ")
	case len(suspects) == 0 || !words.IsPlain(suspects[0].Key):
	case v.Anomaly == AppliedTwice:
		s.Place = " to key " + suspects[0].Key
	default:
		s.Place = " of key " + suspects[0].Key
	}
	return s
}

// IsLoss reports whether an acknowledgement is to blame for the symptom, rather than the read that shows it.
func (s Symptom) IsLoss() bool {
	return slices.Contains([]string{string(LostWrite), "lost-element", "unseen"}, s.RunKind)
}

// isStaleUpdate reports whether it is an update that has observed an overwritten value.
func (s Symptom) isStaleUpdate() bool {
	if s.Conflict == nil || s.RunKind != string(StaleRead) {
		return false
	}
	subject, hasSubject := s.Conflict.SubjectOperation()
	return hasSubject && histories.IsUpdate(subject.F, subject.Input)
}

// commonOperation returns the name that all operations have, or else "history".
func commonOperation(operations []histories.Operation) string {
	differs := func(op histories.Operation) bool { return op.F == "" || op.F != operations[0].F }
	if len(operations) == 0 || slices.ContainsFunc(operations, differs) {
		return "history"
	}
	return strings.Replace(operations[0].F, "cas", "compare-and-swap", 1)
}

// anomalyTitles name the anomalies and kinds of violations that are no title when they are capitalized.
var anomalyTitles = map[string]string{
	string(AppliedTwice):   "A write was applied twice",
	string(UnwrittenValue): "Read of a value that was not written",
	string(RefusedApplied): "A refused write took effect",
	string(DoubleSwap):     "Second compare-and-swap of one value",
	string(OppositeOrders): "Writes seen in opposite orders",
	string(LockOverlap):    "Second holder of a lock",

	"monotonic-reads": "Non-monotonic read", "read-your-writes": "A client missed its own write",
	"monotonic-writes": "Non-monotonic write", "writes-follow-reads": "Write ordered before an earlier read",
	"not-sequential": "Sequential consistency violated", "not-regular": "Regular consistency violated",
	"not-eventual": "Eventual consistency violated",

	"internal": "A transaction contradicts itself", "phantom": "Read of a value that was not written",
	"non-repeatable-read": "Non-repeatable read", "no-order": "Transactions without a legal order",
	"duplicate": "Duplicate message", "unseen": "Message never delivered", "cycle": "Cycle of sends and polls",
	"contradiction": "Two changes with one revision", "element-still-there": "Removed element still present",
}

// commonNames has the common names of Adya's phenomena.
var commonNames = map[string]string{
	"G0": "a dirty write", "G1a": "an aborted read", "G1b": "an intermediate read", "G1c": "circular information flow",
	"G-single": "a read skew", "G-nonadjacent": "a long fork", "G2-item": "a write skew",
}

// CommonName returns the common name of one of Adya's phenomena, such as "a write skew", or "" if it has none.
func CommonName(phenomenon string) string { return commonNames[phenomenon] }

// ViolationsOf returns the conflicts between operations that a result has.
func ViolationsOf(result *Result) []Violation {
	switch e := result.Evidence.(type) {
	case *LinearizabilityEvidence:
		return e.Violations
	case *FindingsEvidence:
		return e.Violations
	}
	return nil
}
