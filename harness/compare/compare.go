// Package compare tests several systems with the same seeds, clients and faults, and compares the
// measurements. For each seed one run generates the schedule, which the other systems reuse.
package compare

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/reports"
)

// Options select the systems and the runs.
type Options struct {
	Systems []string     // "etcd", "etcd@v3.5.2", "etcd=PROGRAM", or a system file
	Plan    harness.Plan // for all systems; its own system is ignored
	Repeat  int          // number of seeds: the plan's seed and those after it
	Command string       // that repeats the comparison, without the seed
}

// Plans returns a valid plan for each system.
func (o Options) Plans() ([]harness.Plan, error) {
	if len(o.Systems) < 2 {
		return nil, harness.InvalidValue("SYSTEM", strings.Join(o.Systems, " "),
			"two systems or more, such as raftnode etcd etcd@v3.5.2 docs/examples/etcd.yaml")
	}
	if o.Repeat < 1 || o.Repeat > 100 {
		return nil, harness.InvalidValue("--repeat", o.Repeat, "1 to 100")
	}
	plans := make([]harness.Plan, len(o.Systems))
	for i, name := range o.Systems {
		plan := o.Plan
		plan.Name, plan.SystemFile = "", ""
		plan.System, plan.NodeBinary, _ = strings.Cut(name, "=")
		plan.System, plan.SystemVersion, _ = strings.Cut(plan.System, "@")
		if !slices.Contains(harness.Systems(), plan.System) { // a path may contain = and @
			plan.System, plan.SystemVersion, plan.NodeBinary = name, "", ""
			plan.ResolveSystem("")
		}
		if err := plan.Validate(); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		plans[i] = plan
	}
	return plans, nil
}

// Run performs all runs, one after the other. It returns the comparison and the worst status.
func Run(ctx context.Context, o Options, out io.Writer) (*reports.Comparison, harness.Status, error) {
	plans, err := o.Plans()
	if err != nil {
		return nil, harness.StatusUsage, err
	}
	c := &reports.Comparison{}
	first, err := equalize(ctx, plans, c)
	if err != nil {
		return nil, harness.StatusFailed, err
	}
	seed := cmp.Or(o.Plan.Seed, harness.NewSeed())
	c.Command = fmt.Sprintf("%s --seed %d", o.Command, seed)
	runs := make([][]reports.ComparedRun, len(plans))
	results := make([][][]checkers.Result, len(plans))
	worst := harness.StatusValid
	for round := range o.Repeat {
		schedule := o.Plan.Schedule
		c.Seeds = append(c.Seeds, seed+uint64(round))
		for turn := range plans {
			i := (first + turn) % len(plans)
			plan := plans[i]
			plan.Seed, plan.Schedule = seed+uint64(round), schedule
			fmt.Fprintf(out, "\n== %s, seed %d\n", o.Systems[i], plan.Seed)
			judgement, report, err := harness.Run(ctx, plan, out, false)
			if err != nil {
				return nil, harness.StatusFailed, fmt.Errorf("%s: %w", o.Systems[i], err)
			}
			if err := ctx.Err(); err != nil {
				return nil, harness.StatusFailed, fmt.Errorf("interrupted: %w; the completed runs are in %s", err, plan.Runs)
			}
			worst = worst.Worse(judgement.Status)
			runs[i] = append(runs[i], reports.ComparedRun{
				Seed: plan.Seed, Verdict: judgement.Verdict, Title: judgement.Title, Headline: judgement.Headline,
				Dir: report.Dir,
			})
			results[i] = append(results[i], judgement.Results)
			if generated := harness.Directory(report.Dir).Schedule(); schedule == "" && files.Exists(generated) {
				schedule = generated
			}
			if c.Plan == nil {
				c.Plan = report.Plan
			}
		}
	}
	for i, name := range o.Systems {
		c.Systems = append(c.Systems, reports.Compared{System: name, Runs: runs[i], Measures: reports.Measure(results[i]...)})
	}
	return c, worst, nil
}

// equalize builds all systems and gives them the same kind of network. If one system needs an
// address for each node, all get one, since the link proxies of the others would add latency. It
// returns the index of the system that generates the schedules: one that does not report its
// leader, if any, so that no fault targets a leader.
func equalize(ctx context.Context, plans []harness.Plan, c *reports.Comparison) (first int, err error) {
	oneAddress := false
	for i := range plans {
		traits, err := harness.TraitsOf(ctx, &plans[i])
		if err != nil {
			return 0, err
		}
		oneAddress = oneAddress || traits.OneAddress
		if !traits.ReportsLeader {
			first = i
		}
	}
	if oneAddress && plans[0].Cluster == "local" {
		for i := range plans {
			plans[i].Cluster = "netns"
		}
		c.Notes = append(c.Notes, "all nodes run in network namespaces, since one of the systems needs them")
	}
	return first, nil
}

// Save writes comparison.json and comparison.html to a new directory, and returns the path of the
// page.
func Save(runs string, c *reports.Comparison) (string, error) {
	dir, err := harness.NewTimeDirectory(runs, "comparison", time.Now())
	if err != nil {
		return "", err
	}
	if err := rundir.WriteJSON(filepath.Join(dir, "comparison.json"), c); err != nil {
		return "", fmt.Errorf("save the comparison: %w", err)
	}
	var page bytes.Buffer
	if err := reports.WriteComparisonHTML(&page, c); err != nil {
		return "", fmt.Errorf("render the comparison: %w", err)
	}
	path := filepath.Join(dir, "comparison.html")
	for file, data := range map[string][]byte{
		path: page.Bytes(), filepath.Join(dir, reports.StyleFile): reports.PageStyle(),
	} {
		if err := os.WriteFile(file, data, 0o644); err != nil {
			return "", fmt.Errorf("save the comparison: %w", err)
		}
	}
	return path, nil
}
