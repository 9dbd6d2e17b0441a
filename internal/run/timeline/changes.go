package timeline

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Change is something other than an entry of the log that has changed the state of a node.
type Change struct {
	Node string
	Kind ChangeKind
	// It happened between After and At. They differ only for what a poll has seen.
	After, At time.Duration
	Fault     *Fault // that caused it; nil for a snapshot
	// Evidence is a sentence that says what shows a snapshot. It may quote the node.
	Evidence string

	deed deed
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

// DidAt is like [Change.Did], but adds the time. A change of a member can take effect long after its request.
func (c Change) DidAt() string {
	if c.Kind == MemberChange && c.Fault.HasEffect {
		return c.Did() + " following a request at " + checkers.Clock(c.At)
	}
	return c.Did() + " at " + checkers.Clock(c.At)
}

// A change of a member has the time of its request, when it has only begun.
var (
	restarts = deed{"restarts", "restarted"}
	added    = deed{"is being added", "was added"}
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
	add := func(kind ChangeKind, at time.Duration, d deed) {
		changes = append(changes, Change{Node: node, Kind: kind, After: at, At: at, Fault: f, deed: d})
	}
	if deeds := memberDeeds[f.Kind]; f.ChangesMembers() {
		switch {
		case f.HasEffect:
			add(MemberChange, f.Inject, deeds[0])
		case f.Course.Began(): // the request may have been enough for a bug
			add(MemberChange, f.Inject, requested(f.Kind))
		}
		if f.HasEffect && f.HasHeal && deeds[1] != (deed{}) && !t.isHealedOutOfOrder(f, node) {
			add(MemberChange, f.Heal, deeds[1])
		}
		return changes
	}
	if !f.HasEffect {
		return nil
	}
	if d, damages := damageBy(f); damages {
		add(Damage, f.TookEffect, d)
	}
	switch effect := t.Effects.Of(f.Kind); {
	case effect.Process != histories.ProcessEnded:
	case f.IsHealing(running):
		add(Restart, f.activeUntil(), restartAfter(f))
	case !effect.Silences: // it restarts its nodes while it is active
		add(Restart, t.lastReturn(node, f.TookEffect+1, running), restartAfter(f))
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
		return earlier.Inject < later.Inject && later.IsActive(earlier.activeUntil())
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

// lastReturn returns when the polls last saw a node come up in a period; its beginning if they did not.
func (t *Timeline) lastReturn(node string, from, until time.Duration) time.Duration {
	polls := t.polls[node]
	for i := len(polls) - 1; i > 0 && polls[i].at > from; i-- {
		if polls[i].at <= until && polls[i].status.Up && !polls[i-1].status.Up {
			return polls[i].at
		}
	}
	return from
}

// restartDeeds has the words for the faults whose restart is told in a special way.
var restartDeeds = map[string]deed{
	"late-start": {"starts for the first time", "started late"},
	"upgrade":    {"restarts in another release", "was upgraded"},
}

func restartAfter(f *Fault) deed {
	if (schedule.Planned{Fault: f.Kind, Params: f.Params}).WipesData() {
		return restartsEmpty
	}
	if f.LosesPower {
		return deed{"restarts after its power failure", "restarted from a power failure"}
	}
	return cmp.Or(restartDeeds[f.Kind], restarts)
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
	return deed{"gets errors from its disk", "got errors from its disk"}, true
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
func (o *Origin) Describe() string {
	parts := lists.Map(o.Changes(), Change.DidAt)
	text := o.Node + " " + lists.And(parts) + "."
	for _, c := range o.Changes() {
		text = strings.TrimSpace(text + " " + c.Evidence)
	}
	return text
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
	return lists.Filter(t.ChangesOf(node, until), func(c Change) bool {
		return c.After+(c.At-c.After)/2 <= until || t.exitsAt(node, until)
	})
}

func (t *Timeline) exitsAt(node string, at time.Duration) bool {
	return slices.ContainsFunc(t.polls[node], func(p poll) bool { return p.at == at && !p.status.Up })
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
	for i := range t.Faults {
		f := &t.Faults[i]
		effect := t.Effects.Of(f.Kind)
		isStop := effect.Process == histories.ProcessPaused || effect.Process == histories.ProcessEnded && effect.Silences
		if isStop && f.IsActive(at) && slices.Contains(f.Nodes, node) {
			return f
		}
	}
	return nil
}
