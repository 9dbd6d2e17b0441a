// Package jsondiff compares two JSON documents by their structure.
//
// The order of the members of an object never matters, and neither does the form of a number. Null equals an empty
// array and an empty object, because most encodings of snapshots do not tell them apart.
package jsondiff

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/usertext"
)

// Parse decodes a document. Several JSON values become an array, and so do the lines of any other text.
func Parse(data []byte) (document any, isJSON bool) {
	decoder := json.NewDecoder(usertext.NewReader(bytes.NewReader(usertext.SpellInvalid(data))))
	decoder.UseNumber()
	var values []any
	for {
		var value any
		err := decoder.Decode(&value)
		switch {
		case err == nil:
			values = append(values, value)
		case !errors.Is(err, io.EOF):
			return linesOf(data), false
		case len(values) == 1:
			return values[0], true
		default:
			return values, true
		}
	}
}

func linesOf(data []byte) any {
	var lines []any
	for line := range strings.Lines(string(data)) {
		lines = append(lines, strings.TrimRight(line, "\r\n"))
	}
	if len(lines) == 1 {
		return lines[0]
	}
	return lines
}

// Missing stands for a document or a member that does not exist.
type Missing struct{}

// Compare returns all differences between two results of [Parse], in the order of their fields.
func Compare(a, b any) (found []Difference) {
	Walk(a, b, func(d Difference, _, _ any) { found = append(found, d) })
	return found
}

// Walk is like [Compare], but calls visit with each difference and with the two values at its path.
func Walk(a, b any, visit func(d Difference, a, b any)) { visitor(visit).compare(Path{}, a, b) }

type visitor func(d Difference, a, b any)

// maxDepth is the level below which a value is compared as a whole. Each array reads everything below it to recognize
// its elements, so without this limit the time would grow with the square of the depth.
const maxDepth = 64

func (visit visitor) compare(path Path, a, b any) {
	objectA, isObjectA := a.(map[string]any)
	objectB, isObjectB := b.(map[string]any)
	arrayA, isArrayA := a.([]any)
	arrayB, isArrayB := b.([]any)
	switch {
	case path.depth >= maxDepth:
		visit.compareWhole(path, a, b)
	case (isObjectA || a == nil) && (isObjectB || b == nil):
		names := slices.AppendSeq(slices.Collect(maps.Keys(objectA)), maps.Keys(objectB))
		slices.Sort(names)
		for _, name := range slices.Compact(names) {
			visit.compare(path.member(name), memberOf(objectA, name), memberOf(objectB, name))
		}
	case (isArrayA || a == nil) && (isArrayB || b == nil):
		visit.compareArrays(path, arrayA, arrayB)
	case isSameScalar(a, b):
	case a == Missing{} || b == Missing{}:
		visit.report(path, Presence, a, b)
	default:
		visit.report(path, Value, a, b)
	}
}

func (visit visitor) report(path Path, kind Kind, a, b any) {
	visit(Difference{path, kind, textOf(a), textOf(b)}, a, b)
}

func (visit visitor) compareWhole(path Path, a, b any) {
	switch {
	case unorderedText(a) != unorderedText(b):
		visit.report(path, Value, a, b)
	case !reflect.DeepEqual(a, b):
		visit.report(path, Order, a, b)
	}
}

func memberOf(object map[string]any, name string) any {
	if value, has := object[name]; has {
		return value
	}
	return Missing{}
}

// isSameScalar needs values of which at most one is an object, and at most one an array.
func isSameScalar(a, b any) bool {
	numberA, isNumberA := a.(json.Number)
	numberB, isNumberB := b.(json.Number)
	if a == b || !isNumberA || !isNumberB || !strings.ContainsAny(string(numberA+numberB), ".eE") {
		return a == b
	}
	floatA, errA := numberA.Float64()
	floatB, errB := numberB.Float64()
	return errA == nil && errB == nil && floatA == floatB
}

// compareArrays settles the order first, so that it descends into each element only once.
func (visit visitor) compareArrays(path Path, a, b []any) {
	if len(a) != len(b) {
		visit(Difference{path, Length, strconv.Itoa(len(a)), strconv.Itoa(len(b))}, a, b)
		return
	}
	if len(a) == 0 || reflect.DeepEqual(a, b) {
		return
	}
	if reordered := inOrderOf(a, b); reordered != nil {
		visit.report(path, Order, a, b)
		b = reordered
	}
	for i := range a {
		visit.compare(path.element(i), a[i], b[i])
	}
}

// inOrderOf returns the elements of b in the order of a. It recognizes an element by those of its members that have the
// same values in both arrays. It returns nil if the elements have that order already, or are other ones.
func inOrderOf(a, b []any) []any {
	identify := unorderedText
	if first, isObject := a[0].(map[string]any); isObject && unorderedText(a) != unorderedText(b) {
		middle, _ := a[len(a)/2].(map[string]any) // the first element may be a header
		names := lists.Union(slices.Collect(maps.Keys(first)), slices.Collect(maps.Keys(middle)))
		stable := lists.Filter(names, func(name string) bool {
			return unorderedText(column(a, name)) == unorderedText(column(b, name))
		})
		identify = func(element any) string {
			object, _ := element.(map[string]any)
			return lists.Join(stable, ",", func(name string) string { return unorderedText(object[name]) })
		}
	}
	idsA, idsB := lists.Map(a, identify), lists.Map(b, identify)
	if slices.Equal(idsA, idsB) {
		return nil
	}
	unused := make(map[string][]any)
	for i, id := range idsB {
		unused[id] = append(unused[id], b[i])
	}
	var reordered []any
	for _, id := range idsA {
		if len(unused[id]) == 0 {
			return nil
		}
		reordered = append(reordered, unused[id][0])
		unused[id] = unused[id][1:]
	}
	return reordered
}

// column returns one member of each element.
func column(elements []any, name string) []any {
	return lists.Map(elements, func(element any) any {
		object, _ := element.(map[string]any)
		return object[name]
	})
}

// unorderedText is the same for values that differ only in the order of their arrays. It is a digest for an array or
// an object, so that no level copies the text of the levels below it.
func unorderedText(value any) string {
	var parts []string
	switch value := value.(type) {
	case nil:
	case []any:
		parts = lists.Map(value, unorderedText)
	case map[string]any:
		for name, member := range value {
			parts = append(parts, strconv.Quote(name)+":"+unorderedText(member))
		}
	default:
		return textOf(value)
	}
	slices.Sort(parts)
	digest := sha256.Sum256([]byte(strings.Join(parts, ",")))
	return string(digest[:])
}

func textOf(value any) string {
	switch value := value.(type) {
	case Missing:
		return "missing"
	case string:
		return strconv.Quote(value) // JSON would make all bytes that are not UTF-8 equal
	}
	text, _ := json.Marshal(value) // it was decoded from JSON
	return string(text)
}

// Scalars calls visit with each string, number and boolean of a value that is at a path. The text is in Go's syntax.
func Scalars(path Path, value any, visit func(path Path, text string)) {
	switch value := value.(type) {
	case nil, Missing:
	case []any:
		for i, element := range value {
			Scalars(path.element(i), element, visit)
		}
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			Scalars(path.member(name), value[name], visit)
		}
	default:
		visit(path, textOf(value))
	}
}

// HasText reports whether a string, a number or the name of a member in a result of [Parse] satisfies a condition.
func HasText(document any, holds func(path Path, text string) bool) bool {
	return hasText(Path{}, document, holds)
}

func hasText(path Path, value any, holds func(Path, string) bool) bool {
	if path.depth > maxDepth {
		return false
	}
	switch value := value.(type) {
	case string:
		return holds(path, value)
	case json.Number:
		return holds(path, string(value))
	case []any:
		for i, element := range value {
			if hasText(path.element(i), element, holds) {
				return true
			}
		}
	case map[string]any:
		for name, member := range value {
			if inner := path.member(name); holds(inner, name) || hasText(inner, member, holds) {
				return true
			}
		}
	}
	return false
}
