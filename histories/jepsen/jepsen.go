// Package jepsen reads and writes the histories of Jepsen (history.edn). An operation is a map with :type, :process, :f
// and :value, and usually :time and :index. A history is one vector of operations, or one operation after the other, in
// EDN or in JSON.
//
// Tests write down the same thing in many ways. So the first operations decide what the values of all are: see
// [layout].
package jepsen

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/histories/internal/forms"
	"github.com/capsize-raft/capsize/histories/jepsen/edn"
	"github.com/capsize-raft/capsize/histories/reading"
)

// Read reads a history. It keeps only the names of the nemesis' operations. Drains of a queue become dequeues.
func Read(r io.Reader) ([]histories.Event, error) { return Reader{}.all(r) }

// ReadJSON reads a history whose operations are JSON objects, in an array or one after the other.
func ReadJSON(r io.Reader) ([]histories.Event, error) { return Reader{Syntax: JSON}.all(r) }

// Scan reads a history event by event, without holding it. Drains remain: see [WithoutDrains]. Yield must not keep the
// event. An error of yield ends the scan, and is returned as it is.
func Scan(r io.Reader, yield func(*histories.Event) error) error {
	_, err := Reader{}.Scan(r, yield)
	return err
}

// Syntax is the notation of a history.
type Syntax uint8

// The notations that [Read], [ReadJSON] and [ReadLog] read.
const (
	EDN Syntax = iota
	JSON
	Log
)

// Reader reads histories in any of the notations.
type Reader struct {
	Syntax  Syntax
	Mapping reading.Mapping // what the user says that names mean
}

func (h Reader) all(r io.Reader) ([]histories.Event, error) {
	var events []histories.Event
	if _, err := h.Scan(r, func(e *histories.Event) error { events = append(events, *e); return nil }); err != nil {
		return nil, err
	}
	return WithoutDrains(events), nil
}

// The layout is decided by the first operations, which are kept in memory until then.
const (
	previewed     = 10_000
	previewedSize = 1 << 19 // forms within them
)

// Scan is like the function [Scan], and also reports how it read the history.
func (h Reader) Scan(r io.Reader, yield func(*histories.Event) error) (reading.Report, error) {
	c := newConverter(h, yield)
	source := edn.NewReader(r)
	if h.Syntax == JSON {
		source = edn.NewJSONReader(r)
	}
	next := func(o *op) error { return c.next(source, o) }
	if h.Syntax == Log {
		next = newLogReader(r, source, h.Mapping).next
	} else if _, err := source.Enter(); err != nil {
		return reading.Report{}, fmt.Errorf("read a Jepsen history: %w", err)
	}
	var first []op
	var o op // one for all, since a history has many
	var err error
	for size := 0; len(first) < previewed && size < previewedSize; size += o.size {
		if err = next(&o); err != nil {
			break
		}
		o.value, o.offsets = o.value.Clone(), o.offsets.Clone() // the source reuses its memory
		first = append(first, o)
	}
	if err == nil || errors.Is(err, io.EOF) {
		if err := c.begin(first); err != nil {
			return reading.Report{}, err
		}
	}
	for err == nil {
		if err = next(&o); err == nil {
			c.rename(&o)
			if err := c.add(&o); err != nil {
				return reading.Report{}, err
			}
		}
	}
	if !errors.Is(err, io.EOF) {
		return reading.Report{}, fmt.Errorf("read a Jepsen history: %w", err)
	}
	return c.report(), nil
}

// next reads an operation that is a map.
func (c *converter) next(source *edn.Reader, o *op) error {
	form, err := source.Next()
	if err != nil {
		return err
	}
	*o = op{line: source.Line(), size: source.Size(), anonymous: true}
	if err := c.fill(o, &form); err != nil {
		return fmt.Errorf("line %d: %w", o.line, err)
	}
	return nil
}

// op is an operation with its unconverted value.
type op struct {
	histories.Event
	value     edn.Value
	offsets   edn.Value
	anonymous bool   // it has no :process
	logged    bool   // it is from a log, which may begin in the middle
	name      string // its :f in the file
	line      int
	size      int // forms within it
}

// fill sets the fields of an operation from its map.
func (c *converter) fill(o *op, form *edn.Value) (err error) {
	if form.Kind == edn.Tagged && len(form.Items) == 1 {
		form = &form.Items[0] // a record
	}
	if form.Kind != edn.Map {
		return fmt.Errorf("%s where an operation should be: want a map with :type, :process, :f and :value",
			form.Kind)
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
			o.anonymous, err = false, o.setProcess(value)
		case "time":
			if value.Kind == edn.Int {
				o.Time = time.Duration(value.Int)
			}
		case "error":
			o.Error = forms.Text(value)
		case "node":
			o.Node = value.Text
		case "key":
			o.Key = forms.Name(value)
		case "stale":
			o.Stale = value.Kind == edn.Bool && value.Int == 1
		case "final":
			o.Final = value.Kind == edn.Bool && value.Int == 1
		case "refused":
			o.Refused = value.Kind == edn.Bool && value.Int == 1
		case "revision":
			o.Revision = value.Int
		case "value":
			o.value = *value
		case "offsets": // see logsOf
			o.offsets = *value
		}
		if err != nil {
			return err
		}
	}
	if !named {
		return fmt.Errorf("%.100s has no :type: want :invoke, :ok, :fail or :info", form)
	}
	if o.Process == histories.Nemesis {
		o.Type = histories.Info
	}
	return nil
}

func (o *op) setType(v *edn.Value) (err error) {
	if o.Type, err = histories.ParseType(v.Text); err == nil {
		return nil
	}
	if o.Type, err = histories.ParseType(strings.ToLower(strings.TrimSpace(v.Text))); err != nil {
		return fmt.Errorf(":type %.100s: want :invoke, :ok, :fail or :info", v)
	}
	return nil
}

// setProcess reads the number of a client. Jepsen's other processes, such as :nemesis, have names.
func (o *op) setProcess(v *edn.Value) error {
	number := v.Int
	if v.Kind != edn.Int { // some programs write all JSON values as strings
		var err error
		if number, err = strconv.ParseInt(v.Text, 10, 64); err != nil {
			number = -1
		}
	}
	switch {
	case number >= 0 && number < maxProcess:
		o.Process = int(number)
	case v.Text == "nemesis":
		o.Process = histories.Nemesis
	default:
		return fmt.Errorf(":process %.100s: want a number from 0, or :nemesis", v)
	}
	return nil
}
