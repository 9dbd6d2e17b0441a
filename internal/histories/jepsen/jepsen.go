// Package jepsen reads and writes the histories of Jepsen (history.edn). An operation is a map with :type, :process, :f
// and :value, and usually :time and :index. A history is one vector of operations, or one operation after the other, in
// EDN or in JSON.
//
// Tests write down the same thing in many ways. So the first operations decide what the values of all are: see
// [layout].
//
// A process that is no integer is no client, and it is an error if it acts like one. A history without any invocations
// is read as if each process had invoked an operation as soon as its previous one had completed.
package jepsen

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
	"github.com/capsize-raft/capsize/internal/histories/reading"
)

// Read reads a history. It keeps only the names of the nemesis' operations. Drains of a queue become dequeues.
func Read(r io.Reader) ([]histories.Event, error) { return Reader{}.all(r) }

// Syntax is the notation of a history.
type Syntax uint8

// The notations that a [Reader] reads.
const (
	EDN Syntax = iota
	JSON
	Log
)

// Reader reads histories in any of the notations.
type Reader struct {
	Syntax  Syntax
	Mapping reading.Mapping // what the user says that names mean
	// Sorted orders the operations by :index, or by :time if some have no index, instead of by their lines. That needs
	// all of them in memory.
	Sorted bool
	// NextTest is called between two tests of a log, with the report on the one that has ended. The events of the next
	// one are a history of their own. Nil: a second test is an error.
	NextTest func(ended reading.Report) error
	// MayBeCut accepts a process that begins with a completion, which only the report has then. A log is always read so.
	MayBeCut bool
	// Initial is the value with which registers begin, such as ":blank". A read of it is not taken for an error.
	Initial string
	// ReusesTransactions lets a transaction overwrite the values of one that has completed, which saves most
	// allocations. A caller that keeps such a value beyond its completion must copy it.
	ReusesTransactions bool
	// Verbatim keeps each value as it is, in a [histories.Exchange], because the user's model knows what it means.
	Verbatim bool
}

func (h Reader) all(r io.Reader) ([]histories.Event, error) {
	var events []histories.Event
	if _, err := h.Scan(r, func(e *histories.Event) error { events = append(events, *e); return nil }); err != nil {
		return nil, err
	}
	return WithoutDrains(events), nil
}

// Scan reads a history event by event, without holding it, and reports how it has read it. Drains remain: see
// [WithoutDrains]. Yield must not keep the event. An error of yield ends the scan, and is returned as it is.
func (h Reader) Scan(r io.Reader, yield func(*histories.Event) error) (reading.Report, error) {
	if h.Syntax == Log {
		return h.scanLog(r, yield)
	}
	c := newConverter(h, yield)
	if err := c.scan(r); err != nil {
		return reading.Report{}, err
	}
	return c.report(), nil
}

// next reads an operation that is a map.
func (c *converter) next(source *edn.Reader, o *op) error {
	form, err := source.Next()
	if err != nil {
		return err
	}
	extras := o.extras[:0]
	*o = op{} // A literal with fields would be built elsewhere and copied.
	o.line = source.Line()
	o.size = source.Size()
	o.anonymous = true
	o.index = noIndex
	o.extras = extras
	if c.reader.Syntax == JSON && c.hasColons(&form) {
		restoreKeywords(&form)
	}
	if err := c.fill(o, &form); err != nil {
		return fmt.Errorf("line %d: %w", o.line, err)
	}
	return nil
}

// hasColons reports whether the keywords in JSON keep their colon, which the type of the first operation shows.
func (c *converter) hasColons(form *edn.Value) bool {
	if c.colons == nil {
		_, inKey := form.Get(":type")
		outcome, _ := form.Get("type")
		c.colons = new(inKey || strings.HasPrefix(outcome.Text, ":"))
	}
	return *c.colons
}

// restoreKeywords turns the strings that begin with a colon into keywords.
func restoreKeywords(v *edn.Value) {
	if name, is := strings.CutPrefix(v.Text, ":"); is && name != "" {
		v.Kind = edn.Keyword
		v.Text = name
	}
	for i := range v.Items {
		restoreKeywords(&v.Items[i])
	}
}

const noIndex = -1

// op is an operation with its unconverted value.
type op struct {
	histories.Event
	value       edn.Value
	offsets     edn.Value
	extras      []edn.Value // the names and values of other fields that may be a part of the result
	rebalanced  []string    // the keys in its :rebalance-log
	rewinds     bool        // it has :seek-to-beginning?
	anonymous   bool        // it has no :process
	logged      bool        // it is from a log, which may begin in the middle
	name        string      // its :f in the file
	processName string      // of a process that is no client
	errorKind   string      // the first element of its error, as in [:timeout "n1"]
	index       int64       // its :index in the file
	timed       bool        // it has a :time
	mismatch    bool        // the mapping says that it is a compare-and-swap that found another value
	subtracts   bool        // the mapping says that it is an addition of the negative argument
	line        int
	size        int      // forms within it
	scratch     *scratch // It is the memory that its transaction may overwrite, or nil.
}

// fill sets the fields of an operation from its map.
func (c *converter) fill(o *op, form *edn.Value) (err error) {
	if form.Kind == edn.Tagged && len(form.Items) == 1 {
		form = &form.Items[0] // a record
	}
	if form.Kind != edn.Map {
		return fmt.Errorf("%s where an operation should be: want a map with :type, :process, :f and :value; remove any "+
			"other text, such as a comment or a fence of Markdown", form.Kind)
	}
	named := false
	for i := 0; i+1 < len(form.Items); i += 2 {
		key, value := &form.Items[i], &form.Items[i+1]
		if key.Kind != edn.Keyword {
			continue
		}
		switch c.field(i/2, key.Text) {
		case "outcome":
			named = true
			err = o.setType(value)
		case "operation":
			o.F = value.Text
		case "process":
			o.anonymous = false
			err = o.setProcess(value)
		case "time":
			o.Time, o.timed = edn.Time(value)
		case "index":
			if index, is := edn.Numeral(value); is {
				o.index = index
			}
		case "error":
			o.setError(value)
		case "node":
			o.Node = value.Text
		case "key":
			o.Key = c.keys.Name(value)
		case "stale":
			o.Stale = value.Kind == edn.Bool && value.Int == 1
		case "final":
			o.Final = value.Kind == edn.Bool && value.Int == 1
		case "refused":
			o.Refused = value.Kind == edn.Bool && value.Int == 1
		case "revision":
			o.Revision, _ = edn.Numeral(value)
		case "value":
			o.value = *value
		case "offsets": // see logsOf
			o.offsets = *value
		case "seek-to-beginning?":
			o.rewinds = value.Kind == edn.Bool && value.Int == 1
		case "rebalance-log":
			o.rebalanced = rebalancedIn(value)
		case mayMatter:
			o.extras = append(o.extras, *key, *value)
		case unknownField:
			if isFalse(value) {
				o.extras = append(o.extras, *key, *value)
			}
		}
		if err != nil {
			return err
		}
	}
	if !named {
		if _, isVerdict := form.Get("valid?"); isVerdict {
			return errors.New("this is Jepsen's verdict, and not a history: check the file history.edn of that test")
		}
		return fmt.Errorf("%.100s has no :type: want :invoke, :ok, :fail or :info", form.String())
	}
	if o.Process == histories.Nemesis {
		err := c.checkNoClient(o)
		o.Type = histories.Info
		return err
	}
	return c.checkMappedInput(form.Items)
}

// checkNoClient returns an error if a process with a name acts like a client, because its operations would not be
// judged. A nemesis may have a function with the name of an operation, as when it adds a node, but it gets no result.
func (c *converter) checkNoClient(o *op) error {
	isOperation := c.isClientOperation(o.F)
	hasResult := o.Type == histories.OK || o.Type == histories.Fail
	isClient := isOperation || hasResult
	if isNemesis(o.processName) {
		isClient = isOperation && hasResult
	}
	if !isClient || c.reader.Mapping.Operations[o.F] == reading.Ignore {
		return nil
	}
	remedy := fmt.Sprintf("pass a --mapping with operations: {%.100q: ignore}", o.F)
	if isOperation {
		remedy = "remove its lines" // A mapping would ignore this operation of the other clients too.
	}
	return fmt.Errorf("the process %.100q acts like a client, but only a process with a number is judged: give each "+
		"client a number, or if this is no client, %s", o.processName, remedy)
}

// isClientOperation reports whether a function, or what the mapping says that it means, is one that Capsize judges.
func (c *converter) isClientOperation(f string) bool {
	meaning := cmp.Or(c.reader.Mapping.Operations[f], f)
	return reading.IsOperation(meaning) || meaning == "get" || meaning == "put"
}

func isNemesis(process string) bool { return strings.Contains(strings.ToLower(process), "nemesis") }

func (o *op) setType(v *edn.Value) (err error) {
	if o.Type, err = histories.ParseType(v.Text); err == nil {
		return nil
	}
	if o.Type, err = histories.ParseType(strings.ToLower(strings.TrimSpace(v.Text))); err != nil {
		return fmt.Errorf(":type %.100s: want :invoke, :ok, :fail or :info", v)
	}
	return nil
}

func (o *op) setError(v *edn.Value) {
	o.Error = edn.TextOf(v)
	if v.Sequence() && len(v.Items) > 0 {
		o.errorKind = v.Items[0].Text
	}
}

// clone returns a copy that stays valid when the source reads the next operation.
func (o *op) clone() op {
	kept := *o
	kept.value = o.value.Clone()
	kept.offsets = o.offsets.Clone()
	kept.extras = edn.Value{Items: o.extras}.Clone().Items
	return kept
}

// setProcess reads the number of a client. Jepsen's other processes, such as :nemesis, have names.
func (o *op) setProcess(v *edn.Value) error {
	number := v.Int
	isName := false
	if v.Kind != edn.Int { // some programs write all JSON values as strings
		var err error
		if number, err = strconv.ParseInt(v.Text, 10, 64); err != nil {
			number = -1
			isName = v.Kind != edn.Number && v.Kind != edn.Nil
		}
	}
	switch {
	case number >= 0 && number < maxProcess:
		o.Process = int(number)
	case isName:
		o.Process = histories.Nemesis
		o.processName = edn.Name(v)
	default:
		return fmt.Errorf(":process %.100s: want a number from 0, or a name such as :nemesis", v)
	}
	return nil
}
