// Package verdict decides what a run has shown. [Checkers] is the one list of checkers, and [Judge] combines their
// results with the problems of the harness. Real runs, both simulators and checker check all use it, so the verdict of
// a saved run is the one that was printed.
//
// The package reads only findings and measurements, and never the evidence of a checker, so a new checker needs nothing
// here but its registration. If it learns of something that may explain a finding, it tells the table of excuses.
//
// # What is set aside
//
// The excuse failing-followers (control) covers followers that answer with errors after healing, as they did at the
// start. Their errors must have the same status, the verdict line says so, and an answer rule for "not the leader"
// turns the excuse off.
//
// Nodes that list different members for some seconds only get a warning, and so does a quorum that stalls in a script
// whose rule promises no progress, because no timeout has passed.
//
// # Adding a checker or a need
//
// A checker is a type in internal/checkers that implements checkers.Checker. List it in [Checkers] or among the
// checkers of a workload, and its kinds of finding in kinds.go. A pattern by which it reads a log or an error must also
// be in crashes.Vocabulary or launch.readersOf, so that a password which is one of its words cannot hide it.
//
// Something that a valid run needs is an item of the list in needs.go, with a function that says what a run lacks.
package verdict

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
)

// judged is a run as the checkers read it, with its timeline.
type judged struct {
	*checkers.Run
	keys     *follow.Record // may be nil
	timeline *timeline.Timeline
}

// withTimeline builds the timeline of a run. keys may be nil.
func withTimeline(run *checkers.Run, keys *follow.Record) *judged {
	return &judged{run, keys, timeline.New(run.History, run.Nodes, run.Faults, keys)}
}

// Judge runs all checkers on a run.
func Judge(ctx context.Context, run *rundir.Run, o Options) *rundir.Judgement {
	facts := &run.Facts
	events := run.History.Events
	o.Workload = slices.Concat(o.Workload, pairs.CheckersOfSuspects(events, facts.Controls))
	listed := o.Known
	evidence := input(run, o)
	timed := withTimeline(evidence, run.Keys)
	o.Known = knownIn(run, timed.timeline, listed)
	evidence.Known = o.Known.Has
	j := &rundir.Judgement{Results: judgeWithDoubts(ctx, timed, Checkers(run, o))}
	familiar := separateKnown(ctx, j.Results, timed, o)
	decideIncomplete(j.Results, o)
	putBypassFirst(j.Results)
	putEarlierCrashFirst(j.Results, evidence)
	nameDelays(j.Results, timed.timeline)
	if !o.HasSystemFile {
		adviseWithoutFile(j.Results, o)
	}
	j.Notes = append(notes(run, j.Results), leaderNotes(&run.Facts, j.Results, o)...)
	losses := describeLosses(checkers.Losses(events), facts.Failures)
	j.Failures = lossesFirst(losses, facts.Failures)
	j.Failures = append(j.Failures, failedOperations(events)...)
	if facts.Ended.IsZero() {
		j.Failures = append(j.Failures, rundir.Problem{
			Kind: rundir.HarnessFailed,
			Text: "the checker was killed during the run: the verdict covers what was recorded until then",
		})
	}
	if alarm := facts.Alarm; alarm != nil && len(losses) == 0 && isRefuted(alarm, j.Results, evidence.Breaches) {
		j.Failures = append(j.Failures, rundir.Problem{
			Kind: rundir.CheckerBug,
			Text: fmt.Sprintf("the live check of %s reported a violation that the check of the complete history does not "+
				"confirm, which is a bug in the checker: %s", alarm.Checker, alarm.Why),
		})
	}
	if (judging.Overall(j.Results) == checkers.Invalid || familiar.keepsDown) && len(losses) == 0 {
		demoteConsequences(j, events)
	}
	allowForMount(j, run, evidence)
	tried := newTrial(ctx, run, timed.timeline, o)
	advice, unusedSelector := unmatched(run, o)
	if familiar.end == nil {
		tried.addMissing(j)
		tried.addOmission(j, unusedSelector)
		tried.nameSlowClients(j)
	} else {
		waiveNeeds(j.Results)
	}
	wrong := tried.mistake(j.Results)
	tried.addMistake(j, wrong, evidence)
	Conclude(j)
	tried.addCaveats(j)
	noteSetAside(j, append(setAsideIn(run), tried.failingFollowers()...))
	setTitle(j, timed)
	if j.Status == rundir.StatusInvalid {
		j.Title = WithSharedEvent(j.Title, facts.Shared)
	}
	familiar.describe(j)
	j.Warnings = warningsOf(j, timed, ruleOf(run))
	j.Advice = append(advice, tried.adviceOnRefusals()...)
	j.Notes = append(j.Notes, j.Advice...)
	if o.HasSystemFile {
		j.Hint = hintFor(j, timed, o, listed)
	}
	switch {
	case j.Status == rundir.StatusUnknown && facts.Refusal != "":
		j.Headline = "The run did not start, because " + facts.Refusal
		j.Title, j.Kind = "Not started: a fault that was asked for cannot happen", "refused"
	case j.Status == rundir.StatusUnknown && facts.Interrupted:
		j.Headline = "Stopped early: " + j.Headline
		j.Title, j.Kind = "Stopped early: the run is too incomplete for a verdict", rundir.KindInterrupted
	case j.Status == rundir.StatusUnknown && j.Mistake != "":
		j.Title = wrong.title
	case j.Status == rundir.StatusFailed && len(losses) > 0:
		j.Headline = "The harness lost " + joinLosses(losses) + ", so there is no verdict on the system"
	}
	return j
}

// Conclude completes a judgement that has its results and failures: it sets the status, the verdict and the headline.
func Conclude(j *rundir.Judgement) {
	j.Notes = append(j.Notes, ModelNotes(j.Results)...)
	j.Failures = append(defects(j.Results), j.Failures...)
	for _, problem := range j.Failures {
		j.Problems = append(j.Problems, problem.Text)
	}
	j.Status = statusOf(judging.Overall(j.Results), len(j.Failures) > 0)
	j.Verdict = j.Status.String()
	j.Incomplete = slices.ContainsFunc(j.Results, func(r checkers.Result) bool { return r.Incomplete })
	noteIncomplete(j)
	if note := UncheckedNote(lists.Filter(j.Results, lacksUserInput)); note != "" && j.Status == rundir.StatusValid {
		j.Notes = append(j.Notes, note)
	}
	switch {
	case j.Status != rundir.StatusFailed:
		j.Headline = Headline(j.Verdict, j.Results)
	case j.Failures[0].Kind == rundir.NodeFailed: // the node may be faulty, or have a wrong configuration
		j.Headline = titleOfNodes(j.Failures[0]) + ": " + j.Failures[0].Text
	case j.Failures[0].Kind == rundir.PreloadFailed:
		j.Headline = preloadTitle + ": " + j.Failures[0].Text
	default:
		j.Headline = "The harness failed, so there is no verdict on the system: " + j.Failures[0].Text
	}
}

// noteIncomplete says which setting has decided the verdict of an incomplete check.
func noteIncomplete(j *rundir.Judgement) {
	isProven := func(r checkers.Result) bool { return !r.Incomplete }
	switch {
	case !j.Incomplete:
	case j.Status == rundir.StatusValid:
		const caveat = "the check is incomplete, so the promised model is not proven; the verdict is valid only because " +
			"require-complete is false"
		j.Notes = append(j.Notes, caveat)
		j.Caveats = append(j.Caveats, caveat)
	case j.Status == rundir.StatusUnknown && judging.Overall(lists.Filter(j.Results, isProven)) == checkers.Valid:
		j.Notes = append(j.Notes, "no violation was found; to accept that without a proof, pass --require-complete=false")
	}
}

// lacksUserInput reports whether a user can do something about a skipped checker. Whether random faults last long
// enough to judge a quorum is chance, and logs are missing only where nodes write none. A note on most runs would teach
// people to skip the others.
func lacksUserInput(r checkers.Result) bool {
	return r.Needs != checkers.NeedLongerFaults && r.Needs != checkers.NeedLogs
}

// statusOf combines the verdict of the checkers with a failure of the harness. A violation counts
// in spite of a failure; every other verdict does not.
func statusOf(verdict checkers.Verdict, harnessFailed bool) rundir.Status {
	switch {
	case verdict == checkers.Invalid:
		return rundir.StatusInvalid
	case harnessFailed:
		return rundir.StatusFailed
	case verdict == checkers.Unknown:
		return rundir.StatusUnknown
	default:
		return rundir.StatusValid
	}
}

// notes returns what a reader must know to interpret the results.
func notes(run *rundir.Run, results []checkers.Result) []string {
	notes := slices.Clone(run.Facts.Notes)
	if run.History.Truncated != "" {
		notes = append(notes, "history.jsonl ends in the middle of a line, which was ignored: "+run.History.Truncated)
	}
	for _, broken := range checkers.MeasurementsOf(results...).Beyond {
		notes = append(notes, "faults of this run that a correct system may not survive: "+broken)
	}
	return notes
}

// ModelNotes names the consistency models that a history has and lacks, if it is not linearizable.
func ModelNotes(results []checkers.Result) (notes []string) {
	for _, result := range results {
		if m := checkers.MeasurementsOf(result); len(m.Violated) > 0 && len(m.Satisfied) > 0 {
			notes = append(notes, fmt.Sprintf("consistency models that the history violates: %s; that it satisfies: %s",
				strings.Join(m.Violated, ", "), strings.Join(m.Satisfied, ", ")))
		}
	}
	return notes
}

// defects returns a problem for each checker that an independent method, such as Porcupine, has contradicted.
func defects(results []checkers.Result) (problems []rundir.Problem) {
	for _, result := range results {
		if result.Defect != "" {
			problems = append(problems, rundir.Problem{Kind: rundir.CheckerBug, Text: fmt.Sprintf(
				"the checker %s has a bug: %s. Please report it to the maintainers of Capsize, with the history",
				result.Checker, strings.TrimSuffix(result.Defect, "."))})
		}
	}
	return problems
}

// UncheckedNote says in one line which checkers were skipped, wholly or in part, and what would enable them. It returns
// "" if every checker had its input.
func UncheckedNote(results []checkers.Result) string {
	parts := Unchecked(results, func(result checkers.Result) string {
		if result.Needed() == "" {
			return ""
		}
		return ", which would need " + result.Needed()
	})
	if len(parts) == 0 {
		return ""
	}
	return checkers.NotChecked + strings.Join(parts, "; ")
}

// Unchecked groups the checkers that were skipped, wholly or in part, by their reasons. Each text that it returns has
// the names of some checkers, followed by the reason that they share.
func Unchecked(results []checkers.Result, reasonOf func(checkers.Result) string) []string {
	var reasons []string
	names := make(map[string][]string)
	for _, result := range lists.Filter(results, func(r checkers.Result) bool { return r.Skipped() || r.Needs != "" }) {
		name := result.Checker
		if !result.Skipped() {
			name = "part of " + name
		}
		reason := reasonOf(result)
		if names[reason] == nil {
			reasons = append(reasons, reason)
		}
		names[reason] = append(names[reason], name)
	}
	return lists.Map(reasons, func(reason string) string { return strings.Join(names[reason], ", ") + reason })
}

// isRefuted reports whether the check of the complete history contradicts an alarm of the live check. It need not
// confirm the alarm if it did not finish, or if a fault that a correct system may not survive began afterwards, because
// it takes that fault into account.
func isRefuted(alarm *checkers.Alarm, results []checkers.Result, broken []checkers.BrokenAssumption) bool {
	mayAgree := func(r checkers.Result) bool {
		return r.Checker == alarm.Checker && (r.Verdict == checkers.Invalid || r.Unfinished)
	}
	isLater := func(b checkers.BrokenAssumption) bool { return b.At >= alarm.At }
	return !slices.ContainsFunc(results, mayAgree) && !slices.ContainsFunc(broken, isLater)
}

// describeLosses replaces the reason of each loss with that of its problem, which also has the state of the host, for
// example that its container is paused.
func describeLosses(losses []checkers.Loss, problems []rundir.Problem) []checkers.Loss {
	for i, loss := range losses {
		for _, problem := range problems {
			if problem.Kind == rundir.HostLost && problem.Node == loss.Node {
				losses[i].Why = problem.Text
			}
		}
	}
	return losses
}

// lossesFirst lists the losses before the other problems, which may be their consequences.
func lossesFirst(losses []checkers.Loss, problems []rundir.Problem) (all []rundir.Problem) {
	for _, loss := range losses {
		all = append(all, rundir.Problem{Kind: rundir.HostLost, Node: loss.Node, Text: "the harness lost " + loss.String()})
	}
	for _, problem := range problems {
		sameNode := func(l checkers.Loss) bool { return l.Node == problem.Node }
		if problem.Kind != rundir.HostLost || !slices.ContainsFunc(losses, sameNode) {
			all = append(all, problem)
		}
	}
	return all
}

func joinLosses(losses []checkers.Loss) string {
	return lists.Join(losses, ", ", checkers.Loss.String)
}

// demoteConsequences turns those problems of an invalid run into notes that a faulty system explains: it can keep the
// harness from starting a node or from healing a fault.
func demoteConsequences(j *rundir.Judgement, history []histories.Event) {
	unhealed := slices.ContainsFunc(history, func(e histories.Event) bool {
		return e.Fault != nil && e.Fault.Phase == histories.Stuck
	})
	j.Failures = slices.DeleteFunc(j.Failures, func(problem rundir.Problem) bool {
		explained := problem.Kind == rundir.NodeFailed || problem.Kind == rundir.PreloadFailed ||
			problem.Kind == rundir.NemesisFailed && unhealed
		if explained {
			j.Notes = append(j.Notes, "the run is incomplete: "+problem.Text)
		}
		return explained
	})
}
