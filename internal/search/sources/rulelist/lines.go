package rulelist

import (
	"cmp"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/aside"
	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/internal/run/pairs"
	"github.com/capsize-raft/capsize/internal/script/checklist"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
)

// withUnjudgedPairs returns the line of a rule, or a line that says "not applicable" if the rule has held only because
// its run has set an observation aside instead of judging it.
func withUnjudgedPairs(line checklist.Line, o *trial.Outcome) checklist.Line {
	if line.Result != checklist.Held {
		return line
	}
	// This source has made the test from a rule, so the lookup cannot fail.
	rule, _ := rules.Named(o.Rule())
	for _, seen := range pairs.SetAsideIn(o.Run.History, o.Facts.Controls) {
		isStaleRead := seen.Excuse == pairs.StaleRead.Name()
		switch {
		case seen.Question == aside.SameRun:
			// No rule depends on a field of the state machines that no read shows.
		case isStaleRead && !rule.Reads:
			// A stale read matters only to the rules about reads.
		case isStaleRead, seen.QualifiesVerdict():
			return checklist.Line{Result: checklist.NotApplicable, Why: aside.Prefix + seen.String()}
		}
	}
	return line
}

// learnFrom adds to the result what a script has found out about the system. Only scripts write keys that can be found
// in the files, so the first one that finds them completes the calibration.
func (s *Source) learnFrom(o *trial.Outcome, reach rules.Reach) {
	if reach.Serial != "" {
		s.note("%s", reach.Serial)
	}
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
func ObserveSituation(line *reports.Rule, reach rules.Reach) {
	line.Evidence = lists.Map(reach.Evidence, reports.Lines)
	switch {
	case reach.Forbidden:
		// Why describes the forbidden behaviour here, so it does not mean that the situation was absent.
		line.Observed = reports.SituationUnobserved
	case reach.Why != "":
		line.Observed = reports.SituationAbsent
	case reach.Unobserved != "":
		line.Observed = reports.SituationUnobserved
	default:
		line.Observed = reports.SituationConfirmed
	}
}

// resultOf returns what the run of a script says about its rule.
func (s *Source) resultOf(o *trial.Outcome, reach rules.Reach) (result reports.RuleResult, why string) {
	violation := o.CountedViolation()
	switch {
	case o.IsSuspect(violation):
		return reports.RuleNotReached, "the machine was overloaded: " + o.Title()
	case violation != nil:
		// The search corrects this at its end if the test is the first with its bug.
		return reports.RuleNotReached, "its run failed like an earlier test: " + o.Title()
	case o.HasKnown():
		return reports.RuleNotReached, "a known finding occurred"
	case o.Stuck:
		return reports.RuleNotReached, trial.ErrStuck.Error()
	case o.Interrupted && !o.Decided():
		return reports.RuleNotReached, "the search ended first"
	case o.NodeDidNotStart() && o.Plan.Nodes != subject.CalibrationNodes:
		return reports.RuleNotReached, trial.ClustersOf(o.Plan.Nodes) + " do not start" +
			s.ifSystemFile("; `cluster-sizes` lists those that do")
	case len(o.Judgement.Failures) > 0:
		return reports.RuleNotReached, o.Title()
	}
	undecided := ""
	if !o.Decided() {
		undecided = cmp.Or(o.Judgement.Headline, "its run is undecided")
	}
	line := withUnjudgedPairs(checklist.LineOf(reach, undecided, o.LowersSnapshots()), o)
	switch {
	case reach.NoSnapshot && o.LowersSnapshots():
		thresholds := lists.Filter(o.Plan.Settings, trial.SnapshotSetting.MatchString)
		line.Why += ", although the test had " + lists.And(thresholds) +
			s.ifSystemFile(`; log a line such as "installed a snapshot" when a node gets one`)
	case reach.NoSnapshot:
		line.Why += s.ifSystemFile("; `vary` has no threshold for snapshots")
	}
	return reports.RuleResult(line.Result), reports.Lines(line.Why)
}

// ifSystemFile returns advice about a key of the system file, or "" if the user has no such file.
func (s *Source) ifSystemFile(advice string) string {
	if s.subject.Plan.SystemFile == "" {
		return ""
	}
	return advice
}
