package causes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/timeline"
)

// withOrigin completes a cause by the node that went wrong, and by the last change of its state.
func (r *Run) withOrigin(c Cause) Cause {
	s := r.symptom(c)
	o := r.originOf(s)
	c.Node = ""
	if len(s.nodes) == 1 && !s.isGuess {
		c.Node = s.nodes[0]
	}
	if o == nil || !explains(o, c, s) {
		return c
	}
	c.Origin = o
	if s.kind == wrongAnswer && slices.Contains(s.nodes, o.Node) {
		c.Node = o.Node
	}
	if c.Checker != "" && c.Checker != s.checker {
		return c // an earlier finding is the cause
	}
	if c.Mechanism == evidence.ForgottenVote { // its text has the restart, and no snapshot has a vote
		o.Snapshot = nil
		return c
	}
	return rewrite(c, s)
}

// originOf returns the change that a symptom follows; nil if there is none. Of several nodes that have stalled
// together, the one with the latest change is meant. Of several that may have answered wrongly, only one may have any.
func (r *Run) originOf(s symptom) *timeline.Origin {
	var origins []*timeline.Origin
	for _, node := range s.nodes {
		if o := r.Timeline.OriginOf(node, s.from, s.until); o != nil {
			origins = append(origins, o)
		}
	}
	var o *timeline.Origin
	if len(origins) == 1 || len(origins) > 1 && s.kind != wrongAnswer {
		o = slices.MaxFunc(origins, func(a, b *timeline.Origin) int { return cmp.Compare(a.At, b.At) })
	}
	if s.kind == crash {
		o = r.originOfCrash(s, o)
	}
	// Every node applies a change of the members, and every quorum depends on it.
	since := s.from
	if s.kind == crash {
		since = s.until - nearCrash
	}
	changes := r.Timeline.MemberChangesIn(since, s.until)
	if o != nil || len(changes) == 0 || s.kind == otherSymptom || s.kind == wrongAnswer {
		return o
	}
	return &timeline.Origin{Change: changes[len(changes)-1]}
}

// nearCrash is how long before a crash an ordinary change still counts as its origin.
const nearCrash = 2 * time.Second

var namesSnapshot = lazy.Compile(`(?i)snap|compact`)

// originOfCrash corrects the last change of a node, which may be nil, for its crash. A node with a low threshold has
// always just taken a snapshot, so that counts only if it is rare, or if the node speaks of snapshots.
func (r *Run) originOfCrash(s symptom, o *timeline.Origin) *timeline.Origin {
	const routine = 3 // snapshots in the period
	node := s.nodes[0]
	isNamed := namesSnapshot.MatchString(s.output)
	isStarting := r.Timeline.StoppedBy(node, s.until) != nil
	own := lists.Filter(r.Timeline.ChangesOf(node, s.until), func(c timeline.Change) bool {
		return c.At >= s.from && (c.Kind == timeline.OwnSnapshot || c.Kind == timeline.SentSnapshot)
	})
	if o != nil {
		if o.Snapshot != nil && o.Snapshot.Kind == timeline.OwnSnapshot && !isNamed && len(own) >= routine {
			o.Snapshot = nil
		}
		isLatent := o.Kind == timeline.Damage || o.Damage != nil || o.Fault != nil && o.Fault.LosesPower
		if !isStarting && !isLatent && o.At < s.until-nearCrash && !(isNamed && o.Kind.IsSnapshot()) {
			o = nil
		}
	}
	if len(own) == 0 {
		return o
	}
	last := own[len(own)-1]
	last.At = min(last.At, s.until)
	isRare := len(own) < routine && last.At > s.until-timeline.PollDelay
	if (isNamed || isRare) && (o == nil || o.At < last.After-timeline.PollDelay) {
		return &timeline.Origin{Change: last}
	}
	return o
}

// explains reports whether an origin bears on a cause. It does not if the run shows a mechanism that needs none.
func explains(o *timeline.Origin, c Cause, s symptom) bool {
	switch c.Mechanism {
	case evidence.ForgottenVote:
		return o.Kind == timeline.Restart
	case "", evidence.FailedStart, evidence.ForgottenTerm, evidence.LostAtRestart, evidence.Unsynced,
		evidence.UnsyncedSnapshot, evidence.RepeatedWrite, evidence.NotApplied, evidence.EntryRemoved,
		evidence.EarlyRead:
		return true
	case evidence.OutdatedLeader:
		return o.Kind == timeline.Installation
	}
	return s.kind == stall
}

// rewrite adds the origin of a cause to its text, and lets the advice follow from it.
func rewrite(c Cause, s symptom) Cause {
	o := c.Origin
	before := o.Describe()
	hasSnapshot := o.Kind == timeline.Installation || o.Snapshot != nil
	isProven := strings.HasPrefix(c.Certainty, "proven")
	switch {
	case c.Text == "" || s.kind == wrongAnswer && !isProven && (c.Mechanism == "" && o.Node == c.Node || hasSnapshot):
		// The patterns of a lost write know nothing of snapshots, so their text would mislead.
		c.Text = strings.TrimSpace(describeSymptom(s, c.Node) + " " + before)
		c.Certainty = "possible: it is the last change that the run shows of " + o.Node
		c.Checker, c.At = s.checker, s.until
	case s.kind == crash: // a report has its output above the cause
		c.Text = before + " It exited at " + checkers.Clock(s.until) + "."
	case c.Mechanism == evidence.Unsynced && !hasSnapshot: // the text has the power failure
	default:
		c.Text = strings.TrimSuffix(c.Text, ".") + ". " + before
	}
	hasCaughtUp := s.write == nil || slices.Contains(s.write.ReturnedLater(), s.write.Missed.Node)
	switch {
	case s.kind != wrongAnswer && s.kind != wrongState, c.Mechanism == evidence.EarlyRead && hasCaughtUp, !hasSnapshot:
	case o.Kind == timeline.Installation:
		c.Mechanism = evidence.InstalledSnapshot
	case o.Fault.LosesPower:
		c.Mechanism = evidence.UnsyncedSnapshot
	case c.Mechanism != evidence.RepeatedWrite:
		c.Mechanism = evidence.LostAtRestart
	}
	if p, follows := placeAfter(o, c, s); follows {
		c = c.in(p)
	}
	return c
}

// describeSymptom returns the sentence that precedes the origin in a cause; "" if the title has said all.
func describeSymptom(s symptom, node string) string {
	switch w := s.write; {
	case w != nil:
		return fmt.Sprintf("%s answered at %s without %s, which had taken effect by %s.", w.Missed.Node,
			checkers.Clock(w.Missed.Return), w.Name(), checkers.Clock(w.Shown.Return))
	case s.kind == wrongAnswer && node != "":
		return fmt.Sprintf("%s gave a wrong answer at %s.", node, checkers.Clock(s.until))
	}
	return ""
}

// placeAfter returns the part of an implementation that handles an origin, unless the cause has better advice.
func placeAfter(o *timeline.Origin, c Cause, s symptom) (p place, follows bool) {
	isOrdinary := o.Kind == timeline.Restart && o.Damage == nil && o.Snapshot == nil
	switch {
	case s.kind == otherSymptom, isOrdinary && c.Mechanism != "" && c.LookAt != "", isOrdinary && s.kind == stall:
		return place{}, false
	case o.Kind == timeline.MemberChange && c.LookAt != "" && s.kind != stall:
		return place{}, false
	case o.Kind == timeline.MemberChange:
		return part("how a node applies a change of the members, and which members it then connects to and counts",
			membership), true
	case o.Kind == timeline.Installation:
		return placeOfInstallation(c, s), true
	case o.Kind == timeline.OwnSnapshot:
		return part("how a node takes a snapshot and compacts its log", snapshot, replication), true
	case o.Kind == timeline.SentSnapshot:
		return part("how a leader sends a snapshot", snapshot), true
	}
	return placeOfRecovery(o, c), true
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
