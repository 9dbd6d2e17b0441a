package lab

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/script/checklist"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subtests"
	"github.com/capsize-raft/capsize/internal/search/tally"
)

// sum adds up the results of the tests of a lab.
type sum struct {
	lab    *Lab
	result results.Exploration
	count  checklist.Count
	// signatures has the signature of each failure in result.
	signatures []string
	// worst is the gravest verdict of a test.
	worst   tally.Verdict
	results int
}

func newSum(l *Lab) *sum {
	return &sum{lab: l, result: results.Exploration{Name: "lab", System: l.dir, Seed: 1, Started: time.Now()}}
}

func (s *sum) isEmpty() bool { return s.results == 0 }

// add counts a result. If that has a failure of a new kind, it returns the failure.
func (s *sum) add(r subtests.Result) (found *results.Failure) {
	s.results++
	e := &s.result
	e.Tests += r.Tests
	e.Decided += r.Decided
	e.Virtual += r.Virtual
	e.Warnings = lists.Union(e.Warnings, r.Warnings)
	e.Notes = lists.Union(e.Notes, r.Caveats)
	s.heed(r.Verdict)
	report := ""
	if r.Failure != nil {
		at := slices.Index(s.signatures, r.Failure.Signature)
		if at < 0 {
			at = len(s.signatures)
			s.signatures = append(s.signatures, r.Failure.Signature)
			e.Failures = append(e.Failures, s.describe(r))
			found = &e.Failures[at]
			report = found.Report
			s.heed(tally.Verdict{Status: r.Failure.Status, Reason: found.Title})
		}
		e.Failures[at].Tests++
		reference := fmt.Sprintf("see failure %d: %s", at+1, e.Failures[at].Title)
		r.Line.Why = strings.TrimPrefix(r.Line.Why+"; "+reference, "; ")
	}
	if rule, exists := rules.Named(r.Rule); exists {
		s.count.Add(r.Line)
		e.Rules = append(e.Rules, lineOf(rule, r, report))
	}
	return found
}

// heed keeps a verdict if it is graver than the earlier ones, or the first that has a reason.
func (s *sum) heed(v tally.Verdict) {
	isGraver := s.worst.Status.Worse(v.Status) != s.worst.Status
	if isGraver || s.worst.Reason == "" {
		s.worst = v
	}
}

func lineOf(rule rules.Rule, r subtests.Result, report string) results.Rule {
	line := results.Rule{
		Name: rule.Name, Topic: rule.Topic, Section: rule.Section, Statement: rule.Statement, Situation: rule.Situation,
		Result: results.RuleResult(r.Line.Result), Why: r.Line.Why, Evidence: r.Evidence, Report: report,
	}
	if r.Line.Result == checklist.Held {
		line.Observed = results.SituationConfirmed
		if r.Line.Why != "" {
			line.Observed = results.SituationUnobserved
		}
	}
	return line
}

// describe returns the first failure of a kind.
func (s *sum) describe(r subtests.Result) results.Failure {
	f := results.Failure{
		Checker: "go test", Title: r.Failure.Title, Hint: r.Failure.Excerpt, Rule: r.Rule, Repeated: r.Failure.Again,
		After: time.Since(s.result.Started), Report: r.Failure.Output, Command: r.Failure.Repeat,
	}
	if r.Failure.Debug != "" {
		f.Debug = "cd " + words.Shell(s.lab.buildDir) + " && " + r.Failure.Debug
	}
	if r.Failure.Dir != "" {
		s.explain(&f, rundir.Directory(r.Failure.Dir))
	}
	f.First = f.Report
	return f
}

// explain adds what the run directory of a failure says.
func (s *sum) explain(f *results.Failure, dir rundir.Directory) {
	f.Report = dir.Report()
	stacks := filepath.Join(string(dir), subtests.StacksFile)
	text, _ := os.ReadFile(stacks) // Only a run in which a node did not answer has stacks.
	if places := waitingPlaces(string(text), s.lab.dir); places != "" {
		f.Hint = "While the cluster did not serve, your goroutines waited at these lines:\n" + places +
			"All stacks: " + stacks
	}
	run, runErr := rundir.Load(dir)
	judgement, err := rundir.LoadJudgement(dir)
	if runErr != nil || err != nil {
		return // The title and the report still describe the failure.
	}
	report := publish.Report(run, judgement)
	cause := report.Cause()
	f.Run = &report.Run
	f.Kind = judgement.Kind
	f.Checker = cmp.Or(cause.Checker, f.Checker)
	f.Title = cmp.Or(f.Run.Title, f.Title)
	f.Headline = mask.Lines(judgement.Headline)
	f.LookAt = cause.Advice()
	f.LikelyCause = mask.Lines(cause.Text)
}

// progress says how far the tests have come.
func (s *sum) progress() string {
	text := "testing for " + time.Since(s.result.Started).Round(time.Second).String()
	if len(s.result.Rules) > 0 {
		text += fmt.Sprintf(": %d of %d rules are done", len(s.result.Rules), len(rules.All))
	}
	return text
}

func (s *sum) status() rundir.Status { return s.verdict().Status }

func (s *sum) verdict() tally.Verdict {
	failures := s.result.Failures
	hasRules := len(s.result.Rules) > 0
	switch {
	case s.worst.Status == rundir.StatusInvalid && len(failures) == 1:
		return s.worst
	case s.worst.Status == rundir.StatusInvalid:
		return tally.Verdict{Status: s.worst.Status, Reason: fmt.Sprint(len(failures), " distinct failures")}
	case s.worst.Status != rundir.StatusValid:
		return s.worst
	case hasRules && !s.count.IsEnough():
		return tally.Verdict{Status: rundir.StatusUnknown, Reason: "Too few rules were reached"}
	case hasRules:
		return tally.Verdict{Status: rundir.StatusValid, Reason: s.count.String()}
	case s.worst.Reason == "":
		return tally.Verdict{Status: rundir.StatusUnknown, Reason: "No rule was tested: -run selects none"}
	}
	return s.worst
}

// conclude returns the result for people. If the tests are incomplete, a reason says why.
func (s *sum) conclude(incomplete string) *results.Exploration {
	verdict := s.verdict()
	e := &s.result
	if incomplete != "" {
		note := "The test is incomplete, because " + incomplete
		if len(e.Failures) == 0 {
			verdict = tally.Verdict{Status: rundir.StatusUnknown, Reason: note}
		} else {
			e.Notes = append(e.Notes, note)
		}
	}
	e.OnlyRules = len(e.Rules) > 0
	if e.OnlyRules && verdict.Status != rundir.StatusValid {
		e.Notes = append(e.Notes, s.count.String())
	} else if e.OnlyRules {
		search := s.lab.command() + " -run TestCapsizeSearch"
		e.Notes = append(e.Notes, "Random tests can find bugs that the rules miss: "+search)
	}
	e.Verdict = verdict.Status.String()
	e.Status = int(verdict.Status)
	e.Headline = verdict.Reason
	e.Spent = time.Since(e.Started)
	return e
}

// save writes the page of a result beside the runs of its failures.
func save(e *results.Exploration) (err error) {
	e.Dir, err = rundir.NewTimeDirectory(subtests.RunsDirectory(), e.Name, e.Started)
	if err != nil {
		return err
	}
	return publish.SearchPage(e)
}
