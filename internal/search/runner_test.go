package search

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// cutShort is a runner whose interrupted tests have a finding that only their history could explain, or none.
type cutShort struct {
	subjecttest.Runner
	t          *testing.T
	hasFinding bool
	runs       int
}

func (r *cutShort) Run(ctx context.Context, test trial.Test) (*trial.Outcome, error) {
	r.runs++
	result := checkers.Result{Checker: "logs", Verdict: checkers.Valid}
	if ctx.Err() != nil && r.hasFinding {
		result.Verdict, result.Beyond = checkers.Unknown, "the missing end of the history"
	}
	o := subjecttest.Ran(r.t, "", result)
	o.Test = test
	return o, nil
}

func (*cutShort) Redraw(rundir.Directory) (*rundir.Judgement, *results.Run, error) {
	return nil, nil, errors.New("there is no run directory")
}

// indifferent is a source that learns nothing from its tests.
type indifferent struct{ sources.Source }

func (indifferent) Observe(*trial.Outcome) (use sources.Use) { return use }

func TestASimulationThatTheBudgetHasCutIsRepeatedIfItHasAFinding(t *testing.T) {
	budget, end := context.WithCancel(t.Context())
	end()
	for hasFinding, want := range map[bool]int{true: 2, false: 1} {
		plan := plans.Default()
		plan.Cluster = plans.Virtual
		s, runner := calibrated(t, plan), &cutShort{t: t, hasFinding: hasFinding}
		s.subject.Runner = runner
		if err := s.runner.runAndRecord(t.Context(), budget, indifferent{}, trial.Test{Plan: plan}); err != nil || runner.runs != want {
			t.Errorf("the test has run %d times, want %d: %v", runner.runs, want, err)
		}
	}
}

// builder is a runner that can build every release but one.
type builder struct {
	subjecttest.Runner
	broken string
	asked  []string
}

func (b *builder) Describe(_ context.Context, plan plans.Plan, _ io.Writer) (d trial.Description, err error) {
	b.asked = append(b.asked, plan.SystemVersion)
	if plan.SystemVersion == b.broken {
		err = errors.New("no such module")
	}
	return d, err
}

func TestNoOtherReleaseStandsInForThatOfTheWorkingCopy(t *testing.T) {
	const own = "v1.5.0"
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module github.com/hashicorp/raft\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range []string{"init", "-c user.name=a -c user.email=a@example.test commit --allow-empty -m a", "tag " + own} {
		if output, err := exec.Command("git", append([]string{"-C", dir}, strings.Fields(args)...)...).CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v: %s", args, err, output)
		}
	}
	for _, broken := range []string{own, "v1.6.0"} {
		plan := plans.Default()
		plan.System = "hashicorp-raft"
		s, b := calibrated(t, plan), &builder{broken: broken}
		s.subject.Runner = b
		s.subject.Described.WorkingCopy = &workcopy.State{Checkout: dir, Directory: dir}
		_, err := s.release.buildRelease(t.Context())
		if !slices.Equal(b.asked, []string{own}) || (err != nil) != (broken == own) || err != nil && !strings.Contains(err.Error(), own) {
			t.Errorf("%s cannot be built, and the search has tried %q: %v", broken, b.asked, err)
		}
	}
}
