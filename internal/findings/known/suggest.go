package known

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

// maxPatternRunes limits how many characters of a line a suggested pattern quotes.
const maxPatternRunes = 240

const (
	// dateWord matches the name of a month or of a day.
	dateWord = `(?i:(?:jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?|sep(?:t|tember)?` +
		`|oct(?:ober)?|(?:nov|dec)(?:ember)?|(?:mon|tues?|wed(?:nes)?|thu(?:rs)?|fri|sat(?:ur)?|sun)(?:day)?)\b)`
	// timestamp matches a time of day with the date and the zone around it, in any order.
	timestamp = `\b(?:(?:` + dateWord + `|\d{1,4})[ ,./:T-]{1,2}){0,5}\d{1,2}:\d\d:\d\d(?:[.,]\d+)?` +
		`(?:Z| ?[+-]\d\d:?\d\d| (?:[AP]M|UTC|GMT|CES?T|[ECMP][SD]T|\d{4})\b)*`
)

var (
	// varying matches what differs between two occurrences of one bug. Its groups are an absolute path with the
	// character before it, a timestamp, an address or an identifier, and a number.
	varying = lazy.Compile(`([\s="']/[^\s:"']+)|(` + timestamp + `)|\b(0x[0-9a-f]+|[0-9a-f]{8,})\b` +
		`|(\d+(?:\.\d+)*(?:[nµm]?s\b)?)`)
	// sourceFile matches the name of a source file before a line number. That number stays in the pattern, because it
	// distinguishes two bugs with the same message.
	sourceFile = lazy.Compile(`\.(c|cc|cpp|h|rs|go|zig):$`)
	// timePrefix matches the time with which a logger begins a line.
	timePrefix = lazy.Compile(`^(\[?` + timestamp + `\]?|[\[\d][\d\s/:.,+TZ\[\]-]*)\s`)
	// hidden matches a word that contains a masked secret. A pattern must leave it out, because the real text has the
	// secret in its place.
	hidden = lazy.Compile(`\S*` + secrets.Redacted + `\S*`)
	// goFrame matches a function in a stack trace of Go.
	goFrame = lazy.Compile(`^([\w./-]+\.[\w.()*\[\]]+)\([^()]*\)$`)
)

// Suggest returns an entry for findings of the given kind whose text resembles line, apart from numbers, times and
// paths. after holds the lines that follow it, in which a stack trace may name the function that failed.
func Suggest(kind, line string, after []string) Entry {
	pattern := patternOf(line)
	if function := failedFunction(after); function != "" && crashes.IsOfGoRuntime(line) {
		pattern = "(?s)" + pattern + ".*" + regexp.QuoteMeta(function+"(")
	}
	return Entry{Kind: kind, Match: pattern}
}

func patternOf(line string) string {
	line = timePrefix.ReplaceAllString(strings.TrimSpace(line), "")
	line = slices.MaxFunc(hidden.Split(line, -1), func(a, b string) int { return len(a) - len(b) })
	line = strings.TrimSpace(strings.TrimSuffix(line, "…"))
	var pattern strings.Builder
	written, runes := 0, 0
	literal := func(text string) {
		for _, r := range text {
			runes++
			switch {
			case runes > maxPatternRunes:
			case unicode.IsPrint(r):
				pattern.WriteString(regexp.QuoteMeta(string(r)))
			default:
				pattern.WriteString(".")
			}
		}
	}
	for _, at := range varying.FindAllStringSubmatchIndex(line, -1) {
		isPath, isTime, isNumber := at[2] >= 0, at[4] >= 0, at[8] >= 0
		end := at[0]
		if isPath {
			end++
		}
		literal(line[written:end])
		written = at[1]
		switch {
		case runes >= maxPatternRunes:
		case isTime && at[0] == 0:
			// A leading timestamp is dropped, because a pattern with nothing else would match every line.
		case isTime:
			pattern.WriteString(`.+`)
		case isNumber && sourceFile.MatchString(line[:at[0]]):
			literal(line[at[0]:at[1]])
		case isNumber && strings.Trim(line[at[0]:at[1]], "0123456789") == "":
			pattern.WriteString(`\d+`)
		default:
			pattern.WriteString(`\S+`)
		}
	}
	literal(line[written:])
	return strings.TrimSpace(pattern.String())
}

// failedFunction returns the first function in a Go stack trace that does not belong to the runtime, without the
// directory of its package. It returns "" if there is none.
func failedFunction(lines []string) string {
	for _, line := range lines {
		frame := goFrame.FindStringSubmatch(line)
		if frame != nil && !strings.HasPrefix(frame[1], "runtime.") && !strings.HasPrefix(frame[1], "internal/") {
			return path.Base(frame[1])
		}
	}
	return ""
}

// outageKinds are the kinds that a stuck cluster can get, depending on when it got stuck.
var outageKinds = []string{"no-recovery", "no-service", "writes-after-healing", "progress"}

// WithOtherForms returns the entries that accept a finding with a text under each kind that it can get in another test.
// A lost write is a stale read until later reads prove the loss. An outage is described by the first line of its text,
// because an entry for all its forms would accept every outage.
func (e Entry) WithOtherForms(text string) List {
	switch {
	case e.Match != "":
	case slices.Contains(outageKinds, e.Kind):
		line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
		return List{Suggest(Outage, line, nil)}
	case e.Kind == "lost-write":
		return List{e, {Kind: "stale-read"}, {Kind: "stale-update"}}
	}
	return List{e}
}

// Proposal returns an instruction that is followed by the entries in YAML, or "" if no entry is left. It omits invalid
// entries and listed ones, because a file may not repeat an entry.
func (l List) Proposal(instruction string, listed List) string {
	var caution, items string
	for _, entry := range l {
		isListed := slices.ContainsFunc(listed, func(other Entry) bool { return other.String() == entry.String() })
		if isListed || entry.Validate() != nil {
			continue
		}
		items += "\n  - " + entry.String()
		if entry.Match == "" || entry.Kind == Outage || slices.Contains(outageKinds, entry.Kind) {
			caution = "\n# An entry also hides other bugs of its kind. If this bug logs a line of its own, add log: PATTERN."
		}
	}
	if items == "" {
		return ""
	}
	return instruction + items + caution
}
