package cli

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/commands/regress"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
)

// rerun is a command that may repeat a failed run. After any edit of the system the seed gives another history, which
// can miss the bug, so a repetition that passes is followed by variants.
type rerun struct {
	cmd    *cobra.Command
	plan   harness.Plan
	failed rundir.Directory // empty if the command does not repeat a failure
	// saved is nil unless the command repeats a run in virtual time.
	saved *savedRun
	// isFromReport is true if failed has only the files that a report offers for another machine.
	isFromReport bool
}

// fixKeys are the keys by which a user tries a fix, or stores its results. Any other flag asks for another test.
var fixKeys = slices.Concat(machineKeys, plankey.Names(
	plankey.System, plankey.SystemFile, plankey.SystemVersion, plankey.NodeBinary, plankey.NodeArgs, plankey.NodeEnv,
	plankey.Settings, plankey.Image, plankey.Known, plankey.Runs, plankey.Name))

// virtualVariantsTime limits the variants in virtual time, because somebody waits for them after each edit.
const virtualVariantsTime = time.Minute

// newRerun must be called before the plan runs, because that moves the link runs/latest.
func newRerun(cmd *cobra.Command, plan harness.Plan) rerun {
	r := rerun{cmd: cmd, plan: plan}
	config, err := filepath.EvalSymlinks(cmd.Flag("config").Value.String())
	dir := rundir.Directory(filepath.Dir(config))
	if err == nil && plan.Cluster == plans.Virtual {
		r.saved = loadSavedRun(config)
	}
	if saved, _ := rundir.ProvenanceOf(config); saved.HasFailed {
		r.failed = dir
		r.isFromReport = true
		return r
	}
	if err != nil || config != dir.Plan() {
		return r
	}
	judgement, err := rundir.LoadJudgement(dir)
	if err == nil && judgement.Status == harness.StatusInvalid {
		r.failed = dir
	}
	return r
}

// changedKey returns a key by which a flag or a variable changes the test; "" if there is none.
func (r rerun) changedKey() string {
	for _, key := range plankey.All {
		isRepeated := key == plankey.Schedule && r.hasScheduleOfReport()
		if r.isSet(key) && !isRepeated && !slices.Contains(fixKeys, key.Name) {
			return key.Name
		}
	}
	return ""
}

// isSet reports whether a flag or a variable has set a key.
func (r rerun) isSet(key *plankey.Key) bool {
	return r.cmd.Flags().Changed(key.Name) || os.Getenv(variableOf(key.Name)) != ""
}

// smallestPlan returns the plan whose variants follow the repetition. If the failed test has been shrunk, that is the
// plan of the result, with the keys by which the user tries the fix.
func (r rerun) smallestPlan() (plan harness.Plan, isShrunk bool) {
	facts, err := rundir.LoadFacts(r.failed)
	if err != nil || facts.Shrunk == "" {
		return r.plan, false
	}
	shrunk, err := trial.LoadTest(rundir.Directory(filepath.Join(string(r.failed), facts.Shrunk)))
	if err != nil {
		// The user may have removed that run.
		return r.plan, false
	}
	given := maps.Collect(plankey.Values(&r.plan))
	for key, field := range plankey.Values(&shrunk.Plan) {
		// Shrinking removes the settings that the failure does not need.
		isOfFix := slices.Contains(fixKeys, key.Name) && key != plankey.Settings
		if r.isSet(key) || isOfFix {
			field.Set(given[key])
		}
	}
	return shrunk.Plan, true
}

// hasScheduleOfReport reports whether the plan is from a report, and runs the schedule that came with it.
func (r rerun) hasScheduleOfReport() bool {
	given, givenErr := os.Stat(r.plan.Schedule)
	own, ownErr := os.Stat(r.failed.Schedule())
	return r.isFromReport && givenErr == nil && ownErr == nil && os.SameFile(given, own)
}

// confirm returns the result of the command, given that of the repetition. If a variant fails, it is that variant's.
func (r rerun) confirm(judgement *harness.Judgement, report *reports.Run) (*harness.Judgement, *reports.Run, error) {
	ctx := r.cmd.Context()
	hasFailed := judgement.Status == harness.StatusInvalid || judgement.Status == harness.StatusFailed
	if r.saved != nil && judgement.Status != harness.StatusFailed && ctx.Err() == nil && r.changedKey() == "" {
		facts, err := rundir.LoadFacts(rundir.Directory(report.Dir))
		if err != nil {
			return nil, nil, fmt.Errorf("compare the run with the saved one: %w", err)
		}
		fmt.Fprintln(r.cmd.ErrOrStderr(), r.saved.compare(judgement, report.History, &facts))
	}
	if r.failed == "" || hasFailed || ctx.Err() != nil {
		return judgement, report, nil
	}
	if key := r.changedKey(); key != "" {
		fmt.Fprintf(r.cmd.ErrOrStderr(), "note: no variants of the failed test follow, because you have set %s, so this "+
			"run does not show that the bug is gone\n", key)
		return judgement, report, nil
	}
	varied, isShrunk := r.smallestPlan()
	wanted := regress.VariantsOf(&varied, regress.MaxTime)
	if varied.Cluster == plans.Virtual {
		wanted.Budget = virtualVariantsTime
	}
	if isShrunk {
		fmt.Fprintln(r.cmd.ErrOrStderr(), "The variants are those of the shrunk test, which are faster.")
	}
	if r.plan.Cluster != plans.Virtual {
		fmt.Fprintln(r.cmd.ErrOrStderr(), "This run did not fail, but the timing of real processes differs in every run.")
	}
	fmt.Fprintf(r.cmd.ErrOrStderr(), "The bug may still be there, so up to %d variants with other seeds and times "+
		"follow; --seed %d runs only this test.\n", wanted.Count, r.plan.Seed)
	options := search.Options{
		Plan: varied.WithGiven(plankey.Set{}.With(plankey.All...)), Near: true, Tests: wanted.Count, Budget: wanted.Budget,
	}
	options.Parallel, _ = r.cmd.Flags().GetInt("parallel") // Without the flag it is 0.
	setProgress(r.cmd, &options)
	search, err := search.Run(ctx, harness.Runner{}, options)
	if err != nil {
		return nil, nil, fmt.Errorf("run variants of the test: %w", err)
	}
	if len(search.Failures) > 0 {
		report = reports.RunOf(search.Failures[0].Run)
		judgement, err = rundir.LoadJudgement(rundir.Directory(report.Dir))
		return judgement, report, err
	}
	rundir.LinkLatest(r.plan.Runs, report.Dir)
	var failure recurrence.Failure
	if failed, err := trial.LoadOutcome(r.failed); err == nil { // the files of a report have no verdict
		failure = failed.Failure()
	}
	counted := regress.TallyOf(search, failure)
	verdict := counted.Verdict()
	fmt.Fprintf(r.cmd.ErrOrStderr(), "variants: %s%s\n", verdict.Reason, wanted.Shortfall(search))
	passes, _ := regress.Passes(search, failure) // The verdict has any doubt.
	if assurance := recurrence.Assurance(passes); assurance != "" && verdict.Status == harness.StatusValid {
		fmt.Fprintf(r.cmd.ErrOrStderr(), "so far: %s\n", assurance)
	}
	fmt.Fprintf(r.cmd.ErrOrStderr(), "help: if you have not fixed the bug, see %s\n", reports.Troubleshooting)
	if judgement.Status.Worse(verdict.Status) != judgement.Status {
		overrule(judgement, report, verdict)
	}
	return judgement, report, nil
}

// overrule makes the verdict of the variants the one that is shown. The run directory keeps its own.
func overrule(judgement *harness.Judgement, report *reports.Run, verdict tally.Verdict) {
	judgement.Status = verdict.Status
	judgement.Verdict = verdict.Status.String()
	judgement.Title = "The variants do not show that the bug is gone"
	judgement.Headline = verdict.Reason
	report.Verdict = judgement.Verdict
	report.Title = judgement.Title
	report.Headline = judgement.Headline
}
