package reports

import (
	"strings"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// This file finds the commands and the YAML within a sentence. A reader may copy them, so no line break and no ellipsis
// may fall inside them. An address needs no pattern, because a word is never broken.

const (
	singleQuoted = `'[^'\n]*'`
	// shellWord may consist of several quoted parts, as the result of [ShellWord] does.
	shellWord = `(?:` + singleQuoted + `|\S)+`
	// flagWithValue takes the next word for the value. After a flag without one, that only moves a line break.
	flagWithValue = `--?[a-z][\w-]*(?:=` + shellWord + `| (?:` + singleQuoted + `|[^\s-])(?:` + shellWord + `)?)?`
	// operand is a path, an address, an assignment or a placeholder, unlike the words with which the sentence goes on.
	operand = `(?:` + singleQuoted + `|[A-Z]{3}|[^\s/.=@]*[/.=@]\S)(?:` + shellWord + `)?`
	program = `'[^'\n]*/checker'|(?:(?:go run )?\S*/)?checker|git|go|docker|kubectl|sudo|sysctl|chmod`
	command = `(?:apt-get install(?: [a-z][\w.+-]*)+|(?:` + program + `) (?:` + flagWithValue + `|[a-z+]\S*))` +
		`(?: (?:` + flagWithValue + `|` + operand + `|--))*`

	// The patterns of YAML in flow style allow three levels of brackets.
	flowText   = singleQuoted + `|[^\[\]{}\n]`
	flowInner  = `[\[{](?:` + flowText + `)*[\]}]`
	flowMiddle = `[\[{](?:` + flowText + `|` + flowInner + `)*[\]}]`
	flowRest   = `(?:` + flowText + `|` + flowMiddle + `)*[\]}]`
	yamlKey    = `[a-z][\w.-]*: `
	yamlText   = `\{` + yamlKey + flowRest + `|` + yamlKey + `(?:[\[{]` + flowRest + `|(?:` + singleQuoted + `)+|true|false)`
)

// pasted matches a text for pasting in its first group.
var pasted = lazy.Compile(`(?:^|[\s("])(` + "`[^`\n]+`|" + command + `|-` + flagWithValue + `|` + yamlText + `)`)

// maxPasted bounds the bytes that stay on one line, because the output of a system may look like YAML too.
const maxPasted = 600

// fixedSpace stands for a space at which no line may be broken. No printable text has this character.
const fixedSpace = "\x00"

// pastedSpans returns the byte offsets at which each text for pasting begins and ends.
func pastedSpans(text string) (spans [][2]int) {
	for _, match := range pasted.FindAllStringSubmatchIndex(text, -1) {
		if from, to := match[2], match[3]; to-from <= maxPasted {
			spans = append(spans, [2]int{from, to})
		}
	}
	return spans
}

// fixSpaces makes one word of each text for pasting, and [releaseSpaces] undoes that.
func fixSpaces(text string) string {
	var fixed strings.Builder
	done := 0
	for _, span := range pastedSpans(text) {
		fixed.WriteString(text[done:span[0]])
		fixed.WriteString(strings.ReplaceAll(text[span[0]:span[1]], " ", fixedSpace))
		done = span[1]
	}
	return fixed.String() + text[done:]
}

func releaseSpaces(text string) string { return strings.ReplaceAll(text, fixedSpace, " ") }

// shortOutsidePasted is like [short], but keeps the whole of a text for pasting that the limit would cut.
func shortOutsidePasted(text string, most int) string {
	shortened := short(text, most)
	if shortened == text {
		return text
	}
	cut := len(shortened) - utf8.RuneLen('…')
	for _, span := range pastedSpans(text[:min(len(text), cut+2*maxPasted)]) {
		switch {
		case cut <= span[0] || span[1] < cut:
		case span[1] == len(text):
			return text
		default:
			return text[:span[1]] + " …"
		}
	}
	return shortened
}
