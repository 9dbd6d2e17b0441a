package jobs

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/changes"
	"github.com/capsize-raft/capsize/internal/search/coverage"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/reports"
)

// Exploration joins the results of checker explore --json, and writes its files. Of each kind of failure, and of each
// reason for undecided tests, it keeps the runs of the first worker that has one. After a violation, an error is only a
// note.
func (r *Results) Exploration(changed *changes.Set, interrupted bool) (*results.Exploration, error) {
	all := &results.Exploration{Started: time.Now(), Notes: r.lost}
	var sum tally.Tally
	for _, why := range r.lost {
		sum.Obstruct(harness.StatusUnknown, why)
	}
	var problems []error
	var covered []results.Coverage
	for _, p := range r.parts {
		var one results.Exploration
		if err := json.Unmarshal(p.Output, &one); err != nil {
			problems = append(problems, fmt.Errorf("read the result of a worker: %w", err))
			continue
		}
		covered = append(covered, one.Coverage)
		problems = append(problems, r.addPart(all, &sum, p, one))
	}
	all.Coverage = coverage.Merge(covered)
	changed.Report(&all.Coverage)
	if err := sum.Absorb(all, errors.Join(problems...)); err != nil {
		return nil, err
	}
	if interrupted {
		sum.Interrupt()
	}
	slices.SortStableFunc(all.Failures, func(a, b results.Failure) int { return cmp.Compare(a.After, b.After) })
	if len(all.Failures) > 0 {
		all.Advice = nil
		all.Latest = all.Failures[0].Run.Dir
	}
	sum.Conclude(all)
	all.Notes = append(all.Notes, fmt.Sprintf("the results are from %s; states and kinds of log lines are the most that "+
		"one of them reached", words.Plural(len(r.parts), "worker")))
	return all, sum.Absorb(all, publish.Exploration(r.runs, all))
}

// addPart adds the result of one worker.
func (r *Results) addPart(all *results.Exploration, sum *tally.Tally, p *part, one results.Exploration) error {
	one = secrets.Rewrite(one, p.local)
	one.Obstacle.Reason = "Part " + one.Shard + ": " + one.Obstacle.Reason
	r.adoptKnown(p, &one)
	sum.Merge(tally.Of(&one))
	addExploration(all, &one)
	err := r.addRuns(all, &one, p)
	for _, rule := range one.Rules {
		copied := p.adopted[path.Dir(rule.Report)]
		rule.Report = "" // unless its run was copied from the worker
		if copied != nil {
			rule.Report = harness.Directory(copied.Dir).Report()
		}
		all.Rules = append(all.Rules, rule)
	}
	if err != nil {
		return fmt.Errorf("copy the runs of a worker: %w", err)
	}
	return nil
}

// adoptKnown copies the run that a worker has kept for each known finding. A count is right without its run.
func (r *Results) adoptKnown(p *part, one *results.Exploration) {
	for i, count := range one.Known {
		one.Known[i].Report = ""
		run, err := r.adopt(p, path.Dir(count.Report))
		if err == nil {
			one.Known[i].Report = harness.Directory(run.Dir).Report()
		}
	}
}

// addExploration adds the numbers and the remarks of one worker.
func addExploration(all, one *results.Exploration) {
	if all.Name == "" { // all workers have the same, and begin at about the same time
		all.Name = one.Name
		all.System = one.System
		all.Seed = one.Seed
		all.Started = one.Started
		all.Budget = one.Budget
		all.RulesLeftOut = one.RulesLeftOut
	}
	all.Tests += one.Tests
	all.Outside += (one.Outside - all.Outside) * float64(one.Tests) / float64(max(1, all.Tests)) // a mean over the tests
	all.Overloaded += one.Overloaded
	all.Virtual += one.Virtual
	all.Parallel += one.Parallel
	all.Spent = max(all.Spent, one.Spent)
	all.Calibration = cmp.Or(all.Calibration, one.Calibration)
	all.Stages = all.Stages.Merge(one.Stages)
	all.DiskErrors = all.DiskErrors.Merge(one.DiskErrors)
	all.Examinations = all.Examinations.Merge(one.Examinations)
	all.Notes = lists.Union(all.Notes, one.Notes)
	all.Warnings = lists.Union(all.Warnings, one.Warnings)
	all.Advice = lists.Union(all.Advice, one.Advice)
}

// addRuns adds the failures and the undecided tests of one worker, and copies the runs of those that are new.
func (r *Results) addRuns(all, one *results.Exploration, p *part) error {
	var uncopied error
	for _, f := range one.Failures {
		added := tally.CollectFailure(all, f)
		if added == nil {
			continue
		}
		if err := r.adoptFailure(p, added); err != nil { // the violation counts without its run
			uncopied = err
			added.Run = new(results.Run)
			added.First, added.Report = "", ""
		}
	}
	if uncopied != nil {
		return uncopied
	}
	for _, u := range one.Undecided {
		added := tally.CollectUndecided(all, u)
		if added == nil {
			continue
		}
		added.Report = "" // unless its run can be copied
		run, err := r.adopt(p, path.Dir(u.Report))
		if err != nil {
			return err
		}
		added.Report = harness.Directory(run.Dir).Report()
	}
	if all.Latest == "" && one.Latest != "" {
		run, err := r.adopt(p, one.Latest)
		if err != nil {
			return err
		}
		all.Latest = run.Dir
	}
	return nil
}

// adoptFailure copies the first and the smallest run of a failure, and lets the failure name the copies.
func (r *Results) adoptFailure(p *part, f *results.Failure) error {
	smallest, err := r.adopt(p, path.Dir(f.Report))
	if err != nil {
		return err
	}
	first, err := r.adopt(p, path.Dir(f.First))
	if err != nil {
		return err
	}
	dir := harness.Directory(smallest.Dir)
	facts, err := rundir.LoadFacts(dir)
	if err != nil {
		return err
	}
	f.Run = &smallest.Run
	f.Report = dir.Report()
	f.First = harness.Directory(first.Dir).Report()
	f.Command = smallest.Command
	if facts.Program != nil {
		f.Real = facts.Program.Real
	}
	return nil
}

// adopt returns the local copy of a worker's run, of whose path in the pod only the last two names count.
func (r *Results) adopt(p *part, inPod string) (*reports.Run, error) {
	if run := p.adopted[inPod]; run != nil {
		return run, nil
	}
	name, stamp := path.Base(path.Dir(inPod)), path.Base(inPod)
	started, err := rundir.DirectoryTime(stamp)
	if err != nil || !filepath.IsLocal(name) || !filepath.IsLocal(stamp) {
		return nil, fmt.Errorf("a worker names %.200q as a run", inPod)
	}
	dir, err := rundir.NewTimeDirectory(r.runs, name, started)
	if err != nil {
		return nil, err
	}
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(p.dir, name, stamp))); err != nil {
		return nil, fmt.Errorf("copy the run %s: %w", inPod, err)
	}
	run, err := r.relocate(harness.Directory(dir))
	if err != nil {
		return nil, err
	}
	p.adopted[inPod] = run
	return run, nil
}
