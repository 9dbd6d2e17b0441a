package search

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/progress"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/reports"
)

// When the output is a log, the interval between two lines of progress grows, so that they do not push the result off
// the screen. The lines never stop, because some CI systems end a job that is silent for ten minutes.
const (
	// minLogInterval is the time before the first line.
	minLogInterval = 10 * time.Second
	// maxLogInterval must stay below those ten minutes.
	maxLogInterval = 9 * time.Minute
	// logIntervalGrowth is the factor from one interval to the next.
	logIntervalGrowth = 3
)

// showProgress starts a goroutine that prints the progress line from time to time. stop ends the goroutine, and returns
// after it has erased the line.
func (l *ledger) showProgress() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var showing sync.WaitGroup
	showing.Go(func() {
		pause := minLogInterval
		for wait.Sleep(ctx, l.line.Interval(pause)) {
			l.line.Show(l.progressLine())
			pause = min(logIntervalGrowth*pause, maxLogInterval)
		}
		l.line.Erase()
	})
	return func() {
		cancel()
		showing.Wait()
	}
}

// progressLine returns the elapsed time and what the search has done so far. It takes the lock of the ledger.
func (l *ledger) progressLine() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	elapsed := inSeconds(time.Since(l.subject.Started))
	line := elapsed + l.ofLimit() + "  "
	if l.subject.Left() < 0 {
		return line + "waiting for the last tests"
	}
	if l.result.Calibration == nil && l.hasCalibration && !l.subject.HasStatedTimes() {
		return line + "calibrating"
	}
	counts := []string{words.Plural(l.tally.Tests(), "test"), words.Plural(l.coverage.FaultCount(), "fault")}
	if l.coverage.Elections > 0 { // Otherwise the system may just not report its leaders.
		counts = append(counts, words.Plural(l.coverage.Elections, "election"))
	}
	counts = append(counts, words.Plural(l.coverage.States, "state"), words.Plural(len(l.result.Failures), "failure"))
	return line + strings.Join(counts, ", ")
}

// ofLimit returns a phrase such as " of 60 s" that follows the elapsed time. It is empty while the search must complete
// its rules or a number of tests, because the budget then means nothing.
func (l *ledger) ofLimit() string {
	awaitsRules := l.subject.OnlyRules != nil || l.subject.TriesAllRules && l.subject.Limit() == noBudget
	if awaitsRules || l.subject.Tests > 0 {
		return ""
	}
	return " of " + inSeconds(l.subject.Limit())
}

// inSeconds formats a duration for a message. Below two minutes it gives whole seconds, and from there on it is like
// [reports.Duration].
func inSeconds(d time.Duration) string {
	if d < 2*time.Minute {
		return fmt.Sprintf("%d s", d/time.Second)
	}
	return strings.TrimSuffix(words.Duration(d), " 0 s")
}

// say prints a message that stays on the screen, unlike the progress line. It does not take the lock of the ledger.
func (l *ledger) say(format string, args ...any) {
	l.line.Say(reports.Wrap(mask.Lines(fmt.Sprintf(format, args...)), l.line.Width()))
}

// indented is an [io.Writer] that prints each write as an indented message, without disturbing the progress line.
type indented struct{ line *progress.Line }

// Write implements [io.Writer]. It never fails.
func (i indented) Write(text []byte) (int, error) {
	i.line.Say("  " + strings.TrimSuffix(string(text), "\n"))
	return len(text), nil
}
