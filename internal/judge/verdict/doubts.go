package verdict

import (
	"context"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/traces"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/run/checks/statuses"
)

// judgeWithDoubts runs some checkers, after it has told the table of excuses what speaks against their findings.
func judgeWithDoubts(ctx context.Context, run *judged, all []checkers.Checker) []checkers.Result {
	run.Doubts = slices.Concat(run.Doubts, doubtsAboutVoters(run), grounds.DoubtOf(all, run.Run))
	for _, checker := range all {
		if traces, is := checker.(*traces.Invariants); is && refutesStatuses(ctx, traces, run.Run) {
			run.RefutedByTraces = []string{statuses.Checker{}.Name()}
		}
	}
	return judging.JudgeAll(ctx, run.Run, all)
}

// refutesStatuses reports whether complete traces satisfy the invariant that the statuses seem to violate. The traces
// from the hooks of a library do not count, because they can end early.
func refutesStatuses(ctx context.Context, traces *traces.Invariants, run *checkers.Run) bool {
	suspected, found := statuses.Suspected(run.History)
	if !found || traces.Observed || len(run.Traces) == 0 {
		return false
	}
	report := checkers.MeasurementsOf(traces.Check(ctx, run)).CorrectTraces
	if report == nil || report.Checks[suspected] == 0 {
		return false
	}
	return !slices.ContainsFunc(report.Undecided, func(u invariants.Undecided) bool { return u.Invariant == suspected })
}

// doubtsAboutVoters returns the signs that a system has changed its members by itself.
func doubtsAboutVoters(run *judged) (all []grounds.Doubt) {
	const advice = "; set `manages-members` in the system file to true if the system changes its members by itself, " +
		"and otherwise to false"
	ofCommits := []string{"script"}
	if suspected, _ := statuses.Suspected(run.History); suspected != invariants.CommitSafety {
		ofCommits = append(ofCommits, statuses.Checker{}.Name())
	}
	ofVoters := append([]string{demands.Membership}, ofCommits...)
	ofService := []string{demands.Progress, "quorum-serves", demands.Writes}
	for i := range run.History {
		switch e := &run.History[i]; {
		case e.Process != histories.Observer:
		case e.F == evidence.MembersUnasked:
			all = append(all,
				grounds.Doubt{Rule: grounds.UnknownVoters, Checkers: ofVoters, From: e.Since, Reason: e.Error + advice},
				grounds.Doubt{Rule: grounds.UnknownQuorum, Checkers: ofService, From: e.Since, Reason: e.Error + advice})
		case e.F == evidence.MembersUnlisted && run.timeline.MayCommitWithout(strings.Fields(e.Key), e.Since):
			all = append(all, grounds.Doubt{
				Rule: grounds.UnknownVoters, Checkers: ofCommits, Nodes: []string{e.Node}, From: e.Since, To: e.Time,
				Reason: "no list of the members shows that " + lists.And(strings.Fields(e.Key)) + " still voted" + advice,
			})
		}
	}
	return all
}
