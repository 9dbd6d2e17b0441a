package main

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/reports"
)

// findings has the seconds of the searches that have found a bug, by the name of the bug and the index of the checker.
type findings map[string]map[int][]float64

func (f findings) add(bug string, checker int, result *results.Exploration) {
	if f[bug] == nil {
		f[bug] = make(map[int][]float64)
	}
	if len(result.Failures) > 0 {
		f[bug][checker] = append(f[bug][checker], result.Failures[0].After.Seconds())
	}
}

// table has a row for each bug, and a column for each checker. A cell has the geometric mean of the searches that have
// found the bug, and their number. The last row has that mean over the bugs that every checker has found.
func (f findings) table(checkers, seeds int) string {
	header, last := []string{"bug"}, []string{"found by all"}
	ofCommon := make([][]float64, checkers)
	var rows [][]string
	for _, bug := range slices.Sorted(maps.Keys(f)) {
		row := []string{bug}
		for checker := range checkers {
			row = append(row, describeTimes(f[bug][checker], seeds))
			if len(f[bug]) == checkers {
				ofCommon[checker] = append(ofCommon[checker], geometricMean(f[bug][checker]))
			}
		}
		rows = append(rows, row)
	}
	for checker, seconds := range ofCommon {
		header = append(header, fmt.Sprintf("checker%d", checker+1))
		last = append(last, describeTimes(seconds, len(f)))
	}
	return reports.Table(slices.Concat([][]string{header}, rows, [][]string{last}))
}

func describeTimes(seconds []float64, of int) string {
	if len(seconds) == 0 {
		return "not found"
	}
	return fmt.Sprintf("%.1f s (%d of %d)", geometricMean(seconds), len(seconds), of)
}

func geometricMean(values []float64) float64 {
	var sum float64
	for _, value := range values {
		sum += math.Log(value)
	}
	return math.Exp(sum / float64(len(values)))
}
