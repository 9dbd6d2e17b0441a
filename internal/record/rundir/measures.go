package rundir

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Measures are the performance figures of one run, or of several runs of one system. A run that was stopped at a
// violation counts until then.
type Measures struct {
	Served     float64              `json:"served"`     // availability: share of the clients' time without an outage
	PerSec     float64              `json:"perSec"`     // operations per second without active faults
	P50        time.Duration        `json:"p50"`        // of all operations: median over the runs
	P99        time.Duration        `json:"p99"`        // likewise
	LeaderLoss Recoveries           `json:"leaderLoss"` // after the leader was killed, paused or isolated
	Partition  Recoveries           `json:"partition"`  // after any partition
	Under      []checkers.FaultRate `json:"under,omitempty"`
	// CalmP99 is like P99, but counts only the operations before and between the faults. Like the percentiles in Under,
	// it omits the runs with too few operations, and is 0 if no run has enough.
	CalmP99 time.Duration `json:"calmP99,omitempty"`
	// Writable is like Served, but counts only writes.
	Writable float64 `json:"writable,omitempty"`
}

// A percentile needs enough operations. The p99 of fewer than 100 is merely the slowest of them.
const (
	MinOperationsForP99 = 100
	minOperationsForP50 = 10
)

// Recoveries are the times from when faults took effect until a write succeeded that was sent after that.
type Recoveries struct {
	Times  []time.Duration `json:"times,omitempty"` // in order
	Never  int             `json:"never,omitempty"` // faults after which no write succeeded
	Median time.Duration   `json:"median,omitempty"`
	Most   time.Duration   `json:"most,omitempty"`
	// AfterHealing counts the times that ended only after their fault was healed.
	AfterHealing int `json:"afterHealing,omitempty"`
}

// Measure combines the results of runs.
func Measure(results ...[]checkers.Result) Measures {
	var m Measures
	var p50, p99, calmP99 []time.Duration
	var available []*checkers.AvailabilityEvidence
	calm, calmFor := 0, time.Duration(0)
	under := make(map[string][]checkers.FaultRate)
	for _, r := range slices.Concat(results...) {
		measured := checkers.MeasurementsOf(r)
		if a := measured.Availability; a != nil {
			available = append(available, a)
			m.recovered(a.Recoveries)
		}
		if measured.Operations != nil {
			p50 = append(p50, measured.Operations[""].P50)
			p99 = append(p99, measured.Operations[""].P99)
		}
		if measured.CalmOK >= MinOperationsForP99 {
			calmP99 = append(calmP99, measured.CalmP99)
		}
		for _, phase := range measured.Phases {
			isCalm := phase.Name == "before faults" || phase.Name == "without faults" || phase.Name == "between faults"
			if isCalm && phase.PerSec > 0 {
				calm += phase.OK
				calmFor += time.Duration(float64(phase.OK) / phase.PerSec * float64(time.Second))
			}
		}
		for _, rate := range measured.Under {
			under[rate.Fault] = append(under[rate.Fault], rate)
		}
	}
	for _, a := range available {
		m.Served += a.Share / float64(len(available))
		m.Writable += a.WriteShare / float64(len(available))
	}
	if calmFor > 0 {
		m.PerSec = float64(calm) / calmFor.Seconds()
	}
	m.P50, m.P99 = median(p50), median(p99)
	m.CalmP99 = median(calmP99)
	for _, fault := range slices.Sorted(maps.Keys(under)) {
		m.Under = append(m.Under, together(fault, under[fault]))
	}
	m.LeaderLoss.finish()
	m.Partition.finish()
	return m
}

func (m *Measures) recovered(all []checkers.Recovery) {
	for _, r := range all {
		if r.Leader {
			m.LeaderLoss.add(r)
		}
		if (schedule.Planned{Fault: r.Fault}).About().Effect.CutsLinks {
			m.Partition.add(r)
		}
	}
}

func (r *Recoveries) add(recovery checkers.Recovery) {
	if recovery.AfterHit < 0 {
		r.Never++
		return
	}
	r.Times = append(r.Times, recovery.AfterHit)
	if recovery.Healed > 0 && recovery.Landed+recovery.AfterHit > recovery.Healed {
		r.AfterHealing++
	}
}

func (r *Recoveries) finish() {
	slices.Sort(r.Times)
	if len(r.Times) > 0 {
		r.Median, r.Most = median(r.Times), r.Times[len(r.Times)-1]
	}
}

// String returns the median, the maximum, and the number of faults without recovery.
func (r Recoveries) String() string {
	if len(r.Times)+r.Never == 0 {
		return "–"
	}
	if len(r.Times) == 0 {
		return fmt.Sprintf("never (%d×)", r.Never)
	}
	text := words.Duration(r.Median)
	if r.Most != r.Median {
		text += ", max " + words.Duration(r.Most)
	}
	if r.Never > 0 {
		text += fmt.Sprintf(", never %d×", r.Never)
	}
	return text
}

// median returns the median, the lower of two; 0 for none.
func median(times []time.Duration) time.Duration {
	if len(times) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(times))
	return sorted[(len(sorted)-1)/2]
}

// together combines the rates under one fault in several runs.
func together(fault string, rates []checkers.FaultRate) checkers.FaultRate {
	sum := checkers.FaultRate{Fault: fault}
	var p50, p99 []time.Duration
	for _, r := range rates {
		sum.For += r.For
		sum.OK += r.OK
		sum.Failed += r.Failed
		if r.OK >= minOperationsForP50 {
			p50 = append(p50, r.P50)
		}
		if r.OK >= MinOperationsForP99 {
			p99 = append(p99, r.P99)
		}
	}
	if sum.For > 0 {
		sum.PerSec = float64(sum.OK) / sum.For.Seconds()
	}
	sum.P50, sum.P99 = median(p50), median(p99)
	return sum
}

// UnderFault returns the rates under a fault; zero where it did not take effect.
func (m Measures) UnderFault(fault string) checkers.FaultRate {
	for _, rate := range m.Under {
		if rate.Fault == fault {
			return rate
		}
	}
	return checkers.FaultRate{}
}
