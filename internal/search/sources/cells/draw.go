package cells

import (
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/sizes"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/script/stages"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// These odds decide the test of a cell. Odds of n apply to one test in n. They are low, because each cell gets only a
// few tests, which should differ.
const (
	// snapshotsOdds and smallMessagesOdds lower the thresholds for snapshots and for messages, even if the cell
	// does not need that.
	snapshotsOdds     = 2
	smallMessagesOdds = 2
	// removalOdds lets another member leave, which needs a larger cluster.
	removalOdds = 2
	// soleProcedureOdds leaves a varied test without a second procedure.
	soleProcedureOdds = 3
	// hardshipOdds adds one of [stages.Hardships] to a varied test, and is drawn for each of them.
	hardshipOdds = 3
	// nonIdempotentOdds chooses a workload that reveals every entry which is applied twice.
	nonIdempotentOdds = 3
	// largeValuesOdds lets a snapshot have several chunks, or an entry exceed the limit of a message.
	largeValuesOdds = 3
)

const (
	// randomStream is the second half of the seed of the generator that draws a test. Its value is arbitrary, but a
	// change gives a seed another test.
	randomStream = 1000
	// largeValueSize is the size of a large value in bytes.
	largeValueSize = 1 << 10
	// nodesForRemoval is the smallest cluster that can still lose a node after a member has left.
	nodesForRemoval = subject.CalibrationNodes + 1
)

// cellTest draws the test of a cell that the search is able to play. A varied test may also have a second procedure
// that overlaps the first, and some of [stages.Hardships]. All steps draw from one generator, so a change of their
// order, or of the conditions under which they draw, gives a seed another test.
//
// One test of a search gets large entries, so the result also depends on the earlier calls; see
// [Source.claimLargeEntries].
func (s *Source) cellTest(original rules.Rule, seed uint64, isVaried bool) trial.Test {
	random := rand.New(rand.NewPCG(seed, randomStream))
	var drawnOptions []stages.Option
	if isVaried {
		drawnOptions = s.drawOptions(original, random)
	}
	hasLargeEntries := s.claimLargeEntries(original)
	rule := s.drawDemands(withOptions(original, drawnOptions), hasLargeEntries, random)

	// The support can be ignored. New has checked that of the original rule, and the validation below catches what the
	// drawn demands add to it.
	t, _ := s.subject.ScriptTest(rule, seed)
	s.varyThresholds(&t.Plan, rule, random)
	t.Plan.Settings = append(t.Plan.Settings, s.habitsOf(rule.Cell, seed, isVaried)...)
	s.allowOptions(&t, rule, drawnOptions, random)
	s.drawWorkload(&t.Plan, rule, hasLargeEntries, random)

	if s.subject.Runner.Validate(t) != nil {
		// The system or the user rules out one of these choices, so fall back to the test that New has checked.
		// Large entries are not claimed again. If they were the obstacle, every later test would fall back too.
		t, _ = s.subject.ScriptTest(original, seed)
	}
	return t
}

// withOptions returns the rule of a cell as it is played with the given options. If one of them needs snapshots, the
// result has a copy of the cell in which a node catches up from a snapshot.
func withOptions(rule rules.Rule, options []stages.Option) rules.Rule {
	if slices.ContainsFunc(options, func(o stages.Option) bool { return o.Snapshots }) {
		catchingUp := *rule.Cell
		catchingUp.Snapshots = true
		catchingUp.CatchesUp = true
		catchingUp.KeepsLog = false
		rule.Cell = &catchingUp
	}
	return rule
}

// drawDemands returns the rule with new values in the fields from which [subject.Subject.ScriptTest] chooses the
// settings of a test.
func (s *Source) drawDemands(rule rules.Rule, hasLargeEntries bool, random *rand.Rand) rules.Rule {
	limitsKeptEntries := func(setting explore.Setting) bool { return keepSetting.MatchString(setting.Name) }
	canKeepLog := rule.Cell.KeepsLog && slices.ContainsFunc(s.subject.System.Settings, limitsKeptEntries)
	// A cell that needs the whole log gets frequent snapshots if a setting can make the nodes keep their entries anyway.
	// Only then does [thresholdsFor] raise that setting.
	rule.Snapshots = rule.Cell.Snapshots || canKeepLog || oneIn(random, snapshotsOdds)
	rule.Batches = oneIn(random, smallMessagesOdds) || hasLargeEntries
	// ScriptTest reads Timed only to choose a longer minimum for the election time. A cell gets that minimum if its
	// script waits for a snapshot from the leader.
	rule.Timed = rule.Cell.CatchesUp
	return rule
}

// allowOptions lets the script of a test use the supported options of its cell and the drawn ones. It enlarges the
// cluster if these need more nodes.
func (s *Source) allowOptions(t *trial.Test, rule rules.Rule, drawn []stages.Option, random *rand.Rand) {
	supported := lists.Filter(rule.Cell.Options, s.subject.SupportsOption(rule))
	minNodes := 0
	for _, option := range slices.Concat(supported, drawn) {
		t.Faults.Script.May = append(t.Faults.Script.May, option.Name)
		minNodes = max(minNodes, option.MinNodes)
	}
	if slices.Contains(t.Faults.Script.May, stages.Removals.Name) && oneIn(random, removalOdds) {
		minNodes = max(minNodes, nodesForRemoval)
	}
	if size := s.subject.SizeOfAtLeast(rule, minNodes); size > t.Plan.Nodes {
		t.Plan.Nodes = size
		t.Plan.Hosts = s.subject.Plan.Hosts[:min(len(s.subject.Plan.Hosts), t.Plan.Nodes)]
	}
}

// nonIdempotentWorkloads are the workloads in which a write that is applied twice has another result.
var nonIdempotentWorkloads = []string{"list-append", "counter"}

// drawWorkload gives some plans a workload that reveals a write which is applied twice. The other plans keep their
// workload, and may get deletes and large values.
func (s *Source) drawWorkload(plan *plans.Plan, rule rules.Rule, hasLargeEntries bool, random *rand.Rand) {
	revealing := lists.Filter(s.subject.System.Workloads, func(name string) bool {
		return slices.Contains(nonIdempotentWorkloads, name)
	})
	// This draw is made even for a test with large entries. Skipping it would change the test of a seed.
	isChosen := len(revealing) > 0 && oneIn(random, nonIdempotentOdds)
	if isChosen && !hasLargeEntries {
		plan.Workload = revealing[random.IntN(len(revealing))]
		return
	}
	hasLargeValues := hasLargeEntries
	// Large values give a snapshot several chunks, and exceed the limit of a small message.
	sizeMatters := rule.Cell.Snapshots || rule.Batches
	if !hasLargeValues && sizeMatters {
		hasLargeValues = oneIn(random, largeValuesOdds)
	}
	s.varyRegisters(plan, hasLargeValues)
}

// varyRegisters enables deletes if the system has them, and large values if hasLargeValues is true. It keeps the values
// that the user has set.
func (s *Source) varyRegisters(plan *plans.Plan, hasLargeValues bool) {
	if !s.subject.Set[plankey.Deletes] {
		plan.Deletes = s.subject.System.Deletes
	}
	if hasLargeValues && !s.subject.Set[plankey.ValueSize] {
		plan.ValueSize = sizes.Bytes(min(s.subject.System.MaxValueSize, largeValueSize))
	}
}

// claimLargeEntries reports whether this test is the one whose entries must exceed the limit of a message. It returns
// true only once, for the first cell whose script does not repeat, and records that in s. The test comes early because
// such a bug stops the cluster, and the proof of that takes most of a minute.
func (s *Source) claimLargeEntries(rule rules.Rule) bool {
	if s.hadLargeEntries || rule.Repeats > 0 {
		return false
	}
	s.hadLargeEntries = true
	return true
}

// drawOptions draws at most one second procedure for the test of a cell, and some hardships.
func (s *Source) drawOptions(rule rules.Rule, random *rand.Rand) (drawn []stages.Option) {
	overlaps := lists.Filter(rule.Cell.Overlaps, s.subject.SupportsOption(rule))
	if len(overlaps) > 0 && !oneIn(random, soleProcedureOdds) {
		drawn = append(drawn, overlaps[random.IntN(len(overlaps))])
	}
	for _, hardship := range lists.Filter(stages.Hardships, s.subject.SupportsOption(rule)) {
		if oneIn(random, hardshipOdds) {
			drawn = append(drawn, hardship)
		}
	}
	return drawn
}

// habitsOf draws the habits for the test of a cell. A cell with a habit of its own always has that, and has others only
// in a varied test, because they may keep it from its stage.
func (s *Source) habitsOf(c *stages.Cell, seed uint64, isVaried bool) []string {
	drawn := s.subject.System.DrawHabits(seed)
	if !s.hasHabit(c.Habit) {
		return drawn
	}
	if !isVaried {
		return []string{c.Habit}
	}
	name, _, _ := strings.Cut(c.Habit, "=")
	others := lists.Filter(drawn, func(habit string) bool { return !strings.HasPrefix(habit, name+"=") })
	return append(others, c.Habit)
}

// hasHabit reports whether the search may give the nodes a habit, which is written as NAME=VALUE.
func (s *Source) hasHabit(habit string) bool {
	name, value, _ := strings.Cut(habit, "=")
	return slices.ContainsFunc(s.subject.System.Habits, func(own explore.Setting) bool {
		return own.Name == name && slices.Contains(own.Values, value)
	})
}

// oneIn returns true in one of n cases.
func oneIn(random *rand.Rand, n int) bool { return random.IntN(n) == 0 }
