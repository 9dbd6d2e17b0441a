package mutants

import (
	"bytes"
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/harness/hunt"
	"github.com/capsize-raft/capsize/reports"
)

// runAll searches in real runs, for the mutants that clients can see and in the correct variants.
func (p *Power) runAll(ctx context.Context, built *builds, result *reports.Power) error {
	searches, ctx := errgroup.WithContext(ctx)
	searches.SetLimit(p.Parallel)
	var printing sync.Mutex
	for i := range result.Mutants {
		row := &result.Mutants[i]
		if row.Problem != "" || !row.Correct && !row.RealOnly && row.Visible != clients {
			continue
		}
		m := &p.Corpus[slices.IndexFunc(p.Corpus, func(m Mutant) bool { return m.Name == row.Name })]
		searches.Go(func() error {
			var out bytes.Buffer
			found, err := p.search(ctx, built, m, &out)
			if ctx.Err() != nil {
				return nil
			}
			if err != nil {
				return err
			}
			row.Real = reports.Detection{
				Checker: found.By, Finding: found.Headline, Seeds: uint64(found.Runs), Seconds: found.Took.Seconds(),
				Repeat: reports.Program() + " run --config " + reports.ShellWord(harness.Directory(found.Dir).Plan()),
			}
			if !found.Detected && found.Status != harness.StatusValid {
				row.Real.Undecided = row.Real.Seeds
			}
			printing.Lock()
			defer printing.Unlock()
			_, err = out.WriteTo(p.Out)
			p.Progress(i+1, *row)
			return err
		})
	}
	return searches.Wait()
}

// search runs a correct variant once. For a mutant it spends half of the budget on the dense plan, and then half on the
// default one: frequent snapshots hide bugs in the repair of logs.
func (p *Power) search(ctx context.Context, built *builds, m *Mutant, out io.Writer) (hunt.Found, error) {
	plan := harness.DefaultPlan()
	plan.Runs, plan.Seed = p.Runs, p.Seed
	plan.NodeBinary, plan.NodeEnv = built.node(m.Name), []string{environment(m.Name)}
	if m.Correct != "" {
		return m.hunt(ctx, dense(plan), 0, nil, out)
	}
	first, err := m.hunt(ctx, dense(plan), p.Budget/2, nil, out)
	if err != nil || first.Detected {
		return first, err
	}
	second, err := m.hunt(ctx, plan, p.Budget/2, nil, out)
	second.Runs, second.Took = first.Runs+second.Runs, first.Took+second.Took
	return second, err
}

// dense returns a plan with more elections, restarts and snapshots, and with fewer operations.
func dense(plan harness.Plan) harness.Plan {
	plan.TimeLimit, plan.NemesisInterval = 15*time.Second, time.Second
	plan.Rate, plan.Concurrency, plan.OpTimeout = 200, 20, 500*time.Millisecond
	plan.NodeArgs = []string{"--election-ticks=8", "--snapshot-entries=50", "--keep-entries=10", "--snapshot-rate=100000"}
	return plan
}
