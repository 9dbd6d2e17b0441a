// Package cells is the source of the tests that interrupt a procedure of Raft at one of its stages. A cell is one entry
// in the table of stages and interruptions. A cell is called likely if public bugs were found in it. Likely cells come
// first, and get more tests.
package cells

import (
	"math"
	"math/rand/v2"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// A stage that unobservedTests tests have not observed is probably invisible in the system, or does not occur. The
// worth of its cells is then divided by unobservedPenalty.
const unobservedTests, unobservedPenalty = 3, 4

// Source offers the cells, and draws their tests.
type Source struct {
	subject *subject.Subject
	// table has a line for each of [rules.Cells], or none in a search without scripts.
	table results.Stages
	// cells has the cells that this shard can still test.
	cells []*cell
	// byName also has the cells that were given up, because their tests may still run.
	byName map[string]*cell
	// unobserved has the rows of the table whose stages the tests have failed to observe.
	unobserved map[string]bool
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
			c.offer = s.offerOf(c)
			s.cells = append(s.cells, c)
			s.byName[rule.Name] = c
		}
	}
	order := rand.New(rand.NewPCG(of.Plan.Seed, randomStream))
	order.Shuffle(len(s.cells), func(i, j int) { s.cells[i], s.cells[j] = s.cells[j], s.cells[i] })
	return s
}

// offerOf returns the offer of a cell whose stage may be observable.
func (s *Source) offerOf(c *cell) sources.Offer {
	worth := float64(sources.OrdinaryWorth)
	if c.Cell.IsLikely {
		worth = sources.LikelyWorth
	}
	// A script repeats its moves because each repetition is a further chance.
	worth *= math.Sqrt(float64(max(c.Repeats, 1)))
	offer := sources.OfScript(c.Rule, worth, func() (*trial.Test, error) {
		c.begun++
		// The first test of a likely cell is plain, because its public bugs need nothing more.
		isVaried := c.begun > 1 || !c.Cell.IsLikely
		return new(s.cellTest(c.Rule, s.subject.NextScriptSeed(c.Name), isVaried)), nil
	})
	offer.Shared = []string{c.Cell.Procedure, c.line.Row(), c.Cell.Interruption}
	return offer
}

// Offers implements [sources.Source].
func (s *Source) Offers() []sources.Offer {
	return lists.Map(s.cells, func(c *cell) sources.Offer {
		offer := c.offer
		if s.unobserved[c.line.Row()] {
			offer.Worth /= unobservedPenalty
		}
		return offer
	})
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
	s.unobserved = s.table.Unobserved(unobservedTests)
	if c.line.Tests > 0 {
		s.subject.Rotation.MarkTried(c.Name)
	}
	return sources.CountIfTested(o)
}

// Report adds the table of the stages, in which an untried cell has no test.
func (s *Source) Report(result *results.Exploration) { result.Stages = s.table }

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
	seed := s.subject.NextScriptSeed(script)
	// The stream differs from [randomStream], so that the choice is independent of the draws of the test.
	const neighbourStream = 0
	random := rand.New(rand.NewPCG(seed, neighbourStream))
	return s.cellTest(neighbours[random.IntN(len(neighbours))].Rule, seed, false), true
}

// A cell is one entry in the table of stages and interruptions, such as a restart while a snapshot is being sent.
type cell struct {
	rules.Rule
	line  *results.Interruption
	offer sources.Offer
	// begun counts the tests of the cell, including the ones that still run.
	begun int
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
