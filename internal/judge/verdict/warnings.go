package verdict

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/checks/machines"
	"github.com/capsize-raft/capsize/internal/script/rules"
)

// warningsOf returns what is alarming in a run without a violation. A known finding may explain any of it.
func warningsOf(j *rundir.Judgement, run *judged, rule string) (warnings []rundir.Warning) {
	if j.Status == rundir.StatusInvalid || j.Status == rundir.StatusFailed || len(known.Occurred(j.Known)) > 0 {
		return nil
	}
	add := func(kind, text string) {
		if rule != "" {
			text += " (in the script " + rule + ")"
		}
		warnings = append(warnings, rundir.Warning{Kind: kind, Text: text})
	}
	if named, isKnown := rules.Named(rule); isKnown {
		if reach := named.ReachIn(run.History); reach.Forbidden {
			add("forbidden", reach.Why)
		}
		if stall, found := evidence.FirstMove(evidence.Attempts(run.History), evidence.ScriptStalled); found {
			add("stall", "a connected quorum did not serve: "+stall.Text)
		}
	}
	for _, e := range machines.Warnings(run.History) {
		found := evidence.ApplicationFindingOf(e)
		advice := ". Look at " + found.LookAt
		if found.Fields != "" {
			advice += "; or add it to `local-fields`"
		}
		add(e.Key, e.Error+advice)
		warnings[len(warnings)-1].Fields = found.Fields
	}
	if e := differentMembers(run); e != nil {
		add("members", fmt.Sprintf("connected nodes listed different members for %s: %s",
			words.Duration(e.Time-e.Since), e.Error))
	}
	hasHung := func(e histories.Event) bool { return e.Fault != nil && e.Fault.Hung != "" }
	if at := slices.IndexFunc(run.History, hasHung); at >= 0 {
		f := run.History[at].Fault
		add("hang", fmt.Sprintf("%s still ran %s after it was asked to stop, so it was killed; if it is written in Go or "+
			"Java, its log has its stacks. A hang is a violation if it outlasts `stop.within` of the system file while no "+
			"other fault is active", f.Hung, words.Duration(f.Took)))
	}
	return warnings
}

// differentMembers returns the first event about different members that no other fault explains; nil if there is none.
func differentMembers(run *judged) *histories.Event {
	for i := range run.History {
		e := &run.History[i]
		if e.Process != histories.Observer || e.F != evidence.MembersDiffer {
			continue
		}
		explains := func(f timeline.Fault) bool {
			return !f.ChangesMembers() && f.Inject <= e.Time && f.End(histories.Forever) >= e.Since && f.HasEffect
		}
		if !slices.ContainsFunc(run.timeline.Faults, explains) {
			return e
		}
	}
	return nil
}
