package reports

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// figure is a number that is measured for each system of a comparison.
type figure struct {
	name, meaning string
	// of returns the number, and reports whether it was measured.
	of     func(Measures) (float64, bool)
	format func(float64) string
	// whyMissing is the reason for a system that has had a run, but has no number.
	whyMissing string
}

func formatShare(share float64) string { return fmt.Sprintf("%.1f %%", 100*share) }

func formatRate(perSec float64) string { return grouped(int(math.Round(perSec))) + "/s" }

func formatNanoseconds(n float64) string { return duration(time.Duration(n)) }

// measuredTime returns a time as a number. No real time is 0, so that stands for one that was not measured.
func measuredTime(d time.Duration) (float64, bool) { return float64(d), d > 0 }

// figuresWithoutFault are the figures that do not belong to one kind of fault.
var figuresWithoutFault = []figure{
	{
		name: "availability", meaning: "The share of the time without an outage of more than 500 ms",
		of:     func(m Measures) (float64, bool) { return m.Served, m.Served > 0 },
		format: formatShare, whyMissing: "too few operations succeeded",
	},
	{
		name: "throughput without faults", meaning: "Successful operations per second, up to --rate",
		of:     func(m Measures) (float64, bool) { return m.PerSec, m.PerSec > 0 },
		format: formatRate, whyMissing: "no operation succeeded while no fault was active",
	},
	{
		name: "latency without faults", meaning: "The p99 of the successful operations that no fault overlapped",
		of:     func(m Measures) (float64, bool) { return measuredTime(m.CalmP99) },
		format: formatNanoseconds, whyMissing: "no operation succeeded while no fault was active",
	},
}

// figuresUnder returns the figures for the time in which a kind of fault was active.
func figuresUnder(fault string) []figure {
	title := histories.FaultTitle(fault)
	return []figure{
		{
			name: "throughput under " + title, meaning: "Successful operations per second",
			of: func(m Measures) (float64, bool) {
				rate := m.UnderFault(fault)
				return rate.PerSec, rate.For > 0
			},
			format: formatRate, whyMissing: "the fault did not take effect",
		},
		{
			name: "latency under " + title, meaning: "The p99 of the successful operations",
			of:     func(m Measures) (float64, bool) { return measuredTime(m.UnderFault(fault).P99) },
			format: formatNanoseconds, whyMissing: "no operation succeeded during such a fault",
		},
	}
}

func (c *Comparison) measureRows() []ComparisonRow {
	section := sectionOfMeasures
	if len(c.Workloads) > 1 {
		section += " of the workload " + c.Workloads[0]
	}
	rowOf := func(f figure) ComparisonRow { return c.row(section, f.name, f.meaning, f.cell) }
	rows := lists.Map(figuresWithoutFault, rowOf)

	const recoveryMeaning = "The median time from the fault until an operation succeeded that was sent after it"
	afterLeaderLoss := func(s Compared) ComparisonCell { return s.recoveryCell(s.LeaderLoss, "no fault hit the leader") }
	afterPartition := func(s Compared) ComparisonCell { return s.recoveryCell(s.Partition, "no partition took effect") }
	rows = append(rows,
		c.row(section, "recovery after leader loss", recoveryMeaning, afterLeaderLoss),
		c.row(section, "recovery after a partition", recoveryMeaning, afterPartition))

	for _, fault := range c.Faults() {
		rows = append(rows, lists.Map(figuresUnder(fault), rowOf)...)
	}
	return rows
}

// cell shows the figure of all runs together, and the lowest and the highest figure of a single run.
func (f figure) cell(s Compared) ComparisonCell {
	together, isMeasured := f.of(s.Measures)
	if !isMeasured {
		return s.unmeasuredCell(f.whyMissing)
	}
	var single []float64
	for _, run := range s.measuredRuns() {
		if value, isMeasured := f.of(*run.Measures); isMeasured {
			single = append(single, value)
		}
	}
	cell := ComparisonCell{Text: f.format(together), Report: s.reportOfMeasures()}
	if len(single) > 1 {
		cell.Text += fmt.Sprintf(" (%s to %s)", f.format(slices.Min(single)), f.format(slices.Max(single)))
	}
	return cell
}

// recoveryCell shows the median of some recoveries, and the shortest and the longest one.
func (c Compared) recoveryCell(r Recoveries, whyMissing string) ComparisonCell {
	if len(r.Times) == 0 && r.Never == 0 {
		return c.unmeasuredCell(whyMissing)
	}
	cell := ComparisonCell{Text: "never", Report: c.reportOfMeasures()}
	if len(r.Times) > 0 {
		cell.Text = duration(r.Median)
	}
	if len(r.Times) > 1 {
		cell.Text += fmt.Sprintf(" (%s to %s)", duration(r.Times[0]), duration(r.Most))
	}
	if r.Never > 0 {
		cell.Reason = fmt.Sprintf("after %s no operation succeeded before the run ended", plural(r.Never, "fault"))
	}
	return cell
}

func (c Compared) unmeasuredCell(reason string) ComparisonCell {
	if len(c.measuredRuns()) == 0 {
		reason = "the system has not completed a run of this workload"
	}
	return ComparisonCell{Text: textNotMeasured, Reason: reason, Report: c.reportOfMeasures()}
}

func (c Compared) measuredRuns() []ComparedRun {
	return lists.Filter(c.Runs, func(run ComparedRun) bool { return run.Measures != nil })
}

// reportOfMeasures returns the report of the first run that was measured, or "" if there is none.
func (c Compared) reportOfMeasures() string {
	if runs := c.measuredRuns(); len(runs) > 0 {
		return runs[0].report()
	}
	return ""
}
