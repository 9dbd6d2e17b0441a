package conform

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

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/commands/conform/conventions"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/judge/ownchecks"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// tester has the state of one call of [Run].
type tester struct {
	plan    harness.Plan
	session *harness.Session
	// file is nil until the system is deployed.
	file    *command.Spec
	learner conventions.Learner

	report   func(Finding)
	findings []Finding
}

// Run starts the system of a plan and tests its adapter. It calls report with each finding. An error means that the
// system could not be tested.
func Run(ctx context.Context, plan harness.Plan, out io.Writer, report func(Finding)) ([]Finding, error) {
	plan.Nemesis = []string{"none"}
	plan.Schedule = ""
	plan.Runs = cmp.Or(plan.Runs, harness.DefaultPlan().Runs)
	harness.KeepSystemFile(&plan)
	t := &tester{plan: plan, session: new(harness.Session), report: report}
	defer t.session.Close()
	ctx = t.learner.Watch(ctx)
	var earlier []Finding
	err := harness.RunOptions{Session: t.session, Out: out}.Deploy(ctx, plan, func(d harness.Deployed) (err error) {
		earlier, err = t.testOnCluster(ctx, d)
		return err
	})
	if err == nil {
		err = t.testInRuns(ctx, earlier)
	}
	if t.file == nil || !plan.HasSystemFile() {
		return t.findings, err
	}
	f := t.findingOfConventions()
	isComplete := err == nil && t.learner.HasAnswers()
	if isComplete || f.Lines != "" {
		t.add(f)
	}
	isBroken := slices.ContainsFunc(t.findings, func(f Finding) bool { return f.Outcome == Broken })
	if next, exists := nextStep(t.file); exists && isComplete && !isBroken {
		t.add(next)
	}
	return t.findings, err
}

func (t *tester) add(f Finding) {
	f.Seen = words.OneLine(f.Seen)
	f = mask.Record(f)
	t.findings = append(t.findings, f)
	t.report(f)
}

// testOnCluster starts a cluster, and tests the guarantees that need single requests.
func (t *tester) testOnCluster(ctx context.Context, d harness.Deployed) (findings []Finding, err error) {
	t.file = d.File
	err = d.StartWithoutFaults(ctx)
	if err == nil {
		t.survey(ctx, d)
		findings, err = t.check(ctx, d)
	}
	// The failovers have changed the fields that describe a node. And a cluster that does not seem to serve may only lack
	// a rule for its answers.
	failed, hasFailed := errors.AsType[*launch.NodeError](err)
	hasNoNodeServed := hasFailed && failed.Node == ""
	hasComparedReads := err == nil && len(t.file.Client.Reads) > 0
	if hasComparedReads || hasNoNodeServed || errors.Is(err, context.DeadlineExceeded) {
		t.survey(ctx, d)
	}
	if err == nil && !slices.ContainsFunc(findings, func(f Finding) bool { return f.Outcome == Broken }) {
		return findings, nil
	}
	dir := saveLogs(ctx, d, t.plan.Runs)
	if dir != "" && err != nil {
		err = fmt.Errorf("%w\nthe complete logs are in %s", err, dir)
	} else if dir != "" {
		d.Say("the logs of the nodes are in %s", dir)
	}
	return findings, err
}

// testInRuns tests the guarantees that need runs of their own. Only the run of a broken script is kept.
func (t *tester) testInRuns(ctx context.Context, earlier []Finding) error {
	dir, err := scratch.New(os.TempDir(), deploy.TemporaryRunPrefix)
	if err != nil {
		return fmt.Errorf("create a temporary run directory: %w", err)
	}
	defer func() { _ = dir.Remove() }() // checker clean removes what remains
	plan := t.plan
	plan.Runs = dir.Path
	err = playScripts(ctx, earlier, func(script string) (played, error) { return t.playScript(ctx, plan, script) }, t.add)
	if err != nil || len(t.file.Checks) == 0 {
		return err
	}
	return t.testChecks(ctx, plan)
}

// testChecks tests the checks of the system file on a short run without faults.
func (t *tester) testChecks(ctx context.Context, plan harness.Plan) error {
	plan.TimeLimit = 2 * time.Second
	run, err := harness.RunOptions{Session: t.session, Installed: true, OmitReports: true}.Run(ctx, plan)
	if err != nil {
		return err
	}
	for _, result := range run.Judgement.Results {
		if !strings.HasPrefix(result.Checker, ownchecks.Prefix) {
			continue
		}
		finding := Finding{
			Guarantee: result.Checker, Meaning: "the check completes, and finds nothing in a short run without faults",
			Outcome: Kept, Seen: result.Summary,
		}
		if result.Verdict != checkers.Valid {
			finding.Outcome = Broken
		}
		t.add(finding)
	}
	return ctx.Err()
}

// playScript runs a script on the system of a plan, whatever else that plan has for other commands.
func (t *tester) playScript(ctx context.Context, plan harness.Plan, script string) (played, error) {
	plan.Name = "conform-" + script
	if plan.Workload != plan.DefaultWorkload() {
		plan.Workload = plan.DefaultWorkload()
		plan.Consistency = ""
	}
	plan.TimeLimit = harness.DefaultPlan().TimeLimit
	plan.StopOnViolation = false
	plan.UpgradeTo = ""
	plan.Preload = 0
	plan.ProbeFaults = nil
	faults := &schedule.Schedule{Script: &schedule.Script{Rule: script}}
	options := harness.RunOptions{Session: t.session, Faults: faults, Installed: true, OmitReports: true}
	run, err := options.Run(ctx, plan)
	if unfit, isUnfit := errors.AsType[*harness.UsageError](err); isUnfit {
		return played{Headline: unfit.Reason}, nil
	}
	if err != nil {
		return played{}, err
	}
	keep := func() (string, error) { return keepRun(rundir.Directory(run.Report.Dir), t.plan.Runs) }
	return played{History: run.Report.History, Headline: run.Judgement.Headline, Keep: keep}, nil
}

// keepRun copies a temporary run to a directory of runs, and returns the path of its report.
func keepRun(temporary rundir.Directory, runs string) (report string, err error) {
	plan, err := rundir.LoadPlan(temporary.Plan())
	if err != nil {
		return "", err
	}
	plan.Runs = runs
	dir, err := rundir.Create(runs, plan.Name, time.Now())
	if err != nil {
		return "", err
	}
	err = errors.Join(os.CopyFS(string(dir), os.DirFS(string(temporary))), harness.SavePlan(&plan, dir.Plan()))
	if err != nil {
		return "", fmt.Errorf("keep the run of %s: %w", plan.Name, err)
	}
	_, _, err = harness.Redraw(dir)
	return dir.Report(), err
}

// survey shows the learner how the nodes answer the requests of a system file.
func (t *tester) survey(ctx context.Context, d harness.Deployed) {
	if t.plan.HasSystemFile() && d.Phases != nil && len(t.file.Client.Program) == 0 {
		t.learner.Survey(ctx, d.System, d.Cluster, t.file.OwnRequests())
	}
}

// findingOfConventions returns the lines that the system file lacks. They are guesses, so they are only a warning.
func (t *tester) findingOfConventions() Finding {
	finding := Finding{
		Guarantee: "conventions",
		Meaning:   "the file describes a follower's refusal, errors that look like a success, and the fields of a node",
		Outcome:   Kept, Seen: "no answer has suggested a further line for the file",
	}
	switch lines, err := t.learner.Lines(t.file); {
	case err != nil:
		finding.Outcome = Untested
		finding.Seen = err.Error()
	case lines != "":
		finding.Outcome = Warning
		finding.Seen = "the answers suggest lines that the file lacks"
		finding.Lines = lines
	}
	return finding
}

// saveLogs saves the logs of a cluster that did not start or that has broken a guarantee, because a message has only
// their last lines. It returns their directory, or "" if there are none.
func saveLogs(ctx context.Context, d harness.Deployed, runs string) string {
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
			d.Say("the log of %s cannot be saved: %v", node, saveErr)
			continue
		}
		isSaved = true
	}
	if !isSaved {
		return ""
	}
	return dir
}

// check tests the adapter of a system that serves.
func (t *tester) check(ctx context.Context, d harness.Deployed) ([]Finding, error) {
	env := d.Phases.Env
	defer env.Statuses.Close()
	tested := target{
		Claims: d.Claims, System: d.System, Cluster: d.Cluster, Status: env.Statuses.Ask, Linked: d.Controller.Linked,
		Serves: d.Phases.Starter.AllServe, Limit: env.ReadyLimit, Try: d.Try, Described: t.plan.HasSystemFile(),
		AmbiguousFollowers: env.Followers.Get().Ambiguous,
		Log:                func(ctx context.Context, node string, each func(string)) { d.LogReader(node)(ctx, each) },
	}
	isWeaker := consistency.Linearizable.Implies(d.Model) && d.Model != consistency.Linearizable
	if !isWeaker { // The system states no model, or one of transactions.
		tested.Model = ""
	}
	if process := d.Process(d.Cluster.Nodes()[0]); process.Data != "" && d.IsDurable {
		tested.Storage = func(ctx context.Context, node string) (histories.Storage, error) {
			return nemesis.Storage(ctx, d.Controller, node, process.Name)
		}
	}
	return checkTarget(ctx, tested, t.add)
}
