package pairs

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/nodes/requests"
	"github.com/capsize-raft/capsize/internal/run/jsondiff"
)

// shows reports whether the answer to a read has a value outside of the fields that the read ignores.
func shows(read requests.Request, answer requests.Answer, value int64) bool {
	// A change is sent again if a node says that it does not lead. If that node has applied it too, a sum has it twice.
	has := func(text string) bool { return hasNumber(text, value) || hasNumber(text, 2*value) }
	if !answer.Found {
		return false
	}
	if len(read.Ignore) == 0 && has(string(answer.Data)) {
		return true
	}
	document, _ := jsondiff.Parse(answer.Data)
	return jsondiff.HasText(document, func(path jsondiff.Path, text string) bool {
		// The bytes before an error are enough, so it does not matter whether the text is padded.
		decoded, _ := base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "="))
		return (has(text) || has(string(decoded))) && !slices.ContainsFunc(read.Ignore, path.IsWithin)
	})
}

// hasNumber reports whether a text has a number that is not a part of a longer one.
func hasNumber(text string, number int64) bool {
	digits := strconv.FormatInt(number, 10)
	isDigit := func(at int) bool { return at >= 0 && at < len(text) && '0' <= text[at] && text[at] <= '9' }
	for from := 0; ; from++ {
		offset := strings.Index(text[from:], digits)
		if offset < 0 {
			return false
		}
		from += offset
		if !isDigit(from-1) && !isDigit(from+len(digits)) {
			return true
		}
	}
}

// quote returns the beginning of an answer for a message.
func quote(answer requests.Answer) string {
	const longest = 120
	return words.SafeLine(secrets.Hide(strings.TrimSpace(string(answer.Data))), longest)
}

// Form is what some answers have in common. It tells an error from them even if both have the same status, because an
// error has other fields, other words or another code. The zero value fits no answer.
type Form struct {
	// facts holds what was true of every answer, and fields holds the fields that any of them had.
	facts, fields map[string]bool
}

// Add widens the form so that it fits an answer.
func (f *Form) Add(answer requests.Answer) {
	other := formOf(answer)
	if f.facts == nil {
		*f = other
		return
	}
	maps.DeleteFunc(f.facts, func(fact string, _ bool) bool { return !other.facts[fact] })
	maps.Copy(f.fields, other.fields)
}

// Fits reports whether an answer is like the answers that were added.
func (f Form) Fits(answer requests.Answer) bool {
	other := formOf(answer)
	return isSubset(f.facts, other.facts) && isSubset(other.fields, f.fields)
}

func isSubset(part, whole map[string]bool) bool {
	for element := range part {
		if !whole[element] {
			return false
		}
	}
	return true
}

func formOf(answer requests.Answer) Form {
	f := Form{facts: map[string]bool{fmt.Sprint(answer.Status, answer.Found): true}, fields: make(map[string]bool)}
	document, _ := jsondiff.Parse(answer.Data)
	f.describe("", document, 0)
	return f
}

var (
	// identifier matches a word with a digit, such as a key, an address or a time.
	identifier = lazy.Compile(`\S*\d\S*`)
	// outcomeField matches the fields whose exact number matters. Others may be constant only for a while, like a term.
	outcomeField = lazy.Compile(`(?i)(code|status|err|errno|error|result|ret|rc)$`)
)

// maxDepth is the level below which an answer is taken to have only data.
const maxDepth = 3

func (f Form) describe(path string, value any, depth int) {
	note := func(fact ...any) { f.facts[fmt.Sprintln(path, fact)] = true }
	f.fields[path] = true
	note(fmt.Sprintf("%T", value))
	switch value := value.(type) {
	case bool:
		note(value)
	case json.Number:
		note("zero", value == "0")
		note("negative", strings.HasPrefix(string(value), "-"))
		if outcomeField.MatchString(path) {
			note(value)
		}
	case string:
		if _, err := strconv.ParseInt(value, 10, 64); err == nil {
			// The JSON form of a gRPC answer has its large integers as strings.
			f.describe(path, json.Number(value), depth)
		}
		all := strings.Fields(identifier.ReplaceAllString(value, "0"))
		note("words", len(all))
		for _, word := range all {
			note("word", word)
		}
	case []any:
		// Some applications answer with a list of results, or with a list of errors.
		note("empty", len(value) == 0)
		if len(value) > 0 && depth < maxDepth {
			f.describe(path+".0", value[0], depth+1)
		}
	case map[string]any:
		for name, member := range value {
			if depth < maxDepth && !identifier.MatchString(name) {
				f.describe(path+"."+name, member, depth+1)
			}
		}
	}
}
