package site

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/reports"
)

// Pair is two runs side by side.
type Pair struct {
	Page
	Runs  [2]Run
	Plans [2][]reports.Field // empty where a plan cannot be read
	// SameFaults: both have the same schedule. Scheduled: both have one.
	SameFaults, Scheduled bool
}

// difference is a value of two runs.
type difference struct {
	Name  string
	Of    [2]string
	Ratio string
	Far   bool // the difference is likely more than noise
}

// unlike are keys of a plan that do not affect the test.
var unlike = []string{"runs", "name"}

// Differing returns the keys with different values.
func (p *Pair) Differing() (list []difference) {
	return slices.DeleteFunc(p.plan(), func(d difference) bool { return d.Of[0] == d.Of[1] })
}

// Alike returns the keys with equal values.
func (p *Pair) Alike() (list []difference) {
	return slices.DeleteFunc(p.plan(), func(d difference) bool { return d.Of[0] != d.Of[1] })
}

func (p *Pair) plan() (list []difference) {
	for side, plan := range p.Plans {
		for _, field := range plan {
			at := slices.IndexFunc(list, func(d difference) bool { return d.Name == field.Key })
			if at < 0 && !slices.Contains(unlike, field.Key) {
				list = append(list, difference{Name: field.Key})
				at = len(list) - 1
			}
			if at >= 0 {
				list[at].Of[side] = field.Value
			}
		}
	}
	return list
}

// Measured returns the measures of both, with the ratio of the second to the first.
func (p *Pair) Measured() (list []difference) {
	add := func(name string, of func(*Run) float64, format func(float64) string) {
		a, b := of(&p.Runs[0]), of(&p.Runs[1])
		if a <= 0 && b <= 0 {
			return
		}
		d := difference{Name: name, Ratio: ratio(b, a), Far: a > 0 && b > 0 && (b > 1.25*a || a > 1.25*b)}
		for side, value := range []float64{a, b} {
			d.Of[side] = "–"
			if value > 0 {
				d.Of[side] = format(value)
			}
		}
		list = append(list, d)
	}
	rate := func(v float64) string { return fmt.Sprintf("%.0f/s", v) }
	took := func(of func(*Run) time.Duration) func(*Run) float64 {
		return func(r *Run) float64 { return of(r).Seconds() }
	}
	add("ok operations", func(r *Run) float64 {
		return float64(r.OK)
	}, func(v float64) string { return fmt.Sprintf("%.0f", v) })
	add("availability", func(r *Run) float64 {
		return r.Served
	}, func(v float64) string { return fmt.Sprintf("%.1f %%", 100*v) })
	add("operations per second without faults", func(r *Run) float64 { return r.PerSec }, rate)
	add("latency p50", took(func(r *Run) time.Duration { return r.P50 }), seconds)
	add("latency p99", took(func(r *Run) time.Duration { return r.P99 }), seconds)
	add("recovery after leader loss", took(func(r *Run) time.Duration { return r.LeaderLoss.Median }), seconds)
	add("recovery after a partition", took(func(r *Run) time.Duration { return r.Partition.Median }), seconds)
	for _, fault := range p.measuredUnder() {
		under := func(r *Run) checkers.FaultRate { return r.UnderFault(fault) }
		add("operations per second under "+fault, func(r *Run) float64 { return under(r).PerSec }, rate)
		add("latency p99 under "+fault, took(func(r *Run) time.Duration { return under(r).P99 }), seconds)
	}
	return list
}

func (p *Pair) measuredUnder() []string {
	names := make(map[string]bool)
	for _, run := range p.Runs {
		for _, rate := range run.Under {
			names[rate.Fault] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// Faults counts the faults that took effect, by name.
func (p *Pair) Faults() (list []difference) {
	names := maps.Clone(p.Runs[0].Faults)
	if names == nil {
		names = make(map[string]int)
	}
	maps.Copy(names, p.Runs[1].Faults)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		d := difference{Name: name}
		for side, run := range p.Runs {
			d.Of[side] = fmt.Sprint(run.Faults[name])
		}
		list = append(list, d)
	}
	return list
}

// Write writes the page.
func (p *Pair) Write(w io.Writer) error {
	p.Page = Page{Title: "Two runs"}
	return write(w, "pair", p)
}
