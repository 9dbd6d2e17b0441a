package historyfile

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/workloads/eventual"
)

// Maelstrom's sets and counters have the same operations as linearizable ones, but only have to converge. This file
// keeps them from being held to linearizability.

// convergentForms has Maelstrom's most general workload for the one that the operations imply.
var convergentForms = map[string]string{"set": eventual.GSet, "counter": eventual.PNCounter}

// mayBeOfMaelstrom reports whether the history can be one of these, and the user has not said what was promised.
func (h *History) mayBeOfMaelstrom() bool {
	isOther := func(op operation) bool { return op.name != "add" && op.name != "read" }
	return h.report.Jepsen && h.options.Workload == "" && h.options.Consistency == "" && !h.content.keyed &&
		len(h.content.operations) > 0 && !slices.ContainsFunc(h.content.operations, isOther)
}

// refuseIfConvergent is for a history that is not linearizable. It returns a refusal if the history ends like one of
// Maelstrom, with a pause and then a read by each process, and violates nothing that Maelstrom demands.
func (h *History) refuseIfConvergent(ctx context.Context) error {
	form := convergentForms[h.report.Workload]
	if form == "" || !h.mayBeOfMaelstrom() {
		return nil
	}
	end := h.ending()
	if !end.everyProcess || end.timed && !end.paused {
		return nil
	}
	all, err := h.checkersOf(form)
	if err != nil {
		return err
	}
	events := slices.Clone(h.events)
	if !h.content.final {
		certain, _ := end.afterConvergence()
		setFinal(events, end.reads, false)
		setFinal(events, certain, true)
	}
	if judging.Overall(judging.JudgeAll(ctx, &checkers.Run{History: events}, all)) == checkers.Invalid {
		return nil
	}
	return &Refusal{Reason: fmt.Sprintf("%s: the history is not linearizable, but it looks like one of Maelstrom, which "+
		"only has to converge; pass --workload %s for that, or --workload %s for linearizability", h.source, form,
		h.report.Workload)}
}

// isInMaelstromsStore reports whether the file is in store/WORKLOAD/TIME for a workload that only has to converge.
func (h *History) isInMaelstromsStore() bool {
	dir, _ := filepath.Abs(h.source)
	dir, _ = filepath.EvalSymlinks(dir) // Stat fails after either error
	info, err := os.Stat(dir)
	if err != nil {
		return false
	}
	if !info.IsDir() {
		dir = filepath.Dir(dir)
	}
	names := []string{eventual.GSet, eventual.GCounter, eventual.PNCounter}
	return slices.Contains(names, filepath.Base(dir)) || slices.Contains(names, filepath.Base(filepath.Dir(dir)))
}

// judgeAsConvergent answers the question of [History.refuseIfConvergent] with a note. Earlier releases took the
// workload from Maelstrom's directory, so such a command must not be refused. A path changes no other result.
func (h *History) judgeAsConvergent(ctx context.Context, question error) (*rundir.Judgement, error) {
	options := h.options
	options.Workload = convergentForms[h.report.Workload]
	convergent, err := open(ctx, h.source, options, false)
	if err != nil {
		return nil, err
	}
	if convergent.Tests() > 1 { // Maelstrom writes no such file
		convergent.Close()
		return nil, question
	}
	h.remove()
	*h = *convergent.History
	h.note("the history is not linearizable, and only the name of its directory says that it need not be; pass " +
		"--workload " + options.Workload + " to confirm that")
	return h.judge(ctx)
}
