package trial

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// This file describes a test whose cluster did not start.

// StartChecker is the name under which a failed start test is reported. A single run has no such checker, because it
// cannot know that the system starts with other values.
const StartChecker = "start"

// Culprit is the value of a test that explains its failed start.
type Culprit int

// These are the values that can be blamed.
const (
	// NoCulprit means that no value is known to explain the failed start.
	NoCulprit Culprit = iota
	// GroupsCulprit blames the number of Raft groups.
	GroupsCulprit
	// SizeCulprit blames the number of nodes.
	SizeCulprit
)

// Began reports whether the cluster started and the clients ran.
func (o *Outcome) Began() bool {
	operations := o.Operations()
	return operations.OK+operations.Fail+operations.Info > 0
}

// NodeDidNotStart reports whether a node exited or did not serve before the clients began.
func (o *Outcome) NodeDidNotStart() bool {
	return !o.Began() && o.hasFailure(rundir.NodeFailed) && !o.HarnessFailed()
}

// HasNoFirstLeader reports whether the nodes have answered, but have not elected a leader with which the clients could
// begin.
func (o *Outcome) HasNoFirstLeader() bool {
	isLeaderless := func(p rundir.Problem) bool { return p.Leaderless }
	return o.NodeDidNotStart() && !o.Interrupted && slices.ContainsFunc(o.Judgement.Failures, isLeaderless)
}

// AccuseOfNoStart turns the failed start of a cluster into a violation, by adding an invalid result to o.Judgement and
// replacing its kind, title and headline. [Outcome.NodeDidNotStart] must be true, because the headline quotes the first
// failure of the judgement.
func (o *Outcome) AccuseOfNoStart() {
	j := o.Judgement
	j.Kind = recurrence.NoStart
	j.Title = "The system does not start with " + ValuesOf(&o.Plan)
	j.Headline = j.Title + ", which it claims to support: " + j.Failures[0].Text
	j.Results = append(j.Results, checkers.Result{
		Checker: StartChecker,
		Verdict: checkers.Invalid,
		Summary: j.Headline,
		// An overloaded machine can also keep a node from serving in time.
		Timed: true,
	})
}
