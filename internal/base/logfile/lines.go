package logfile

import (
	"fmt"
	"iter"
	"strings"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/internal/base/words"
)

// This file turns the bytes of a log into the text that a person sees. Every pattern is applied to that text, whether
// it is Capsize's or the user's, and whether the log is followed during a run or read afterwards.

// Plain returns a line without its colours, its byte order mark and the carriage returns at its end. A byte that is not
// UTF-8 becomes an escape such as \x80, so that two different digests stay different.
func Plain(line string) string {
	if strings.Contains(line, "\x1b") {
		line = words.Uncoloured(toFirstColumn.Replace(line))
	}
	line = strings.TrimPrefix(strings.TrimRight(line, "\r"), "\uFEFF")
	if utf8.ValidString(line) {
		return line
	}
	var valid strings.Builder
	for line != "" {
		r, size := utf8.DecodeRuneInString(line)
		if r == utf8.RuneError && size == 1 {
			fmt.Fprintf(&valid, `\x%02x`, line[0])
		} else {
			valid.WriteString(line[:size])
		}
		line = line[size:]
	}
	return valid.String()
}

// toFirstColumn turns the escape sequences that act like a carriage return into one.
var toFirstColumn = strings.NewReplacer("\x1b[G", "\r", "\x1b[0G", "\r", "\x1b[1G", "\r")

// Shown returns the plain texts that a terminal shows for a line, one after the other. There are several if the program
// has returned to the beginning of the line, as a progress bar does.
func Shown(line string) iter.Seq[string] { return strings.SplitSeq(Plain(line), "\r") }

// A log has these marks where it lacks lines that a checker may need.
const (
	// matchesCut is a line of a log whose [Cut] has Matches.
	matchesCut = "[capsize cut lines here that a checker or a trigger may look for]"
	// linesLost follows the last byte that the file has taken, so it may end an incomplete line.
	linesLost = "[capsize lost lines here, because the log could not be written]"
)

// Gap returns why a log lacks lines that may show a violation, if a line marks such a gap. Otherwise it returns "". The
// text before the mark may be incomplete.
func Gap(line string) (why string) {
	switch {
	case line == matchesCut:
		return "there were too many; let the node log less"
	case strings.HasSuffix(line, linesLost):
		return "the file could not be written; free some disk space"
	}
	return ""
}
