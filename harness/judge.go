package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/reports"
)

// Judge runs all checkers on a run directory, and writes verdict.json and the reports. It needs no
// cluster. The verdict depends only on the directory. If the run has a verdict already and this check does not finish,
// Judge writes nothing.
func Judge(ctx context.Context, dir Directory) (*Judgement, *reports.Run, error) {
	return FileOptions{}.JudgeRun(ctx, dir)
}

// Redraw writes the reports of a run directory again, from its verdict.json.
func Redraw(dir Directory) (*Judgement, *reports.Run, error) {
	run, err := loadRun(dir)
	if err != nil {
		return nil, nil, err
	}
	judgement, err := rundir.LoadJudgement(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, fmt.Errorf("%s has no verdict.json: run %s check %s first", dir, self.Command(),
			words.Shell(string(dir)))
	}
	if err != nil {
		return nil, nil, err
	}
	return run.writeReports(masked(dir, judgement))
}

// recorded is a finished run with its plan.
type recorded struct {
	*rundir.Run
	plan    *resolvedPlan
	options verdict.Options
}

// loadRun reads a run directory. It rejects a plan that was edited so that a checker would be silently weakened.
func loadRun(dir Directory) (r *recorded, err error) {
	r = new(recorded)
	if r.Run, err = rundir.Load(dir); err != nil {
		return nil, err
	}
	plan, err := rundir.PlanOf(dir)
	if err != nil {
		return nil, err
	}
	r.plan, err = resolve(plan)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir.Plan(), err)
	}
	if r.options, err = r.plan.judgeOptions(dir, &r.Facts); err != nil {
		return nil, fmt.Errorf("%s: %w", dir.Plan(), err)
	}
	o, facts := &r.options, &r.Facts
	for _, p := range []struct {
		field, text string
		into        **regexp.Regexp
	}{
		{"leaderLine", facts.LeaderLine, &o.LeaderLine}, {"roleLine", facts.RoleLine, &o.RoleLine},
		{"voteLine", facts.VoteLine, &o.VoteLine}, {"applyLine", facts.ApplyLine, &o.ApplyLine},
		{"joinErrors", facts.JoinErrors, &o.JoinErrors},
	} {
		if *p.into, err = compilePattern(p.field, p.text); err != nil {
			return nil, fmt.Errorf("%s: %w", dir.Facts(), err)
		}
	}
	return r, nil
}

// judgeOptions returns what the plan and its system promise. The checkers write their pictures to dir.
func (p *resolvedPlan) judgeOptions(dir Directory, facts *rundir.Facts) (o verdict.Options, err error) {
	if err := validateChecks(&p.Plan); err != nil {
		return o, err
	}
	workload, err := p.makeWorkload()
	if err != nil {
		return o, err
	}
	promises := p.promisesOf(facts)
	limits := limitsOf(&p.Plan, dir)
	o = verdict.Options{
		Workload: workload.Checkers(limits), Registered: p.addedCheckers(dir), AllowIncomplete: limits.AllowIncomplete,
		QuorumServes: promises.QuorumServes(), AppliedTerms: promises.AppliedTerms,
		Documented: p.documentedErrors(), RecoveryLimit: p.RecoveryLimit, MinOK: p.MinOK,
		Traits:   p.declaredTraits(),
		Declared: p.declared(), Known: p.knownFindings(), HasSystemFile: p.HasSystemFile(),
	}
	o.Workload = slices.Concat(o.Workload, p.lockCheckers(), p.availabilityCheckers())
	o.RecoveryLimit += p.startAllowance()
	o.QuorumServes.Elections = p.electionLimits()
	if o.QuorumServes.Bound > 0 {
		o.QuorumServes.Bound += p.startAllowance()
	}
	o.LogPattern, o.LogIgnore, err = logPatterns(&p.Plan)
	return o, err
}

func limitsOf(plan *Plan, dir Directory) checkers.Limits {
	limits := checkers.Limits{Timeout: plan.CheckTimeout, Memory: uint64(plan.CheckMemory), Dir: string(dir)}
	if plan.RequireComplete != nil {
		limits.RequireComplete = *plan.RequireComplete
		limits.AllowIncomplete = !*plan.RequireComplete
	}
	return limits
}

// judge returns the judgement of the run, without its secrets.
func (r *recorded) judge(ctx context.Context) *Judgement {
	j := verdict.Judge(ctx, r.Run, r.options)
	if j.Status == StatusInvalid {
		j.Hint = cmp.Or(strings.TrimSpace(r.plan.causeHint(r.History.Events)+"\n"+j.Hint), r.plan.shippedHint())
	}
	if caveat := r.plan.shippedCaveat(); caveat != "" {
		j.Notes = append(j.Notes, caveat)
		j.Caveats = append(j.Caveats, caveat)
	}
	return masked(r.Dir, j)
}

// writeReports writes the digest and the reports of a judged run.
func (r *recorded) writeReports(j *Judgement) (*Judgement, *reports.Run, error) {
	report := r.report(j)
	return j, report, publish.Run(r.Run, report, r.plan.digest())
}

func (r *recorded) report(j *Judgement) *reports.Run {
	report := publish.Report(r.Run, j)
	report.Name, report.System, report.Seed = r.plan.Name, r.plan.systemName(), r.plan.Seed
	report.Plan = publish.PlanFields(r.plan.Plan)
	r.addInputs(report, j)
	if j.Status == StatusInvalid {
		report.Past = publish.Past(r.Dir, r.plan.Name, r.Facts.Started, LoadDigest)
	}
	return report
}
