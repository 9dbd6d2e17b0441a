package historyfile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/workloads/eventual"
)

// prelude has indeterminate operations that stand for the missing beginning of a history: the changes whose completions
// have no invocation, and one for each value that must have been there.
type prelude struct {
	events []histories.Event
	late   string // as in [cut]
	// mayLackChanges: a change of the missing part may still be pending, and what it was is not known.
	mayLackChanges bool
	repeats        bool // a value is written twice

	workload   string
	operations []histories.Operation // of the file
	written    map[keyedValue]bool
	assumed    map[keyedValue]bool
}

type keyedValue struct {
	key   string
	value int64
}

func newPrelude(h *History, events []histories.Event) *prelude {
	p := &prelude{
		workload: h.report.Workload, written: make(map[keyedValue]bool), assumed: make(map[keyedValue]bool),
		operations: slices.DeleteFunc(histories.Operations(events), histories.Operation.IsInitial),
	}
	p.mayLackChanges = p.lacksProcesses(h.report.Cut.Orphans)
	for _, orphan := range h.report.Cut.Orphans {
		p.addOrphan(orphan, h.content.empties)
	}
	for i := range p.operations {
		op := &p.operations[i]
		if op.Type != histories.Fail || p.workload != "register" { // elsewhere, no other change has its value
			p.noteWrites(op.F, op.Key, op.Input)
		}
	}
	switch p.workload {
	case "counter":
		p.addSums()
	case mutex:
		p.addHolders()
	case "register", "set", "list-append", "queue", "list-transactions", "register-transactions", multiRegister,
		eventual.GSet, eventual.Broadcast:
		p.addValues()
	}
	return p
}

// lacksProcesses reports whether a process is missing whose number is below that of another one. Jepsen replaces a
// process whose operation has timed out by one with a higher number.
func (p *prelude) lacksProcesses(orphans []histories.Event) bool {
	present := make(map[int]bool)
	highest := -1
	note := func(process int) {
		if process < grounds.FirstAssumedProcess {
			present[process] = true
			highest = max(highest, process)
		}
	}
	for i := range p.operations {
		note(p.operations[i].Process)
	}
	for i := range orphans {
		note(orphans[i].Process)
	}
	return len(present) <= highest
}

func (p *prelude) add(f, key string, value histories.Value) {
	process := grounds.FirstAssumedProcess + len(p.events)
	p.events = append(p.events, histories.Event{Process: process, F: f, Key: key, Value: value})
}

// addOrphan adds the change of a completion without an invocation.
func (p *prelude) addOrphan(e histories.Event, empties bool) {
	isKnown := slices.Contains(strings.Fields(knownOperations[p.workload]), e.F)
	e.F = cmp.Or(otherNames[p.workload][e.F], e.F)
	switch {
	case e.F == "read" || e.F == "generate" || e.F == "echo":
		return
	case e.F == "dequeue" || e.F == "acquire" || e.F == "release":
		e.Value = histories.Nil
	case e.F == "delete" && empties && p.workload == "register":
		e.F, e.Value = "write", histories.Int(noValue)
	case e.F == "txn":
		steps, _ := e.Value.Micros()
		steps = slices.DeleteFunc(slices.Clone(steps), func(m histories.Micro) bool { return m.F == "r" })
		if len(steps) == 0 {
			return
		}
		e.Value = histories.Micros(steps...)
	case !hasArgument(e):
		isKnown = false
	}
	if !isKnown {
		p.mayLackChanges = true
		return
	}
	p.add(e.F, e.Key, e.Value)
	p.noteWrites(e.F, e.Key, e.Value)
}

// hasArgument reports whether the value of a completion can be the argument of its change.
func hasArgument(e histories.Event) bool {
	values, _ := e.Value.Ints()
	switch e.F {
	case "cas":
		return len(values) == 2
	case "transfer":
		return len(values) == 3
	case "delete":
		return e.Value.IsNil()
	case "write", "add", "append", "enqueue":
		return kindOf(e.Value) == number || kindOf(e.Value) == text && !isAcknowledgement(e.Value)
	}
	return false
}

func (p *prelude) noteWrites(f, key string, argument histories.Value) {
	steps, _ := argument.Micros()
	for _, m := range steps {
		if m.F != "r" {
			p.noteWrites(m.F, m.Key, m.Value)
		}
	}
	value, writes := argument.Int()
	if pair, _ := argument.Ints(); f == "cas" && len(pair) == 2 {
		value, writes = pair[1], true
	}
	if writes {
		p.repeats = p.repeats || p.written[keyedValue{key, value}]
		p.written[keyedValue{key, value}] = true
	}
}

// observation is a value or a list of elements that an operation has found in a key.
type observation struct {
	key   string
	value histories.Value
}

// observations returns what an operation has found. An indeterminate compare-and-swap may have found what it expected.
func observations(op *histories.Operation) (found []observation) {
	pair, _ := op.Input.Ints()
	switch {
	case op.Refused && kindOf(op.Output) != list, op.Type == histories.OK && (op.F == "read" || op.F == "dequeue"):
		return []observation{{op.Key, op.Output}}
	case op.F == "cas" && len(pair) == 2 && op.Type != histories.Fail:
		return []observation{{op.Key, histories.Int(pair[0])}}
	}
	steps, _ := op.Output.Micros()
	for _, m := range steps {
		if m.F == "r" {
			found = append(found, observation{m.Key, m.Value})
		}
	}
	return found
}

func elementsOf(v histories.Value) []int64 {
	if n, is := v.Int(); is {
		return []int64{n}
	}
	elements, _ := v.Elements()
	return elements
}

// settled returns the event from which on the initial state of each key cannot be new to an operation: the first
// completion of one that has seen all of that state, or has replaced it.
func (p *prelude) settled() map[string]int {
	first := make(map[string]int)
	note := func(key string, op *histories.Operation) {
		if before, known := first[key]; !known || op.Returned < before {
			first[key] = op.Returned
		}
	}
	for i := range p.operations {
		op := &p.operations[i]
		if op.Type != histories.OK {
			continue
		}
		if op.F == "write" {
			note(op.Key, op)
		}
		steps, _ := op.Input.Micros()
		for _, m := range steps {
			if m.F == "w" {
				note(m.Key, op)
			}
		}
		for _, o := range observations(op) {
			element, found := o.value.Int()
			if op.F != "dequeue" || !found || p.written[keyedValue{o.key, element}] {
				note(o.key, op)
			}
		}
	}
	return first
}

// addValues adds a change for each value that was found but not written, and for each that a register may begin with.
func (p *prelude) addValues() {
	settled := p.settled()
	mayRepeat := p.workload == "register" || p.workload == multiRegister
	for i := range p.operations {
		op := &p.operations[i]
		for _, o := range observations(op) {
			end, isSettled := settled[o.key]
			isEarly := !isSettled || op.Invoked < end || converges(p.workload)
			for _, value := range elementsOf(o.value) {
				at := keyedValue{o.key, value}
				if p.assumed[at] || p.written[at] && !(isEarly && mayRepeat) || !isEarly && op.Type == histories.Info {
					continue
				}
				p.assume(at)
				if !isEarly && p.late == "" {
					p.late = fmt.Sprintf("the %s of process %d finds the value %s", op.F, op.Process, histories.Int(value))
				}
			}
		}
	}
}

// assume adds the change that puts a value into a key.
func (p *prelude) assume(at keyedValue) {
	p.assumed[at] = true
	value := histories.Int(at.value)
	switch p.workload {
	case "list-transactions":
		p.add("txn", "", histories.Micros(histories.Micro{F: "append", Key: at.key, Value: value}))
	case "register-transactions", multiRegister:
		p.add("txn", "", histories.Micros(histories.Micro{F: "w", Key: at.key, Value: value}))
	case "register":
		p.add("write", at.key, value)
	case "list-append":
		p.add("append", at.key, value)
	case "queue":
		p.add("enqueue", at.key, value)
	default:
		p.add("add", at.key, value)
	}
}

// addSums gives each counter the sum of its first read, without the additions that this read may include. Each addition
// that it may as well lack is added once more, so that the initial sum can make up for it.
func (p *prelude) addSums() {
	first := make(map[string]*histories.Operation)
	var keys []string
	for i := range p.operations {
		op := &p.operations[i]
		if op.Type != histories.OK || op.F != "read" && op.F != "add-and-get" {
			continue
		}
		if first[op.Key] == nil {
			keys = append(keys, op.Key)
		}
		if first[op.Key] == nil || op.Returned < first[op.Key].Returned {
			first[op.Key] = op
		}
	}
	included := make(map[string]int64)
	include := func(key string, argument histories.Value, isCertain bool) {
		delta, _ := argument.Int()
		included[key] += delta
		if !isCertain {
			p.add("add", key, argument)
		}
	}
	for _, orphan := range slices.Clone(p.events) {
		include(orphan.Key, orphan.Value, false)
	}
	for i := range p.operations {
		op := &p.operations[i]
		if read := first[op.Key]; op.F != "read" && op.Type != histories.Fail && read != nil && op.Invoked < read.Returned {
			include(op.Key, op.Input, op == read || op.Type == histories.OK && op.Returned < read.Invoked)
		}
	}
	for _, key := range keys {
		if sum, _ := first[key].Output.Int(); sum != included[key] {
			p.add("add", key, histories.Int(sum-included[key]))
		}
	}
}

// addHolders adds a grant of each lock that a process releases before it has asked for it.
func (p *prelude) addHolders() {
	asked := make(map[keyedValue]bool)
	held := make(map[string]bool)
	for i := range p.operations {
		op := &p.operations[i]
		by := keyedValue{op.Key, int64(op.Process)}
		switch {
		case op.Type == histories.Fail:
		case op.F == "acquire":
			asked[by] = true
		case !asked[by] && !held[op.Key]:
			held[op.Key] = true
			p.add("acquire", op.Key, histories.Nil)
		}
	}
}
