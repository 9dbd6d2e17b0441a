// Package causes names the likely cause of an invalid run. A checker reports a symptom, such as a stale read. The cause
// is the earliest finding about a node or, without one, a pattern in the answers of the nodes. If neither shows a
// mechanism, it is the event that the failed tests of a search have in common. A cause never changes a verdict, does
// not follow the beginning of its violation, and says how sure it is. Its [Place] and its [Ground] are kinds, which
// package reports puts into words.
//
// An event that was merely near in time gives no advice. For example, a new leader's first commit is named only if the
// missed write is from an earlier term, and a snapshot only if every node that crashed had its state from one.
package causes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/record/statement"
)

// Cause is the likely cause of a run's violations.
type Cause struct {
	// Text is empty if no cause was found.
	Text string
	// Ground says how sure the cause is, and why.
	Ground Ground
	// GroundNode is the node that the ground concerns, if it needs one.
	GroundNode string
	// Certainty is the checker's own wording of that, if the ground is [ProvenByChecker].
	Certainty string
	// IsIndirect is true if the ground concerns an earlier violation than the one in the title.
	IsIndirect bool
	// Place is zero if the evidence points to no part of the implementation.
	Place Place
	// Checker names the checker whose finding is the cause. It is empty if the cause follows from the answers.
	Checker string
	At      time.Duration
	// Finding repeats the part of Text that a checker has written, if there is one.
	Finding string
	// Mechanism is the same for all failures of one bug. It is empty if the evidence fits several.
	Mechanism evidence.Mechanism
	// Node is the node that went wrong in the failure of the title. It is empty if the evidence singles out none.
	Node string
	// Affected is Node, or else the only node at which the failure was seen, or the leader of a cluster that has
	// stopped serving. It may be innocent, and it can be empty.
	Affected string
	// Origin is the change of a node's state on which the cause rests, or nil.
	Origin *timeline.Origin
	// Began is when the violation began, or the latest time at which it can have.
	Began time.Duration

	// suspect is the node that a pattern suggests, although another one may have gone wrong.
	suspect string
	// said is the statement of Text until the cause is complete. Causes can be compared, so they then keep only citation.
	said     *statement.Statement
	citation string
}

// saying returns the cause with further sentences. Nothing else sets Text, so each sentence has a record.
func (c Cause) saying(sentences ...statement.Statement) Cause {
	c.said = new(c.statement().Then(sentences...))
	c.Text, c.citation = c.said.String(), c.said.Citation()
	return c
}

func (c Cause) statement() statement.Statement { return *cmp.Or(c.said, new(statement.Statement)) }

// Citation names the records in the run directory that show Text.
func (c Cause) Citation() string { return c.citation }

// reported returns the statement of what a checker has found.
func reported(text string) statement.Statement { return statement.New(statement.Finding(0), "", text) }

// The layers of an implementation, as mutants declare them.
const (
	consensus    = "consensus" // elections, terms and votes
	replication  = "log"
	snapshot     = "snapshot"
	storage      = "storage"
	server       = "server" // which answers clients
	stateMachine = "state machine"
	sessions     = "sessions"
	membership   = "membership"
	reads        = "reads"
)

// scriptChecker is the name of the checker that judges what a script has seen.
const scriptChecker = "script"

// Untimed is the time of a finding without one.
const Untimed = histories.Forever

// Run is what a cause is concluded from.
type Run struct {
	Results []checkers.Result
	// Violations has the conflicts of all results, beginning with the one in the headline.
	Violations []checkers.Violation
	History    []histories.Event
	Nodes      []string
	Faults     histories.FaultEffects
	// TimeOf returns when an invariant was violated, or Untimed.
	TimeOf func(invariants.Violation) time.Duration
	// Keys says where the keys of a script were stored. It may be nil.
	Keys *follow.Record
	// Timeline may be nil, in which case [Run.Likely] builds it from the history.
	Timeline *timeline.Timeline
	// Shared is what the tests that failed in this way have in common. Only a search knows any.
	Shared []evidence.SharedEvent

	// findings has the findings of all invalid results, and deciding is the one that gives the run its title.
	findings []checkers.Finding
	deciding checkers.Finding
}

// InGroup returns a run as if it had only one Raft group, or the whole run if group is empty. The title and the reports
// both conclude their cause from it, so that they name the same node. t is the timeline of the whole run.
func InGroup(group string, run *checkers.Run, all []checkers.Result, t *timeline.Timeline, keys *follow.Record) *Run {
	r := &Run{
		Results: all, History: run.History, Nodes: run.Nodes, Faults: run.Faults, TimeOf: run.WallClock().OfViolation,
		Keys: keys, Timeline: t,
	}
	if group != "" {
		r.History, r.Nodes = evidence.HistoryOfGroup(group, r.History, r.Nodes)
		r.Results = evidence.ResultsOfGroup(group, all)
		r.Timeline = timeline.New(r.History, r.Nodes, r.Faults, keys)
	}
	r.Violations = checkers.Conflicts(r.Results...)
	return r
}

// prepared returns a copy of the run that has its timeline and its findings.
func (r *Run) prepared() *Run {
	own := *r
	if own.Timeline == nil {
		own.Timeline = timeline.New(r.History, r.Nodes, r.Faults, r.Keys)
	}
	run := &checkers.Run{Nodes: r.Nodes, History: r.History}
	own.findings = checkers.Reported(run, r.Results...)
	own.deciding = evidence.FirstFinding(run, evidence.Deciding(string(checkers.Invalid), r.Results))
	return &own
}

// Likely returns the likely cause.
func (r *Run) Likely() Cause {
	own := r.prepared()
	c := own.likely()
	s := own.symptom(c)
	c = own.acrossSnapshot(c, s)
	c.Node = s.node
	c.Affected = cmp.Or(s.node, s.seenAt)
	c.Began = s.began
	if c.Checker != "" && c.Checker != s.checker { // an earlier finding is the cause
		c.Began = min(c.Began, c.At)
		c.IsIndirect = true
	}
	if seen := own.inApplication(); seen.Text != "" { // it was observed, which is better than what tests have in common
		seen.Affected, seen.Began = c.Affected, c.Began
		if s.kind == crash {
			seen.Node = c.Node
		}
		c = seen
	} else {
		c = own.withShared(c, s)
	}
	c = own.withLoss(c)
	c.said = nil
	return c
}

func (r *Run) likely() Cause {
	first := r.firstFinding()
	if first.Text != "" && !r.isSymptomOfLoss(first) {
		return first
	}
	followedWrite := func() Cause { return r.lostWrite(true) }
	unfollowedWrite := func() Cause { return r.lostWrite(false) }
	for _, pattern := range []func() Cause{
		r.failedWrite, r.writtenTwice, followedWrite, r.minorityWrite, r.deposedLeader, r.unsynced,
		r.differentStatesOfOneLog, r.oldValue, r.wrongResult, unfollowedWrite, r.answeredAlone, r.differentStates,
		r.stall, r.neededFollower,
	} {
		if c := pattern(); c.Text != "" {
			return c
		}
	}
	return Cause{}
}

// noticed returns when the clients or the final states first showed a violation, or Untimed.
func (r *Run) noticed() time.Duration {
	at := Untimed
	if len(r.Violations) > 0 {
		at = r.Violations[0].At
	}
	for _, f := range r.findings {
		if f.Seen > 0 && (f.Stall != nil || f.Difference != nil) {
			at = min(at, f.Seen)
		}
	}
	if s := r.symptom(Cause{}); s.kind == stall {
		at = min(at, s.began)
	}
	return at
}

// isOfLaterExit reports whether a line of a log is the crash of a node whose first exit came after the violation.
func (r *Run) isOfLaterExit(line checkers.Finding) bool {
	exit, found := r.find(func(f checkers.Finding) bool { return f.Exit != nil && f.Exit.Node == line.Line.Node })
	return found && line.Class == checkers.ClassCrash && exit.Seen > r.noticed()
}

// in returns the cause with its place.
func (c Cause) in(p Place) Cause {
	c.Place = p
	return c
}

// firstFinding returns the earliest finding about a node, unless the violation came before it. The time until a client
// sees its effect has no limit: a lost entry can be read much later.
func (r *Run) firstFinding() Cause {
	var found []Cause
	noticed := r.noticed()
	for _, f := range r.findings {
		c := r.causeIn(f)
		c.Checker = f.Checker
		if c.Text != "" && (c.At <= noticed || c.At == Untimed && f.From <= noticed) {
			found = append(found, c)
		}
	}
	if len(found) == 0 {
		return Cause{}
	}
	return slices.MinFunc(found, func(a, b Cause) int { return cmp.Compare(a.At, b.At) })
}

// causeIn returns a finding as a cause. Its text is empty if the finding is only a symptom, such as a wrong answer.
func (r *Run) causeIn(f checkers.Finding) Cause {
	switch v := f.Invariant; {
	case v != nil:
		text := fmt.Sprintf("Raft's invariant %s, %s, is violated: %s", v.Invariant, v.Name, v.Explanation)
		return Cause{
			Ground: ProvenByChecker, Certainty: f.Certainty, At: r.TimeOf(*v), Finding: v.Explanation,
			Mechanism: r.mechanismOf(*v),
		}.saying(reported(text)).in(r.placeOf(f, *v, r.TimeOf(*v)))
	case f.Leaders != nil:
		return r.twoLeaders(f)
	case f.Exit != nil:
		return r.exit(*f.Exit)
	case f.Line != nil && !r.isOfLaterExit(f):
		c := Cause{Ground: LikelyByLine, At: Untimed, Finding: f.Line.Text}
		return c.saying(reported(f.Line.Node + " logged: " + f.Line.Text))
	case f.LookAt != "":
		c := Cause{Ground: ProvenByChecker, Certainty: f.Certainty, At: Untimed, Finding: f.Text}
		return c.saying(reported(f.Text)).in(stated(f.LookAt, f.Layers...))
	}
	if move, isViolated := r.scriptViolation(f); isViolated {
		return Cause{
			Ground: ProvenByScript, At: move.At, Finding: f.Text,
			Mechanism: evidence.CommitWithoutMajority,
		}.saying(reported(f.Text)).in(part(CommitCount, replication))
	}
	return Cause{}
}

// scriptViolation returns the move with which a script has proven a finding, if one has.
func (r *Run) scriptViolation(f checkers.Finding) (evidence.Move, bool) {
	if f.Checker != scriptChecker {
		return evidence.Move{}, false
	}
	return r.Timeline.ScriptViolation()
}

// twoLeaders returns the cause for two leaders of one term, dated to the first report of the second leader.
func (r *Run) twoLeaders(f checkers.Finding) Cause {
	text := fmt.Sprintf("%s were leaders of the same term %d.", strings.Join(f.Nodes, " and "), f.Leaders.Term)
	c := Cause{Ground: ProvenByChecker, Certainty: f.Certainty, At: Untimed}.saying(reported(text))
	claims := r.Timeline.LeadersOf(f.Leaders.Term)
	if len(claims) > 1 && claims[1].Seen.Record.Exists() {
		_, c.At = claims[1].Seen.Record.Span()
	}
	c = c.in(r.placeOf(f, invariants.Violation{Invariant: invariants.ElectionSafety}, c.At))
	if len(claims) < 2 || !r.Timeline.KeepsVoters(0, claims[1].At) {
		return c
	}
	return r.withVotes(c, claims[0], claims[1])
}

// withVotes completes the cause of two leaders by whether a voter can have forgotten its vote. That takes a restart
// after the first election began.
func (r *Run) withVotes(c Cause, first, second timeline.Election) Cause {
	crashes := r.Timeline.Crashes(max(first.At-timeline.PollDelay, 0), second.At)
	c = c.saying(first.Seen.AsNewLeader("was").Dated(), second.Seen.AsNewLeader("was").Dated())
	for _, crash := range slices.Backward(crashes) {
		c.Mechanism = evidence.ForgottenVote
		c.suspect = onlyOne(slices.Compact(lists.Map(crashes, func(other timeline.Crash) string { return other.Node })))
		return c.saying(crash.Statement()).in(part(SyncOfVote, consensus, storage))
	}
	c.Mechanism = evidence.TwoLeaders
	return c.in(part(VoteCount, consensus))
}

// mechanismOf returns the mechanism of a violated invariant, if it has only one.
func (r *Run) mechanismOf(v invariants.Violation) evidence.Mechanism {
	switch {
	case v.Invariant == invariants.TermMonotone && !r.fellWhileRunning(v):
		return evidence.ForgottenTerm
	case isAboutVote(v) && v.Events[0].Kind == invariants.Boot:
		return evidence.ForgottenVote
	case isAboutVote(v):
		return evidence.TwoLeaders
	case v.Invariant == invariants.UpToDateVotes:
		return evidence.OutdatedLeader
	}
	return ""
}

// exit names a process with the line of its log that explains the exit: the very last line is often a stack frame.
func (r *Run) exit(end checkers.ProcessEnd) Cause {
	text, _, _ := strings.Cut(end.Text, "\n")
	if end.Exit != nil {
		if line, _ := crashes.Reason(end.Exit.Tail); !strings.Contains(text, line) {
			text += "; its log has: " + line
		}
	}
	if !strings.HasPrefix(text, end.Node) {
		text = end.Node + ": " + text
	}
	c := Cause{At: end.Time, Ground: LikelyFirstExit}
	c = c.saying(reported("by " + checkers.Clock(end.Time) + " " + text))
	c = c.in(r.placeOfExit(text, end.Time))
	if stop := r.Timeline.StoppedBy(end.Node, end.Time); stop != nil {
		return r.failedStart(c, end, stop)
	}
	return c
}

// find returns the first finding that matches.
func (r *Run) find(matches func(checkers.Finding) bool) (checkers.Finding, bool) {
	if at := slices.IndexFunc(r.findings, matches); at >= 0 {
		return r.findings[at], true
	}
	return checkers.Finding{}, false
}
