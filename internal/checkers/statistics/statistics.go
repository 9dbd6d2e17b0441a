// Package statistics measures a run: its operations, outages, clocks and messages.
//
// Only [Share] is ever invalid. [Stats] and [Availability] are unknown if too few operations have succeeded.
package statistics

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/intkeys"
	"github.com/capsize-raft/capsize/internal/base/memory"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// Stats counts the clients' operations. A run with too few successful ones is unknown. If there is a minimum, so is
// a run in which the system answers only reads, from the start or since the last fault.
type Stats struct {
	// MinimumOK is the number of operations that must succeed.
	MinimumOK int
	// Untimed is true if the times of the history were not measured, so that its operations have no latencies.
	Untimed bool
}

// Name is "statistics".
func (*Stats) Name() string { return "statistics" }

// Check counts outcomes, latencies and rates.
func (s *Stats) Check(_ context.Context, run *checkers.Run) checkers.Result {
	operations := histories.Operations(run.History)
	var t Tally
	for i := range operations {
		t.Add(&operations[i])
	}
	calm := calmLatencies(run.History, operations)
	statistics := &checkers.Statistics{
		Operations: t.counter.counts(), Phases: phases(run.History), Under: underFaults(run.History, operations),
		CalmOK: len(calm), CalmP99: quantile(calm, 0.99),
	}
	return s.result(statistics, cmp.Or(t.updates.noneSucceeded(), readOnly(run.History, operations)))
}

// Tally counts the operations of a history that is not in memory. Its zero value is empty.
type Tally struct {
	counter counter
	updates updateCounts
}

// Add counts an operation.
func (t *Tally) Add(op *histories.Operation) {
	if t.counter == nil {
		t.counter = make(counter)
	}
	t.counter.add(op)
	t.updates.add(op)
}

// CheckTally is like Check, but knows only outcomes and latencies.
func (s *Stats) CheckTally(t *Tally) checkers.Result {
	return s.result(&checkers.Statistics{Operations: t.counter.counts()}, t.updates.noneSucceeded())
}

// result judges the statistics. onlyReads is empty unless the system has answered nothing but reads.
func (s *Stats) result(statistics *checkers.Statistics, onlyReads string) checkers.Result {
	statistics.MinimumOK = s.MinimumOK
	all := statistics.Operations[""]
	result := checkers.Result{Evidence: statistics, Verdict: checkers.Valid}
	result.Summary = fmt.Sprintf("%d operations: %d ok%s, %d fail, %d info",
		all.OK+all.Fail+all.Info, all.OK, countRefused(statistics), all.Fail-all.Refused, all.Info)
	if s.Untimed {
		statistics.Phases, statistics.Under, statistics.CalmP99 = nil, nil, 0
		for f, n := range statistics.Operations {
			statistics.Operations[f] = checkers.Counts{OK: n.OK, Fail: n.Fail, Refused: n.Refused, Info: n.Info}
		}
	} else {
		result.Summary += fmt.Sprintf("; latency p50 %s, p99 %s", words.Duration(all.P50), words.Duration(all.P99))
	}
	if all.OK < s.MinimumOK {
		result.Verdict = checkers.Unknown
		result.Summary = fmt.Sprintf("only %s, the minimum is %d: the run tested too little",
			words.Plural(all.OK, "ok operation"), s.MinimumOK)
	} else if onlyReads != "" && s.MinimumOK > 0 {
		result.Verdict = checkers.Unknown
		result.Summary = onlyReads
	}
	return result
}

// countRefused says how many operations found their condition false, or returns "" if none did. They are counted apart
// from the other failed ones, because they are no errors, and are checked like those that succeed.
func countRefused(s *checkers.Statistics) string {
	switch refused := s.Operations[""].Refused; refused {
	case 0:
		return ""
	case s.Operations["cas"].Refused:
		return fmt.Sprintf(", %d cas that found another value", refused)
	default:
		return fmt.Sprintf(", %d with a false condition", refused)
	}
}

// counter counts operations by name.
type counter map[string]*tally

// tally counts the operations of one name.
type tally struct {
	checkers.Counts
	latencies []time.Duration
}

func (c counter) add(op *histories.Operation) {
	if op.IsInitial() {
		return
	}
	n := c[op.F]
	if n == nil {
		n = new(tally)
		c[op.F] = n
	}
	switch op.Type {
	case histories.OK:
		n.OK++
		n.latencies = append(memory.Grow(n.latencies, 1), op.Return-op.Call)
	case histories.Fail:
		n.Fail++
		if op.Refused {
			n.Refused++
		}
	default:
		n.Info++
	}
}

// counts returns the counts by name, and the total of all operations under the name "".
func (c counter) counts() map[string]checkers.Counts {
	all, byName := new(tally), make(map[string]checkers.Counts)
	for f, n := range c {
		all.OK, all.Fail, all.Info = all.OK+n.OK, all.Fail+n.Fail, all.Info+n.Info
		all.Refused += n.Refused
		byName[f] = n.measured()
		if len(c) == 1 { // The total need not be sorted again.
			byName[""] = byName[f]
			return byName
		}
		all.latencies = append(memory.Grow(all.latencies, len(n.latencies)), n.latencies...)
	}
	byName[""] = all.measured()
	return byName
}

// measured returns the counts with the latencies.
func (n *tally) measured() checkers.Counts {
	new(intkeys.Sorter[time.Duration]).Sort(n.latencies, func(d *time.Duration) int64 { return int64(*d) })
	n.P50, n.P90 = quantile(n.latencies, 0.5), quantile(n.latencies, 0.9)
	n.P99, n.Max = quantile(n.latencies, 0.99), quantile(n.latencies, 1)
	return n.Counts
}

// quantile returns the nearest-rank quantile, or 0 if there are no values.
func quantile(sorted []time.Duration, q float64) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	rank := int(math.Ceil(q * float64(len(sorted))))
	return sorted[min(max(rank, 1), len(sorted))-1]
}

// interval is a half-open interval of time.
type interval struct{ from, to time.Duration }

// phases splits the clients' time at the faults: before the first, during any, between them, and after the last.
func phases(events []histories.Event) []checkers.PhaseRate {
	whole, ok := clientTime(events)
	if !ok {
		return nil
	}
	faults := faultTimes(events, whole.to, "")
	if len(faults) == 0 {
		return []checkers.PhaseRate{rate("without faults", events, whole)}
	}
	first, last := faults[0].from, faults[len(faults)-1].to
	var between []interval
	for i, fault := range faults[1:] {
		between = append(between, interval{faults[i].to, fault.from})
	}
	list := []checkers.PhaseRate{
		rate("before faults", events, interval{min(whole.from, first), first}),
		rate("during faults", events, faults...),
	}
	if len(between) > 0 {
		list = append(list, rate("between faults", events, between...))
	}
	return append(list, rate("after faults", events, interval{last, max(last, whole.to)}))
}

// clientTime returns the time from the first to just after the last event of a client.
func clientTime(events []histories.Event) (whole interval, ok bool) {
	for i := range events {
		if e := &events[i]; e.Process >= 0 {
			if !ok {
				whole.from, ok = e.Time, true
			}
			whole.to = e.Time + 1
		}
	}
	return whole, ok
}

// faultTimes returns the times from the injection of faults until they were healed, as disjoint intervals. If name is
// not empty, only the faults with that name count. A fault that was never healed lasts until the end.
func faultTimes(events []histories.Event, end time.Duration, name string) []interval {
	var times []interval
	for _, fault := range histories.FaultIntervals(events) {
		began := fault.First(histories.Inject, histories.TookEffect)
		isWanted := name == "" || fault.Fault.Name == name
		if !began.Happened() || !isWanted {
			continue
		}
		until := end
		if ended := fault.First(histories.Missed, histories.Healed); ended.Happened() {
			until = ended.Time
		}
		times = append(times, interval{began.Time, max(began.Time, until)})
	}
	return union(times)
}

func union(times []interval) []interval {
	slices.SortFunc(times, func(a, b interval) int { return cmp.Compare(a.from, b.from) })
	var merged []interval
	for _, t := range times {
		if n := len(merged); n > 0 && t.from <= merged[n-1].to {
			merged[n-1].to = max(merged[n-1].to, t.to)
		} else {
			merged = append(merged, t)
		}
	}
	return merged
}

// rate counts the ok completions in the intervals, which must be in order.
func rate(name string, events []histories.Event, times ...interval) checkers.PhaseRate {
	p := checkers.PhaseRate{Name: name, From: times[0].from, To: times[len(times)-1].to}
	next := 0
	for i := range events {
		e := &events[i]
		for next < len(times) && e.Time >= times[next].to {
			next++
		}
		if next == len(times) {
			break
		}
		if e.Type == histories.OK && e.Process >= 0 && e.Time >= times[next].from {
			p.OK++
		}
	}
	p.PerSec = perSecond(p.OK, length(times))
	return p
}

// length adds up intervals.
func length(times []interval) (sum time.Duration) {
	for _, t := range times {
		sum += t.to - t.from
	}
	return sum
}

// perSecond returns a rate, or 0 if no time has passed.
func perSecond(n int, in time.Duration) float64 {
	if in <= 0 {
		return 0
	}
	return float64(n) / in.Seconds()
}

// underFaults measures the performance while each kind of fault was active.
func underFaults(events []histories.Event, operations []histories.Operation) []checkers.FaultRate {
	whole, ok := clientTime(events)
	if !ok {
		return nil
	}
	effective := make(map[string]bool)
	for i := range events {
		if f := events[i].Fault; f != nil && f.Phase == histories.TookEffect {
			effective[f.Name] = true
		}
	}
	var rates []checkers.FaultRate
	for _, name := range slices.Sorted(maps.Keys(effective)) {
		times := faultTimes(events, whole.to, name)
		r := checkers.FaultRate{Fault: name, For: length(times)}
		var latencies []time.Duration
		for i := range operations {
			switch op := &operations[i]; {
			case op.Type == histories.OK && during(times, op.Return):
				latencies = append(latencies, op.Return-op.Call)
			case op.Type != histories.OK && !op.Refused && during(times, op.Call):
				r.Failed++
			}
		}
		slices.Sort(latencies)
		r.OK, r.P50, r.P99 = len(latencies), quantile(latencies, 0.5), quantile(latencies, 0.99)
		r.PerSec = perSecond(r.OK, r.For)
		rates = append(rates, r)
	}
	return rates
}

// calmLatencies returns the sorted latencies of the successful operations that lie wholly before or between the faults.
// The throughput without faults covers the same time. It omits the end of a run, where the final reads set the pace.
func calmLatencies(events []histories.Event, operations []histories.Operation) []time.Duration {
	whole, _ := clientTime(events)
	faults := faultTimes(events, whole.to, "")
	if len(faults) > 0 {
		faults[len(faults)-1].to = histories.Forever
	}
	var latencies []time.Duration
	for i := range operations {
		op := &operations[i]
		if op.Type == histories.OK && !op.IsInitial() && !overlaps(faults, op.Call, op.Return) {
			latencies = append(latencies, op.Return-op.Call)
		}
	}
	slices.Sort(latencies)
	return latencies
}

// during reports whether a time is in one of the intervals, which are in order.
func during(times []interval, at time.Duration) bool { return overlaps(times, at, at) }

// overlaps reports whether any time from first to last is in one of the intervals, which are in order.
func overlaps(times []interval, first, last time.Duration) bool {
	endsAfter := func(t interval, at time.Duration) int { return cmp.Compare(t.to, at+1) }
	i, _ := slices.BinarySearchFunc(times, first, endsAfter)
	return i < len(times) && times[i].from <= last
}
