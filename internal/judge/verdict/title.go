package verdict

import (
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/coverage"
	"github.com/capsize-raft/capsize/internal/checkers/processes"
	"github.com/capsize-raft/capsize/internal/checkers/statistics"
	"github.com/capsize-raft/capsize/internal/judge/causes"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/record/statement"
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
	if problem.BriefLeaders {
		return "Leaders are elected but do not last, so the system could not be tested"
	}
	if problem.Leaderless {
		return "The nodes answer but elect no leader, so the system could not be tested"
	}
	return "A node did not work, so the system could not be tested"
}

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
		return words.SafeLine(undecidedTitle(result), words.MaxTitle), "undecided-" + words.Slug(result.Checker)
	}
	first := run.refine(evidence.FirstFinding(run.Run, result))
	cause := causes.InGroup(first.Group, run.Run, results, run.timeline, run.keys).Likely()
	f := blaming(first.Symptom, cause, run.timeline)
	found := statement.Finding(first.Seen)
	said := statement.New(found, "", f.Name)
	if first.Group != "" {
		said = said.And(found, " in group "+histories.GroupName(first.Group))
	}
	said = said.And(found, f.Place)
	if first.Class == checkers.ClassLiveness && f.Place == "" {
		voter, lastChange := onlyVoterAt(run.timeline, first.From)
		said = said.And(lastChange, " while "+voter+" is the only voter")
	}
	if result.Beyond != "" {
		said = said.And(found, " after a fault beyond Raft's assumptions")
	}
	return said.Title(), f.RunKind
}

// onlyVoterAt returns the only voter at a time, with the last change of the members that has left it alone. There is no
// record if the cluster has further voters, may have them, or never had any.
func onlyVoterAt(t *timeline.Timeline, at time.Duration) (voter string, lastChange statement.Record) {
	voters, unsure := t.VotersAt(at)
	if len(voters) != 1 || len(unsure) > 0 {
		return "", statement.Record{}
	}
	for _, change := range append(t.MemberChangesIn(0, at), t.RequestedChanges()...) {
		if change.Kind == timeline.MemberChange && change.At <= at && lastChange.Compare(change.Record) <= 0 {
			lastChange = change.Record
		}
	}
	return voters[0], lastChange
}

func undecidedTitle(result *checkers.Result) string {
	if result.Incomplete {
		return "No violation was found, but the check is incomplete"
	}
	if result.Checker == declared.Model && result.Mistake != "" {
		return "The model has an error, or does not match the system"
	}
	switch result.Checker {
	case new(coverage.Faults).Name(), new(coverage.Coverage).Name():
		return "The faults did not take effect as planned"
	case new(statistics.Stats).Name():
		return "Too few operations succeeded for a verdict"
	case aside.Name:
		return "An observation may be a violation, or a habit of the system"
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
		if checkers.MeasurementsOf(r).HasCheckedAnswers || isOfAnswers {
			return "No violation found: " + words.OneLine(r.Summary) + "."
		}
	}
	return "No violation found."
}

// sentenceOf returns the summary of a result on one line, without the output of a process that has exited.
func sentenceOf(r checkers.Result) string {
	if r.Checker == new(processes.Exits).Name() {
		r.Summary, _, _ = strings.Cut(r.Summary, "\n")
	}
	return words.OneLine(r.Summary)
}
