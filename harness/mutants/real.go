package mutants

import (
	"bytes"
	"context"
	"io"
	"slices"
	"sync"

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
			row.Real = found
			printing.Lock()
			defer printing.Unlock()
			_, err = out.WriteTo(p.Out)
			p.Progress(i+1, *row)
			return err
		})
	}
	return searches.Wait()
}

// search runs one plan after the other, each with another seed, until a checker finds a violation. A mutant has the
// budget for that. A correct variant runs each plan once.
func (p *Power) search(ctx context.Context, built *builds, m *Mutant, out io.Writer) (reports.Detection, error) {
	base := harness.DefaultPlan()
	base.Runs, base.NodeBinary, base.NodeEnv = p.Runs, built.node(m.Name), []string{environment(m.Name)}
	plans := m.plans(base)
	var d reports.Detection
	for d.Checker == "" && d.Seconds < p.Budget.Seconds() && (m.Correct == "" || d.Seeds < uint64(len(plans))) {
		plan := plans[d.Seeds%uint64(len(plans))]
		plan.Seed = p.Seed + d.Seeds
		found, err := hunt.For(ctx, plan, 0, nil, out)
		if err != nil {
			return d, err
		}
		d.Seeds++
		d.Seconds += found.Took.Seconds()
		d.Checker, d.Finding = found.By, found.Headline
		d.Repeat = reports.Program() + " run --config " + reports.ShellWord(harness.Directory(found.Dir).Plan())
		if !found.Detected && found.Status != harness.StatusValid {
			d.Undecided++
		}
	}
	return d, nil
}
