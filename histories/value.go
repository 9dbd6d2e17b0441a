package histories

import (
	"bytes"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"fmt"
	"slices"
	"strconv"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Value is the argument or the result of an operation: nothing, an integer, a list of integers, a list of
// micro-operations, or an [Exchange]. An integer may stand for a text: see [Word]. The zero Value is nothing, written
// null: the value of a register that was never written, the argument of a read. A compare-and-swap has the list
// [old, new], a transaction its micro-operations.
type Value struct {
	kind   valueKind
	n      int64
	list   []int64
	micros *[]Micro // a pointer, since most values have none and a history has many values
}

type valueKind uint8

const (
	nothing valueKind = iota
	integer
	integers
	micros
	exchange
)

// Nil is the Value nothing.
var Nil = Value{}

// Int returns a Value with one integer.
func Int(n int64) Value { return Value{kind: integer, n: n} }

// Ints returns a Value with a list. It keeps the slice: the caller must not change it.
func Ints(list ...int64) Value { return Value{kind: integers, list: list} }

// Micros returns a Value with the micro-operations of a transaction, a range or a watch. It keeps the
// slice. Without any it returns the empty list, which has no kind.
func Micros(list ...Micro) Value {
	if len(list) == 0 {
		return Ints()
	}
	return Value{kind: micros, micros: &list}
}

// valueMemory has the memory for the values that a reader makes, because an allocation for each would be slow.
type valueMemory struct {
	lists lists.Chunks[int64]
	steps lists.Chunks[Micro]
	heads lists.Chunks[[]Micro]
}

// micros returns a Value with n zero micro-operations, where n is positive.
func (m *valueMemory) micros(n int) Value {
	head := &m.heads.Make(1)[0]
	*head = m.steps.Make(n)
	return Value{kind: micros, micros: head}
}

// IsNil reports whether v is nothing.
func (v Value) IsNil() bool { return v.kind == nothing }

// Int returns the integer, and whether v is one.
func (v Value) Int() (int64, bool) { return v.n, v.kind == integer }

// Ints returns the list, and whether v is one. The caller must not change it.
func (v Value) Ints() ([]int64, bool) { return v.list, v.kind == integers }

// Elements returns the elements of a list or a set, and whether v is one; nothing is the empty list. The
// caller must not change it.
func (v Value) Elements() ([]int64, bool) { return v.list, v.kind == integers || v.kind == nothing }

// Micros returns the micro-operations, and whether v is a list of them. The empty list is one. The
// caller must not change it.
func (v Value) Micros() ([]Micro, bool) {
	if v.kind == micros {
		return *v.micros, true
	}
	return nil, v.kind == integers && len(v.list) == 0
}

// Equal reports whether v and w are the same value.
func (v Value) Equal(w Value) bool {
	if v.kind != w.kind || v.n != w.n || !slices.Equal(v.list, w.list) {
		return false
	}
	return v.micros == nil || slices.EqualFunc(*v.micros, *w.micros, Micro.Equal)
}

// String returns v as in a history file: null, 17, [17,18] or [["w","k1",17]].
func (v Value) String() string { return string(v.appendJSON(nil)) }

// MarshalJSON writes v as in a history file.
func (v Value) MarshalJSON() ([]byte, error) { return v.appendJSON(nil), nil }

// UnmarshalJSON is the inverse of MarshalJSON.
func (v *Value) UnmarshalJSON(data []byte) error {
	var err error
	switch {
	case string(data) == "null":
		*v = Nil
	case len(data) > 1 && data[0] == '[' && bytes.HasPrefix(bytes.TrimLeft(data[1:], " \t\r\n"), []byte("[")):
		var list []Micro
		err = json.Unmarshal(data, &list)
		*v = Micros(list...)
	case len(data) > 0 && data[0] == '{':
		*v, err = parseExchange(data)
	case len(data) > 0 && data[0] == '[':
		var list []element
		err = json.Unmarshal(data, &list)
		integers := make([]int64, len(list))
		for i, n := range list {
			integers[i] = int64(n)
		}
		*v = Ints(integers...)
	default:
		var n element
		err = json.Unmarshal(data, &n)
		*v = Int(int64(n))
	}
	if err != nil {
		return fmt.Errorf(
			"value %.100s: want null, an integer, a string, a list of them or a list of micro-operations: %w", data, err)
	}
	return nil
}

// element is an integer in JSON, or the string that it represents.
type element int64

// UnmarshalJSON reads an integer or a string.
func (e *element) UnmarshalJSON(data []byte) error {
	if len(data) > 0 && data[0] == '"' {
		var text string
		err := jsonv2.Unmarshal(data, &text) // Version 1 would turn all invalid characters into the same one.
		*e = element(Word(text))
		return err
	}
	return json.Unmarshal(data, (*int64)(e))
}

func (v Value) appendJSON(b []byte) []byte {
	switch v.kind {
	case integer:
		return appendInteger(b, v.n)
	case integers:
		b = append(b, '[')
		for i, n := range v.list {
			if i > 0 {
				b = append(b, ',')
			}
			b = appendInteger(b, n)
		}
		return append(b, ']')
	case micros:
		b = append(b, '[')
		for i, m := range *v.micros {
			if i > 0 {
				b = append(b, ',')
			}
			b = m.appendJSON(b)
		}
		return append(b, ']')
	case exchange:
		return append(b, v.exchangeText()...)
	default:
		return append(b, "null"...)
	}
}

// appendInteger writes an integer, or the text that it represents.
func appendInteger(b []byte, n int64) []byte {
	if text, is := TextOf(n); is {
		return appendString(b, text)
	}
	return strconv.AppendInt(b, n, 10)
}

// Micro is one step of a transaction (Jepsen calls it a micro-operation), one entry of a range, or one
// event of a watch. A history file has the list [f, key, value], followed by the revision if there is
// one.
type Micro struct {
	F        string // "r" reads, "w" writes, "append" appends to a list; others depend on the workload
	Key      string
	Value    Value // what is written or was read: an integer, a list of integers, or nothing
	Revision int64 // of the entry or event, as reported; 0: none
}

// Equal reports whether m and o are the same step.
func (m Micro) Equal(o Micro) bool {
	return m.F == o.F && m.Key == o.Key && m.Revision == o.Revision && m.Value.Equal(o.Value)
}

// MarshalJSON writes m as in a history file.
func (m Micro) MarshalJSON() ([]byte, error) { return m.appendJSON(nil), nil }

// UnmarshalJSON is the inverse of MarshalJSON.
func (m *Micro) UnmarshalJSON(data []byte) error {
	var parts []json.RawMessage
	if err := json.Unmarshal(data, &parts); err != nil {
		return err
	}
	if len(parts) != 3 && len(parts) != 4 {
		return fmt.Errorf("micro-operation %.100s: want [f, key, value] or [f, key, value, revision]", data)
	}
	*m = Micro{}
	into := []any{&m.F, &m.Key, &m.Value, &m.Revision}
	for i, part := range parts {
		if err := json.Unmarshal(part, into[i]); err != nil {
			return fmt.Errorf("micro-operation %.100s: %w", data, err)
		}
	}
	if m.Value.micros != nil {
		return fmt.Errorf("micro-operation %.100s: its value contains micro-operations or an object", data)
	}
	return nil
}

func (m Micro) appendJSON(b []byte) []byte {
	b = appendString(append(b, '['), m.F)
	b = appendString(append(b, ','), m.Key)
	b = m.Value.appendJSON(append(b, ','))
	if m.Revision != 0 {
		b = strconv.AppendInt(append(b, ','), m.Revision, 10)
	}
	return append(b, ']')
}
