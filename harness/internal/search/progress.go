package search

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/reports"
)

// progress prints the state of a search: on a terminal in one line that is replaced, elsewhere every few seconds.
type progress struct {
	out      io.Writer
	terminal bool

	mu    sync.Mutex
	shown bool // the terminal has a line to replace
}

// start prints the state until stop is called.
func (p *progress) start(state func() string) (stop func()) {
	interval := 10 * time.Second
	if p.terminal {
		interval = 250 * time.Millisecond
	}
	ctx, cancel := context.WithCancel(context.Background())
	var showing sync.WaitGroup
	showing.Go(func() {
		for wait.Sleep(ctx, interval) {
			if line := state(); p.terminal {
				p.print(fmt.Sprintf("%.79s", line), true)
			} else {
				p.say("%s", line)
			}
		}
		p.print("", false)
	})
	return func() {
		cancel()
		showing.Wait()
	}
}

// say prints a permanent line.
func (p *progress) say(format string, args ...any) {
	p.print(reports.Lines(fmt.Sprintf(format, args...))+"\n", false)
}

// Write prints permanent lines of another package.
func (p *progress) Write(text []byte) (int, error) {
	p.print("  "+string(text), false)
	return len(text), nil
}

func (p *progress) print(text string, replaceable bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.shown {
		text = "\r\x1b[K" + text
	}
	fmt.Fprint(p.out, text)
	p.shown = replaceable
}

// state returns the line of progress.
func (s *search) state() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, c := &s.result, s.coverage
	line := fmt.Sprintf("%s of %s  ", time.Since(s.started).Truncate(time.Second), s.limit())
	if s.left() < 0 {
		return line + "waiting for the last tests"
	}
	if r.Calibration == nil {
		return line + "calibrating"
	}
	return line + fmt.Sprintf("%s, %s, %s, %s, %s", reports.Plural(s.tally.Tests(), "test"),
		reports.Plural(c.Landed(), "fault"), reports.Plural(c.Elections, "election"), reports.Plural(c.States, "state"),
		reports.Plural(len(r.Failures), "failure"))
}
