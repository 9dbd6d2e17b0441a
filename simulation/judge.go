package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/subtests"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

const (
	checkTimeout = 20 * time.Second // real time of a checker for one seed
	checkMemory  = 1 << 30

	// stacksFile has the stacks of the nodes that did not answer, and outputFile what the simulator has printed.
	stacksFile = "goroutines.txt"
	outputFile = "output.log"
)

// job is a test whose run directory exists.
type job struct {
	// Test has no random faults.
	Test trial.Test
	Dir  rundir.Directory
	// Command repeats the test.
	Command string
}

// perform plays a job in this process, and saves its run with the verdict.
func (j job) perform(t *testing.T, plan *Plan, start func(*Node) (Server, error)) (rundir.Status, error) {
	plan = plan.of(j.Test)
	return j.save(t.Context(), plan, play(t, plan, j.Test.Plan.Seed, start))
}

// save judges what came of a job, and writes a run directory like that of a real run.
func (j job) save(ctx context.Context, plan *Plan, o *outcome) (rundir.Status, error) {
	run := o.record(j.Dir)
	run.Facts.Command = j.Command
	texts := make(map[string][]string)
	for node, lines := range o.Logs {
		texts[filepath.Join(j.Dir.Node(node), "node.log")] = lines
	}
	if o.Blocked != "" {
		texts[filepath.Join(string(j.Dir), stacksFile)] = []string{o.Blocked}
	}
	saved := j.Test.Plan
	saved.Schedule = filepath.Base(j.Dir.Schedule())
	if err := errors.Join(rundir.SavePlan(j.Dir.Plan(), saved, j.Command), run.Save(texts)); err != nil {
		return rundir.StatusFailed, err
	}
	judgement := plan.judge(ctx, run)
	judgement.Hint = cmp.Or(o.LastOutput, o.describeWaits(j.Dir), judgement.Hint)
	if o.Swapless && !plan.Rules {
		judgement.Caveats = append(judgement.Caveats,
			"the server has no method CompareAndSwap, so clients only read and write")
	}
	return judgement.Status, rundir.SaveJudgement(j.Dir, judgement)
}

// record returns the run of a seed.
func (o *outcome) record(dir rundir.Directory) *rundir.Run {
	facts := rundir.NewFacts(dir, fmt.Sprintf("seed-%d", o.Seed), time.Now(), o.Nodes)
	facts.Notes = []string{"times count from the start of the seed"}
	facts.Ended = facts.Started.Add(o.Virtual)
	facts.Planned = len(o.Schedule.Steps)
	facts.Virtual = true
	facts.Interrupted = o.IsInterrupted
	facts.LeaderUnreported = !o.Reports
	facts.StatusAdvice = statusAdvice
	facts.GoTest = &o.GoTest
	header := histories.Header{Run: facts.ID, Started: facts.Started}
	active := rundir.NewActive(dir, facts, func(string, ...any) {})
	for _, problem := range o.Problems {
		active.AddProblem(errors.New(problem))
	}
	return &rundir.Run{
		Dir: dir, Facts: active.Facts(), Schedule: o.Schedule,
		History: &histories.History{Header: header, Events: o.History},
	}
}

// judge judges a run by what the plan promises. It is called after the bubble has ended, because the timeouts of the
// checkers are in real time.
func (p *Plan) judge(ctx context.Context, run *rundir.Run) *rundir.Judgement {
	return verdict.Judge(ctx, run, verdict.Options{
		Workload:     p.Workload.Checkers(checkLimits(run.Dir)),
		QuorumServes: &service.QuorumServes{Bound: max(0, p.ServeWithin)}, RecoveryLimit: p.RecoveryLimit, MinOK: p.minOK(),
		Advice: needsOfTests,
	})
}

// minOK returns how many operations must succeed, or the seed has tested nothing. A script may need only one.
func (p *Plan) minOK() int {
	if p.Rules {
		return 1
	}
	return 10
}

func checkLimits(dir rundir.Directory) checkers.Limits {
	return checkers.Limits{Timeout: checkTimeout, Memory: checkMemory, Dir: string(dir)}
}

const statusAdvice = "a method Status of the server with its role and term (see simulation.Reporter)"

// needsOfTests says how a Go test, which has neither flags nor a system file, gives a checker what it lacks.
var needsOfTests = map[checkers.Need]string{
	checkers.NeedLeaders:      "a method Status of the server (see simulation.Reporter)",
	checkers.NeedStates:       "a method State of the server (see simulation.Stater)",
	checkers.NeedRevisions:    "revisions in the server's replies",
	checkers.NeedServeLimit:   "a time limit (Plan.ServeWithin)",
	checkers.NeedMoreClients:  "a client for each node (Plan.Concurrency)",
	checkers.NeedLongerFaults: "faults or pauses between them that last longer than Plan.ServeWithin",
	checkers.NeedMoreWrites:   "more writes (Plan.Rate, Plan.TimeLimit)",
	checkers.NeedTraces:       needProgram,
	checkers.NeedErrors:       needProgram,
}

const needProgram = "a whole program (checker simulate --system)"

// redraw writes the reports of a run, unless that is valid and checker lab does not show it.
func redraw(dir rundir.Directory) (*rundir.Judgement, *results.Run, error) {
	run, runErr := rundir.Load(dir)
	judgement, judgementErr := rundir.LoadJudgement(dir)
	plan, planErr := rundir.LoadPlan(dir.Plan())
	if err := errors.Join(runErr, judgementErr, planErr); err != nil {
		return nil, nil, err
	}
	report := publish.Report(run, judgement)
	if judgement.Status == rundir.StatusValid && subtests.Command() == "" {
		return judgement, &report.Run, nil
	}
	report.Name = plan.Name
	report.System = plan.System
	report.Seed = plan.Seed
	report.Plan = publish.PlanFields(plan)
	return judgement, &report.Run, publish.Run(run, report, rundir.DigestOf(&plan, plan.System))
}
