package search

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/search/sources"
)

// This file decides which source may start a test when. The tests begin in rounds: one of the main sources starts a
// test, and then each extra source whose turn is due.

// A phase is a sequence of rounds. It ends when none of its main sources starts a test.
type phase struct {
	// continues reports whether a round, from 0, may begin.
	continues func(round int) bool
	// The main turns are asked in their order, and only the first one that has a test starts it.
	main []turn
	// The extra turns may each start a test after that.
	extra []turn
}

// A turn is the share of a source in a phase.
type turn struct {
	source sources.Source
	// isDue is asked at most once in each round, with the number of tests that this turn has started so far.
	isDue func(round, begun int) bool
	// elections is the duration of a test in election times. In real time a test does not begin if the budget would end
	// first. If it is 0, a test may begin however little of the budget is left.
	elections int

	// begun counts the tests that this turn has started.
	begun int
}

// These estimate the duration of a test in election times. Higher values would leave the end of the budget unused, and
// lower ones would begin tests that the budget interrupts.
const (
	// ruleElections is for the script of a rule. Repetitions and the drawn tests between the rules use it too.
	ruleElections = 6
	// cellElections is for the script of a cell. The tests of disk errors use it too.
	cellElections = 12
)

// roundsPerExamination is the number of rounds between two examinations that are not urgent. A lower value completes
// their first pass sooner, but leaves less time to the other sources.
const roundsPerExamination = 3

// phases is the table of the sources of a calibrated search, with their order and their shares.
func (d *driver) phases() []phase {
	promised := sources.NewLifecycles(d.subject)
	diskErrors := sources.NewDiskErrors(d.subject)
	examined := sources.NewExaminations(d.subject)
	// These sources follow the tests of both phases.
	rare := []turn{
		{source: examined, isDue: oneIn(roundsPerExamination), elections: cellElections},
		// This source keeps its own share, because the duration of its tests differs too much between systems.
		{source: sources.NewFailovers(d.subject, d.ledger.meanTest), isDue: always, elections: 2 * cellElections},
		{source: promised, isDue: afterRounds(func() int { return d.lifecycleDistance(promised.NextPass()) })},
		{
			source:    diskErrors,
			elections: cellElections,
			isDue:     afterRounds(func() int { return d.diskErrorDistance(diskErrors.NextPass()) }),
		},
	}

	// The rules come first, because each reaches a situation that drawn tests seldom meet.
	withRules := d.rulesAlone()
	// The rules may take the whole budget, so the urgent examinations, some drawn tests and the cells with public bugs
	// begin between them.
	urgent := turn{source: examined, isDue: func(int, int) bool { return examined.IsUrgent() }, elections: cellElections}
	withRules.extra = slices.Concat(slices.Repeat([]turn{urgent}, d.subject.Timing.UrgentExaminations), []turn{
		{source: d.drawn, isDue: d.isDrawnTestDue, elections: ruleElections},
		{source: d.cells, isDue: d.isCellDue, elections: cellElections},
	}, rare)

	// Afterwards cells and drawn tests alternate, and the drawn tests take over when no cell is possible.
	afterRules := phase{
		continues: func(round int) bool {
			return d.isWanted(round) && d.subject.Left() > d.ledger.MeanOverhead()+d.subject.Timing.ShortestTest
		},
		main: []turn{
			{source: d.cells, isDue: oneIn(2), elections: cellElections},
			{source: d.drawn, isDue: always},
		},
		extra: slices.Concat([]turn{
			{source: d.repetitions, isDue: oneIn(d.subject.Timing.TestsPerRepetition), elections: ruleElections},
		}, rare),
	}
	if d.subject.Script != "" {
		return []phase{{continues: afterRules.continues, main: []turn{{source: d.repetitions.Named(), isDue: always}}}}
	}
	return []phase{withRules, afterRules}
}

// rulesAlone returns a phase in which only the rules run.
func (d *driver) rulesAlone() phase {
	return phase{
		continues: func(int) bool { return true },
		main:      []turn{{source: d.rules, isDue: always, elections: ruleElections}},
	}
}

// always makes a turn due in every round.
func always(int, int) bool { return true }

// oneIn makes a turn due in the last of each n rounds.
func oneIn(n int) func(round, begun int) bool {
	return func(round, _ int) bool { return (round+1)%n == 0 }
}

// afterRounds makes a turn due when a number of rounds has passed since it last was, also across phases. While the
// distance is 0, the turn is not due.
func afterRounds(distance func() int) func(round, begun int) bool {
	// Counting the calls counts the rounds, because a turn is asked at most once in each.
	elapsed := 0
	return func(int, int) bool {
		elapsed++
		if wanted := distance(); wanted == 0 || elapsed < wanted {
			return false
		}
		elapsed = 0
		return true
	}
}

// isWanted reports whether the number of tests that the user has asked for allows a further round.
func (d *driver) isWanted(round int) bool { return d.subject.Tests == 0 || round < d.subject.Tests }

// isCellDue reports whether a cell follows a rule. In a series of searches all cells take turns with the rules, because
// on a slow system the rules would take the whole budget of every search.
func (d *driver) isCellDue(int, int) bool {
	return d.cells.HasUntriedLikelyCell() || d.cells.HasWaitingCell()
}

// isDrawnTestDue reports whether a drawn test follows the rule of a round, after begun earlier ones. The first one
// follows the first rule. The distance between drawn tests then grows until it reaches [driver.rulesPerDrawnTest].
func (d *driver) isDrawnTestDue(round, begun int) bool {
	dueIn := 0
	for i := 1; i <= begun; i++ {
		dueIn += min(firstRulesPerDrawnTest*i, d.rulesPerDrawnTest())
	}
	return round >= dueIn
}

// maxLifecycleDistance is the most rounds between two tests of the promises under the key "survives" of a system file.
// A lower value would take time from the other sources, and a higher one would find a broken promise later.
const maxLifecycleDistance = 24

// lifecycleDistance returns the number of rounds between two tests of promises in a pass, which has one test of each
// kind. The passes count from 1, and for pass 0 no test is due.
func (d *driver) lifecycleDistance(pass int) int {
	switch {
	case pass == 0:
		return 0
	case d.subject.Plan.SystemFile == "":
		return maxLifecycleDistance
	default:
		// The author of a system file has asked for these tests, so they begin in every round, and then become rarer.
		return min(pass, maxLifecycleDistance)
	}
}

// repeatedDiskErrorDistance is the number of rounds between two tests of disk errors after their first pass. These
// tests only vary earlier ones, so they can be rare.
const repeatedDiskErrorDistance = 10

// diskErrorDistance returns the rounds between the tests of disk errors in a pass. The passes count from 1, and
// for pass 0 no test is due.
func (d *driver) diskErrorDistance(pass int) int {
	switch pass {
	case 0:
		return 0
	case 1:
		return d.subject.Timing.TestsPerDiskError
	default:
		return repeatedDiskErrorDistance
	}
}

// These constants limit the share of the rules, which could otherwise take all of a short budget. Longer budgets allow
// them a larger share.
const (
	// The number of rules between two drawn tests begins at firstRulesPerDrawnTest, and grows by as much each time. It
	// begins low because drawn tests have what no script has, such as watches and a large state.
	firstRulesPerDrawnTest = 3
	// maxRulesPerDrawnTest bounds that number, however long the budget is.
	maxRulesPerDrawnTest = 12
	// For each budgetPerRule of the budget, one rule begins between two drawn tests.
	budgetPerRule = 5 * time.Second
	// For each budgetPerEarlyRule, one rule begins during the calibration, when its duration is still unknown.
	budgetPerEarlyRule = 5 * time.Second
)

// rulesPerDrawnTest returns the most scripts of rules that begin between two drawn tests.
func (d *driver) rulesPerDrawnTest() int {
	return min(max(int(d.subject.Budget/budgetPerRule), 1), maxRulesPerDrawnTest)
}
