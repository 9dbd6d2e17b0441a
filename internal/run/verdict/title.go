package verdict

import (
	"strings"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/aside"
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
	group := causes.InGroup(first.Group, run.Run, results, run.timeline, run.keys)
	f := blaming(first.Symptom, group.Likely(), run.timeline)
	if voters, unsure := run.timeline.VotersAt(first.From); len(voters) == 1 && len(unsure) == 0 && len(run.Nodes) > 1 &&
		first.Class == checkers.ClassLiveness && f.Place == "" {
		f.Place = " while " + voters[0] + " is the only voter"
	}
	if first.Group != "" {
		f.Place = " in group " + histories.GroupName(first.Group) + f.Place
	}
	when := ""
	if result.Beyond != "" {
		when = " after a fault beyond Raft's assumptions"
	}
	for _, title = range []string{f.Name + f.Place + when, f.Name + f.Place, f.Name} {
		if utf8.RuneCountInString(title) <= words.MaxTitle {
			break
		}
	}
	return words.SafeLine(title, words.MaxTitle), f.RunKind
}

func undecidedTitle(result *checkers.Result) string {
	switch result.Checker {
	case new(checkers.Faults).Name(), new(checkers.Coverage).Name():
		return "The faults did not take effect as planned"
	case new(checkers.Stats).Name():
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
	if r.Checker == new(checkers.Exits).Name() {
		r.Summary, _, _ = strings.Cut(r.Summary, "\n")
	}
	return words.OneLine(r.Summary)
}
