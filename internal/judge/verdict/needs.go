package verdict

import (
	"context"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/coverage"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/checkers/statistics"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// need is evidence without which a run is not valid, although no checker has found a violation.
type need struct {
	name   string
	demand string // It describes the need in docs/checkers.md.
	// checker is the name of the checker that is unknown without the evidence, if there is one.
	checker string
	// lack says what a run lacks; "" if nothing. It may be nil if the checker decides alone.
	lack  func(*trial) string
	title string // of a run for which lack returns a text
}

// needs is the list of what a valid run needs.
var needs = []need{
	{
		name: rundir.NeedFormed,
		demand: "Before the first fault, every node answered. If the system lists its members, every node was also a " +
			"voter. Otherwise the verdict is `harness failed`. As an exception, a minority of the nodes may still be " +
			"learners after `--ready-limit`.",
		lack: (*trial).unformed, title: "The cluster did not form",
	},
	{
		name: rundir.NeedOperations, checker: new(statistics.Stats).Name(),
		demand: "At least `--min-ok` operations succeeded, and some of them were writes.",
	},
	{
		name: rundir.NeedFaults, checker: new(coverage.Faults).Name(),
		demand: "Every planned fault took effect and was healed, and no node answered while it was supposed to be down.",
	},
	{
		name: rundir.NeedAfterFault,
		demand: "A write and a read succeeded after the first fault began. To get that write, a run in real time may " +
			"exceed its time limit by `--recovery-limit`. If the fault began in the last 3 s, a write after healing " +
			"is enough.",
		lack: (*trial).untestedFaults, title: "Too little succeeded after the first fault",
	},
	{
		name: rundir.NeedRecovery, checker: new(service.Liveness).Name(),
		demand: "After healing, each node gave the answers that a healthy node in the same role gives. For example, " +
			"no follower kept returning an error of its own.",
		lack: (*trial).unrecovered, title: "A node answers worse than the others after healing",
	},
	{
		name: rundir.NeedAnswerRules,
		demand: "Without an active fault, every answer with the status 2xx or 404 matched an entry of `answers` in " +
			"the system file. None was malformed. A 404 to a read must match an entry during faults too.",
		lack: (*trial).unmatchedResults, title: "Answers match no rule of the system file",
	},
	{
		name: rundir.NeedErrorRules,
		demand: "Without an active fault, nearly every error matched an entry of `answers`. Ten exceptions are " +
			"allowed, or 1 % of all answers if that is more. An outage of at least 0.1 s counts as one exception, " +
			"however many errors it has. An answer whose body does not end is such an error too.",
		lack: (*trial).unmatchedErrors, title: "Errors match no rule of the system file",
	},
	{
		name: rundir.NeedSystemFile,
		demand: "If the system file declares revisions, traces, compare-and-swaps or lines of the logs, they appeared in " +
			"the run. Each selector has selected something. Only requests that got an answer can show that such a " +
			"feature is missing.",
		lack:  func(t *trial) string { return doubtIn(t.declared) },
		title: "The system file tests less than it says",
	},
}

// Needs describes what a valid run needs.
func Needs() []Description {
	return lists.Map(needs, func(n need) Description { return Description{n.name, n.demand} })
}

// trial is a run as the needs read it.
type trial struct {
	*rundir.Run
	options    Options
	events     []histories.Event
	operations []histories.Operation
	timeline   *timeline.Timeline
	unmatched  unmatchedAnswers
	usage      usage
	declared   rundir.Features
}

func newTrial(ctx context.Context, run *rundir.Run, line *timeline.Timeline, o Options) *trial {
	events := run.History.Events
	t := &trial{
		Run: run, options: o, events: events, operations: histories.Operations(events),
		timeline: line,
	}
	t.usage = usageOf(t.operations)
	t.declared = o.Declared.judge(t.usage, len(run.Traces) > 0)
	maps.Copy(t.declared, t.ownRequests())
	t.addLines(ctx, t.declared)
	if o.HasSystemFile {
		t.unmatched = t.countUnmatched()
	}
	return t
}

// addMissing names the needs that a run does not meet, and adds an unknown result where no checker has one. A violation
// needs none of them, and is often the reason why they are missing.
func (t *trial) addMissing(j *rundir.Judgement) {
	if judging.Overall(j.Results) == checkers.Invalid {
		return
	}
	j.Features = t.features()
	for _, n := range needs {
		isUndecided := func(r checkers.Result) bool { return r.Checker == n.checker && r.Verdict != checkers.Valid }
		if slices.ContainsFunc(j.Results, isUndecided) {
			j.Missing = append(j.Missing, n.name)
			continue
		}
		if n.lack == nil {
			continue
		}
		if lack := n.lack(t); lack != "" {
			j.Missing = append(j.Missing, n.name)
			j.Results = append(j.Results, checkers.Result{Checker: n.name, Verdict: checkers.Unknown, Summary: lack})
		}
	}
}

// checkersOfTheEnd are unknown if a run lacks its last phases.
var checkersOfTheEnd = append(demands.Checkers(),
	"statistics", "faults", "coverage", "script", "liveness", "quorum-serves", "state-agreement", "elements",
	"answers", "pairs", declared.Model, demands.Completeness,
)

// waiveNeeds skips the checks for which a test was too short, because the cause of a known bug has ended it. A search
// is not valid if that happens to most of its tests.
func waiveNeeds(results []checkers.Result) {
	isAfterEnd := func(f checkers.Finding) bool { return f.IsExcusedBy(checkers.RuleKnownEnd) }
	for i, r := range results {
		isUndecided := r.Verdict == checkers.Unknown || slices.ContainsFunc(r.Findings(), isAfterEnd)
		mayBeViolation := r.Verdict == checkers.Invalid || r.HasUndecidedFinding() || r.Defect != ""
		if isUndecided && !mayBeViolation && slices.Contains(checkersOfTheEnd, r.Checker) {
			results[i].Verdict = checkers.Valid
			results[i].Skip = true
			results[i].Summary = checkers.NotChecked + "a known bug has ended the test"
		}
	}
}

// features returns what the run has shown of its system file, so that a search can weigh it against its other tests.
func (t *trial) features() rundir.Features {
	features := maps.Clone(t.declared)
	switch doubt := t.unmatchedResults(); {
	case doubt != "":
		features[rundir.NeedAnswerRules] = rundir.Feature{Doubted: 1, Doubt: doubt}
	case t.options.HasSystemFile && !slices.ContainsFunc(slices.Collect(maps.Keys(t.unmatched.byStatus)), isResult):
		features[rundir.NeedAnswerRules] = rundir.Feature{Worked: 1}
	}
	return features
}

func (t *trial) unformed() string {
	ofNode := func(p rundir.Problem) bool { return p.Kind == rundir.NodeFailed }
	if len(t.operations) == 0 && slices.ContainsFunc(t.Facts.Failures, ofNode) {
		return "the cluster did not form, so no client has started"
	}
	return ""
}

// addCaveats says in which ways a run has tested less than it seems.
func (t *trial) addCaveats(j *rundir.Judgement) {
	if t.Facts.Program != nil {
		j.Caveats = append(j.Caveats, t.Facts.Program.Limits...) // the notes of the run have them already
	}
	for i := range t.events {
		if e := &t.events[i]; e.Process == histories.Observer && e.F == known.LossEvent {
			j.Notes = append(j.Notes, e.Error)
			j.Caveats = append(j.Caveats, e.Error)
		}
	}
	j.Notes = append(j.Notes, t.stalledLeaderNotes()...)
	if learners := histories.InitialLearners(t.events); len(learners) > 0 {
		caveat := "the tests began although not every node had become a voter, so faults may have stopped the quorum " +
			"more often than planned; learners: " + lists.And(learners)
		j.Notes = append(j.Notes, caveat)
		j.Caveats = append(j.Caveats, caveat)
	}
	t.noteUnmatched(j)
	t.noteUncompared(j)
	t.notePairs(j)
	if j.Status == rundir.StatusValid {
		t.noteLateFault(j)
		t.noteStarvedSwaps(j)
	}
}
