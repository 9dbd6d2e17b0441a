package harness

import (
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/progress"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/nemesis"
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

// firstLine says what a run with these faults tests.
func (p *resolvedPlan) firstLine(planned nemesis.Schedule) string {
	system := p.systemName()
	if workcopy.Is(p.SystemVersion) { // The name has a release, but no path.
		system += " " + p.SystemVersion
	}
	length := " for " + p.TimeLimit.String()
	faults := p.DescribeFaults()
	if planned.Script != nil { // It chooses its own faults, and ends when it is done.
		length = ""
		faults = "script " + planned.Script.Rule
	}
	if p.Cluster == plans.Virtual {
		length += " in virtual time"
	}
	return fmt.Sprintf("testing %s on %s%s (workload %s; %s; seed %d)", system, words.Plural(p.Nodes, "node"), length,
		p.Workload, faults, p.Seed)
}
