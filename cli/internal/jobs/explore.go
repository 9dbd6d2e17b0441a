package jobs

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/publish"
	"github.com/capsize-raft/capsize/reports"
)

// Exploration joins the results of checker explore --json, and writes its files. Of each kind of failure, and of each
// reason for undecided tests, it keeps the runs of the first worker that has one.
func (r *Results) Exploration(interrupted bool) (*reports.Exploration, error) {
	var all *reports.Exploration
	status, headline := harness.StatusValid, ""
	if len(r.lost) > 0 {
		status, headline = harness.StatusUnknown, r.lost[0]
	}
	for _, p := range r.parts {
		var one reports.Exploration
		if err := json.Unmarshal(p.Output, &one); err != nil {
			return nil, fmt.Errorf("read the result of a worker: %w", err)
		}
		one = secrets.Rewrite(one, p.local)
		if all == nil {
			all = &reports.Exploration{
				Name: one.Name, System: one.System, Seed: one.Seed, Started: one.Started, Budget: one.Budget, Notes: r.lost,
				Coverage: reports.Coverage{Workloads: make(map[string]int), Faults: make(map[string]int)},
			}
		}
		if worse := status.Worse(harness.Status(one.Status)); worse != status {
			status, headline = worse, "Part "+one.Shard+": "+one.Headline
		}
		addExploration(all, &one)
		if err := r.addRuns(all, &one, p); err != nil {
			return nil, fmt.Errorf("copy the runs of a worker: %w", err)
		}
	}
	slices.SortStableFunc(all.Failures, func(a, b reports.Failure) int { return cmp.Compare(a.After, b.After) })
	switch tests := reports.Plural(all.Tests, "test"); {
	case len(all.Failures) > 0:
		all.Advice = nil
		all.Latest = all.Failures[0].Run.Dir
		status = harness.StatusInvalid
		headline = reports.Plural(len(all.Failures), "failure") + " in " + tests
	case interrupted:
		status, headline = status.Worse(harness.StatusUnknown), "Stopped early, without a violation in "+tests
	case status == harness.StatusValid:
		headline = "No violation in " + tests + " with " + reports.Plural(all.Coverage.Landed(), "fault")
	}
	all.Status, all.Verdict = int(status), status.String()
	all.Headline = headline
	all.Notes = append(all.Notes, fmt.Sprintf("the results are from %s; states and kinds of log lines are the most that "+
		"one of them reached", reports.Plural(len(r.parts), "worker")))
	dir, err := harness.NewTimeDirectory(r.runs, "explore", all.Started)
	if err != nil {
		return nil, err
	}
	all.Dir = dir
	return all, publish.Exploration(r.runs, all)
}

// addExploration adds the numbers and the remarks of one worker.
func addExploration(all, one *reports.Exploration) {
	all.Tests += one.Tests
	all.Outside += (one.Outside - all.Outside) * float64(one.Tests) / float64(max(1, all.Tests)) // a mean over the tests
	all.Decided += one.Decided
	all.Overloaded += one.Overloaded
	all.Virtual += one.Virtual
	all.Parallel += one.Parallel
	all.Spent = max(all.Spent, one.Spent)
	all.Calibration = cmp.Or(all.Calibration, one.Calibration)
	all.Notes = union(all.Notes, one.Notes)
	all.Advice = union(all.Advice, one.Advice)
	addCoverage(&all.Coverage, one.Coverage)
}

func addCoverage(sum *reports.Coverage, one reports.Coverage) {
	addCounts(sum.Workloads, one.Workloads)
	addCounts(sum.Faults, one.Faults)
	sum.Operations += one.Operations
	sum.Triggered += one.Triggered
	sum.Elections += one.Elections
	sum.Snapshots += one.Snapshots
	sum.Nodes = union(sum.Nodes, one.Nodes)
	// Workers may have seen the same states and lines, so these cannot be added.
	sum.Templates = max(sum.Templates, one.Templates)
	if one.States > sum.States {
		sum.States, sum.Growth = one.States, one.Growth
	}
}

func union[E cmp.Ordered](a, b []E) []E {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// addRuns adds the failures and the undecided tests of one worker, and copies the runs of those that are new.
func (r *Results) addRuns(all, one *reports.Exploration, p *part) error {
	for _, f := range one.Failures {
		same := func(known reports.Failure) bool { return known.Kind == f.Kind && known.Cause == f.Cause }
		if i := slices.IndexFunc(all.Failures, same); i >= 0 {
			all.Failures[i].Tests += f.Tests
			continue
		}
		if err := r.adoptFailure(p, &f); err != nil {
			return err
		}
		all.Failures = append(all.Failures, f)
	}
	for _, u := range one.Undecided {
		same := func(known reports.Undecided) bool { return known.Reason == u.Reason }
		if i := slices.IndexFunc(all.Undecided, same); i >= 0 {
			all.Undecided[i].Tests += u.Tests
			continue
		}
		run, err := r.adopt(p, path.Dir(u.Report))
		if err != nil {
			return err
		}
		u.Report = harness.Directory(run.Dir).Report()
		all.Undecided = append(all.Undecided, u)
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
func (r *Results) adoptFailure(p *part, f *reports.Failure) error {
	smallest, err := r.adopt(p, path.Dir(f.Report))
	if err != nil {
		return err
	}
	first, err := r.adopt(p, path.Dir(f.First))
	if err != nil {
		return err
	}
	dir := harness.Directory(smallest.Dir)
	facts, err := harness.LoadFacts(dir)
	if err != nil {
		return err
	}
	f.Run = smallest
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
	started, err := harness.DirectoryTime(stamp)
	if err != nil || !filepath.IsLocal(name) || !filepath.IsLocal(stamp) {
		return nil, fmt.Errorf("a worker names %.200q as a run", inPod)
	}
	dir, err := harness.NewTimeDirectory(r.runs, name, started)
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
