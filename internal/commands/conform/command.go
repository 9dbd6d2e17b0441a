package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/commands/conform"
	"github.com/capsize-raft/capsize/internal/commands/conform/conventions"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/deploy/cleanup"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Conform starts the system of a plan and tests its adapter. It calls report with each finding. An error means that the
// system could not be tested.
func Conform(
	ctx context.Context, plan Plan, out io.Writer, report func(conform.Finding),
) (findings []conform.Finding, err error) {
	plan.Nemesis, plan.Schedule = []string{"none"}, ""
	plan.Runs = cmp.Or(plan.Runs, DefaultPlan().Runs)
	resolved, err := resolveToRun(&plan)
	if err != nil {
		return nil, err
	}
	add := func(f conform.Finding) {
		f.Seen = strings.Join(strings.Fields(f.Seen), " ")
		f = mask.Record(f)
		findings = append(findings, f)
		report(f)
	}
	var learner conventions.Learner
	watched := learner.Watch(ctx)
	var earlier []conform.Finding
	err = RunOptions{Out: out}.withDeployment(watched, *resolved, func(r *run, d *deploy.Deployment) (err error) {
		err = r.deploy(watched, d, nemesis.Schedule{Seed: r.plan.Seed})
		if err == nil {
			r.survey(watched, d, &learner)
			earlier, err = r.conform(watched, d, add)
		}
		// The failovers have changed the fields that describe a node. And a cluster that does not seem to serve may only
		// lack a rule for its answers.
		failed, hasFailed := errors.AsType[*launch.NodeError](err)
		isUnserved := errors.Is(err, context.DeadlineExceeded) || hasFailed && failed.Node == ""
		if err == nil && len(r.plan.system.file.Client.Reads) > 0 || isUnserved {
			r.survey(watched, d, &learner)
		}
		if err != nil || slices.ContainsFunc(earlier, func(f conform.Finding) bool { return f.Outcome == conform.Broken }) {
			dir := r.saveLogs(ctx, d, plan.Runs)
			if dir != "" && err != nil {
				err = fmt.Errorf("%w\nthe complete logs are in %s", err, dir)
			} else if dir != "" {
				r.progress.Say("the logs of the nodes are in %s", dir)
			}
		}
		return err
	})
	if err == nil {
		err = resolved.conformInRuns(watched, earlier, add)
	}
	if !resolved.HasSystemFile() {
		return findings, err
	}
	if f := resolved.findingOfConventions(&learner); err == nil && learner.HasAnswers() || f.Lines != "" {
		add(f)
	}
	return findings, err
}

// conformInRuns tests the guarantees that need runs of their own. Only the run of a broken script is kept.
func (p *resolvedPlan) conformInRuns(ctx context.Context, earlier []conform.Finding, add func(conform.Finding)) error {
	dir, err := scratch.New(os.TempDir(), cleanup.TemporaryRunPrefix)
	if err != nil {
		return fmt.Errorf("create a temporary run directory: %w", err)
	}
	defer func() { _ = dir.Remove() }() // checker clean removes what remains
	plan := p.Plan
	plan.Runs = dir.Path
	err = conform.Play(ctx, earlier, func(script string) (conform.Played, error) {
		return playForConform(ctx, plan, script, p.Runs)
	}, add)
	if err != nil || len(p.system.file.Checks) == 0 {
		return err
	}
	return conformChecks(ctx, plan, add)
}

// playForConform runs a script on the system of a plan, whatever else that plan has for other commands.
func playForConform(ctx context.Context, plan Plan, script, usersRuns string) (conform.Played, error) {
	plan.Name = "conform-" + script
	if plan.Workload != plan.DefaultWorkload() {
		plan.Workload = plan.DefaultWorkload()
		plan.Consistency = ""
	}
	plan.TimeLimit = DefaultPlan().TimeLimit
	plan.StopOnViolation = false
	plan.UpgradeTo = ""
	plan.Preload = 0
	plan.ProbeFaults = nil
	faults := &schedule.Schedule{Script: &schedule.Script{Rule: script}}
	run, err := RunOptions{Faults: faults, Installed: true, OmitReports: true}.Run(ctx, plan)
	if unfit, isUnfit := errors.AsType[*UsageError](err); isUnfit {
		return conform.Played{Headline: unfit.Reason}, nil
	}
	if err != nil {
		return conform.Played{}, err
	}
	keep := func() (string, error) { return keepRun(Directory(run.Report.Dir), usersRuns) }
	return conform.Played{History: run.Report.History, Headline: run.Judgement.Headline, Keep: keep}, nil
}

// keepRun copies a temporary run to a directory of runs, and returns the path of its report.
func keepRun(temporary Directory, runs string) (report string, err error) {
	plan, err := rundir.LoadPlan(temporary.Plan())
	if err != nil {
		return "", err
	}
	plan.Runs = runs
	dir, err := rundir.Create(runs, plan.Name, time.Now())
	if err != nil {
		return "", err
	}
	if err := errors.Join(os.CopyFS(string(dir), os.DirFS(string(temporary))), SavePlan(&plan, dir.Plan())); err != nil {
		return "", fmt.Errorf("keep the run of %s: %w", plan.Name, err)
	}
	_, _, err = Redraw(dir)
	return dir.Report(), err
}

// survey shows a learner how the nodes answer the requests of a system file.
func (r *run) survey(ctx context.Context, d *deploy.Deployment, learner *conventions.Learner) {
	if spec := r.plan.system.file; r.plan.HasSystemFile() && d.Phases != nil && len(spec.Client.Program) == 0 {
		learner.Survey(ctx, d.System, d.Cluster, spec.OwnRequests())
	}
}

// findingOfConventions returns the lines that the system file lacks. They are guesses, so they are only a warning.
func (p *resolvedPlan) findingOfConventions(learner *conventions.Learner) conform.Finding {
	finding := conform.Finding{
		Guarantee: "conventions",
		Meaning:   "the file describes a follower's refusal, errors that look like a success, and the fields of a node",
		Outcome:   conform.Kept, Seen: "no answer has suggested a further line for the file",
	}
	switch lines, err := learner.Lines(p.system.file); {
	case err != nil:
		finding.Outcome = conform.Untested
		finding.Seen = err.Error()
	case lines != "":
		finding.Outcome = conform.Warning
		finding.Seen = "the answers suggest lines that the file lacks"
		finding.Lines = lines
	}
	return finding
}

// saveLogs saves the logs of a cluster that did not start or that has broken a guarantee, because a message has only
// their last lines. It returns their directory, or "" if there are none.
func (r *run) saveLogs(ctx context.Context, d *deploy.Deployment, runs string) string {
	if d.Controller == nil {
		return ""
	}
	dir := filepath.Join(runs, "conform")
	isSaved := false
	for _, node := range d.Cluster.Nodes() {
		var log strings.Builder
		d.LogReader(node)(ctx, func(line string) { log.WriteString(mask.Text(line) + "\n") })
		if log.Len() == 0 {
			continue
		}
		path := filepath.Join(dir, node+".log")
		saveErr := errors.Join(rundir.MakeRuns(runs), os.MkdirAll(dir, 0o755), files.WriteFile(path, []byte(log.String())))
		if saveErr != nil {
			r.progress.Say("the log of %s cannot be saved: %v", node, saveErr)
			continue
		}
		isSaved = true
	}
	if !isSaved {
		return ""
	}
	return dir
}

// conform tests the adapter of a system that serves.
func (r *run) conform(
	ctx context.Context, d *deploy.Deployment, report func(conform.Finding),
) ([]conform.Finding, error) {
	status := d.Phases.Env.Statuses.Ask
	defer d.Phases.Env.Statuses.Close()
	described, err := r.plan.describedWorkloads()
	if err != nil {
		return nil, err
	}
	var storage func(context.Context, string) (histories.Storage, error)
	if process := d.Process(d.Cluster.Nodes()[0]); process.Data != "" && r.plan.claimsDurability() {
		storage = func(ctx context.Context, node string) (histories.Storage, error) {
			return nemesis.Storage(ctx, d.Controller, node, process.Name)
		}
	}
	model := r.plan.model()
	if !consistency.Linearizable.Implies(model) || model == consistency.Linearizable { // none, or one of transactions
		model = ""
	}
	return conform.Check(ctx, conform.Target{
		Model:  model,
		System: d.System, Cluster: d.Cluster, Status: status, Linked: d.Controller.Linked,
		Serves: d.Phases.Starter.AllServe, Limit: r.plan.ReadyLimit,
		Workloads: described, Deletes: r.plan.canDelete(), Groups: r.plan.system.groups, Storage: storage, Try: d.Try,
		Described: r.plan.HasSystemFile(), AmbiguousFollowers: d.Phases.Env.Followers.Get().Ambiguous,
		Swapless: r.plan.isSwapless(),
		Log:      func(ctx context.Context, node string, each func(string)) { d.LogReader(node)(ctx, each) },
	}, report)
}
