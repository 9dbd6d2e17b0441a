package timeline

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/statement"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Change is something other than an entry of the log that has changed the state of a node.
type Change struct {
	Node string
	Kind ChangeKind
	// It happened between After and At. They differ only for what a poll has seen.
	After, At time.Duration
	Fault     *Fault // that caused it; nil for a snapshot or a request
	// Evidence is a sentence that says what shows a snapshot, unless that is a line of the node's log.
	Evidence string
	Record   statement.Record

	deed deed
	// told has the words for a statement. They quote the log if only the words of a line suggest the deed.
	told deed
}

// ChangeKind is the kind of a [Change].
type ChangeKind int

// The kinds of changes.
const (
	Restart ChangeKind = iota + 1
	Damage             // a write of the node was torn or has failed, or a fault has changed its files
	MemberChange
	Installation // of a snapshot that another node has sent
	OwnSnapshot
	SentSnapshot
	FailedSnapshot
)

// IsSnapshot reports whether the change is about a snapshot.
func (k ChangeKind) IsSnapshot() bool { return k >= Installation }

// deed has the words for a change in two tenses. The node is their subject.
type deed struct{ does, did string }

// Does returns the change as a sentence in the present tense, without its full stop.
func (c Change) Does() string { return c.Node + " " + c.deed.does }

// Did returns the predicate of a sentence about the node in the past tense.
func (c Change) Did() string { return c.deed.did }

// Past states the change with its time. A change of a member can take effect long after its request.
func (c Change) Past() statement.Statement {
	if c.Kind == MemberChange && c.Fault != nil && c.Fault.HasEffect {
		return statement.New(c.Record, c.Node, c.Did()+" following a request").Dated()
	}
	return statement.New(c.Record, c.Node, cmp.Or(c.told, c.deed).did).Dated()
}

// Told states the change as a step of a story.
func (c Change) Told() statement.Statement {
	return statement.Told(c.Record, c.Node, cmp.Or(c.told, c.deed).does, cmp.Or(c.told, c.deed).did)
}

// A change of a member has the time of its request, when it has only begun.
var (
	restarts = deed{"restarts", "restarted"}
	added    = deed{"is being added, without data", "was added"}
	rejoins  = deed{"is being added again, without data", "was added again"}
	removed  = deed{"is being removed", "was removed"}
	promoted = deed{"is being promoted to a voter", "was promoted"}
	demoted  = deed{"is being demoted to a learner", "was demoted"}

	restartsEmpty = deed{"restarts with an empty disk", "restarted with an empty disk"}

	// The fault churn can end before it has reached each target, and the history does not list the ones that it reached.
	churnBegins = deed{
		"becomes a target of churn, which removes and adds its targets in turn", "became a target of churn",
	}
)

// memberDeeds says what each fault of the members does when it is injected, and when it is healed.
var memberDeeds = map[string][2]deed{
	"remove":         {removed, rejoins},
	"remove-running": {{"is being removed, and keeps running", removed.did}, rejoins},
	"add":            {added, removed},
	"demote":         {demoted, promoted},
	"promote":        {promoted, demoted},
	"replace":        {{"is being replaced by a new member of the same name", "was replaced"}},
	"churn":          {churnBegins},
}

// ChangesOf returns the changes of a node that may have happened until a time, in their order.
func (t *Timeline) ChangesOf(node string, until time.Duration) []Change {
	var changes []Change
	for i := range t.Faults {
		if f := &t.Faults[i]; slices.Contains(f.Nodes, node) {
			changes = append(changes, t.changesBy(f, node, until)...)
		}
	}
	changes = append(changes, t.snapshotsOf(node, changes)...)
	changes = lists.Filter(changes, func(c Change) bool { return c.After <= until })
	slices.SortStableFunc(changes, func(a, b Change) int { return cmp.Compare(a.At, b.At) })
	return changes
}

// changesBy returns what a fault has done to one of its nodes, which was running at a time.
func (t *Timeline) changesBy(f *Fault, node string, running time.Duration) (changes []Change) {
	add := func(kind ChangeKind, shown statement.Record, d deed) {
		after, at := shown.Span()
		changes = append(changes, Change{Node: node, Kind: kind, After: after, At: at, Fault: f, Record: shown, deed: d})
	}
	if deeds := memberDeeds[f.Kind]; f.ChangesMembers() {
		if !f.HasEffect { // The request may have been enough for a bug.
			deeds[0] = requested(f.Kind)
		}
		if deeds[1] == removed && f.Params["as"] == "learner" {
			deeds[0].does = strings.TrimSuffix(deeds[0].does, ", without data") + " as an empty learner"
		}
		if f.HasEffect || f.Course.Began() {
			add(MemberChange, f.injected, deeds[0])
		}
		if f.HasEffect && f.HasHeal && deeds[1] != (deed{}) && !t.isHealedOutOfOrder(f, node) {
			add(MemberChange, f.healing, deeds[1])
		}
		return changes
	}
	if !f.HasEffect {
		return nil
	}
	if d, damages := damageBy(f); damages {
		add(Damage, f.effective.Since(f.Inject), d)
	}
	switch effect := t.Effects.Of(f.Kind); {
	case effect.Process != histories.ProcessEnded:
	case !effect.Silences: // No record shows when such a fault reaches each of its nodes.
		add(Restart, f.effective, deed{"becomes a target of the fault " + f.Name, "became a target of the fault " + f.Name})
		changes[len(changes)-1].At = max(f.TookEffect, min(f.End(t.End()), running))
	case !f.IsHealing(running) || !t.mayRun(node, f.activeUntil()):
	case t.awaitsCrash(node, f.activeUntil()):
		add(Restart, f.healing, deed{"may restart", "may have restarted"})
	default:
		add(Restart, f.healing, restartAfter(f))
	}
	return changes
}

// requested returns the words for a change of a member that was not seen to take effect.
func requested(fault string) deed {
	goal := cmp.Or(map[string]string{"add": "join", "demote": "stop voting", "promote": "become a voter"}[fault],
		"leave")
	return deed{"is asked to " + goal, "was asked to " + goal}
}

// isHealedOutOfOrder reports whether a change of a member overlaps with another one, and the earlier of the two is
// healed first. The latest active change decides what the node is, so neither healing then undoes its own change.
func (t *Timeline) isHealedOutOfOrder(f *Fault, node string) bool {
	endsDuring := func(earlier, later *Fault) bool {
		end := earlier.activeUntil()
		return earlier.Inject < later.Inject && later.Inject < end && end < later.activeUntil()
	}
	for i := range t.Faults {
		other := &t.Faults[i]
		changesNode := other.HasEffect && other.ChangesMembers() && slices.Contains(other.Nodes, node)
		if changesNode && (endsDuring(f, other) || endsDuring(other, f)) {
			return true
		}
	}
	return false
}

// mayRun reports whether no fault keeps the process of a node from starting at a time.
func (t *Timeline) mayRun(node string, at time.Duration) bool {
	stop, change := t.StopAt(node, at), t.latestChange(node, at)
	isRemoved := memberDeeds[change.Kind][0] == removed && change.IsActive(at)
	return !isRemoved && (stop == nil || t.Effects.Of(stop.Kind).Process == histories.ProcessPaused)
}

// awaitsCrash reports whether a fault that ends processes has begun on a node, but has not taken effect. A crash at an
// fsync does so only when it has ended all of its nodes, and keeps the first ones down until then.
func (t *Timeline) awaitsCrash(node string, at time.Duration) bool {
	return slices.ContainsFunc(t.Faults, func(f Fault) bool {
		_, until := cmp.Or(f.effective, f.ended).Span()
		isOpen := f.Inject < at && (at < until || until == 0)
		return isOpen && t.Effects.Of(f.Kind).Process == histories.ProcessEnded && slices.Contains(f.Nodes, node)
	})
}

func restartAfter(f *Fault) deed {
	if (schedule.Planned{Fault: f.Kind, Params: f.Params}).WipesData() {
		return restartsEmpty
	}
	if f.LosesPower {
		return deed{"restarts after its power failure", "restarted from a power failure"}
	}
	return cmp.Or(map[string]deed{"late-start": {"starts for the first time", "started late"}}[f.Kind], restarts)
}

func damageBy(f *Fault) (d deed, damages bool) {
	switch {
	case f.about().Effect.ChangesFiles:
		return deed{"has its files changed", "had its files changed"}, true
	case !f.BreaksWrites():
		return deed{}, false
	case f.Tears():
		return deed{"has a torn write, of which only a part reaches the disk", "had a torn write"}, true
	}
	return deed{"gets a fault of its disk", "got a fault of its disk"}, true
}

// BreaksWrites reports whether the fault makes a disk fail, and not only slow.
func (f *Fault) BreaksWrites() bool { return f.about().Effect.DisturbsDisk && !f.SlowsDisk() }

// SlowsDisk reports whether the fault only makes the operations of a disk wait.
func (f *Fault) SlowsDisk() bool {
	return f.about().Effect.DisturbsDisk && (f.Params["kind"] == "slow" || f.Params["kind"] == "stall")
}

// ChangesMembers reports whether the fault is a change of the members.
func (f *Fault) ChangesMembers() bool { return memberDeeds[f.Kind] != [2]deed{} }

// Tears reports whether the fault lets only a part of a write reach the disk.
func (f *Fault) Tears() bool {
	return f.about().Effect.DisturbsDisk && strings.HasPrefix(f.Params["kind"], "torn")
}

// Origin is the last change of a node's state, with what decided the state that it left.
type Origin struct {
	Change
	// For a restart, these are the last damage and the last snapshot before it, if there are any.
	Damage, Snapshot *Change
}

// Changes returns the changes of an origin in their order.
func (o *Origin) Changes() (changes []Change) {
	for _, c := range []*Change{o.Damage, o.Snapshot, &o.Change} {
		if c != nil {
			changes = append(changes, *c)
		}
	}
	slices.SortStableFunc(changes, func(a, b Change) int { return cmp.Compare(a.At, b.At) })
	return changes
}

// Describe returns the origin in sentences.
func (o *Origin) Describe() string { return o.Statement().String() }

// Statement states the changes of the origin, each with what shows it.
func (o *Origin) Statement() (s statement.Statement) {
	for _, c := range o.Changes() {
		s = s.Then(c.Past())
		if c.Evidence != "" {
			s = s.Then(statement.New(c.Record, "", c.Evidence))
		}
	}
	return s
}

// OriginOf returns the last change in a period that has replaced the state of a node, or its place in the cluster; nil
// if there is none. A snapshot that the node takes or sends leaves its state as it is.
func (t *Timeline) OriginOf(node string, from, until time.Duration) *Origin {
	changes := t.changesBefore(node, until)
	lastOf := func(since, before time.Duration, kinds ...ChangeKind) *Change {
		for _, c := range slices.Backward(changes) {
			if since <= c.At && c.After <= before && slices.Contains(kinds, c.Kind) {
				c.At = min(c.At, before)
				return &c
			}
		}
		return nil
	}
	last := lastOf(from, until, Restart, Damage, MemberChange, Installation)
	if last == nil {
		return nil
	}
	o := &Origin{Change: *last}
	if o.Kind == Restart {
		recent, _ := t.Beginning(o.At)
		o.Damage = lastOf(min(from, recent), o.At, Damage) // a torn record can hide the entries that follow it
		o.Snapshot = lastOf(from, o.Fault.TookEffect, Installation, OwnSnapshot)
	}
	return o
}

// changesBefore is like [Timeline.ChangesOf], without the changes that a poll has seen, and that have probably come
// later. None has if the node has exited at that time.
func (t *Timeline) changesBefore(node string, until time.Duration) []Change {
	exits := slices.ContainsFunc(t.polls[node], func(p poll) bool { return p.at == until && !p.status.Up })
	return lists.Filter(t.ChangesOf(node, until), func(c Change) bool { return exits || c.After/2+c.At/2 <= until })
}

// MemberChangesIn returns the changes of all members in a period, in their order.
func (t *Timeline) MemberChangesIn(from, until time.Duration) (changes []Change) {
	for i := range t.Faults {
		for _, node := range t.Faults[i].Nodes {
			changes = append(changes, t.changesBy(&t.Faults[i], node, until)...)
		}
	}
	changes = lists.Filter(changes, func(c Change) bool { return c.Kind == MemberChange && from <= c.At && c.At <= until })
	slices.SortStableFunc(changes, func(a, b Change) int { return cmp.Compare(a.At, b.At) })
	return changes
}

// StopAt returns the fault that keeps a node paused or down at a time, or nil.
func (t *Timeline) StopAt(node string, at time.Duration) *Fault {
	return t.StopWhen(node, statement.Finding(at))
}

// StopWhen is like [Timeline.StopAt] at a record. It prefers a fault that has ended the process.
func (t *Timeline) StopWhen(node string, at statement.Record) (pause *Fault) {
	for i := range t.Faults {
		f := &t.Faults[i]
		switch effect := t.Effects.Of(f.Kind); {
		case !f.IsActiveWhen(at) || !slices.Contains(f.Nodes, node):
		case effect.Process == histories.ProcessEnded && effect.Silences:
			return f
		case effect.Process == histories.ProcessPaused:
			pause = f
		}
	}
	return pause
}
