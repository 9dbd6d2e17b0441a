package deploy

import (
	"context"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/wait"
)

// Progress shows a person what a run does.
type Progress interface {
	// Say prints a permanent line.
	Say(format string, args ...any)
	// Show prints the state of the run, and Interval returns how often that should happen.
	Show(Snapshot)
	Interval() time.Duration
}

// Snapshot is the state of a run at one time.
type Snapshot struct {
	elapsed, limit   time.Duration
	perSecond        float64
	leaderUnreported bool   // the system has no status
	leader           string // empty: no node reports that it leads
	term             uint64
	group            string   // of the leader, if there are several
	faults           []string // active
}

func (s Snapshot) String() string { return s.line(histories.InTerm(", term %d", s.term)) }

// Fit returns the state in at most width characters: a longer line would wrap, and could not be replaced. The term goes
// first, and then the end of the list of faults.
func (s Snapshot) Fit(width int) string {
	line := printable(s.String())
	if utf8.RuneCountInString(line) > width {
		line = printable(s.line(""))
	}
	if characters := []rune(line); len(characters) > width {
		line = string(characters[:max(0, width-1)]) + "…"
	}
	return line
}

func (s Snapshot) line(term string) string {
	leader := "no leader"
	switch {
	case s.leaderUnreported:
		leader = "leader unknown"
	case s.leader != "":
		leader = "leader " + s.leader + term
	}
	if s.group != "" {
		leader = "group " + s.group + ": " + leader
	}
	faults := "no faults"
	if len(s.faults) > 0 {
		faults = strings.Join(s.faults, ", ")
	}
	return fmt.Sprintf("%2.0f/%.0fs  %4.0f ops/s  %s  %s", s.elapsed.Seconds(), s.limit.Seconds(), s.perSecond, leader,
		faults)
}

func printable(line string) string { return mask.Lines(strings.ReplaceAll(line, "\n", " ")) }

// showProgress prints the state of the run until ctx ends.
func (d *Deployment) showProgress(ctx context.Context) {
	started := time.Now()
	var before int64
	beforeAt := started
	for wait.Sleep(ctx, d.progress.Interval()) {
		succeeded := d.Phases.Env.Outcomes.OK.Load()
		observer := d.Phases.Env.Observer
		now := Snapshot{
			elapsed: time.Since(started), limit: d.plan.TimeLimit,
			faults: d.injector.Active(), leaderUnreported: observer.IsBlind(),
		}
		now.leader, now.term = observer.Leader()
		if groups := d.plan.System.Groups; groups.Count > 1 {
			now.group = groups.Main
		}
		now.perSecond = float64(succeeded-before) / time.Since(beforeAt).Seconds()
		before = succeeded
		beforeAt = time.Now()
		d.progress.Show(now)
	}
}
