package verdict

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/causes"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// SetTitle gives a concluded judgement its title and its kind.
func SetTitle(j *rundir.Judgement, run *checkers.Run) { setTitle(j, withTimeline(run, nil)) }

func setTitle(j *rundir.Judgement, run *judged) {
	if j.Status != rundir.StatusFailed {
		j.Title, j.Kind = titleOf(j.Verdict, j.Results, run)
		return
	}
	problem := j.Failures[0]
	j.Title, j.Kind = "The harness failed, so there is no verdict on the system", "failed-"+string(problem.Kind)
	switch problem.Kind {
	case rundir.NodeFailed:
		j.Title = titleOfNodes(problem)
	case rundir.PreloadFailed:
		j.Title = preloadTitle
	case rundir.HostLost:
		j.Title = "The harness lost a host, so there is no verdict on the system"
	}
}

const preloadTitle = "The preload is incomplete, so the test did not begin"

// titleOfNodes returns the title of a problem of the kind [rundir.NodeFailed].
func titleOfNodes(problem rundir.Problem) string {
	if problem.Leaderless {
		return "The nodes answer but elect no leader, so the system could not be tested"
	}
	return "A node did not work, so the system could not be tested"
}

// maxTitle is the number of characters of the longest title.
const maxTitle = 80

// TitleOf names the failure of a run in at most 80 characters, such as "Stale read on n1". The kind, such as
// "stale-read", is the same wherever and whenever the anomaly occurs, so failures can be grouped by it.
// Both are empty unless a checker has made the run invalid or unknown.
// keys may be nil.
func TitleOf(verdict string, results []checkers.Result, run *checkers.Run, keys *follow.Record) (title, kind string) {
	return titleOf(verdict, results, withTimeline(run, keys))
}

func titleOf(verdict string, results []checkers.Result, run *judged) (title, kind string) {
	result := evidence.Deciding(verdict, results)
	switch {
	case result == nil:
		return "", ""
	case result.Verdict != checkers.Invalid:
		return words.SafeLine(undecidedTitle(result), maxTitle), "undecided-" + slug(result.Checker)
	}
	wall := evidence.NewWallClock(run.Started, run.History, results)
	f := failureOf(withLoss(result, run), wall)
	group := wall.GroupOf(result)
	cause := causeOf(results, run, group, wall)
	f = f.blaming(cause, result, run.timeline)
	if group != "" {
		f.place = " in group " + histories.GroupName(group) + f.place
	}
	when := ""
	if result.Beyond != "" {
		when = " after a fault beyond Raft's assumptions"
	}
	for _, title = range []string{f.name + f.place + when, f.name + f.place, f.name} {
		if utf8.RuneCountInString(title) <= maxTitle {
			break
		}
	}
	return words.SafeLine(title, maxTitle), f.kind
}

// causeOf returns the likely cause as a report shows it, so that the title names the same node.
func causeOf(results []checkers.Result, run *judged, group string, wall *evidence.WallClock) causes.Cause {
	r := causes.Run{
		Results: results, History: run.History, Nodes: run.Nodes, Faults: run.Faults, TimeOf: wall.OfViolation,
		Keys: run.keys, Timeline: run.timeline,
	}
	if group != "" {
		r.History, r.Nodes = evidence.HistoryOfGroup(group, r.History, r.Nodes)
		r.Results = evidence.ResultsOfGroup(group, results)
		r.Timeline = nil
	}
	r.Violations = evidence.Violations(r.Results)
	return r.Likely()
}

// withLoss returns a result whose first stale read is a lost write, if the rest of the run shows that. The checker says
// so only after a wait of several seconds, which most runs do not have.
func withLoss(result *checkers.Result, run *judged) *checkers.Result {
	e, isOfRegisters := result.Evidence.(*checkers.LinearizabilityEvidence)
	if !isOfRegisters || len(e.Violations) == 0 || e.Violations[0].Anomaly != checkers.StaleRead {
		return result
	}
	v := e.Violations[0]
	write, found := run.timeline.DecisiveWrite(v)
	if !found || !write.IsLost() {
		return result
	}
	v.Anomaly = checkers.LostWrite
	v.Subject = new(slices.IndexFunc(v.Core, func(op histories.Operation) bool { return op.Invoked == write.Op.Invoked }))
	lost := *result
	lost.Evidence = &checkers.LinearizabilityEvidence{Violations: []checkers.Violation{v}}
	return &lost
}

func undecidedTitle(result *checkers.Result) string {
	switch result.Evidence.(type) {
	case *checkers.FaultsEvidence, *checkers.CoverageEvidence:
		return "The faults did not take effect as planned"
	case *checkers.Statistics:
		return "Too few operations succeeded for a verdict"
	}
	for _, n := range needs {
		if n.name == result.Checker && n.title != "" {
			return n.title
		}
	}
	return "The check " + result.Checker + " could not decide"
}

// Headline returns the reason for a verdict in one sentence: the violation, what could not be decided, or what was
// tested.
func Headline(verdict string, results []checkers.Result) string {
	for _, r := range results {
		if r.Beyond != "" && string(r.EffectiveVerdict()) == verdict {
			return "After " + r.Beyond + ", which a correct system may not survive: " + sentenceOf(r)
		}
	}
	for _, r := range results {
		if string(r.Verdict) == verdict && r.Verdict != checkers.Valid {
			return sentenceOf(r)
		}
	}
	switch {
	case verdict == rundir.StatusFailed.String():
		return "The harness failed: this run is no evidence about the system."
	case verdict != string(checkers.Valid):
		return "The run is " + verdict + ", and no checker gives a reason."
	}
	for _, r := range results {
		isOfAnswers := r.Checker == evidence.AnswersEvent && !r.Skipped()
		if checkers.Find[*checkers.LinearizabilityEvidence](r) != nil ||
			checkers.Find[*checkers.FindingsEvidence](r) != nil || isOfAnswers {
			return "No violation found: " + words.OneLine(r.Summary) + "."
		}
	}
	return "No violation found."
}

// sentenceOf returns the summary of a result on one line, without the output of a process that has exited.
func sentenceOf(r checkers.Result) string {
	if _, isExit := r.Evidence.(*checkers.ExitsEvidence); isExit {
		r.Summary, _, _ = strings.Cut(r.Summary, "\n")
	}
	return words.OneLine(r.Summary)
}
