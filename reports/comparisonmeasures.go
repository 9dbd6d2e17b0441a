package reports

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// figure is a number that is measured for each system of a comparison.
type figure struct {
	name, meaning string
	// of returns the number, and reports whether it was measured.
	of     func(rundir.Measures) (float64, bool)
	format func(float64) string
	// whyMissing is the reason for a system that has had a run, but has no number.
	whyMissing func(rundir.Measures) string
	// caveat returns what a reader must know about the number, or "". It may be nil.
	caveat func(rundir.Measures) string
}

func because(reason string) func(rundir.Measures) string {
	return func(rundir.Measures) string { return reason }
}

func formatShare(share float64) string { return fmt.Sprintf("%.1f %%", 100*share) }

// formatRate keeps two digits of a low rate, so that a few successes do not read as none.
func formatRate(perSec float64) string {
	if perSec < 10 {
		return fmt.Sprintf("%.2g/s", perSec)
	}
	return grouped(int(math.Round(perSec))) + "/s"
}

func formatNanoseconds(n float64) string { return duration(time.Duration(n)) }

// measuredTime returns a time as a number. No real time is 0, so that stands for one that was not measured.
func measuredTime(d time.Duration) (float64, bool) { return float64(d), d > 0 }

const (
	noSuccess     = "no operation succeeded"
	noCalmSuccess = noSuccess + " before or between the faults"
	noEffect      = "the fault did not take effect"
)

var tooFewForP99 = fmt.Sprintf("a p99 needs %d successful operations in one run", rundir.MinOperationsForP99)

// figuresWithoutFault are the figures that do not belong to one kind of fault.
var figuresWithoutFault = []figure{
	{
		name: "availability for writes", meaning: "The share of the time without an outage of more than 500 ms",
		of:     func(m rundir.Measures) (float64, bool) { return m.Writable, m.Served > 0 },
		format: formatShare, whyMissing: because("too few operations succeeded"),
	},
	{
		name:    "throughput without faults",
		meaning: "Successful operations per second before and between the faults, up to --rate",
		of:      func(m rundir.Measures) (float64, bool) { return m.PerSec, m.PerSec > 0 },
		format:  formatRate, whyMissing: because(noCalmSuccess),
	},
	{
		name: "p99 latency without faults", meaning: "Of the successful operations before and between the faults",
		of:     func(m rundir.Measures) (float64, bool) { return measuredTime(m.CalmP99) },
		format: formatNanoseconds,
		whyMissing: func(m rundir.Measures) string {
			if m.PerSec == 0 {
				return noCalmSuccess
			}
			return tooFewForP99
		},
	},
}

// figuresUnder returns the figures for the time in which a kind of fault was active.
func figuresUnder(fault string) []figure {
	title := histories.FaultTitle(fault)
	return []figure{
		{
			name: "throughput under " + title, meaning: "Successful operations per second; other faults may overlap",
			of: func(m rundir.Measures) (float64, bool) {
				rate := m.UnderFault(fault)
				return rate.PerSec, rate.For > 0
			},
			format: formatRate, whyMissing: because(noEffect),
		},
		{
			name: "p99 latency under " + title, meaning: "Of the successful operations",
			of:     func(m rundir.Measures) (float64, bool) { return measuredTime(m.UnderFault(fault).P99) },
			format: formatNanoseconds,
			whyMissing: func(m rundir.Measures) string {
				if m.UnderFault(fault).For == 0 {
					return noEffect
				}
				return tooFewForP99
			},
			caveat: func(m rundir.Measures) string { return omittedFailures(m.UnderFault(fault)) },
		},
	}
}

// omittedFailures says how many operations a p99 lacks, if they are enough to change it. Otherwise a system whose slow
// operations fail would look faster than one in which they succeed.
func omittedFailures(rate checkers.FaultRate) string {
	percent := 100 * rate.Failed / max(1, rate.OK+rate.Failed)
	if percent == 0 {
		return ""
	}
	return fmt.Sprintf("without the %d %% of the operations that failed or timed out", percent)
}

func (c comparisonView) measureRows() []results.ComparisonRow {
	section := sectionOfMeasures
	if len(c.Workloads) > 1 {
		section += " of the workload " + c.Workloads[0]
	}
	rowOf := func(f figure) results.ComparisonRow { return c.row(section, f.name, f.meaning, f.cell) }
	rows := lists.Map(figuresWithoutFault, rowOf)

	const recoveryMeaning = "The median time from the fault until a write succeeded that was sent after it"
	afterPartition := func(s column) results.ComparisonCell {
		return s.recoveryCell(s.Partition, "no partition took effect")
	}
	rows = append(rows,
		c.row(section, "recovery after leader loss", recoveryMeaning, column.leaderLossCell),
		c.row(section, "recovery after a partition", recoveryMeaning, afterPartition))

	for _, fault := range c.Faults() {
		rows = append(rows, lists.Map(figuresUnder(fault), rowOf)...)
	}
	return rows
}

// cell shows the figure of all runs together, and the lowest and the highest figure of a single run.
func (f figure) cell(s column) results.ComparisonCell {
	together, isMeasured := f.of(s.Measures)
	if !isMeasured {
		return s.unmeasuredCell(f.whyMissing(s.Measures))
	}
	var single []float64
	for _, run := range s.measuredRuns() {
		if value, isMeasured := f.of(*run.Measures); isMeasured {
			single = append(single, value)
		}
	}
	cell := results.ComparisonCell{Text: f.format(together), Report: s.reportOfMeasures()}
	if f.caveat != nil {
		cell.Reason = f.caveat(s.Measures)
	}
	if len(single) > 1 {
		cell.Text += fmt.Sprintf(" (%s to %s)", f.format(slices.Min(single)), f.format(slices.Max(single)))
	}
	return cell
}

// leaderLossCell is a [column.recoveryCell] that explains why a recovery can be faster than an election.
func (c column) leaderLossCell() results.ComparisonCell {
	r := c.LeaderLoss
	cell := c.recoveryCell(r, "no fault is known to have hit the leader")
	if r.AfterHealing > 0 && r.Median < c.Election && cell.Reason == "" {
		cell.Reason = fmt.Sprintf("%d of %s ended before a write succeeded, so the old leader may have returned without "+
			"an election", r.AfterHealing, plural(len(r.Times), "fault"))
	}
	return cell
}

// recoveryCell shows the median of some recoveries, and the shortest and the longest one.
func (c column) recoveryCell(r rundir.Recoveries, whyMissing string) results.ComparisonCell {
	if c.Served == 0 {
		return c.unmeasuredCell(noSuccess)
	}
	if len(r.Times) == 0 && r.Never == 0 {
		return c.unmeasuredCell(whyMissing)
	}
	cell := results.ComparisonCell{Text: "never", Report: c.reportOfMeasures()}
	if len(r.Times) > 0 {
		cell.Text = duration(r.Median)
	}
	if len(r.Times) > 1 {
		cell.Text += fmt.Sprintf(" (%s to %s)", duration(r.Times[0]), duration(r.Most))
	}
	if r.Never > 0 {
		cell.Reason = fmt.Sprintf("after %s no write succeeded before the run ended", plural(r.Never, "fault"))
	}
	return cell
}

func (c column) unmeasuredCell(reason string) results.ComparisonCell {
	if len(c.measuredRuns()) == 0 {
		reason = "the system has not completed a run of this workload"
	}
	return results.ComparisonCell{Text: textNotMeasured, Reason: reason, Report: c.reportOfMeasures()}
}

func (c column) measuredRuns() []results.ComparedRun {
	return lists.Filter(c.Runs, func(run results.ComparedRun) bool { return run.Measures != nil })
}

// reportOfMeasures returns the report of the first run that was measured, or "" if there is none.
func (c column) reportOfMeasures() string {
	if runs := c.measuredRuns(); len(runs) > 0 {
		return reportOfRun(runs[0])
	}
	return ""
}
