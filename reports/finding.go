package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/histories/reading"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// maxCoreText is the size of the largest proof that a text shows.
const maxCoreText = 12

// heading returns the first line of every report: the title of a failure, or else the headline.
func (r *Run) heading() string { return cmp.Or(r.Title, r.Headline) }

// explanation returns the sentence that follows the title. It is empty if the labelled operations of the proof say the
// same, so that a report has the proof once.
func (r *Run) explanation() string {
	if r.Title == "" {
		return ""
	}
	if result := r.deciding(); result != nil && result.EffectiveVerdict() == checkers.Invalid {
		all := checkers.Conflicts(*result)
		hasOwnReason := result.Checker == declared.Model
		if len(all) > 0 && len(reasons(all[0])) > 0 && !hasOwnReason {
			return ""
		}
	}
	headline := strings.TrimPrefix(r.Headline, r.Title+": ")
	if r.Verdict == harnessFailed && r.decidingCrash() != nil { // which shows the further lines
		headline = firstLine(headline)
	}
	return oneLine(headline)
}

// explanationBelowProof is [Run.explanation] for a text that has already shown the output of a crash.
func (r *Run) explanationBelowProof() string { return r.decidingCrash().withoutQuote(r.explanation()) }

// proof returns the text that proves the title: the output of a crash, or the operations that conflict.
func (r *Run) proof() string {
	if c := r.decidingCrash(); c != nil {
		return c.text()
	}
	return r.proofOf(r.provingResults())
}

// provingResults returns the results whose operations may explain the title. Those after a crash do not.
func (r *Run) provingResults() []checkers.Result {
	if r.endsWithCrash() {
		return nil
	}
	return r.Results
}

// furtherNotes returns the notes without the one about an exit that the headline describes.
func (r *Run) furtherNotes() []string {
	if !r.endsWithCrash() {
		return r.Notes
	}
	return lists.Filter(r.Notes, func(note string) bool { return !strings.Contains(r.Headline, oneLine(note)) })
}

// deciding returns the result that the headline is about; nil if the run is valid, or if its harness failed.
func (r *Run) deciding() *checkers.Result { return evidence.Deciding(r.Verdict, r.Results) }

// firstFinding returns the finding that names a result. It is empty if the result is nil or not invalid.
func (r *Run) firstFinding(result *checkers.Result) checkers.Finding {
	return evidence.FirstFinding(r.checked(), result)
}

func (r *Run) isDeciding(result checkers.Result) bool {
	deciding := r.deciding()
	return deciding != nil && deciding.Checker == result.Checker
}

// summaryOf returns the summary of a result for a list. The result that has the title is explained elsewhere.
func (r *Run) summaryOf(result checkers.Result) string {
	result = withoutOutput(result)
	if result.Verdict == checkers.Invalid && !r.isDeciding(result) {
		return r.decidingCrash().withoutQuote(result.Summary)
	}
	if r.Title == "" || !r.isDeciding(result) {
		return result.Summary
	}
	count := len(checkers.Conflicts(result))
	if found := checkers.Find[*checkers.FindingsEvidence](result); found != nil {
		count += found.More
	}
	if count > 1 {
		return r.Title + " (and " + plural(count-1, "more violation") + ")"
	}
	return r.Title
}

// laterEvidence has what proves an anomaly besides the operations of its proof.
var laterEvidence = map[checkers.Anomaly]string{
	checkers.LostWrite:       "after a wait, every node that still answered reads returned the older value",
	checkers.AppliedTwice:    "the revisions show that the older value was written again",
	checkers.DivergedReplica: "after a wait, the nodes still returned different values",
}

// laterEvidenceOf returns what proves the anomaly of a violation besides the operations of its proof, if anything does.
func laterEvidenceOf(v checkers.Violation) string {
	if len(v.Lacking) == 0 {
		return laterEvidence[v.Anomaly]
	}
	return "after a wait, " + lists.And(checkers.NodesOf(v.Lacking)) + " still returned the older value, and another " +
		"node a newer one"
}

// reasons explains by their labels why the operations of a short proof are not linearizable. It returns nothing if the
// proof has no steps.
func reasons(v checkers.Violation) (list []string) {
	if v.Kind != "" || len(v.Core) > maxCoreText {
		return nil
	}
	for _, step := range orderOf(v, shownCore(v)) {
		if step.Contradicts {
			list = append(list, "but "+step.Reason())
		} else {
			list = append(list, step.Reason())
		}
	}
	if later := laterEvidenceOf(v); later != "" && len(list) > 0 {
		list = append(list, later)
	}
	return list
}

// Reason explains a step by the labels of its operations.
func (p precedence) Reason() string {
	format := map[checkers.PrecedenceKind]string{
		checkers.ByRealTime: "%s returned before %s started",
		checkers.WriteRead:  "%s wrote the value that %s observed",
		checkers.ReadWrite:  "the results require %s to take effect before %s",
		checkers.WriteWrite: "%s must precede %s, whose value was observed later",
		checkers.ByRevision: "the revision of %s is not after that of %s",
	}[p.Kind]
	// A step without values only says that the reverse order is legal, which need not mean that a write was missed.
	if p.Kind == checkers.ReadWrite && p.Contradicts && p.Values != "" {
		format = "%s did not see the effect of %s"
	}
	if p.Kind == checkers.ByRevision && p.revisions[0] > 0 && p.revisions[1] > 0 {
		return fmt.Sprintf("the revision of %s (%d) is not after that of %s (%d)", p.Before(), p.revisions[0], p.After(),
			p.revisions[1])
	}
	if format == "" || p.Kind == checkers.WriteRead && p.Contradicts {
		return fmt.Sprintf("%s before %s: %s", p.Before(), p.After(), p.Why)
	}
	return fmt.Sprintf(format, p.Before(), p.After())
}

// proofOf lists the conflicting operations of the first violation that has few enough; nothing where there is none.
func (r *Run) proofOf(results []checkers.Result) string {
	t := &terminal{}
	if situation := t.operations(results, r.Timing); situation != nil {
		t.list("active faults", situation.Faults)
	}
	return strings.TrimRight(t.String(), "\n")
}

// operations writes [Run.proofOf] without the active faults. It returns the situation that has them, or nil.
func (t *terminal) operations(results []checkers.Result, timing reading.Timing) *checkers.Situation {
	all := checkers.Conflicts(results...)
	at := slices.IndexFunc(all, func(v checkers.Violation) bool { return len(v.Core) > 0 && len(v.Core) <= maxCoreText })
	if at < 0 {
		return nil
	}
	v := all[at]
	what := cmp.Or(oneLine(v.Kind), "these operations are not linearizable")
	if v.Key != "" {
		what += " (key " + oneLine(v.Key) + ")"
	}
	t.line("  %s:", what)
	for i, op := range shownCore(v) {
		did := describeWithRevision(op)
		if v.Key == "" && op.Key != "" {
			did = op.Key + ": " + did
		}
		if timing == reading.WithoutTimes && op.Return == histories.Forever {
			did += ", indeterminate"
		}
		who := fmt.Sprintf("process %d", op.Process)
		if op.IsInitial() {
			who = "initial value"
		}
		t.line("  %2s  %s%-12s %-6s %s", operationLabel(i), periodOf(op, timing), who, op.Node, did)
	}
	t.list("why", reasons(v))
	return v.Situation
}

// periodOf returns the column that says when an operation started and returned. A history without times has none.
func periodOf(op histories.Operation, timing reading.Timing) markup {
	from, to := clock(op.Call), returned(op)
	switch timing {
	case reading.WithoutTimes:
		return ""
	case reading.ByLines:
		from = fmt.Sprint("line ", op.Call.Milliseconds())
		if op.Return != histories.Forever {
			to = fmt.Sprint(op.Return.Milliseconds())
		}
	}
	return markup(fmt.Sprintf("%12s – %-12s  ", from, to))
}
