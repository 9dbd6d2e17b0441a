package usertext

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// escapeInJSON matches an escaped backslash, a surrogate pair, or half of such a pair.
var escapeInJSON = lazy.Compile(`(?i)\\\\|\\ud[89ab][0-9a-f]{2}\\ud[c-f][0-9a-f]{2}|\\ud[89a-f][0-9a-f]{2}`)

// SpellInvalid returns JSON in whose strings each lone surrogate, and each byte that is not UTF-8, is spelled out as
// text. A decoder would replace all of them by the same character, so that different values would become equal. A text
// in UTF-16 is returned as it is.
func SpellInvalid(data []byte) []byte {
	if decoderFor(data) != nil && !bytes.HasPrefix(data, []byte("\uFEFF")) {
		return data
	}
	if bytes.Contains(data, []byte(`\u`)) {
		data = []byte(escapeInJSON.ReplaceAllStringFunc(string(data), func(escape string) string {
			if len(escape) == len(`\udc80`) {
				return `\` + escape
			}
			return escape
		}))
	}
	if utf8.Valid(data) {
		return data
	}
	var spelled []byte
	for len(data) > 0 {
		r, size := utf8.DecodeRune(data)
		if r == utf8.RuneError && size == 1 {
			spelled = fmt.Appendf(spelled, `\\x%02x`, data[0])
		} else {
			spelled = append(spelled, data[:size]...)
		}
		data = data[size:]
	}
	return spelled
}
