package linearizability

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/registers"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
	"github.com/capsize-raft/capsize/internal/checkers/polygraph"
)

// Unlike linearizability, sequential consistency does not compose: each key may have an order although all keys
// together have none (Herlihy and Wing, 1990, section 3.3). So each key that is not linearizable is checked alone,
// which is cheap and gives short proofs, and then all keys are checked together.

// effort bounds the two searches for a sequential order. The steps end them at the same place on every machine.
type effort struct {
	graphSteps        int64 // of package polygraph
	stepsPerOperation int64 // in addition
	model             search.Limits
}

var (
	unaskedEffort = effort{graphSteps: 20_000_000, model: search.Limits{Memory: 2 << 20, Steps: 1_000_000}}
	oneKeyEffort  = effort{graphSteps: 2_000_000_000}
	allKeysEffort = effort{graphSteps: 600_000_000, stepsPerOperation: 4000, model: search.Limits{Steps: 20_000_000}}
)

// sequential decides whether the operations of some keys have one order that agrees with the order of each process.
func (c *Checker) sequential(b *budget, e effort, keys ...*key) standing {
	if b.over() {
		return standing{why: cancelReason(b.ctx)}
	}
	ctx, done := b.begin()
	defer done()
	if g := graphOf(c.Object, keys); g != nil {
		if g.repeats {
			e.graphSteps = min(e.graphSteps, allKeysEffort.graphSteps/4) // the search by the model often suits them better
		}
		result := polygraph.Check(&g.History, polygraph.Options{
			Order: polygraph.ProcessOrder, MaxSteps: e.graphSteps, StepsPerTxn: e.stepsPerOperation,
			MaxMemory: b.limit.Room(), Stopped: func() bool { return ctx.Err() != nil },
		})
		switch result.Outcome {
		case polygraph.Legal:
			return standing{outcome: search.Linearizable}
		case polygraph.Illegal:
			return g.explain(result, len(keys) > 1)
		}
	}
	var history []porcupine.Operation
	for part, k := range keys {
		for _, op := range forPorcupine(k.operations) {
			operation := op.Input.(histories.Operation)
			op.ClientId = sessionOf(&operation)
			op.Input = partInput{part, op.Input}
			history = append(history, op)
		}
	}
	model := c.model()
	if c.Object == Counter {
		model = withLookahead(model, keys)
	}
	found := search.CheckSequential(ctx, product(model, len(keys)), history, e.model)
	if found.Outcome == search.Illegal {
		found.Reason = "no order of the operations agrees with the order of each process"
	}
	return standing{outcome: found.Outcome, why: found.Reason}
}

// sessionOf returns the process whose order an operation must keep. A read that may be stale keeps none.
func sessionOf(op *histories.Operation) int {
	if op.Stale {
		return -1 - op.Invoked
	}
	return op.Process
}

// partInput is the input of an operation on one part of a product.
type partInput struct {
	part  int
	input any
}

// product returns the model of several independent objects.
func product(one search.Model, parts int) search.Model {
	equal, step := one.Equal, one.StepContext
	if equal == nil {
		equal = func(a, b any) bool { return a == b }
	}
	if step == nil {
		step = func(_ context.Context, state, input, output any) (bool, any) { return one.Step(state, input, output) }
	}
	all := search.Model{Reads: func(input any) bool { return one.Reads(input.(partInput).input) },
		Init:  func() any { return slices.Repeat([]any{one.Init()}, parts) },
		Equal: func(a, b any) bool { return slices.EqualFunc(a.([]any), b.([]any), equal) },
		StepContext: func(ctx context.Context, state, input, output any) (bool, any) {
			states, in := state.([]any), input.(partInput)
			ok, next := step(ctx, states[in.part], in.input, output)
			if !ok || equal(next, states[in.part]) {
				return ok, state
			}
			states = slices.Clone(states)
			states[in.part] = next
			return true, states
		}}
	return all
}

// operationGraph has operations as transactions on registers. Each element of a set or a list is a register, which its
// addition writes.
type operationGraph struct {
	polygraph.History
	operations []*histories.Operation // by transaction
	elements   []int64                // by register; nil if the objects are registers
	repeats    bool                   // a value is written more than once
	reads      int                    // of elements
}

// The values of an element's register. No operation writes twice.
const (
	once = iota + 1
	twice
)

// maxElementReads bounds the graph of sets and lists, which is quadratic if many reads lack many elements.
const maxElementReads = 4_000_000

// graphOf returns nil if the operations of the keys cannot be expressed by registers.
func graphOf(object Object, keys []*key) *operationGraph {
	g := new(operationGraph)
	for _, k := range keys {
		ok := false
		switch object {
		case Register:
			ok = g.addRegister(k.operations)
		case Set:
			ok = g.addCollection(k.operations, "add", false)
		case List:
			ok = g.addCollection(k.operations, "append", true)
		}
		if !ok {
			return nil
		}
	}
	return g
}

// add adds an operation and returns its number.
func (g *operationGraph) add(op *histories.Operation, reads, writes []polygraph.Access) int32 {
	call, end := interval(*op)
	g.Txns = append(g.Txns, polygraph.Txn{Process: sessionOf(op), Call: call, Return: end, Reads: reads, Writes: writes})
	g.operations = append(g.operations, op)
	return int32(len(g.Txns) - 1)
}

func (g *operationGraph) addRegister(operations []histories.Operation) bool {
	ops, at, ok := translate(operations, registerOp)
	register := int32(g.Keys)
	g.Keys++
	written := map[int64]bool{registers.Nothing: true}
	access := func(value int64, not bool) []polygraph.Access {
		if value == registers.Nothing {
			return []polygraph.Access{{Key: register, Nil: true, Not: not}}
		}
		return []polygraph.Access{{Key: register, Value: value, Not: not}}
	}
	for i, o := range ops {
		var reads, writes []polygraph.Access
		switch o.Kind {
		case registers.Read:
			if o.Return == registers.Never {
				continue
			}
			reads = access(o.Value, false)
		case registers.Swap, registers.Refused:
			reads = access(o.Expected, o.Kind == registers.Refused)
		}
		if o.Kind == registers.Write || o.Kind == registers.Swap {
			writes = access(o.Value, false)
			g.repeats = g.repeats || written[o.Value]
			written[o.Value] = true
		}
		g.add(&operations[at[i]], reads, writes)
	}
	return ok
}

// addCollection adds a set or a list with unique elements. Its reads must form a chain in which each contains the one
// before, so a read only needs the elements by which it differs from its neighbours.
func (g *operationGraph) addCollection(operations []histories.Operation, add string, inOrder bool) bool {
	ops, at, ok := translate(operations, growOp(add))
	c := &collectionGraph{operationGraph: g, registers: make(map[int64]int32), adders: make(map[int64]int32)}
	var reads []elementRead
	var all []int64
	for i, o := range ops {
		if o.Read && o.Return != search.Never {
			reads = append(reads, elementRead{g.add(&operations[at[i]], nil, nil), o.Elements})
		} else if !o.Read {
			if _, again := c.adders[o.Element]; again {
				return false
			}
			c.adders[o.Element] = g.add(&operations[at[i]], nil, []polygraph.Access{{Key: c.register(o.Element), Value: once}})
			all = append(all, o.Element)
		}
	}
	slices.SortStableFunc(reads, func(a, b elementRead) int { return len(a.elements) - len(b.elements) })
	var previous, current alikeReads
	for _, read := range reads {
		sorted := slices.Sorted(slices.Values(read.elements))
		if element, is := repeatedElement(sorted); is {
			c.found([]int32{read.txn}, polygraph.Access{Key: c.register(element), Value: twice})
		}
		if !slices.Equal(sorted, current.elements) {
			c.separate(previous, current)
			previous, current = current, alikeReads{elements: sorted}
		}
		current.txns = append(current.txns, read.txn)
	}
	slices.Sort(all)
	c.separate(previous, current)
	c.separate(current, alikeReads{elements: all})
	if inOrder {
		c.orderElements(reads)
	}
	return ok && g.reads <= maxElementReads
}

// collectionGraph is the part of a graph that belongs to one set or list.
type collectionGraph struct {
	*operationGraph
	registers, adders map[int64]int32 // by element
}

type elementRead struct {
	txn      int32
	elements []int64
}

// alikeReads are reads that returned the same elements, which are sorted.
type alikeReads struct {
	txns     []int32
	elements []int64
}

func (c *collectionGraph) register(element int64) int32 {
	if _, known := c.registers[element]; !known {
		c.registers[element] = int32(c.Keys)
		c.elements = append(c.elements, element)
		c.Keys++
	}
	return c.registers[element]
}

func (c *collectionGraph) found(txns []int32, read polygraph.Access) {
	c.reads += len(txns)
	if c.reads <= maxElementReads {
		for _, t := range txns {
			c.Txns[t].Reads = append(c.Txns[t].Reads, read)
		}
	}
}

// separate adds the reads of the elements that only one of two groups returned.
func (c *collectionGraph) separate(a, b alikeReads) {
	for len(a.elements) > 0 || len(b.elements) > 0 {
		if len(a.elements) == 0 || len(b.elements) > 0 && b.elements[0] < a.elements[0] {
			a, b = b, a
		}
		if len(b.elements) > 0 && b.elements[0] == a.elements[0] {
			b.elements = b.elements[1:]
		} else {
			c.found(a.txns, polygraph.Access{Key: c.register(a.elements[0]), Value: once})
			c.found(b.txns, polygraph.Access{Key: c.register(a.elements[0]), Nil: true})
		}
		a.elements = a.elements[1:]
	}
}

// orderElements adds the order of a list's elements in its longest read, and in the first read that contradicts it.
func (c *collectionGraph) orderElements(byLength []elementRead) {
	if len(byLength) == 0 {
		return
	}
	lists := [][]int64{byLength[len(byLength)-1].elements}
	for _, read := range byLength {
		if !slices.Equal(read.elements, lists[0][:len(read.elements)]) {
			lists = append(lists, read.elements)
			break
		}
	}
	for _, list := range lists {
		for i := 1; i < len(list); i++ {
			first, added := c.adders[list[i-1]]
			if second, too := c.adders[list[i]]; added && too && first != second {
				c.Known = append(c.Known, polygraph.Pair{First: first, Second: second})
			}
		}
	}
}

// repeatedElement returns an element that a sorted list contains more than once.
func repeatedElement(sorted []int64) (element int64, is bool) {
	for i := 1; i < len(sorted); i++ {
		if sorted[i] == sorted[i-1] {
			return sorted[i], true
		}
	}
	return 0, false
}

// explain returns the standing of a refuted history.
func (g *operationGraph) explain(refutation polygraph.Result, severalKeys bool) standing {
	name := func(t int32) string {
		if op := g.operations[t]; severalKeys {
			return describe(*op) + " on " + keyName(op.Key)
		}
		return describe(*g.operations[t])
	}
	clauses := refutation.Explain(polygraph.Words{
		Txn:   name,
		Read:  func(t int32, read polygraph.Access) string { return name(t) + " " + g.describeRead(read) },
		Known: func(p polygraph.Pair) string { return "a read shows " + name(p.First) + " before " + name(p.Second) },
	})
	txns := refutation.Txns()
	s := standing{outcome: search.Illegal, why: fmt.Sprintf("no order of %d operations meets all of these conditions: %s",
		len(txns), strings.Join(clauses, "; "))}
	for _, t := range txns[:min(len(txns), maxCore)] {
		s.core = append(s.core, *g.operations[t])
	}
	slices.SortFunc(s.core, func(a, b histories.Operation) int { return a.Invoked - b.Invoked })
	return s
}

func (g *operationGraph) describeRead(read polygraph.Access) string {
	switch {
	case g.elements != nil && read.Nil:
		return fmt.Sprintf("lacks %s", histories.Int(g.elements[read.Key]))
	case g.elements != nil && read.Value == twice:
		return fmt.Sprintf("contains %s twice", histories.Int(g.elements[read.Key]))
	case g.elements != nil:
		return fmt.Sprintf("contains %s", histories.Int(g.elements[read.Key]))
	case read.Not:
		return "did not find the value that it expected"
	case read.Nil:
		return "found no value"
	}
	return fmt.Sprintf("found %s", histories.Int(read.Value))
}
