package jepsen

import (
	"bytes"
	"encoding/json/jsontext"
	"slices"
	"strconv"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
)

// exchangeOf returns the value of an invocation or of a completion for a model.
func exchangeOf(o *op, value *edn.Value) histories.Value {
	var text jsontext.Value
	if value.Kind != edn.Nil {
		text = appendJSON(nil, value)
	}
	switch {
	case o.Type == histories.Invoke:
		return histories.Exchange{Request: o.F, Value: text}.AsValue()
	case o.Refused:
		return histories.Exchange{Result: histories.WasRefused, Answer: text}.AsValue()
	}
	return histories.Exchange{Result: histories.Succeeded, Answer: text}.AsValue()
}

// appendJSON writes a keyword as a string without its colon, a set as an array, and each key of a map as a string.
func appendJSON(b []byte, v *edn.Value) []byte {
	switch v.Kind {
	case edn.Nil:
		return append(b, "null"...)
	case edn.Bool:
		return strconv.AppendBool(b, v.Int != 0)
	case edn.Int:
		return strconv.AppendInt(b, v.Int, 10)
	case edn.Tagged:
		return appendJSON(b, &v.Items[0])
	case edn.List, edn.Vector, edn.Set:
		b = append(b, '[')
		for i := range v.Items {
			b = append(appendJSON(b, &v.Items[i]), ',')
		}
		return append(bytes.TrimSuffix(b, []byte(",")), ']')
	case edn.Map:
		b = append(b, '{')
		for entry := range slices.Chunk(v.Items, 2) {
			b = append(appendQuoted(b, edn.Name(&entry[0])), ':')
			b = append(appendJSON(b, &entry[1]), ',')
		}
		return append(bytes.TrimSuffix(b, []byte(",")), '}')
	}
	if v.Kind == edn.Number && jsontext.Value(v.Text).IsValid() {
		return append(b, v.Text...)
	}
	return appendQuoted(b, v.Text)
}

func appendQuoted(b []byte, text string) []byte {
	b, _ = jsontext.AppendQuote(b, text) // The reader has rejected invalid text.
	return b
}
