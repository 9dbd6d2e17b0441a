package grpccall

import (
	"bytes"
	"encoding/json"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// speller rewrites the library's JSON so that rules find every field, because a condition over a missing field is just
// false. It gives each field the name by which the caller looks for it, since people copy leader_id from a .proto file
// and leaderId from grpcurl. It adds null for optional fields and alternatives that are not set. It also removes the
// white space, which the library varies on purpose.
type speller struct {
	types   *resolver
	text    []byte
	decoder *json.Decoder
}

// spell rewrites a message in JSON that has the names of the .proto file.
func spell(text []byte, message protoreflect.MessageDescriptor, types *resolver) ([]byte, error) {
	return speller{types: types, text: text, decoder: json.NewDecoder(bytes.NewReader(text))}.value(message)
}

// next returns the next token, also as it is written.
func (s speller) next() (token json.Token, written []byte, err error) {
	start := s.decoder.InputOffset()
	token, err = s.decoder.Token()
	return token, bytes.TrimLeft(s.text[start:s.decoder.InputOffset()], " ,:"), err
}

// value rewrites the next value. The message is its type or the type of its elements, and may be nil.
func (s speller) value(message protoreflect.MessageDescriptor) ([]byte, error) {
	token, written, err := s.next()
	var parts [][]byte
	switch token {
	case json.Delim('{'):
		parts, err = s.members(message)
	case json.Delim('['):
		parts, err = s.elements(message)
	default:
		return written, err
	}
	if err != nil {
		return nil, err
	}
	_, closing, err := s.next()
	whole := slices.Concat(written, bytes.Join(parts, []byte(",")), closing)
	if len(whole) > s.types.call.MaxBytes {
		return nil, answers.ErrTooLong
	}
	return whole, err
}

func (s speller) elements(message protoreflect.MessageDescriptor) (parts [][]byte, err error) {
	for s.decoder.More() {
		element, err := s.value(message)
		if err != nil {
			return nil, err
		}
		parts = append(parts, element)
	}
	return parts, nil
}

func (s speller) members(message protoreflect.MessageDescriptor) (parts [][]byte, err error) {
	isSet := make(map[protoreflect.FieldNumber]bool)
	for s.decoder.More() {
		key, written, err := s.next()
		if err != nil {
			return nil, err
		}
		field, inner := memberOf(message, key.(string))
		value, err := s.value(inner)
		if err != nil {
			return nil, err
		}
		if field != nil {
			isSet[field.Number()] = true
			parts = s.appendField(parts, field, value)
			continue
		}
		parts = append(parts, slices.Concat(written, []byte(":"), value))
		if key == "@type" && message != nil && message.FullName() == anyType.FullName() {
			content, err := s.types.FindMessageByURL(string(bytes.Trim(value, `"`)))
			if err != nil {
				return nil, err
			}
			message = content.Descriptor()
		}
	}
	for i := 0; hasPlainFields(message) && i < message.Fields().Len(); i++ {
		if field := message.Fields().Get(i); !isSet[field.Number()] {
			parts = s.appendField(parts, field, []byte("null"))
		}
	}
	return parts, nil
}

// hasPlainFields is false for maps and for standard types such as Struct, whose keys in JSON are data.
func hasPlainFields(message protoreflect.MessageDescriptor) bool {
	return message != nil && !message.IsMapEntry() && message.FullName().Parent() != standardPackage
}

// memberOf returns the field that a key in JSON stands for, and the type of its value. Each may be nil.
func memberOf(
	message protoreflect.MessageDescriptor, key string,
) (protoreflect.FieldDescriptor, protoreflect.MessageDescriptor) {
	switch {
	case hasPlainFields(message):
		field := message.Fields().ByTextName(key)
		return field, field.Message()
	case message != nil && message.IsMapEntry():
		return nil, message.Fields().ByName("value").Message()
	}
	return nil, nil
}

// appendField appends a field under one of its names, or under both if the caller uses both.
func (s speller) appendField(parts [][]byte, field protoreflect.FieldDescriptor, value []byte) [][]byte {
	isUsed := s.types.call.Spellings
	var names []string
	if isUsed[field.JSONName()] {
		names = append(names, field.JSONName())
	}
	if isUsed[field.TextName()] || len(names) == 0 {
		names = append(names, field.TextName())
	}
	for _, name := range slices.Compact(names) {
		parts = append(parts, slices.Concat([]byte(`"`+name+`":`), value))
	}
	return parts
}
