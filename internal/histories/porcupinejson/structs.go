package porcupinejson

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
	"github.com/capsize-raft/capsize/internal/histories/reading"
)

// request is what many calls have in common.
type request struct {
	name, node   string
	stale, final bool
	own          bool // it has the field f of a [Call]
}

// response is what many returns have in common.
type response struct {
	outcomes string // the fields that tell the outcome, each as name=value and a zero byte
	own      bool   // it is a [Return], which has the fields below
	outcome  histories.Type
	refused  bool
	err      string
	attempts int
}

// The slots for the values of an operation.
const (
	argument  = iota
	condition // the expected value or version
	result
)

// kind is the type of a value in JSON.
type kind uint8

const (
	missing kind = iota // or null
	number
	boolean
	text
	emptyText
	other // a fraction or an object
	list  // the value is a position in file.lists
)

// itself is the name of an output that is no struct.
const itself = "(the output)"

// nameless is the name of an operation whose input does not tell it.
const nameless = "(none)"

// normal returns a name in lower case and without separators.
func normal(name string) string {
	return strings.Map(func(r rune) rune {
		if r == '_' || r == '-' || r == ' ' {
			return -1
		}
		return r
	}, strings.ToLower(name))
}

// byName inverts a table of meanings, each with its names.
func byName(names map[string]string) map[string]string {
	meanings := make(map[string]string)
	for meaning, list := range names {
		for name := range strings.FieldsSeq(list) {
			meanings[name] = meaning
		}
	}
	return meanings
}

// harmless are fields that only identify or time a request.
const harmless = "id client clientid requestid reqid opid seq seqnum server timestamp latency duration metadata"

// The meanings of fields by their normal names.
var (
	inputFields = byName(map[string]string{
		"operation": "op operation optype type method kind action cmd command f", "key": "key k",
		"value": "value val v new newvalue to arg2", "expected": "expected expect old oldvalue from arg1",
		"version": "version", "node": "node", "time": "time", "stale": "stale", "final": "final",
		reading.Ignore: harmless,
	})
	outputFields = byName(map[string]string{
		"value": "value val v result values " + normal(itself), "version": "version",
		"outcome": "type status outcome err error ok success succeeded swapped found exists present notfound unknown " +
			"timeout timedout indeterminate",
		reading.Ignore: harmless + " node leader time",
	})
	returnFields = map[string]string{
		"type": "outcome", "value": "value", "revision": "revision", "refused": "refused", "error": "error",
		"attempts": "attempts", "time": "time",
	}
)

// fields has the meanings of the fields that occurred, by their names in the file.
type fields map[string]string

func (f fields) meaning(name string, given, known map[string]string) string {
	meaning, met := f[name]
	if !met {
		meaning = cmp.Or(given[name], known[normal(name)], reading.Open)
		f[name] = meaning
	}
	return meaning
}

// usedFields has the fields of one input or output that are not the zero value, for the meanings that only one field
// can have. A struct may have Value for puts and New for compare-and-swaps, but if both are used the user must choose.
type usedFields struct{ operation, key, value, expected, token, owner string }

// meaning returns the meaning of a field, or nothing if another field of the object has it.
func (u *usedFields) meaning(all fields, name, meaning string, v *edn.Value) string {
	var first *string
	switch meaning {
	case "operation":
		first = &u.operation
	case "key":
		first = &u.key
	case "value":
		first = &u.value
	case "expected":
		first = &u.expected
	case reading.Token:
		first = &u.token
	case reading.Owner:
		first = &u.owner
	default:
		return meaning
	}
	isZero := v.Int == 0 && v.Text == "" && len(v.Items) == 0 && meaning != "operation"
	switch {
	case *first != "" && !isZero:
		all[*first], all[name] = reading.Open, reading.Open
		fallthrough
	case *first != "":
		return ""
	case !isZero:
		*first = name
	}
	return meaning
}

// input reads a [Call], or the input of another test.
func (f *file) input(op *operation, input *edn.Value) (err error) {
	if input.Kind != edn.Map || len(input.Items) == 0 {
		return fmt.Errorf("the input is %.100s: want an object with fields such as Op, Key and Value; "+
			"encoding/json writes only the exported fields of a struct", input)
	}
	_, own := input.Get("f")
	r, key := request{name: nameless, own: own}, ""
	var used usedFields
	for i := 0; i < len(input.Items) && err == nil; i += 2 {
		name, value := input.Items[i].Text, &input.Items[i+1]
		switch used.meaning(f.inputs, name, f.inputs.meaning(name, f.given.Input, inputFields), value) {
		case "operation":
			r.name = cmp.Or(edn.TextOf(value), nameless)
		case "key":
			if value.Kind != edn.Nil {
				key = f.keyNames.Name(value)
			}
		case "value":
			err = f.keep(op, argument, value, own)
		case "expected", "version":
			err = f.keep(op, condition, value, false)
		case "node":
			r.node = edn.TextOf(value)
		case "time":
			op.called = f.timeOf(value)
		case "stale":
			r.stale = value.Int == 1
		case "final":
			r.final = value.Int == 1
		}
	}
	op.request, op.key = f.requests.number(r), f.keys.number(key)
	return err
}

// output reads a [Return], or the output of another test. Others are further names and values.
func (f *file) output(op *operation, output *edn.Value, others []edn.Value) (err error) {
	var r response
	var used usedFields
	items, known := output.Items, outputFields
	if output.Kind == edn.Nil {
		items = nil
	} else if output.Kind != edn.Map {
		items = []edn.Value{edn.Key(itself), *output}
	} else if outcome, has := output.Get("type"); has && f.requests.all[op.request].own {
		r.own, known = true, returnFields
		if r.outcome, err = histories.ParseType(outcome.Text); err == nil && r.outcome == histories.Invoke {
			err = errors.New("a return of the type invoke: want ok, fail or info")
		}
	}
	items, f.outcomes = append(items[:len(items):len(items)], others...), f.outcomes[:0]
	for i := 0; i < len(items) && err == nil; i += 2 {
		name, value := items[i].Text, &items[i+1]
		switch meaning := used.meaning(f.outputs, name, f.outputs.meaning(name, f.given.Output, known), value); meaning {
		case "value":
			err = f.keep(op, result, value, r.own)
		case "outcome":
			if !r.own {
				f.outcomes = append(append(append(append(f.outcomes, name...), '='), edn.TextOf(value)...), 0)
			}
		case "version", "revision", reading.Token:
			op.revision, _ = edn.Numeral(value)
		case reading.Old, reading.New, reading.Owner:
			f.state(op, meaning, value)
		case "refused":
			r.refused = value.Int == 1
		case "error":
			r.err = edn.TextOf(value)
		case "attempts":
			r.attempts = int(value.Int)
		case "time":
			op.ended = f.timeOf(value)
		}
	}
	r.outcomes = string(f.outcomes)
	op.answer = f.responses.number(r)
	return err
}

func (f *file) timeOf(v *edn.Value) time.Duration {
	at, isTime := edn.Time(v)
	f.lacksTimes = f.lacksTimes || !isTime
	return at
}

// state stores a part of the result of a change.
func (f *file) state(op *operation, meaning string, v *edn.Value) {
	part := histories.Micro{F: meaning}
	switch {
	case v.Sequence():
		part.Value = edn.ListOf(v)
	case v.Kind != edn.Nil && (v.Kind != edn.String || v.Text != ""):
		part.Value = histories.Int(edn.IntegerIn(v))
	}
	if f.stated == nil {
		f.stated = make(map[*operation][]histories.Micro)
	}
	f.stated[op] = append(f.stated[op], part)
}

// keep stores a value of an operation. In a [Call] or a [Return], a list of lists is a transaction.
func (f *file) keep(op *operation, slot int, v *edn.Value, own bool) error {
	switch {
	case v.Kind == edn.Nil:
		return nil
	case v.Sequence() && own && len(v.Items) > 0 && v.Items[0].Sequence():
		micros, err := microsOf(v)
		f.keepList(op, slot, micros)
		return err
	case v.Sequence():
		f.keepList(op, slot, edn.ListOf(v))
		return nil
	case v.Kind == edn.Int:
		op.kinds[slot] = number
	case v.Kind == edn.Bool:
		op.kinds[slot] = boolean
	case v.Kind != edn.String:
		op.kinds[slot] = other
	case v.Text == "":
		op.kinds[slot], op.values[slot] = emptyText, emptyWord
		return nil
	default:
		op.kinds[slot] = text
	}
	op.values[slot] = edn.IntegerIn(v)
	return nil
}

func (f *file) keepList(op *operation, slot int, v histories.Value) {
	op.kinds[slot], op.values[slot], f.lists = list, int64(len(f.lists)), append(f.lists, v)
}

func microsOf(v *edn.Value) (histories.Value, error) {
	micros := make([]histories.Micro, len(v.Items))
	for i, step := range v.Items {
		if !step.Sequence() || len(step.Items) < 3 || len(step.Items) > 4 {
			return histories.Nil, fmt.Errorf("micro-operation %.100s: want [f, key, value] or [f, key, value, revision]", step)
		}
		micros[i] = histories.Micro{F: step.Items[0].Text, Key: edn.TextOf(&step.Items[1])}
		if value := &step.Items[2]; value.Sequence() {
			micros[i].Value = edn.ListOf(value)
		} else if value.Kind != edn.Nil {
			micros[i].Value = histories.Int(edn.IntegerIn(value))
		}
		if len(step.Items) == 4 {
			micros[i].Revision = step.Items[3].Int
		}
	}
	return histories.Micros(micros...), nil
}

// Words that readers compare values with.
var (
	emptyWord = histories.Word("")
	falseWord = histories.Word("false")
	nilWord   = histories.Word("nil") // what a compare-and-swap expects of a register without a value
)

// value returns a value as it is in the file.
func (f *file) value(op *operation, slot int) histories.Value {
	switch op.kinds[slot] {
	case missing:
		return histories.Nil
	case list:
		return f.lists[op.values[slot]]
	}
	return histories.Int(op.values[slot])
}

// isZero reports whether a value is the zero value of its type in Go, which a test leaves in a field that it does not
// use.
func (op *operation) isZero(slot int) bool {
	k, n := op.kinds[slot], op.values[slot]
	return k == missing || k == emptyText || k == number && n == 0 || k == boolean && n == falseWord
}
