package edn

// maxCompared is the number of keys up to which comparing them with each other is faster than a hash table.
const maxCompared = 64

// repeatedKey returns a key that occurs twice in the items of a map, or nil. It does not compare keys that are
// collections or have a tag.
func repeatedKey(items []Value) *Value {
	if len(items) > 2*maxCompared {
		return repeatedKeyOfMany(items)
	}
	// Every event is a map, so a key is compared only if an earlier one has set the same bit.
	var seen uint64
	for i := 0; i < len(items); i += 2 {
		key := &items[i]
		hash := uint(key.Int) + uint(len(key.Text))
		if key.Text != "" {
			hash += uint(key.Text[0]) + uint(key.Text[len(key.Text)/2]) + 4*uint(key.Text[len(key.Text)-1])
		}
		bit := uint64(1) << (hash % 64)
		for earlier := 0; seen&bit != 0 && earlier < i; earlier += 2 {
			if key.Kind < List && atomOf(key) == atomOf(&items[earlier]) {
				return key
			}
		}
		seen |= bit
	}
	return nil
}

func repeatedKeyOfMany(items []Value) *Value {
	seen := make(map[atom]bool, len(items)/2)
	for i := 0; i < len(items); i += 2 {
		key := &items[i]
		if key.Kind < List && seen[atomOf(key)] {
			return key
		}
		seen[atomOf(key)] = true
	}
	return nil
}

// atom is a [Value] without items, which can be compared.
type atom struct {
	kind   Kind
	number int64
	text   string
}

func atomOf(v *Value) atom { return atom{v.Kind, v.Int, v.Text} }
