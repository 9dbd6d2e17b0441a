package command

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/usertext"
	"go.yaml.in/yaml/v4"
)

// decode returns an answer for templates: decoded JSON, or a string.
func decode(data []byte) any {
	answer, err := decodeJSON(data)
	if err != nil {
		return string(data)
	}
	return answer
}

var decoders = sync.Pool{New: func() any { return new(jsontext.Decoder) }}

// decodeJSON returns the first value in data, with each number as a [json.Number]. A [json.Decoder] gives the same
// result, but needs reflection for such numbers, which makes it slower.
func decodeJSON(data []byte) (any, error) {
	decoder := decoders.Get().(*jsontext.Decoder)
	defer decoders.Put(decoder)
	decoder.Reset(bytes.NewBuffer(usertext.SpellInvalid(data)), jsontext.AllowDuplicateNames(true))
	return readValue(decoder)
}

// readValue reads the next value. The decoder limits how deeply values are nested, and thereby the recursion.
func readValue(decoder *jsontext.Decoder) (any, error) {
	token, err := decoder.ReadToken()
	if err != nil {
		return nil, err
	}
	switch token.Kind() {
	case jsontext.KindString:
		return token.String(), nil
	case jsontext.KindNumber:
		return json.Number(token.String()), nil
	case jsontext.KindTrue, jsontext.KindFalse:
		return token.Bool(), nil
	case jsontext.KindBeginArray:
		return readElements(decoder)
	case jsontext.KindBeginObject:
		return readFields(decoder)
	default:
		return nil, nil
	}
}

func readElements(decoder *jsontext.Decoder) ([]any, error) {
	elements := []any{}
	for decoder.PeekKind() != jsontext.KindEndArray {
		element, err := readValue(decoder)
		if err != nil {
			return nil, err
		}
		elements = append(elements, element)
	}
	_, err := decoder.ReadToken()
	return elements, err
}

func readFields(decoder *jsontext.Decoder) (map[string]any, error) {
	fields := make(map[string]any)
	for {
		token, err := decoder.ReadToken()
		if err != nil || token.Kind() == jsontext.KindEndObject {
			return fields, err
		}
		name := token.String()
		fields[name], err = readValue(decoder)
		if err != nil {
			return nil, err
		}
	}
}

// Models are the names of consistency models. A file may have a single name instead of a list.
type Models []string

// UnmarshalYAML accepts a name or a list.
func (m *Models) UnmarshalYAML(node *yaml.Node) error {
	if node.Kind == yaml.ScalarNode {
		*m = Models{node.Value}
		return nil
	}
	return node.Decode((*[]string)(m))
}
