package causes

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/statement"
)

// withShared lets a cause follow from what the failed tests have in common, unless the run itself shows the mechanism.
func (r *Run) withShared(c Cause, s symptom) Cause {
	decisive := lists.Filter(r.Shared, evidence.SharedEvent.IsDecisive)
	if len(decisive) == 0 {
		return c
	}
	e, isOfTimeline := evidence.DecisiveEvent(decisive)
	if !isOfTimeline {
		e = decisive[0]
		if e.Kind != "" { // it is no better than another event
			return c
		}
	}
	isFinding := c.Checker != "" && (c.Checker != s.checker || s.kind == otherSymptom)
	showsMechanism := s.kind != stall && !slices.Contains(symptomatic, c.Mechanism)
	if isFinding && c.LookAt != "" || showsMechanism {
		return c
	}
	shown := statement.Comparison(e.At)
	before := statement.New(shown, e.LoggedBy, fmt.Sprintf("logged %q", words.Short(e.Line, maxQuote))).Dated()
	if isOfTimeline { // Only an origin has a record of its time.
		before = statement.New(shown, e.Node, e.Did)
		if c.Origin = r.originAt(e); c.Origin != nil {
			before = statement.New(c.Origin.Record, e.Node, e.Did).Dated()
		}
		if c.Origin != nil && (c.Origin.Kind == timeline.MemberChange || c.Origin.Kind.IsSnapshot()) {
			before = c.Origin.Statement()
		}
	}
	if s.kind != crash || isFinding { // A report has the output of a crash above the cause.
		before = before.Then(c.statement())
	}
	c.said = nil
	c = c.saying(before)
	c.Finding = ""
	c.Certainty = "likely: nearly all failed tests have such an event before they fail, but at most half of the others"
	c.At = e.At
	if c.Origin != nil && c.Origin.Kind == timeline.Restart && s.kind == crash && c.LookAt != "" {
		return c // The reason for the exit says more than the restart that reveals it.
	}
	if c.Origin != nil {
		return c.in(placeAfter(c.Origin, c, s))
	}
	lookAt := "what the nodes do after " + e.Kind
	if e.Line != "" {
		lookAt = fmt.Sprintf("what follows the code that logs %q", words.Short(e.Line, maxQuote))
	}
	if c.LookAt != "" && s.kind != stall { // the advice for a stall follows only from the roles
		lookAt += ", and at " + c.LookAt
	}
	return c.in(part(lookAt))
}

// symptomatic are the mechanisms that say only what the answers show, which bugs in many places can cause.
var symptomatic = []evidence.Mechanism{"", evidence.RepeatedWrite, evidence.EarlyRead, evidence.NotApplied}

// maxQuote is the number of characters of a log line in a cause.
const maxQuote = 100

// originAt returns the change that an event is; nil if it is none.
func (r *Run) originAt(e evidence.SharedEvent) *timeline.Origin {
	if o := r.Timeline.OriginOf(e.Node, 0, e.At); o != nil && o.Kind == timeline.Restart && o.At == e.At {
		if e.Did != timeline.RestartedWithSnapshot && e.Did != timeline.RestartedFromSnapshot {
			o.Snapshot = nil
		}
		return o
	}
	for _, change := range slices.Backward(r.Timeline.ChangesOf(e.Node, e.At)) {
		if change.Did() == e.Did {
			return &timeline.Origin{Change: change}
		}
	}
	return nil
}

// failedStart completes the cause of an exit by the fault after which its node has not served again. A restart alone
// does not point to storage, because a node that returns also gets the messages that reveal older damage.
func (r *Run) failedStart(c Cause, end checkers.ProcessEnd, stop *timeline.Fault) Cause {
	if stop.Damages() {
		c.Mechanism = evidence.FailedStart
	}
	c.Origin = r.Timeline.OriginOf(end.Node, stop.Inject, c.At)
	if c.Origin == nil {
		return c
	}
	c.said = nil
	c = c.saying(c.Origin.Statement(), reported(end.Node+" had exited by "+checkers.Clock(c.At)))
	if c.LookAt != "" || c.Origin.Kind == timeline.Restart && !r.failsOnItsFiles(end, c.Origin) {
		return c
	}
	if c.Origin.Kind == timeline.Restart && c.Origin.Damage == nil && !stop.Damages() && namesSnapshot(end) {
		// No fault has changed the files, so the node rejects the snapshot as it has written it.
		return c.in(part("what a snapshot contains, and how a start restores it", snapshot, stateMachine))
	}
	return c.in(placeAfter(c.Origin, c, symptom{kind: crash}))
}

// namesSnapshot reports whether the reason of an exit is about a snapshot.
func namesSnapshot(end checkers.ProcessEnd) bool {
	reason := end.Text
	if end.Exit != nil {
		reason, _ = crashes.Reason(end.Exit.Tail)
	}
	return loglines.SnapshotLine(reason).HasWord()
}

// failsOnItsFiles reports whether more than its time connects an exit with a restart. That is so if the output speaks
// of reading files, or if a fault had damaged the files and the node has not answered a poll since.
func (r *Run) failsOnItsFiles(end checkers.ProcessEnd, restart *timeline.Origin) bool {
	output := end.Text
	if end.Exit != nil {
		reason, isCrash := crashes.Reason(end.Exit.Tail)
		output = reason
		if isCrash { // The stack names the function, whereas earlier lines may tell of a successful recovery.
			output = checkers.ExitText(end.Exit)
		}
	}
	wasUp := slices.ContainsFunc(r.History, func(e histories.Event) bool {
		return e.Node == end.Node && e.Status != nil && e.Status.Up && restart.At < e.Time && e.Time < end.Time
	})
	isDamaged := restart.Damage != nil || restart.Fault.LosesPower
	return storageError.MatchString(output) || isDamaged && !wasUp
}

// hiddenBySnapshot are the mechanisms that a faulty snapshot can be mistaken for.
var hiddenBySnapshot = []evidence.Mechanism{
	"", evidence.LostAtRestart, evidence.Unsynced, evidence.UnsyncedSnapshot, evidence.NotApplied, evidence.EntryRemoved,
	evidence.EarlyRead,
}

// acrossSnapshot replaces a cause if a snapshot has become the state of a node between a write and the answer in which
// that node missed it. The patterns follow a write only through logs, so their text would mislead.
func (r *Run) acrossSnapshot(c Cause, s symptom) Cause {
	w := s.write
	if w == nil || c.Checker != "" && c.At != Untimed || !slices.Contains(hiddenBySnapshot, c.Mechanism) {
		return c
	}
	o := r.Timeline.OriginOf(cmp.Or(c.Node, c.suspect, w.Missed.Node), w.Op.Call, w.Missed.Return)
	if o == nil || o.Kind != timeline.Installation && o.Snapshot == nil {
		return c
	}
	mechanism := evidence.LostAtRestart
	switch {
	case c.Mechanism == evidence.EarlyRead && slices.Contains(w.ReturnedLater(), w.Missed.Node):
		mechanism = evidence.EarlyRead
	case o.Kind == timeline.Installation:
		mechanism = evidence.InstalledSnapshot
	case o.Fault.LosesPower:
		mechanism = evidence.UnsyncedSnapshot
	}
	c = Cause{
		Certainty: "possible: a snapshot may have become the state of " + o.Node + " in between",
		At:        o.At, Mechanism: mechanism, Origin: o,
	}.saying(missedWrite(w), o.Statement())
	return c.in(placeAfter(o, c, s))
}

// placeAfter returns the part of an implementation that handles an origin.
func placeAfter(o *timeline.Origin, c Cause, s symptom) place {
	switch o.Kind {
	case timeline.MemberChange:
		return part("how a node applies a change of the members, and which members it then connects to and counts",
			membership)
	case timeline.Installation:
		return placeOfInstallation(c, s)
	case timeline.OwnSnapshot:
		return part("how a node takes a snapshot and compacts its log", snapshot, replication)
	case timeline.SentSnapshot:
		return part("how a leader sends a snapshot", snapshot)
	case timeline.FailedSnapshot:
		return part("what the nodes do after a snapshot has failed", snapshot, replication)
	}
	return placeOfRecovery(o, c)
}

func placeOfInstallation(c Cause, s symptom) place {
	switch {
	case c.Mechanism == evidence.EarlyRead:
		return part("whether a read waits until a snapshot is installed, and whether that can be older than the state",
			reads, snapshot)
	case s.kind == stall:
		return part("the log, the term and the members of a follower after it has installed a snapshot, and the leader's "+
			"nextIndex then", snapshot, replication)
	case s.kind == crash:
		return part("how a follower installs a snapshot, and what remains of its log", snapshot, replication)
	}
	return part("what a snapshot contains, whether it replaces all of a follower's state, and whether it can be older "+
		"than that", snapshot, stateMachine)
}

// placeOfRecovery returns the place for a restart or a damage.
func placeOfRecovery(o *timeline.Origin, c Cause) place {
	damage := o.Damage
	if o.Kind == timeline.Damage {
		damage = &o.Change
	}
	switch {
	case damage != nil && damage.Fault.Tears():
		return part("whether a start accepts a torn record at the end of the log, and removes it before the next append",
			storage)
	case damage != nil:
		return part("what a node does after an error of its disk, and what a start makes of the files", storage)
	case o.Snapshot != nil && o.Fault.LosesPower:
		return part("whether a snapshot and its directory are synced before the log is compacted, and how a start "+
			"combines the two", storage, snapshot)
	case o.Snapshot != nil:
		return part("what a snapshot contains, and how a start combines it with the log", snapshot, storage)
	case o.Fault.LosesPower && c.Mechanism == evidence.FailedStart:
		return part("what is synced before a crash, and whether a start accepts a file that is empty or torn", storage)
	case o.Fault.LosesPower:
		return part(syncFirst, storage)
	}
	return part("what a node writes before it answers, and what a start restores", storage)
}
