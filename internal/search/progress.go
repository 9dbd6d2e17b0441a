package search

import (
	"fmt"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/search/tally"
)

// When the output is a log, the interval between two lines of progress grows, so that they do not push the result off
// the screen. The lines never stop, because some CI systems end a job that is silent for ten minutes.
const (
	// minLogInterval is the time before the first line.
	minLogInterval = 10 * time.Second
	// maxLogInterval must stay below those ten minutes.
	maxLogInterval = 9 * time.Minute
	// logIntervalGrowth is the factor from one interval to the next.
	logIntervalGrowth = 3
)

// firstLine says what the search tests, and for how long.
func (s *search) firstLine() string {
	system := s.subject.Described.Name
	if !s.subject.Timing.WallClock {
		system += " in virtual time"
	}
	how := fmt.Sprintf("seed %d; %s at a time", s.subject.Plan.Seed, words.Plural(s.options.Parallel, "test"))
	if s.followsLoad {
		how += ", or more if the machine has room"
	}
	if s.subject.OnlyRules != nil {
		return fmt.Sprintf("testing %s against %s of Raft (%s)", system, words.Plural(len(s.subject.OnlyRules), "rule"), how)
	}
	return fmt.Sprintf("exploring %s for %s (%s; %s)", system, s.describeLimit(), s.describeTests(), how)
}

// describeLimit says what ends a search that is not only one of rules.
func (s *search) describeLimit() string {
	if s.subject.Tests > 0 {
		return words.Plural(s.subject.Tests, "test")
	}
	if s.subject.TriesAllRules {
		return words.Seconds(s.subject.Budget) + " and all rules"
	}
	return words.Seconds(s.subject.Budget)
}

// describeTests says which of the nodes, the workload and the faults the user has fixed, and which the search varies.
func (s *search) describeTests() string {
	switch {
	case s.options.Near:
		return "variants of one test"
	case s.options.Rule != "":
		return "script " + s.options.Rule
	}
	plan := &s.options.Plan
	given := plan.Given()
	var parts, varied []string
	add := func(isFixed bool, fixed, name string) {
		if isFixed {
			parts = append(parts, fixed)
		} else {
			varied = append(varied, name)
		}
	}
	add(given[plankey.Nodes], words.Plural(plan.Nodes, "node"), "nodes")
	add(given[plankey.Workload], "workload "+plan.Workload, "workloads")
	add(given[plankey.Nemesis] || plan.Schedule != "", plan.DescribeFaults(), "faults")
	if len(varied) > 0 {
		parts = append(parts, "varied "+lists.And(varied))
	}
	return strings.Join(parts, "; ")
}

// showProgress prints the line of progress, and returns the time until the next one is due.
func (l *ledger) showProgress() time.Duration {
	l.console.Show(l.progressLine())
	return l.console.Interval(min((logIntervalGrowth-1)*time.Since(l.subject.Started)+minLogInterval, maxLogInterval))
}

// progressLine returns the elapsed time and what the search has done so far.
func (l *ledger) progressLine() string {
	elapsed := words.Seconds(time.Since(l.subject.Started))
	line := elapsed + l.ofLimit() + "  "
	if l.subject.Left() < 0 {
		if l.subject.TriesAllRules {
			return line + "trying the remaining rules"
		}
		return line + "waiting for the last tests"
	}
	if l.result.Calibration == nil && l.hasCalibration && !l.subject.HasStatedTimes() {
		return line + "measuring the system"
	}
	variantsPass := !l.hasCalibration && len(l.result.Failures) == 0
	if assurance := recurrence.Assurance(l.tally.Count(tally.Passed)); variantsPass && assurance != "" {
		return line + words.Plural(l.tally.Tests(), "variant") + "; " + assurance
	}
	counts := []string{words.Plural(l.tally.Tests(), "test"), words.Plural(l.coverage.FaultCount(), "fault")}
	if l.coverage.Elections > 0 { // Otherwise the system may just not report its leaders.
		counts = append(counts, words.Plural(l.coverage.Elections, "election"))
	}
	counts = append(counts, words.Plural(len(l.result.Failures), "failure"))
	return line + strings.Join(counts, ", ")
}

// ofLimit returns a phrase such as " of 60 s" that follows the elapsed time. It is empty while the search must complete
// its rules or a number of tests, because the budget then means nothing.
func (l *ledger) ofLimit() string {
	awaitsRules := l.subject.OnlyRules != nil || l.subject.TriesAllRules && l.subject.Limit() == noBudget
	if awaitsRules || l.subject.Tests > 0 {
		return ""
	}
	return " of " + words.Seconds(l.subject.Limit())
}
