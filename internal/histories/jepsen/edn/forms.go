package edn

// This file turns forms of EDN and JSON into the keys and values of a history.

import (
	"slices"
	"strconv"

	"github.com/capsize-raft/capsize/histories"
)

// IntegerIn returns an integer, or the one that stands for another value: see [histories.Word].
func IntegerIn(v *Value) int64 {
	switch v.Kind {
	case Int:
		return v.Int
	case String:
		return histories.Word(v.Text)
	}
	return histories.Word(v.Canonical().String())
}

// ListOf returns the elements of a list, or those of a set in ascending order, whichever order it was printed in.
func ListOf(v *Value) histories.Value { return ListIn(make([]int64, len(v.Items)), v) }

// ListIn is like [ListOf], but keeps the elements in a slice that has their number as its length.
func ListIn(list []int64, v *Value) histories.Value {
	for i := range v.Items {
		list[i] = v.Items[i].Int
		if v.Items[i].Kind != Int {
			list[i] = IntegerIn(&v.Items[i])
		}
	}
	if v.Kind == Set {
		slices.Sort(list)
	}
	return histories.Ints(list...)
}

// Name returns the name of a key: the text of a keyword or a string, or the EDN of another value.
func Name(key *Value) string {
	switch {
	case key.Kind == Int:
		return strconv.FormatInt(key.Int, 10)
	case key.Kind != Tagged && key.Text != "":
		return key.Text
	}
	return key.Canonical().String()
}

// Keys names the keys of one history, so that 1, "1" and :1 stay three keys. Those of the same kind as the first key
// have their [Name], and others have their EDN.
type Keys struct {
	usual  Kind
	recent [256]numberedKey // by remainder, so that an integer is not formatted for each of its operations
}

type numberedKey struct {
	number int64
	name   string
}

// Name returns the name of a key.
func (k *Keys) Name(key *Value) string {
	if key.Kind != Int && key.Kind != String && key.Kind != Keyword {
		return Name(key)
	}
	if k.usual == Nil {
		k.usual = key.Kind
	}
	switch {
	case key.Kind == Int:
		return k.integerName(key)
	case key.Kind == k.usual:
		return Name(key)
	}
	return key.String()
}

func (k *Keys) integerName(key *Value) string {
	slot := &k.recent[uint64(key.Int)%uint64(len(k.recent))]
	if slot.name != "" && slot.number == key.Int {
		return slot.name
	}
	*slot = numberedKey{number: key.Int, name: Name(key)}
	if k.usual != Int { // its EDN may be the name of another key
		slot.name += " (integer)"
	}
	return slot.name
}

// TextOf returns the text of a keyword or a string, the EDN of another value, and nothing for nil.
func TextOf(v *Value) string {
	switch v.Kind {
	case Nil:
		return ""
	case String, Keyword:
		return v.Text
	}
	return v.String()
}

// IsCollection reports whether v is a list, a vector, a set or a map.
func IsCollection(v *Value) bool { return v.Sequence() || v.Kind == Set || v.Kind == Map }
