package harness

import (
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/progress"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/reports"
)

// runProgress prints the state of a run: on a terminal one line that is replaced several times a second, elsewhere a
// line every few seconds. It implements [deploy.Progress].
type runProgress struct {
	line progress.Line
}

// logInterval is the time between two states in a log.
const logInterval = 5 * time.Second

func (p *runProgress) Interval() time.Duration { return p.line.Interval(logInterval) }

// Say prints a permanent line. It may quote the system, so it loses its secrets and its control characters.
func (p *runProgress) Say(format string, args ...any) {
	p.line.Say(reports.Wrap(mask.Lines(fmt.Sprintf(format, args...)), p.line.Width()))
}

// Show prints the current state.
func (p *runProgress) Show(s deploy.Snapshot) {
	p.line.Show(s.Fit(p.line.Width() - 1)) // some terminals scroll when the last column is full
}
