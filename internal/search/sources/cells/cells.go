// Package cells is the source of the tests that interrupt a procedure of Raft at one of its stages. A cell is one entry
// in the table of stages and interruptions. A cell is called likely if public bugs were found in it. Likely cells come
// first, and get more tests.
package cells

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

const (
	// A cell in which public bugs were found gets likelyCellWeight tests for each test of another cell.
	likelyCellWeight = 2
	// A stage that unobservedTests tests have not observed is probably invisible in the system, or does not occur. The
	// weight of its cells is then divided by unobservedPenalty.
	unobservedTests   = 3
	unobservedPenalty = 2
)

// Source chooses the cells, and draws their tests.
type Source struct {
	subject *subject.Subject
	// table has a line for each of [rules.Cells], or none in a search without scripts.
	table results.Stages
	// cells has the cells that this shard can still test.
	cells []*cell
	// byName also has the cells that were given up, because their tests may still run.
	byName map[string]*cell
	// hadLargeEntries is true once a test has been chosen to have large values together with small messages.
	hadLargeEntries bool
}

// New returns the source of a calibrated search. A shard has only some of the cells, and their order depends on the
// seed.
func New(of *subject.Subject) *Source {
	s := &Source{subject: of, byName: make(map[string]*cell)}
	if of.OnlyRules != nil || !of.HasScripts() {
		return s
	}
	all := rules.Cells()
	s.table = make(results.Stages, len(all))
	for i, rule := range all {
		line := &s.table[i]
		*line = results.Interruption{Procedure: rule.Cell.Procedure, Stage: rule.Cell.Stage, By: rule.Cell.Interruption}
		line.Why = of.WhyUntestable(rule)
		if s.hasHabit(rule.Cell.Habit) {
			// Some public bugs need the habit of their cell. The cell is copied, because the rule only points to it.
			withHabit := *rule.Cell
			withHabit.IsLikely = withHabit.IsLikelyWithHabit
			rule.Cell = &withHabit
		}
		// The shards are numbered from 1, and take the cells in turn.
		isOfThisShard := i%of.Shards == of.Shard-1
		if line.Why == "" && isOfThisShard {
			c := &cell{Rule: rule, line: line}
			s.cells = append(s.cells, c)
			s.byName[rule.Name] = c
		}
	}
	order := rand.New(rand.NewPCG(of.Plan.Seed, randomStream))
	order.Shuffle(len(s.cells), func(i, j int) { s.cells[i], s.cells[j] = s.cells[j], s.cells[i] })
	return s
}

// Next returns a test of the cell that has had the fewest for its weight, or nil if the source has no cell.
func (s *Source) Next() (*trial.Test, error) {
	c := s.nextCell()
	if c == nil {
		return nil, nil
	}
	c.begun++
	// The first test of a likely cell is plain, because its public bugs need nothing more.
	isVaried := c.begun > 1 || !c.Cell.IsLikely
	t := s.cellTest(c.Rule, s.subject.NextScriptSeed(), isVaried)
	return &t, nil
}

// Observe counts a test in the line of its cell. A test which shows that followers do not forward writes is not counted
// there. It makes the source give up all cells that need forwarding.
func (s *Source) Observe(o *trial.Outcome) sources.Use {
	c := s.byName[o.Rule()]
	reach := c.ReachIn(o.Run.History)
	if reach.Unfit && c.Cell.Forwards && !o.HasFailed() {
		// The followers of this system do not forward writes, so no cell that needs that can be reached.
		s.leaveOutForwarding(reach.Why)
	} else {
		c.line.Add(sources.InterruptionOf(c.Rule, o))
	}
	if c.line.Tests > 0 {
		s.subject.Rotation.MarkTried(c.Name)
	}
	return sources.CountIfTested(o)
}

// Report adds the table of the stages, in which an untried cell has no test.
func (s *Source) Report(result *results.Exploration) { result.Stages = s.table }

// HasUntriedLikelyCell reports whether the next cell has had public bugs, but no test yet.
func (s *Source) HasUntriedLikelyCell() bool {
	next := s.nextCell()
	return next != nil && next.Cell.IsLikely && next.begun == 0
}

// HasWaitingCell reports whether the search continues a series, and has not begun a test of the next cell.
func (s *Source) HasWaitingCell() bool {
	next := s.nextCell()
	return next != nil && s.subject.Rotation.Continues() && next.begun == 0
}

// NeighbourOf returns the test of a cell that shares either the stage or the interruption with the named script, but
// not both. It returns false if there is no such cell, or if the script is not a cell.
func (s *Source) NeighbourOf(script string) (t trial.Test, has bool) {
	own, isKnown := rules.Named(script)
	if !isKnown || own.Cell == nil {
		return t, false
	}
	neighbours := lists.Filter(s.cells, func(c *cell) bool {
		sharesStage := c.Cell.Procedure == own.Cell.Procedure && c.Cell.Stage == own.Cell.Stage
		sharesInterruption := c.Cell.Interruption == own.Cell.Interruption
		return sharesStage != sharesInterruption
	})
	if len(neighbours) == 0 {
		return t, false
	}
	seed := s.subject.NextScriptSeed()
	// The stream differs from [randomStream], so that the choice is independent of the draws of the test.
	const neighbourStream = 0
	random := rand.New(rand.NewPCG(seed, neighbourStream))
	return s.cellTest(neighbours[random.IntN(len(neighbours))].Rule, seed, false), true
}

// A cell is one entry in the table of stages and interruptions, such as a restart while a snapshot is being sent.
type cell struct {
	rules.Rule
	line *results.Interruption
	// begun counts the tests of the cell, including the ones that still run.
	begun int
}

// nextCell returns the cell that has had the fewest tests for its weight, or nil if there is none. Ties are broken in
// this order: the procedure with the fewest tests for each of its likely cells, the script that is repeated most often
// within a test, and the interruption with the fewest tests in its procedure. In a search that continues a series, the
// cell that has waited longest precedes all of that.
func (s *Source) nextCell() *cell {
	if len(s.cells) == 0 {
		return nil
	}
	type column struct{ procedure, interruption string }
	columnOf := func(c *cell) column { return column{c.Cell.Procedure, c.Cell.Interruption} }
	testsByProcedure := make(map[string]int)
	testsByColumn := make(map[column]int)
	likelyByProcedure := make(map[string]int)
	for _, c := range s.cells {
		testsByProcedure[c.Cell.Procedure] += c.begun
		testsByColumn[columnOf(c)] += c.begun
		if c.Cell.IsLikely {
			likelyByProcedure[c.Cell.Procedure]++
		}
	}
	unobserved := s.table.Unobserved(unobservedTests)
	cost := func(c *cell) float64 {
		weight := 1.0
		if c.Cell.IsLikely {
			weight = likelyCellWeight
		}
		if unobserved[c.line.Row()] {
			weight /= unobservedPenalty
		}
		return float64(c.begun+1) / weight
	}
	testsPerLikelyCell := func(c *cell) float64 {
		return float64(testsByProcedure[c.Cell.Procedure]) / float64(max(likelyByProcedure[c.Cell.Procedure], 1))
	}
	return slices.MinFunc(s.cells, func(a, b *cell) int {
		return cmp.Or(
			cmp.Compare(s.lastTried(a), s.lastTried(b)),
			cmp.Compare(cost(a), cost(b)),
			cmp.Compare(testsPerLikelyCell(a), testsPerLikelyCell(b)),
			cmp.Compare(b.Repeats, a.Repeats),
			cmp.Compare(testsByColumn[columnOf(a)], testsByColumn[columnOf(b)]),
		)
	})
}

// lastTried returns the number of the last search that has begun a test of a cell. It is 0 for all cells unless this
// search continues a series.
func (s *Source) lastTried(c *cell) int {
	rotation := s.subject.Rotation
	switch {
	case !rotation.Continues():
		return 0
	case c.begun > 0:
		return rotation.Searches
	}
	return rotation.LastTried(c.Name)
}

// leaveOutForwarding gives up the cells that need a follower to forward writes. why becomes the reason in the lines of
// those that have had no test.
func (s *Source) leaveOutForwarding(why string) {
	for i, rule := range rules.Cells() {
		if line := &s.table[i]; rule.Cell.Forwards && line.Tests == 0 {
			line.Why = why
		}
	}
	s.cells = slices.DeleteFunc(s.cells, func(c *cell) bool { return c.Cell.Forwards })
}
