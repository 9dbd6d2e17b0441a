package historyfile

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/consensus"
	"github.com/capsize-raft/capsize/internal/checkers/elements"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/operations"
	"github.com/capsize-raft/capsize/internal/checkers/statistics"
	"github.com/capsize-raft/capsize/internal/checkers/traces"
	"github.com/capsize-raft/capsize/internal/checkers/transactions"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/histories/reading"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/workloads/eventual"
)

// decide runs the checkers. It returns a [Refusal] if the verdict turns out to depend on a guess.
func (h *History) decide(ctx context.Context) (*rundir.Judgement, error) {
	j, err := h.judge(ctx)
	if err != nil {
		return nil, err
	}
	if h.report.Disorder != "" {
		if err := h.refuseIfOrderMatters(ctx, j.Status); err != nil {
			return nil, err
		}
	}
	if h.options.Model != nil {
		return h.doubtModel(j), nil
	}
	if why := h.suspectedCut(); why != "" && j.Status == rundir.StatusInvalid {
		if j, err = h.judgeAsTail(ctx, j, why); err != nil {
			return nil, err
		}
	}
	if j.Status != rundir.StatusInvalid {
		return j, nil
	}
	err = h.refuseIfConvergent(ctx)
	if errors.As(err, new(*Refusal)) && h.isInMaelstromsStore() {
		return h.judgeAsConvergent(ctx, err)
	}
	if err != nil {
		return nil, err
	}
	return h.judgeIfReentrant(ctx, j)
}

// refuseIfOrderMatters judges the operations again in the order of their indices or times, and returns a refusal unless
// that agrees with the status of the lines on whether there is a violation.
func (h *History) refuseIfOrderMatters(ctx context.Context, byLines rundir.Status) error {
	refusal := func(consequence string) error {
		return &Refusal{Reason: fmt.Sprintf("%s: %s, and %s: sort the lines, or if their order is right, pass a --mapping "+
			"whose input ignores the fields that contradict it", h.source, h.report.Disorder, consequence)}
	}
	if !h.canReread() {
		return refusal("it cannot be read a second time to compare both orders")
	}
	sorted, err := open(ctx, h.source, h.options, true)
	if errors.As(err, new(*Refusal)) {
		return refusal(fmt.Sprintf("the sorted operations cannot be checked (%v)", err))
	}
	if err != nil {
		return err
	}
	defer sorted.Close()
	j, err := sorted.judge(ctx)
	if err != nil {
		return err
	}
	if (j.Status == rundir.StatusInvalid) != (byLines == rundir.StatusInvalid) {
		return refusal(fmt.Sprintf("the history is %s in the order of its lines but %s if it is sorted", byLines, j.Status))
	}
	return nil
}

// canReread is false for a pipe.
func (h *History) canReread() bool {
	info, err := os.Stat(h.source)
	return err == nil && (info.IsDir() || info.Mode().IsRegular())
}

func (h *History) judge(ctx context.Context) (*rundir.Judgement, error) {
	h.doubts = nil
	run := &checkers.Run{History: h.events, Faults: schedule.FaultEffects()}
	if h.path != "" {
		run.History = h.others
	}
	var failed error
	all := h.applicable()
	for i, c := range all {
		if check := h.fileCheckOf(c); check != nil {
			all[i] = &fromFile{Checker: c, check: check, path: h.path, failed: &failed}
		}
	}
	results := judging.JudgeAll(ctx, run, all)
	if failed != nil {
		return nil, failed
	}
	h.doubtOverlaps(results)
	if h.cut != nil && h.cut.doubt != "" {
		h.doubtBeginning(missingBeginning + h.cut.doubt)
	}
	return h.conclude(results, run), nil
}

// addDoubt records a reason that may explain each finding of one checker.
func (h *History) addDoubt(rule, checker, reason string) {
	h.doubts = append(h.doubts, grounds.Doubt{Rule: rule, Checkers: []string{checker}, Reason: reason})
}

// conclude makes the judgement from the results of the checkers, and from the doubts that have arisen meanwhile.
func (h *History) conclude(results []checkers.Result, run *checkers.Run) *rundir.Judgement {
	run.Doubts = h.doubts
	for i := range results {
		results[i] = excuses.ApplyExcuses(run, results[i])
	}
	j := &rundir.Judgement{Notes: h.describe(), Reading: &h.report, Results: results}
	if !slices.ContainsFunc(h.events, func(e histories.Event) bool { return e.Final }) {
		// Tests of other tools may have no final reads. The other checkers then decide.
		name := new(elements.Checker).Name()
		isUndecided := func(r checkers.Result) bool {
			return r.Checker == name && r.Verdict == checkers.Unknown && !r.HasUndecidedFinding()
		}
		if slices.ContainsFunc(j.Results, isUndecided) {
			j.Results = slices.DeleteFunc(j.Results, isUndecided)
			j.Notes = append(j.Notes, "the history has no final reads, so the checker "+name+" was skipped")
		}
	}
	if h.report.Truncated != "" {
		j.Notes = append(j.Notes, "the file ends in the middle of a line, which was ignored: "+h.report.Truncated)
	}
	if h.report.Disorder != "" {
		j.Notes = append(j.Notes, "the order of the lines was used, although "+h.report.Disorder)
	}
	h.explainAssumed(j)
	verdict.Conclude(j)
	verdict.SetTitle(j, run)
	if title, has := undecidableTitles[j.Kind]; has {
		j.Title = title
	}
	if remark := failureRemark(j.Results); remark != "" {
		j.Headline = strings.TrimSuffix(j.Headline, ".") + "." + remark
	}
	return j
}

// failureRemark returns a further sentence for a headline if at most a tenth of the operations had a result.
func failureRemark(results []checkers.Result) string {
	statistics := checkers.Find[*checkers.Statistics](results...)
	if statistics == nil {
		return ""
	}
	counts := statistics.Operations[""]
	all := counts.OK + counts.Fail + counts.Info
	failed := all - counts.OK - counts.Refused
	if counts.OK == 0 || 10*failed < 9*all { // without any success, the headline is about that
		return ""
	}
	return fmt.Sprintf(" Almost all operations failed or timed out: %d of %d.", failed, all)
}

// withoutOrder are the workloads whose reads return sets.
var withoutOrder = []string{"set", eventual.GSet, eventual.Broadcast}

// applicable returns the checkers that can judge the history.
func (h *History) applicable() []checkers.Checker {
	all := slices.Clone(h.checkers)
	if h.options.Model != nil && h.report.Truncated == "" && h.report.Unread == "" {
		return all
	}
	if names := h.unknownOperations(); len(names) > 0 {
		all = []checkers.Checker{undecidable{
			name: "operations",
			why:  "the workload does not know the operation " + strings.Join(names, ", ") + "; --mapping gives it a meaning",
		}}
	}
	if h.report.Unordered != "" && !slices.Contains(withoutOrder, h.report.Workload) {
		all = []checkers.Checker{undecidable{
			name: "sets",
			why: fmt.Sprintf("%s has a set, but the workload %s needs the order of a list, which a set does not have",
				h.report.Unordered, h.report.Workload),
		}}
	}
	if h.report.Uninvoked && slices.ContainsFunc(all, needsRealTime) {
		all = append(all, undecidable{
			name: "invocations",
			why: "the history has no invocations, so their order in real time cannot be checked; --consistency names a " +
				"model without it, such as serializable or sequential",
		})
	}
	if h.completions.misleads {
		all = nil
	}
	all = h.withStatements(all)
	if h.completions.count > 0 {
		all = slices.Insert(all, 0, checkers.Checker(&h.completions))
	}
	if h.report.Unread != "" {
		all = slices.Insert(all, 0, checkers.Checker(undecidable{name: "mapping", why: h.askForMeanings()}))
	}
	if h.cut != nil && h.cut.late != "" {
		why := missingBeginning + h.cut.late + ", which only a change from that part can explain"
		all = append(all, undecidable{name: "beginning", why: why})
	}
	if h.report.Truncated != "" {
		why := "the last line is incomplete, and may have shown a violation: " + h.report.Truncated +
			"; copy the file again, or remove that line"
		all = append(all, undecidable{name: "end", why: why})
	}
	if slices.ContainsFunc(h.others, reportsTerm) {
		all = append(all, &consensus.Leaders{}, &traces.Invariants{})
	}
	if h.report.Workload != "" {
		var stats checkers.Checker = &statistics.Stats{MinimumOK: 1, Untimed: h.report.Timing != reading.Measured}
		if h.cut != nil {
			stats = withoutPrelude{stats}
		}
		all = append(all, stats)
	}
	// Sessions do not apply to another tool's history, since the versions of other systems count the changes of one key,
	// not of the store.
	return slices.DeleteFunc(all, func(c checkers.Checker) bool {
		_, sessions := c.(*operations.Sessions)
		return h.foreign && (sessions || needsRevisions(c) && !h.content.revised)
	})
}

// needsRealTime reports whether the model of a checker depends on when operations began.
func needsRealTime(c checkers.Checker) bool {
	switch c := c.(type) {
	case *operations.Transactions:
		return c.Model == 0 || c.Model.Implies(transactions.StrongSnapshotIsolation)
	case *linearizability.Checker:
		return c.Promised != consistency.Sequential && c.Promised != consistency.Eventual
	}
	return false
}

// needsRevisions reports whether a checker has nothing to judge without revisions or fencing tokens.
func needsRevisions(c checkers.Checker) bool {
	switch c.(type) {
	case *operations.Sessions, *operations.Revisions:
		return true
	}
	return c.Name() == fencingName
}

// reportsTerm reports whether an event has the current term of a node, which must not decrease.
func reportsTerm(e histories.Event) bool {
	current := func(s histories.GroupStatus) bool { return s.Term > 0 && !s.AppliedTerm }
	return e.Status != nil && current(histories.GroupStatus{Status: *e.Status}) ||
		slices.ContainsFunc(e.Status.EachGroup(), current)
}

// fromFile is a checker that reads a file instead of the history of the run.
type fromFile struct {
	checkers.Checker
	check  fileCheck
	path   string
	failed *error // is set if the file could not be read
}

// Check reads the file.
func (f *fromFile) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	result, err := f.check(ctx, run, f.path)
	if err != nil {
		*f.failed = err
	}
	return result
}

// undecidable stands for a check for which the file lacks something.
type undecidable struct{ name, why string }

// undecidableTitles has a title for each kind of verdict that an [undecidable] causes.
var undecidableTitles = map[string]string{
	"undecided-beginning":   "The beginning of the history is missing",
	"undecided-end":         "The end of the history is missing",
	"undecided-invocations": "The history has no invocations",
	"undecided-mapping":     "The meaning of a result is not known",
	"undecided-operations":  "The meaning of an operation is not known",
	"undecided-results":     "The results of changes were not checked",
	"undecided-sets":        "The history has a set in place of a list",
	"undecided-tokens":      "The lock has neither tokens nor a known lease",
}

// Name says what is lacking.
func (u undecidable) Name() string { return u.name }

// Check is always undecided.
func (u undecidable) Check(context.Context, *checkers.Run) checkers.Result {
	return checkers.Result{Verdict: checkers.Unknown, Summary: u.why}
}

// describe says how the file was read.
func (h *History) describe() []string {
	notes := []string{"checked the terms that nodes reported; the history has no operations of clients"}
	if h.report.Workload != "" {
		notes[0] = fmt.Sprintf("checked as a history of the workload %s; nodes, faults and traces are unknown",
			h.report.Workload)
	}
	notes = append(notes, "format: "+h.report.Format)
	if !h.foreign && h.options.Model == nil {
		h.report.Operations = make(map[string]string)
		for _, op := range h.content.operations {
			h.report.Operations[op.name] = op.name
		}
	}
	hasIgnoredFields := false
	for _, s := range h.report.Sections() {
		var known, ignored []string
		for _, name := range slices.Sorted(maps.Keys(s.Meanings)) {
			switch meaning := s.Meanings[name]; meaning {
			case reading.Ignore:
				ignored = append(ignored, name)
			case name:
				known = append(known, name)
			default:
				known = append(known, name+" → "+meaning)
			}
		}
		text := strings.Join(known, ", ")
		if len(ignored) > 0 {
			hasIgnoredFields = hasIgnoredFields || s.Name != "operations"
			text = strings.TrimPrefix(text+"; ignored: "+strings.Join(ignored, ", "), "; ")
		}
		if text != "" {
			notes = append(notes, s.Name+": "+text)
		}
	}
	if hasIgnoredFields && h.foreign {
		notes = append(notes, "ignored fields were not judged; under output, a --mapping can name one as the token, the "+
			"outcome, or the old or the new value")
	}
	return append(notes, h.report.Notes...)
}
