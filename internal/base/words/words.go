// Package words prepares untrusted text for people: it shortens it, quotes it, and removes what could control a
// terminal.
package words

import (
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// Duration writes a duration with two or three digits: 12.41 s, 3.2 ms, 312 µs.
func Duration(d time.Duration) string {
	switch {
	case d < 0:
		return "−" + Duration(-d)
	case d >= time.Hour:
		d = d.Round(time.Minute)
		return fmt.Sprintf("%d h %d min", d/time.Hour, d%time.Hour/time.Minute)
	case d >= 2*time.Minute:
		d = d.Round(time.Second)
		return fmt.Sprintf("%d min %d s", d/time.Minute, d%time.Minute/time.Second)
	case d >= 999500*time.Microsecond:
		return fmt.Sprintf("%.2f s", d.Seconds())
	case d >= 99950*time.Microsecond:
		return fmt.Sprintf("%.0f ms", float64(d)/1e6)
	case d >= 999500*time.Nanosecond:
		return fmt.Sprintf("%.1f ms", float64(d)/1e6)
	case d >= time.Microsecond:
		return fmt.Sprintf("%.0f µs", float64(d)/1e3)
	default:
		return fmt.Sprintf("%d ns", d.Nanoseconds())
	}
}

// Short truncates a text to that number of characters.
func Short(s string, most int) string {
	if utf8.RuneCountInString(s) <= most {
		return s
	}
	return string([]rune(s)[:most-1]) + "…"
}

// ShortAtWord is like [Short], but omits the last word whole unless that is more than a quarter of the text.
func ShortAtWord(s string, most int) string {
	short := Short(s, most)
	if end := strings.LastIndexByte(short, ' '); short != s && end >= len(short)*3/4 {
		return short[:end] + " …"
	}
	return short
}

// These are the sequences of ECMA-48 by which programs format their output on a terminal.
const (
	// controlSequence sets a colour, or moves or erases. Under screen and tmux, a shift follows the reset of colours.
	controlSequence = `\[[0-?]*[ -/]*[@-~]\x0f?`
	// systemCommand makes a link of the following text, or sets the title of the window.
	systemCommand = `\][^\a\x1b\n]*(\a|\x1b\\)`
	// shortSequence selects a character set, or saves or restores the cursor.
	shortSequence = `[()][0-9A-Z]|[78]`
)

var escapes = lazy.Compile(`\x1b(` + controlSequence + `|` + systemCommand + `|` + shortSequence + `)`)

// Uncoloured removes the colour codes from the output of a program.
func Uncoloured(text string) string {
	if !strings.Contains(text, "\x1b") {
		return text
	}
	return escapes.ReplaceAllString(text, "")
}

// OneLine joins the lines of a text.
func OneLine(s string) string { return strings.Join(strings.Fields(s), " ") }

// Printable replaces control characters, and those that turn the direction of writing, by question marks. It keeps line
// ends.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r == '\n' || !unicode.IsControl(r) && !unicode.Is(unicode.Bidi_Control, r) && r != utf8.RuneError {
			return r
		}
		if r == '\t' {
			return ' '
		}
		return '?'
	}, s)
}

// SafeLine makes text of a run safe to show as text, in a picture or on a terminal: on one line, of at most that number
// of characters, without control characters and without those that turn the direction of writing.
func SafeLine(s string, most int) string { return Short(XML(Printable(OneLine(s))), most) }

// XML removes the characters that XML 1.0 forbids, escaped or not (§2.2, Char).
func XML(s string) string {
	return strings.Map(func(r rune) rune {
		if r == '\t' || r == '\n' || r >= ' ' && r <= 0xd7ff || r >= 0xe000 && r <= 0xfffd || r >= 0x10000 {
			return r
		}
		return -1
	}, s)
}

// Capitalized makes the first letter a capital.
func Capitalized(s string) string {
	_, size := utf8.DecodeRuneInString(s)
	return strings.ToUpper(s[:size]) + s[size:]
}

// Shell quotes a text for a shell where necessary.
func Shell(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	if runtime.GOOS == "windows" { // its shells have no use for backslashes, and cmd.exe none for single quotes
		if plainWord.MatchString(strings.ReplaceAll(text, `\`, "/")) {
			return text
		}
		return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
	}
	return SingleQuoted(text)
}

// SingleQuoted returns a text as one word of a POSIX shell, on whichever system this program runs.
func SingleQuoted(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// IsPlain reports whether a text is one word that needs no quotes.
func IsPlain(text string) bool { return plainWord.MatchString(text) }

var plainWord = lazy.Compile(`^[A-Za-z0-9_./:@%+,=-]+$`)

// IsPlainLink reports whether a text is a web address without markup.
func IsPlainLink(text string) bool { return plainLink.MatchString(text) }

var plainLink = lazy.Compile(`^https?://[A-Za-z0-9./#?=&%~_:+,@()\[\]-]+$`)

// Grouped writes a count with separators, as in 1,204,331. It does not use package message of golang.org/x/text, whose
// tables of all languages would be linked into the agent and into every test that imports package simulation.
func Grouped(n int) string {
	digits := strconv.Itoa(n)
	start := 0
	if n < 0 {
		start = 1
	}
	for i := len(digits) - 3; i > start; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// Plural returns a number with a regular noun, as in "1 rule" and "2000 rules". It writes plain digits, because
// programs read the summaries of checkers too.
func Plural(n int, noun string) string { return strconv.Itoa(n) + " " + nounFor(n, noun) }

// GroupedPlural is like [Plural], but groups the digits, as in "2,000 rules".
func GroupedPlural(n int, noun string) string { return Grouped(n) + " " + nounFor(n, noun) }

func nounFor(n int, noun string) string {
	if n == 1 {
		return noun
	}
	return noun + "s"
}

// MaxTitle is the number of characters in the longest title of a failure.
const MaxTitle = 80

// Slug returns the words of a text in lower case, joined by hyphens.
func Slug(text string) string { return strings.ToLower(strings.Join(strings.Fields(text), "-")) }

// Seconds formats a duration for a line of progress. Below two minutes it gives whole seconds, and from there on it is
// like [Duration].
func Seconds(d time.Duration) string {
	if d < 2*time.Minute {
		return fmt.Sprintf("%d s", d/time.Second)
	}
	return strings.TrimSuffix(Duration(d), " 0 s")
}
