// Package compare gives several systems the same tests, and compares their verdicts and measurements. The tests are
// workloads with the same seeds, clients and faults, and the scripts of the rules of Raft. For each seed one run
// generates the schedule of the faults, which all other runs reuse.
package compare

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"path/filepath"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/commands/suite"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/reports"
)

// AllRules selects every rule in [Options].Rules.
const AllRules = "all"

// Options select the systems and their tests.
type Options struct {
	// Systems are names such as "etcd", "etcd@v3.5.2", "etcd@DIRECTORY" and "etcd=PROGRAM", or system files.
	Systems []string
	// Plan applies to all systems. Its own system is ignored.
	Plan harness.Plan
	// Repeat is the number of seeds, which are the plan's seed and those after it.
	Repeat int
	// Command repeats the comparison if the seed is added to it.
	Command string

	// Workloads replace the workload of the plan. The measurements are those of the first one.
	Workloads []string
	// Rules has the names of the rules and topics whose scripts run too, or [AllRules].
	Rules []string
}

// comparer holds the state of a comparison in progress.
type comparer struct {
	Options
	out io.Writer
	// session has the builds for the runs. Each search has a session of its own.
	session *harness.Session
	// plans has a plan for each system, in the order of result.Systems.
	plans  []harness.Plan
	result *results.Comparison
	// measured has the results of the runs that count for the measurements of each system.
	measured [][][]checkers.Result
	// schedules has the file with the faults of each seed, once a run has generated them.
	schedules map[uint64]string
}

// Run performs all tests, one system at a time. It returns the comparison and the worst status.
func Run(ctx context.Context, o Options, out io.Writer) (*results.Comparison, harness.Status, error) {
	compared, err := o.Plans()
	if err != nil {
		return nil, harness.StatusUsage, err
	}
	seed := cmp.Or(o.Plan.Seed, plans.NewSeed())
	session := new(harness.Session)
	defer session.Close()
	c := &comparer{
		Options: o, out: out, plans: compared, measured: make([][][]checkers.Result, len(compared)),
		schedules: make(map[uint64]string), session: session,
		result: &results.Comparison{
			Command: fmt.Sprintf("%s --seed %d", o.Command, seed), Workloads: o.workloads(), Started: time.Now().UTC(),
		},
	}
	for i, name := range shortNames(compared) {
		c.result.Systems = append(c.result.Systems, results.Compared{
			System: o.Systems[i], Name: name, Settings: settingsOf(compared[i]), Unsupported: make(map[string]string),
		})
	}
	first, err := c.equalize(ctx)
	if err != nil {
		return nil, harness.StatusFailed, err
	}
	worst, err := suite.Run(ctx, c.cases(seed, first), 1, nil)
	if err == nil && ctx.Err() != nil {
		err = fmt.Errorf("interrupted: %w; the completed runs are in %s", ctx.Err(), c.Plan.Runs)
	}
	if err != nil {
		return nil, harness.StatusFailed, err
	}
	for i := range c.result.Systems {
		c.result.Systems[i].Measures = rundir.Measure(c.measured[i]...)
	}
	c.result.Table = reports.ComparisonRows(c.result)
	return c.result, worst, nil
}

// cases returns a run for each seed, system and workload, and then the rules of each system. For each seed, the system
// at the index first has the first turn.
func (c *comparer) cases(firstSeed uint64, first int) (cases []suite.Case[any]) {
	add := func(test func(context.Context) (harness.Status, error)) {
		cases = append(cases, suite.Case[any]{Test: func(ctx context.Context) (results.Outcome, any, error) {
			status, err := test(ctx)
			return suite.OutcomeOf(status), nil, err
		}})
	}
	for round := range uint64(c.Repeat) {
		c.result.Seeds = append(c.result.Seeds, firstSeed+round)
		for turn := range c.plans {
			i := (first + turn) % len(c.plans)
			for _, workload := range c.workloads() {
				plan := c.plans[i]
				if err := validateWith(plan, workload); err != nil {
					c.result.Systems[i].Unsupported[workload] = reasonOf(err)
					continue
				}
				plan.Workload, plan.Seed = workload, firstSeed+round
				add(func(ctx context.Context) (harness.Status, error) { return c.runOnce(ctx, i, plan) })
			}
		}
	}
	for i := range c.plans {
		add(func(ctx context.Context) (harness.Status, error) {
			return c.calibrateAndTestRules(ctx, i, firstSeed), nil
		})
	}
	return cases
}

// equalize builds all systems and gives them the same kind of network. If one system needs an address for each node,
// all get one, since the link proxies of the others would add latency. It returns the index of the system that
// generates the schedules. That is one that does not report its leader, if any, so that no fault targets a leader.
func (c *comparer) equalize(ctx context.Context) (first int, err error) {
	oneAddress := false
	for i := range c.plans {
		traits, err := c.traitsOf(ctx, &c.plans[i])
		if err != nil {
			return 0, &SystemError{System: c.Systems[i], Err: err}
		}
		oneAddress = oneAddress || traits.OneAddress
		if !traits.ReportsLeader {
			first = i
		}
	}
	if oneAddress && c.plans[0].Cluster == "local" {
		for i := range c.plans {
			c.plans[i].Cluster = "netns"
		}
		c.result.Notes = append(c.result.Notes, "all nodes run in network namespaces, since one of the systems needs them")
	}
	if c.plans[0].Cluster == plans.Virtual {
		c.result.Notes = append(c.result.Notes,
			"the systems ran in virtual time, so the measures show their timeouts and round trips, and not their speed")
	}
	return first, nil
}

// traitsOf builds a system for its kind of cluster. Virtual time needs another program than real processes do.
func (c *comparer) traitsOf(ctx context.Context, plan *harness.Plan) (harness.Traits, error) {
	options := harness.RunOptions{Session: c.session, Out: c.out}
	if plan.Cluster != plans.Virtual {
		return options.TraitsOf(ctx, plan)
	}
	described, err := options.Describe(ctx, *plan)
	return described.Traits, err
}

// runOnce runs a plan of the system at an index, and adds the run to the result.
func (c *comparer) runOnce(ctx context.Context, i int, plan harness.Plan) (harness.Status, error) {
	system := &c.result.Systems[i]
	fmt.Fprintf(c.out, "\n== %s, %s, seed %d\n", system.Name, plan.Workload, plan.Seed)
	plan.Schedule = cmp.Or(plan.Schedule, c.schedules[plan.Seed])
	result, err := harness.RunOptions{Session: c.session, Out: c.out}.Run(ctx, plan)
	if err != nil {
		return harness.StatusFailed, &SystemError{System: system.System, Err: err}
	}
	judgement, report := result.Judgement, result.Report
	if generated := harness.Directory(report.Dir).Schedule(); plan.Schedule == "" && files.Exists(generated) {
		c.schedules[plan.Seed] = generated
	}
	run := results.ComparedRun{
		Seed: plan.Seed, Workload: plan.Workload, Verdict: judgement.Verdict, Title: judgement.Title,
		Headline: judgement.Headline, Dir: report.Dir,
	}
	// If the harness has failed, the figures say nothing about the system.
	if plan.Workload == c.workloads()[0] && judgement.Status != harness.StatusFailed {
		run.Measures = new(rundir.Measure(judgement.Results))
		c.measured[i] = append(c.measured[i], judgement.Results)
		if facts, err := rundir.LoadFacts(rundir.Directory(report.Dir)); err == nil && facts.Alarm != nil {
			c.result.Notes = append(c.result.Notes, fmt.Sprintf("the run of %s with the seed %d was stopped at its "+
				"violation, so its measures may cover fewer faults than those of the other systems", system.Name, plan.Seed))
		}
	}
	system.Runs = append(system.Runs, run)
	system.Version = cmp.Or(system.Version, versionOf(plan, report))
	if c.result.Plan == nil {
		c.result.Plan = report.Plan
	}
	return judgement.Status, nil
}

// versionOf returns the release of the system in a run, or "" if it is not known.
func versionOf(plan harness.Plan, report *reports.Run) string {
	isBuiltByCapsize := plan.SystemFile == "" && plan.NodeBinary == ""
	switch {
	case plan.SystemVersion != "" || report.Release != "":
		return cmp.Or(report.Release, plan.SystemVersion)
	case isBuiltByCapsize && plan.System == harness.DefaultPlan().System:
		return "Capsize " + report.Version
	}
	return ""
}

// calibrateAndTestRules measures the election time of the system at an index, and runs the scripts of the selected
// rules. An error costs only the cells of that system, because the tests of the others are still worth having.
func (c *comparer) calibrateAndTestRules(ctx context.Context, i int, seed uint64) harness.Status {
	system := &c.result.Systems[i]
	options := search.Options{Plan: c.plans[i], Out: c.out}
	options.Plan.Seed = seed
	// The user's time limit is for the workloads, and may be too short for the faults of the scripts.
	options.Plan.TimeLimit = harness.DefaultPlan().TimeLimit
	if len(c.Rules) == 0 {
		fmt.Fprintf(c.out, "\n== %s, election time\n", system.Name)
		options.Out = nil
		calibration, err := search.Calibrate(ctx, harness.Runner{}, options)
		if err != nil {
			system.Obstacle = err.Error()
		} else {
			system.Election = calibration.Election
		}
		return harness.StatusValid
	}

	fmt.Fprintf(c.out, "\n== %s, rules\n", system.Name)
	result, err := search.Rules(ctx, harness.Runner{}, options, c.ruleNames())
	if err != nil {
		system.Obstacle = err.Error()
		system.Checklist = &results.ComparedChecklist{Verdict: harness.StatusFailed.String(), Headline: err.Error()}
		return harness.StatusFailed
	}
	system.Checklist = &results.ComparedChecklist{
		Verdict: result.Verdict, Headline: result.Headline, Page: result.Page(), Rules: result.Rules,
	}
	if result.Calibration == nil {
		system.Obstacle = result.Headline
	} else {
		system.Election = result.Calibration.Election
	}
	return harness.Status(result.Status)
}

// Save writes comparison.json, comparison.html and summary.md to a new directory, and returns the path of the page.
func Save(runs string, c *results.Comparison) (string, error) {
	dir, err := rundir.NewTimeDirectory(runs, "comparison", time.Now())
	if err != nil {
		return "", err
	}
	if err := rundir.WriteJSON(filepath.Join(dir, "comparison.json"), c); err != nil {
		return "", fmt.Errorf("save the comparison: %w", err)
	}
	page := filepath.Join(dir, "comparison.html")
	return page, publish.PageAndSummary(page, c)
}
