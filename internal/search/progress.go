package search

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/progress"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/reports"
)

// When the output is a log, the interval between two lines of progress grows, so that they do not push the result off
// the screen. The lines never stop, because some CI systems end a job that is silent for ten minutes.
const minLogInterval, maxLogInterval = 10 * time.Second, 9 * time.Minute

// showProgress prints the state until stop is called.
func (l *ledger) showProgress() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var showing sync.WaitGroup
	showing.Go(func() {
		for pause := minLogInterval; wait.Sleep(ctx, l.line.Interval(pause)); pause = min(3*pause, maxLogInterval) {
			l.line.Show(l.state())
		}
		l.line.Erase()
	})
	return func() {
		cancel()
		showing.Wait()
	}
}

// say prints a permanent line.
func (l *ledger) say(format string, args ...any) {
	l.line.Say(reports.Wrap(reports.Lines(fmt.Sprintf(format, args...)), l.line.Width()))
}

// indented prints the permanent lines of another package.
type indented struct{ line *progress.Line }

func (i indented) Write(text []byte) (int, error) {
	i.line.Say("  " + strings.TrimSuffix(string(text), "\n"))
	return len(text), nil
}

// state returns the line of progress.
func (l *ledger) state() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := &l.result
	c := l.coverage
	elapsed := inSeconds(time.Since(l.subject.Started))
	line := fmt.Sprintf("%s of %s  ", elapsed, inSeconds(l.subject.Budget))
	if l.subject.OnlyRules != nil || l.subject.Tests > 0 {
		// Such a search ends after a number of tests, so its budget means nothing.
		line = fmt.Sprintf("%s  ", elapsed)
	}
	if l.subject.Left() < 0 {
		return line + "waiting for the last tests"
	}
	if r.Calibration == nil && l.hasCalibration {
		return line + "calibrating"
	}
	return line + strings.Join([]string{
		reports.Plural(l.tally.Tests(), "test"),
		reports.Plural(c.FaultCount(), "fault"),
		reports.Plural(c.Elections, "election"),
		reports.Plural(c.States, "state"),
		reports.Plural(len(r.Failures), "failure"),
	}, ", ")
}

// inSeconds is [reports.Duration] without the parts of a second.
func inSeconds(d time.Duration) string {
	if d < 2*time.Minute {
		return fmt.Sprintf("%d s", d/time.Second)
	}
	return strings.TrimSuffix(reports.Duration(d), " 0 s")
}
