package schema

import (
	"cmp"
	"strings"
	"unicode"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// This file turns the comment of a declaration into a description for the author of a file, who knows only its keys.

var (
	word = lazy.Compile(`\w+`)
	// reference matches a link to Go's documentation that a sentence can do without.
	reference = lazy.Compile(`: see \[[\w.]+\]`)
	// goName matches a capitalized word, or a link with a field. Its groups are what precedes it, and the last name. After
	// a dot alone it is the name of a template's data, which the file uses too.
	goName     = lazy.Compile(`(^|[.:]? |\()(?:\[\w+\]\.|\[)?([A-Z]\w*)\]?`)
	innerUpper = lazy.Compile(`([a-z])([A-Z])`)
	withoutNil = strings.NewReplacer("Nil:", "Default:", "nil means", "the default is", "if not nil", "if it is set")
)

// describe returns the description of a type, or of one of its fields.
func (s *source) describe(owner, field string) string {
	text := s.comments[strings.TrimSuffix(owner+"."+field, ".")]
	text = withoutNil.Replace(reference.ReplaceAllString(text, ""))
	if field == "" {
		text = withoutSubject(text, owner)
	}
	return goName.ReplaceAllStringFunc(text, func(found string) string {
		parts := goName.FindStringSubmatch(found)
		before, name := parts[1], parts[2]
		key := cmp.Or(s.keys[owner+"."+name], s.keys[name])
		isLink := strings.Contains(found, "[")
		isSubject := before == "" && field != ""
		// The first word of another sentence and an abbreviation are ordinary words, as in "Each argument" or "the ID".
		isOrdinary := (before == "" || before == ". " || name == strings.ToUpper(name)) && !innerUpper.MatchString(name)
		switch {
		case key != "" && (isSubject || isLink || !isOrdinary):
			return before + "`" + key + "`"
		case isLink:
			return before + hyphenate(name)
		}
		return found
	})
}

// withoutSubject turns "Port is a port." into "A port.", and "Change describes it." into "Describes it."
func withoutSubject(text, subject string) string {
	rest, found := strings.CutPrefix(text, subject+" ")
	if !found {
		return text
	}
	rest = strings.TrimPrefix(strings.TrimPrefix(rest, "is "), "are ")
	return string(unicode.ToUpper(rune(rest[0]))) + rest[1:]
}

// hyphenate writes a name of Go in the style of a key.
func hyphenate(name string) string {
	return strings.ToLower(innerUpper.ReplaceAllString(name, "$1-$2"))
}
