// Package edn reads and writes EDN, Clojure's data notation (github.com/edn-format/edn), as far as
// Jepsen's histories need it. It also accepts what Clojure prints beyond the specification: hexadecimal
// numbers, maps with a namespace (#:ns{…}), records, #object and #error.
//
// A [Reader] reads EDN or JSON. It returns one form after the other, and can step into a list that contains the whole
// document, so that a long history does not need to be in memory as one value. Nesting, the number of
// elements and the length of tokens are bounded. An invalid document is an error with its line, never a panic.
package edn

import (
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Kind is the type of a Value.
type Kind uint8

// The kinds, with the fields of Value that they use.
const (
	Nil  Kind = iota
	Bool      // Int is 0 or 1
	Int       // Int
	// Text, as written: an integer beyond 64 bits, a fraction, or with a point, an exponent, M; also ##NaN and ##Inf
	Number
	Char    // Text, one character
	String  // Text
	Symbol  // Text
	Keyword // Text, without the colon
	List    // Items
	Vector  // Items
	Set     // Items
	Map     // Items: key, value, key, value …
	Tagged  // Text is the tag without its #; Items holds the one value
)

var kindNames = [...]string{
	"nil", "boolean", "integer", "number", "character", "string", "symbol", "keyword", "list", "vector",
	"set", "map", "tagged value",
}

// String returns the name of the kind.
func (k Kind) String() string {
	if int(k) < len(kindNames) {
		return kindNames[k]
	}
	return "Kind(" + strconv.Itoa(int(k)) + ")"
}

// Value is one form. The zero Value is nil.
type Value struct {
	Kind  Kind
	Int   int64
	Text  string
	Items []Value
}

// Key returns a keyword.
func Key(name string) Value { return Value{Kind: Keyword, Text: name} }

// Text returns a string.
func Text(s string) Value { return Value{Kind: String, Text: s} }

// Integer returns an integer.
func Integer(n int64) Value { return Value{Kind: Int, Int: n} }

// Get returns the value of a keyword in a map, and whether it is there.
func (v Value) Get(keyword string) (Value, bool) {
	if v.Kind != Map {
		return Value{}, false
	}
	for i := 0; i+1 < len(v.Items); i += 2 {
		if k := &v.Items[i]; k.Kind == Keyword && k.Text == keyword {
			return v.Items[i+1], true
		}
	}
	return Value{}, false
}

// Clone returns a copy of v that shares no items with it.
func (v Value) Clone() Value {
	if v.Items != nil {
		items := make([]Value, len(v.Items))
		for i := range v.Items {
			items[i] = v.Items[i].Clone()
		}
		v.Items = items
	}
	return v
}

// Canonical returns v in a form that is the same for equal values: lists are vectors, and the elements of sets and the
// entries of maps are sorted.
func (v Value) Canonical() Value {
	width := 1
	switch v.Kind {
	case List:
		v.Kind = Vector
	case Map:
		width = 2
	}
	if v.Kind == Vector && !slices.ContainsFunc(v.Items, func(item Value) bool { return item.Kind >= List }) {
		return v // which may be long
	}
	type entry struct {
		key   string
		items []Value
	}
	entries := make([]entry, 0, len(v.Items)/width)
	for items := range slices.Chunk(slices.Clone(v.Items), width) {
		for i := range items {
			items[i] = items[i].Canonical()
		}
		entries = append(entries, entry{items: items})
		if v.Kind == Map || v.Kind == Set {
			entries[len(entries)-1].key = items[0].String()
		}
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return strings.Compare(a.key, b.key) })
	v.Items = nil
	for _, e := range entries {
		v.Items = append(v.Items, e.items...)
	}
	return v
}

// Sequence reports whether v is a list or a vector.
func (v Value) Sequence() bool { return v.Kind == List || v.Kind == Vector }

// String returns v in EDN.
func (v Value) String() string { return string(v.Append(nil)) }

// Append appends v in EDN. Nesting that a [Reader] would reject is omitted.
func (v Value) Append(b []byte) []byte { return v.append(b, maxDepth) }

func (v Value) append(b []byte, depth int) []byte {
	if depth == 0 {
		return append(b, "nil"...)
	}
	switch v.Kind {
	case Bool:
		return strconv.AppendBool(b, v.Int != 0)
	case Int:
		return strconv.AppendInt(b, v.Int, 10)
	case Number, Symbol:
		return append(b, v.Text...)
	case Char:
		return appendChar(b, v.Text)
	case String:
		return appendString(b, v.Text)
	case Keyword:
		return append(append(b, ':'), v.Text...)
	case List:
		return v.appendItems(b, "(", ")", depth)
	case Vector:
		return v.appendItems(b, "[", "]", depth)
	case Set:
		return v.appendItems(b, "#{", "}", depth)
	case Map:
		return v.appendItems(b, "{", "}", depth)
	case Tagged:
		return v.appendItems(append(append(b, '#'), v.Text...), " ", "", depth)
	default:
		return append(b, "nil"...)
	}
}

func (v Value) appendItems(b []byte, from, to string, depth int) []byte {
	b = append(b, from...)
	for i, item := range v.Items {
		switch {
		case i > 0 && v.Kind == Map && i%2 == 0:
			b = append(b, ',', ' ')
		case i > 0:
			b = append(b, ' ')
		}
		b = item.append(b, depth-1)
	}
	return append(b, to...)
}

// charNames are the characters with a name behind the backslash.
var charNames = map[string]string{
	"newline": "\n", "return": "\r", "space": " ", "tab": "\t", "formfeed": "\f", "backspace": "\b",
}

func appendChar(b []byte, text string) []byte {
	b = append(b, '\\')
	for name, char := range charNames {
		if text == char {
			return append(b, name...)
		}
	}
	if r, _ := utf8.DecodeRuneInString(text); r < ' ' {
		return appendUnicode(b[:len(b)-1], r)
	}
	return append(b, text...)
}

func appendString(b []byte, s string) []byte {
	b = append(b, '"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b = append(b, '\\', byte(r))
		case r == '\n':
			b = append(b, '\\', 'n')
		case r == '\r':
			b = append(b, '\\', 'r')
		case r == '\t':
			b = append(b, '\\', 't')
		case r < ' ':
			b = appendUnicode(b, r)
		default:
			b = utf8.AppendRune(b, r)
		}
	}
	return append(b, '"')
}

func appendUnicode(b []byte, r rune) []byte {
	const digits = "0123456789abcdef"
	return append(b, '\\', 'u', digits[r>>12&15], digits[r>>8&15], digits[r>>4&15], digits[r&15])
}

// number parses a token that starts like a number.
func number(token string) (Value, bool) {
	digits := strings.TrimSuffix(token, "N")
	if hexadecimal := strings.TrimPrefix(strings.TrimLeft(token, "+-"), "0x"); len(hexadecimal) < len(token) &&
		strings.Contains(token, "0x") {
		digits = token // N is neither a digit nor a suffix here
	} else if unsigned := strings.TrimLeft(digits, "+-"); len(unsigned) > 1 && unsigned[0] == '0' && decimal(unsigned) {
		return Value{}, false // EDN has no leading zeros, and Clojure would read them as octal
	}
	if n, err := strconv.ParseInt(digits, 0, 64); err == nil && !strings.Contains(digits, "_") {
		return Integer(n), true
	}
	unsigned := strings.TrimLeft(digits, "+-")
	if len(digits)-len(unsigned) > 1 {
		return Value{}, false
	}
	whole, part, fraction := strings.Cut(unsigned, "/")
	switch {
	case fraction && decimal(whole) && decimal(part), decimal(unsigned):
	case token == digits && floating(strings.TrimSuffix(unsigned, "M")):
	default:
		return Value{}, false
	}
	return Value{Kind: Number, Text: token}, true
}

// byValue returns the same Value for all notations of a number.
func byValue(number Value) Value {
	const maxDigits, maxExponent = 100, len("-308") // beyond them, the conversion is slow
	text := strings.ToLower(strings.TrimRight(number.Text, "MN"))
	if _, exponent, _ := strings.Cut(text, "e"); len(text) > maxDigits || len(exponent) > maxExponent {
		return number
	}
	exact, ok := new(big.Rat).SetString(text)
	if !ok {
		return number
	}
	if exact.IsInt() && exact.Num().IsInt64() {
		return Integer(exact.Num().Int64())
	}
	if digits, finite := exact.FloatPrec(); finite {
		return Value{Kind: Number, Text: exact.FloatString(digits)}
	}
	return Value{Kind: Number, Text: exact.RatString()}
}

func decimal(s string) bool {
	for i := range len(s) {
		if s[i] < '0' || s[i] > '9' {
			return false
		}
	}
	return s != ""
}

func floating(s string) bool {
	if strings.ContainsAny(s, "xXpP_iInN") {
		return false
	}
	f, err := strconv.ParseFloat(s, 64)
	return err == nil || math.IsInf(f, 0) // a value out of range is still a number
}
