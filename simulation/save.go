package simulation

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/run/verdict"
	"github.com/capsize-raft/capsize/internal/search/subtests"
)

// savedPlan has the keys of a plan.yaml that apply to a simulation, so that checker check judges it in the same way.
type savedPlan struct {
	Name          string        `yaml:"name"`
	Seed          uint64        `yaml:"seed"`
	TimeLimit     time.Duration `yaml:"time-limit"`
	Cluster       string        `yaml:"cluster"`
	Nodes         int           `yaml:"nodes"`
	System        string        `yaml:"system"`
	Workload      string        `yaml:"workload"`
	Concurrency   int           `yaml:"concurrency"`
	Rate          float64       `yaml:"rate"`
	OpTimeout     time.Duration `yaml:"op-timeout"`
	Nemesis       []string      `yaml:"nemesis"`
	Schedule      string        `yaml:"schedule"`
	RecoveryLimit time.Duration `yaml:"recovery-limit"`
	ServeWithin   string        `yaml:"serve-within"`
	MinOK         int           `yaml:"min-ok"`
}

// report saves a seed that has failed, and returns what a person must know. path is empty if it was not saved.
func (o *outcome) report(t *testing.T, plan *Plan, j *rundir.Judgement) (text, path string) {
	repeat := repeatLine(t, plan, o.Seed)
	name, now := strings.ReplaceAll(t.Name(), "/", "-"), time.Now()
	path, err := rundir.NewTimeDirectory(subtests.RunsDirectory(), name, now)
	dir := rundir.Directory(path)
	if err == nil {
		facts := rundir.NewFacts(dir, fmt.Sprintf("seed-%d", o.Seed), now, o.Nodes)
		facts.Command, facts.Notes = repeat, []string{"times count from the start of the seed"}
		err = o.save(t.Context(), o.record(dir, facts), plan.of(o.Seed), name, j)
	}
	report := dir.Report()
	if err != nil {
		report = "none: " + err.Error()
		path = ""
	}
	stacks := o.stacks(decisionOf(j))
	if stacks != "" && err == nil {
		stacks += "\nall stacks: " + filepath.Join(path, subtests.StacksFile)
	}
	return fmt.Sprintf("%s%s\nreport: %s\nrepeat: %s", decisionOf(j), stacks, report, repeat), path
}

// save writes a run directory like that of a real run, with the judgement that failed the test.
func (o *outcome) save(ctx context.Context, run *rundir.Run, plan *Plan, name string, j *rundir.Judgement) error {
	dir := run.Dir
	saved := savedPlan{
		Name: name, Seed: o.Seed, TimeLimit: plan.TimeLimit, Cluster: "virtual", Nodes: plan.Nodes, System: name,
		Workload: plan.Workload.Name(), Concurrency: plan.Concurrency, Rate: plan.Rate, OpTimeout: plan.OpTimeout,
		Nemesis: plan.Nemesis, Schedule: filepath.Base(dir.Schedule()), RecoveryLimit: plan.RecoveryLimit,
		ServeWithin: "none", MinOK: plan.minOK(),
	}
	if plan.ServeWithin > 0 {
		saved.ServeWithin = plan.ServeWithin.String()
	}
	logs := make(map[string][]string)
	for node, lines := range o.Logs {
		logs[filepath.Join(dir.Node(node), "node.log")] = lines
	}
	if o.Blocked != "" {
		logs[filepath.Join(string(dir), subtests.StacksFile)] = []string{o.Blocked}
	}
	if err := errors.Join(rundir.SavePlan(dir.Plan(), saved, run.Facts.Command), run.Save(logs)); err != nil {
		return err
	}
	run, err := rundir.Load(dir)
	if err != nil {
		return err
	}
	// Checkers draw their pictures only if they have a directory, so they run again. If one of them now runs out of
	// time, the first judgement is saved without pictures.
	if again := verdict.Judge(ctx, run, plan.judgeOptions(dir)); decisionOf(again).String() == decisionOf(j).String() {
		j = again
	}
	report := publish.Report(run, j)
	report.Name, report.System, report.Seed = name, name, o.Seed
	report.Plan, report.Limits = publish.PlanFields(saved), checkLimits(dir)
	report.Past = publish.Past(dir, name, run.Facts.Started, rundir.LoadDigest)
	return errors.Join(rundir.SaveJudgement(dir, j), publish.Run(run, report, rundir.Digest{
		Name: name, System: name, Cluster: saved.Cluster, Workload: saved.Workload, Nemesis: plan.Nemesis, Seed: o.Seed,
	}))
}
