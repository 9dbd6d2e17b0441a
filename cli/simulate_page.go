package cli

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/reports"
)

// savedFinding is a seed that is not valid, with what a person needs to look at it.
type savedFinding struct {
	harness.Finding
	command string       // that repeats it
	run     *reports.Run // nil if it has no run directory
}

func (f savedFinding) report() string {
	if f.run == nil {
		return ""
	}
	return harness.Directory(f.run.Dir).Report()
}

const onlyLowestSeed = "only the lowest invalid seed is shown, although later ones ran at the same time and failed " +
	"too; --collect shows all"

// searchOf returns a sweep in the form that all searches have, so that it gets the same page.
func searchOf(
	s *harness.Sweep, r *harness.SweepResult, findings []savedFinding, began time.Time, spent time.Duration,
) *results.Exploration {
	status := r.Status()
	e := &results.Exploration{
		Verdict: status.String(), Status: int(status), Headline: mask.Lines(r.Headline()),
		Name: cmp.Or(s.Plan.Name, "simulate-"+s.Plan.System), System: s.Plan.System, Seed: s.Plan.Seed, Virtual: r.Virtual,
		Decided: int(r.Judged[harness.StatusValid] + r.Judged[harness.StatusInvalid]),
		Failed:  int(r.Judged[harness.StatusFailed]),
		Started: began, Spent: spent, Notes: slices.Concat(r.Lost, r.Notes),
	}
	e.Decided -= int(min(r.Replaced, r.Judged[harness.StatusValid]))
	for _, seeds := range r.Judged {
		e.Tests += int(seeds)
	}
	if r.Coverage != nil {
		e.Coverage = *r.Coverage
	}
	if r.Scripts > 0 {
		e.Notes = append(e.Notes, words.Plural(int(r.Scripts), "seed")+" first ran the script of a rule, or random moves")
	}
	if r.Error != "" {
		e.Notes = append(e.Notes, mask.Lines(r.Error))
	}
	for _, f := range findings {
		hasSeed := func(t results.ListedTest) bool { return t.Seed == f.Seed }
		if i := slices.IndexFunc(e.Coverage.Listed, hasSeed); i >= 0 {
			e.Coverage.Listed[i].Report = f.report()
		}
		collect(e, f)
	}
	if listed := countFailed(e.Failures); listed < int(r.Judged[harness.StatusInvalid]) {
		e.Notes = append(e.Notes, onlyLowestSeed)
	}
	if status == harness.StatusValid && e.StillGrows() {
		e.Advice = []string{"more --seeds, because the last ones still reached new states"}
	}
	return e
}

func countFailed(failures []results.Failure) (tests int) {
	for _, f := range failures {
		tests += f.Tests
	}
	return tests
}

// collect adds a seed to the failures or to the undecided tests of its search.
func collect(e *results.Exploration, f savedFinding) {
	headline := mask.Lines(f.Headline)
	if f.Status != harness.StatusInvalid {
		tally.CollectUndecided(e, results.Undecided{
			Reason: cmp.Or(f.Cause, f.Status.String()), Tests: 1, Example: fmt.Sprintf("Seed %d: %s", f.Seed, headline),
			Report: f.report(),
		})
		return
	}
	run := cmp.Or(f.run, new(reports.Run))
	added := tally.CollectFailure(e, results.Failure{
		Kind: cmp.Or(f.Kind, f.Checker), Cause: f.Cause, Checker: f.Checker, Title: f.Title, Headline: headline, Tests: 1,
		Rule: f.Rule, First: f.report(), Report: f.report(), Command: f.command, Run: &run.Run,
	})
	if added != nil {
		added.LookAt = run.Cause().Advice()
	}
}
