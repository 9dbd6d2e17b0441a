package jepsen

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/memory"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
	"github.com/capsize-raft/capsize/internal/histories/reading"
)

// scan converts all operations. It reads the beginning of the text twice, first for the layout.
func (c *converter) scan(r io.Reader) error {
	beginning := new(bytes.Buffer)
	var p preview
	err := c.each(io.TeeReader(r, beginning), func(o *op) error {
		p.add(o, c.function(o))
		if p.suffices(beginning.Len()) {
			return errEnough
		}
		return nil
	})
	if err != nil && !errors.Is(err, errEnough) {
		return err
	}
	r = io.MultiReader(beginning, r)
	if c.reader.Sorted || len(p.sample) > 0 && !p.invocations {
		return c.scanInMemory(r)
	}
	c.begin(p.sample)
	return c.each(r, c.add)
}

var errEnough = errors.New("the preview is complete")

// each calls visit with each operation of a text, which is valid only during the call.
func (c *converter) each(r io.Reader, visit func(*op) error) error {
	source := edn.NewReader(r)
	if c.reader.Syntax == JSON {
		source = edn.NewJSONReader(r)
	}
	source.ByValue = true
	next := func(o *op) error { return c.next(source, o) }
	if c.reader.Syntax == Log {
		next = newLogReader(r, source, c.skippedLines).next
	} else if _, err := source.Enter(); err != nil {
		return fmt.Errorf("read a Jepsen history: %w", err)
	}
	var o op // one for all, since a history has many
	for {
		err := next(&o)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if errors.Is(err, edn.ErrNoBeginning) && c.reader.MayBeCut {
			c.beginning.unopened = true
			return nil
		}
		if err != nil {
			return fmt.Errorf("read a Jepsen history: %w", err)
		}
		if err := visit(&o); err != nil {
			return err
		}
	}
}

// The bounds of a preview.
const (
	previewed      = 10_000    // operations, unless none of them reads
	previewedSize  = 1 << 19   // forms within them
	maxPreview     = 128 << 20 // bytes of text, even if none reads
	maxSampledSize = 1 << 16   // forms within an operation that is kept
	lateSamples    = 100       // operations of each name that are kept beyond the first ones
)

// preview has the operations of clients that decide the layout. These are the first ones, and if they only load data,
// also some up to the first read, because only a read shows whether [1 2] is a value or has a key.
type preview struct {
	sample      []op
	count, size int
	late        map[string]int // by name: operations in the sample beyond the first ones
	invocations bool           // the history has some
	phase       phase
}

// phase is what the clients of a history have done so far.
type phase uint8

const (
	starting phase = iota // nothing that tells the layout
	loading               // changes, but no reads
	observing
)

// add looks at the next operation, whose function is f.
func (p *preview) add(o *op, f string) {
	isLate := p.count >= previewed || p.size >= previewedSize
	p.count++
	p.size += o.size
	if o.Process < 0 {
		return
	}
	p.invocations = p.invocations || o.Type == histories.Invoke
	switch f {
	case "read", "read-init", "get", "range", "watch", "dequeue", "drain":
		p.phase = observing
	case "write", "put", "cas", "delete", "add", "append", "enqueue":
		p.phase = max(p.phase, loading)
	}
	if isLate && (p.late[f] == lateSamples || len(p.late) == reading.MaxNames) {
		return
	}
	if isLate {
		if p.late == nil {
			p.late = make(map[string]int)
		}
		p.late[f]++
	}
	sampled := *o
	if o.size > maxSampledSize {
		sampled.value = outline(&o.value)
	}
	p.sample = append(memory.Grow(p.sample, 1), sampled.clone())
}

// outline returns a large value without the elements, which do not matter to the layout.
func outline(v *edn.Value) edn.Value {
	collection := edn.Value{Kind: edn.Set}
	if pair(v) && len(v.Items[0].Items) < maxSampledSize {
		return edn.Value{Kind: edn.Vector, Items: []edn.Value{v.Items[0], collection}}
	}
	return collection
}

func (p *preview) suffices(bytes int) bool {
	return bytes > maxPreview || p.phase != loading && (p.count >= previewed || p.size >= previewedSize)
}

// scanInMemory converts operations that must be sorted, or that have no invocations.
func (c *converter) scanInMemory(r io.Reader) error {
	var all []op
	err := c.each(r, func(o *op) error {
		all = append(all, o.clone())
		return nil
	})
	if err != nil {
		return err
	}
	if c.reader.Sorted {
		sortOperations(all)
	}
	if !slices.ContainsFunc(all, func(o op) bool { return o.Process >= 0 && o.Type == histories.Invoke }) {
		c.uninvoked = true
		c.beginning.addUninvoked(all)
		all = withInvocations(all)
	}
	c.begin(all)
	for i := range all {
		if err := c.add(&all[i]); err != nil {
			return err
		}
	}
	return nil
}

func sortOperations(all []op) {
	if slices.ContainsFunc(all, func(o op) bool { return o.Process >= 0 && o.index == noIndex }) {
		slices.SortStableFunc(all, func(a, b op) int { return cmp.Compare(a.Time, b.Time) })
		return
	}
	slices.SortStableFunc(all, func(a, b op) int { return cmp.Compare(a.index, b.index) })
}

// withInvocations adds an invocation for each completion, at the earliest possible time, so that no order is assumed
// that the history does not show. Operations without :process are each of a process of their own.
func withInvocations(completions []op) []op {
	var all []op
	following := make([]int, len(completions)) // the next operation of the same process; 0: none
	last := make(map[int]int)
	for i := range completions {
		o := &completions[i]
		if o.anonymous {
			o.anonymous = false
			o.Process = maxProcess/2 + i
		}
		before, hasBefore := last[o.Process]
		switch {
		case o.Process < 0:
		case hasBefore:
			following[before] = i
		default:
			all = append(all, invocationFor(o))
		}
		last[o.Process] = i
	}
	for i := range completions {
		all = append(all, completions[i])
		if next := following[i]; next > 0 {
			all = append(all, invocationFor(&completions[next]))
		}
	}
	return all
}

func invocationFor(completion *op) op {
	return op{
		Process: completion.Process, F: completion.F, Key: completion.Key, Node: completion.Node,
		Stale: completion.Stale, Final: completion.Final,
		value: completion.value, offsets: completion.offsets, rewinds: completion.rewinds,
		line: completion.line, index: noIndex,
	}
}

// orderWatch finds the first operation of a client whose place contradicts its :index, or its :time if it has no index.
// With an index, a time that goes back means nothing by itself, since Jepsen reads the clock before it numbers an
// operation.
type orderWatch struct {
	last     stamp
	disorder string
}

// stamp is what an operation says about its place.
type stamp struct {
	line        int
	index, time int64
	timed       bool
}

func (w *orderWatch) add(o *op) {
	if w.disorder != "" || o.index == noIndex && !o.timed {
		return
	}
	before := w.last
	w.last = stamp{line: o.line, index: o.index, time: int64(o.Time), timed: o.timed}
	timed := o.timed && before.timed
	earlier := timed && w.last.time < before.time
	indexed := o.index != noIndex && before.index != noIndex
	switch {
	case indexed && o.index < before.index && (earlier || !timed):
		w.disorder = fmt.Sprintf("line %d has :index %d, but line %d has %d", o.line, o.index, before.line, before.index)
	case !indexed && earlier:
		w.disorder = fmt.Sprintf("line %d has :time %d, but line %d has %d", o.line, w.last.time, before.line, before.time)
	}
}
