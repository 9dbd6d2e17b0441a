package edn

import (
	"bytes"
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
	text, at := r.in.buffer, r.in.at
	for at < len(text) {
		c, end, hash := text[at], at+1, uint32(0)
		kind, n, name := Nil, int64(0), ""
		switch {
		case c == ' ' || c == ',' || c == ':' && r.json:
			at++
			r.in.at = at
			continue
		case c-'0' <= 9:
			kind, n = Int, int64(c-'0')
			for ; end < len(text) && text[end]-'0' <= 9; end++ {
				n = 10*n + int64(text[end]-'0')
			}
			if end-at > 19 || n < 0 || c == '0' && end > at+1 { // 19 digits overflow at most into the sign
				return items
			}
		case c == ':':
			for ; end < len(text) && !delimits(text[end]); end++ {
				hash = 31*hash + uint32(text[end])
			}
			if end == at+1 || text[at+1] == ':' {
				return items
			}
			kind, name = Keyword, r.recentText(text[at+1:end], hash)
		case c == '"':
			for ; end < len(text) && text[end] != '"' && text[end] != '\\' && text[end] != '\n'; end++ {
				hash = 31*hash + uint32(text[end])
			}
			if end == len(text) || text[end] != '"' {
				return items
			}
			kind, name = String, r.recentText(text[at+1:end], hash)
			end++
		case c == 'n' && !r.json && bytes.HasPrefix(text[at:], []byte("nil")):
			end = at + len("nil")
		case c == 'n' && r.json && bytes.HasPrefix(text[at:], []byte("null")):
			end = at + len("null")
		default:
			return items
		}
		if c != '"' && (end == len(text) || !delimits(text[end])) {
			return items
		}
		items = append(items, Value{})
		v := &items[len(items)-1] // setting it in place is much faster than copying a value that was just built
		v.Kind, v.Int, v.Text = kind, n, name
		r.count++
		at, r.in.at = end, end
	}
	return items
}

// recentText returns a name. The hash is any function of its bytes.
func (r *Reader) recentText(name []byte, hash uint32) string {
	slot := &r.recent[hash%uint32(len(r.recent))]
	if string(name) != *slot {
		*slot = string(name)
	}
	return *slot
}
