package results

// This file detects performance regressions of the last two nightly runs from few and noisy measurements. [Lately]
// requires a regression in two consecutive nightly runs, since a single slow one is usually caused by the machine.
//
// The runs of a nightly run share the load of their machine, so a nightly run is one sample of a series, however many
// runs it has: the 80th percentile of its runs, each relative to the usual result of the same test. Noise makes runs
// slower and hardly ever faster, while a regression affects all of them. The last sample must be outside of the
// one-sided prediction interval of the earlier ones (Student's t, on logarithms, with a confidence that is corrected
// for the number of series), and differ by at least a quarter. The common deviation of all systems is attributed to the
// machine and subtracted.

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"gonum.org/v1/gonum/mathext"
)

// TrendSample is a measurement of one run.
type TrendSample struct {
	System string  // the system under test
	Series string  // the name of the series within a system
	Test   string  // runs are compared with those of the same test
	Value  float64 // above 0
}

// TrendChange is a regression of a series.
type TrendChange struct {
	System     string  `json:"system"`
	Series     string  `json:"series"`
	Ratio      float64 `json:"ratio"`      // of the last nightly run to the earlier ones
	Confidence float64 `json:"confidence"` // corrected for the number of series
	Nights     int     `json:"nights"`     // earlier nightly runs
	Runs       int     `json:"runs"`       // of the last nightly run
}

const (
	// FewestNights and FewestRuns are the minimum data of a series.
	FewestNights = 6 // before the last one
	FewestRuns   = 5 // of each nightly run

	leastEffect  = 0.25  // the smallest reported difference
	falseAlarms  = 0.005 // accepted share of nightly runs with a false alarm
	fewestOthers = 3     // minimum of systems for estimating their common deviation

	// steadiest is the minimum of the standard deviation, since a few samples may agree by chance.
	steadiest = 0.03
)

// Better is the direction in which a measure is better.
type Better int

const (
	More Better = iota // operations per second
	Less               // durations
)

// Lately returns the regressions that worse detects in both of the last two nightly runs. Load on the machine hardly
// ever affects two in a row, while a regression persists.
func Lately(better Better, tonight, last []TrendSample, before [][]TrendSample) (changes []TrendChange, judged int) {
	changes, judged = worse(better, tonight, before)
	if len(changes) == 0 {
		return nil, judged
	}
	already, _ := worse(better, last, before)
	return slices.DeleteFunc(changes, func(c TrendChange) bool {
		return !slices.ContainsFunc(already, func(a TrendChange) bool { return a.System == c.System && a.Series == c.Series })
	}), judged
}

// worse returns the regressions of the last nightly run relative to the earlier ones, in order of confidence, and the
// number of series with enough data. All nightly runs must have the same settings.
func worse(better Better, tonight []TrendSample, before [][]TrendSample) (changes []TrendChange, judged int) {
	nights := append(slices.Clone(before), tonight)
	moods := make([]float64, len(nights)) // deviations by the machine
	rows := deviations(nights, moods, better)
	for range 2 { // both estimates improve each other
		for i := range moods {
			moods[i] += common(rows, i)
		}
		rows = deviations(nights, moods, better)
	}
	var candidates []TrendChange
	for _, at := range slices.SortedFunc(maps.Keys(rows), func(a, b key) int {
		return cmp.Or(cmp.Compare(a.system, b.system), cmp.Compare(a.series, b.series))
	}) {
		row := rows[at]
		now, there := row[len(nights)-1]
		if !there || len(row) <= FewestNights {
			continue
		}
		judged++
		var earlier []night
		for i := range before {
			if value, there := row[i]; there {
				earlier = append(earlier, value)
			}
		}
		off, chance := outside(now, earlier, better)
		candidates = append(candidates, TrendChange{at.system, at.series, math.Exp(off), chance, len(earlier), now.runs})
	}
	for _, c := range candidates {
		chance := min(1, c.Confidence*float64(judged)) // Bonferroni correction
		if far := worseBy(c.Ratio, better); chance <= falseAlarms && far >= leastEffect {
			c.Confidence = 1 - chance
			changes = append(changes, c)
		}
	}
	slices.SortStableFunc(changes, func(a, b TrendChange) int { return cmp.Compare(b.Confidence, a.Confidence) })
	return changes, judged
}

func worseBy(ratio float64, better Better) float64 {
	if better == More {
		return 1 - ratio
	}
	return ratio - 1
}

type key struct{ system, series string }

// night is the deviation of a series in one nightly run, as a logarithm.
type night struct {
	off  float64
	runs int
}

// deviations returns the deviation of each series from the usual results of its tests, which include the last nightly
// run, so that all are treated alike.
func deviations(nights [][]TrendSample, moods []float64, better Better) map[key]map[int]night {
	type test struct {
		key
		name string
	}
	all := make(map[test][]float64)
	in := make(map[test]int) // nights that had it
	for i, samples := range nights {
		seen := make(map[test]bool)
		for _, s := range samples {
			if s.Value <= 0 {
				continue
			}
			t := test{key{s.System, s.Series}, s.Test}
			all[t] = append(all[t], math.Log(s.Value)-moods[i])
			if !seen[t] {
				seen[t] = true
				in[t]++
			}
		}
	}
	usual := make(map[test]float64, len(all))
	for t, values := range all {
		usual[t] = middle(values)
	}
	rows := make(map[key]map[int]night)
	for i, samples := range nights {
		offs := make(map[key][]float64)
		for _, s := range samples {
			t := test{key{s.System, s.Series}, s.Test}
			if s.Value > 0 && in[t] > FewestNights/2 { // the usual result of a rare test is unknown
				offs[t.key] = append(offs[t.key], math.Log(s.Value)-moods[i]-usual[t])
			}
		}
		for at, list := range offs {
			if len(list) < FewestRuns {
				continue
			}
			if rows[at] == nil {
				rows[at] = make(map[int]night)
			}
			rows[at][i] = night{good(list, better), len(list)}
		}
	}
	return rows
}

// common returns the median deviation of the systems in a nightly run; 0 for few systems.
func common(rows map[key]map[int]night, i int) float64 {
	of := make(map[string][]float64)
	for at, row := range rows {
		if value, there := row[i]; there {
			of[at.system] = append(of[at.system], value.off)
		}
	}
	if len(of) < fewestOthers {
		return 0
	}
	var systems []float64
	for _, offs := range of {
		systems = append(systems, middle(offs))
	}
	return middle(systems)
}

// outside returns the difference of now from the mean of the earlier nightly runs, and the probability of one at least
// as bad by chance. The probability is 1 if now is not clearly worse than the worst of them. The result of few runs
// varies more, so a nightly run with fewer runs must differ more.
func outside(now night, earlier []night, better Better) (off, chance float64) {
	sign := 1.0
	if better == More {
		sign = -1
	}
	n := float64(len(earlier))
	mean, squares, runs, worst := 0.0, 0.0, 0.0, math.Inf(-1)
	for _, other := range earlier {
		mean += other.off / n
		runs += float64(other.runs) / n
		worst = max(worst, sign*other.off)
	}
	for _, other := range earlier {
		squares += (other.off - mean) * (other.off - mean)
	}
	spread := max(steadiest, math.Sqrt(squares/(n-1))) * math.Sqrt(max(1, runs/float64(now.runs)))
	off = now.off - mean
	t := sign * off / (spread * math.Sqrt(1+1/n))
	if t <= 0 || sign*now.off < worst+leastEffect/2 {
		return off, 1
	}
	// The upper tail of Student's distribution by the regularised incomplete beta function.
	return off, mathext.RegIncBeta((n-1)/2, 0.5, (n-1)/(n-1+t*t)) / 2
}

// good returns the 80th percentile in the direction of better.
func good(values []float64, better Better) float64 {
	sorted := slices.Sorted(slices.Values(values))
	if better == More {
		slices.Reverse(sorted)
	}
	return sorted[len(sorted)/FewestRuns]
}

func middle(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	half := len(sorted) / 2
	if len(sorted)%2 == 1 {
		return sorted[half]
	}
	return (sorted[half-1] + sorted[half]) / 2
}
