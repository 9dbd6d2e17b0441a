package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/commands/bisect"
	"github.com/capsize-raft/capsize/internal/results"
)

const bisectionFormat = "%-36s %8v  %-15s %7s  %s\n"

// These are the grades of a bisection.
const (
	rightCommit    = "right commit"
	rightRange     = "right range"
	innocentCommit = "innocent commit"
	wrongRange     = "wrong range"
	takenForOlder  = "taken for older"
	notReproduced  = "not reproduced"
	// notFound is no grade of checker bisect, because no search has given it a failure.
	notFound = "not found"
)

// A bisection is the measurement of one bug.
type bisection struct {
	position        int
	grade, evidence string
	elapsed         time.Duration
}

// bisectAll prints a row for each bug, and then the totals. It fails if an answer was wrong.
func bisectAll(ctx context.Context, bugs map[string]bug, checkers []string) error {
	if len(checkers) != 1 {
		return errors.New("want one checker with -bisect")
	}
	fmt.Printf(bisectionFormat, "bug", "position", "result", "seconds", "evidence")
	var failures []error
	var times []time.Duration
	counts := make(map[string]int)
	for _, name := range slices.Sorted(maps.Keys(bugs)) {
		b, err := bisectOne(ctx, name, bugs[name], checkers[0])
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			b.grade = "error"
			failures = append(failures, fmt.Errorf("%s: %w", name, err))
		} else if b.grade != notFound {
			times = append(times, b.elapsed)
		}
		if slices.Contains([]string{innocentCommit, wrongRange, takenForOlder}, b.grade) {
			failures = append(failures, fmt.Errorf("%s: %s", name, b.grade))
		}
		counts[b.grade]++
		fmt.Printf(bisectionFormat, name, b.position, b.grade, fmt.Sprintf("%.0f", b.elapsed.Seconds()), b.evidence)
	}
	fmt.Println()
	for _, grade := range []string{rightCommit, rightRange, innocentCommit, wrongRange, takenForOlder, notReproduced} {
		fmt.Printf("%-15s %d of %d\n", grade, counts[grade], len(times))
	}
	fmt.Printf("%-15s %d\n", notFound, counts[notFound])
	if n := len(times); n > 0 {
		slices.Sort(times)
		median := (times[(n-1)/2] + times[n/2]) / 2
		fmt.Printf("median %s, longest %s\n", median.Round(time.Second), times[n-1].Round(time.Second))
	}
	return errors.Join(failures...)
}

// bisectOne hides a bug, searches for it, and bisects the failure as a user would.
func bisectOne(ctx context.Context, name string, b bug, checker string) (measured bisection, err error) {
	dir := filepath.Join(*outDir, name)
	s := search{checker: checker, system: b.System, workingCopy: filepath.Join(dir, "raft"), isReal: b.isReal()}
	var guilty string
	guilty, measured.position, err = b.hide(ctx, name, s.workingCopy)
	if err != nil {
		return measured, err
	}
	found := new(results.Exploration)
	for s.seed = 1; s.seed <= *seeds && len(found.Failures) == 0; s.seed++ {
		s.dir = filepath.Join(dir, fmt.Sprint("seed", s.seed))
		found, err = s.measure(ctx)
		if err != nil {
			return measured, err
		}
	}
	if len(found.Failures) == 0 {
		measured.grade = notFound
		return measured, nil
	}
	began := time.Now()
	result, err := ask[bisect.Result](ctx, s, "bisect", "bisect", filepath.Dir(found.Failures[0].Report), "--good", "main")
	if err != nil {
		return measured, err
	}
	measured.elapsed = time.Since(began)
	measured.grade = gradeOf(*result, guilty)
	measured.evidence = result.Evidence
	return measured, nil
}

func gradeOf(result bisect.Result, guilty string) string {
	hasGuilty := slices.ContainsFunc(result.Commits, func(c bisect.Commit) bool { return c.Hash == guilty })
	switch {
	case result.Outcome == bisect.Found && hasGuilty:
		return rightCommit
	case result.Outcome == bisect.Found:
		return innocentCommit
	case result.Outcome == bisect.Range && hasGuilty:
		return rightRange
	case result.Outcome == bisect.Range:
		return wrongRange
	case result.Outcome == bisect.Older:
		return takenForOlder
	}
	return notReproduced
}
