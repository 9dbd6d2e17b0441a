package model

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.starlark.net/starlark"

	"github.com/capsize-raft/capsize/internal/base/words"
)

// state is what a function gets as the state of its key. It is a copy, which the function may change.
type state struct {
	names  []string
	values []starlark.Value
	// isOpen is true during init, which alone may add fields.
	isOpen bool
}

// String lists the fields with their values.
func (s *state) String() string {
	var fields []string
	for i, name := range s.names {
		fields = append(fields, name+" = "+s.values[i].String())
	}
	return "{" + strings.Join(fields, ", ") + "}"
}

// Type is "state".
func (*state) Type() string { return "state" }

// Freeze does nothing, because no global value can hold a state.
func (*state) Freeze() {}

// Truth is true.
func (*state) Truth() starlark.Bool { return true }

// Hash fails.
func (*state) Hash() (uint32, error) { return 0, errors.New("unhashable: state") }

// AttrNames returns the names of the fields.
func (s *state) AttrNames() []string { return slices.Clone(s.names) }

// Attr returns a field, or nil if there is none.
func (s *state) Attr(name string) (starlark.Value, error) {
	if at := slices.Index(s.names, name); at >= 0 {
		return s.values[at], nil
	}
	return nil, nil
}

// SetField changes a field.
func (s *state) SetField(name string, value starlark.Value) error {
	switch at := slices.Index(s.names, name); {
	case at >= 0:
		s.values[at] = value
	case s.isOpen:
		s.names = append(s.names, name)
		s.values = append(s.values, value)
	default:
		return starlark.NoSuchAttrError(fmt.Sprintf("init has given the state no field %s", name))
	}
	return nil
}

// states is the set of the states in which a key can be. Equal sets are equal strings, so a search can compare them.
type states string

// statesOf returns the set of some encoded states.
func statesOf(encoded []string) states {
	slices.Sort(encoded)
	var e encoder
	for _, one := range slices.Compact(encoded) {
		e.addText(textTag, one)
	}
	return states(e.data)
}

// each returns the encoded states.
func (s states) each() (encoded []string) {
	for d := (decoder{rest: string(s)}); d.rest != ""; {
		d.tag()
		encoded = append(encoded, d.text())
	}
	return encoded
}

// Alternatives returns each state as a set of its own.
func (s states) Alternatives() (all []any) {
	for d := (decoder{rest: string(s)}); d.rest != ""; {
		from := d.rest
		d.tag()
		d.text()
		all = append(all, states(from[:len(from)-len(d.rest)]))
	}
	return all
}

// stateOf returns a copy of an encoded state for a call.
func (m *Model) stateOf(encoded string, c *call) *state {
	return &state{names: m.fields, values: decode(encoded, c).(starlark.Tuple)}
}

// describe returns the first few of some states.
func (m *Model) describe(s states) string {
	const maxShown, maxLength = 3, 300
	all := s.each()
	var shown []string
	for _, encoded := range all[:min(len(all), maxShown)] {
		shown = append(shown, words.SafeLine(m.stateOf(encoded, new(call)).String(), maxLength))
	}
	if len(all) > maxShown {
		shown = append(shown, fmt.Sprintf("one of %d others", len(all)-maxShown))
	}
	return strings.Join(shown, " or ")
}
