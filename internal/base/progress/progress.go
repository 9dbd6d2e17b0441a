// Package progress shows a person what a command is doing. Its state is in one line, which a terminal replaces, and
// permanent lines appear above that. The caller removes control characters from text of the system under test.
package progress

import (
	"fmt"
	"io"
	"math"
	"os"
	"sync"
	"time"

	"golang.org/x/term"
)

// Line is the line with the state of a command. It is safe for concurrent use.
type Line struct {
	Out      io.Writer
	Terminal bool // Out can replace a line

	mu    sync.Mutex
	shown bool // the terminal has a line to replace
}

const (
	terminalInterval = 250 * time.Millisecond
	usualWidth       = 80 // of a terminal that does not report its width
)

// Interval returns how often the state is worth showing: several times a second on a terminal, and elsewhere, where
// each state remains as a line of a log, with the given interval.
func (l *Line) Interval(inLog time.Duration) time.Duration {
	if l.Terminal {
		return terminalInterval
	}
	return inLog
}

// Width returns the number of columns of the terminal, or [math.MaxInt] for a log.
func (l *Line) Width() int {
	if !l.Terminal {
		return math.MaxInt
	}
	if file, ok := l.Out.(*os.File); ok {
		if width, _, err := term.GetSize(int(file.Fd())); err == nil && width > 0 {
			return width
		}
	}
	return usualWidth
}

// Show prints the state, which has no line break. On a terminal it replaces the last one, and is cut before the last
// column, because a line that wraps cannot be replaced.
func (l *Line) Show(state string) {
	if !l.Terminal {
		l.Say(state)
		return
	}
	l.print(fmt.Sprintf("%.*s", l.Width()-1, state), true)
}

// Say prints a permanent line.
func (l *Line) Say(text string) { l.print(text+"\n", false) }

// Erase removes the state from a terminal.
func (l *Line) Erase() { l.print("", false) }

func (l *Line) print(text string, replaceable bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.shown {
		text = "\r\x1b[K" + text
	}
	l.shown = replaceable
	if text != "" {
		_, _ = io.WriteString(l.Out, text) // progress is for people alone
	}
}
