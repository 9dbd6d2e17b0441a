package edn

import (
	"math/bits"
	"slices"
)

// This file reads the forms that are common in a history, without the general path's work for each byte.

// vector reads the rest of a vector that is an item, and adds it to the items of its form. Most have only plain forms,
// which are read into the memory where they stay.
func (r *Reader) vector(depth int) error {
	if len(r.finished) > maxCopied { // Growing would copy the items of the earlier forms, which keep their memory.
		r.finished = make([]Value, 0, 2*maxCopied)
	}
	first := len(r.finished)
	r.finished = r.plain(r.finished)
	var items []Value
	if !r.in.skipByte(']') {
		from := len(r.unended)
		r.unended = append(r.unended, r.finished[first:]...)
		r.finished = r.finished[:first]
		v, err := r.itemsFrom(from, Vector, ']', depth)
		if err != nil {
			return err
		}
		items = v.Items
	} else if len(r.finished) > first {
		items = slices.Clip(r.finished[first:])
	}
	r.unended = append(r.unended, Value{})
	v := &r.unended[len(r.unended)-1]
	v.Kind, v.Items = Vector, items
	return nil
}

// plain adds the natural numbers, keywords, strings without escapes and nils that follow to some items: nearly all
// forms of a history are one of these. It stops in front of any other form, and of one that does not end within the
// buffer.
func (r *Reader) plain(items []Value) []Value {
	text, at, before := r.in.buffer, r.in.at, len(items)
	for at < len(text) {
		from := at
		switch c := text[at]; {
		case c-'0' <= 9:
			items, at = naturals(items, text, at)
		case c == ' ' || c == ',' || c == ':' && r.json:
			at++
		case c == ':' || c == '"':
			items, at = r.name(items, text, at)
		case c == 'n':
			if end := at + len(r.null); end < len(text) && string(text[at:end]) == r.null && delimits(text[end]) {
				items, at = append(items, Value{}), end
			}
		}
		if at == from {
			break
		}
	}
	r.in.at = at
	r.count += len(items) - before
	return items
}

// naturals adds the natural numbers at a position of a text, and returns the position behind them.
func naturals(items []Value, text []byte, at int) ([]Value, int) {
	for {
		n, end := int64(0), at
		for ; uint(end) < uint(len(text)) && text[end]-'0' <= 9; end++ {
			n = 10*n + int64(text[end]-'0')
		}
		// A number of 19 digits overflows at most into the sign.
		if end == at || end == len(text) || !delimits(text[end]) || end-at > 19 || n < 0 || text[at] == '0' && end > at+1 {
			return items, at
		}
		items = append(items, Value{})
		v := &items[len(items)-1] // Setting it in place is much faster than copying a value that was just built.
		v.Kind, v.Int = Int, n
		if text[end] != ' ' && text[end] != ',' {
			return items, end
		}
		at = end + 1
	}
}

// recentName is a text that a [Reader] has read. Its hash has the last eight bytes, combined with any earlier ones.
type recentName struct {
	hash uint64
	text string
}

// name adds the keyword or the string at a position of a text, and returns the position behind it.
func (r *Reader) name(items []Value, text []byte, at int) ([]Value, int) {
	kind, ends := Keyword, &delimiters
	if text[at] == '"' {
		kind, ends = String, &endsPlainString
	}
	hash, end := uint64(0), at+1
	for ; uint(end) < uint(len(text)) && !ends[text[end]]; end++ {
		hash = bits.RotateLeft64(hash, 8) ^ uint64(text[end])
	}
	name := text[at+1 : end]
	if end == len(text) || kind == String && text[end] != '"' || kind == Keyword && (len(name) == 0 || name[0] == ':') {
		return items, at
	}
	// This is multiplicative hashing with 2^64 over the golden ratio (Knuth, TAOCP 3, §6.4).
	slot := &r.recent[hash*0x9e3779b97f4a7c15>>(64-recentBits)]
	if slot.hash != hash || len(slot.text) != len(name) || len(name) > 8 && slot.text != string(name) {
		*slot = recentName{hash, string(name)}
	}
	items = append(items, Value{})
	v := &items[len(items)-1]
	v.Kind, v.Text = kind, slot.text
	if kind == String || text[end] == ' ' {
		end++
	}
	return items, end
}

// endsPlainString has the bytes at which a string ends, or needs the general path.
var endsPlainString = [256]bool{'"': true, '\\': true, '\n': true}
