package simulation

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// This file words the result of a search for the log of a test.

// withoutHooks says why a failure may not repeat.
const withoutHooks = "without the hooks for virtual time, the order of goroutines differs each time, so the command " +
	"tries its seed several times"

// completeFailures adds to each failure of a search how it is debugged, or why it may not repeat.
func (r *runner) completeFailures(result *results.Exploration) {
	for i := range result.Failures {
		f := &result.Failures[i]
		if !r.simulators.hooked {
			f.Repeated = withoutHooks
		} else if again, isKnown := r.repetitions.Load(f.Run.Dir); isKnown {
			f.Debug = again.(repetition).debugCommand(r.t.Context())
		}
	}
}

// describeFailure returns what a person must know about a failure.
func describeFailure(f results.Failure) string {
	text := describeRun(rundir.Directory(f.Run.Dir), f.Checker)
	if f.Debug != "" {
		text += "\ndebug: " + f.Debug
	}
	if f.Repeated != "" {
		text += "\nagain: " + f.Repeated
	}
	if f.Shrunk != f.Before {
		text += "\nmade smaller from " + f.Before + " to " + f.Shrunk
	}
	return text
}

// describeRun returns how a run has ended, where its files are and how to repeat it. checker is as for [decisionOf].
func describeRun(dir rundir.Directory, checker string) string {
	o, err := trial.LoadOutcome(dir)
	if err != nil {
		return "the run cannot be read: " + err.Error()
	}
	text := decisionOf(o.Judgement, checker) + explainOutage(o)
	if o.Facts.GoTest.Exit != "" {
		text += "\n" + o.Judgement.Hint
	}
	text += "\nreport: " + dir.Report() + "\nrepeat: " + o.Run.Command
	if output := filepath.Join(string(dir), outputFile); files.Exists(output) {
		text += "\noutput: " + output
	}
	return text
}

// decisionOf returns the verdict of a run with its reason. That is the result of a checker, or else the first one that
// decides the verdict.
func decisionOf(j *rundir.Judgement, checker string) string {
	if j.Status != rundir.StatusInvalid && len(j.Problems) > 0 {
		return j.Headline + "\n" + strings.Join(j.Problems, "\n")
	}
	deciding := evidence.Deciding(j.Verdict, j.Results)
	if violation := tally.ViolationOf(j, []string{checker}); violation != nil {
		deciding = violation
	}
	if deciding == nil {
		return j.Headline
	}
	return fmt.Sprintf("%s: %s: %s", strings.ToUpper(j.Verdict), deciding.Checker, deciding.Summary)
}

// explainOutage returns the roles or the stacks that explain a violation of liveness, after a line break. It returns ""
// for any other run.
func explainOutage(o *trial.Outcome) string {
	if o.Violation([]string{new(service.Liveness).Name(), new(service.QuorumServes).Name()}) == nil {
		return ""
	}
	// The stacks would only show idle nodes.
	if roles := rolesWithoutLeader(o.Run); roles != "" && o.Facts.GoTest.Deadlocked == "" {
		return "\nthe nodes answer but elect no leader: " + roles
	}
	path := filepath.Join(o.Run.Dir, stacksFile)
	stacks, err := os.ReadFile(path)
	if err != nil {
		return ""
	}
	return "\n\n" + excerpt(string(stacks)) + "\n\nall stacks: " + path
}

// rolesWithoutLeader describes the last status of each node, if all have one and none has ever led.
func rolesWithoutLeader(run *results.Run) string {
	last := make(map[string]*histories.Status)
	for _, e := range run.History {
		if e.Status == nil {
			continue
		}
		if e.Status.Role == "leader" {
			return ""
		}
		last[e.Node] = e.Status
	}
	var roles []string
	for _, node := range run.Nodes {
		status := last[node]
		if status == nil || status.Role == "" {
			return ""
		}
		roles = append(roles, node+" is a "+status.Role+histories.InTerm(" in term %d", status.Term))
	}
	return strings.Join(roles, ", ")
}

// describeSeeds says how many of the wanted seeds a search has tried, and how fast.
func describeSeeds(result *results.Exploration, wanted int) string {
	text := fmt.Sprintf("%d of %d seeds, %s of virtual time in %s, %.0f times as fast", result.Tests, wanted,
		result.Virtual.Round(time.Second), result.Spent.Round(time.Second/10),
		result.Virtual.Seconds()/result.Spent.Seconds())
	for _, group := range result.Undecided {
		text += fmt.Sprintf("; %d undecided: %s", group.Tests, group.Reason)
	}
	return text
}

// describeUndecided returns an example of each kind of undecided test, each after a line break.
func describeUndecided(result *results.Exploration) (text string) {
	for _, group := range result.Undecided {
		if group.Report != "" {
			text += "\n" + describeRun(rundir.Directory(filepath.Dir(group.Report)), "")
		}
	}
	return text
}

// logRemarks logs how a search that has passed was weaker than it seems.
func logRemarks(t *testing.T, result *results.Exploration) {
	t.Helper()
	for _, warning := range result.Warnings {
		t.Log("warning: " + warning)
	}
	for _, caveat := range result.Caveats {
		t.Log(caveat)
	}
	example, err := rundir.LoadJudgement(rundir.Directory(result.Latest))
	if err == nil && len(result.Failures) == 0 && !result.OnlyRules {
		if unchecked := verdict.UncheckedNote(example.Results); unchecked != "" {
			t.Log(unchecked)
		}
	}
}
