package draft

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/capsize-raft/capsize/internal/base/gaps"
	"github.com/capsize-raft/capsize/internal/base/lazy"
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
	idField      = lazy.Compile(`(?i:^(key|id|name)$|_(key|id|name)$)|[a-z](Id|ID|Name)$`)
	requestField = lazy.Compile(`(?i)^(client|clerk|req|request|command)_?id$|^(seq|serial|sequence)_?(n[uo]\w*|id)?$`)
	strictField  = lazy.Compile(`(?i)^(lineari[sz]able|consistent|strong)`)
	choiceField  = lazy.Compile(`(?i)^(op|operation|op_?type|type|action)$`)
	expiryField  = lazy.Compile(`(?i)ttl|timeout|duration`)

	foundField     = lazy.Compile(`(?i)^(is_?|key_?)?(found|exists?)$`)
	successField   = lazy.Compile(`(?i)^(is_?)?(ok|success|successful|succeeded|status|result)$`)
	errorField     = lazy.Compile(`(?i)^err(or)?_?(msg|message)?$`)
	codeField      = lazy.Compile(`(?i)^(status|result|err|error)?_?(code)?$`)
	notLeaderField = lazy.Compile(`(?i)^(is_?)?(not|wrong)_?leader$`)
	redirectField  = lazy.Compile(`(?i)^(is_?|should_?)?redirect`)
	leaderField    = lazy.Compile(`(?i)^(leader|redirect)_?(hint|addr|address|id|server|to)?$`)
	isLeaderField  = lazy.Compile(`(?i)^(is_?)?leader$`)
	roleField      = lazy.Compile(`(?i)^(raft_?|node_?)?(role|state)$`)
	termField      = lazy.Compile(`(?i)^(current_?|raft_?)?term$`)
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

// find returns the first scalar field with such a name and, if any are given, one of the kinds. It may return nil.
func (list fields) find(name *lazy.Regexp, kinds ...protoreflect.Kind) *field {
	for _, f := range list {
		if f.isScalar() && f.is(name) && (len(kinds) == 0 || slices.Contains(kinds, f.Kind())) {
			return &f
		}
	}
	return nil
}

// outer returns the fields that are not within another message, which could be missing in an answer.
func (list fields) outer() fields {
	return slices.DeleteFunc(slices.Clone(list), func(f field) bool { return strings.Contains(f.path, ".") })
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

// usualValue returns the JSON for a field that has the same meaning in most requests, or else "".
func (f field) usualValue() string {
	switch {
	case f.Kind() == protoreflect.BoolKind && f.is(strictField):
		return "true"
	case f.is(requestField):
		return f.encode(".Request") // A server that detects duplicates would ignore a request with a used number.
	case f.is(choiceField) && f.path == string(f.Name()):
		return `"` + gaps.Mark(strings.TrimSpace("the "+f.path+" "+strings.Join(f.enumValues(), " or "))) + `"`
	default:
		return ""
	}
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
		names = appendNew(names, parent)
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
	if f := answer.find(roleField, protoreflect.StringKind, protoreflect.EnumKind); f != nil {
		return `{{match "(?i)leader$" .Answer.` + f.path + "}}"
	}
	return ""
}
