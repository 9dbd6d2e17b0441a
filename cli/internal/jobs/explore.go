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
func (r *Results) Exploration(interrupted bool) (all *reports.Exploration, err error) {
	status, headline := harness.StatusValid, ""
	if len(r.lost) > 0 {
		status, headline = harness.StatusUnknown, r.lost[0]
	}
	for _, p := range r.parts {
		var one reports.Exploration
		if err := json.Unmarshal(p.Output, &one); err != nil {
			return nil, fmt.Errorf("read the result of a worker: %w", err)
		}
		if one = secrets.Rewrite(one, p.local); all == nil {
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
			return nil, err
		}
	}
	slices.SortStableFunc(all.Failures, func(a, b reports.Failure) int { return cmp.Compare(a.After, b.After) })
	switch tests := reports.Plural(all.Tests, "test"); {
	case len(all.Failures) > 0:
		status, all.Advice, all.Latest = harness.StatusInvalid, nil, all.Failures[0].Run.Dir
		headline = reports.Plural(len(all.Failures), "failure") + " in " + tests
	case interrupted:
		status, headline = status.Worse(harness.StatusUnknown), "Stopped early, without a violation in "+tests
	case status == harness.StatusValid:
		headline = "No violation in " + tests + " with " + reports.Plural(all.Coverage.Landed(), "fault")
	}
	all.Status, all.Verdict, all.Headline = int(status), status.String(), headline
	all.Notes = append(all.Notes, fmt.Sprintf("the results are from %s; states and kinds of log lines are the most that "+
		"one of them reached", reports.Plural(len(r.parts), "worker")))
	if all.Dir, err = harness.NewTimeDirectory(r.runs, "explore", all.Started); err != nil {
		return nil, err
	}
	return all, publish.Exploration(r.runs, all)
}

// addExploration adds the numbers and the remarks of one worker.
func addExploration(all, one *reports.Exploration) {
	all.Outside += (one.Outside - all.Outside) * float64(one.Tests) / float64(max(1, all.Tests+one.Tests))
	all.Tests, all.Decided, all.Overloaded = all.Tests+one.Tests, all.Decided+one.Decided, all.Overloaded+one.Overloaded
	all.Virtual, all.Parallel, all.Spent = all.Virtual+one.Virtual, all.Parallel+one.Parallel, max(all.Spent, one.Spent)
	all.Calibration = cmp.Or(all.Calibration, one.Calibration)
	all.Notes, all.Advice = union(all.Notes, one.Notes), union(all.Advice, one.Advice)
	sum, c := &all.Coverage, one.Coverage
	addCounts(sum.Workloads, c.Workloads)
	addCounts(sum.Faults, c.Faults)
	sum.Operations, sum.Triggered = sum.Operations+c.Operations, sum.Triggered+c.Triggered
	sum.Elections, sum.Snapshots = sum.Elections+c.Elections, sum.Snapshots+c.Snapshots
	if sum.Nodes, sum.Templates = union(sum.Nodes, c.Nodes), max(sum.Templates, c.Templates); c.States > sum.States {
		sum.States, sum.Growth = c.States, c.Growth
	}
}

func union[E cmp.Ordered](a, b []E) []E {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// addRuns adds the failures and the undecided tests of one worker, and copies the runs of those that are new.
func (r *Results) addRuns(all, one *reports.Exploration, p *part) (err error) {
	copied := make(map[string]*reports.Run)
	// adopt returns the copy of a run, of whose path in the pod only the last two names count.
	adopt := func(inPod string) *reports.Run {
		name, stamp := path.Base(path.Dir(inPod)), path.Base(inPod)
		started, problem := harness.DirectoryTime(stamp)
		if problem != nil || !filepath.IsLocal(name) || !filepath.IsLocal(stamp) {
			err = cmp.Or(err, fmt.Errorf("a worker names %.200q as a run", inPod))
		} else if err == nil && copied[inPod] == nil {
			var dir string
			if dir, err = harness.NewTimeDirectory(r.runs, name, started); err == nil {
				err = os.CopyFS(dir, os.DirFS(filepath.Join(p.dir, name, stamp)))
			}
			if err == nil {
				copied[inPod], err = r.relocate(harness.Directory(dir))
			}
		}
		return cmp.Or(copied[inPod], new(reports.Run))
	}
	report := func(inPod string) string { return harness.Directory(adopt(path.Dir(inPod)).Dir).Report() }
	for _, f := range one.Failures {
		same := func(known reports.Failure) bool { return known.Kind == f.Kind && known.Cause == f.Cause }
		if i := slices.IndexFunc(all.Failures, same); i >= 0 {
			all.Failures[i].Tests += f.Tests
			continue
		}
		f.Run = adopt(path.Dir(f.Report))
		f.First, f.Report, f.Command = report(f.First), report(f.Report), f.Run.Command
		if facts, err := harness.LoadFacts(harness.Directory(f.Run.Dir)); err == nil && facts.Program != nil {
			f.Real = facts.Program.Real
		}
		all.Failures = append(all.Failures, f)
	}
	for _, u := range one.Undecided {
		same := func(known reports.Undecided) bool { return known.Reason == u.Reason }
		if i := slices.IndexFunc(all.Undecided, same); i >= 0 {
			all.Undecided[i].Tests += u.Tests
		} else if u.Report = report(u.Report); err == nil {
			all.Undecided = append(all.Undecided, u)
		}
	}
	if all.Latest == "" && one.Latest != "" {
		all.Latest = adopt(one.Latest).Dir
	}
	return err
}
