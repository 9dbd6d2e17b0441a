package jepsen

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
	"github.com/capsize-raft/capsize/internal/histories/reading"
)

// meanings gives the names in a history their meanings, and keeps those that it gave for the report.
type meanings struct {
	reader     Reader
	store      bool // put and get are the operations of a key-value store
	operations map[string]string
	fields     map[string]string // as the report has them
	allFields  map[string]string // as [converter.fill] needs them
	output     map[string]string // fields of a result
	outcomes   map[string]string // the entries of the mapping that matched, and those that it lacks
	processes  map[string]bool   // the names of those that are neither clients nor the nemesis
	// lastFields are by position, since most operations have the fields of the one before.
	lastFields [16]struct{ name, meaning string }
}

func newMeanings(h Reader) meanings {
	return meanings{
		reader: h, operations: make(map[string]string), fields: make(map[string]string), output: make(map[string]string),
		outcomes: make(map[string]string), processes: make(map[string]bool), allFields: make(map[string]string),
	}
}

// function returns the name that the user chose for an operation. The operations of a key-value store get the names of
// those of a register. A put alone may belong to ranges.
func (m *meanings) function(o *op) string {
	switch given := m.reader.Mapping.Operations[o.F]; {
	case o.Process < 0:
	case given != "":
		return cmp.Or(edn.Addition(given), given)
	case m.store && o.F == "get":
		return "read"
	case m.store && o.F == "put":
		return "write"
	}
	return o.F
}

// maxProcessNames bounds the names of processes that a report lists.
const maxProcessNames = 10

// interpret gives an operation its function and its outcome.
func (m *meanings) interpret(o *op) {
	o.name = o.F
	o.F = m.function(o)
	o.subtracts = edn.Addition(m.reader.Mapping.Operations[o.name]) != ""
	switch {
	case o.Process < 0:
		if m.reader.Mapping.Operations[o.name] == reading.Ignore {
			m.operations[o.name] = reading.Ignore
		}
		if !isNemesis(o.processName) && len(m.processes) < maxProcessNames {
			m.processes[o.processName] = true
		}
	case o.Type != histories.Invoke && len(m.reader.Mapping.Outcomes) > 0:
		outcome := m.outcome(o)
		o.setOutcome(outcome)
		o.mismatch = o.mismatch || outcome == "refused" && m.reader.Verbatim // A model can refuse any operation.
	}
}

// outcome returns what the mapping says about a completion, or nothing. The most specific entry wins.
func (m *meanings) outcome(o *op) (outcome string) {
	reason := o.Error
	if reason == "" && o.Type != histories.OK && o.value.Kind == edn.Keyword {
		reason = o.value.Text
	}
	var conditions []string
	if reason != "" {
		conditions = []string{"error=" + reason, "error=:" + reason, "error=" + o.errorKind, "error=*"}
	}
	for _, condition := range append(conditions, "type="+o.Type.String()) {
		for _, f := range []string{o.name, o.F} {
			entry := f + " " + condition
			if meaning, given := m.reader.Mapping.Outcomes[entry]; given {
				m.outcomes[entry] = meaning
				outcome = cmp.Or(outcome, meaning)
			}
		}
	}
	return outcome
}

// setOutcome changes a completion by a meaning of a mapping.
func (o *op) setOutcome(outcome string) {
	switch {
	case outcome == "", outcome == reading.Old, outcome == reading.New, outcome == reading.Token:
	case outcome == "unknown" || outcome == "maybe":
		o.Type = histories.Info
		o.Refused = false
	case outcome == "ok":
		if o.Type != histories.OK && o.Error == "" && o.value.Kind == edn.Keyword { // that is the reason
			o.value = edn.Value{}
		}
		o.Type = histories.OK
		o.Refused = false
	case outcome == "absent" && (o.F == "read" || o.F == "dequeue"):
		o.Type = histories.OK
		o.value = edn.Value{}
	case outcome == "absent" && o.F == "cas":
		o.Type = histories.Fail
		o.Refused = true
		o.value = edn.Value{}
	default:
		o.Type = histories.Fail
		o.Refused = false
		o.mismatch = outcome == "refused" && o.F == "cas"
	}
}

func (m *meanings) noteOperation(name, meaning string) error {
	name = cmp.Or(name, meaning)
	if m.operations[name] == "" {
		if len(m.operations) == reading.MaxNames {
			return reading.ErrTooManyNames
		}
		if given := m.reader.Mapping.Operations[name]; edn.Addition(given) != "" {
			meaning = given
		}
		m.operations[name] = meaning
	}
	return nil
}

// fieldMeanings has the fields of an operation that [converter.fill] reads.
var fieldMeanings = map[string]string{
	"type": "outcome", "f": "operation", "process": "process", "time": "time", "error": "error", "node": "node",
	"key": "key", "stale": "stale", "final": "final", "final?": "final", "refused": "refused", "revision": "revision",
	"value": "value", "offsets": "offsets", "index": "index", "seek-to-beginning?": "seek-to-beginning?",
	"rebalance-log": "rebalance-log",
}

// field returns the meaning of a field at a position in its operation.
func (m *meanings) field(position int, name string) string {
	last := &m.lastFields[position%len(m.lastFields)]
	if last.name != name {
		last.meaning = m.meaningOfField(name)
	}
	last.name = name // Texts that share their memory are compared faster.
	return last.meaning
}

// checkMappedInput returns an error if the mapping gives a field of an operation a meaning that would not be judged.
func (m *meanings) checkMappedInput(items []edn.Value) error {
	if len(m.reader.Mapping.Input) == 0 {
		return nil
	}
	var claimed claims
	for i := 0; i+1 < len(items); i += 2 {
		f := field{name: items[i].Text, value: &items[i+1]}
		switch meaning := m.reader.Mapping.Input[f.name]; meaning {
		case "", reading.Ignore:
		case "expected", "version":
			return fmt.Errorf("the mapping says that %q means %s, which only a struct of Porcupine can have", f.name, meaning)
		default:
			if err := claimed.add(meaning, f); err != nil {
				return err
			}
		}
	}
	return nil
}

// What is known about a field that [converter.fill] does not read itself.
const (
	mayMatter    = "result"  // its name or the mapping suggests a part of the result
	unknownField = "unknown" // nothing; only false may be one
)

func (m *meanings) meaningOfField(name string) string {
	meaning, known := m.allFields[name]
	if known {
		return meaning
	}
	meaning = cmp.Or(m.reader.Mapping.Input[name], fieldMeanings[name])
	record(m.fields, name, cmp.Or(meaning, reading.Ignore))
	switch r := roleOf(name); {
	case meaning != "":
	case m.isMappedResult(name), !slices.Contains([]role{unknownRole, harmlessRole, identifierRole, ownerRole}, r):
		meaning = mayMatter
	case r == unknownRole:
		meaning = unknownField
	}
	if len(m.allFields) < reading.MaxNames {
		m.allFields[name] = meaning
	}
	return meaning
}

// isMappedResult reports whether the mapping has a field as a part of a result.
func (m *meanings) isMappedResult(name string) bool {
	for entry := range m.reader.Mapping.Outcomes {
		if strings.Contains(entry, " "+name+"=") {
			return true
		}
	}
	if meaning := m.reader.Mapping.Output[name]; meaning != "" {
		m.output[name] = meaning
		return true
	}
	return false
}

// report says how the history was read.
func (c *converter) report() reading.Report {
	maps.DeleteFunc(c.fields, func(name, meaning string) bool { // the output has what became of them
		return meaning == reading.Ignore && c.output[name] != "" && c.reader.Mapping.Input[name] == ""
	})
	r := reading.Report{
		Format:     [...]string{EDN: "Jepsen's EDN", JSON: "Jepsen's JSON", Log: "Jepsen's log"}[c.reader.Syntax],
		Operations: c.operations, Input: c.fields, Output: c.output, Outcomes: c.outcomes,
		Disorder: c.order.disorder, Unordered: c.unordered, Jepsen: true, Uninvoked: c.uninvoked,
		Unread: c.unread, Guessed: c.guessed, Cut: c.beginning.evidence(), LacksTimes: c.lacksTimes,
	}
	if c.reader.Syntax == Log {
		r.Notes = append(r.Notes, "an operation is a line that ends with process, type, function, value and error")
	}
	for _, note := range []struct {
		applies bool
		text    string
	}{
		{len(c.processes) > 0, "these processes have no number, so they are no clients and their operations are ignored: " +
			strings.Join(slices.Sorted(maps.Keys(c.processes)), ", ")},
		{c.uninvoked, "the history has no invocations, so each operation may have begun as soon as the previous one of " +
			"its process had completed"},
		{c.lacksTimes && c.fields["time"] == "time", "some operations have no :time in nanoseconds or as in RFC 3339"},
		{c.beginning.firstIndex > 1 && r.Cut.Evidence == "", "the first :index is not 0, but nothing else shows that the " +
			"beginning is missing, so the history counts as whole"},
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
