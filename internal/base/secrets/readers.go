package secrets

import (
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/logfile"
)

// A run is judged by files in which its secrets are hidden. If the password is "panic", hiding it would also hide a
// crash. So a line changes only as far as all patterns that judge it still read the same from it.

// Reader is a pattern on which a verdict depends. It has the fields of clusters.LogReader, which describes them.
type Reader struct {
	Pattern   string
	Words     []string
	HasFields bool
}

// reader returns what a pattern or a function reads from a line.
type reader struct {
	name  string
	given Reader // is zero for a function
	read  func(line string) string
}

// matched is what a reader without fields reads from a line that it matches.
const matched = "matched"

// preserve adds a reader, unless its pattern is known.
func (v *Values) preserve(r Reader) {
	isKnown := func(other reader) bool {
		return other.given.Pattern == r.Pattern && other.given.HasFields == r.HasFields
	}
	isForHiddenText := strings.Contains(strings.ReplaceAll(r.Pattern, orRedacted, ""), Redacted)
	if r.Pattern == "" || isForHiddenText || slices.ContainsFunc(v.readers, isKnown) {
		return
	}
	compiled := sync.OnceValues(func() (*regexp.Regexp, error) { return regexp.Compile(r.Pattern) })
	v.readers = append(v.readers, reader{given: r, read: func(line string) string {
		line = logfile.Plain(line)
		has := func(word string) bool { return strings.Contains(line, word) }
		if len(r.Words) > 0 && !slices.ContainsFunc(r.Words, has) {
			return ""
		}
		pattern, err := compiled()
		if err != nil || !pattern.MatchString(line) {
			return ""
		}
		if !r.HasFields {
			return matched
		}
		// A field with a longer text is only compared with those of other lines, which change in the same way.
		isText := func(field string) bool {
			return !IsOrdinary(field) || strings.Contains(field, " ") || strings.Contains(field, Redacted)
		}
		return matched + strings.Join(slices.DeleteFunc(pattern.FindStringSubmatch(line)[1:], isText), "\n")
	}})
}

// Preserve makes [Hide] leave what some patterns read from a line. It returns all readers of the process, for an agent.
func Preserve(readers ...Reader) (all []Reader) {
	resolved.Lock()
	defer resolved.Unlock()
	for _, r := range readers {
		resolved.hidden.preserve(r)
	}
	for _, r := range resolved.hidden.readers {
		if r.name == "" {
			all = append(all, r.given)
		}
	}
	return all
}

// PreserveResult is like [Preserve] for a function, which must not call this package. A name has one function.
func PreserveResult(name string, matches func(line string) bool) {
	resolved.Lock()
	defer resolved.Unlock()
	if slices.ContainsFunc(resolved.hidden.readers, func(r reader) bool { return r.name == name }) {
		return
	}
	resolved.hidden.readers = append(resolved.hidden.readers, reader{name: name, read: func(line string) string {
		if matches(line) {
			return matched
		}
		return ""
	}})
}

// patternWord matches the words and numbers that a pattern spells out.
var patternWord = lazy.Compile(`[a-z]{3,}|\d+`)

// MayNeed reports whether a pattern has a word of an ordinary secret. Only then is a pattern of common words, such as
// those of error messages, worth the time that it takes as a [Reader].
func MayNeed(pattern string) bool {
	pattern = strings.ToLower(pattern)
	resolved.RLock()
	defer resolved.RUnlock()
	for _, value := range resolved.values {
		if !IsOrdinary(value) {
			continue
		}
		value = strings.ToLower(value)
		isInValue := func(word string) bool { return strings.Contains(value, word) }
		isNumber := strings.Trim(value, "0123456789") == "" && strings.Contains(pattern, `\d`)
		hasPart := slices.ContainsFunc(patternWord.FindAllString(pattern, -1), isInValue)
		if isNumber || hasPart || strings.Contains(pattern, value) {
			return true
		}
	}
	return false
}

// HiddenPattern returns the regular expression that finds in a hidden text what a pattern with secrets finds in the
// original. It needs no value, so a saved run can be judged without its secrets.
func HiddenPattern(pattern string) string {
	return replaceInPattern(pattern, func(string) string { return "(?:" + Redacted + ")" })
}

// orRedacted ends the group by which a reader matches a secret both before and after it is hidden.
const orRedacted = "|" + Redacted + ")"

// ReaderOf returns the reader for a pattern that is applied as its [HiddenPattern].
func ReaderOf(pattern string) Reader {
	return Reader{Pattern: replaceInPattern(pattern, func(value string) string {
		return "(?:" + regexp.QuoteMeta(value) + orRedacted
	})}
}

func replaceInPattern(pattern string, replacement func(value string) string) string {
	return reference.ReplaceAllStringFunc(ReferInPattern(pattern), func(found string) string {
		return replacement(Expand(found))
	})
}

// ReferInPattern replaces the secrets that a regular expression spells out by references. An ordinary value remains,
// because the pattern most likely means the word and not the secret.
func ReferInPattern(pattern string) string {
	if pattern == "" || !HidesAny() {
		return pattern
	}
	for _, s := range Named() {
		if IsOrdinary(s.Value) {
			continue
		}
		if quoted := regexp.QuoteMeta(s.Value); strings.Contains(pattern, quoted) {
			pattern = strings.ReplaceAll(pattern, quoted, Adopt(s.Name, s.Value))
		}
		if !strings.Contains(pattern, s.Value) {
			continue
		}
		if findsItself, _ := regexp.MatchString(s.Value, s.Value); findsItself { // Few people escape a dot.
			pattern = strings.ReplaceAll(pattern, s.Value, Adopt(s.Name, s.Value))
		}
	}
	return pattern
}

// line is a line with secrets, or the lines over which a secret extends.
type line struct {
	text  string
	start int    // is the offset of text in the whole text
	spans []span // are relative to text

	readers []reader
	meaning []string // has what each reader reads from text
	edits   []edit   // are in order, and together they do not change the meaning
}

type edit struct {
	span
	with string
}

// cutLine returns the line with the first span, and the spans after that line.
func cutLine(text string, spans []span) (l line, rest []span) {
	l.start = strings.LastIndexByte(text[:spans[0].start], '\n') + 1
	end := spans[0].start
	for len(spans) > 0 && spans[0].start <= end {
		s := spans[0]
		spans = spans[1:]
		l.spans = append(l.spans, span{s.start - l.start, s.end - l.start})
		if s.end > end {
			after, _, _ := strings.Cut(text[s.end:], "\n")
			end = s.end + len(strings.TrimSuffix(after, "\r"))
		}
	}
	l.text = text[l.start:end]
	return l, spans
}

func (l *line) hide(readers []reader) string {
	l.readers = readers
	for _, r := range readers {
		l.meaning = append(l.meaning, r.read(l.text))
	}
	l.redact(l.spans)
	return l.edited(l.edits)
}

// redact replaces spans by [Redacted] where it can. Halving finds the few others in a long line quickly.
func (l *line) redact(spans []span) {
	edits := make([]edit, len(spans))
	for i, s := range spans {
		edits[i] = edit{s, Redacted}
	}
	switch {
	case l.try(edits...):
	case len(spans) == 1:
		l.blur(spans[0])
	default:
		l.redact(spans[:len(spans)/2])
		l.redact(spans[len(spans)/2:])
	}
}

// blur replaces the characters of a span by stars, or else by other characters of their kind, as for the pattern
// [0-9a-f]{32}. Only those remain that a pattern spells out.
func (l *line) blur(s span) {
	part := l.text[s.start:s.end]
	characters := utf8.RuneCountInString(part)
	if l.try(edit{s, strings.Repeat("*", characters)}) || l.try(edit{s, strings.Map(firstOfKind, part)}) ||
		characters == 1 {
		return
	}
	middle := s.start
	for range characters / 2 {
		_, size := utf8.DecodeRuneInString(l.text[middle:s.end])
		middle += size
	}
	l.blur(span{s.start, middle})
	l.blur(span{middle, s.end})
}

func firstOfKind(r rune) rune {
	switch {
	case unicode.IsDigit(r):
		return '0'
	case unicode.IsUpper(r):
		return 'A'
	case unicode.IsLetter(r):
		return 'a'
	}
	return r
}

// try adds edits that come after all earlier ones, unless that changes what a reader reads.
func (l *line) try(edits ...edit) bool {
	edits = append(slices.Clip(l.edits), edits...)
	if len(l.readers) > 0 {
		text := l.edited(edits)
		for i, r := range l.readers {
			if r.read(text) != l.meaning[i] {
				return false
			}
		}
	}
	l.edits = edits
	return true
}

func (l *line) edited(edits []edit) string {
	var text strings.Builder
	copied := 0
	for _, e := range edits {
		text.WriteString(l.text[copied:e.start])
		text.WriteString(e.with)
		copied = e.end
	}
	text.WriteString(l.text[copied:])
	return text.String()
}
