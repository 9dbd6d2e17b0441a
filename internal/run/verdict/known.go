package verdict

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/known"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// maxRechecks bounds how often the checkers of the workload run again without the operations of known findings.
const maxRechecks = 20

// knownFindings takes the known findings out of the results of a run, and counts them.
type knownFindings struct {
	list   known.List
	run    *checkers.Run
	counts []known.Count // of each entry
	// keepsDown is true if known exits have kept the cluster from recovering.
	keepsDown bool
}

// separateKnown changes results, which begin with those of the workload's checkers, so that only new findings are
// violations.
func separateKnown(ctx context.Context, results []checkers.Result, run *checkers.Run, o Options) *knownFindings {
	k := &knownFindings{list: o.Known, run: run}
	if len(k.list) == 0 {
		return k
	}
	k.counts = lists.Map(k.list, func(e known.Entry) known.Count { return known.Count{Entry: e} })
	k.countProcesses(results)
	k.excuseOutage(results)
	k.recheck(ctx, results[:len(o.Workload)], o.Workload)
	for i, result := range results {
		findings := findingsOf(result, run, k.list)
		k.countAll(findings)
		results[i] = withoutKnown(result, findings)
	}
	return k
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

func (k *knownFindings) countAll(findings []finding) {
	for _, f := range findings {
		k.count(f.entry, f.title)
	}
}

// countProcesses counts the exits and the log lines that their checkers have recognized.
func (k *knownFindings) countProcesses(results []checkers.Result) {
	for _, end := range knownEnds(results) {
		title := fmt.Sprintf("%s exited at %s", end.Node, checkers.Clock(end.Time))
		k.count(k.list.Find(known.Crash, checkers.ExitText(end.Exit)), title)
	}
	if logs := checkers.Find[*checkers.LogsEvidence](results...); logs != nil {
		for _, line := range lists.Filter(logs.Found, func(line checkers.LogLine) bool { return line.Known }) {
			k.count(k.list.Find(line.Finding()), fmt.Sprintf("line %d of the log of %s", line.Number, line.Node))
		}
	}
}

func knownEnds(results []checkers.Result) []checkers.ProcessEnd {
	exits := checkers.Find[*checkers.ExitsEvidence](results...)
	if exits == nil {
		return nil
	}
	return lists.Filter(exits.Ends, func(end checkers.ProcessEnd) bool { return end.Known })
}

// excuseOutage makes the demands for recovery undecided if nodes have not served because they exit with a known finding
// at every start. A node that is silent although it runs beside a quorum remains a violation.
func (k *knownFindings) excuseOutage(results []checkers.Result) {
	liveness := checkers.Find[*checkers.LivenessEvidence](results...)
	if liveness == nil {
		return
	}
	var down []string
	for _, end := range knownEnds(results) {
		servesLater := slices.ContainsFunc(k.run.History, func(e histories.Event) bool {
			return e.Process >= 0 && e.Type == histories.OK && e.Node == end.Node && e.Time > end.Time
		})
		if end.Time >= liveness.HealedAt && !servesLater && !slices.Contains(down, end.Node) {
			down = append(down, end.Node)
		}
	}
	hasQuorum := 2*len(down) < len(k.run.Nodes)
	runs := func(node string) bool { return !slices.Contains(down, node) }
	if len(down) == 0 || hasQuorum && slices.ContainsFunc(liveness.Silent, runs) {
		return
	}
	k.keepsDown = true
	for i := range results {
		r := &results[i]
		_, ofLiveness := r.Evidence.(*checkers.LivenessEvidence)
		_, ofQuorum := r.Evidence.(*checkers.ServingEvidence) // it demands nothing of a node that has exited
		if r.Verdict == checkers.Invalid && r.Timed && !ofQuorum && (ofLiveness || !hasQuorum) {
			r.Verdict = checkers.Unknown
			r.Summary = "a known finding keeps " + lists.And(down) + " from running: " + r.Summary
		}
	}
}

// recheck runs the checkers of the workload again, without the operations of their known findings, until they find no
// more of them. A checker may stop at the first violation of a key, so a known one could otherwise hide another.
func (k *knownFindings) recheck(ctx context.Context, results []checkers.Result, all []checkers.Checker) {
	relaxed := *k.run
	relaxed.History = slices.Clone(k.run.History)
	for range maxRechecks {
		var found []finding
		for _, result := range results {
			found = append(found, lists.Filter(findingsOf(result, k.run, k.list), finding.isKnown)...)
		}
		if len(found) == 0 || !relax(relaxed.History, found, k.list) {
			return
		}
		k.countAll(found)
		copy(results, checkers.JudgeAll(ctx, &relaxed, all))
	}
}

// describe adds the known findings to a concluded judgement.
func (k *knownFindings) describe(j *rundir.Judgement) {
	j.Known = k.counts
	occurred := known.Occurred(k.counts)
	var notes []string
	total := 0
	for _, c := range occurred {
		total += c.Count
		notes = append(notes, strings.TrimSuffix(fmt.Sprintf("%s of %s, such as: %s; %s", plural(c.Count, "known finding"),
			c.Entry, c.Example, c.Note), "; "))
	}
	for _, c := range k.counts {
		if c.Count == 0 {
			notes = append(notes, "the known finding "+c.Entry.String()+" did not occur")
		}
	}
	j.Notes = append(notes, j.Notes...)
	if total > 0 && j.Status == rundir.StatusValid {
		kinds := lists.Map(occurred, func(c known.Count) string { return c.Kind })
		slices.Sort(kinds)
		j.Headline = fmt.Sprintf("No new violation, but %s (%s).", plural(total, "known finding"),
			strings.Join(slices.Compact(kinds), ", "))
	}
}

func plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
