package nightly

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/capsize-raft/capsize/clusters/scratch"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/child"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/reports"
)

// minExplore is the least budget of a search, whose calibration alone takes several seconds.
const minExplore = 10 * time.Second

// fixedKeys returns the keys of the plan that an entry with explore sets, so that its search does not vary them.
func (m *Matrix) fixedKeys(e *entry) []string {
	fixed := plankey.SetOf(func(key string) bool { return hasKey(&m.Plan, key) || hasKey(&e.Plan, key) }).With(
		plankey.Name, plankey.Seed, plankey.Runs, plankey.System, plankey.SystemVersion, plankey.SystemFile, plankey.Cluster)
	// The budget is the only time limit: a test of the usual length would take most of it.
	fixed[plankey.TimeLimit] = false
	fixed[plankey.Workload] = fixed[plankey.Workload] || len(e.Workloads) > 0
	fixed[plankey.Nemesis] = fixed[plankey.Nemesis] || len(e.Faults) > 0
	return lists.Filter(plankey.Names(plankey.All...), fixed.HasNamed)
}

// explore runs a test of an entry with explore. The search repeats its failures itself.
func (j *job) explore(ctx context.Context, t Test) (r result) {
	t.Plan.Runs = j.Runs
	found, err := exploreIn(ctx, j.Checker, t)
	if ctx.Err() != nil && len(found.Failures) == 0 {
		return r.interrupted()
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == int(harness.StatusUnknown) {
		// The search has refused to start, because a fault of the entry cannot happen.
		return result{outcome: reports.Outcome(harness.StatusUnknown.String()), why: err.Error()}
	}
	if err != nil {
		return result{outcome: reports.Failed, why: err.Error()}
	}
	kept := []string{harness.Directory(found.Latest).Report()}
	for _, f := range found.Failures {
		kept = append(kept, f.First, f.Report)
	}
	for _, u := range found.Undecided {
		kept = append(kept, u.Report)
	}
	for _, c := range found.Known {
		if c.Report != "" {
			kept = append(kept, c.Report)
		}
	}
	for _, report := range slices.Backward(kept) { // the last one is the run of the test
		dir := filepath.Dir(report)
		if digest, err := harness.LoadDigest(harness.Directory(dir)); err == nil {
			r.run = &reports.NightRun{Path: filepath.Base(filepath.Dir(dir)) + "/" + filepath.Base(dir), Digest: digest}
			j.addRun(&harness.Plan{Name: digest.Name, Seed: digest.Seed}, digest.Started)
			j.completeRun(*r.run)
		}
	}
	r.search = rundir.SearchesName + "/" + filepath.Base(found.Dir)
	r.outcome, r.why = reports.Outcome(found.Verdict), found.Headline
	if r.run == nil {
		return r
	}
	r.run.Measures = reports.Measures{} // tests of different nights cannot be compared
	if len(found.Failures) == 0 {
		r.run.Headline, r.run.Title = found.Headline, ""
		r.run.Faults = found.Coverage.Faults
	} else if r.run.Verdict != found.Verdict { // a cluster that does not start is a violation only for a search
		r.run.Headline, r.run.Title = found.Failures[0].Headline, found.Failures[0].Title
	}
	r.run.Verdict = found.Verdict
	r.run.HasKnown = found.KnownTests > 0
	switch {
	case t.Expect != reports.ExpectValid && r.outcome == reports.Invalid:
		r.outcome = reports.Foreseen
	case t.Expect == reports.ExpectInvalid && r.outcome != reports.Failed:
		r.outcome = reports.Missed
	}
	return r
}

// exploreIn runs the search of a test in a process of its own.
func exploreIn(ctx context.Context, checker string, t Test) (found reports.Exploration, err error) {
	work, err := scratch.New(os.TempDir(), "capsize-nightly-")
	if err != nil {
		return found, fmt.Errorf("write the plan of %s: %w", t.Name, err)
	}
	defer func() { _ = work.Remove() }()
	file := filepath.Join(work.Path, "plan.yaml")
	if err := saveKeys(file, t.Plan, t.fixed); err != nil {
		return found, fmt.Errorf("write the plan of %s: %w", t.Name, err)
	}
	budget := t.Plan.TimeLimit
	limited, cancel := context.WithTimeout(ctx, 2*budget+2*endLimit(t.Plan))
	defer cancel()
	run := command(t.Plan, checker, "explore", "--config", file, "--json", "--quiet", "--budget", budget.String(),
		"--shrink", min(budget/4, 5*time.Minute).String(), "--parallel", fmt.Sprint(processorsPerRun))
	var printed bytes.Buffer // with --quiet it writes only at its end, so a closed pipe does not disturb it
	run.Stdout = &printed
	problems, exit := child.Run(limited, run, maxTail)
	if err := json.Unmarshal(printed.Bytes(), &found); err != nil {
		return found, noVerdict(limited, "explore", exit, problems)
	}
	return found, nil
}

// saveKeys writes some keys of a plan as a configuration file.
func saveKeys(file string, plan harness.Plan, keys []string) error {
	if err := makeAbsolute(&plan); err != nil {
		return err
	}
	var values map[string]yaml.Node
	data, err := yaml.Marshal(plan)
	if err != nil {
		return fmt.Errorf("encode the plan: %w", err)
	}
	if err := yaml.Unmarshal(data, &values); err != nil {
		return fmt.Errorf("list the keys of the plan: %w", err)
	}
	maps.DeleteFunc(values, func(key string, _ yaml.Node) bool { return !slices.Contains(keys, key) })
	data, err = yaml.Marshal(values)
	if err != nil {
		return fmt.Errorf("encode the keys of the plan: %w", err)
	}
	return harness.WriteFile(file, data)
}
