package reports

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// conditions returns the link delay and the settings of an invalid run, which its history does not show: those that
// shrinking has found to be needed, and those that nothing has tried to leave out. The rule of a script follows.
func (r *Run) conditions() (fields []Field) {
	if r.Verdict != string(checkers.Invalid) {
		return nil
	}
	var untried []string
	for _, name := range conditionsOf(r.Plan) {
		at := slices.IndexFunc(r.Conditions, func(c rundir.Condition) bool { return c.Name == name })
		switch {
		case at < 0:
			untried = append(untried, name)
		case r.Conditions[at].Needed:
			fields = append(fields, Field{"needs", fmt.Sprintf("%s: without it, this failure did not occur in %s", name,
				plural(r.Conditions[at].Runs, "run"))})
		}
	}
	if len(untried) > 0 {
		fields = append(fields, Field{"with", strings.Join(untried, ", ")})
	}
	return append(fields, r.testedRule()...)
}

// setupProblems returns what the run has shown to be wrong with the system file. A failure may only follow from that,
// so it comes before the evidence.
func (r *Run) setupProblems() (problems []string) {
	if r.Verdict == string(checkers.Valid) {
		return nil
	}
	for _, result := range r.Results {
		faults, isOfFaults := result.Evidence.(*checkers.FaultsEvidence)
		switch {
		case r.isDeciding(result):
		case result.Checker == rundir.NeedSystemFile && result.Verdict == checkers.Unknown:
			problems = append(problems, result.Summary)
		case isOfFaults && faults.Bypassed > 0 && len(faults.Problems) > 0:
			problems = append(problems, faults.Problems[len(faults.Problems)-1])
		}
	}
	if r.Verdict == string(checkers.Invalid) { // a selector that never matched causes no violation, so it is only a note
		return problems
	}
	return append(problems, r.Advice...)
}

// testedRule says which script the run has played, and for which rule of Raft. A script can meet any bug on its way,
// so this does not claim that the rule is violated.
func (r *Run) testedRule() []Field {
	if r.firstFinding(r.deciding()).Seen < 0 { // The script begins with the clients, at the time 0.
		return nil
	}
	for _, result := range r.Results {
		table, isTable := result.Evidence.(*checkers.Table)
		if isTable && result.Checker == "script" && table.Text != "" {
			rule := strings.TrimSuffix(table.Text, ".")
			return []Field{{"script", `the run played the one that tests "` + rule + `"`}}
		}
	}
	return nil
}

// conditionsOf returns the names of the conditions that a plan has.
func conditionsOf(plan []Field) (names []string) {
	for _, field := range plan {
		switch delay, _ := time.ParseDuration(field.Value); {
		case field.Key == "link-delay" && delay > 0:
			names = append(names, rundir.LinkDelayCondition(delay))
		case field.Key == "library-snapshots" && field.Value != "" && field.Value != "0":
			names = append(names, rundir.LibrarySnapshotsCondition)
		case field.Key == "preload":
			names = append(names, rundir.PreloadCondition)
		case field.Key == "settings" && field.Value != "":
			names = append(names, strings.Split(field.Value, ",")...)
		}
	}
	return names
}
