package porcupinejson

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
	"github.com/capsize-raft/capsize/internal/histories/reading"
)

// meanings turns the operations of a file into events.
type meanings struct {
	*file
	report    reading.Report
	structs   *dialect
	uses      map[string]*use
	functions []string // by request
	decided   map[ending]string

	versioned   bool // a write names the version that it replaces
	collections bool // a list that a read returns has elements, and is not one value
	emptyIsNone bool // the empty string stands for a missing key, since no field says whether a key was found
	zeroIsNone  bool // so does 0
}

// ending is what decides the outcome of an operation.
type ending struct {
	request, answer int32
	result          string // "false" or "*" if a change returned that, or any other value than its argument
}

// maxQuestions bounds the outcomes that a mapping asks for by their values, since error texts can all differ.
const maxQuestions = 20

// interpret gives each name in the file its meaning, or asks for it.
func (f *file) interpret() (*meanings, error) {
	m := &meanings{file: f, uses: f.uses(), decided: make(map[ending]string), emptyIsNone: true}
	if len(m.uses) > reading.MaxNames {
		return nil, reading.ErrTooManyNames
	}
	m.structs = f.dialect(m.uses)
	m.report = reading.Report{Format: "Porcupine's JSON",
		Operations: make(map[string]string), Input: f.inputs, Output: f.outputs, Outcomes: make(map[string]string)}
	if f.etcd {
		m.describeEtcd()
	}
	m.interpretFields(f.inputs, f.given.Input)
	m.interpretFields(f.outputs, f.given.Output)
	m.versioned = slices.Contains(slices.Collect(maps.Values(f.inputs)), "version")
	m.interpretOperations()
	for i := range f.count {
		if op := f.at(i); op.returned {
			m.outcome(op)
		}
	}
	m.interpretZero()
	m.noteGivenOutcomes()
	if len(m.report.Undecided()) > 0 {
		return nil, &reading.Uncertain{Mapping: m.report.Mapping}
	}
	if m.structs != unknownDialect {
		m.report.Format += ", with " + m.structs.name
	}
	if m.structs.note != "" {
		m.report.Notes = append(m.report.Notes, m.structs.note)
	}
	return m, nil
}

// noteGivenOutcomes adds the user's outcomes that match the file to the report, also if another one took precedence.
func (m *meanings) noteGivenOutcomes() {
	for entry, meaning := range m.given.Outcomes {
		for name, u := range m.uses {
			f := m.report.Operations[name]
			outcome, matches := strings.CutPrefix(entry, f+" ")
			if !matches {
				outcome, matches = strings.CutPrefix(entry, name+" ")
			}
			if matches && m.occurs(outcome, u) {
				m.report.Outcomes[entry] = meaning
			}
		}
	}
}

// occurs reports whether an operation may have an outcome such as Err=timeout. That cannot be known for a field that
// the user ignores, or for a result.
func (m *meanings) occurs(outcome string, u *use) bool {
	field, value, _ := strings.Cut(outcome, "=")
	switch {
	case u.outcomes[outcome], m.outputs[field] == reading.Ignore && m.given.Output[field] != "":
		return true
	case field == "value":
		return value == "*" || value == "false" || value == "0"
	case value == "false": // omitempty leaves it out
		return u.outcomes[field+"=true"]
	}
	return value == "*" && m.outputs[field] == "outcome"
}

// interpretFields asks for the fields whose names say enough only in a known struct.
func (m *meanings) interpretFields(found fields, given map[string]string) {
	for name := range found {
		switch n := normal(name); {
		case given[name] == reading.Ignore:
		case given[name] == "" && (n == "version" && m.structs != versionedKeyValue ||
			(n == "arg1" || n == "arg2") && m.structs != swapRegister):
			found[name] = reading.Open
		case n == "found" || n == "exists" || n == "present" || n == "notfound":
			m.emptyIsNone = false
		}
	}
}

func (m *meanings) interpretOperations() {
	own := slices.ContainsFunc(m.responses.all, func(r response) bool { return r.own })
	for _, r := range m.requests.all {
		f := cmp.Or(m.given.Operations[r.name], m.report.Operations[r.name])
		if f == "" && r.own && r.name != nameless && (own || len(m.responses.all) == 0) {
			f = r.name
		}
		f = cmp.Or(f, functionNames[normal(r.name)], m.structs.meaning(r.name, m.uses[r.name]), reading.Open)
		if f == "write" && m.versioned {
			f = "versioned-put"
		}
		m.report.Operations[r.name] = f
		if addition := edn.Addition(m.given.Operations[r.name]); addition != "" {
			f = addition
		}
		m.collections = m.collections || f == "add" || f == "append" || f == "broadcast" || f == "transfer"
		m.functions = append(m.functions, f)
	}
}

// interpretZero decides whether a read that returned 0 found that value or none. It matters only if the key may have
// had no value at the time, and it is certain if other reads show how a missing key looks.
func (m *meanings) interpretZero() {
	written := slices.Repeat([]int64{math.MaxInt64}, len(m.keys.all)) // by key: the first return of a write
	read := slices.Clone(written)                                     // the first call of a read of 0
	certain := m.structs == swapRegister || !slices.Contains(m.functions, "write") && !slices.Contains(m.functions, "cas")
	for i := 0; i < m.count && !certain; i++ {
		switch op, f := m.at(i), m.functions[m.at(i).request]; {
		case !op.returned:
		case m.responses.all[op.answer].own, f == "read" && m.outcome(op) == "absent":
			certain = true
		case m.outcome(op) != "ok":
		case f == "write":
			written[op.key] = min(written[op.key], op.end)
		case f == "read" && op.kinds[result] == number && op.values[result] == 0:
			read[op.key] = min(read[op.key], op.call)
		}
	}
	deletes := slices.Contains(m.functions, "delete")
	for key, call := range read {
		if !certain && m.emptyIsNone && call != math.MaxInt64 && (call <= written[key] || deletes) {
			meaning := reading.Open
			if m.structs == plainRegister {
				meaning = "absent"
			}
			m.report.Outcomes[reading.ZeroRead] = cmp.Or(m.given.Outcomes[reading.ZeroRead], meaning)
			m.zeroIsNone = m.report.Outcomes[reading.ZeroRead] == "absent"
			return
		}
	}
}

// byPrecedence lists outcomes so that each overrides the earlier ones: after a timeout, other fields mean nothing.
var byPrecedence = []string{"ok", "refused", "absent", reading.Open, "fail", "maybe", "unknown"}

// outcome returns how an operation ended, in the words of a mapping.
func (m *meanings) outcome(op *operation) string {
	f, r := m.functions[op.request], &m.responses.all[op.answer]
	if r.own || f == reading.Ignore {
		return "ok"
	}
	if op.end == math.MaxInt64 && op.isZero(result) && !m.events { // how tests with Porcupine record a timeout
		return "unknown"
	}
	if r.refused {
		return "refused"
	}
	end := ending{request: op.request, answer: op.answer}
	switch {
	case returnsResult(f):
	case op.kinds[result] == boolean && op.values[result] == falseWord:
		end.result = "false"
	case !op.isZero(result) && op.kinds[result] != boolean && m.single(op, result) != m.single(op, argument):
		end.result = "*"
	}
	outcome, known := m.decided[end]
	if !known {
		outcome = m.decide(m.requests.all[op.request].name, f, r, end.result)
		m.decided[end] = outcome
	}
	return outcome
}

func returnsResult(f string) bool {
	switch f {
	case "write", "cas", "delete", "append", "versioned-put", "add", "enqueue", "transfer", "broadcast", "acquire",
		"release":
		return false
	}
	return true
}

// decide combines the meanings of the fields of a response.
func (m *meanings) decide(name, f string, r *response, returned string) string {
	found := r.split()
	if returned != "" {
		found = append(found, "value="+returned)
	}
	for outcome := range m.uses[name].outcomes { // omitempty leaves out false
		field, isTrue := strings.CutSuffix(outcome, "=true")
		if isTrue && !slices.ContainsFunc(found, func(s string) bool { return strings.HasPrefix(s, field+"=") }) {
			found = append(found, field+"=false")
		}
	}
	if f == reading.Open {
		f = name
	}
	combined := "ok"
	entries := make(map[string]string)
	for _, outcome := range found {
		field, value, _ := strings.Cut(outcome, "=")
		exact, others := f+" "+outcome, f+" "+field+"=*"
		meaning := cmp.Or(m.given.Outcomes[exact], m.given.Outcomes[name+" "+outcome], m.certain(f, field, normal(value)))
		forOthers := cmp.Or(m.given.Outcomes[others], m.given.Outcomes[name+" "+field+"=*"])
		if meaning == "" && (forOthers != "" || len(m.report.Outcomes) > maxQuestions) {
			exact, meaning = others, forOthers
		}
		entries[exact] = cmp.Or(meaning, reading.Open)
		if slices.Index(byPrecedence, entries[exact]) > slices.Index(byPrecedence, combined) {
			combined = entries[exact]
		}
	}
	for entry, meaning := range entries {
		if meaning == combined && (meaning == reading.Open || len(m.report.Outcomes) <= maxQuestions) {
			m.report.Outcomes[entry] = meaning
		}
	}
	return combined
}

// certain returns what the normal value of a field says about an operation, or nothing if tests differ in that. A write
// that "failed", for instance, had no effect in some tests and timed out in others.
func (m *meanings) certain(f, field, value string) string {
	among := func(words ...string) bool { return slices.Contains(words, value) }
	contains := func(words ...string) bool {
		return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(value, word) })
	}
	switch name := normal(field); name {
	case "unknown", "timeout", "timedout", "indeterminate":
		return map[string]string{"true": "unknown", "false": "ok", "": "ok"}[value]
	case "found", "exists", "present", "notfound":
		switch isMissing := among("true") == (name == "notfound"); {
		case !among("true", "false"), isMissing && f == "delete":
			return ""
		case isMissing && f == "read":
			return "absent"
		}
		return "ok"
	case "ok", "success", "succeeded", "swapped", "value":
		return m.success(f, field, value)
	case "err", "error":
		if among("", "false", "0", "nil", "<nil>") {
			return "ok"
		}
	}
	switch versioned := f == "versioned-put"; {
	case among("ok", "success"):
		return "ok"
	case versioned && among("errversion"):
		return "refused"
	case versioned && among("errmaybe"):
		return "maybe"
	case among("errnokey", "notfound", "errnotfound", "keynotfound", "errkeynotfound") && (f == "read" || versioned):
		return "absent"
	case contains("timeout", "timedout", "deadline") || among("unknown", "info", "indeterminate", "errmaybe"):
		return "unknown"
	case f == "read" && among("fail", "failed"):
		return "fail"
	}
	return ""
}

// success interprets a field such as Ok. If only compare-and-swaps ever have true in it, it says whether they swapped.
func (m *meanings) success(f, field, value string) string {
	swaps := normal(field) == "swapped" || m.structs == swapRegister
	others := false
	for name, u := range m.uses {
		if u.outcomes[field+"=true"] {
			isSwap := m.report.Operations[name] == "cas"
			swaps = swaps || isSwap
			others = others || !isSwap && m.structs != swapRegister
		}
	}
	switch {
	case value == "true":
		return "ok"
	case value != "false" || others:
		return ""
	case f == "cas":
		return "refused"
	case swaps:
		return "ok"
	}
	return ""
}

// single returns the integer for a value of a register, and nilWord if the value stands for a missing key.
func (m *meanings) single(op *operation, slot int) int64 {
	switch k := op.kinds[slot]; {
	case k == missing, k == emptyText && m.emptyIsNone, k == number && op.values[slot] == 0 && m.zeroIsNone:
		return nilWord
	case k == list:
		return histories.Word(m.value(op, slot).String())
	}
	return op.values[slot]
}

// invocation sets e to the call of an operation.
func (m *meanings) invocation(op *operation, e *histories.Event) {
	r := &m.requests.all[op.request]
	*e = histories.Event{
		F: m.functions[op.request], Key: m.keys.all[op.key], Node: r.node, Stale: r.stale, Final: r.final, Time: op.called,
	}
	switch {
	case r.own && (!op.returned || m.responses.all[op.answer].own):
		e.Value = m.value(op, argument)
	case e.F == "delete" && op.returned && m.outcome(op) == "absent":
		e.F = "read" // it changed nothing, and saw that the key was missing
	case e.F == "read" || e.F == "delete" || e.F == "dequeue":
	case e.F == "write":
		slot := argument
		if m.structs == swapRegister {
			slot = condition
		}
		e.Value = histories.Int(m.single(op, slot))
		if e.Value.Equal(histories.Int(nilWord)) {
			e.F, e.Value = "delete", histories.Nil
		}
	case e.F == "cas" && (op.kinds[argument] != list || op.kinds[condition] != missing):
		e.Value = histories.Ints(m.single(op, condition), m.single(op, argument))
	case e.F == "versioned-put":
		e.Value = histories.Ints(op.values[condition], m.text(op, argument))
	default:
		e.Value = m.value(op, argument)
	}
}

// text returns a value of a store whose keys begin with the empty string.
func (m *meanings) text(op *operation, slot int) int64 {
	if n := m.single(op, slot); n != nilWord {
		return n
	}
	return emptyWord
}

// completion sets e to the return of an operation. A change repeats its argument.
func (m *meanings) completion(op *operation, e *histories.Event) {
	m.invocation(op, e)
	r := &m.responses.all[op.answer]
	e.Stale = false
	e.Time = op.ended
	e.Error = r.err
	e.Attempts = r.attempts
	if r.own {
		e.Type = r.outcome
		e.Value = m.value(op, result)
		e.Revision = op.revision
		e.Refused = r.refused
		return
	}
	conditional := e.F == "cas" || e.F == "versioned-put"
	switch outcome := m.outcome(op); {
	case outcome == "ok":
		e.Type = histories.OK
		m.result(op, e)
		return
	case outcome == "absent" && (e.F == "read" || e.F == "dequeue"):
		e.Type = histories.OK
		return
	case outcome == "maybe" && e.F == "versioned-put":
		e.Type = histories.OK
		e.Value = histories.Int(histories.Word("maybe"))
		return
	case outcome == "absent" && conditional:
		e.Type = histories.Fail
		e.Refused = true
		e.Value = histories.Nil
	case outcome == "unknown" || outcome == "maybe":
		e.Type = histories.Info
	default:
		e.Type = histories.Fail
		e.Refused = conditional && outcome == "refused"
	}
	e.Error = cmp.Or(r.err, strings.Join(r.split(), ", "))
	m.foundByRefusal(op, e)
}

// foundByRefusal sets the old value of a failed compare-and-swap, which is a read of its register. A zero value says
// nothing, because a test leaves that in a field which it does not use.
func (m *meanings) foundByRefusal(op *operation, e *histories.Event) {
	for _, part := range m.stated[op] {
		found, _ := part.Value.Int()
		if e.F == "cas" && e.Refused && part.F == reading.Old && found != 0 {
			e.Value = part.Value
		}
	}
}

// resultOfChange sets the parts of a result that the mapping has named.
func (m *meanings) resultOfChange(op *operation, e *histories.Event) {
	if len(m.given.Outcomes) == 0 && m.stated == nil {
		return
	}
	parts := m.stated[op]
	name := m.requests.all[op.request].name
	switch meaning := cmp.Or(m.given.Outcomes[e.F+" value=*"], m.given.Outcomes[name+" value=*"]); meaning {
	case reading.Token:
		e.Revision = op.values[result]
	case reading.Old, reading.New:
		part := histories.Micro{F: meaning}
		if m.single(op, result) != nilWord {
			part.Value = m.value(op, result)
		}
		parts = append(slices.Clip(parts), part)
	}
	isOwner := func(part histories.Micro) bool { return part.F == reading.Owner }
	if e.F == "acquire" || e.F == "release" {
		if at := slices.IndexFunc(parts, isOwner); at >= 0 && !parts[at].Value.IsNil() {
			owner, _ := parts[at].Value.Int()
			e.Value = histories.Ints(owner)
		}
	} else if parts = slices.DeleteFunc(slices.Clone(parts), isOwner); len(parts) > 0 {
		e.Value = histories.Micros(parts...)
	}
}

// result sets what a successful operation returned.
func (m *meanings) result(op *operation, e *histories.Event) {
	if !m.versioned {
		e.Revision = op.revision
	}
	switch {
	case !returnsResult(e.F):
		m.resultOfChange(op, e)
	case e.F == "append-returning-old":
		e.Value = histories.Int(m.text(op, result))
	case e.F != "read" || m.collections && op.kinds[result] == list:
		e.Value = m.value(op, result)
	case m.structs == set:
		e.Value = histories.Ints() // Go writes an empty slice as null
	case m.versioned && op.revision > 0:
		e.Value = histories.Ints(op.revision, m.text(op, result))
	case m.single(op, result) != nilWord:
		e.Value = histories.Int(m.single(op, result))
	}
}
