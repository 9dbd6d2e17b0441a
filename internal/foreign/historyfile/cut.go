package historyfile

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/histories/reading"
	"github.com/capsize-raft/capsize/internal/foreign/stores"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/workloads/eventual"
)

// This file judges a history whose beginning is missing, such as the last lines of a log. A [prelude] of indeterminate
// operations stands for that part. A violation counts only if no other operation of that part can explain it.

// cut is what was assumed about the missing beginning of a history.
type cut struct {
	evidence string
	// doubt says why a violation may follow from the missing part. Empty: it cannot.
	doubt string
	// late describes the first value that is neither written nor present at the beginning. Empty: there is none.
	late string
}

// assumeCut puts the prelude in front of the events.
func (h *History) assumeCut() {
	p := newPrelude(h)
	h.cut.late = p.late
	h.cut.doubt = h.doubt(p)
	h.events = append(p.events, h.events...)
	for i := range h.events {
		h.events[i].Index = i
	}
	h.note("the beginning of the history is missing: " + h.cut.evidence)
	if len(p.events) > 0 {
		h.note(fmt.Sprintf("indeterminate changes by the processes from %d on stand for the unknown initial state, and "+
			"for completions without an invocation", firstAssumed))
	}
}

// doubt returns why a violation in the history would prove nothing.
func (h *History) doubt(p *prelude) string {
	const pending = "a change that timed out there may have taken effect later"
	switch workload := h.report.Workload; workload {
	case "set", "list-append", "list-transactions", "register-transactions", eventual.GSet, eventual.Broadcast,
		"unique-ids", "echo":
		return "" // a lost change has a value of its own
	case "register":
		if !p.repeats && !h.content.empties {
			return ""
		}
		fallthrough
	case "counter", "queue", mutex, accounts:
		if !isStrict(consistency.Model(h.options.Consistency)) && workload != accounts {
			return "under the promised model a read may return any earlier state"
		}
		if p.mayLackChanges {
			return pending
		}
		return ""
	}
	return "the workload " + h.report.Workload + " needs its initial state"
}

// independentOfBeginning are the checkers whose violations no earlier operation can explain.
var independentOfBeginning = []string{fencingName, "bank-total"}

const missingBeginning = "the beginning of the history is missing, and "

// weighCut turns the violations that the missing beginning may explain into undecided results.
func (h *History) weighCut(results []checkers.Result) []checkers.Result {
	for i, r := range results {
		if r.Verdict == checkers.Invalid && h.cut.doubt != "" && !slices.Contains(independentOfBeginning, r.Checker) {
			results[i] = conditional(r, missingBeginning+h.cut.doubt+"; if that part explains nothing")
		}
	}
	if h.cut.late == "" {
		return results
	}
	summary := histories.Spell(missingBeginning + h.cut.late + ", which only a change from that part can explain")
	return append(results, checkers.Result{Checker: "beginning", Verdict: checkers.Unknown, Summary: summary})
}

// Below this number of events, a file may have been written by hand, and then lacks the marks of a beginning although
// it is whole. Above the other one, it is too long for the end of a log.
const (
	minTailEvents = 100
	maxTailEvents = 100_000
)

// judgeIfCut is for a history with a violation and without proof that its beginning is missing. If that is likely, the
// history is judged without it. If it is only possible, the violation stands unless an initial state explains it.
func (h *History) judgeIfCut(ctx context.Context, whole *rundir.Judgement) (*rundir.Judgement, error) {
	suspected := h.suspectedCut()
	isLikely, isLong := suspected.Likelihood == reading.CutLikely, h.count >= minTailEvents
	isPossible := suspected.Likelihood == reading.CutPossible && isLong && h.count <= maxTailEvents
	if h.cut != nil || !isLikely && !isPossible {
		return whole, nil
	}
	tail := *h
	tail.cut = &cut{evidence: cmp.Or(suspected.Evidence, "nothing in the file marks its beginning")}
	if err := tail.prepareInMemory(newMemoryLimit(ctx, h.options.Limits.Memory)); err != nil {
		return nil, err
	}
	if isPossible && (!isAssumed(tail.events[0].Process) || tail.cut.late != "") {
		return whole, nil
	}
	j, err := tail.judge(ctx)
	switch {
	case err != nil:
		return nil, err
	case isLikely && (isLong || j.Status != rundir.StatusValid):
		*h = tail
		return j, nil
	case j.Status != rundir.StatusValid:
		return whole, nil
	}
	for i, r := range whole.Results {
		if r.Verdict == checkers.Invalid {
			whole.Results[i] = conditional(r, "the history is valid if its beginning is missing, and "+tail.cut.evidence+
				". It may also be valid with --initial. If it began with an empty store")
		}
	}
	return h.conclude(whole.Results, &checkers.Run{History: h.events}), nil
}

func (h *History) suspectedCut() reading.Cut {
	switch {
	case h.report.Workload == etcd:
		if gap := stores.EtcdGap(h.events); gap != "" {
			return reading.Cut{Likelihood: reading.CutLikely, Evidence: gap}
		}
	case strings.Contains(filepath.ToSlash(h.source), "independent/"): // Jepsen keeps the history of each key there
		return reading.Cut{}
	}
	return h.report.Cut
}

// withoutPrelude is a checker that sees only the operations of the file.
type withoutPrelude struct{ checkers.Checker }

// Check skips the events in front of them.
func (w withoutPrelude) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	recorded := *run
	first := slices.IndexFunc(run.History, func(e histories.Event) bool { return !isAssumed(e.Process) })
	recorded.History = run.History[max(0, first):]
	return w.Checker.Check(ctx, &recorded)
}
