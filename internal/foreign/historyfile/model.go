package historyfile

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/histories/reading"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/workloads/model"
)

// prepareForModel loads the events as they are. It refuses a history that lacks something on which a model relies.
func (h *History) prepareForModel(limit *memoryLimit) error {
	h.report.Workload = declared.Model
	lack := ""
	switch {
	case h.cut != nil:
		lack = "its beginning is missing (" + h.cut.evidence + "), but a model starts from its initial state"
	case h.report.Uninvoked:
		lack = "it has no invocations, but a model needs to know which operations were concurrent"
	case h.options.Model.UsesTime() && h.report.Timing != reading.Measured:
		lack = "some operations have no time, but the model reads op.began or op.ended"
	}
	if lack != "" {
		return &Refusal{Reason: h.source + ": " + lack}
	}
	h.checkers = []checkers.Checker{model.Checker{Model: h.options.Model, Limits: h.options.Limits}}
	return h.load(limit)
}

// doubtModel makes a violation unknown if the model is as likely to be wrong as the system, or if the file may be cut.
func (h *History) doubtModel(j *rundir.Judgement) *rundir.Judgement {
	if j.Status != rundir.StatusInvalid {
		return j
	}
	isMismatch := func(r checkers.Result) bool { return r.Mistake != "" }
	switch why := h.report.Cut.Evidence; {
	case h.options.IsOfRun && slices.ContainsFunc(j.Results, isMismatch):
		h.addDoubt(grounds.Mistake, declared.Model, "no fault had happened yet, so the model may be wrong")
	case why != "":
		h.doubtBeginning(missingBeginning + why)
	default:
		return j
	}
	return h.conclude(j.Results, &checkers.Run{History: h.events})
}
