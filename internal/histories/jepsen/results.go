package jepsen

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
	"github.com/capsize-raft/capsize/internal/histories/reading"
)

// An :ok completion may carry more than its model reads, in its :value or beside it. This file gives each such part a
// meaning. A part without one is ignored and named if it looks harmless, and is left open otherwise. If it may say that
// the operation was refused, the operation becomes indeterminate, so that no violation follows from a guess.

// results is what a converter has learnt about the results of a history.
type results struct {
	roles       map[string]role
	requested   map[[2]string]bool // by operation and field: an invocation had it, so it is an argument
	implied     map[string]string  // by operation: what a :value is that is its whole object
	fenced      map[string]bool    // by key: a grant of the lock had a token
	written     map[int64]bool     // the values that look like no values, but were written
	queued      bool               // a map was enqueued
	swapsAnswer bool               // a compare-and-swap has returned something else than nil
	annotation  *edn.Value         // a fourth element in the current transaction that is no revision
	unread      string             // see [reading.Report]
	guessed     string             // likewise
	conflict    error              // two fields of a result have the same meaning
	current     completion

	// These say which kinds of values have been written so far.
	writesIntegers, writesOthers bool
}

// completion is an :ok completion whose parts are being read.
type completion struct {
	*op
	event     *histories.Event
	begun     *invocation
	outcome   string // a meaning of a mapping; empty: ok
	stated    []histories.Micro
	token     int64
	owner     histories.Value
	mayBeData []string // fields that may be the point of the test, unless the completion has a token
	mayBeCode bool     // one of them has an unknown name, so it may also be the code of an error
	mapped    claims
}

func newResults() results {
	return results{
		roles: make(map[string]role), requested: make(map[[2]string]bool), implied: make(map[string]string),
		fenced: make(map[string]bool), written: make(map[int64]bool),
	}
}

func (r *results) roleOf(name string) role {
	found, known := r.roles[name]
	if !known {
		found = roleOf(name)
		if len(r.roles) < reading.MaxNames {
			r.roles[name] = found
		}
	}
	return found
}

func isChange(f string) bool {
	switch f {
	case "write", "cas", "delete", "add", "append", "enqueue", "broadcast", "transfer", "acquire", "release":
		return true
	}
	return false
}

// hasFields reports whether the argument of an operation is a map of parameters, if it is a map, and not a value.
func hasFields(f string) bool { return f == "acquire" || f == "release" || f == "transfer" }

// noteRequest notes what an invocation has besides its argument, which is the :value without its key.
func (c *converter) noteRequest(o *op, argument *edn.Value) {
	note := func(fields []edn.Value) {
		for i := 0; i+1 < len(fields); i += 2 {
			if fields[i+1].Kind != edn.Nil && len(c.requested) < reading.MaxNames {
				c.requested[[2]string{o.F, fields[i].Text}] = true
			}
		}
	}
	note(o.extras)
	switch {
	case argument.Kind == edn.Map && hasFields(o.F):
		note(argument.Items)
		for i := 0; i < len(argument.Items) && o.F != "transfer"; i += 2 {
			name := edn.Name(&argument.Items[i])
			record(c.fields, name, cmp.Or(c.fields[name], reading.Ignore))
		}
	case argument.Kind == edn.Map:
		c.queued = c.queued || o.F == "enqueue"
	case o.F == "cas" && pair(argument):
		c.noteWritten(&argument.Items[1])
	default:
		c.noteWritten(argument)
	}
}

func (c *converter) noteWritten(v *edn.Value) {
	c.writesIntegers = c.writesIntegers || v.Kind == edn.Int
	c.writesOthers = c.writesOthers || v.Kind != edn.Int && v.Kind != edn.Nil
	if v.Kind != edn.Int && v.Kind != edn.Nil && (isNonValue(v) || objects(v)) {
		c.written[edn.IntegerIn(v)] = true
	}
}

// record adds a meaning to a section of the report. A full section still takes one name that is open.
func record(section map[string]string, name, meaning string) {
	old, known := section[name]
	isFull := len(section) > reading.MaxNames || len(section) == reading.MaxNames && meaning != reading.Open
	if old != meaning && old != reading.Open && (known || !isFull) && (meaning != reading.Ignore || !known) {
		section[name] = meaning
	}
}

// readResult reads what an :ok completion has besides what [converter.convert] has put into its event. Value is its
// :value without the key.
func (c *converter) readResult(o *op, e *histories.Event, value *edn.Value, begun *invocation) {
	changes := isChange(begun.f)
	repeats := !e.Value.IsNil() && e.Value.Equal(begun.value) && !hasFields(begun.f) && len(c.implied) == 0
	c.swapsAnswer = c.swapsAnswer || value.Kind != edn.Nil && begun.f == "cas"
	isPlain := begun.f == checkTxn && c.annotation == nil || changes && repeats || !changes && value.Kind == edn.Int
	if isPlain && len(o.extras) == 0 && !e.Refused && len(c.reader.Mapping.Outcomes) == 0 {
		return
	}
	r := &c.current
	*r = completion{op: o, event: e, begun: begun, mayBeData: r.mayBeData[:0]}
	if e.Refused {
		r.outcome = "refused"
	}
	switch isRead := begun.f == "read" || begun.f == "dequeue" || begun.f == "add-and-get"; {
	case changes && value.Kind == edn.Map && !begun.isRecord && areNames(value):
		if !hasAmount(value) || begun.f != "transfer" { // otherwise it may state another transfer
			e.Value = begun.value
		}
		c.readFields(value.Items, "", true)
	case changes:
		c.readWhole(value)
	case value.Kind == edn.Map && (isRead && c.hasEnvelope(begun.f) || begun.f == "echo" && !begun.isRecord):
		c.readFields(value.Items, "", true)
	case isRead || begun.f == "generate":
		c.readNonValue("value", value)
	case begun.f == checkTxn && c.annotation != nil:
		step := field{name: "micro-operation", value: c.annotation, role: confirmationRole, inValue: true}
		c.useField(&step, cmp.Or(c.reader.Mapping.Output[step.name], c.meaningOf(&step)))
	}
	c.readFields(o.extras, "", false)
	if _, hasSum := e.Value.Int(); begun.f == "add-and-get" && r.outcome == "" && (!hasSum || value.Kind == edn.Keyword) {
		c.applyOutcome("value", value, reading.Open)
	}
	c.finishResult()
}

// hasEnvelope reports whether a map that a read or a dequeue returns only contains its result.
func (c *converter) hasEnvelope(f string) bool {
	if f == "dequeue" {
		return !c.queued && c.layout.grows
	}
	return (c.layout.writes || c.layout.grows) && !c.layout.records
}

// areNames reports whether the keys of a map are the names of fields, and not data such as accounts.
func areNames(v *edn.Value) bool {
	for i := 0; i < len(v.Items); i += 2 {
		if name := &v.Items[i]; !isText(name) || name.Text == "" || name.Text[0]-'0' <= 9 {
			return false
		}
	}
	return true
}

// finishResult changes the event as the parts of its completion demand.
func (c *converter) finishResult() {
	r := &c.current
	e, f := r.event, r.begun.f
	if f == "acquire" && r.outcome == "" && r.token <= 0 && c.fenced[e.Key] { // some locks refuse in that way
		c.applyOutcome("value", &edn.Value{}, reading.Open)
	}
	if r.token <= 0 {
		for _, name := range r.mayBeData {
			c.leaveOpen(c.output, name)
		}
		if r.mayBeCode && r.outcome == "" {
			r.outcome = "unknown"
		}
	}
	if r.outcome != "" && r.outcome != "ok" {
		e.Refused = false
		r.setOutcome(r.outcome)
		e.Type = r.Type
		e.Refused = r.Refused
		if r.value.Kind == edn.Nil { // the outcome says that nothing was found
			e.Value = histories.Nil
		}
		return
	}
	if r.token > 0 {
		e.Revision = r.token
		if f == "acquire" {
			c.fenced[e.Key] = true
		}
	}
	switch {
	case !r.owner.IsNil():
		e.Value = r.owner
	case len(r.stated) > 0:
		e.Value = histories.Micros(r.stated...)
	}
}

// leaveOpen notes a part whose meaning the user must state.
func (c *converter) leaveOpen(section map[string]string, name string) {
	record(section, name, reading.Open)
	if c.unread == "" {
		c.unread = fmt.Sprintf("the :%s in line %d", c.current.name, c.current.line)
	}
}

// givenOutcome returns what the mapping says about a value of a field, or of all its other values.
func (c *converter) givenOutcome(field, value string) string {
	for _, f := range []string{c.current.name, c.current.F} {
		entry := f + " " + field + "=" + value
		if meaning, given := c.reader.Mapping.Outcomes[entry]; given {
			c.outcomes[entry] = meaning
			return meaning
		}
	}
	return ""
}

// maxQuestions bounds the outcomes that are left open by their values, since these can all differ.
const maxQuestions = 20

// applyOutcome lets the value of a field decide the outcome, by the mapping or else by the usual meaning.
func (c *converter) applyOutcome(field string, v *edn.Value, usual string) {
	r := &c.current
	text := cmp.Or(edn.TextOf(v), "nil")
	meaning := c.givenOutcome(field, text)
	if meaning == "" && usual == reading.Open {
		meaning = c.givenOutcome(field, "*")
	}
	if len(c.outcomes) > maxQuestions && c.outcomes[r.F+" "+field+"="+text] == "" || len(text) > maxWorded {
		text = "*"
	}
	switch entry := r.F + " " + field + "=" + text; {
	case meaning == reading.Old || meaning == reading.New || meaning == reading.Token:
		meaning = "unknown"
		c.leaveOpen(c.outcomes, entry)
	case meaning != "":
	case usual == reading.Open:
		meaning = "unknown"
		c.leaveOpen(c.outcomes, entry)
	case usual != "ok":
		meaning = usual
		record(c.outcomes, entry, usual)
	}
	if meaning != "" && meaning != "ok" && r.outcome != "unknown" {
		r.outcome = meaning
	}
}

// take uses a value as the result, a token, an owner, or the old or the new value.
func (c *converter) take(meaning string, v *edn.Value) {
	r := &c.current
	switch meaning {
	case reading.Token, "version", "revision":
		r.token, _ = edn.Numeral(v)
	case "value":
		if r.F == "read" || r.F == "dequeue" || r.F == "add-and-get" || r.F == "generate" {
			r.event.Value = c.state(v)
		}
	case reading.Owner:
		if v.Kind != edn.Nil && (r.F == "acquire" || r.F == "release") {
			r.owner = histories.Ints(edn.IntegerIn(v)) // a list, unlike the identifier of a request
		}
	case reading.Old, reading.New:
		if isChange(r.F) && !hasFields(r.F) {
			r.stated = append(r.stated, histories.Micro{F: meaning, Value: c.state(v)})
		}
	}
}

// state converts the value of a whole object.
func (c *converter) state(v *edn.Value) histories.Value {
	if c.layout.records {
		return c.single(v)
	}
	return c.value(v)
}

// readNonValue handles a read that returns a word such as :not-found, although nobody has written it.
func (c *converter) readNonValue(field string, v *edn.Value) {
	switch {
	case c.isErrorWord(v):
		c.applyOutcome(field, v, reading.Open)
	case len(c.reader.Mapping.Outcomes) > 0 && !edn.IsCollection(v) && v.Kind != edn.Int:
		c.applyOutcome(field, v, "ok")
	}
}

// isErrorWord reports whether a result may say why there is no value. Any keyword may, if only integers were written,
// because a keyword comes from the code of a client and not from damaged data.
func (c *converter) isErrorWord(v *edn.Value) bool {
	if v.Kind == edn.Keyword && c.writesIntegers && !c.writesOthers && ":"+v.Text != c.reader.Initial {
		return true
	}
	return isNonValue(v) && !c.written[edn.IntegerIn(v)] || c.isErrorMessage(v)
}

// isErrorMessage reports whether a result such as "no quorum" or [:error 5] cannot consist of what was written.
func (c *converter) isErrorMessage(v *edn.Value) bool {
	if !objects(v) || c.written[edn.IntegerIn(v)] {
		return false
	}
	return !c.layout.grows || len(c.written) == 0
}

// readWhole reads the :value of a change, if it has no fields.
func (c *converter) readWhole(v *edn.Value) {
	r := &c.current
	e, f := r.event, r.F
	returned := e.Value
	e.Value = r.begun.value
	meaning := cmp.Or(c.givenOutcome("value", "*"), c.implied[f])
	isData := meaning == reading.Old || meaning == reading.New || meaning == reading.Token
	switch {
	case len(c.reader.Mapping.Outcomes) > 0 && c.givenOutcome("value", cmp.Or(edn.TextOf(v), "nil")) != "":
		c.applyOutcome("value", v, "ok")
	case isData && !isFalse(v) && (v.Kind != edn.Keyword || !objects(v)) && (v.Kind != edn.Nil || meaning == reading.Old):
		c.take(meaning, v)
	case v.Kind == edn.Nil && f == "cas" && c.swapsAnswer: // Clojure takes nil for false
		c.applyOutcome("value", v, reading.Open)
	case c.repeatsRequest(v, returned):
	case c.impliesState(v):
		c.take(c.implied[f], v)
	case acknowledges(v):
	case meaning != "" || c.mayRefuse(v):
		c.applyOutcome("value", v, reading.Open)
	case f == "release", f == "acquire" && v.Kind == edn.String && !isNumeral(v): // such as the name of a lease
		record(c.outcomes, f+" value=*", "ok")
	default:
		c.leaveOpen(c.outcomes, f+" value=*")
		if f != "acquire" && f != "delete" {
			e.Value = returned // it may be the change that was really made
		}
	}
}

// repeatsRequest reports whether a value only repeats the argument or the key, or a value of a compare-and-swap.
func (c *converter) repeatsRequest(v *edn.Value, converted histories.Value) bool {
	begun := c.current.begun
	if v.Kind == edn.Nil || converted.Equal(begun.value) && !converted.IsNil() {
		return true
	}
	if edn.IsCollection(v) && begun.f != "delete" {
		return false
	}
	values, _ := begun.value.Ints()
	isKey := begun.key != "" && (begun.f == "delete" || v.Kind != edn.Int) && edn.Name(v) == begun.key
	return isKey || begun.f == "cas" && slices.Contains(values, edn.IntegerIn(v))
}

// impliesState reports whether a value is the whole list, set or string. The first such result of an operation decides
// for all: if it has the argument at its end, it is the new value, and otherwise it may be the old one.
func (c *converter) impliesState(v *edn.Value) bool {
	r := &c.current
	element, _ := r.begun.value.Int()
	suffix, appendsText := histories.TextOf(element)
	var isNew bool
	switch {
	case r.F != "append" && r.F != "add" && r.F != "enqueue":
		return false
	case r.F == "append" && v.Kind == edn.String && appendsText:
		isNew = strings.HasSuffix(v.Text, suffix)
	case v.Sequence() || v.Kind == edn.Set:
		elements, _ := edn.ListOf(v).Ints()
		at := slices.Index(elements, element)
		isNew = at >= 0 && (r.F == "add" || elements[len(elements)-1] == element)
	default:
		return false
	}
	switch {
	case isNew:
		c.implied[r.F] = reading.New
	case acknowledges(v) || objects(v):
		return false
	default:
		c.implied[r.F] = reading.Old
		c.guessed = cmp.Or(c.guessed, fmt.Sprintf("outcomes: {%q: %s}", r.F+" value=*", reading.Old))
	}
	record(c.outcomes, r.F+" value=*", c.implied[r.F])
	return true
}

// mayRefuse reports whether the whole :value of a change may say that it had no effect.
func (c *converter) mayRefuse(v *edn.Value) bool {
	r := &c.current
	argument, _ := r.begun.value.Int()
	switch {
	case objects(v):
		return true
	case r.F == "cas":
		return !pair(v)
	case isText(v):
		return !histories.IsWord(argument) && (!hasFields(r.F) || v.Kind != edn.String)
	}
	return v.Kind == edn.Int && v.Int <= 0 && (hasFields(r.F) || r.F == "delete")
}
