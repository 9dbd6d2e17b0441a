package machines

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/workloads/jsondiff"
)

// comparison goes through the records in the order of their entries.
type comparison struct {
	observations
	localFields                     []string
	comparedResults, comparedStates int

	// varying has the fields that differed between two snapshots of one state, such as the time of the snapshot.
	varying map[string]bool
	// repeated has the states that were taken twice.
	repeated map[sampleID]bool
	// reproduced has for each field the entries after which it differed between two nodes, and was then taken again.
	reproduced map[string]map[uint64]bool
	// differsUnrestored has the fields that differed between machines of which none had loaded a snapshot.
	differsUnrestored map[kind]map[string]bool
	// differsUnreplayed has the fields that differed between the first processes of two nodes.
	differsUnreplayed map[string]bool

	windows map[*Machine]*window
	links   *links
}

// minReproductions is how often a second snapshot must have the order of the first to prove that this order is stored,
// because Go often lists a small map in the same order twice. Half as many are enough for a warning.
const minReproductions = 12

type sampleID struct {
	machine *Machine
	index   uint64
}

// window has the last state of a machine, and its results since then.
type window struct {
	sample  *record
	state   *content
	results []result
}

type result struct {
	*record
	content *content
}

// maxWindowResults bounds the memory of a window if states are taken rarely or never.
const maxWindowResults = 256

// Compare ends the recording, and returns what has differed before a time. A zero time means the whole test. It ignores
// the fields that the system file calls local. A long comparison calls progress regularly.
func (r *Recording) Compare(until time.Time, localFields []string, progress func()) []Observation {
	current = nil
	if len(r.records) == 0 {
		return nil
	}
	c := comparison{
		localFields: lists.Map(localFields, strings.ToLower), links: newLinks(), windows: make(map[*Machine]*window),
		varying: make(map[string]bool), repeated: make(map[sampleID]bool), reproduced: make(map[string]map[uint64]bool),
		differsUnrestored: map[kind]map[string]bool{applied: {}, sampled: {}}, differsUnreplayed: make(map[string]bool),
	}
	last := &r.records[len(r.records)-1]
	if r.isAmbiguous {
		c.noteLimit(last, "a process has several state machines, as for several Raft groups")
		return c.list()
	}
	byKind := make(map[kind][]*record)
	for i := range r.records {
		if one := &r.records[i]; until.IsZero() || one.time.Before(until) {
			byKind[one.kind] = append(byKind[one.kind], one)
		}
	}
	c.compareRepeated(byKind[repeated])
	c.compareEntries(slices.Concat(byKind[applied], byKind[sampled]), progress)
	c.compareSnapshots(byKind[persisted], byKind[restored])
	c.noteConstantSnapshots(byKind[sampled])
	c.noteLinkedFields()
	if r.limit != "" {
		c.noteLimit(last, r.limit)
	}
	c.note(evidence.MachinesCompared, last, "", "%d results of entries and %d states were compared between the nodes",
		c.comparedResults, c.comparedStates)
	return c.list()
}

func (c *comparison) isLocal(path jsondiff.Path) bool {
	return len(c.localFields) > 0 && slices.ContainsFunc(c.localFields, path.ToLower().IsWithin)
}

// differences leaves out the local fields.
func (c *comparison) differences(a, b *content) []difference {
	found, isKnown := b.compared[a]
	if isKnown || bytes.Equal(a.data, b.data) {
		return found
	}
	found = slices.DeleteFunc(allDifferences(a, b), func(d difference) bool { return c.isLocal(d.Path) })
	if b.compared == nil {
		b.compared = make(map[*content][]difference)
	}
	b.compared[a] = found
	return found
}

func (c *comparison) partsOf(d difference) []part {
	return slices.DeleteFunc(d.parts(), func(p part) bool { return c.isLocal(p.path) })
}

// compareRepeated finds the parts of a snapshot that vary although no entry is applied.
func (c *comparison) compareRepeated(records []*record) {
	for _, one := range records {
		c.repeated[sampleID{one.machine, one.index}] = true
		for _, d := range c.differences(&content{data: one.data}, &content{data: one.later}) {
			c.varying[d.field()] = true
			if d.isOfBytes() {
				c.noteLimit(one, "their snapshots are neither JSON nor gob, and two snapshots of one state differ; "+decoderAdvice)
			}
			if !d.isOrder() && c.isFirst(evidence.SnapshotsVary, d) {
				c.note(evidence.SnapshotsVary, one, "what changes the state outside of "+one.machine.functions.Apply,
					"the state of %s changed without an entry, so this part of it was not compared: %s", one.machine.node,
					d.describe("in one snapshot", "in the next"))
			}
		}
	}
}

// compareEntries ends where the nodes have applied different commands, because that explains all later differences.
func (c *comparison) compareEntries(records []*record, progress func()) {
	order := func(a, b *record) int {
		return cmp.Or(cmp.Compare(a.machine.group, b.machine.group), cmp.Compare(a.index, b.index), int(a.kind-b.kind))
	}
	slices.SortStableFunc(records, order)
	for len(records) > 0 {
		progress()
		count := 1
		for count < len(records) && order(records[0], records[count]) == 0 {
			count++
		}
		same := records[:count]
		records = records[count:]
		if other := slices.IndexFunc(same, func(one *record) bool { return one.digest != same[0].digest }); other >= 0 {
			c.noteCommands(same[0], same[other])
			return
		}
		if same[0].kind == sampled {
			c.compareStates(same)
		} else {
			c.compareResults(lists.Filter(same, func(one *record) bool { return !one.isReplay }))
		}
	}
}

func (c *comparison) noteCommands(a, b *record) {
	how := fmt.Sprintf("they differ on %s and %s after their first %d bytes", a.machine.node, b.machine.node,
		maxCommandBytes)
	if !bytes.Equal(a.command, b.command) {
		how = difference{jsondiff.Difference{Kind: otherBytes}, a.command, b.command}.between(a, b)
	}
	c.note(evidence.CommandsDiffer, b, "the log store and the transport, which must return each entry unchanged, and at "+
		"code that reuses the buffer of a command", "different commands were applied as entry %d: %s", a.index, how)
}

func (c *comparison) windowOf(m *Machine) *window {
	if c.windows[m] == nil {
		c.windows[m] = new(window)
	}
	return c.windows[m]
}

// compareResults compares the results of one entry.
func (c *comparison) compareResults(results []*record) {
	if len(results) == 0 {
		return
	}
	c.comparedResults += len(results) - 1
	contents := lists.Map(results, func(one *record) *content { return &content{data: one.data} })
	for i, one := range results {
		w := c.windowOf(one.machine)
		w.results = append(w.results[max(0, len(w.results)-maxWindowResults):], result{one, contents[i]})
		for _, d := range c.differences(contents[0], contents[i]) {
			c.noteDifference(evidence.ResultsDiffer, d, results[0], one)
		}
	}
}

// compareStates compares the states after one entry, and matches their differences with the results before them.
func (c *comparison) compareStates(samples []*record) {
	c.comparedStates += len(samples) - 1
	next := lists.Map(samples, func(one *record) *window { return &window{sample: one, state: &content{data: one.data}} })
	for _, own := range next[1:] {
		for _, d := range c.differences(next[0].state, own.state) {
			if c.varying[d.field()] {
				continue
			}
			if c.reproduced[d.field()] == nil {
				c.reproduced[d.field()] = make(map[uint64]bool)
			}
			if c.repeated[sampleID{own.sample.machine, own.sample.index}] {
				c.reproduced[d.field()][own.sample.index] = true
			}
			if !d.isOrder() || len(c.reproduced[d.field()]) >= minReproductions/2 {
				c.noteDifference(evidence.StatesDiffer, d, samples[0], own.sample)
			}
		}
		a, b := c.windowOf(samples[0].machine), c.windowOf(own.sample.machine)
		c.links.add(c.differentResults(a.results, b.results), c.pairOf(a, b), c.pairOf(next[0], own))
	}
	for _, w := range next {
		c.windows[w.sample.machine] = w
	}
}

// pairOf returns the states of two windows. It has no differences if they were not taken after the same entry.
func (c *comparison) pairOf(a, b *window) *statePair {
	pair := &statePair{samples: [2]*record{a.sample, b.sample}, contents: [2]*content{a.state, b.state}}
	if a.sample == nil || b.sample == nil || a.sample.index != b.sample.index {
		return pair
	}
	for _, d := range c.differences(a.state, b.state) {
		if d.isOfBytes() {
			pair.parts = []part{{of: d}}
		} else if !c.varying[d.field()] {
			pair.parts = append(pair.parts, c.partsOf(d)...)
		}
	}
	return pair
}

// differentResults returns what differs in the last entries of two machines. A large state is taken rarely, so the
// limit keeps the work of matching it in proportion to its size.
func (c *comparison) differentResults(ofA, ofB []result) (found []resultPart) {
	const mostParts = 1000
	byIndex := func(one result, index uint64) int { return cmp.Compare(one.index, index) }
	for _, b := range ofB {
		at, isShared := slices.BinarySearchFunc(ofA, b.index, byIndex)
		if !isShared {
			continue
		}
		for _, d := range c.differences(ofA[at].content, b.content) {
			for _, p := range c.partsOf(d) {
				found = append(found, resultPart{p, [2]*record{ofA[at].record, b.record}})
			}
		}
	}
	return found[max(0, len(found)-mostParts):]
}

// noteLinkedFields notes the first value that differs in both a result and the state.
func (c *comparison) noteLinkedFields() {
	for _, l := range c.links.all {
		if !c.links.isBeyondChance(l) || !c.isOfState(l) {
			continue
		}
		a, b := l.result.records[0], l.result.records[1]
		lookAt := c.lookAt(l.result.of, a, b)
		cause := cmp.Or(c.find(evidence.SnapshotTooNew), c.find(evidence.RestoreDiffers))
		if cause != nil && !c.differsUnrestored[applied][l.result.of.field()] {
			lookAt = cause.LookAt
		}
		c.note(evidence.MachinesDiverged, b, lookAt, "%s; and %s", describeRecords(l.result.of, a, b),
			describeRecords(l.state.of, l.samples[0], l.samples[1]))
		return
	}
}

// isOfState reports whether the value of a link belongs to the state, and not to the way in which it was written.
func (c *comparison) isOfState(l *link) bool {
	switch d := l.state.of; {
	case len(c.repeated) == 0:
		return false
	case d.isOfBytes() && l.hasDistinctiveValue:
		return l.hasSeveralPlaces || !c.varying[d.field()] // a snapshot has its own time only once
	case d.isOfBytes() && len(c.varying) > 0:
		return false
	case d.isOfBytes() || d.isOrder():
		return len(c.reproduced[d.field()]) >= minReproductions
	}
	return true
}

// compareSnapshots compares what the library has written and loaded with the states at those times.
func (c *comparison) compareSnapshots(written, loaded []*record) {
	differencesIn := func(one *record) []difference {
		return lists.Filter(c.differences(&content{data: one.data}, &content{data: one.later}), func(d difference) bool {
			isExplained := c.varying[d.field()] || one.kind == restored && c.differsUnrestored[sampled][d.field()]
			return len(c.repeated) > 0 && !isExplained
		})
	}
	for _, one := range written {
		f := one.machine.functions
		for _, d := range differencesIn(one) {
			if !d.isOrder() && c.isFirst(evidence.SnapshotTooNew, d) {
				lookAt := fmt.Sprintf("%s and %s: the first must copy the state, because further entries are applied before "+
					"the second writes it", f.Snapshot, f.Persist)
				c.note(evidence.SnapshotTooNew, one, lookAt, "the snapshot that %s wrote for entry %d has a later state: %s",
					one.machine.node, one.index, d.describe("after that entry", "in the snapshot"))
			}
		}
	}
	for _, one := range loaded {
		restore := one.machine.functions.Restore
		for _, d := range differencesIn(one) {
			if c.isFirst(evidence.RestoreDiffers, d) {
				c.note(evidence.RestoreDiffers, one, restore+", which must replace the whole state with the snapshot",
					"the state of %s differs from the snapshot that it has loaded: %s", one.machine.node,
					d.describe("in the snapshot", "after "+restore))
			}
		}
	}
}

// noteConstantSnapshots notes snapshots that never change, as when encoding/json gets only unexported fields. It also
// notes a table that is empty in all of them, because no comparison between the nodes can show what all omit.
func (c *comparison) noteConstantSnapshots(samples []*record) {
	const minEntries = 16 * sampleEvery
	if !slices.ContainsFunc(samples, func(one *record) bool { return one.index >= samples[0].index+minEntries }) {
		return
	}
	first := samples[0]
	lookAt := first.machine.functions.ofSnapshots() + ", which must cover all of the state"
	if !slices.ContainsFunc(samples, func(one *record) bool { return !bytes.Equal(one.data, first.data) }) {
		c.note(evidence.SnapshotsConstant, first, lookAt, "every snapshot had the same %d bytes, whatever had been applied",
			len(first.data))
		return
	}
	tables := emptyTables(first)
	for _, one := range samples {
		if len(tables) > 0 && one.machine.node == first.machine.node {
			stillEmpty := emptyTables(one)
			tables = lists.Filter(tables, func(name string) bool { return slices.Contains(stillEmpty, name) })
		}
	}
	tables = slices.DeleteFunc(tables, func(name string) bool {
		return slices.Contains(c.localFields, strings.ToLower(name))
	})
	if len(tables) > 0 {
		c.note(evidence.TablesEmpty, first, "", "no snapshot of a test had data in %s, so either no request writes there, "+
			"or %s omits it", words.SafeLine(lists.And(tables), maxTextBytes), first.machine.functions.Snapshot)
	}
}

// emptyTables returns the top-level members of a state that are null, or an empty object or list.
func emptyTables(sample *record) (names []string) {
	state := content{data: sample.data}
	state.decode()
	members, _ := state.document.(map[string]any)
	for name, value := range members {
		if value == nil || isComposite(value) && reflect.ValueOf(value).Len() == 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
