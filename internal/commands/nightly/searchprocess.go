package nightly

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/results"
)

// A searchOrder describes a search of a night.
type searchOrder struct {
	plan           harness.Plan
	fixed          []string // the keys of the plan that it does not vary
	budget, shrink time.Duration
	parallel       int // 0: as many tests as the machine allows
	// after is what earlier searches have tried. It is empty for variants.
	after *results.Rotation
	// variants is the number of variants of the plan that replace all other tests, and shard selects their seeds.
	// Without a shard, the first one is the unchanged test.
	variants int
	shard    Shard
	// stops lets the search end at its first failure that after has not reported.
	stops bool
	// say gets its lines of progress, and interim its results so far. Both may be nil.
	say     func(line string)
	interim func(*results.Exploration)
}

// search runs a search, and records the runs that it has kept, so that the cleaner knows them.
func (j *job) search(ctx context.Context, order searchOrder) (*results.Exploration, error) {
	if j.record.Parallel > 1 || j.Matrix.searched == nil {
		order.parallel = processorsPerRun
	}
	order.after = cmp.Or(order.after, new(results.Rotation))
	found, err := j.runSearch(ctx, j.Checker, order)
	if err != nil {
		return nil, err
	}
	if order.variants > 0 {
		_ = os.RemoveAll(found.Dir) // the night reports the result, and a page would pass for that of a search
	}
	kept := []string{harness.Directory(found.Latest).Report()}
	for _, f := range slices.Concat(found.Failures, found.Suspects) {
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
			j.addRun(results.Made{
				Path: run.Path, ID: run.ID, Name: run.Name, Seed: run.Seed, Started: run.Started, Verdict: run.Verdict,
			})
		}
	}
	return found, nil
}

// searchInProcess runs a search in a process of its own.
func searchInProcess(ctx context.Context, checker string, order searchOrder) (*results.Exploration, error) {
	c := call{checker: checker, plan: order.plan, keys: order.fixed, after: order.after, say: order.say}
	c.limit = 2*order.budget + 2*endLimit(order.plan)
	isResult := func(e *results.Exploration) bool {
		if e.InProgress && order.interim != nil {
			order.interim(e)
		}
		return !e.InProgress
	}
	return ask(ctx, c, isResult, order.arguments()...)
}

// arguments returns the command line of the search, without its files.
func (o searchOrder) arguments() []string {
	args := []string{
		"explore", fmt.Sprint("--collect=", !o.stops), "--budget", o.budget.String(), "--shrink", o.shrink.String(),
		"--parallel", fmt.Sprint(o.parallel),
	}
	if o.variants > 0 {
		args = append(args, "--variants", fmt.Sprint(o.variants))
	}
	if o.shard != (Shard{}) {
		// A seed that has failed fails again until any edit changes the order of events, so it would inflate the rate.
		args = append(args, "--new-seeds", "--shard", o.shard.String())
	}
	return args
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
	return yaml.Marshal(values)
}
