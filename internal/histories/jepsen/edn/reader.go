package edn

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Limits of a document. Jepsen's own documents are far below them.
const (
	maxDepth = 100      // nested forms, including tags and discards
	maxToken = 16 << 20 // bytes of a string, a name or a number
	maxItems = 1 << 21  // forms within a form from Next
)

// maxCopied is the number of items beyond which a form keeps the memory in which they were collected, because a copy
// would double the memory that a long list needs.
const maxCopied = 1 << 14

const recentBits = 10

// Reader reads forms from a stream. It must not be used by several goroutines at once.
type Reader struct {
	// ByValue reads numbers by their values instead of their notation: 3.0, 3M and 6/2 are the integer 3, and 1.50M is
	// the number 1.5. [NewJSONReader] sets it, because some programs write each number with a point.
	ByValue bool

	in       input
	json     bool
	null     string // It is the word for nil.
	start    int    // line at which the last form from Next starts
	token    []byte // the current token
	ends     byte   // the end of the list that Enter stepped into; 0: none
	err      error
	count    int                         // forms within the current form from Next
	unended  []Value                     // items of the forms around the current one
	finished []Value                     // items of the last form from Next
	names    map[string]string           // texts that occurred, so that each is stored once
	recent   [1 << recentBits]recentName // some of them by hash, which is faster
}

// NewReader returns a Reader of r. It reads ahead.
func NewReader(r io.Reader) *Reader {
	return &Reader{in: input{from: r, line: 1}, null: "nil", names: make(map[string]string)}
}

// NewJSONReader returns a Reader of a document in JSON. Its objects become maps whose keys are keywords.
func NewJSONReader(r io.Reader) *Reader {
	reader := NewReader(r)
	reader.json = true
	reader.null = "null"
	reader.ByValue = true
	return reader
}

// Reset makes a text the document, which begins at a line of a file. The Reader does not change the text.
func (r *Reader) Reset(text []byte, line int) {
	r.in, r.ends, r.err = input{buffer: text, line: line, err: io.EOF}, 0, nil
}

// Rest returns the part of the text from Reset that Next has not read.
func (r *Reader) Rest() []byte { return r.in.buffer[r.in.at:] }

// Size returns the number of forms within the last form from Next.
func (r *Reader) Size() int { return r.count }

// Line returns the line, from 1, at which the last form from Next starts.
func (r *Reader) Line() int { return r.start }

// Enter steps into the next form if it is a list or a vector, and reports whether it is one: then Next
// returns its items, and io.EOF at its end. Call it at the start of a document.
func (r *Reader) Enter() (bool, error) {
	c, err := r.skipSpace()
	if errors.Is(err, io.EOF) {
		return false, nil
	}
	if err != nil {
		return false, r.fail(err)
	}
	switch c {
	case '(':
		r.ends = ')'
	case '[':
		r.ends = ']'
	default:
		r.in.unread()
		return false, nil
	}
	return true, nil
}

// Next returns the next form, and io.EOF after the last one. Any other error names the line and is
// permanent. The items of a form are valid until the next call: see [Value.Clone].
func (r *Reader) Next() (Value, error) {
	r.unended, r.finished, r.count = r.unended[:0], r.finished[:0], 0
	if r.err != nil {
		return Value{}, r.err
	}
	for {
		c, err := r.skipSpace()
		switch {
		case errors.Is(err, io.EOF) && r.ends != 0:
			return Value{}, r.fail(fmt.Errorf("the list has no end: the document ends without the closing %q", r.ends))
		case errors.Is(err, io.EOF):
			r.err = io.EOF
			return Value{}, io.EOF
		case err != nil:
			return Value{}, r.fail(err)
		case r.ends != 0 && c == r.ends:
			return Value{}, r.end()
		case r.ends == 0 && c == ']':
			if err := r.end(); !errors.Is(err, io.EOF) {
				return Value{}, r.fail(fmt.Errorf("unexpected %q", c))
			}
			return Value{}, r.fail(ErrNoBeginning)
		}
		r.start = r.in.line
		v, is, err := r.form(c, maxDepth)
		if err != nil {
			return Value{}, r.fail(unexpected(err))
		}
		if is {
			return v, nil
		}
	}
}

// ErrNoBeginning is the error of a document that ends with the end of a vector that it has not begun.
var ErrNoBeginning = errors.New("unexpected ']' at the end of the document, whose beginning may be missing")

// end checks that nothing follows the list that Enter stepped into.
func (r *Reader) end() error {
	for {
		c, err := r.skipSpace()
		if errors.Is(err, io.EOF) {
			r.err = io.EOF
			return io.EOF
		}
		if err == nil {
			var is bool
			if _, is, err = r.form(c, maxDepth); err == nil && is {
				err = errors.New("there is a form behind the document's list")
			}
		}
		if err != nil {
			return r.fail(unexpected(err))
		}
	}
}

func (r *Reader) fail(err error) error {
	r.err = fmt.Errorf("line %d: %w", r.in.line, err)
	return r.err
}

// unexpected turns io.EOF within a form into an ordinary error.
func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return errors.New("the document ends in the middle of a form")
	}
	return err
}

// skipSpace returns the first byte that is neither white space nor part of a comment.
func (r *Reader) skipSpace() (byte, error) {
	for {
		r.in.skipBlanks()
		c, err := r.in.read()
		if err != nil {
			return 0, err
		}
		switch {
		case c == ';':
			for c != '\n' {
				if c, err = r.in.read(); err != nil {
					return 0, err
				}
			}
		case !space(c) && (c != ':' || !r.json):
			return c, nil
		}
	}
}

// space reports whether c is white space, which includes commas in EDN.
func space(c byte) bool {
	return c == ' ' || c == ',' || c == '\n' || c == '\t' || c == '\r' || c == '\f' || c == '\v'
}

// delimiters are the bytes that end a name or a number.
var delimiters = [256]bool{
	'(': true, ')': true, '[': true, ']': true, '{': true, '}': true, '"': true, ';': true,
	' ': true, ',': true, '\n': true, '\t': true, '\r': true, '\f': true, '\v': true,
}

func delimits(c byte) bool { return delimiters[c] }

// form reads the form that starts with c. It returns false for a discarded form.
func (r *Reader) form(c byte, depth int) (Value, bool, error) {
	if depth == 0 {
		return Value{}, false, fmt.Errorf("more than %d forms are nested", maxDepth)
	}
	if r.json && (c == '(' || c == '#' || c == '\\') {
		return Value{}, false, fmt.Errorf("unexpected %q", c)
	}
	var v Value
	var err error
	switch c {
	case '(':
		v, err = r.items(List, ')', depth)
	case '[':
		v, err = r.items(Vector, ']', depth)
	case '{':
		v, err = r.items(Map, '}', depth)
	case ')', ']', '}':
		err = fmt.Errorf("unexpected %q", c)
	case '"':
		v, err = r.quoted()
	case '\\':
		v, err = r.char()
	case '#':
		return r.dispatch(depth)
	default:
		if err = r.rest(c); err == nil {
			v, err = r.atom()
		}
	}
	return v, err == nil, err
}

func (r *Reader) items(kind Kind, end byte, depth int) (Value, error) {
	return r.itemsFrom(len(r.unended), kind, end, depth)
}

// itemsFrom reads the rest of a collection whose items begin at a position in r.unended.
func (r *Reader) itemsFrom(first int, kind Kind, end byte, depth int) (Value, error) {
	v := Value{Kind: kind}
	for {
		r.unended = r.plain(r.unended)
		if r.count > maxItems {
			return v, fmt.Errorf("a form has more than %d elements, which is the limit", maxItems)
		}
		if r.in.skipByte(end) {
			break
		}
		if depth > 1 && r.in.skipByte('[') { // Most of the other forms are vectors.
			r.count++
			if err := r.vector(depth - 1); err != nil {
				return v, err
			}
			continue
		}
		c, err := r.skipSpace()
		if err != nil {
			return v, err
		}
		if c == end {
			break
		}
		r.count++
		item, is, err := r.form(c, depth-1)
		if err != nil {
			return v, err
		}
		if is {
			r.unended = append(r.unended, item)
		}
	}
	if items := r.unended[first:]; depth == maxDepth && len(items) > 0 { // No other form follows before Next returns.
		v.Items = slices.Clip(items)
	} else if len(items) > maxCopied {
		v.Items = slices.Clip(items)
		r.unended = slices.Clone(r.unended[:first])
	} else if len(items) > 0 {
		if cap(r.finished)-len(r.finished) < len(items) { // earlier forms keep the old memory
			r.finished = make([]Value, 0, max(64, 2*cap(r.finished), len(items)))
		}
		start := len(r.finished)
		r.finished = append(r.finished, items...)
		v.Items = r.finished[start:len(r.finished):len(r.finished)]
		r.unended = r.unended[:first]
	}
	if kind != Map {
		return v, nil
	}
	if len(v.Items)%2 != 0 {
		return v, errors.New("a map has a key without a value")
	}
	for i := 0; r.json && i < len(v.Items); i += 2 {
		if v.Items[i].Kind == String {
			v.Items[i].Kind = Keyword
		}
	}
	if key := repeatedKey(v.Items); key != nil {
		return v, fmt.Errorf("a map has the key %.100s twice, so one of its values would be ignored: remove one", key)
	}
	return v, nil
}

// rest reads the token that starts with c.
func (r *Reader) rest(c byte) error {
	r.token = append(r.token[:0], c)
	for {
		ready, err := r.in.ready()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		end := 0
		for end < len(ready) && !delimits(ready[end]) && (ready[end] != ':' || !r.json) {
			end++
		}
		r.token = append(r.token, ready[:end]...)
		r.in.at += end
		if end < len(ready) {
			return nil
		}
		if len(r.token) > maxToken {
			return fmt.Errorf("a token is longer than %d MiB", maxToken>>20)
		}
	}
}

// dispatch reads a form that starts with #.
func (r *Reader) dispatch(depth int) (Value, bool, error) {
	c, err := r.in.read()
	if err != nil {
		return Value{}, false, err
	}
	switch {
	case c == '{':
		v, err := r.items(Set, '}', depth)
		return v, err == nil, err
	case c == '_':
		_, err := r.required(depth)
		return Value{}, false, err
	case c == '#':
		if err := r.rest('#'); err != nil {
			return Value{}, false, err
		}
		switch name := "#" + string(r.token); name {
		case "##NaN", "##Inf", "##-Inf":
			return Value{Kind: Number, Text: name}, true, nil
		default:
			return Value{}, false, fmt.Errorf("%.60q is not a number", name)
		}
	case delimits(c):
		return Value{}, false, fmt.Errorf("unexpected #%c", c)
	}
	if err := r.rest(c); err != nil {
		return Value{}, false, err
	}
	tag := string(r.token)
	inner, err := r.required(depth)
	if err != nil {
		return Value{}, false, err
	}
	if ns, is := strings.CutPrefix(tag, ":"); is && inner.Kind == Map {
		return inNamespace(inner, ns), true, nil
	}
	return Value{Kind: Tagged, Text: tag, Items: []Value{inner}}, true, nil
}

// required reads the form that must follow a tag or a discard.
func (r *Reader) required(depth int) (Value, error) {
	for {
		c, err := r.skipSpace()
		if err != nil {
			return Value{}, err
		}
		if v, is, err := r.form(c, depth-1); err != nil || is {
			return v, err
		}
	}
}

// inNamespace expands a map #:ns{…}.
func inNamespace(v Value, ns string) Value {
	for i := 0; i < len(v.Items); i += 2 {
		k := &v.Items[i]
		if k.Kind != Keyword && k.Kind != Symbol || strings.HasPrefix(k.Text, "/") {
			continue
		}
		if bare, out := strings.CutPrefix(k.Text, "_/"); out {
			k.Text = bare
		} else if !strings.Contains(k.Text, "/") {
			k.Text = ns + "/" + k.Text
		}
	}
	return v
}

// These bound the texts that are stored once, since all can differ.
const (
	maxNames = 1 << 12
	maxName  = 256 // bytes
)

// text returns the current token.
func (r *Reader) text() string {
	if len(r.token) > maxName {
		return string(r.token)
	}
	name, known := r.names[string(r.token)]
	if !known {
		name = string(r.token)
		if len(r.names) < maxNames {
			r.names[name] = name
		}
	}
	return name
}

// atom parses the current token, which is neither a string nor a character.
func (r *Reader) atom() (Value, error) {
	token := r.token
	if n, is := short(token); is {
		return Integer(n), nil
	}
	switch string(token) {
	case "nil", r.null:
		return Value{}, nil
	case "true":
		return Value{Kind: Bool, Int: 1}, nil
	case "false":
		return Value{Kind: Bool}, nil

	}
	if token[0] == ':' {
		r.token = bytes.TrimLeft(token, ":") // ::a is a keyword of the namespace where it is read
		if len(r.token) == 0 {
			return Value{}, errors.New("a keyword without a name")
		}
		name := r.text()
		r.token = token
		return Key(name), nil
	}
	digits := strings.TrimLeft(string(token), "+-")
	if len(token)-len(digits) <= 1 && digits != "" && digits[0] >= '0' && digits[0] <= '9' {
		v, is := number(string(token))
		if !is {
			return Value{}, fmt.Errorf("%.60q is not a number", token)
		}
		if r.ByValue && v.Kind == Number {
			v = byValue(v)
		}
		return v, nil
	}
	if r.json {
		return Value{}, fmt.Errorf("%.60q is no value of JSON", token)
	}
	return Value{Kind: Symbol, Text: r.text()}, nil
}

// short parses a number of at most 18 decimal digits, which no int64 overflows.
func short(token []byte) (n int64, is bool) {
	if len(token) > 18 || token[0] == '0' && len(token) > 1 {
		return 0, false
	}
	for _, c := range token {
		if c-'0' > 9 {
			return 0, false
		}
		n = 10*n + int64(c-'0')
	}
	return n, true
}

// quoted reads the rest of a string.
func (r *Reader) quoted() (Value, error) {
	r.token = r.token[:0]
	for {
		c, err := r.in.read()
		if err != nil {
			return Value{}, err
		}
		switch {
		case c == '"':
			return Text(r.text()), nil
		case c == '\\':
			if err := r.escape(); err != nil {
				return Value{}, err
			}
		case len(r.token) > maxToken:
			return Value{}, fmt.Errorf("a string is longer than %d MiB", maxToken>>20)
		default:
			r.token = append(r.token, c)
		}
	}
}

// escape reads the part of a string behind a backslash.
func (r *Reader) escape() error {
	c, err := r.in.read()
	if err != nil {
		return err
	}
	if at := strings.IndexByte(`tnrbf"\/`, c); at >= 0 && (c != '/' || r.json) {
		r.token = append(r.token, "\t\n\r\b\f\"\\/"[at])
		return nil
	}
	if c != 'u' {
		return fmt.Errorf("a string has the unknown escape \\%c", c)
	}
	first, err := r.unicode()
	if err != nil {
		return err
	}
	character := first
	if utf16.IsSurrogate(first) && r.in.skip(`\u`) { // Java and JSON write a large character as a pair.
		second, err := r.unicode()
		if err != nil {
			return err
		}
		if pair := utf16.DecodeRune(first, second); pair != utf8.RuneError {
			character = pair
		}
	}
	if utf16.IsSurrogate(character) {
		return loneSurrogate(character)
	}
	r.token = utf8.AppendRune(r.token, character)
	return nil
}

// loneSurrogate returns the error for half of a pair. UTF-8 has no form for it, so all of them would become one value.
func loneSurrogate(half rune) error {
	return fmt.Errorf(`\u%04x is half of a surrogate pair, and no character: write binary values in base64 or hex`, half)
}

// unicode reads four hexadecimal digits.
func (r *Reader) unicode() (rune, error) {
	var digits [4]byte
	for i := range digits {
		c, err := r.in.read()
		if err != nil {
			return 0, err
		}
		digits[i] = c
	}
	n, err := strconv.ParseUint(string(digits[:]), 16, 16)
	if err != nil {
		return 0, fmt.Errorf("\\u%s is not a character: want four hexadecimal digits", digits)
	}
	return rune(n), nil
}

// char reads a character behind its backslash.
func (r *Reader) char() (Value, error) {
	c, err := r.in.read()
	if err != nil {
		return Value{}, err
	}
	if err := r.rest(c); err != nil { // the first may be a delimiter: \( is a character
		return Value{}, err
	}
	token := string(r.token)
	if utf8.RuneCountInString(token) == 1 {
		return Value{Kind: Char, Text: token}, nil
	}
	if named, is := charNames[token]; is {
		return Value{Kind: Char, Text: named}, nil
	}
	base, size := 16, 16
	digits, is := strings.CutPrefix(token, "u")
	if !is {
		base, size = 8, 8
		digits, is = strings.CutPrefix(token, "o")
	}
	n, err := strconv.ParseUint(digits, base, size)
	if !is || err != nil {
		return Value{}, fmt.Errorf("%.60q is not a character", `\`+token)
	}
	if utf16.IsSurrogate(rune(n)) {
		return Value{}, loneSurrogate(rune(n))
	}
	return Value{Kind: Char, Text: string(rune(n))}, nil
}
