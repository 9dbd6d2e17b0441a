package conventions

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// sign is a part of an answer by which a rule can recognize it.
type sign struct {
	kind signKind
	// pattern is a regular expression of the body.
	pattern string
	// field is the outermost field that has the sign, or "" if the body is a text.
	field string
}

type signKind int

const (
	// saysNotLeader is a text or a flag that says so.
	saysNotLeader signKind = iota
	// saysNoLeader is a text that says that the node knows no leader.
	saysNoLeader
	// namesLeader is a field with a hint where to ask instead.
	namesLeader
	// hasError is a field that any error would have, whereas hasText stands for the words of one particular error.
	hasError
	hasText
	// isEmpty is a field that says that there is no value.
	isEmpty
)

// codeNames are the names of fields whose value is one of a few codes.
const codeNames = `status|code|status[_-]?code|ret|outcome`

var (
	errorField   = lazy.Compile(`(?i)^(err|errors?|exception|failure)([_-]?(msg|message|code|no|text))?$`)
	successField = lazy.Compile(`(?i)^(is[_-]?)?(ok|success(ful)?|succeed(ed)?|status|accepted)$`)
	codeField    = lazy.Compile(`(?i)^(` + codeNames + `)$`)
	outcomeField = lazy.Compile(`(?i)^(` + codeNames + `|result|type|message|msg|reason|detail)$`)
	leaderField  = lazy.Compile(`(?i)leader|redirect`)
	valueField   = lazy.Compile(`(?i)^(found|exists?|present|val|value|data|result)$`)
	// harmless matches the values with which a field for errors says that there is none.
	harmless   = lazy.Compile(`(?i)^((\w+_)?(ok|none|success|no_?error|unspecified)|0|2\d\d|<?nil>?|null|)$`)
	errorWords = lazy.Compile(`(?i)(^|[^a-z])(err|fail|exception|unavailable|time[d _-]*out|no[ _-]?leader|not[ _-]?found)`)
	noLeader   = lazy.Compile(`(?i)no[ _-]?(known )?leader|leader[ _-]?(is )?(unknown|not[ _-]?(known|found|elected))`)
	redirect   = lazy.Compile(`(?i)redirect`)
	// variable matches the parts of a text that differ between answers, or that JSON may escape.
	variable = lazy.Compile(`\S*\d\S*|[^\w :,.-]`)
)

// signsOfBody returns the signs of an answer in text.
func signsOfBody(text string) []sign {
	text = strings.TrimSpace(text)
	found := signsOfText(text)
	if word := errorWords.FindStringSubmatch(text); word != nil {
		found = append(found, sign{kind: hasError, pattern: word[2]})
	}
	if text == "" {
		found = append(found, sign{kind: isEmpty, pattern: `^\s*$`})
	}
	return found
}

// signsOfObject returns the signs in the top two levels of an answer. Anything deeper is taken for data.
func signsOfObject(object map[string]any) (found []sign) {
	for _, name := range slices.Sorted(maps.Keys(object)) {
		signs := signsOfField(name, object[name])
		inner, _ := object[name].(map[string]any)
		for _, innerName := range slices.Sorted(maps.Keys(inner)) {
			signs = append(signs, signsOfField(innerName, inner[innerName])...)
		}
		for _, s := range signs {
			s.field = name
			found = append(found, s)
		}
	}
	return found
}

func signsOfField(name string, value any) (found []sign) {
	add := func(holds bool, kind signKind, pattern string) {
		if holds {
			found = append(found, sign{kind: kind, pattern: `"` + regexp.QuoteMeta(name) + `": *` + pattern})
		}
	}
	isError := errorField.MatchString(name)
	isRefusal := answers.NotLeader.MatchString(name) || redirect.MatchString(name)
	switch value := value.(type) {
	case nil:
		add(valueField.MatchString(name), isEmpty, "null")
	case bool:
		add(value && isRefusal, saysNotLeader, "true")
		add(value && isError || !value && successField.MatchString(name), hasError, fmt.Sprint(value))
		add(!value && valueField.MatchString(name), isEmpty, "false")
	case json.Number:
		number, _ := value.Int64()
		isCode := isError || strings.EqualFold(name, "code") || outcomeField.MatchString(name) && number < 0
		add(isCode && !harmless.MatchString(value.String()), hasError, value.String()+`\b`)
		add(leaderField.MatchString(name), namesLeader, `\d`)
	case string:
		if isError || outcomeField.MatchString(name) {
			found = signsOfText(value)
		}
		add(isRefusal && value != "", saysNotLeader, `"[^"]`)
		add(leaderField.MatchString(name) && value != "", namesLeader, `"[^"]`)
		add(valueField.MatchString(name) && value == "", isEmpty, `""`)
		isSet := isError && !harmless.MatchString(value)
		add(isSet, hasError, `"[^"]`)
		if word := errorWords.FindStringSubmatch(value); word != nil {
			add(isSet || !isError && outcomeField.MatchString(name), hasError, `"[^"]*`+word[2])
		}
	case []any:
		add(isError && len(value) > 0, hasError, `\[\s*[^]\s]`)
	case map[string]any:
		add(isRefusal, saysNotLeader, `\{`)
		add(isError && len(value) > 0, hasError, `\{`)
	}
	return found
}

func signsOfText(text string) (found []sign) {
	if phrase := cmp.Or(answers.NotLeader.FindString(text), redirect.FindString(text)); phrase != "" {
		found = append(found, sign{kind: saysNotLeader, pattern: phrase})
	}
	if phrase := noLeader.FindString(text); phrase != "" {
		found = append(found, sign{kind: saysNoLeader, pattern: phrase})
	}
	longest := slices.MaxFunc(variable.Split(text, -1), func(a, b string) int { return len(a) - len(b) })
	if phrase := strings.Trim(longest, " :,.-"); len(phrase) > 2 {
		found = append(found, sign{kind: hasText, pattern: regexp.QuoteMeta(phrase)})
	}
	return found
}

// patterns returns the signs of some kinds, in the order of the kinds.
func (s *sample) patterns(kinds ...signKind) (patterns []string) {
	for _, kind := range kinds {
		for _, found := range s.signs {
			if found.kind == kind {
				patterns = append(patterns, found.pattern)
			}
		}
	}
	return patterns
}
