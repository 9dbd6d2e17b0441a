package jepsen

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
	"github.com/capsize-raft/capsize/internal/histories/reading"
)

// field is a part of an :ok completion that has a name.
type field struct {
	name    string // with the names of the maps around it, as in header.revision
	value   *edn.Value
	role    role
	inValue bool // it is in the :value, and not beside it, where tests also put their own notes
}

// readFields reads the names and values of a map.
func (c *converter) readFields(items []edn.Value, prefix string, inValue bool) {
	var others []field // they come last, because what they may mean depends on whether a read has a value
	for i := 0; i+1 < len(items); i += 2 {
		name := edn.Name(&items[i])
		f := field{name: prefix + name, value: &items[i+1], role: c.roleOf(name), inValue: inValue}
		meaning := c.reader.Mapping.Output[f.name]
		if meaning == "" || meaning == "value" && isChange(c.current.F) {
			others = append(others, f)
		} else {
			c.useMappedField(&f, meaning)
		}
	}
	// An old value is no sign of a refusal if another field says whether there was one.
	slices.SortStableFunc(others, func(a, b field) int { return lists.TrueFirst(a.role != oldRole, b.role != oldRole) })
	for i := range others {
		meaning := c.meaningOf(&others[i])
		if _, isMapped := c.current.mapped[meaning]; isMapped {
			meaning = reading.Ignore
		}
		c.useField(&others[i], meaning)
	}
}

// useMappedField gives a field the meaning that the user has chosen, or notes why it cannot be judged.
func (c *converter) useMappedField(f *field, meaning string) {
	switch meaning {
	case "value", reading.Token, reading.Owner:
		c.conflict = cmp.Or(c.conflict, c.current.mapped.add(meaning, *f))
	}
	if meaning == reading.Token && f.value.Text != "" && !isNumeral(f.value) {
		c.leaveOpen(c.output, f.name)
	}
	if meaning == "value" {
		c.readNonValue(f.name, f.value)
	}
	c.useField(f, meaning)
}

// foundByRefusal returns the value that a failed compare-and-swap has found, which is a read of its register. It
// returns nil if the completion does not state one. Without a mapping, a field such as :old may repeat the request.
func (c *converter) foundByRefusal(o *op, value *edn.Value, begun *invocation) *edn.Value {
	request, _ := begun.value.Ints()
	if begun.f != "cas" || o.Type != histories.Fail || len(request) != 2 {
		return nil
	}
	items := o.extras
	if value.Kind == edn.Map {
		items = slices.Concat(value.Items, items)
	}
	for _, f := range c.leavesOf(items, "") {
		meaning := c.reader.Mapping.Output[f.name]
		isOther := f.value.Kind != edn.Nil && edn.IntegerIn(f.value) != request[0]
		isZero := f.value.Kind == edn.Int && f.value.Int == 0 // a client may leave that after any other error
		switch {
		case c.isErrorWord(f.value):
		case meaning == reading.Old && (o.mismatch || isOther && !isZero),
			meaning == "" && f.role == oldRole && o.mismatch && isOther && !c.requested[[2]string{"cas", f.name}]:
			record(c.output, f.name, reading.Old)
			return f.value
		}
	}
	return nil
}

// leavesOf returns the fields of a map, with the fields of the maps in it unless those are values of a register.
func (c *converter) leavesOf(items []edn.Value, prefix string) (leaves []field) {
	for i := 0; i+1 < len(items); i += 2 {
		name, value := edn.Name(&items[i]), &items[i+1]
		if value.Kind == edn.Map && !c.layout.records {
			leaves = append(leaves, c.leavesOf(value.Items, prefix+name+".")...)
		} else {
			leaves = append(leaves, field{name: prefix + name, value: value, role: c.roleOf(name)})
		}
	}
	return leaves
}

// nested is the meaning of a map whose fields have meanings of their own.
const nested = "nested"

func (c *converter) useField(f *field, meaning string) {
	switch meaning {
	case nested:
		c.readFields(f.value.Items, f.name+".", f.inValue)
		return
	case reading.Open:
		c.current.mayBeData = append(c.current.mayBeData, f.name)
		c.current.mayBeCode = c.current.mayBeCode || f.role == unknownRole
		meaning = reading.Ignore
	case "error":
		f.role = objectionRole
		fallthrough
	case "outcome":
		c.applyOutcome(f.name, f.value, c.usualOutcome(f))
	case "refused":
		usual := "refused"
		if isFalse(f.value) || f.value.Kind == edn.Nil {
			usual = "ok"
		}
		c.applyOutcome(f.name, f.value, usual)
	default:
		c.take(meaning, f.value)
	}
	if f.inValue || meaning != reading.Ignore || c.reader.Mapping.Output[f.name] != "" || c.fields[f.name] == "" {
		record(c.output, f.name, meaning)
	}
}

// usualOutcome returns what the value of a field that tells the outcome means, unless the mapping says something else.
func (c *converter) usualOutcome(f *field) string {
	isMapped := c.reader.Mapping.Output[f.name] != ""
	switch {
	case !isMapped && !c.isCertainOutcome(f) && !c.fieldMayRefuse(f):
		return "ok"
	case f.role == objectionRole:
		if isFalse(f.value) || f.value.Kind == edn.Nil || f.value.Kind == edn.String && f.value.Text == "" {
			return "ok"
		}
	case !isMapped && !c.isCertainOutcome(f): // even true may be a refusal, as in {:overloaded true}
	case acknowledges(f.value) && f.value.Kind != edn.Nil:
		return "ok"
	case !isFalse(f.value):
	case c.current.F == "cas" && strings.HasPrefix(f.name, "swapped"):
		return "refused"
	default:
		return "fail"
	}
	return reading.Open
}

func (c *converter) isCertainOutcome(f *field) bool {
	operation, known := certainOutcomes[strings.TrimSuffix(f.name, "?")]
	return known && f.value.Kind == edn.Bool && (operation == "" || operation == c.current.F)
}

// meaningOf returns the meaning of a field that the mapping lacks. It is open if the field may be the point of a test.
func (c *converter) meaningOf(f *field) string {
	r := &c.current
	ofLock := r.F == "acquire" || r.F == "release"
	switch {
	case c.hasOutcomes(f.name), c.isCertainOutcome(f):
		return "outcome"
	case f.role == tokenRole && isNumeral(f.value) && (r.F == "acquire" || ofLock && f.name == "fence"):
		return reading.Token
	case f.role == ownerRole && ofLock && f.inValue && (f.name == "client" || !edn.IsCollection(f.value)):
		return reading.Owner
	case r.F == "echo" && f.name == "echo":
		return "value"
	case c.requested[[2]string{r.F, f.name}]:
		return reading.Ignore
	case c.fieldMayRefuse(f):
		return "outcome"
	case f.role == harmlessRole, !isChange(r.F):
		return reading.Ignore
	}
	if meaning := c.stateIn(f); meaning != "" {
		return meaning
	}
	switch {
	case f.value.Kind == edn.Map && areNames(f.value) && (f.inValue || f.role != unknownRole):
		return nested
	case r.F != "release" && c.mayBeData(f):
		return reading.Open
	}
	return reading.Ignore
}

// hasOutcomes reports whether the mapping has an outcome of the current operation for a field.
func (c *converter) hasOutcomes(name string) bool {
	for entry := range c.reader.Mapping.Outcomes {
		f, condition, _ := strings.Cut(entry, " ")
		field, _, _ := strings.Cut(condition, "=")
		if field == name && name != "value" && (f == c.current.F || f == c.current.name) {
			return true
		}
	}
	return false
}

func isNumeral(v *edn.Value) bool {
	_, is := edn.Numeral(v)
	return is
}

// notFound is the status of HTTP with which a read finds nothing.
const notFound = 404

// fieldMayRefuse reports whether a field may say that its operation had no effect.
func (c *converter) fieldMayRefuse(f *field) bool {
	r, v := &c.current, f.value
	saysMissing := v.Int == notFound || isText(v) && slices.Contains(wordsOf(v.Text), "found")
	if !isChange(r.F) && r.begun.f != checkTxn && (!r.event.Value.IsNil() || saysMissing) {
		return false // a read that has a result was not refused
	}
	switch f.role {
	case objectionRole:
		if v.Kind == edn.Bool || !f.inValue { // like :error, a text beside the value may be of an earlier attempt
			return v.Kind == edn.Bool && !isFalse(v)
		}
		return (v.Int != 0 || v.Text != "" || len(v.Items) > 0) && !acknowledges(v)
	case confirmationRole:
		return objects(v) || v.Kind == edn.Int && v.Int == 0
	case statusRole:
		name := strings.ToLower(f.name)
		isCode := v.Kind == edn.Int && (strings.HasSuffix(name, "code") || strings.HasSuffix(name, "status"))
		return objects(v) || f.inValue && isText(v) && !acknowledges(v) || isCode && v.Int != 0 && v.Int/100 != 2
	case oldRole, likeOldRole: // a compare-and-swap may return what it has found instead
		values, _ := r.begun.value.Ints()
		isExplained := f.role == oldRole && r.outcome == "refused" && v.Kind != edn.Nil
		return r.F == "cas" && len(values) == 2 && edn.IntegerIn(v) != values[0] && !isExplained
	case likeNewRole:
		values, _ := r.begun.value.Ints()
		return r.F == "cas" && len(values) == 2 && v.Kind == edn.Int && v.Int != values[1]
	case harmlessRole:
		return f.inValue && objectsDespiteName(f.name, v) && !c.repeatsField(v)
	case unknownRole:
		if !f.inValue { // tests put their own notes there
			return (r.F == "cas" || r.F == "acquire") && isFalse(v)
		}
		isWord := v.Kind == edn.Bool || objects(v) || isText(v) && !acknowledges(v)
		return isWord && !c.repeatsField(v)
	}
	return false
}

func (c *converter) repeatsField(v *edn.Value) bool {
	if v.Sequence() {
		return c.repeatsRequest(v, edn.ListOf(v))
	}
	return c.repeatsRequest(v, histories.Int(edn.IntegerIn(v)))
}

// stateIn returns whether a field has the old or the new value, or nothing. It notes a name that only suggests that.
func (c *converter) stateIn(f *field) (meaning string) {
	r, v := &c.current, f.value
	argument, _ := r.begun.value.Int()
	isValue := v.Kind == edn.Int || v.Sequence() || v.Kind == edn.Set || isText(v) && histories.IsWord(argument)
	switch {
	case hasFields(r.F) || r.F == "broadcast":
		return ""
	case f.role == oldRole && (isValue || v.Kind == edn.Nil || isText(v)):
		return reading.Old
	case f.role == newRole && isValue:
		return reading.New
	case f.role == likeOldRole && isValue:
		meaning = reading.Old
	case (f.role == likeNewRole || f.name == "result") && isValue && !acknowledges(v) && !c.repeatsField(v):
		meaning = reading.New
	default:
		return ""
	}
	if c.guessed == "" {
		c.guessed = fmt.Sprintf("output: {%q: %s}", f.name, meaning)
	}
	return meaning
}

// mayBeData reports whether a field may be a token, a position, or a state that the test wants to have checked.
func (c *converter) mayBeData(f *field) bool {
	v := f.value
	isNumber := isNumeral(v) || v.Kind == edn.Number
	argument, _ := c.current.begun.value.Int()
	switch {
	case f.role == confirmationRole || f.role == objectionRole || f.role == statusRole && f.name != "result":
		return false
	case f.role == identifierRole:
		return isNumber && f.inValue && c.current.F == "acquire"
	case f.name == "index" || f.name == "term": // those of Raft's log, unless they are a position or a token
		return isNumber && f.inValue && (c.current.F == "acquire" || c.current.F == "enqueue" || c.current.F == "append")
	case f.role == tokenRole || f.role == likeTokenRole:
		return isNumber && (f.inValue || c.current.F == "acquire")
	}
	isValue := isNumber || len(v.Items) > 0 || isText(v) && histories.IsWord(argument) && !hasFields(c.current.F)
	return f.inValue && isValue && !acknowledges(v) && !c.repeatsField(v)
}

// askForValue returns an error unless the mapping says which field has the value, in a map that a read returned
// although no map was written. [converter.take] then reads that field.
func (m *meanings) askForValue(result *edn.Value) error {
	for _, meaning := range m.reader.Mapping.Output {
		if meaning == "value" {
			return nil
		}
	}
	open := make(map[string]string)
	for i := 0; i+1 < len(result.Items) && len(open) < reading.MaxNames; i += 2 {
		field := edn.Name(&result.Items[i])
		open[field] = cmp.Or(m.reader.Mapping.Output[field], reading.Open)
	}
	if len(open) == 0 {
		return nil
	}
	return &reading.Uncertain{Mapping: reading.Mapping{Operations: m.operations, Output: open}}
}

// claims has the field of one operation for each meaning that only one value can have.
type claims map[string]field

// add returns an error if another field has the meaning and a different value, because one would not be judged.
func (c *claims) add(meaning string, f field) error {
	if other, has := (*c)[meaning]; has && other.value.Canonical().String() != f.value.Canonical().String() {
		return fmt.Errorf("%q and %q both mean %s, but differ (%.100s and %.100s): check the history once for each, with "+
			"a mapping that ignores the other", other.name, f.name, meaning, other.value, f.value)
	}
	if *c == nil {
		*c = make(claims)
	}
	(*c)[meaning] = f
	return nil
}
