// Package forms turns forms of EDN and JSON into the keys and values of a history.
package forms

import (
	"slices"
	"strconv"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
)

// Integer returns an integer, or the one that stands for another value: see [histories.Word].
func Integer(v *edn.Value) int64 {
	switch v.Kind {
	case edn.Int:
		return v.Int
	case edn.String:
		return histories.Word(v.Text)
	}
	return histories.Word(v.Canonical().String())
}

// List returns the elements of a list, or those of a set in ascending order, whichever order it was printed in.
func List(v *edn.Value) histories.Value { return ListIn(make([]int64, len(v.Items)), v) }

// ListIn is like [List], but keeps the elements in a slice that has their number as its length.
func ListIn(list []int64, v *edn.Value) histories.Value {
	for i := range v.Items {
		list[i] = v.Items[i].Int
		if v.Items[i].Kind != edn.Int {
			list[i] = Integer(&v.Items[i])
		}
	}
	if v.Kind == edn.Set {
		slices.Sort(list)
	}
	return histories.Ints(list...)
}

// Name returns the name of a key: the text of a keyword or a string, or the EDN of another value.
func Name(key *edn.Value) string {
	switch {
	case key.Kind == edn.Int:
		return strconv.FormatInt(key.Int, 10)
	case key.Kind != edn.Tagged && key.Text != "":
		return key.Text
	}
	return key.Canonical().String()
}

// Keys names the keys of one history, so that 1, "1" and :1 stay three keys. Those of the same kind as the first key
// have their [Name], and others have their EDN.
type Keys struct {
	usual  edn.Kind
	recent [256]numberedKey // by remainder, so that an integer is not formatted for each of its operations
}

type numberedKey struct {
	number int64
	name   string
}

// Name returns the name of a key.
func (k *Keys) Name(key *edn.Value) string {
	if key.Kind != edn.Int && key.Kind != edn.String && key.Kind != edn.Keyword {
		return Name(key)
	}
	if k.usual == edn.Nil {
		k.usual = key.Kind
	}
	switch {
	case key.Kind == edn.Int:
		return k.integerName(key)
	case key.Kind == k.usual:
		return Name(key)
	}
	return key.String()
}

func (k *Keys) integerName(key *edn.Value) string {
	slot := &k.recent[uint64(key.Int)%uint64(len(k.recent))]
	if slot.name != "" && slot.number == key.Int {
		return slot.name
	}
	*slot = numberedKey{number: key.Int, name: Name(key)}
	if k.usual != edn.Int { // its EDN may be the name of another key
		slot.name += " (integer)"
	}
	return slot.name
}

// Text returns the text of a keyword or a string, the EDN of another value, and nothing for nil.
func Text(v *edn.Value) string {
	switch v.Kind {
	case edn.Nil:
		return ""
	case edn.String, edn.Keyword:
		return v.Text
	}
	return v.String()
}

// IsCollection reports whether v is a list, a vector, a set or a map.
func IsCollection(v *edn.Value) bool { return v.Sequence() || v.Kind == edn.Set || v.Kind == edn.Map }
