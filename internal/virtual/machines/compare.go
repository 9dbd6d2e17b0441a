package machines

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/jsondiff"
)

// Report has the first finding of each kind, or nil.
type Report struct {
	// Diverged is a violation: an entry had different results, and the states differed soon afterwards.
	Diverged *Finding
	// A correct application can have each of the others.
	TooNew  *Finding // a snapshot has a later state than that of its index
	Restore *Finding // the state after a restore is not that of the snapshot
	States  *Finding
	Results *Finding

	Summary   *Finding
	Limit     string // why not everything was compared
	IsLowered bool   // the library has taken snapshots more often than the program asks for
}

// Finding is a difference between state machines.
type Finding struct {
	Time   time.Time
	Text   string
	LookAt string // the function of the application
}

// comparison goes through the records in the order of their entries.
type comparison struct {
	Report
	results, states int // that were compared

	// What follows tells the state from the other parts of a snapshot, such as its time or the name of its node.
	isRepeated bool                                         // some state was taken twice
	varying    map[string]bool                              // the fields that differed then
	initial    map[[2]*Machine]map[jsondiff.Difference]bool // what differed when two machines were first compared
	local      map[string]bool                              // the fields of that, unless one had loaded a snapshot

	suspects map[*Machine]suspect
	harmless map[string]int // by field: how often it differed in a result, while the states did not
}

// suspect is a result that differs from an earlier one of its entry.
type suspect struct {
	jsondiff.Difference
	first, second *record
	isReplay      bool // the node has applied the entry before, and has loaded no snapshot since its start
}

// Compare ends the recording, and compares what has happened before a time. A zero time means all of it.
func (r *Recording) Compare(until time.Time) Report {
	current = nil
	c := comparison{
		Report: Report{IsLowered: r.isLowered}, varying: make(map[string]bool), local: make(map[string]bool),
		initial:  make(map[[2]*Machine]map[jsondiff.Difference]bool),
		suspects: make(map[*Machine]suspect), harmless: make(map[string]int),
	}
	if r.isAmbiguous {
		c.Limit = "a process has several of them, as for several Raft groups"
		return c.Report
	}
	c.Limit = r.ended
	byKind := make(map[kind][]*record)
	for i := range r.records {
		if one := &r.records[i]; until.IsZero() || one.time.Before(until) {
			byKind[one.kind] = append(byKind[one.kind], one)
		}
	}
	for _, one := range byKind[repeated] {
		c.isRepeated = true
		for _, d := range stateDifferences(one.data, one.later) {
			c.varying[d.Field("")] = true
		}
	}
	diverged := c.compareEntries(slices.Concat(byKind[applied], byKind[sampled]))
	c.compareSnapshots(byKind[persisted], byKind[restored])
	if cause := cmp.Or(c.TooNew, c.Restore); diverged != nil && cause != nil && diverged.followsRestore() {
		c.Diverged.LookAt = cause.LookAt
	}
	if c.results > 0 {
		text := fmt.Sprintf("%d results of entries and %d states were compared between the nodes", c.results, c.states)
		c.Summary = &Finding{Time: r.records[len(r.records)-1].time, Text: text}
	}
	return c.Report
}

// compareEntries returns the first suspect that the states confirm. It ends where the nodes have applied different
// commands, because that is not the fault of their state machines.
func (c *comparison) compareEntries(records []*record) (confirmed *suspect) {
	order := func(a, b *record) int {
		return cmp.Or(cmp.Compare(a.machine.group, b.machine.group), cmp.Compare(a.index, b.index), int(a.kind-b.kind))
	}
	slices.SortStableFunc(records, order)
	for len(records) > 0 && confirmed == nil {
		count := 1
		for count < len(records) && order(records[0], records[count]) == 0 {
			count++
		}
		same := records[:count]
		records = records[count:]
		switch {
		case same[0].kind == sampled:
			confirmed = c.compareStates(same)
		case slices.ContainsFunc(same, func(one *record) bool { return one.entry != same[0].entry }):
			c.Limit = "the nodes have applied different entries"
			return nil
		default:
			c.compareResults(same)
		}
	}
	return confirmed
}

func (c *comparison) compareResults(ofEntry []*record) {
	first := ofEntry[0]
	for i, second := range ofEntry[1:] {
		c.results++
		if earlier, is := c.suspects[second.machine]; is && c.isNew(earlier) || bytes.Equal(first.data, second.data) {
			continue
		}
		a, _ := jsondiff.Parse(first.data)
		b, _ := jsondiff.Parse(second.data)
		isOfNode := func(one *record) bool { return one.machine.node == second.machine.node }
		for _, d := range jsondiff.Compare(a, b) {
			s := suspect{d, first, second, !second.isRestored && slices.ContainsFunc(ofEntry[:i+1], isOfNode)}
			c.suspects[second.machine] = s
			if c.Results == nil {
				c.Results = s.finding()
			}
			if c.isNew(s) {
				break
			}
		}
	}
}

// isNew reports whether a suspect has no harmless explanation, such as a field that has always been local.
func (c *comparison) isNew(s suspect) bool {
	const enough = 3
	return !s.isReplay && c.harmless[s.Field("")] < enough
}

// compareStates compares the states after one entry, and returns a suspect that they confirm.
func (c *comparison) compareStates(states []*record) *suspect {
	c.states += len(states) - 1
	for i, own := range states {
		s, isSuspected := c.suspects[own.machine]
		other := states[0]
		hadOtherResult := func(one *record) bool { return isSuspected && one.machine == s.first.machine }
		if at := slices.IndexFunc(states, hadOtherResult); at >= 0 {
			other = states[at]
		} else if i == 0 {
			continue
		}
		arisen, isDecided := c.arisenBetween(other, own)
		if !isDecided {
			continue
		}
		delete(c.suspects, own.machine)
		if len(arisen) == 0 {
			if isSuspected {
				c.harmless[s.Field("")]++
			}
			continue
		}
		// The file of a database depends on its history, so other bytes alone say little.
		isOpaque := arisen[0].Kind == opaque
		text := fmt.Sprintf("after entry %d the state differs: %s", own.index, between(arisen[0], other, own))
		if isSuspected && (!isOpaque || c.isNew(s)) {
			c.Diverged = s.finding()
			c.Diverged.Text += "; and " + text
			return &s
		}
		if c.States == nil && !isOpaque {
			c.States = &Finding{Time: own.time, Text: text, LookAt: suspect{first: other, second: own}.lookAt()}
		}
	}
	return nil
}

// arisenBetween returns the differences that two machines did not have when they were first compared. It decides
// nothing that first time, or without a second snapshot of some state.
func (c *comparison) arisenBetween(a, b *record) (arisen []jsondiff.Difference, isDecided bool) {
	all := c.differences(a.data, b.data)
	pair := [2]*Machine{a.machine, b.machine}
	if initial, wasCompared := c.initial[pair]; wasCompared {
		arisen = lists.Filter(all, func(d jsondiff.Difference) bool { return !initial[d] })
		return arisen, c.isRepeated || len(arisen) == 0
	}
	c.initial[pair] = lists.Set(all)
	for _, d := range all {
		if !a.isRestored && !b.isRestored {
			c.local[d.Field("")] = true
		}
	}
	return nil, false
}

func (c *comparison) differences(a, b []byte) []jsondiff.Difference {
	return slices.DeleteFunc(stateDifferences(a, b), func(d jsondiff.Difference) bool { return c.varying[d.Field("")] })
}

// compareSnapshots compares what the library has written and loaded with the states at those times.
func (c *comparison) compareSnapshots(written, loaded []*record) {
	firstIn := func(records []*record) (*record, jsondiff.Difference) {
		for _, one := range records {
			for _, d := range c.differences(one.data, one.later) {
				if c.isRepeated && !c.local[d.Field("")] {
					return one, d
				}
			}
		}
		return nil, jsondiff.Difference{}
	}
	if one, d := firstIn(written); one != nil {
		f := one.machine.functions
		c.TooNew = &Finding{
			Time: one.time,
			Text: fmt.Sprintf("the snapshot that %s wrote for entry %d has a later state: %s", one.machine.node, one.index,
				describe(d, "after that entry", "in the snapshot")),
			LookAt: fmt.Sprintf("%s and %s: the first must copy the state, because further entries are applied before the "+
				"second writes it", f.Snapshot, f.Persist),
		}
	}
	if one, d := firstIn(loaded); one != nil {
		restore := one.machine.functions.Restore
		c.Restore = &Finding{
			Time: one.time,
			Text: fmt.Sprintf("the state of %s is not that of the snapshot that it has loaded: %s", one.machine.node,
				describe(d, "in the snapshot", "after "+restore)),
			LookAt: restore + ", which must replace the whole state by that of the snapshot",
		}
	}
}

func (s suspect) finding() *Finding {
	text := fmt.Sprintf("%s returned different results for entry %d: %s", s.second.machine.functions.Apply,
		s.second.index, between(s.Difference, s.first, s.second))
	return &Finding{Time: s.second.time, Text: text, LookAt: s.lookAt()}
}

func (s suspect) followsRestore() bool { return s.first.isRestored || s.second.isRestored }

func (s suspect) lookAt() string {
	f := s.second.machine.functions
	switch {
	case s.followsRestore():
		return fmt.Sprintf("%s and %s, which must cover all that %s depends on, because the nodes agreed until one had "+
			"loaded a snapshot", f.Snapshot, f.Restore, f.Apply)
	case s.isReplay:
		return f.Apply + ", which gets old entries again after a restart, and must then reach the same state"
	}
	return f.Apply + ", which must depend on no clock, random number, order of a map or state outside of the log"
}

// between describes a difference between the records of two machines, which may be of one node.
func between(d jsondiff.Difference, a, b *record) string {
	if a.machine.node == b.machine.node {
		return describe(d, "on "+a.machine.node, "in another of its processes")
	}
	return describe(d, "on "+a.machine.node, "on "+b.machine.node)
}
