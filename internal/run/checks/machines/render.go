package machines

import (
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// The limits of a result keep a pointer to the whole state, or a cycle, from costing much.
const (
	maxValues    = 200
	maxDepth     = 8
	maxTextBytes = 1 << 10
)

// render returns a result as JSON. It follows pointers, because their addresses are local, and calls no method, because
// that could change the application.
func render(result any) []byte {
	r := renderer{left: maxValues}
	r.value(reflect.ValueOf(result), 0)
	return r.text
}

type renderer struct {
	text []byte
	left int
}

func (r *renderer) value(v reflect.Value, depth int) {
	r.left--
	switch kind := v.Kind(); {
	case r.left < 0 || depth > maxDepth:
		r.string("…")
	case kind == reflect.Pointer || kind == reflect.Interface:
		r.value(v.Elem(), depth+1)
	case kind == reflect.Bool:
		r.text = strconv.AppendBool(r.text, v.Bool())
	case v.CanInt():
		r.text = strconv.AppendInt(r.text, v.Int(), 10)
	case v.CanUint() && kind != reflect.Uintptr:
		r.text = strconv.AppendUint(r.text, v.Uint(), 10)
	case v.CanFloat() && math.Abs(v.Float()) < 1<<63:
		// An integer becomes a float when a snapshot in JSON is loaded, and must still be equal to the original.
		r.text = strconv.AppendFloat(r.text, v.Float(), 'f', -1, 64)
	case v.CanFloat():
		r.string(fmt.Sprint(v.Float())) // JSON has no NaN
	case kind == reflect.String:
		r.string(v.String())
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		r.bytes(v.Bytes())
	case kind == reflect.Slice || kind == reflect.Array:
		r.elements(v, depth)
	case kind == reflect.Map:
		r.entries(v, depth)
	case kind == reflect.Struct:
		r.fields(v, depth)
	default:
		r.text = append(r.text, "null"...)
	}
}

// printable returns binary data in hexadecimal, and a text as it is.
func printable(data string) string {
	if !utf8.ValidString(data) {
		return fmt.Sprintf("%x", data)
	}
	return data
}

func (r *renderer) string(text string) {
	text = printable(text[:min(len(text), maxTextBytes)])
	r.text, _ = jsontext.AppendQuote(r.text, text) // A printable text is valid UTF-8.
}

func (r *renderer) bytes(data []byte) {
	if len(data) <= maxTextBytes && json.Valid(data) {
		r.text = append(r.text, data...)
		return
	}
	r.string(string(data[:min(len(data), maxTextBytes)]))
}

func (r *renderer) elements(v reflect.Value, depth int) {
	r.text = append(r.text, '[')
	for i := 0; i < v.Len() && r.left > 0; i++ {
		if i > 0 {
			r.text = append(r.text, ',')
		}
		r.value(v.Index(i), depth+1)
	}
	r.text = append(r.text, ']')
}

type member struct {
	name  string
	value reflect.Value
}

func (r *renderer) entries(v reflect.Value, depth int) {
	if v.Len() > r.left {
		r.string(fmt.Sprintf("a map of %d entries", v.Len()))
		return
	}
	var members []member
	for entry := v.MapRange(); entry.Next(); {
		key := renderer{left: maxDepth}
		key.value(entry.Key(), depth+1)
		members = append(members, member{strings.Trim(string(key.text), `"`), entry.Value()})
	}
	slices.SortFunc(members, func(a, b member) int { return cmp.Compare(a.name, b.name) })
	r.object(members, depth)
}

// fields leaves out locks, and the caches in a message of protobuf.
func (r *renderer) fields(v reflect.Value, depth int) {
	of := v.Type()
	if of == reflect.TypeFor[time.Time]() && v.CanInterface() { // its fields have the local monotonic clock
		r.string(v.Interface().(time.Time).UTC().Format(time.RFC3339Nano))
		return
	}
	var members []member
	if path := of.PkgPath(); path != "sync" && !strings.Contains(path, "google.golang.org/protobuf/internal") {
		for i := range v.NumField() {
			members = append(members, member{of.Field(i).Name, v.Field(i)})
		}
	}
	r.object(members, depth)
}

func (r *renderer) object(members []member, depth int) {
	r.text = append(r.text, '{')
	for i, m := range members {
		if i > 0 {
			r.text = append(r.text, ',')
		}
		r.string(m.name)
		r.text = append(r.text, ':')
		r.value(m.value, depth+1)
	}
	r.text = append(r.text, '}')
}
