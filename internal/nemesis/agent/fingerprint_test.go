package agent

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// messages is the fingerprint of all messages in a version of the protocol.
const messages = "version 13: 86e2ad64"

func TestTheVersionRisesWhenMessagesChange(t *testing.T) {
	shapes := []string{shapeOf(reflect.TypeFor[Reply]())}
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		request, answer := kinds[name].(interface{ types() (_, _ reflect.Type) }).types()
		shapes = append(shapes, name, shapeOf(request), shapeOf(answer))
	}
	sum := crc32.ChecksumIEEE([]byte(strings.Join(shapes, "\n")))
	if now := fmt.Sprintf("version %d: %08x", Version, sum); now != messages {
		t.Errorf("%s, want %s: raise Version if the messages have changed, and adapt the constant", now, messages)
	}
}

func (kind[R, A]) types() (request, answer reflect.Type) {
	return reflect.TypeFor[R](), reflect.TypeFor[A]()
}

func TestTheFingerprintDependsOnlyOnWhatIsSent(t *testing.T) {
	type address struct {
		Host netip.Addr `json:"host"`
	}
	type original struct {
		Wait time.Duration `json:"wait"`
		Host netip.Addr    `json:"host"`
	}
	type renamed struct {
		address
		Nanoseconds *int64 `json:"wait"`
		Local       bool   `json:"-"`
	}
	type otherKey struct {
		address
		Wait time.Duration `json:"delay"`
	}
	type otherValue struct {
		address
		Wait string `json:"wait"`
	}
	type furtherKey struct {
		original
		Limit int
	}
	want := shapeOf(reflect.TypeFor[original]())
	for message, isSame := range map[any]bool{renamed{}: true, otherKey{}: false, otherValue{}: false, furtherKey{}: false} {
		if got := shapeOf(reflect.TypeOf(message)); (got == want) != isSame {
			t.Errorf("%T has the shape %s, and the original %s", message, got, want)
		}
	}
}

// shapeOf describes the JSON of a type without any of Go's names. No message contains itself.
func shapeOf(of reflect.Type) string {
	switch kind := of.Kind(); {
	case kind == reflect.Pointer:
		return shapeOf(of.Elem())
	case of.Implements(reflect.TypeFor[json.Marshaler]()), of.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		zero, _ := json.Marshal(reflect.Zero(of).Interface()) // A type may refuse its zero value.
		return "like " + string(zero)
	case kind == reflect.Struct:
		return "{" + strings.Join(slices.Sorted(slices.Values(membersOf(of))), ", ") + "}"
	case kind == reflect.Map:
		return "{" + shapeOf(of.Key()) + ": " + shapeOf(of.Elem()) + "}"
	case kind == reflect.Slice && of.Elem().Kind() == reflect.Uint8:
		return "base64"
	case kind == reflect.Slice, kind == reflect.Array:
		return "[" + shapeOf(of.Elem()) + "]"
	case reflect.Int <= kind && kind <= reflect.Uintptr:
		return "integer"
	default:
		return kind.String()
	}
}

// membersOf returns the keys of a struct's JSON, each with its options and the shape of its value.
func membersOf(of reflect.Type) (members []string) {
	for field := range of.Fields() {
		name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		switch {
		case field.Anonymous && name == "" && field.Type.Kind() == reflect.Struct:
			members = append(members, membersOf(field.Type)...)
		case field.IsExported() && name != "-":
			members = append(members, fmt.Sprintf("%q %s %s", cmp.Or(name, field.Name), options, shapeOf(field.Type)))
		}
	}
	return members
}
