package secrets

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Redacted stands for a secret. It needs no quoting in YAML, JSON, Markdown or a shell.
const Redacted = "REDACTED"

// MinDistinctBytes is the length from which a text is unlikely to be a part of another word by chance.
const MinDistinctBytes = 6

// Values is a set of secret values. The zero value is empty.
type Values struct {
	forms []string         // the longest first, so that a value inside another one leaves no rest of it
	words []*regexp.Regexp // of the values that are too short to be distinct
}

// Add adds a value, and the forms in which programs commonly log it: quoted, escaped for a URL, in base64, and line by
// line.
func (v *Values) Add(value string) {
	if len(value) < MinDistinctBytes {
		word := regexp.MustCompile(`(^|[^\pL\pN])` + regexp.QuoteMeta(value) + `($|[^\pL\pN])`)
		if !slices.ContainsFunc(v.words, func(known *regexp.Regexp) bool { return known.String() == word.String() }) {
			v.words = append(v.words, word)
		}
		return
	}
	asJSON, _ := json.Marshal(value) // a string always has an encoding
	quoted := strconv.Quote(value)
	forms := []string{
		value, string(asJSON[1 : len(asJSON)-1]), quoted[1 : len(quoted)-1], url.QueryEscape(value),
		url.PathEscape(value), url.User(value).String(),
	}
	for line := range strings.Lines(value) {
		forms = append(forms, strings.TrimSpace(line))
	}
	// Inside a longer text, such as user:password, the encoding depends on the offset. The characters at both ends also
	// depend on the neighbours.
	for offset := range 3 {
		encoded := base64.RawStdEncoding.EncodeToString(append(make([]byte, offset), value...))
		forms = append(forms, encoded[(8*offset+5)/6:8*(offset+len(value))/6])
	}
	for _, form := range forms {
		if len(form) >= MinDistinctBytes && !slices.Contains(v.forms, form) {
			v.forms = append(v.forms, form)
		}
	}
	slices.SortStableFunc(v.forms, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
}

// Hide replaces the values by [Redacted]. A short value is replaced only where it is a whole word.
func (v *Values) Hide(text string) string {
	for _, form := range v.forms {
		text = strings.ReplaceAll(text, form, Redacted)
	}
	for _, word := range v.words {
		for range 2 { // two occurrences can share the character between them
			text = word.ReplaceAllString(text, "${1}"+Redacted+"${2}")
		}
	}
	return text
}
