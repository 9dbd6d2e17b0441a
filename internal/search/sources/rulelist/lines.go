package rulelist

import (
	"cmp"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
)

// notApplicableIfSetAside returns line unchanged, unless the rule has held only because its run has set an observation
// aside instead of judging it. In that case it returns a line that says "not applicable" and names the observation.
func notApplicableIfSetAside(line rules.Line, o *trial.Outcome) rules.Line {
	if line.Result != rules.Held {
		return line
	}
	// This source has made the test from a rule, so the lookup cannot fail.
	rule, _ := rules.Named(o.Rule())
	for _, seen := range pairs.SetAsideIn(o.Run.History, o.Facts.Controls) {
		isStaleRead := seen.Excuse == pairs.StaleRead.Name()
		// The first two cases are exceptions to the last one, so they must come before it.
		switch {
		case seen.Question == aside.SameRun:
			// No rule depends on a field of the state machines that no read shows.
		case isStaleRead && !rule.Reads:
			// A stale read matters only to the rules about reads.
		case isStaleRead, seen.QualifiesVerdict():
			return rules.Line{Result: rules.NotApplicable, Why: aside.Prefix + seen.String()}
		}
	}
	return line
}

// measureKeysLag records in the calibration whether the first acknowledged operation of a script has left its key in
// the files of a majority, and how late. Only scripts write keys that can be found in the files, so the calibration
// cannot measure this itself. Once a key has been found, later scripts change nothing.
func (s *Source) measureKeysLag(o *trial.Outcome) {
	measured := s.subject.Calibration
	if measured == nil || measured.KeysVisible {
		return
	}
	var pairing histories.Pairing
	for i := range o.Run.History {
		e := &o.Run.History[i]
		if invoke := pairing.Add(e); invoke != nil && e.Type == histories.OK {
			// The history is that of a script, so KeyOf need not say whether the key belongs to one.
			key, _ := follow.KeyOf(histories.Operation{Key: invoke.Key, Input: invoke.Value})
			measured.KeysLag, measured.KeysVisible = o.Run.Keys.Lag(key, e.Time)
			return
		}
	}
}

// ObserveSituation records in a line of the checklist whether the script has reached the situation of its rule, and the
// evidence for that.
func ObserveSituation(line *results.Rule, reach rules.Reach) {
	line.Evidence = lists.Map(reach.Evidence, mask.Lines)
	switch {
	case reach.Forbidden:
		// This case comes first, because reach.Why then describes the forbidden behaviour, not an absent situation.
		line.Observed = results.SituationUnobserved
	case reach.Why != "":
		line.Observed = results.SituationAbsent
	case reach.Unobserved != "":
		line.Observed = results.SituationUnobserved
	default:
		line.Observed = results.SituationConfirmed
	}
}

// resultOf returns what the run of a script says about its rule.
func (s *Source) resultOf(o *trial.Outcome, reach rules.Reach) (result results.RuleResult, why string) {
	violation := o.CountedViolation()
	// A run that has gone wrong says nothing about its rule. Several cases may apply, and the first one gives the
	// reason, so a suspect violation comes before any other, and a node that did not start before any other failure.
	switch {
	case o.IsSuspect(violation):
		return results.RuleNotReached, "the machine was overloaded: " + o.Title()
	case violation != nil:
		// Only the end of the search shows whether this test is the first with its bug. If it is, the search replaces
		// this result and its reason.
		return results.RuleNotReached, "its run failed like an earlier test: " + o.Title()
	case o.HasKnown():
		return results.RuleNotReached, "a known finding occurred"
	case o.Stuck:
		return results.RuleNotReached, trial.ErrStuck.Error()
	case o.Interrupted && !o.Decided():
		return results.RuleNotReached, "the search ended first"
	case o.NodeDidNotStart() && o.Plan.Nodes != subject.CalibrationNodes:
		return results.RuleNotReached, trial.ClustersOf(o.Plan.Nodes) + " do not start" +
			s.ifSystemFile("; `cluster-sizes` lists those that do")
	case len(o.Judgement.Failures) > 0:
		return results.RuleNotReached, o.Title()
	}
	undecided := ""
	if !o.Decided() {
		undecided = cmp.Or(o.Judgement.Headline, "its run is undecided")
	}
	line := notApplicableIfSetAside(rules.LineOf(reach, undecided, o.LowersSnapshots()), o)
	// A missing snapshot needs advice, which depends on whether the test had a setting that makes snapshots frequent.
	switch {
	case reach.NoSnapshot && o.LowersSnapshots():
		thresholds := lists.Filter(o.Plan.Settings, trial.SnapshotSetting.MatchString)
		line.Why += ", although the test had " + lists.And(thresholds) +
			s.ifSystemFile(`; log a line such as "installed a snapshot" when a node gets one`)
	case reach.NoSnapshot:
		line.Why += s.ifSystemFile("; `vary` has no threshold for snapshots")
	}
	return results.RuleResult(line.Result), mask.Lines(line.Why)
}

// ifSystemFile returns advice about a key of the system file, or "" if the user has no such file.
func (s *Source) ifSystemFile(advice string) string {
	if s.subject.Plan.SystemFile == "" {
		return ""
	}
	return advice
}
