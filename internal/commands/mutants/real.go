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
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/commands/hunt"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/reports"
)

// runAll searches in real runs, for the mutants that clients can see and in the correct variants.
func (p *Power) runAll(ctx context.Context, built *builds, result *reports.Power) error {
	searches, ctx := errgroup.WithContext(ctx)
	searches.SetLimit(max(1, p.Parallel))
	var printing sync.Mutex
	for i := range result.Mutants {
		row := &result.Mutants[i]
		if !p.searchesForReal(row) {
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

// searchesForReal reports whether real runs test a mutant or a correct variant.
func (p *Power) searchesForReal(row *reports.Mutant) bool {
	return row.Problem == "" && (row.Correct || row.RealOnly || row.Visible == toClients || p.BlackBox && p.Named)
}

// correctBudget limits the real runs of a correct variant, which never end early.
const correctBudget = time.Minute

// search returns the first violation that any checker finds.
func (p *Power) search(ctx context.Context, built *builds, m *Mutant, out io.Writer) (reports.Detection, error) {
	plan := harness.DefaultPlan()
	plan.Runs, plan.Seed = p.Runs, p.Seed
	plan.NodeBinary, plan.NodeEnv = built.node(m.Name), []string{environment(m.Name)}
	if p.BlackBox {
		plan.System, plan.SystemFile, plan.NodeBinary = "command", built.systemFile(m.Name), ""
		plan.StrictNames = true // the node promises to work on any POSIX file system
		if !slices.Contains([]string{"", "list-append", "contention"}, m.Workload) {
			m.Workload = plan.Workload // the file describes no other
		}
	}
	budget := p.Budget
	if m.Correct != "" {
		budget = min(budget, correctBudget)
	}
	found, err := m.search(ctx, search.Options{Plan: plan, Budget: budget, Parallel: min(p.Parallel, 1), Out: out})
	return detectionOf(found), err
}

// huntAll searches for each mutant with the plan of the measurement.
func (p *Power) huntAll(ctx context.Context, result *reports.Power) error {
	for _, m := range p.Corpus {
		hunted, err := m.Hunt(ctx, *p.Plan, p.Budget, p.Root, p.Out)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		row := m.row()
		row.Real = detectionOf(hunted.Found)
		if hunted.Status == harness.StatusFailed {
			row.Problem = hunted.Headline
		}
		result.Mutants = append(result.Mutants, row)
		p.Progress(len(result.Mutants), row)
	}
	return nil
}

func detectionOf(found hunt.Found) reports.Detection {
	return reports.Detection{
		Checker: found.By, Finding: found.Headline, Seeds: uint64(found.Runs), Undecided: uint64(found.Undecided),
		Seconds: found.Took.Seconds(),
		Repeat:  self.Command() + " run --config " + words.Shell(harness.Directory(found.Dir).Plan()),
	}
}
