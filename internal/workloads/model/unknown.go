package model

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.starlark.net/starlark"
	"go.starlark.net/syntax"
)

// unknown stands for the answer to an indeterminate request, or for something that was made from it.
//
// If a function compares it with a value, or looks for it in a collection, it differs from all that it has met. But for
// each of these values, the function runs again with that value in its place. Any other condition on it is a choice
// between true and false. That allows at least all that the system may have done, so it causes no false alarm.
type unknown struct {
	call *call
	// name is the expression that has made the value, such as answer["id"].
	name string
}

// storedName is the name of an unknown value from an earlier operation, which cannot run again.
const storedName = "?"

// unknown returns the unknown value with a name, or the value that this run assumes for it.
func (c *call) unknown(name string) starlark.Value {
	if encoded, isAssumed := c.assumed[name]; isAssumed {
		return decode(encoded, c)
	}
	c.hasUnknown = true
	return &unknown{c, name}
}

// asAssumable returns a value as an unknown one, if a further run can put another value in its place.
func asAssumable(v starlark.Value) (u *unknown, is bool) {
	u, is = v.(*unknown)
	return u, is && !strings.Contains(u.name, storedName)
}

// assume leaves a branch in which the unknown value is another one. It reports false if that one is not fully known.
func (u *unknown) assume(value starlark.Value) bool {
	c := u.call
	encoded, err := encode(value)
	if err != nil || c.holdsUnknown(value) {
		return false
	}
	// A run that only repeats the choices of an earlier one has left this branch already.
	if c.chosen == len(c.choices) {
		assumed := map[string]string{u.name: encoded}
		maps.Copy(assumed, c.assumed)
		c.others = append(c.others, branch{assumed: assumed})
	}
	return true
}

// assumeEach is like assume for the elements of a collection, or the keys of a dict.
func (u *unknown) assumeEach(collection starlark.Value) bool {
	elements, isIterable := collection.(starlark.Iterable)
	if !isIterable {
		return false
	}
	isKnown := true
	for element := range starlark.Elements(elements) {
		isKnown = u.assume(element) && isKnown
	}
	return isKnown
}

func (c *call) holdsUnknown(v starlark.Value) bool {
	if !c.hasUnknown {
		return false
	}
	var e encoder
	_ = e.add(v) // What cannot be encoded, such as a function, holds nothing unknown.
	return e.hasUnknown
}

// onUnknown returns the result of an operator, and reports whether that depends on an unknown value.
func (c *call) onUnknown(op syntax.Token, x, y starlark.Value) (_ starlark.Value, isOpen bool) {
	_, isDict := y.(*starlark.Dict)
	isLookup := op == syntax.IN || op == syntax.NOT_IN
	if isLookup && isDict && !c.holdsUnknown(x) || !c.holdsUnknown(x) && !c.holdsUnknown(y) {
		return nil, false
	}
	left, isLeft := asAssumable(x)
	right, isRight := asAssumable(y)
	switch op {
	case syntax.PLUS, syntax.STAR:
		return nil, false // These reach [unknown.Binary].
	case syntax.PERCENT:
		return c.unknown(fmt.Sprint("(", x, op, y, ")")), true
	case syntax.EQL, syntax.NEQ:
		if isLeft && left.assume(y) || isRight && right.assume(x) {
			return starlark.Bool(op == syntax.NEQ), true
		}
	case syntax.IN, syntax.NOT_IN:
		if isLeft && left.assumeEach(y) {
			return starlark.Bool(op == syntax.NOT_IN), true
		}
	}
	return starlark.Bool(c.choose(2) == 0), true
}

// callOnUnknown returns the result of a call, and reports whether that is unknown.
func (c *call) callOnUnknown(function starlark.Value, arguments starlark.Tuple) (_ starlark.Value, isOpen bool) {
	switch f := function.(type) {
	case *unknown:
		return c.unknown(f.name + arguments.String()), true
	case *starlark.Builtin:
		switch receiver := f.Receiver().(type) {
		case *starlark.Dict, *starlark.Set:
			if key, isUnknown := firstOf(arguments); isUnknown {
				key.assumeEach(receiver)
			}
		case nil, starlark.String:
			// These functions work on a collection without looking at its elements.
			isBlind := slices.Contains([]string{"len", "list", "tuple", "dict", "enumerate", "reversed", "zip"}, f.Name())
			isOurs := slices.Contains([]string{"require", "choose", "fail"}, f.Name())
			if _, isUnknown := firstOf(arguments); isUnknown && !isOurs || !isBlind && !isOurs && c.holdsUnknown(arguments) {
				return c.unknown(fmt.Sprint(receiver, ".", f.Name(), arguments)), true
			}
		}
	}
	return nil, false
}

// firstOf returns the first of some arguments if it is unknown.
func firstOf(arguments starlark.Tuple) (first *unknown, isUnknown bool) {
	if len(arguments) > 0 {
		first, isUnknown = arguments[0].(*unknown)
	}
	return first, isUnknown
}

// String returns the name.
func (u *unknown) String() string { return u.name }

// Type is "unknown".
func (*unknown) Type() string { return "unknown" }

// Freeze does nothing, because the value never changes.
func (*unknown) Freeze() {}

// Truth is a choice.
func (u *unknown) Truth() starlark.Bool { return u.call.choose(2) == 0 }

// Hash lets a method of a dict or a set look for the value, if other branches cover each key that it may be.
func (u *unknown) Hash() (uint32, error) {
	if _, is := asAssumable(u); !is {
		return 0, errors.New("an unknown value of an earlier answer cannot be looked up")
	}
	return 0, nil
}

// Get returns an unknown element.
func (u *unknown) Get(key starlark.Value) (starlark.Value, bool, error) {
	return u.call.unknown(fmt.Sprint(u.name, "[", key, "]")), true, nil
}

// Attr returns an unknown method.
func (u *unknown) Attr(name string) (starlark.Value, error) {
	return u.call.unknown(u.name + "." + name), nil
}

// AttrNames returns nothing.
func (*unknown) AttrNames() []string { return nil }

// Binary returns an unknown result.
func (u *unknown) Binary(op syntax.Token, other starlark.Value, side starlark.Side) (starlark.Value, error) {
	return u.call.unknown(fmt.Sprint("(", u.name, op, other, side, ")")), nil
}
