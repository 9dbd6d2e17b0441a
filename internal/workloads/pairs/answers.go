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
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/workloads/jsondiff"
)

// maxMultiple is the largest multiple of a value that is recognized in a sum.
const maxMultiple = 8

// sighting says how an answer has a value.
type sighting struct {
	// copies counts the numbers that are the value or a multiple of it.
	copies int
	// multiple is the largest factor among those numbers. A sum has a factor above 1 if a change was applied repeatedly.
	multiple int
}

// find looks for a value in the answer to a read, outside of the fields that the read ignores.
func find(read declared.Request, answer declared.Answer, value int64) sighting {
	return newIndex(read, answer).find(value)
}

// index counts the numbers in the answer to a read, so that looking for many values takes only one pass.
type index struct {
	// plain has the numbers of the whole answer, unless the read ignores fields.
	plain numbers
	// inFields returns the numbers in the decoded fields. It parses the answer only if a value needs that.
	inFields func() numbers
}

func newIndex(read declared.Request, answer declared.Answer) index {
	if !answer.Found {
		return index{inFields: func() numbers { return nil }}
	}
	plain := make(numbers)
	if len(read.Ignore) == 0 {
		plain.add(string(answer.Data))
	}
	var inFields numbers
	return index{plain: plain, inFields: func() numbers {
		if inFields == nil {
			inFields = numbersInFields(read, answer)
		}
		return inFields
	}}
}

func numbersInFields(read declared.Request, answer declared.Answer) numbers {
	found := make(numbers)
	document, _ := jsondiff.Parse(answer.Data)
	jsondiff.HasText(document, func(path jsondiff.Path, text string) bool {
		if !slices.ContainsFunc(read.Ignore, path.IsWithin) {
			// The bytes before an error are enough, so it does not matter whether the text is padded.
			decoded, _ := base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "="))
			found.add(text)
			found.add(string(decoded))
		}
		// Every text must be counted.
		return false
	})
	return found
}

func (x index) find(value int64) sighting {
	if found := x.plain.find(value); found.copies > 0 {
		return found
	}
	return x.inFields().find(value)
}

// numbers says how often each number occurs.
type numbers map[int64]int

// add counts the numbers in a text, but not their parts.
func (n numbers) add(text string) {
	for digits := range strings.FieldsFuncSeq(text, func(r rune) bool { return r < '0' || r > '9' }) {
		if number, err := strconv.ParseInt(digits, 10, 64); err == nil && digits[0] != '0' {
			n[number]++
		}
	}
}

func (n numbers) find(value int64) (found sighting) {
	for factor := 1; factor <= maxMultiple; factor++ {
		if copies := n[value*int64(factor)]; copies > 0 {
			found.copies += copies
			found.multiple = factor
		}
	}
	return found
}

var (
	// errorField matches a field of JSON with which an answer says that its request has failed.
	errorField = lazy.Compile(`(?i)"(ok|success)"\s*:\s*false|"(code|status)"\s*:\s*[45]\d\d\b|` +
		`"err(or|ors|no)?"\s*:\s*("[^"]|\[\s*[^\]\s]|\{\s*"|true|-?[1-9])`)
	// errorWord matches a word for a failure that is not the name of a field. It may also be part of a warning.
	errorWord = lazy.Compile(`(?i)\b(error|failed|timeout|timed out|unavailable|no leader|not[ _-]?(the |a )?leader|` +
		`leadership lost)\b($|[^"]|"\s*($|[^:\s]))`)
)

// quote returns the beginning of an answer for a message.
func quote(answer declared.Answer) string {
	const longest = 120
	return words.SafeLine(secrets.Hide(strings.TrimSpace(string(answer.Data))), longest)
}

// Form is what some answers have in common. It tells an error from them even if both have the same status, because an
// error has other fields, other words or another code. The zero value fits no answer.
type Form struct {
	// facts holds what was true of every answer, and fields holds the fields that any of them had.
	facts, fields map[string]bool
	// These are true if any answer has matched errorField or errorWord, so that such a match proves nothing.
	hasErrorField, hasErrorWord bool
}

// Add widens the form so that it fits an answer.
func (f *Form) Add(answer declared.Answer) {
	other := FormOf(answer)
	if f.facts == nil {
		*f = other
		return
	}
	maps.DeleteFunc(f.facts, func(fact string, _ bool) bool { return !other.facts[fact] })
	maps.Copy(f.fields, other.fields)
	f.hasErrorField = f.hasErrorField || other.hasErrorField
	f.hasErrorWord = f.hasErrorWord || other.hasErrorWord
}

// FormOf returns the form of a single answer.
func FormOf(answer declared.Answer) Form {
	f := outlineOf(answer)
	f.hasErrorField = errorField.Match(answer.Data)
	f.hasErrorWord = errorWord.Match(answer.Data)
	return f
}

func outlineOf(answer declared.Answer) Form {
	f := Form{facts: map[string]bool{fmt.Sprint(answer.Status, answer.Found): true}, fields: make(map[string]bool)}
	document, _ := jsondiff.Parse(answer.Data)
	f.describe("", document, 0)
	return f
}

func fitsAny(forms []Form, answer declared.Answer) bool {
	return slices.ContainsFunc(forms, func(f Form) bool { return f.Fits(answer) })
}

// reportsError reports whether an answer has a field for an error that none of the form's own answers had.
func (f Form) reportsError(answer declared.Answer) bool {
	return !f.hasErrorField && errorField.Match(answer.Data)
}

// mentionsError reports whether an answer has a word for an error in place of what the form's own answers said. An
// answer that says the same and only adds such a word is a success with a warning.
func (f Form) mentionsError(answer declared.Answer) bool {
	return !f.hasErrorWord && errorWord.Match(answer.Data) && !isSubset(f.facts, outlineOf(answer).facts)
}

// Fits reports whether an answer is like the answers that were added.
func (f Form) Fits(answer declared.Answer) bool {
	other := outlineOf(answer)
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
