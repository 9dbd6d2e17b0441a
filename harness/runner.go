package harness

import (
	"context"
	"io"

	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// Runner runs the tests of a search, as real processes or in virtual time. It implements [trial.Runner].
type Runner struct {
	// IsStandalone makes each run build the system and write its reports, as checker run does. A search needs neither,
	// because it has built the system when it described it, and writes reports only for the runs that it keeps.
	IsStandalone bool
	// Session has what the tests share. If it is nil, [Runner.Begin] returns a runner that has one.
	Session *Session
}

// Begin returns a runner with a session of its own, unless r has a session already.
func (r Runner) Begin(plan *Plan) (begun trial.Runner, end func()) {
	KeepSystemFile(plan)
	switch {
	case r.Session != nil:
		return r, func() {}
	case r.IsStandalone:
		r.Session = new(Session)
	default:
		r.Session = NewSearchSession()
	}
	return r, r.Session.Close
}

// Describe is like [RunOptions.Describe], and adds what only a search needs.
func (r Runner) Describe(ctx context.Context, plan Plan, out io.Writer) (Description, error) {
	described, err := RunOptions{Session: r.Session, Out: out}.Describe(ctx, plan)
	if err != nil {
		return described, err
	}
	p, err := resolve(plan)
	if err != nil {
		return described, err
	}
	return described, p.describeSpace(&described)
}

// Validate is like the function [Validate], with the faults of the test.
func (r Runner) Validate(t trial.Test) error { return r.options(t).Validate(t.Plan) }

// Run is like the function [Run].
func (r Runner) Run(ctx context.Context, t trial.Test) (*trial.Outcome, error) {
	if t.NeedsNewProcess && r.Session != nil {
		r.Session.EndSimulators()
	}
	result, err := r.options(t).Run(ctx, t.Plan)
	if result.Judgement == nil {
		return nil, err
	}
	return &trial.Outcome{
		Test: t, Judgement: result.Judgement, Run: &result.Report.Run, Facts: result.Facts, Code: result.Code,
		HasNewLimits: result.HasNewLimits,
	}, err
}

// Redraw is like the function [Redraw].
func (Runner) Redraw(dir Directory) (*Judgement, *results.Run, error) {
	judgement, report, err := Redraw(dir)
	if err != nil {
		return nil, nil, err
	}
	return judgement, &report.Run, nil
}

// Locate implements [trial.Locator].
func (r Runner) Locate(ctx context.Context, failed *results.Run) (isFound bool, err error) {
	return RunOptions{Session: r.Session}.locate(ctx, failed)
}

func (r Runner) options(t trial.Test) RunOptions {
	options := RunOptions{
		Session: r.Session, Installed: !r.IsStandalone, OmitReports: !r.IsStandalone,
		OmitFailovers: t.Role == trial.Calibration && !t.HasFailovers,
	}
	if t.Faults.HasFaults() || t.Faults.Prepared != nil {
		options.Faults = &t.Faults
	}
	return options
}
