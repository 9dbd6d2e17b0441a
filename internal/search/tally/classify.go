package tally

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// Test is what a judged run means for its search.
type Test struct {
	// Outcome says how the test is counted.
	Outcome Outcome
	// Obstacle says why the search cannot be valid, however many other tests pass. If there is no such reason, it is
	// the zero verdict, whose status is valid.
	Obstacle Verdict
	// Caveats say how the test was weaker than it seems.
	Caveats []string
	// SetAside has the observations that the verdict must name although they are no violation.
	SetAside []string
	// Warnings describe what was alarming in the test.
	Warnings []rundir.Warning
	// Features says which parts of the system file have worked, and which are in doubt. They are judged for the whole
	// search.
	Features rundir.Features
}

// Classify returns what a judged run means for its search. A single run is valid only if it meets some needs, such as a
// fault that took effect. waived names the needs that the search checks for all its tests together instead.
func Classify(j *rundir.Judgement, waived ...string) Test {
	test := Test{
		Outcome:  Passed,
		Obstacle: obstacleOf(j),
		Caveats:  j.Caveats,
		SetAside: j.SetAside,
		Warnings: j.Warnings,
		Features: j.Features,
	}
	// The order of the cases matters, because a run can match several of them and must count as the gravest one.
	switch {
	case judging.Overall(j.Results) == checkers.Invalid:
		test.Outcome = Violation
	case HarnessFailed(j):
		test.Outcome = Failed
	case len(j.Failures) > 0 || firstUndecided(j, waived...) != nil:
		test.Outcome = Undecided
	case slices.Contains(j.Missing, rundir.NeedAfterFault):
		test.Outcome = Calm
		test.Caveats = append(slices.Clip(test.Caveats), "some tests count as tests without faults, because too little "+
			"succeeded after their first fault")
	}
	return test
}

// HarnessFailed reports whether a run has a problem that the system under test cannot have caused. Failures of a node
// or of the nemesis do not count, because the system can keep a node from starting, or a fault from being healed.
func HarnessFailed(j *rundir.Judgement) bool {
	return slices.ContainsFunc(j.Failures, func(p rundir.Problem) bool {
		return p.Kind != rundir.NodeFailed && p.Kind != rundir.NemesisFailed
	})
}

// firstUndecided returns the first result that leaves a test undecided, or nil. waived is as for [Classify], but a
// result that casts doubt on the whole search is never waived. Too few successful operations after a fault do not leave
// a test undecided either, because its faults may have left the clients no quorum. [Classify] counts it as [Calm].
func firstUndecided(j *rundir.Judgement, waived ...string) *checkers.Result {
	for i, result := range j.Results {
		isWaived := slices.Contains(waived, result.Checker) && doubtOf(result) == ""
		if result.Verdict != checkers.Valid && !isWaived && result.Checker != rundir.NeedAfterFault {
			return &j.Results[i]
		}
	}
	return nil
}

// obstacleOf returns why a run keeps its whole search from being valid. It returns the zero verdict if it does not.
func obstacleOf(j *rundir.Judgement) Verdict {
	for _, problem := range j.Failures {
		if problem.Kind == rundir.CheckerBug {
			return Verdict{rundir.StatusFailed, "A checker has a bug, which may have hidden a violation"}
		}
	}
	if j.Mistake != "" {
		return Verdict{rundir.StatusUnknown, words.Capitalized(j.Mistake)}
	}
	for _, result := range j.Results {
		if result.Checker == aside.Name && j.Kind == rundir.KindInterrupted {
			// The end of the search has kept a control from settling the guess.
			continue
		}
		if doubt := doubtOf(result); doubt != "" {
			return Verdict{rundir.StatusUnknown, doubt}
		}
	}
	return Verdict{}
}

// doubtOf returns why a result keeps its search from being valid, however many other tests pass: it may be a violation,
// or it shows that the faults of the passed tests have missed the system. It returns "" for any other result.
func doubtOf(result checkers.Result) string {
	faults := checkers.MeasurementsOf(result).Faults
	switch {
	case result.Verdict == checkers.Valid:
		return ""
	case result.Checker == aside.Name:
		return "A test may have a violation: " + result.Summary
	case mayBeViolation(result):
		return describeUnproven(result)
	case faults.Escaped > 0:
		return "A node has answered while it was supposed to be down or paused, so these faults miss its server: start " +
			"the server directly instead of through a service manager or a container engine"
	case faults.Bypassed > 0:
		return "Network faults have no effect, because no node connects to another over the link between them: configure " +
			"the addresses of peers by .Dial (in Go, Cluster.Dial), not by .Listen"
	}
	return ""
}

// routineExcuses are the excuses that a search of a correct system meets by design, so they cast no doubt on it.
var routineExcuses = []string{
	// A search overloads its machine, and tries clusters that cannot start or heal in time.
	checkers.RuleOverload, "not-ready", "wrong-setup", "unhealed-fault",
	// It continues after known findings, and flips bits that checksums must reject.
	checkers.RuleKnownOutage, "stopped-node", "detected-damage",
	// A lost host and the exit of a witness are counted by themselves.
	"lost-host", grounds.DisturbedWitness,
	// The harness could not make the demand in full, so it has seen no violation.
	"keyless-group", "unasked-node",
}

// describeUnproven returns the reason of a verdict for a result that may be a violation. It quotes a finding if the
// excuse of that finding tells the user how to decide it.
func describeUnproven(result checkers.Result) string {
	advising := []string{
		grounds.UncheckedIndexes, grounds.UnknownVoters, grounds.UnknownQuorum, grounds.UnprovenObservation,
	}
	for _, f := range result.Findings() {
		if slices.ContainsFunc(advising, f.IsExcusedBy) {
			text := strings.TrimSuffix(words.OneLine(f.Text), ".")
			return "A test may have a violation: " + text + "; but " + f.Excuse.Reason
		}
	}
	return "A test has a violation of " + result.Checker + " that a fault or the machine may explain"
}

// mayBeViolation reports whether a result has a finding that is neither proven nor explained.
func mayBeViolation(result checkers.Result) bool {
	unproven := lists.Filter(result.Findings(), func(f checkers.Finding) bool {
		return f.Excuse != nil && f.Excuse.Verdict == checkers.Unknown
	})
	if len(unproven) == 0 {
		// No excuse leaves a finding open, but the result may be undecided for another reason, such as a fault that is
		// beyond the model of Raft.
		return result.HasUndecidedFinding()
	}
	isUnusual := func(f checkers.Finding) bool { return !slices.Contains(routineExcuses, f.Excuse.Rule) }
	return slices.ContainsFunc(unproven, isUnusual)
}
