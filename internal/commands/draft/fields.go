package draft

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
)

// field is a scalar field of a message, or of a message within it. Its path selects it in the JSON form.
type field struct {
	protoreflect.FieldDescriptor
	path string
}

type fields []field

var (
	keyField     = lazy.Compile(`(?i)^(key|k)$`)
	valueField   = lazy.Compile(`(?i)^(value|val|v|data)$`)
	requestField = lazy.Compile(`(?i)^(client|clerk|req|request|command)_?id$|^(seq|serial|sequence)_?(n[uo]\w*|id)?$`)
	strictWord   = lazy.Compile(`(?i)lineari[sz]|consistent|strong`)
	levelField   = lazy.Compile(`(?i)consisten|level|mode$|quorum|fresh|read_?(type|pref|opt|index)|leader`)
	scopeField   = lazy.Compile(`(?i)^(table|namespace|bucket|database|collection|tenant|shard|group)_?(id|name)?$`)
	idField      = lazy.Compile(`(?i:^(key|id|name)$|_(key|id|name)$)|[a-z](Id|ID|Name)$`)
	choiceField  = lazy.Compile(`(?i)^(op|operation|op_?type|type|action)$`)

	foundField    = lazy.Compile(`(?i)^(is_?|key_?)?(found|exists?)$`)
	successField  = lazy.Compile(`(?i)^(is_?)?(ok|success|successful|succeeded|accepted|committed|applied|status|result)$`)
	successValue  = lazy.Compile(`(?i)(^|_)(ok|success|none|no_?error)$`)
	errorField    = lazy.Compile(`(?i)^err(or)?_?(msg|message)?$`)
	codeField     = lazy.Compile(`(?i)^(status|result|err|error|ret)?_?(code|no)?$`)
	headerField   = lazy.Compile(`(?i)^(\w*header|status|meta|base\w*)\.`)
	redirectField = lazy.Compile(`(?i)^(is_?|should_?)?redirect`)
	leaderField   = lazy.Compile(`(?i)^(leader|redirect)_?(hint|addr|address|id|server|to)?$`)
	isLeaderField = lazy.Compile(`(?i)^(is_?)?leader$`)
	leaderValue   = lazy.Compile(`(?i)leader$`)
	roleField     = lazy.Compile(`(?i)^(raft_?|node_?)?(role|state)$`)
	termField     = lazy.Compile(`(?i)^(current_?|raft_?)?term$`)

	// protocolField matches the arguments of Raft's own calls.
	protocolField = lazy.Compile(`(?i)^((prev|last)_?(log|included)_?(index|term)|leader_?(commit|term)|candidate_?id)`)
	positionField = lazy.Compile(`(?i:(^|_)term$|^(read|commit|applied|match|next|log|last)\w*index$)|[a-z]Term$`)
	// partyField matches the fields that say which node or group a message is from or for.
	partyField = lazy.Compile(`(?i)^(from|to|(raft_?)?(group|shard|region|cluster|node|peer|server|replica|sender|` +
		`follower|source|target)_?(id|addr|address)?)$`)
)

// fieldsOf returns the fields of a message, and then those of the messages directly within it.
func fieldsOf(message protoreflect.MessageDescriptor) fields {
	var own, nested fields
	for i := range message.Fields().Len() {
		f := message.Fields().Get(i)
		path := string(f.Name())
		if f.Message() == nil || f.IsMap() || f.Message().ParentFile() == nil ||
			f.Message().ParentFile().Package() == "google.protobuf" {
			own = append(own, field{f, path})
			continue
		}
		if f.IsList() {
			path += ".0"
		}
		for j := range f.Message().Fields().Len() {
			inner := f.Message().Fields().Get(j)
			nested = append(nested, field{inner, path + "." + string(inner.Name())})
		}
	}
	return append(own, nested...)
}

func (f field) isScalar() bool { return f.Message() == nil && !f.IsList() }

func (f field) is(name *lazy.Regexp) bool { return name.MatchString(string(f.Name())) }

// isPosition reports whether a field is a term or an index of Raft's log. The term of a search is a text.
func (f field) isPosition() bool {
	return f.isScalar() && f.is(positionField) && f.Kind() != protoreflect.StringKind
}

// find returns the first scalar field with such a name and, if any are given, one of the kinds. It may return nil.
func (list fields) find(name *lazy.Regexp, kinds ...protoreflect.Kind) *field {
	for _, f := range list {
		if f.isScalar() && f.is(name) && (len(kinds) == 0 || slices.Contains(kinds, f.Kind())) {
			return &f
		}
	}
	return nil
}

// values returns the field of an answer that is named like a value, or else the texts that have no other purpose.
func (list fields) values() fields {
	if named := list.find(valueField); named != nil {
		return fields{*named}
	}
	return lists.Filter(list, func(f field) bool {
		isText := f.Kind() == protoreflect.StringKind || f.Kind() == protoreflect.BytesKind
		return f.isScalar() && isText && !slices.ContainsFunc([]*lazy.Regexp{idField, errorField, leaderField}, f.is)
	})
}

func (list fields) paths() []string { return lists.Map(list, func(f field) string { return f.path }) }

// isOuter reports whether a field describes the whole answer, because it is at its top or in a header.
func (f field) isOuter() bool { return f.top() == f.path || headerField.MatchString(f.path) }

// isReason reports whether a field says why a request has failed.
func (f field) isReason() bool {
	return f.isScalar() && (f.is(errorField) && f.Kind() == protoreflect.StringKind || f.is(codeField) && f.Enum() != nil)
}

func (list fields) outer() fields { return lists.Filter(list, field.isOuter) }

// top returns the name of the outermost field in the path.
func (f field) top() string {
	name, _, _ := strings.Cut(f.path, ".")
	return name
}

// encode returns the JSON that gives the field the result of an expression of a template.
func (f field) encode(expression string) string {
	switch {
	case f.Kind() == protoreflect.StringKind:
		return "{{json " + expression + "}}"
	case f.Kind() == protoreflect.BytesKind:
		return `"{{base64 ` + expression + `}}"`
	case expression == ".Key":
		return "{{mod (crc32 .Key) 2147483647}}" // A key is text, but the field wants a number.
	default:
		return "{{" + expression + "}}"
	}
}

// enumValues returns the names of the values of an enum, or nothing for another kind of field.
func (f field) enumValues() (names []string) {
	for i := 0; f.Enum() != nil && i < f.Enum().Values().Len(); i++ {
		names = append(names, string(f.Enum().Values().Get(i).Name()))
	}
	return names
}

// usualValue returns the JSON for a field that has the same meaning in most requests, or a gap for one whose default
// may be wrong. Otherwise it returns "".
func (f field) usualValue() string {
	isStrict := func(name string) bool { return strictWord.MatchString(name) && !weakWord.MatchString(name) }
	values := f.enumValues()
	best := lists.Rank(values, isStrict)
	hasStrictValue := slices.ContainsFunc(values, isStrict)
	switch {
	case f.Kind() == protoreflect.BoolKind && isStrict(string(f.Name())):
		return "true"
	case hasStrictValue && len(best) == 1:
		return strconv.Quote(best[0])
	case f.is(requestField):
		return f.encode(".Request") // A server that detects duplicates would ignore a request with a used number.
	case hasStrictValue || f.is(levelField) || f.is(scopeField) || f.is(choiceField) && f.top() == f.path:
		return mistakes.GapMark(cmp.Or(oneOf(lists.Map(values, strconv.Quote)), "the "+f.path+" as JSON"))
	default:
		return ""
	}
}

var (
	readValue  = lazy.Compile(`(?i)(^|_)(get|read)$`)
	writeValue = lazy.Compile(`(?i)(^|_)(put|set|write)$`)
)

// operationFor returns the only value of an enum of operations that means a write or a read, or else "".
func (f field) operationFor(isWrite bool) string {
	fits := readValue
	if isWrite {
		fits = writeValue
	}
	if names := lists.Filter(f.enumValues(), fits.MatchString); len(names) == 1 && f.top() == f.path {
		return names[0]
	}
	return ""
}

// body returns the template of a request. The function valueOf gives the JSON of a field, or "" to leave it out.
func (list fields) body(valueOf func(field) string) string {
	var names []string
	members := make(map[string][]string)
	hasOneOf := make(map[protoreflect.OneofDescriptor]bool)
	for _, f := range list {
		if !f.isScalar() || hasOneOf[f.ContainingOneof()] {
			continue
		}
		value := valueOf(f)
		if value == "" {
			continue
		}
		hasOneOf[f.ContainingOneof()] = f.ContainingOneof() != nil
		parent := strings.TrimSuffix(strings.TrimSuffix(f.path, string(f.Name())), ".")
		names = lists.AppendNew(names, parent)
		members[parent] = append(members[parent], fmt.Sprintf("%q: %s", f.Name(), value))
	}
	var parts []string
	for _, parent := range names {
		text := strings.Join(members[parent], ", ")
		if name, isList := strings.CutSuffix(parent, ".0"); isList {
			text = fmt.Sprintf("%q: [{%s}]", name, text)
		} else if name != "" {
			text = fmt.Sprintf("%q: {%s}", name, text)
		}
		parts = append(parts, text)
	}
	return "{" + strings.Join(parts, ", ") + "}"
}

// leaderTemplate returns the template that tells from a status whether its node leads, or else "".
func leaderTemplate(answer fields) string {
	answer = slices.DeleteFunc(slices.Clone(answer), func(f field) bool { return strings.Contains(f.path, ".0.") })
	if f := answer.find(isLeaderField, protoreflect.BoolKind); f != nil {
		return "{{.Answer." + f.path + "}}"
	}
	// Without a term beside it, a state may be that of anything.
	f := answer.find(roleField, protoreflect.StringKind, protoreflect.EnumKind)
	if f != nil && (answer.find(termField) != nil || slices.ContainsFunc(f.enumValues(), leaderValue.MatchString)) {
		return `{{match "(?i)leader$" .Answer.` + f.path + "}}"
	}
	return ""
}
