package nightly

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/capsize-raft/capsize/clusters/scratch"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/child"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/reports"
)

// A searchOrder describes a search of a night, which continues after a violation.
type searchOrder struct {
	plan           harness.Plan
	fixed          []string // the keys of the plan that it does not vary
	budget, shrink time.Duration
	parallel       int // 0: as many tests as the machine allows
	// after is what earlier searches have tried. It is nil for variants.
	after *reports.Rotation
	// variants is the number of variants of the plan that replace all other tests, and shard selects their seeds.
	variants int
	shard    Shard
}

// search runs a search, and records the runs that it has kept, so that the cleaner knows them.
func (j *job) search(ctx context.Context, order searchOrder) (*reports.Exploration, error) {
	if j.record.Parallel > 1 || j.Matrix.searched == nil {
		order.parallel = processorsPerRun
	}
	found, err := j.runSearch(ctx, j.Checker, order)
	if err != nil {
		return nil, err
	}
	kept := []string{harness.Directory(found.Latest).Report()}
	for _, f := range found.Failures {
		kept = append(kept, f.First, f.Report)
	}
	for _, u := range found.Undecided {
		kept = append(kept, u.Report)
	}
	for _, c := range found.Known {
		kept = append(kept, c.Report)
	}
	for _, listed := range found.Coverage.Listed {
		kept = append(kept, listed.Report)
	}
	for _, report := range lists.Union(kept, nil) {
		if run := loadRun(harness.Directory(filepath.Dir(report))); run != nil && filepath.IsAbs(report) {
			j.addRun(&harness.Plan{Name: run.Name, Seed: run.Seed}, run.Started)
			j.completeRun(*run)
		}
	}
	return found, nil
}

// searchInProcess runs a search in a process of its own.
func searchInProcess(ctx context.Context, checker string, order searchOrder) (*reports.Exploration, error) {
	work, err := scratch.New(os.TempDir(), "capsize-nightly-")
	if err != nil {
		return nil, fmt.Errorf("write the plan of %s: %w", order.plan.Name, err)
	}
	defer func() { _ = work.Remove() }()
	args, err := order.arguments(work.Path)
	if err != nil {
		return nil, fmt.Errorf("write the plan of %s: %w", order.plan.Name, err)
	}
	found := new(reports.Exploration)
	return found, askChecker(ctx, command(order.plan, checker, args...), order.budget, found)
}

// askChecker runs a command of the checker that has a budget, and decodes the JSON that it prints.
func askChecker(ctx context.Context, run child.Command, budget time.Duration, answer any) error {
	limited, cancel := context.WithTimeout(ctx, 2*budget+2*run.Grace)
	defer cancel()
	run.Args = append(run.Args, "--json", "--quiet")
	var printed bytes.Buffer // with --quiet it writes only at its end, so a closed pipe does not disturb it
	run.Stdout = &printed
	problems, exit := child.Run(limited, run, maxTail)
	if err := json.Unmarshal(printed.Bytes(), answer); err != nil {
		return noVerdict(limited, run.Args[0], exit, problems)
	}
	return nil
}

// arguments returns the command line of the search, and writes the files that it names to dir.
func (o searchOrder) arguments(dir string) ([]string, error) {
	if err := makeAbsolute(&o.plan); err != nil {
		return nil, err
	}
	keys, err := encodeKeys(o.plan, o.fixed)
	if err != nil {
		return nil, err
	}
	config := harness.Directory(dir).Plan()
	if err := harness.WriteFile(config, keys); err != nil {
		return nil, err
	}
	args := []string{
		"explore", "--config", config, "--collect", "--budget", o.budget.String(),
		"--shrink", o.shrink.String(), "--parallel", fmt.Sprint(o.parallel),
	}
	if o.variants > 0 {
		// A seed that has failed fails again until any edit changes the order of events, so it would inflate the rate.
		return append(args, "--variants", fmt.Sprint(o.variants), "--new-seeds", "--shard", o.shard.String()), nil
	}
	rotation := filepath.Join(dir, "rotation.json")
	return append(args, "--after", rotation), rundir.WriteJSON(rotation, o.after)
}

// encodeKeys returns some keys of a plan as a configuration file.
func encodeKeys(plan harness.Plan, keys []string) ([]byte, error) {
	var values map[string]yaml.Node
	data, err := yaml.Marshal(plan)
	if err != nil {
		return nil, fmt.Errorf("encode the plan: %w", err)
	}
	if err := yaml.Unmarshal(data, &values); err != nil {
		return nil, fmt.Errorf("list the keys of the plan: %w", err)
	}
	maps.DeleteFunc(values, func(key string, _ yaml.Node) bool { return !slices.Contains(keys, key) })
	data, err = yaml.Marshal(values)
	if err != nil {
		return nil, fmt.Errorf("encode the keys of the plan: %w", err)
	}
	return data, nil
}
