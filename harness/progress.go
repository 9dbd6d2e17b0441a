package harness

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"golang.org/x/term"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/reports"
)

// progress prints the state of a run: on a terminal one line that is replaced several times a second, elsewhere a line
// every few seconds.
type progress struct {
	out      io.Writer
	terminal bool
	mask     *mask.Mask

	mu    sync.Mutex
	shown bool // the terminal has a line to replace
}

const (
	terminalInterval = 250 * time.Millisecond
	plainInterval    = 5 * time.Second
	usualWidth       = 80 // of a terminal that does not report its width
)

func (p *progress) interval() time.Duration {
	if p.terminal {
		return terminalInterval
	}
	return plainInterval
}

// Say prints a permanent line. Control characters are replaced: the line may contain text of the system under test.
func (p *progress) Say(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.erase()
	text := reports.Lines(p.mask.Text(fmt.Sprintf(format, args...)))
	if p.terminal {
		text = reports.Wrap(text, p.width())
	}
	fmt.Fprintln(p.out, text)
}

// Show prints the current state.
func (p *progress) Show(s snapshot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.erase()
	if !p.terminal {
		fmt.Fprintln(p.out, printable(s.String()))
		return
	}
	fmt.Fprint(p.out, s.fit(p.width()-1)) // some terminals scroll when the last column is full
	p.shown = true
}

func (p *progress) erase() {
	if p.shown {
		fmt.Fprint(p.out, "\r\x1b[K")
		p.shown = false
	}
}

func (p *progress) width() int {
	if file, ok := p.out.(*os.File); ok {
		if width, _, err := term.GetSize(int(file.Fd())); err == nil && width > 0 {
			return width
		}
	}
	return usualWidth
}

// snapshot is the state of a run at one time.
type snapshot struct {
	elapsed, limit   time.Duration
	perSecond        float64
	ok, fail, info   int64
	refused          int64  // among fail: their condition was false
	leaderUnreported bool   // the system has no status
	leader           string // empty: no node reports that it leads
	term             uint64
	faults           []string // active
}

func (s snapshot) String() string { return s.line(histories.InTerm(", term %d", s.term)) }

// fit returns the state in at most width characters: a longer line would wrap, and could not be replaced. The term goes
// first, then the refused operations, then the end of the list of faults.
func (s snapshot) fit(width int) string {
	line := printable(s.String())
	if utf8.RuneCountInString(line) > width {
		line = printable(s.line(""))
	}
	if s.refused = 0; utf8.RuneCountInString(line) > width {
		line = printable(s.line(""))
	}
	if characters := []rune(line); len(characters) > width {
		line = string(characters[:max(0, width-1)]) + "…"
	}
	return line
}

func (s snapshot) line(term string) string {
	leader := "no leader"
	switch {
	case s.leaderUnreported:
		leader = "leader unknown"
	case s.leader != "":
		leader = "leader " + s.leader + term
	}
	faults := "no faults"
	if len(s.faults) > 0 {
		faults = strings.Join(s.faults, ", ")
	}
	fail := fmt.Sprint(s.fail)
	if s.refused > 0 {
		fail += fmt.Sprintf(" (%d refused)", s.refused)
	}
	return fmt.Sprintf("%2.0f/%.0fs  %4.0f ops/s  ok %d  fail %s  info %d  %s  %s",
		s.elapsed.Seconds(), s.limit.Seconds(), s.perSecond, s.ok, fail, s.info, leader, faults)
}

func printable(line string) string { return reports.Lines(strings.ReplaceAll(line, "\n", " ")) }
