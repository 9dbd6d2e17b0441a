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
	e, isOfTimeline, isShared := r.sharedEvent()
	if !isShared || showsMechanism(c, s) {
		return c
	}
	if isOfTimeline {
		c.Origin = r.originAt(e)
	}
	before := statementOf(e, isOfTimeline, c.Origin)
	if s.kind != crash || isFinding(c, s) { // A report has the output of a crash above the cause.
		before = before.Then(c.statement())
	}
	c.said = nil
	c = c.saying(before)
	c.Finding = ""
	c.Ground = LikelyShared
	c.At = e.At
	return c.in(placeAfterShared(e, c, s))
}

// sharedEvent returns the event that sets the failed tests apart from the others, if there is one. It is either an
// event of the timeline or a log line.
func (r *Run) sharedEvent() (e evidence.SharedEvent, isOfTimeline, found bool) {
	decisive := lists.Filter(r.Shared, evidence.SharedEvent.IsDecisive)
	if len(decisive) == 0 {
		return e, false, false
	}
	if e, isOfTimeline := evidence.DecisiveEvent(decisive); isOfTimeline {
		return e, true, true
	}
	isLine := decisive[0].Kind == "" // An event of any other kind is no better than the rest.
	return decisive[0], false, isLine
}

// isFinding reports whether a cause is what a checker has found, and says more than the symptom.
func isFinding(c Cause, s symptom) bool {
	differsFromSymptom := c.Checker != s.checker || s.kind == otherSymptom
	return c.Checker != "" && differsFromSymptom
}

// showsMechanism reports whether the run's own cause says more than a comparison of tests could.
func showsMechanism(c Cause, s symptom) bool {
	if isFinding(c, s) && c.Place.IsKnown() {
		return true
	}
	return s.kind != stall && !slices.Contains(symptomatic, c.Mechanism)
}

// statementOf returns what happened at a shared event. Only an origin, which may be nil, has a record of its time.
func statementOf(e evidence.SharedEvent, isOfTimeline bool, origin *timeline.Origin) statement.Statement {
	shown := statement.Comparison(e.At)
	switch {
	case !isOfTimeline:
		return statement.New(shown, e.LoggedBy, fmt.Sprintf("logged %q", words.Short(e.Line, maxQuote))).Dated()
	case origin == nil:
		return statement.New(shown, e.Node, e.Did)
	case origin.Kind == timeline.MemberChange, origin.Kind.IsSnapshot():
		return origin.Statement()
	}
	return statement.New(origin.Record, e.Node, e.Did).Dated()
}

// placeAfterShared returns the place of a cause that follows from a shared event.
func placeAfterShared(e evidence.SharedEvent, c Cause, s symptom) Place {
	if c.Origin != nil {
		isCrashAtRestart := c.Origin.Kind == timeline.Restart && s.kind == crash
		if isCrashAtRestart && c.Place.IsKnown() {
			return c.Place // The reason for the exit says more than the restart that reveals it.
		}
		return placeAfter(c.Origin, c, s)
	}
	p := c.Place
	if s.kind == stall { // The place of a stall follows only from the roles.
		p = Place{}
	}
	p.Layers = [2]string{}
	p.AfterEvent = e.Kind
	p.AfterLine = words.Short(e.Line, maxQuote)
	return p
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
	if c.Place.IsKnown() {
		return c
	}
	if c.Origin.Kind == timeline.Restart && !r.failsOnItsFiles(end, c.Origin) {
		return c
	}
	if c.Origin.Kind == timeline.Restart && c.Origin.Damage == nil && !stop.Damages() && namesSnapshot(end) {
		// No fault has changed the files, so the node rejects the snapshot as it has written it.
		return c.in(part(SnapshotAtStart, snapshot, stateMachine))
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
		Ground: PossiblySnapshot, GroundNode: o.Node, At: o.At, Mechanism: mechanism, Origin: o,
	}.saying(missedWrite(w), o.Statement())
	return c.in(placeAfter(o, c, s))
}

// placeAfter returns the part of an implementation that handles an origin.
func placeAfter(o *timeline.Origin, c Cause, s symptom) Place {
	switch o.Kind {
	case timeline.MemberChange:
		return part(MemberChange, membership)
	case timeline.Installation:
		return placeOfInstallation(c, s)
	case timeline.OwnSnapshot:
		return part(Compaction, snapshot, replication)
	case timeline.SentSnapshot:
		return part(SendingSnapshot, snapshot)
	case timeline.FailedSnapshot:
		return part(FailedSnapshot, snapshot, replication)
	}
	return placeOfRecovery(o, c)
}

func placeOfInstallation(c Cause, s symptom) Place {
	switch {
	case c.Mechanism == evidence.EarlyRead:
		return part(ReadAtInstallation, reads, snapshot)
	case s.kind == stall:
		return part(StateAfterInstallation, snapshot, replication)
	case s.kind == crash:
		return part(Installation, snapshot, replication)
	}
	return part(InstalledState, snapshot, stateMachine)
}

// placeOfRecovery returns the place for a restart or a damage.
func placeOfRecovery(o *timeline.Origin, c Cause) Place {
	damage := o.Damage
	if o.Kind == timeline.Damage {
		damage = &o.Change
	}
	switch {
	case damage != nil && damage.Fault.Tears():
		return part(TornRecord, storage)
	case damage != nil:
		return part(DiskError, storage)
	case o.Snapshot != nil && o.Fault.LosesPower:
		return part(SyncOfSnapshot, storage, snapshot)
	case o.Snapshot != nil:
		return part(SnapshotAndLog, snapshot, storage)
	case o.Fault.LosesPower && c.Mechanism == evidence.FailedStart:
		return part(FilesAtStart, storage)
	case o.Fault.LosesPower:
		return part(SyncOfLog, storage)
	}
	return part(WritesBeforeAnswer, storage)
}
