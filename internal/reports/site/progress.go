package site

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/reports/live"
)

// Progress is the state of a run in progress, or of one that has just ended.
type Progress struct {
	Run     Run
	State   *live.State // nil: nothing is recorded
	Since   time.Duration
	Limit   time.Duration // planned duration of the workload; 0: unknown
	Silent  time.Duration // since the last event
	Behind  int64         // unread bytes of the history
	Judging bool          // the checkers are running
	Trouble string        // why the state is unknown
}

// Write writes the part of the run's page that changes.
func (p *Progress) Write(w io.Writer) error { return write(w, "progress", p) }

// Over reports whether the run has ended.
func (p *Progress) Over() bool { return !p.Run.GoesOn }

// Doing describes the current phase.
func (p *Progress) Doing() string {
	switch {
	case p.Judging:
		return "checkers are running"
	case p.State == nil || p.State.OK+p.State.Fail+p.State.Info == 0:
		return "starting the cluster"
	case p.Behind > 1<<20:
		return fmt.Sprintf("reading the history: %s left", byteCount(p.Behind))
	case p.Silent > 5*time.Second:
		return "no event for " + ago(p.Silent).String()
	default:
		return "workload is running"
	}
}

// Clock returns the time since the start, and the planned duration of the workload.
func (p *Progress) Clock() string {
	text := ago(p.Since).String() + " since the start"
	if p.Limit > 0 {
		text += ", " + p.Limit.String() + " planned"
	}
	return text
}

// Rate returns the ok operations per second over the last five complete seconds.
func (p *Progress) Rate() int {
	const over = 5
	last := p.State.Seconds()
	sum := 0
	for _, second := range last[len(last)-1-over : len(last)-1] {
		sum += second.OK
	}
	return sum / over
}

// Took returns the p99 latency of the same seconds.
func (p *Progress) Took() time.Duration {
	last := p.State.Seconds()
	return live.Quantile(0.99, last[len(last)-6:]...)
}

// InForce returns the active faults.
func (p *Progress) InForce() []live.Fault {
	return slices.DeleteFunc(slices.Clone(p.State.Faults), func(f live.Fault) bool { return f.To > 0 })
}

// Leader returns the leader and its term. Two leaders of one term are a violation.
func (p *Progress) Leader() string {
	leaders, term := p.State.Leaders()
	switch all, led := p.State.Groups(); {
	case len(p.State.Nodes) == 0:
		return "not reported"
	case all > 0:
		return fmt.Sprintf("in %d of %d groups", led, all)
	case term == 0: // some systems report no terms: two leaders are no violation then
		return cmp.Or(strings.Join(leaders, ", "), "none")
	case len(leaders) == 0:
		return fmt.Sprintf("none, term %d", term)
	case len(leaders) == 1:
		return fmt.Sprintf("%s, term %d", leaders[0], term)
	default:
		return fmt.Sprintf("⚠ %d nodes at once, term %d", len(leaders), term)
	}
}

type nodeView struct {
	Name string
	histories.Status
	Led int // of several Raft groups
}

// Nodes returns the last status of each node, by name.
func (p *Progress) Nodes() []nodeView {
	return lists.Map(slices.Sorted(maps.Keys(p.State.Nodes)), func(name string) nodeView {
		return nodeView{name, p.State.Nodes[name], p.State.GroupsLedBy(name)}
	})
}

// shown returns the last seconds since the first completed operation.
func (p *Progress) shown() []live.Second {
	const least = 30
	all := p.State.Seconds()
	first := slices.IndexFunc(all, func(s live.Second) bool { return s.OK+s.Fail+s.Info > 0 })
	if first < 0 {
		first = len(all)
	}
	return all[min(first, len(all)-least):]
}

// Rates draws the operations per second over the last minutes, with the active faults.
func (p *Progress) Rates() *chart {
	seconds := p.shown()
	most := 1
	for _, s := range seconds {
		most = max(most, s.OK+s.Fail+s.Info)
	}
	var ok, fail, info outline
	for i, s := range seconds {
		y := 100.0
		for _, part := range []struct {
			count int
			path  *outline
		}{{s.OK, &ok}, {s.Fail, &fail}, {s.Info, &info}} {
			height := 92 * float64(part.count) / float64(most)
			y -= height
			part.path.box(float64(i), y, 0.9, height)
		}
	}
	c := &chart{
		Width: float64(len(seconds)), Height: 120,
		Alt: fmt.Sprintf("Completed operations per second over the last %d seconds: %d now, at most %d.",
			len(seconds), p.Rate(), most),
	}
	c.Shapes = append(p.bands(len(seconds)), shape{Class: "ok", D: ok.String()}, shape{Class: "fail", D: fail.String()},
		shape{Class: "info", D: info.String()})
	c.Labels = append(timeLabels(len(seconds)), label{
		X: 0, Y: 0, Down: 11, Anchor: "start", Text: fmt.Sprintf("%d/s", most),
	})
	return c
}

// Latencies draws the p50 and p99 latency of each second.
func (p *Progress) Latencies() *chart {
	var half, most outline
	gap := true
	shown := p.shown()
	for i, s := range shown {
		if s.OK == 0 {
			gap = true
			continue
		}
		for share, path := range map[float64]*outline{0.5: &half, 0.99: &most} {
			x, y := float64(i)+0.45, decades(live.Quantile(share, s))
			if gap {
				path.dot(x, y)
			} else {
				path.line(x, y)
			}
		}
		gap = false
	}
	c := &chart{
		Width: float64(len(shown)), Height: 120,
		Alt: fmt.Sprintf("Latency of operations over the last %d seconds: p99 is %s now.", len(shown),
			seconds(p.Took().Seconds())),
	}
	var grid outline
	for _, mark := range []time.Duration{time.Millisecond, 10 * time.Millisecond, 100 * time.Millisecond, time.Second} {
		y := decades(mark)
		fmt.Fprintf(&grid, "M0 %.1fH%d", y, len(shown))
		c.Labels = append(c.Labels, label{X: 0, Y: y, Down: -3, Anchor: "start", Text: seconds(mark.Seconds())})
	}
	c.Labels = append(c.Labels, timeLabels(len(shown))...)
	c.Shapes = append(p.bands(len(shown)), shape{Class: "grid", D: grid.String()}, shape{Class: "most", D: most.String()},
		shape{Class: "half", D: half.String()})
	return c
}

// timeLabels label the time axis of a chart.
func timeLabels(seconds int) []label {
	third := seconds / 3
	at := func(ago int) label {
		return label{
			X: 100 - 100*float64(ago)/float64(seconds), Down: 11, Anchor: "middle", Text: fmt.Sprintf("%d s ago", ago),
		}
	}
	return []label{at(2 * third), at(third), {X: 100, Down: 11, Anchor: "end", Text: "now"}}
}

// bands returns the active faults over the time of a chart.
func (p *Progress) bands(seconds int) []shape {
	span := float64(seconds)
	begin := (p.State.Now.Truncate(time.Second) + time.Second).Seconds() - span
	var list []shape
	for _, f := range p.State.Faults {
		to := f.To.Seconds()
		if f.To == 0 {
			to = begin + span
		}
		var band outline
		if from := max(f.From.Seconds()-begin, 0); to-begin > from {
			band.box(from, 0, to-begin-from, 100)
			list = append(list, shape{Class: "band", D: band.String(), Title: f.Title() + " " + f.Detail})
		}
	}
	return list
}
