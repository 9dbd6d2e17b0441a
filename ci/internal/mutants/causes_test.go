package mutants

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/checkers/consensus"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/traces"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/reports"
)

// TestLikelyCausesNameTheLayerOfEachMutant prints how often the likely cause names the layer that a mutant declares.
// CAPSIZE_SEED is the first seed. CAPSIZE_MUTANT_RUNS names a directory that keeps the runs for the next measurement.
func TestLikelyCausesNameTheLayerOfEachMutant(t *testing.T) {
	testenv.Nightly(t)
	corpus := enterSource(t, ".")
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("CAPSIZE_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	dir := cmp.Or(os.Getenv("CAPSIZE_MUTANT_RUNS"), t.TempDir())
	var traced, untraced causeScore
	for _, m := range corpus {
		if m.Correct != "" || !m.Expected() || m.Layer == "groups" { // no cause names that layer
			continue
		}
		runs := filepath.Join(dir, strconv.FormatUint(seed, 10), m.Name)
		if _, err := os.Stat(runs); err != nil {
			saveFailures(t, &m, seed, runs)
		}
		failures := savedFailures(t, runs)
		if len(failures) > 0 {
			traced.add(t, "with traces", &m, failures[0])
			if last := withoutTraces(t.Context(), failures[len(failures)-1]); last != nil {
				untraced.add(t, "without traces", &m, last)
			}
		}
	}
	t.Logf("\n| | failures | right | right, first layer | wrong | absent |\n| with traces | %s |\n| without traces | %s |", traced, untraced)
	if 100*traced.right < 75*traced.all || 100*traced.wrong >= 3*traced.all {
		t.Error("with traces, want at least 75 % right and fewer than 3 % wrong")
	}
}

// saveFailures keeps the first failed run of a search for a mutant. If clients can see the mutant, further searches
// follow until a run fails without traces too.
func saveFailures(t *testing.T, m *Mutant, seed uint64, runs string) {
	const maxSearches = 4
	if err := os.MkdirAll(runs, 0o755); err != nil {
		t.Fatal(err)
	}
	for nth := range uint64(maxSearches) {
		o := m.Search(false)
		if o.Plan.Cluster != plans.Virtual {
			return
		}
		o.Plan.Seed, o.Plan.Runs = seed+nth, t.TempDir()
		o.Tests, o.Budget = 30, time.Minute
		found, err := search.Run(t.Context(), harness.Runner{}, o)
		if err != nil {
			t.Fatalf("%s: %v", m.Name, err)
		}
		if len(found.Failures) == 0 {
			return
		}
		run := found.Failures[0].Run
		if err := os.CopyFS(filepath.Join(runs, strconv.FormatUint(nth, 10)), os.DirFS(run.Dir)); err != nil {
			t.Fatal(err)
		}
		if m.Visible != ToClients || withoutTraces(t.Context(), reports.RunOf(run)) != nil {
			return
		}
	}
}

// savedFailures reads the first and the last of the runs that saveFailures wrote.
func savedFailures(t *testing.T, runs string) (all []*reports.Run) {
	paths, _ := filepath.Glob(filepath.Join(runs, "[0-9]", "verdict.json")) // the pattern is valid
	if len(paths) > 2 {
		paths = []string{paths[0], paths[len(paths)-1]}
	}
	for _, path := range paths {
		dir := rundir.Directory(filepath.Dir(path))
		run, err := rundir.Load(dir)
		judgement, judgementErr := rundir.LoadJudgement(dir)
		if err := cmp.Or(err, judgementErr); err != nil {
			t.Fatal(err)
		}
		all = append(all, publish.Report(run, judgement))
	}
	return all
}

// withoutTraces returns a run as a system would leave it that reports only roles and terms; nil if it is not invalid.
func withoutTraces(ctx context.Context, r *reports.Run) *reports.Run {
	blind := *r
	blind.Traces, blind.Results = nil, slices.DeleteFunc(slices.Clone(r.Results), func(result checkers.Result) bool {
		switch result.Evidence.(type) {
		case *checkers.InvariantsEvidence, *checkers.LeadersEvidence, *checkers.AgreementEvidence:
			return true
		}
		return false
	})
	blind.Results = append(blind.Results, judging.JudgeAll(ctx, &checkers.Run{Nodes: r.Nodes, History: r.History, Faults: r.Faults},
		[]checkers.Checker{&consensus.Leaders{}, &traces.Invariants{}})...)
	if judging.Overall(blind.Results) != checkers.Invalid {
		return nil
	}
	return &blind
}

// causeScore counts causes. A cause names at most two layers, and is right if the mutant's is one of them.
type causeScore struct{ all, right, first, wrong int }

func (s *causeScore) add(t *testing.T, mode string, m *Mutant, r *reports.Run) {
	cause, outcome := r.Cause(), "absent"
	s.all++
	switch at := slices.Index(cause.Place.Layers[:], m.Layer); {
	case at == 0:
		s.first++
		fallthrough
	case at > 0:
		s.right++
		outcome = "right"
	case cause.Place.Layers[0] != "":
		s.wrong++
		outcome = "WRONG"
	}
	title, _ := reports.TitleOf(r)
	t.Logf("%s|%s|%s|%s|%s|%s|%s", mode, outcome, m.Name, m.Layer, cause.Place.Layers, title, cause.Text)
}

func (s causeScore) String() string {
	share := func(n int) string { return fmt.Sprintf("%d (%.1f %%)", n, 100*float64(n)/float64(max(s.all, 1))) }
	return fmt.Sprintf("%d | %s | %s | %s | %s", s.all, share(s.right), share(s.first), share(s.wrong), share(s.all-s.right-s.wrong))
}
