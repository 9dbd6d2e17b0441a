package cli

import (
	"fmt"
	"path/filepath"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// savedRun is a run in virtual time with which its repetition is compared.
type savedRun struct {
	rundir.Outcome
	// judgement and record are nil if only the plan from a report is at hand.
	judgement *harness.Judgement
	record    trial.Record
}

// loadSavedRun returns the run to which a plan belongs, or nil if nothing is known about that run.
func loadSavedRun(plan string) *savedRun {
	if saved, _ := rundir.ProvenanceOf(plan); saved.Outcome != nil {
		return &savedRun{Outcome: *saved.Outcome}
	}
	dir := rundir.Directory(filepath.Dir(plan))
	judgement, judgementErr := rundir.LoadJudgement(dir)
	run, runErr := rundir.Load(dir)
	if plan != dir.Plan() || judgementErr != nil || runErr != nil || !run.Facts.InVirtualTime() {
		return nil
	}
	events := run.History.Events
	outcome := rundir.OutcomeOf(events, judgement, &run.Facts)
	return &savedRun{Outcome: outcome, judgement: judgement, record: trial.RecordOf(events)}
}

// compare says whether a repetition has the same history, and whether it fails in the same way. It also says if another
// release of Go has built its simulator.
func (s *savedRun) compare(judgement *harness.Judgement, events []histories.Event, facts *rundir.Facts) string {
	again := rundir.OutcomeOf(events, judgement, facts)
	comparison := s.compareTo(again, judgement, events)
	if s.Go == "" || again.Go == "" || s.Go == again.Go {
		return comparison
	}
	return fmt.Sprintf("%s\nnote: this simulator was built with %q and the earlier one with %q, which can change the "+
		"history; set GOTOOLCHAIN to the earlier release to repeat the run exactly", comparison, again.Go, s.Go)
}

func (s *savedRun) compareTo(again rundir.Outcome, judgement *harness.Judgement, events []histories.Event) string {
	which := "saved"
	if s.Kind != "" {
		which = "failed"
	}
	history := "its history is the same as that of the " + which + " run"
	if again.History != s.History {
		history = "its history differs from that of the " + which + " run"
		if at := trial.FirstDifference(s.record, trial.RecordOf(events)); s.record != nil && at >= 0 {
			history += fmt.Sprintf(" from event %d on", at)
		}
	}
	switch {
	case again.Kind == "":
		return "This run did not fail, and " + history + "."
	case s.Kind == "":
		return "This run failed although the saved one did not, and " + history + "."
	case s.hasFailedLike(judgement):
		return "This run failed in the same way, and " + history + "."
	}
	before := s.Kind
	if s.judgement != nil {
		before = s.judgement.Title
	}
	return fmt.Sprintf("This run has a different failure, and %s. The failure was: %s", history, mask.Lines(before))
}

func (s *savedRun) hasFailedLike(again *harness.Judgement) bool {
	if s.judgement == nil {
		return again.Kind == s.Kind
	}
	return recurrence.IdentityOf(again.Kind, again.Results).Matches(recurrence.IdentityOf(s.Kind, s.judgement.Results))
}
