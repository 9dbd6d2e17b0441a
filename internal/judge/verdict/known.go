package verdict

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/findings/known/shipped"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// maxRechecks bounds how often the checkers of the workload run again without the operations of known findings.
const maxRechecks = 20

// knownFindings takes the known findings out of the results of a run, and counts them.
type knownFindings struct {
	list   known.List
	run    *judged
	counts []known.Count // of each entry
	// keepsDown is true if known exits or outages may have kept the cluster from recovering.
	keepsDown     bool
	hasSystemFile bool
	end           *histories.Event // at which a known cause has ended the test, or nil
}

// knownIn returns the entries that apply to a run.
func knownIn(run *rundir.Run, t *timeline.Timeline, listed known.List) known.List {
	var faults []string
	for _, fault := range t.Faults {
		if fault.HasEffect {
			faults = append(faults, fault.Kind)
		}
	}
	return listed.In(ruleOf(run), faults)
}

// ruleOf returns the rule whose script a run has played; "" if it has none.
func ruleOf(run *rundir.Run) string {
	if run.Schedule.Script == nil {
		return ""
	}
	return run.Schedule.Script.Rule
}

// separateKnown changes results, which begin with those of the workload's checkers, so that only new findings are
// violations.
func separateKnown(ctx context.Context, results []checkers.Result, run *judged, o Options) *knownFindings {
	k := &knownFindings{list: o.Known, run: run, hasSystemFile: o.HasSystemFile}
	if len(k.list) == 0 {
		return k
	}
	if judging.Overall(results) == checkers.Invalid { // otherwise no finding needs the logs
		run.Occurrences = occurrencesOf(k.list, run)
	}
	k.counts = lists.Map(k.list, func(e known.Entry) known.Count { return known.Count{Entry: e} })
	k.countEnd()
	k.countRecognized(results)
	k.recheck(ctx, results[:len(o.Workload)], o.Workload)
	k.excuse(results[len(o.Workload):])
	isOutage := func(f checkers.Finding) bool { return f.IsExcusedBy(checkers.RuleKnownOutage) }
	for _, result := range results {
		k.keepsDown = k.keepsDown || slices.ContainsFunc(result.Findings(), isOutage)
	}
	k.keepsDown = k.keepsDown || known.IsCutOff(k.counts)
	return k
}

// countEnd counts the cause that has ended the test, if one has.
func (k *knownFindings) countEnd() {
	for i := range k.run.History {
		e := &k.run.History[i]
		if e.Process != histories.Observer || e.F != known.EndEvent {
			continue
		}
		entry := slices.IndexFunc(k.list, func(entry known.Entry) bool { return entry.Cause == e.Key })
		if entry >= 0 {
			k.end = e
			k.count(entry, fmt.Sprintf("%s met its cause at %s, which ended the test", e.Node, checkers.Clock(e.Time)))
		}
	}
}

func (k *knownFindings) count(entry int, title string) {
	if entry < 0 {
		return
	}
	k.counts[entry].Count++
	if k.counts[entry].Example == "" {
		k.counts[entry].Example = title
	}
}

// excuse excuses and counts the known findings of results, and returns them for each result.
func (k *knownFindings) excuse(results []checkers.Result) [][]knownFinding {
	found := make([][]knownFinding, len(results))
	for i := range results {
		results[i], found[i] = withoutKnown(results[i], k.run)
		for _, f := range found[i] {
			k.count(slices.Index(k.list, f.entry), f.Title)
		}
	}
	return found
}

// countRecognized counts the known findings whose checkers gave them a kind, so that they were excused at once.
func (k *knownFindings) countRecognized(results []checkers.Result) {
	for _, result := range results {
		for _, f := range result.Findings() {
			example := f.Title
			switch {
			case !f.IsExcusedBy(checkers.RuleKnown), f.Line != nil && !f.Line.Known: // The line only repeats an exit.
				continue
			case f.Exit != nil:
				example = fmt.Sprintf("%s exited at %s", f.Exit.Node, checkers.Clock(f.Seen))
			case f.Line != nil:
				example = fmt.Sprintf("line %d of the log of %s", f.Line.Number, f.Line.Node)
			}
			k.count(k.list.Find(f.Kind, f.KnownText()), example)
		}
	}
}

// recheck runs the checkers of the workload again, without the operations of their known findings, until they find no
// more of them. A checker may stop at the first violation of a key, so a known one could otherwise hide another.
func (k *knownFindings) recheck(ctx context.Context, results []checkers.Result, all []checkers.Checker) {
	relaxed := *k.run.Run
	relaxed.History = slices.Clone(k.run.History)
	earlier := make([][]checkers.Finding, len(results)) // the known findings that the last check no longer sees
	found := k.excuse(results)
	for range maxRechecks {
		isSafety := func(f knownFinding) bool { return f.entry.Kind != known.Outage }
		changed := relax(relaxed.History, lists.Filter(slices.Concat(found...), isSafety))
		if !changed {
			break
		}
		for i := range found {
			earlier[i] = append(earlier[i], lists.Map(found[i], func(f knownFinding) checkers.Finding { return f.Finding })...)
		}
		copy(results, judging.JudgeAll(ctx, &relaxed, all))
		found = k.excuse(results)
	}
	for i, result := range results {
		results[i] = result.WithFindings(slices.Concat(result.Findings(), earlier[i])...)
	}
}

// describe adds the known findings to a concluded judgement.
func (k *knownFindings) describe(j *rundir.Judgement) {
	j.Known = k.counts
	if len(k.counts) > 0 && !k.hasSystemFile {
		j.Hint = k.hintForPlan(j)
	}
	occurred := known.Occurred(k.counts)
	var notes []string
	total := 0
	for _, c := range occurred {
		total += c.Count
		note := fmt.Sprintf("%s of %s, such as: %s; %s", words.Plural(c.Count, "known finding"), c.Title(), c.Example,
			c.Note)
		notes = append(notes, strings.TrimSuffix(note, "; "))
	}
	for _, c := range k.counts {
		if c.Count == 0 && !shipped.Has(c.Entry) {
			notes = append(notes, "the known finding "+c.Title()+" did not occur")
		}
	}
	j.Notes = append(notes, j.Notes...)
	switch {
	case total == 0 || j.Status != rundir.StatusValid:
	case k.end != nil:
		j.Headline = fmt.Sprintf("No new violation until %s, when the known bug %s ended the test on %s.",
			checkers.Clock(k.end.Time), k.end.Key, k.end.Node)
	default:
		kinds := lists.Map(occurred, func(c known.Count) string { return c.Kind })
		slices.Sort(kinds)
		j.Headline = fmt.Sprintf("No new violation, but %s (%s).", words.Plural(total, "known finding"),
			strings.Join(slices.Compact(kinds), ", "))
	}
}

// hintForPlan says what to add to the key known of a plan, so that the finding of an invalid run is known too.
func (k *knownFindings) hintForPlan(j *rundir.Judgement) string {
	result := evidence.Deciding(j.Verdict, j.Results)
	if j.Status != rundir.StatusInvalid || result == nil {
		return ""
	}
	return entriesFor(j, k.run, nil).Proposal(acceptancePurpose+", add to the list known in "+
		"capsize.yaml, or to a file for --known:", k.list)
}
