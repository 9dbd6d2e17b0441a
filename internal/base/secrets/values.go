package secrets

import (
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// Redacted stands for a secret. It needs no quoting in YAML, JSON, Markdown or a shell.
const Redacted = "REDACTED"

// MinDistinctBytes is the length from which a text is unlikely to be a part of another word by chance.
const MinDistinctBytes = 6

var (
	ordinary   = lazy.Compile(`^([A-Za-z ]+|\d+)$`)
	identifier = lazy.Compile(`^[\w.-]+$`)
	basicLogin = lazy.Compile(`(?i)\bbasic ([a-z0-9+/]{4,})`)
)

// IsOrdinary reports whether a value is short, a number or a few words, so that a text may have it by chance.
func IsOrdinary(value string) bool {
	return len(value) < MinDistinctBytes || ordinary.MatchString(value)
}

// Values is a set of secret values. The zero value is empty.
type Values struct {
	// forms are hidden wherever they occur, and short values only where they are whole words. Both are folded.
	forms, short []string
	readers      []reader
}

// span is a part of a text, which is never empty.
type span struct{ start, end int }

// fold makes a space and a plus sign equal, because the query of a URL has one for the other.
func fold(text string) string { return strings.ReplaceAll(text, "+", " ") }

// Add adds a value. It is also found line by line, escaped in any common way, as bytes and in base64.
func (v *Values) Add(value string) {
	if len(value) < MinDistinctBytes {
		if value != "" && !slices.Contains(v.short, fold(value)) {
			v.short = append(v.short, fold(value))
		}
		return
	}
	if slices.Contains(v.forms, fold(value)) {
		return
	}
	for _, meant := range meaningsOf(value) {
		for _, form := range formsOf(meant) {
			if len(form) >= MinDistinctBytes && !slices.Contains(v.forms, fold(form)) {
				v.forms = append(v.forms, fold(form))
			}
		}
	}
}

// meaningsOf returns a value and what a program may decode from it, because the value may have been written for a URL,
// for a string of JSON or for Basic authentication.
func meaningsOf(value string) (meanings []string) {
	for _, l := range layersOf(value) {
		meanings = append(meanings, l.text)
	}
	if password, isLogin := passwordOf(value); isLogin {
		meanings = append(meanings, password)
	}
	return meanings
}

// passwordOf decodes the credentials of Basic authentication.
func passwordOf(encoded string) (password string, isLogin bool) {
	login, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "="))
	_, password, hasColon := strings.Cut(string(login), ":")
	return password, err == nil && hasColon && utf8.Valid(login)
}

// formsOf returns those spellings of a value that unescaping does not lead back to it.
func formsOf(value string) []string {
	digits := hex.EncodeToString([]byte(value))
	forms := []string{value, strings.ReplaceAll(value, `"`, `""`), digits, strings.ToUpper(digits)}
	for _, quote := range []string{`''`, `'\''`, `'"'"'`} { // These are for SQL and YAML, for shells, and for shlex.
		forms = append(forms, strings.ReplaceAll(value, "'", quote))
	}
	forms = append(forms, byteListsOf(value)...)
	for line := range strings.Lines(value) {
		forms = append(forms, strings.TrimSpace(line))
	}
	// Many libraries read and write the headers of HTTP as Latin-1.
	var misread []rune
	for _, b := range []byte(value) {
		misread = append(misread, rune(b))
	}
	var latin []byte
	for _, r := range value {
		latin = append(latin, byte(r))
	}
	forms = append(forms, string(misread), string(latin))
	// Inside a longer text, such as user:password, base64 depends on the offset. The characters at both ends also depend
	// on the neighbours.
	for _, bytes := range [][]byte{[]byte(value), latin} {
		for _, encoding := range []*base64.Encoding{base64.RawStdEncoding, base64.RawURLEncoding} {
			for offset := range 3 {
				encoded := encoding.EncodeToString(append(make([]byte, offset), bytes...))
				forms = append(forms, encoded[(8*offset+5)/6:8*(offset+len(bytes))/6])
			}
		}
	}
	return forms
}

// byteListsOf returns a value as Go, Rust, Java, JSON and Node.js print an array of bytes, without the brackets.
func byteListsOf(value string) []string {
	decimal := strings.Trim(fmt.Sprint([]byte(value)), "[]")
	return []string{
		decimal, strings.ReplaceAll(decimal, " ", ", "), strings.ReplaceAll(decimal, " ", ","),
		fmt.Sprintf("% x", value), strings.ReplaceAll(fmt.Sprintf("% #x", value), " ", ", "),
	}
}

func (v *Values) isEmpty() bool { return len(v.forms)+len(v.short) == 0 }

// Hide replaces the values by [Redacted], except for what a [Reader] needs. A short value is replaced only where it is
// a whole word, and not in a text that is merely a name, such as that of a node.
func (v *Values) Hide(text string) string {
	spans := v.find(text)
	if len(spans) == 0 {
		return text
	}
	var hidden strings.Builder
	copied := 0
	for len(spans) > 0 {
		var l line
		l, spans = cutLine(text, spans)
		hidden.WriteString(text[copied:l.start])
		hidden.WriteString(l.hide(v.readers))
		copied = l.start + len(l.text)
	}
	return hidden.String() + text[copied:]
}

// find returns the parts of a text that spell a value, in order and without overlaps.
func (v *Values) find(text string) (spans []span) {
	if v.isEmpty() {
		return nil
	}
	mayHaveShort := len(v.short) > 0 && !identifier.MatchString(text)
	for _, l := range layersOf(text) {
		folded := fold(l.text)
		var found []span
		for _, form := range v.forms {
			found = append(found, occurrences(folded, form)...)
		}
		if mayHaveShort {
			found = append(found, v.findShort(l.text, folded)...)
		}
		for _, s := range found {
			spans = append(spans, l.original(s))
		}
	}
	return outsideReferences(text, merged(spans))
}

// findShort returns the short values that are whole words, and the credentials of Basic authentication that have one.
func (v *Values) findShort(text, folded string) (spans []span) {
	for _, value := range v.short {
		for _, s := range occurrences(folded, value) {
			before, _ := utf8.DecodeLastRuneInString(text[:s.start])
			after, _ := utf8.DecodeRuneInString(text[s.end:])
			// With the password "root", the path /root/runs must remain one that a user can open.
			if !isWordCharacter(before) && !isWordCharacter(after) && before != '/' {
				spans = append(spans, s)
			}
		}
	}
	if !strings.Contains(text, "asic ") { // This is much faster than the pattern.
		return spans
	}
	for _, at := range basicLogin.FindAllStringSubmatchIndex(text, -1) {
		if password, isLogin := passwordOf(text[at[2]:at[3]]); isLogin && slices.Contains(v.short, fold(password)) {
			spans = append(spans, span{at[2], at[3]})
		}
	}
	return spans
}

func isWordCharacter(r rune) bool { return unicode.IsLetter(r) || unicode.IsNumber(r) }

func occurrences(text, part string) (spans []span) {
	for from := 0; ; {
		at := strings.Index(text[from:], part)
		if at < 0 {
			return spans
		}
		spans = append(spans, span{from + at, from + at + len(part)})
		from += at + len(part)
	}
}

// merged sorts spans and joins those that overlap, so that a value inside another one leaves no rest of it.
func merged(spans []span) (joined []span) {
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.start, b.start) })
	for _, s := range spans {
		if last := len(joined) - 1; last >= 0 && s.start < joined[last].end {
			joined[last].end = max(joined[last].end, s.end)
		} else {
			joined = append(joined, s)
		}
	}
	return joined
}

// outsideReferences removes the spans inside references, so that the password "secret" leaves these intact.
func outsideReferences(text string, spans []span) []span {
	if len(spans) == 0 || !strings.Contains(text, "secret(") {
		return spans
	}
	references := reference.FindAllStringSubmatchIndex(text, -1)
	return slices.DeleteFunc(spans, func(s span) bool {
		for len(references) > 0 && references[0][1] <= s.start {
			references = references[1:]
		}
		isInside := len(references) > 0 && references[0][0] <= s.start && s.end <= references[0][1]
		return isInside && IsOrdinary(text[s.start:s.end])
	})
}

// Replace replaces each spelling of a value in a text by what a function returns for its position.
func (v *Values) Replace(text string, replacement func(start, end int) string) string {
	var replaced strings.Builder
	copied := 0
	for _, s := range v.find(text) {
		replaced.WriteString(text[copied:s.start] + replacement(s.start, s.end))
		copied = s.end
	}
	return replaced.String() + text[copied:]
}
