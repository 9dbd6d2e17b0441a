package invariants

import "bytes"

// decodeFlat reads a line of the usual form: an object without spaces, whose fields are frequent ones, and have whole
// numbers or strings without escapes. It reports whether the line has this form; then e is what package json would make
// of it. That package takes several times as long, and a trace has several lines for each operation.
func (e *Event) decodeFlat(line []byte) bool {
	rest, isObject := bytes.CutPrefix(line, []byte("{"))
	for isObject {
		name, after, isString := cutString(rest)
		if !isString || len(after) == 0 || after[0] != ':' {
			return false
		}
		after, isKnown := e.cutField(name, after[1:])
		if !isKnown || len(after) == 0 {
			return false
		}
		if after[0] != ',' {
			return string(after) == "}"
		}
		rest = after[1:]
	}
	return false
}

// cutField sets the field with a name to the value at the beginning of a text.
func (e *Event) cutField(name, text []byte) (rest []byte, ok bool) {
	if value, rest, isString := cutString(text); isString {
		return rest, e.setString(name, value)
	}
	value, rest, isNumber := cutNumber(text)
	return rest, isNumber && e.setNumber(name, value)
}

// cutString cuts a string of printable ASCII without escapes from the beginning of a text.
func cutString(text []byte) (value, rest []byte, ok bool) {
	if len(text) == 0 || text[0] != '"' {
		return nil, nil, false
	}
	text = text[1:]
	for i, b := range text {
		if b == '"' {
			return text[:i], text[i+1:], true
		}
		if b < ' ' || b > '~' || b == '\\' {
			break
		}
	}
	return nil, nil, false
}

// cutNumber cuts digits from the beginning of a text, unless an int64 cannot hold their number.
func cutNumber(text []byte) (value uint64, rest []byte, ok bool) {
	const maxDigits = 19 // which cannot overflow a uint64
	digits := 0
	for digits < len(text) && '0' <= text[digits] && text[digits] <= '9' {
		value = 10*value + uint64(text[digits]-'0')
		digits++
	}
	isJSON := digits == 1 || digits > 1 && text[0] != '0'
	return value, text[digits:], isJSON && digits <= maxDigits && int64(value) >= 0
}

func (e *Event) setString(name, value []byte) (ok bool) {
	switch string(name) {
	case "ev":
		return e.Kind.UnmarshalText(value) == nil
	case "h":
		return e.Hash.UnmarshalText(value) == nil
	case "digest":
		return e.Digest.UnmarshalText(value) == nil
	case "node":
		e.Node = string(value)
	case "group":
		e.Group = string(value)
	case "vote":
		e.Vote = string(value)
	case "to":
		e.To = string(value)
	case "role":
		e.Role = string(value)
	case "peer":
		e.Peer = string(value)
	default:
		return false
	}
	return true
}

func (e *Event) setNumber(name []byte, value uint64) (ok bool) {
	switch string(name) {
	case "seq":
		e.Seq = value
	case "time":
		e.Time = int64(value)
	case "inc":
		e.Incarnation = value
	case "t":
		e.Term = value
	case "i":
		e.Index = value
	case "uptoIdx":
		e.UpTo = value
	case "uptoTerm":
		e.UpToTerm = value
	case "commit":
		e.Commit = value
	case "applied":
		e.Applied = value
	case "id":
		e.ID = value
	case "match":
		e.Match = value
	case "next":
		e.Next = value
	default:
		return false
	}
	return true
}
