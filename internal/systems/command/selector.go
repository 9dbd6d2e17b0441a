package command

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"strconv"
	"strings"
	"unicode"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
)

// httpAnswer is an answer, with the data that selectors and conditions can refer to.
type httpAnswer struct {
	data   []byte
	header http.Header
	status int      // of the answer to a call; 0 for a command
	groups [][]byte // matches of the rule's regular expression
	to     operation
	event  string // the type of a server-sent event
	// element is the decoded part of an answer about one of several Raft groups. It replaces data.
	element any
	decoded any // data, after [httpAnswer.decodeOnce], or the fields of a gRPC error
}

// decodeOnce returns the answer for several selectors, which would otherwise each decode it.
func (a httpAnswer) decodeOnce() httpAnswer {
	if a.element == nil {
		a.decoded, _ = a.json() // each selector that needs JSON reports the error
	}
	return a
}

// json returns the decoded data.
func (a httpAnswer) json() (whole any, err error) {
	if a.decoded != nil {
		return a.decoded, nil
	}
	whole, err = decodeJSON(bytes.TrimSpace(a.data))
	if err != nil {
		return nil, fmt.Errorf("the answer is not JSON: %w", err)
	}
	return whole, nil
}

// selector is the position of a value in an answer.
type selector struct {
	steps  []step // nil: no selector; empty: the whole body
	group  int    // group of the regular expression; 0: none
	header string // name of a header; empty: none
	base64 bool
	key    string // in the system file, such as client.get.answers[0].value
	// defaultIsNull is true if 0 and "" mean that there is no value. That is how protobuf shows a field that is not set,
	// and no client writes them.
	defaultIsNull bool
	// heard records whether the selector has ever found anything. It is nil if the file says that it need not.
	heard *hearing
}

// step is a name or an index in JSON. text is its template if it depends on the operation.
type step struct {
	name string
	text *textTemplate
}

var headerName = lazy.Compile(`^[A-Za-z][A-Za-z0-9-]*$`)

// Steps are separated by dots. A template may contain dots too.
var selectorStep = lazy.Compile(`(?:\{\{.*?\}\}|[^.])+`)

func parseSelector(where, s string) (selector, error) {
	if s == "" {
		return selector{}, nil
	}
	path, coding, coded := cutEncoding(s)
	if coded && coding != "base64" && coding != "optional" {
		return selector{}, fmt.Errorf("%s: %q: want a path such as kvs.0.value, body, $1 for a group of match, "+
			"or $NAME for a header; only base64 or optional can follow the bar", where, s)
	}
	p := selector{base64: coding == "base64", steps: []step{}, key: where}
	if coding != "optional" {
		p.heard = &hearing{text: s}
	}
	if group, ok := strings.CutPrefix(path, "$"); ok {
		number, err := strconv.Atoi(group)
		if err != nil && headerName.MatchString(group) {
			p.header = group
			return p, nil
		}
		if err != nil || number < 1 {
			return selector{}, fmt.Errorf("%s: %q: want the number of a group of match, such as $1, "+
				"or the name of a header, such as $X-Leader", where, s)
		}
		p.group = number
		return p, nil
	}
	if path == "body" {
		return p, nil
	}
	for _, name := range selectorStep.FindAllString(path, -1) {
		next := step{name: name}
		if strings.Contains(name, "{{") {
			t, err := parseRequestTemplate(where, name)
			if err != nil {
				return selector{}, err
			}
			next.text = &t
		}
		p.steps = append(p.steps, next)
	}
	return p, nil
}

// cutEncoding splits off the text after the last bar that is not in a template.
func cutEncoding(s string) (path, coding string, coded bool) {
	path, coding, coded = strings.CutLast(s, "|")
	if strings.Contains(coding, "}}") {
		return strings.TrimSpace(s), "", false
	}
	return strings.TrimSpace(path), strings.TrimSpace(coding), coded
}

var errAbsent = errors.New("no such value")

// find returns the selected text of an answer, or errAbsent.
func (p selector) find(a httpAnswer) (string, error) {
	found, err := p.locate(a)
	if err == nil && found == nil {
		err = errAbsent
	}
	if err != nil {
		return "", err
	}
	return p.text(found)
}

func (p selector) text(found any) (string, error) {
	text := fmt.Sprint(found)
	if _, isNumber := found.(json.Number); isNumber && strings.ContainsAny(text, ".eE") {
		text = asInteger(text)
	}
	if !p.base64 {
		return text, nil
	}
	data, err := base64.StdEncoding.DecodeString(strings.Trim(text, `"`)) // A whole body may be a string in JSON.
	return string(data), err
}

// shortFloat matches the numbers that are cheap to convert exactly.
var shortFloat = lazy.Compile(`^-?[\d.]{1,40}([eE]\+?\d\d?)?$`)

// asInteger returns a number such as 3.0 or 2.36E2 as an integer, because some libraries keep every number as a float.
// It returns any other number unchanged.
func asInteger(number string) string {
	if shortFloat.MatchString(number) {
		if exact, ok := new(big.Rat).SetString(number); ok && exact.IsInt() {
			return exact.Num().String()
		}
	}
	return number
}

// value returns the selected result of an operation. JSON's null is no value.
func (p selector) value(a httpAnswer, returns result) (histories.Value, error) {
	found, err := p.locate(a)
	if err != nil {
		return histories.Nil, err
	}
	if returns != numbers && returns != lists {
		return p.valueOf(found, returns)
	}
	results, ok := found.([]any)
	done, transacts := a.to.Value.(transaction)
	if !ok || !transacts {
		return histories.Nil, fmt.Errorf("want a JSON array with the results of a transaction, not %v", found)
	}
	return done.withResults(results, func(one any) (histories.Value, error) {
		if returns == lists {
			return p.valueOf(one, list)
		}
		return p.valueOf(one, number)
	})
}

// valueOf returns a number or a list. A list is a JSON array, or text with numbers.
func (p selector) valueOf(found any, returns result) (histories.Value, error) {
	if found == nil || found == "null" {
		return histories.Nil, nil
	}
	if returns == number {
		if p.defaultIsNull && (found == "" || textOf(found) == "0") {
			return histories.Nil, nil
		}
		n, err := p.number(found)
		return histories.Int(n), err
	}
	elements, isArray := found.([]any)
	if !isArray {
		text, err := p.text(found)
		if err != nil {
			return histories.Nil, err
		}
		for _, word := range strings.FieldsFunc(text, separates) {
			elements = append(elements, word)
		}
		p.base64 = false // of the elements
	}
	values := make([]int64, len(elements))
	for i, element := range elements {
		var err error
		if values[i], err = p.number(element); err != nil {
			return histories.Nil, err
		}
	}
	return histories.Ints(values...), nil
}

func (p selector) number(found any) (int64, error) {
	text, err := p.text(found)
	if err != nil {
		return 0, err
	}
	n, err := payload.Decode(strings.Trim(text, `"`))
	if err != nil {
		return 0, fmt.Errorf("%q is not a number", text)
	}
	return n, nil
}

// separates reports whether a character separates numbers in text.
func separates(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`,;[](){}"'`, r) }

// locate returns the selected part of an answer: text, or decoded JSON.
func (p selector) locate(a httpAnswer) (any, error) {
	if p.group > 0 {
		if p.group >= len(a.groups) || a.groups[p.group] == nil {
			return nil, errAbsent
		}
		return string(a.groups[p.group]), nil
	}
	if p.header != "" {
		if value := a.header.Get(p.header); value != "" {
			return value, nil
		}
		return nil, errAbsent
	}
	whole := a.element
	if whole == nil {
		if len(p.steps) == 0 {
			return strings.TrimSpace(string(a.data)), nil
		}
		var err error
		whole, err = a.json()
		if err != nil {
			return nil, err
		}
	}
	found, each := []any{whole}, false
	for _, s := range p.steps {
		name := s.name
		if s.text != nil {
			var err error
			if name, err = s.text.fill(a.to); err != nil {
				return nil, err
			}
		}
		var next []any
		for _, value := range found {
			inner, ok := members(value, name)
			if !ok {
				return nil, errAbsent
			}
			next = append(next, inner...)
		}
		found, each = next, each || name == everyElement
	}
	if each {
		return found, nil
	}
	return found[0], nil
}

const everyElement = "*"

// members returns the value with a name or an index in a JSON value, or all elements of an array, of which null has
// none. It reports whether there is such a value.
func members(value any, name string) ([]any, bool) {
	switch in := value.(type) {
	case map[string]any:
		found, ok := in[name]
		return []any{found}, ok
	case []any:
		if name == everyElement {
			return in, true
		}
		if i, err := strconv.Atoi(name); err == nil && i >= 0 && i < len(in) {
			return in[i : i+1], true
		}
	case nil:
		return nil, name == everyElement
	}
	return nil, false
}

// integer returns the selected number.
func (p selector) integer(a httpAnswer) (int64, error) {
	found, err := p.find(a)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(found, 10, 64)
}
