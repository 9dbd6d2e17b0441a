package secrets

import (
	"html"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Libraries disagree on which characters they escape, and one of them often escapes the output of another. So a text is
// unescaped before it is searched, instead of listing all spellings of a value.

// escaping is a family of escape sequences.
type escaping struct {
	mark byte // begins each sequence
	// read decodes the sequence at the beginning of a text. Its length is 0 if there is none.
	read func(text string) (decoded string, length int)
}

var escapings = []escaping{{'\\', readBackslash}, {'%', readPercent}, {'&', readEntity}}

// undo returns a text without one level of escaping. If starts is not nil, it gets for each byte of the result the
// offset of its sequence in the text, and finally the length of the text.
func (e escaping) undo(text string, starts *[]int) string {
	var plain strings.Builder
	plain.Grow(len(text))
	for at := 0; at < len(text); {
		decoded, length := "", 0
		if text[at] == e.mark {
			decoded, length = e.read(text[at:])
		}
		if length == 0 {
			decoded, length = text[at:at+1], 1
		}
		plain.WriteString(decoded)
		if starts != nil {
			for range len(decoded) {
				*starts = append(*starts, at)
			}
		}
		at += length
	}
	if starts != nil {
		*starts = append(*starts, len(text))
	}
	return plain.String()
}

// layer is a text in which some levels of escaping have been undone.
type layer struct {
	text   string
	outer  *layer // is nil for the original text
	undone escaping
	starts []int // is computed at its first use, because few texts have a secret
}

// maxLayers bounds the work for a text that has many levels of each escaping.
const maxLayers = 48

// layersOf returns a text and the different texts that unescaping makes of it, those with fewer steps first.
func layersOf(text string) []*layer {
	layers := []*layer{{text: text}}
	for i := 0; i < len(layers) && len(layers) < maxLayers; i++ {
		outer := layers[i]
		for _, e := range escapings {
			if strings.IndexByte(outer.text, e.mark) < 0 {
				continue
			}
			inner := e.undo(outer.text, nil)
			if !slices.ContainsFunc(layers, func(other *layer) bool { return other.text == inner }) {
				layers = append(layers, &layer{text: inner, outer: outer, undone: e})
			}
		}
	}
	return layers
}

// original returns the part of the original text from which a part of the layer was decoded.
func (l *layer) original(s span) span {
	for ; l.outer != nil; l = l.outer {
		if l.starts == nil {
			l.undone.undo(l.outer.text, &l.starts)
		}
		for l.starts[s.end] == l.starts[s.end-1] { // The part ends inside a character.
			s.end++
		}
		s = span{l.starts[s.start], l.starts[s.end]}
	}
	return s
}

// readBackslash knows the sequences of JSON, C, Go, Python, JavaScript, Rust and the shells.
func readBackslash(text string) (string, int) {
	const letters, controls = "abefnrtv", "\a\b\x1b\f\n\r\t\v"
	if len(text) < 2 {
		return "", 0
	}
	switch kind := text[1]; {
	case kind == 'x':
		return readBytes(text, `\x`, 2, 16)
	case kind >= '0' && kind <= '3':
		return readBytes(text, `\`, 3, 8)
	case strings.HasPrefix(text, `\u{`):
		const longest = len(`\u{10ffff}`)
		end := strings.IndexByte(text[:min(len(text), longest)], '}')
		code, length := readNumber(text, `\u{`, end-len(`\u{`), 16)
		if length == 0 {
			return "", 0
		}
		return string(code), length + 1
	case kind == 'u':
		return readUTF16(text, `\u`)
	case kind == 'U':
		code, length := readNumber(text, `\U`, 8, 16)
		return string(code), length
	case strings.IndexByte(letters, kind) >= 0:
		at := strings.IndexByte(letters, kind)
		return controls[at : at+1], 2
	case kind < utf8.RuneSelf && !isWordCharacter(rune(kind)):
		return text[1:2], 2
	}
	return "", 0
}

func readPercent(text string) (string, int) {
	if strings.HasPrefix(text, "%u") {
		return readUTF16(text, "%u")
	}
	return readBytes(text, "%", 2, 16)
}

func readEntity(text string) (string, int) {
	const longest = len("&#x10ffff;")
	length := strings.IndexByte(text[:min(len(text), longest)], ';') + 1
	decoded := html.UnescapeString(text[:length])
	if utf8.RuneCountInString(decoded) != 1 {
		return "", 0
	}
	return decoded, length
}

// readNumber reads a prefix and a number with that many digits. The length is 0 if the text begins otherwise.
func readNumber(text, prefix string, digits, base int) (code rune, length int) {
	length = len(prefix) + digits
	if digits <= 0 || len(text) < length || !strings.HasPrefix(text, prefix) {
		return 0, 0
	}
	number, err := strconv.ParseUint(text[len(prefix):length], base, 21)
	if err != nil {
		return 0, 0
	}
	return rune(number), length
}

// readBytes reads the escaped bytes of one character in UTF-8. A byte that begins no such character is one of Latin-1,
// because Python and JavaScript write ü as \xfc.
func readBytes(text, prefix string, digits, base int) (string, int) {
	each := len(prefix) + digits
	bytes := make([]byte, 0, utf8.UTFMax)
	for !utf8.FullRune(bytes) {
		code, length := readNumber(text[len(bytes)*each:], prefix, digits, base)
		if length == 0 {
			break
		}
		bytes = append(bytes, byte(code))
	}
	switch {
	case len(bytes) == 0:
		return "", 0
	case utf8.Valid(bytes):
		return string(bytes), len(bytes) * each
	}
	return string(rune(bytes[0])), each
}

// readUTF16 reads one unit of UTF-16, or a surrogate pair.
func readUTF16(text, prefix string) (string, int) {
	first, length := readNumber(text, prefix, 4, 16)
	second, _ := readNumber(text[length:], prefix, 4, 16)
	if paired := utf16.DecodeRune(first, second); paired != utf8.RuneError {
		return string(paired), 2 * length
	}
	if first >= 0xdc80 && first <= 0xdcff { // Python stores a byte that it could not decode in such a surrogate.
		return string([]byte{byte(first)}), length
	}
	return string(first), length
}
