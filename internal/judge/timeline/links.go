package timeline

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/statement"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// CutAt returns the links that were certainly cut at a time, as in [histories.Fault].Cut.
func (t *Timeline) CutAt(at time.Duration) (links []string) {
	for i := range t.faults {
		if f := &t.faults[i]; f.IsActive(at) {
			links = append(links, f.Cut...)
		}
	}
	return links
}

// CutWhen is like [Timeline.CutAt] at a record, and includes the cuts of probes. It also returns their last change.
func (t *Timeline) CutWhen(r statement.Record) (links []string, since statement.Record) {
	note := func(change statement.Record) {
		if change.Exists() && change.Compare(r) <= 0 && since.Compare(change) <= 0 {
			since = change
		}
	}
	for i := range t.faults {
		if f := &t.faults[i]; f.mayCut() {
			note(f.effective)
			note(f.ended)
			if f.IsActiveWhen(r) {
				links = append(links, f.Cut...)
			}
		}
	}
	for _, node := range t.Nodes {
		key, record := t.LastRequest(node, r, evidence.IsolationRequested, evidence.MutingRequested, evidence.ReturnRequested)
		note(record)
		for _, other := range t.Nodes {
			if other != node && record.Exists() && key != evidence.ReturnRequested {
				links = append(links, node+">"+other)
			}
			if other != node && key == evidence.IsolationRequested {
				links = append(links, other+">"+node)
			}
		}
	}
	return links, since
}

// UnsureWhen returns the links that may have been cut or disturbed at a record, and states the faults that leave them
// in doubt. A partition changes its links at an unknown time while it is injected or healed. The history does not list
// the links of any other fault, nor those of a partition that flaps.
func (t *Timeline) UnsureWhen(r statement.Record) (links []string, said statement.Statement) {
	for i := range t.Faults {
		f := &t.Faults[i]
		isOpen := f.injected.Compare(r) <= 0 && (!f.ended.Exists() || r.Compare(f.ended) < 0)
		name := "The fault " + f.Name
		if f.Detail != "" { // Several faults of one name can overlap.
			name += " (" + f.Detail + ")"
		}
		switch {
		case !isOpen || !f.mayCut() || f.IsActiveWhen(r) && len(f.Cut) > 0:
			continue
		case f.IsActiveWhen(r):
			said = said.Then(statement.New(f.effective, name, "is active"))
		case f.healing.Exists() && f.healing.Compare(r) <= 0:
			said = said.Then(statement.New(f.healing, name, "is being healed"))
		default:
			said = said.Then(statement.New(f.injected, name, "is being injected"))
		}
		links = append(links, f.Cut...)
		if len(f.Cut) == 0 {
			links = schedule.PairNames(schedule.AllPairs(t.Nodes))
		}
	}
	return links, said
}

// mayCut reports whether a fault can keep messages from arriving. One that the user describes can do anything.
func (f *Fault) mayCut() bool {
	effect := f.about().Effect
	return len(f.Cut) > 0 || effect.Links && f.Params["kind"] != "delay" || effect.Spreads && !effect.MovesReplicas
}

// IsIsolatedFrom is like [Timeline.IsIsolated] from the beginning of an operation on. In virtual time a partition can
// follow that operation within the same nanosecond.
func (t *Timeline) IsIsolatedFrom(node string, op histories.Operation, to time.Duration) bool {
	links, _ := t.CutWhen(statement.Request(op))
	return t.IsIsolated(node, op.Call, to) && t.LeavesMinority(links, node, op.Call)
}

// cutDuring returns the links that were cut for all of a period, even if one partition replaced another.
func (t *Timeline) cutDuring(from, to time.Duration) []string {
	links := t.CutAt(from)
	for i := 0; i < len(t.faults) && len(links) > 0; i++ {
		if healed := t.faults[i].activeUntil(); from < healed && healed < to {
			remaining := t.CutAt(healed)
			links = lists.Filter(links, func(link string) bool { return slices.Contains(remaining, link) })
		}
	}
	return links
}

// IsIsolated reports whether a node was in a minority of the voters for all of a period.
func (t *Timeline) IsIsolated(node string, from, to time.Duration) bool {
	links := t.cutDuring(from, to)
	return len(links) > 0 && t.LeavesMinority(links, node, from) && t.LeavesMinority(links, node, to)
}

// LeavesMinority reports whether cut links, as in [histories.Fault].Cut, keep a node from exchanging messages with a
// majority of the voters at a time, even through other nodes. A vote that is unsure counts in favour of the node.
func (t *Timeline) LeavesMinority(cut []string, node string, at time.Duration) bool {
	reached := reachedFrom(node, cut, t.Nodes)
	if _, unsure := t.VotersAt(at); len(unsure) == len(t.Nodes) {
		return len(reached) == 1 && len(t.Nodes) > 1
	}
	return slices.Contains(t.Nodes, node) && !t.IsMajorityAt(reached, at)
}

// Reaches reports whether the messages of one node may have arrived at another at some time of a period.
func (t *Timeline) Reaches(sender, receiver string, from, to time.Duration) bool {
	return !slices.Contains(t.cutDuring(from, to), sender+">"+receiver)
}

// reachedFrom returns a node, and those with which it can exchange messages directly or through others.
func reachedFrom(node string, cut, nodes []string) []string {
	reached := []string{node}
	for i := 0; i < len(reached); i++ {
		for _, other := range nodes {
			if !slices.Contains(reached, other) && !slices.Contains(cut, reached[i]+">"+other) &&
				!slices.Contains(cut, other+">"+reached[i]) {
				reached = append(reached, other)
			}
		}
	}
	return reached
}
