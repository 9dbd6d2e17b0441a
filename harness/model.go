package harness

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/systems/command"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/workloads/model"
)

// checkModel rejects a wrong model even if this run has another workload, because a search would silently skip it.
func (p *resolvedPlan) checkModel() error {
	spec := p.system.file
	if spec.Model == nil {
		return nil
	}
	_, err := model.New(spec.ModelSource(), spec.ModelRequests())
	return err
}

// controlModel repeats a run without its faults if the model has refused an answer. A model that lacks a rare case
// would otherwise be taken for a bug whenever that case happens to follow a fault.
func (o RunOptions) controlModel(ctx context.Context, plan Plan, test RunResult) (RunResult, error) {
	isRefusal := func(r checkers.Result) bool { return r.Checker == declared.Model && r.Verdict == checkers.Invalid }
	if !slices.ContainsFunc(test.Judgement.Results, isRefusal) {
		return test, nil
	}
	source := fileDefaults(&plan).ModelSource()
	if _, hasAgreed := o.Session.agreeing.Load(source); hasAgreed {
		return test, nil
	}
	if o.Out != nil {
		// A line that cannot be written only leaves the wait unexplained.
		_, _ = fmt.Fprintln(o.Out, "trying on a new cluster whether the model also refuses an answer without faults")
	}
	plan.Seed = test.seed
	plan.TimeLimit = min(max(plan.TimeLimit, maxSameRun), maxModelControl)
	control, err := RunOptions{Session: o.Session}.runControl(ctx, plan)
	rundir.LinkLatest(plan.Runs, test.Report.Dir) // The control has moved the link.
	if err != nil {
		return test, nil // The model has agreed with the system until the first fault, and nothing speaks against it.
	}
	for _, r := range control.Judgement.Results {
		switch {
		case r.Checker != declared.Model:
		case r.Mistake != "":
			test.Facts.ModelMistake = r.Mistake + "; that was in a second run on a new cluster"
			return o.judgeAgain(context.WithoutCancel(ctx), test)
		case r.Verdict == checkers.Valid && control.Judgement.Status == StatusValid:
			// Shrinking repeats the failure many times, and need not ask again.
			o.Session.agreeing.Store(source, true)
		}
	}
	return test, nil
}

// maxModelControl bounds that control, because the time limit of a script is far longer than its play.
const maxModelControl = 30 * time.Second

// compileModel returns nil if the options name no model.
func (o FileOptions) compileModel() (*model.Model, error) {
	if o.Model == "" {
		return nil, nil
	}
	if o.Workload+o.Consistency+o.Initial+o.Total+o.Lease != "" || o.NegativeBalances {
		return nil, InvalidValue("--model", o.Model, "no other flag that says what the operations mean")
	}
	source, err := command.ReadModel("", o.Model)
	if err != nil {
		return nil, invalid("--model", o.Model, err.Error())
	}
	compiled, err := model.Compile(source)
	if err != nil {
		return nil, &UsageError{Reason: err.Error()}
	}
	return compiled, nil
}
