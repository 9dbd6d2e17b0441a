package reports

import (
	"strings"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// Wrap breaks the lines of [WriteText] at spaces to fit a terminal, and aligns what follows with the last column. It
// keeps a command on one line, so that it can be copied, and the output of a node as it was written.
func Wrap(text string, width int) string {
	var wrapped strings.Builder
	for line := range strings.Lines(text) {
		line, end := strings.CutSuffix(line, "\n")
		wrapped.WriteString(wrapLine(line, width))
		if end {
			wrapped.WriteByte('\n')
		}
	}
	return wrapped.String()
}

var (
	colours = lazy.Compile("\x1b\\[[0-9;]*m")
	lead    = lazy.Compile(`^.{0,44}  `) // all before the last column
)

func wrapLine(line string, width int) string {
	plain := colours.ReplaceAllString(line, "")
	isOutput := strings.HasPrefix(plain, outputMargin) || strings.HasPrefix(plain, frameMargin)
	if utf8.RuneCountInString(plain) <= width || strings.HasPrefix(plain, "  rerun ") || isOutput {
		return line
	}
	indent := utf8.RuneCountInString(lead.FindString(plain))
	if indent > width/2 {
		indent = 0
	}
	var wrapped strings.Builder
	at := 0
	for i, word := range strings.Split(line, " ") {
		long := utf8.RuneCountInString(colours.ReplaceAllString(word, ""))
		switch {
		case i == 0:
		case at+1+long > width && at > indent && long > 0:
			wrapped.WriteString("\n" + strings.Repeat(" ", indent))
			at = indent
		default:
			wrapped.WriteByte(' ')
			at++
		}
		wrapped.WriteString(word)
		at += long
	}
	return wrapped.String()
}
