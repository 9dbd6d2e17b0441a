package harness

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// This file makes the controls of a run, which repeat its setup on a new cluster without faults.

const (
	// controlTimeLimit is enough for each node to be read after some writes.
	controlTimeLimit = time.Second
	// maxSameRun bounds a control that repeats the workload of its test.
	maxSameRun = 10 * time.Second
	// minSameRunNodes is the size of the smallest cluster for such a control. It looks for fields that differ between
	// nodes, which a single node cannot show.
	minSameRunNodes = 3
)

// runControl runs a plan without its faults, and removes the directory of that run.
func (o RunOptions) runControl(ctx context.Context, plan Plan) (RunResult, error) {
	plan.Nemesis = []string{"none"}
	plan.OptionalFaults = nil
	plan.Schedule = ""
	plan.UpgradeTo = ""
	plan.ProbeFaults = nil
	plan.ProbeEachNode = false
	plan.Hold = 0
	plan.MinOK = 1
	o.Installed = true
	o.OmitReports = true
	control, err := o.runOnce(ctx, plan)
	if control.Report != nil {
		_ = os.RemoveAll(control.Report.Dir) // what remains only takes space
	}
	return control, err
}

// formsCluster reports whether a run of the same setup without faults is valid. Nodes that are no cluster all lead in
// every run, whereas a node that votes twice has that effect only if the candidates campaign at the same time.
func (s *Session) formsCluster(ctx context.Context, plan Plan) bool {
	plan.Seed++
	plan.TimeLimit = controlTimeLimit
	control, err := RunOptions{Session: s}.runControl(ctx, plan)
	return err == nil && control.Judgement.Status == StatusValid
}

// controlGuesses asks controls the questions that a run has recorded, and judges it again with their answers.
func (o RunOptions) controlGuesses(ctx context.Context, plan Plan, test RunResult) (RunResult, error) {
	if test.Judgement.Status != StatusUnknown || test.Facts.Interrupted {
		return test, nil
	}
	asked := lists.Filter(aside.In(test.Report.History), func(o aside.Observation) bool { return o.Question != "" })
	if len(asked) == 0 {
		return test, nil
	}
	if o.Out != nil {
		// The progress of the test has ended, and a line that cannot be written only leaves the wait unexplained.
		_, _ = fmt.Fprintln(o.Out, "trying on a new cluster whether this also happens without faults:",
			words.OneLine(asked[0].Subject))
	}
	plan.Seed = test.seed
	answer := func(options RunOptions, plan Plan) {
		// A control that fails leaves its questions undecided.
		if control, err := options.runControl(ctx, plan); err == nil {
			test.Facts.Controls = append(test.Facts.Controls, aside.AnswersIn(control.Report.History, asked)...)
		}
	}
	ofPairs := lists.Filter(asked, func(o aside.Observation) bool { return o.Question != aside.SameRun })
	if len(ofPairs) < len(asked) {
		same := plan
		same.TimeLimit = min(plan.TimeLimit, maxSameRun)
		same.Nodes = max(plan.Nodes, minSameRunNodes)
		answer(RunOptions{Session: o.Session, OmitFailovers: true}, same)
	}
	if len(ofPairs) > 0 {
		plan.Workload = declared.Pairs
		plan.TimeLimit = controlTimeLimit
		answer(RunOptions{Session: o.Session, questions: &ofPairs}, plan)
	}
	rundir.LinkLatest(plan.Runs, test.Report.Dir) // the controls have moved the link
	test.Facts.Interrupted = ctx.Err() != nil
	return o.judgeAgain(context.WithoutCancel(ctx), test)
}

// judgeAgain saves the facts that a control has added to a run, and judges it with them.
func (o RunOptions) judgeAgain(ctx context.Context, first RunResult) (RunResult, error) {
	dir := Directory(first.Report.Dir)
	if err := first.Facts.Save(dir); err != nil {
		return first, err
	}
	result, err := o.judge(ctx, dir)
	if result.Report == nil {
		return first, err
	}
	result.Code = first.Code
	return result, err
}
