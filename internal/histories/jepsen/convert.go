package jepsen

import (
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/intkeys"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
	"github.com/capsize-raft/capsize/internal/histories/reading"
)

// maxProcess bounds the numbers of processes. Those from it on replace a process that a history uses again after an
// indeterminate operation, and the missing numbers of others.
const maxProcess = 1 << 30

// converter turns operations into events. It keeps the open operations and the processes that it renumbered.
type converter struct {
	meanings
	results
	beginning beginning
	begun     map[int]bool // processes, as in the file, that have had an operation
	colons    *bool        // see [converter.hasColons]; nil: not known yet
	layout    layout
	yield     func(*histories.Event) error
	event     histories.Event
	count     int
	last      time.Duration
	open      intkeys.Map[*invocation] // by process, as in the file
	idle      []*invocation            // to be used again
	unnamed   []*invocation            // open, without :process
	retired   map[int]bool             // processes, as in the file, with an indeterminate operation
	fresh     int
	accounts  map[string]int64
	keys      edn.Keys
	microKeys edn.Keys // within transactions
	memory    valueMemory
	order     orderWatch
	uninvoked bool // the history has only completions

	skippedLines int    // of a log, before the text of this test
	unordered    string // see [reading.Report]
	lacksTimes   bool   // likewise
	hasSet       bool   // the value of the current operation has a set with several elements
}

// invocation is an open operation.
type invocation struct {
	process int   // in the history
	index   int64 // in the file
	f, key  string
	value   histories.Value
	// isRecord: the argument is a map that stands for itself, so a map in the result has no fields either.
	isRecord bool
	// request and result are the memory of its values if it is a transaction, and [Reader].ReusesTransactions is set.
	request, result scratch
}

func newConverter(h Reader, yield func(*histories.Event) error) *converter {
	return &converter{
		meanings: newMeanings(h), yield: yield, retired: make(map[int]bool),
		fresh: maxProcess, results: newResults(), begun: make(map[int]bool),
	}
}

// begin sets the layout from a sample of the operations. Registers that were not empty at the beginning get a write of
// their value.
func (c *converter) begin(sample []op) {
	c.store = !c.reader.Verbatim && slices.ContainsFunc(sample, func(o op) bool { return o.F == "get" || o.Key != "" })
	c.layout = layoutOf(func(yield func(*op) bool) {
		for _, o := range sample {
			o.F = c.function(&o)
			if !yield(&o) {
				return
			}
		}
	})
	switch {
	case c.reader.Verbatim:
		c.layout = layout{keyed: c.layout.keyed}
	case c.layout.nothing:
		c.yield = histories.Beginning(histories.Word("nil"), c.yield)
	case c.layout.zero:
		c.yield = histories.Beginning(0, c.yield)
	}
}

// add converts an operation and yields its event.
func (c *converter) add(o *op) error {
	c.interpret(o)
	if !c.uninvoked {
		c.beginning.add(o)
	}
	if o.F == reading.Ignore && o.Process >= 0 {
		return c.noteOperation(o.name, o.F)
	}
	if c.isOrphan(o) {
		c.addOrphan(o)
		return nil
	}
	c.event = o.Event
	e := &c.event
	e.Index = c.count
	e.Time = max(e.Time, c.last)
	if e.Process >= 0 {
		c.watchOrder(o)
		if err := c.operation(o, e); err != nil {
			return fmt.Errorf("read a Jepsen history: line %d: %w", o.line, err)
		}
		c.watchSets(o, e)
		c.lacksTimes = c.lacksTimes || !o.timed && o.Type != histories.Info && !c.uninvoked
		if o.subtracts {
			edn.Negate(e)
		}
	}
	c.count, c.last = c.count+1, e.Time
	return c.yield(e)
}

// watchOrder ignores a completion that repeats the index of its invocation, since that index numbers operations.
func (c *converter) watchOrder(o *op) {
	if o.index < c.order.last.index && o.index != noIndex {
		if begun, _ := c.open.Get(o.Process); begun != nil && begun.index == o.index {
			return
		}
	}
	c.order.add(o)
}

// watchSets notes the first set that stands where a checker may take the order of a list for a fact.
func (c *converter) watchSets(o *op, e *histories.Event) {
	isResult := e.Type == histories.OK && (e.F == "read" || e.F == checkTxn)
	isArgument := e.Type == histories.Invoke && (e.F == "cas" || e.F == "transfer")
	if c.hasSet && c.unordered == "" && (isResult || isArgument) {
		c.unordered = fmt.Sprintf("the value %.100s in line %d", &o.value, o.line)
	}
	c.hasSet = false
}

func (c *converter) operation(o *op, e *histories.Event) error {
	if e.Type == histories.Invoke {
		return c.invoke(o, e)
	}
	begun := c.invocationOf(o)
	if begun == nil {
		remedy := fmt.Sprintf("if that is no operation of a client, pass a --mapping with operations: {%s: ignore}", o.name)
		if c.isClientOperation(o.F) { // A mapping would ignore this operation of the other clients too.
			remedy = "add the line of its invocation, or correct its process"
		}
		return fmt.Errorf("process %d completes :%s, but has not invoked it; %s", o.Process, o.F, remedy)
	}
	defer c.end(o, begun)
	e.Process = begun.process
	if begun.f == checkTxn {
		o.scratch = &begun.result
	}
	value, err := c.convert(o, e, begun)
	if e.Type == histories.OK && err == nil && !c.reader.Verbatim && (e.F == checkTxn) == (begun.f == checkTxn) {
		c.readResult(o, e, value, begun)
		err = c.conflict
	}
	if e.Type == histories.OK || e.Refused {
		if err == nil && e.Key != begun.key && e.F == begun.f {
			err = fmt.Errorf(":%s of key %s completes the one of key %s", o.F, e.Key, begun.key)
		}
		if (e.F == checkTxn) != (begun.f == checkTxn) {
			err = fmt.Errorf(":value %.100s: want what the invocation has, micro-operations or none", &o.value)
		}
		e.F = begun.f
		return err
	}
	if err == nil && begun.f == checkTxn && hasOffsets(e.Value) {
		return nil // what a transaction on logs has seen is evidence, whether or not it has committed
	}
	// The value may repeat the argument, be the reason, or be anything.
	repeatsArgument := err == nil && e.F == begun.f && e.Key == begun.key && e.Value.Equal(begun.value)
	if e.Error == "" && !repeatsArgument {
		e.Error = edn.TextOf(&o.value)
	}
	e.F, e.Key, e.Value, e.Revision = begun.f, begun.key, begun.value, 0
	e.Refused = o.mismatch
	if c.reader.Verbatim {
		return nil
	}
	if found := c.foundByRefusal(o, value, begun); found != nil {
		e.Refused = true
		e.Value = c.single(found)
	}
	return nil
}

func (c *converter) invoke(o *op, e *histories.Event) error {
	if len(c.idle) == 0 {
		c.idle = append(c.idle, new(invocation))
	}
	begun := c.idle[len(c.idle)-1]
	c.idle = c.idle[:len(c.idle)-1]
	o.scratch = &begun.request
	argument, err := c.convert(o, e, nil)
	if err != nil {
		return err
	}
	c.noteRequest(o, argument)
	if e.F == "" {
		return fmt.Errorf(":f is missing: want a keyword, such as :read; only transactions need none")
	}
	// An invocation may already have the result.
	if !c.reader.Verbatim && slices.Contains([]string{"read", "dequeue", "drain", "generate"}, e.F) {
		e.Value = histories.Nil
	}
	if err := c.noteOperation(o.name, e.F); err != nil {
		return err
	}
	e.Revision = 0
	process := o.Process
	c.noteProcess(process)
	if _, busy := c.open.Get(process); busy && !o.anonymous {
		return fmt.Errorf("process %d invokes :%s, but its last operation has no completion yet", process, o.F)
	}
	if o.anonymous || c.retired[process] {
		process = c.fresh
		c.fresh++
	}
	begun.process, begun.index = process, o.index
	begun.f, begun.key, begun.value = e.F, e.Key, e.Value
	begun.isRecord = argument.Kind == edn.Map && !hasFields(e.F)
	if e.Process = process; o.anonymous {
		c.unnamed = append(c.unnamed, begun)
	} else {
		c.open.Set(o.Process, begun)
	}
	return nil
}

// invocationOf returns the invocation that an operation completes. Without :process, it is the last one of the same
// function.
func (c *converter) invocationOf(o *op) *invocation {
	if !o.anonymous {
		begun, _ := c.open.Get(o.Process)
		return begun
	}
	for i, begun := range slices.Backward(c.unnamed) {
		if begun.f == o.F || o.F == "" || transaction(o.F, &o.value) {
			c.unnamed = append(c.unnamed[:i:i], c.unnamed[i+1:]...)
			return begun
		}
	}
	return nil
}

func (c *converter) end(o *op, begun *invocation) {
	if o.anonymous {
		return
	}
	c.open.Take(o.Process)
	c.idle = append(c.idle, begun)
	if o.Type == histories.Info {
		c.retired[o.Process] = true
	}
}

// convert sets what the value of an operation contains: function, key, value and revision. Begun is what it completes,
// if anything. It returns the value without its key and its version.
func (c *converter) convert(o *op, e *histories.Event, begun *invocation) (value *edn.Value, err error) {
	value = &o.value
	if c.layout.keyed {
		switch _, decides := hasKey(o); {
		case pair(value) && (decides || !transaction(o.F, value)):
			e.Key = c.keys.Name(&value.Items[0])
			value = &value.Items[1]
		case !decides:
		case o.F == "delete" && begun == nil && value.Kind != edn.Nil:
			e.Key = c.keys.Name(value)
		case begun != nil:
			e.Key = begun.key // some tests leave it out of the result
		default:
			return value, fmt.Errorf(":value %.100s: want [key value], as other operations have", value)
		}
	}
	if c.reader.Verbatim {
		e.Value = exchangeOf(o, value)
		return value, nil
	}
	if o.F == "read-init" {
		e.F = "read"
	}
	if c.layout.versioned && ofRegister(o.F) && pair(value) {
		e.Revision, value = value.Items[0].Int, &value.Items[1]
	}
	if (o.F == "assign" || o.F == "subscribe") && transaction(o.F, value) { // as Write writes it
		e.Value, err = c.transaction(value.Items, "")
		return value, err
	}
	if o.F == "assign" || o.F == "subscribe" {
		e.Value = assigned(o, value)
		return value, nil
	}
	if transaction(o.F, value) {
		e.F = checkTxn
		if c.reader.ReusesTransactions {
			c.memory.reused = o.scratch
		}
		e.Value, err = c.transaction(value.Items, e.Key)
		c.memory.reused = nil
		if o.offsets.Kind == edn.Map {
			e.Value = pollsFrom(&o.offsets)
		}
		if begun != nil {
			e.Value = withRebalances(e.Value, o, value)
		}
		e.Key = ""
		return value, err
	}
	if begun == nil {
		c.layout.noteChange(o.F, value)
	}
	return value, c.argument(o, e, value, begun)
}

// argument sets the value of an operation that is no transaction.
func (c *converter) argument(o *op, e *histories.Event, value *edn.Value, begun *invocation) (err error) {
	switch {
	case o.F == "write":
		e.Value = c.single(value)
	case e.F == "read" && e.Type == histories.OK:
		e.Value, err = c.read(value)
	case o.F == "delete":
		if value.Kind != edn.Nil && !c.layout.keyed && o.Key == "" && begun == nil {
			e.Value = c.single(value) // an element, not the register
		}
	case o.F == "echo":
		e.Value = c.echoed(value, begun)
	case (o.F == "dequeue" || o.F == "add-and-get") && e.Type == histories.OK && value.Kind == edn.Map &&
		c.hasEnvelope(o.F):
		err = c.askForValue(value)
	case o.F == "add-and-get" && begun != nil && pair(value) && c.single(&value.Items[0]).Equal(begun.value):
		e.Value = c.value(&value.Items[1]) // the result repeats the addend in front of the sum
	case o.F == "transfer" && (begun == nil || hasAmount(value)):
		e.Value, err = c.transfer(value)
	case o.F == "insert" && pair(value): // of jepsen.tests.adya: only one for each key may find nothing
		id := &value.Items[0]
		if id.Kind == edn.Nil {
			id = &value.Items[1]
		}
		e.F, e.Value = "cas", histories.Ints(histories.Word("nil"), edn.IntegerIn(id))
	case value.Kind == edn.Map && (o.F == "acquire" || o.F == "release"): // see [converter.readFields]
	case o.F == "drain" && value.Kind == edn.Set:
		e.Value = c.value(value)
		e.Stale = true // see [WithoutDrains]
	case o.F == "cas" && e.Refused && c.layout.records && !pair(value):
		e.Value = c.single(value)
	default:
		e.Value = c.value(value)
	}
	if _, list := e.Value.Elements(); o.F == "drain" && !list && err == nil {
		err = fmt.Errorf(":value of :drain: %s: want the elements that came out", value)
	}
	if err != nil {
		err = fmt.Errorf(":value of :%s: %w", o.F, err)
	}
	return err
}

// checkTxn is the function of transactions, whatever a test calls them.
const checkTxn = "txn"

// value converts any value. Lists and sets have the integers of their elements.
func (c *converter) value(v *edn.Value) histories.Value {
	if v.Sequence() || v.Kind == edn.Set {
		c.hasSet = c.hasSet || v.Kind == edn.Set && len(v.Items) > 1
		return edn.ListIn(c.memory.list(len(v.Items)), v)
	}
	return c.single(v)
}

// single converts a value that only stands for itself, even if it is a collection.
func (c *converter) single(v *edn.Value) histories.Value {
	if v.Kind == edn.Nil && !c.layout.nothing {
		return histories.Nil
	}
	return histories.Int(edn.IntegerIn(v))
}

// read converts the result of a read.
func (c *converter) read(v *edn.Value) (histories.Value, error) {
	switch {
	case c.layout.records:
		return c.single(v), nil
	case v.Kind != edn.Map:
		return c.value(v), nil
	case !c.hasEnvelope("read"):
		return c.balances(v)
	}
	return c.single(&edn.Value{}), c.askForValue(v) // if the field is missing, the register is empty
}

// echoed converts the answer to an echo. Maelstrom records the whole body of the reply.
func (c *converter) echoed(v *edn.Value, begun *invocation) histories.Value {
	if payload, is := v.Get("echo"); is && begun != nil && !c.value(v).Equal(begun.value) {
		return c.value(&payload)
	}
	return c.value(v)
}

// microFunction returns the function of a micro-operation, to which Knossos and others give longer names.
func microFunction(name string) string {
	switch name {
	case "read":
		return "r"
	case "write":
		return "w"
	}
	return name
}

func (c *converter) transaction(steps []edn.Value, space string) (histories.Value, error) {
	micros := c.memory.micros(len(steps))
	c.annotation = nil
	for i := range steps {
		step := &steps[i]
		if pollOf(step) {
			micros = append(micros, c.polled(step)...)
			continue
		}
		if !step.Sequence() || len(step.Items) < 2 || len(step.Items) > 4 || step.Items[0].Text == "" {
			return histories.Nil, fmt.Errorf("%.100s: want [f key value]", step)
		}
		micros = append(micros, histories.Micro{})
		m := &micros[len(micros)-1]
		m.F = microFunction(step.Items[0].Text)
		if m.F == "send" || m.F == "poll" { // the name of a log is also a key of maps, which is a string in JSON
			m.Key = edn.Name(&step.Items[1])
		} else {
			m.Key = c.microKeys.Name(&step.Items[1])
		}
		if space != "" {
			m.Key = space + "/" + m.Key
		}
		if len(step.Items) > 2 {
			value := &step.Items[2]
			if m.F == "send" && pair(value) && value.Items[0].Kind == edn.Nil {
				value = &value.Items[1]
			}
			if m.F == "w" || m.F == "append" || m.F == "r" && c.layout.records {
				c.layout.records = c.layout.records || m.F == "w" && edn.IsCollection(value)
				m.Value = c.single(value)
			} else {
				m.Value = c.value(value)
			}
		}
		if len(step.Items) == 4 {
			fourth := &step.Items[3]
			m.Revision = fourth.Int
			if fourth.Kind != edn.Int && (c.annotation == nil || objects(fourth)) {
				c.annotation = fourth
			}
		}
	}
	return c.memory.value(micros), nil
}
