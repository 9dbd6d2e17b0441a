package jepsen

import (
	"fmt"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
	"github.com/capsize-raft/capsize/internal/histories/reading"
)

// beginning collects the evidence on whether a history has its beginning.
type beginning struct {
	cut        reading.Cut
	operations int   // so far, including those of the nemesis
	firstIndex int64 // or noIndex
	unopened   bool  // the file ends a vector that it has not begun
}

func (b *beginning) add(o *op) {
	if b.operations == 0 {
		b.firstIndex = o.index
	}
	b.operations++
}

// addUninvoked takes a whole history without invocations. A log has them, so if each of its processes completes only
// once, these are its last lines.
func (b *beginning) addUninvoked(all []op) {
	processes := make(map[int]bool)
	for i := range all {
		b.add(&all[i])
		processes[all[i].Process] = true
	}
	if len(all) > 0 && all[0].logged && len(processes) == len(all) {
		b.cut = reading.Cut{Likelihood: reading.CutLikely, Evidence: "the log has only completions"}
	}
}

// evidence returns what the operations show about the beginning. A high first :index shows nothing, because the
// history of one key has one too, and so does a history from which the nemesis was removed.
func (b *beginning) evidence() reading.Cut {
	switch {
	case b.cut.Likelihood != reading.NotCut:
		return b.cut
	case b.unopened && b.firstIndex != 0:
		return reading.Cut{Likelihood: reading.CutProven, Evidence: "the file ends a vector that it has not begun"}
	}
	return reading.Cut{}
}

// isOrphan reports whether an operation is a completion whose invocation may be in a missing part of the file. A log
// may lack any line, but in other formats that can only be the first operation of a process.
func (c *converter) isOrphan(o *op) bool {
	if o.Type == histories.Invoke || o.anonymous || o.Process < 0 {
		return false
	}
	if _, isOpen := c.open.Get(o.Process); isOpen {
		return false
	}
	return o.logged || c.reader.MayBeCut && c.beginning.firstIndex != 0 && !c.hasBegun(o.Process)
}

// maxTracked is the number of processes that may begin with a completion. Nearly all tests have fewer clients.
const maxTracked = 1 << 16

func (c *converter) hasBegun(process int) bool { return c.begun[process] || len(c.begun) == maxTracked }

// addOrphan notes a completion without an invocation, with the change that it may have made.
func (c *converter) addOrphan(o *op) {
	cut := &c.beginning.cut
	if cut.Likelihood != reading.CutProven {
		cut.Likelihood = reading.CutProven
		cut.Evidence = fmt.Sprintf("process %d completes :%s in line %d, but has not invoked it", o.Process, o.name, o.line)
	}
	c.noteProcess(o.Process)
	e := histories.Event{Process: o.Process, F: o.F, Key: o.Key}
	hasReason := o.Type == histories.Info && o.value.Kind == edn.Keyword
	layout := c.layout // a result must not change how the other operations are read
	_, err := c.convert(o, &e, nil)
	c.layout = layout
	c.hasSet = false
	switch {
	case o.Type == histories.Fail || o.F == "read":
		e = histories.Event{Process: o.Process, F: "read"}
	case err != nil || hasReason && !hasFields(e.F):
		e = histories.Event{Process: o.Process}
	}
	e.Revision = 0
	if o.subtracts {
		edn.Negate(&e)
	}
	cut.Orphans = append(cut.Orphans, e)
}

func (c *converter) noteProcess(process int) {
	if c.reader.MayBeCut && c.beginning.firstIndex != 0 && len(c.begun) < maxTracked {
		c.begun[process] = true
	}
}
