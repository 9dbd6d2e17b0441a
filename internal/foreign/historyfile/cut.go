package historyfile

import (
	"context"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/foreign/stores"
	"github.com/capsize-raft/capsize/internal/record/rundir"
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
	p := newPrelude(h, h.events)
	h.cut.late = p.late
	h.cut.doubt = h.doubt(p)
	h.events = append(p.events, h.events...)
	for i := range h.events {
		h.events[i].Index = i
	}
	h.note("the beginning of the history is missing: " + h.cut.evidence)
	if len(p.events) > 0 {
		h.note("Capsize has assumed " + words.Plural(len(p.events), "earlier change") + " that may have taken effect, to " +
			"explain the initial state and any completions without an invocation")
	}
}

// explainAssumed adds a note about the processes of the prelude if a finding may name one of them.
func (h *History) explainAssumed(j *rundir.Judgement) {
	hasPrelude := h.cut != nil && len(h.events) > 0 && grounds.IsAssumed(h.events[0].Process)
	hasFinding := func(r checkers.Result) bool { return r.Verdict == checkers.Invalid || r.HasUndecidedFinding() }
	if hasPrelude && slices.ContainsFunc(j.Results, hasFinding) {
		j.Notes = append(j.Notes, fmt.Sprintf("a process with a number such as %d is not in the file, but stands for an "+
			"assumed change", grounds.FirstAssumedProcess))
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

// independentOfBeginning are the checkers of workloads whose violations no earlier operation can explain.
var independentOfBeginning = []string{fencingName, "bank-total"}

const missingBeginning = "the beginning of the history is missing, and "

// doubtBeginning records that a missing beginning may explain what the checkers of the workload find. That cause
// precedes every operation, and a change from there can take effect at any time and on any node.
func (h *History) doubtBeginning(reason string) {
	for _, c := range h.checkers {
		if !slices.Contains(independentOfBeginning, c.Name()) {
			h.addDoubt(grounds.MissingBeginning, c.Name(), reason)
		}
	}
}

// suspectedCut returns what suggests that the beginning is missing without proving it, or nothing. A user who states
// the initial value says that the file is whole.
func (h *History) suspectedCut() string {
	switch {
	case h.cut != nil || h.options.Initial != "":
		return ""
	case h.report.Workload == etcd:
		return stores.EtcdGap(h.events)
	}
	return h.report.Cut.Evidence
}

// judgeAsTail is for a history with a violation and a suspected cut. It returns a violation that the history has with
// any beginning. If there is none, the suspicion is a doubt about those of the whole history.
func (h *History) judgeAsTail(ctx context.Context, whole *rundir.Judgement, why string) (*rundir.Judgement, error) {
	tail := *h
	tail.cut = &cut{evidence: why}
	if err := tail.prepareInMemory(newMemoryLimit(ctx, h.options.Limits.Memory)); err != nil {
		return nil, err
	}
	j, err := tail.judge(ctx)
	if err != nil {
		return nil, err
	}
	if j.Status == rundir.StatusInvalid {
		*h = tail
		return j, nil
	}
	h.doubtBeginning("the beginning of the history may be missing, because " + why + "; if the file is whole, pass " +
		"--initial " + emptyStore + ", or --initial with the value that the store began with")
	return h.conclude(whole.Results, &checkers.Run{History: h.events}), nil
}

// adviseOnEarlyRelease adds a note to a violation if a lock is released before it was granted. The verdict stays,
// because the whole history of a faulty lock can begin in the same way.
func (h *History) adviseOnEarlyRelease(j *rundir.Judgement) {
	if j.Status != rundir.StatusInvalid || h.report.Workload != mutex || h.cut != nil || h.options.Initial != "" {
		return
	}
	isGranted := make(map[string]bool)
	for _, e := range h.firstEvents() {
		switch {
		case e.F == "acquire" && (e.Type == histories.OK || e.Type == histories.Info):
			isGranted[e.Key] = true
		case e.F == "release" && e.Type == histories.Invoke && !isGranted[e.Key]:
			j.Notes = slices.Insert(j.Notes, 0, "the beginning of the history may be missing, because a release precedes the "+
				"first grant of its lock; if the file is cut, delete the lines before its first completion, and if it is "+
				"whole, pass --initial "+emptyStore)
			return
		}
	}
}

// withoutPrelude is a checker that sees only the operations of the file.
type withoutPrelude struct{ checkers.Checker }

// Check skips the events in front of them.
func (w withoutPrelude) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	recorded := *run
	first := slices.IndexFunc(run.History, func(e histories.Event) bool { return !grounds.IsAssumed(e.Process) })
	recorded.History = run.History[max(0, first):]
	return w.Checker.Check(ctx, &recorded)
}
