package jepsen

import (
	"cmp"
	"maps"

	"github.com/capsize-raft/capsize/histories/internal/forms"
	"github.com/capsize-raft/capsize/histories/jepsen/edn"
	"github.com/capsize-raft/capsize/histories/reading"
)

// meanings gives the names in a history their meanings, and keeps those that it gave for the report.
type meanings struct {
	reader     Reader
	store      bool // put and get are the operations of a key-value store
	operations map[string]string
	fields     map[string]string
	output     map[string]string // fields of a result that is a map
	// lastFields are by position, since most operations have the fields of the one before.
	lastFields [16]struct{ name, meaning string }
}

func newMeanings(h Reader) meanings {
	return meanings{
		reader: h, operations: make(map[string]string), fields: make(map[string]string), output: make(map[string]string),
	}
}

// rename gives an operation the name that the user chose, and gives the operations of a key-value store the names of
// those of a register. A put alone may belong to ranges.
func (m *meanings) rename(o *op) {
	o.name = o.F
	switch given := m.reader.Mapping.Operations[o.F]; {
	case o.Process < 0:
	case given != "":
		o.F = given
	case m.store && o.F == "get":
		o.F = "read"
	case m.store && o.F == "put":
		o.F = "write"
	}
}

func (m *meanings) noteOperation(name, meaning string) error {
	if name = cmp.Or(name, meaning); m.operations[name] == "" {
		if len(m.operations) == reading.MaxNames {
			return reading.ErrTooManyNames
		}
		m.operations[name] = meaning
	}
	return nil
}

// fieldMeanings has the fields of an operation that [converter.fill] reads. Like Jepsen's checkers, it ignores others.
var fieldMeanings = map[string]string{
	"type": "outcome", "f": "operation", "process": "process", "time": "time", "error": "error", "node": "node",
	"key": "key", "stale": "stale", "final": "final", "final?": "final", "refused": "refused", "revision": "revision",
	"value": "value", "offsets": "offsets",
}

// field returns the meaning of a field at a position in its operation.
func (m *meanings) field(position int, name string) string {
	last := &m.lastFields[position%len(m.lastFields)]
	if last.name != name {
		last.name, last.meaning = name, cmp.Or(m.reader.Mapping.Input[name], fieldMeanings[name], reading.Ignore)
		if len(m.fields) < reading.MaxNames {
			m.fields[name] = last.meaning
		}
	}
	return last.meaning
}

// resultOf returns the value in a map that a read of a register returned although no map was written. Only the user
// knows which field that is.
func (m *meanings) resultOf(result *edn.Value) (edn.Value, error) {
	open := make(map[string]string)
	for i := 0; i+1 < len(result.Items); i += 2 {
		field := forms.Name(&result.Items[i])
		if m.reader.Mapping.Output[field] == "value" {
			m.output[field] = "value"
			return result.Items[i+1], nil
		}
		if len(open) < reading.MaxNames {
			open[field] = reading.Open
		}
	}
	if len(open) == 0 || len(m.output) > 0 { // the register is empty
		return edn.Value{}, nil
	}
	return edn.Value{}, &reading.Uncertain{Mapping: reading.Mapping{Operations: m.operations, Output: open}}
}

// report says how the history was read.
func (c *converter) report() reading.Report {
	r := reading.Report{
		Format:  [...]string{EDN: "Jepsen's EDN", JSON: "Jepsen's JSON", Log: "Jepsen's log"}[c.reader.Syntax],
		Mapping: reading.Mapping{Operations: c.operations, Input: c.fields, Output: c.output},
	}
	if c.reader.Syntax == Log {
		r.Notes = append(r.Notes, "an operation is a line that ends with process, type, function, value and error")
		if _, swaps := c.operations["cas"]; swaps {
			r.Outcomes = map[string]string{failedSwap: "refused"}
			maps.Copy(r.Outcomes, c.reader.Mapping.Outcomes)
		}
	}
	for _, note := range []struct {
		applies bool
		text    string
	}{
		{c.layout.keyed, "values are [key value], as in jepsen.independent"},
		{c.layout.versioned, "the value of a register is [version value]"},
		{c.layout.records, "a map or a vector is one value of a register"},
		{c.layout.nothing, "nil is a value like others, which registers have at the beginning"},
		{c.layout.zero && !c.layout.nothing, "registers begin with 0, as in jepsen.tests.causal"},
	} {
		if note.applies {
			r.Notes = append(r.Notes, note.text)
		}
	}
	return r
}
