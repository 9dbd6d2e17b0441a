package search

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/script/stages"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/reports"
)

// A cell is one entry in the table of stages and interruptions, such as a restart while a snapshot is being sent.
type cell struct {
	rules.Rule
	line *reports.Interruption
	// begun counts the tests of the cell, including the ones that still run.
	begun int
}

// These weights decide the test of a cell. A chance of n applies to one test in n.
const (
	// A cell in which public bugs were found gets this many tests for each test of another cell.
	likelyCellWeight = 2
	// removalChance lets another member leave, which needs a larger cluster.
	removalChance = 2
	// soleProcedureChance leaves a varied test without a second procedure.
	soleProcedureChance = 3
	// hardshipChance adds one of [stages.Hardships] to a varied test, and is drawn for each of them.
	hardshipChance = 3
	// repetitionChance chooses a workload that reveals every entry which is applied twice.
	repetitionChance = 3
	// largeValuesChance lets a snapshot have several chunks, or an entry exceed the limit of a message.
	largeValuesChance = 3
	largeValueSize    = 1 << 10
	// A stage that this many tests have not observed is probably invisible in the system, or does not occur.
	unobservedTests = 3
)

// firstCellSeed separates the seeds of the cells from the seeds of the rules, because they name the runs.
const firstCellSeed = 1000

// prepareCells adds the table of the stages to a calibrated search that has scripts. A shard has only some of the
// cells, and their order depends on the seed.
func (s *search) prepareCells() {
	if s.onlyRules != nil || !s.hasScripts() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	all := rules.Cells()
	s.result.Stages = make(reports.Stages, len(all))
	for i, rule := range all {
		line := &s.result.Stages[i]
		*line = reports.Interruption{Procedure: rule.Cell.Procedure, Stage: rule.Cell.Stage, By: rule.Cell.Interruption}
		line.Why = s.whyUntestable(rule)
		if s.hasHabit(rule.Cell.Habit) {
			withHabit := *rule.Cell
			withHabit.IsLikely = withHabit.IsLikelyWithHabit
			rule.Cell = &withHabit
		}
		if line.Why == "" && i%s.Shards == s.Shard-1 {
			s.cells = append(s.cells, &cell{Rule: rule, line: line})
		}
	}
	order := rand.New(rand.NewPCG(s.Plan.Seed, firstCellSeed))
	order.Shuffle(len(s.cells), func(i, j int) { s.cells[i], s.cells[j] = s.cells[j], s.cells[i] })
}

// hasHabit reports whether the search may give the nodes a habit, which is written as NAME=VALUE.
func (s *search) hasHabit(habit string) bool {
	name, value, _ := strings.Cut(habit, "=")
	return slices.ContainsFunc(s.system.Habits, func(own explore.Setting) bool {
		return own.Name == name && slices.Contains(own.Values, value)
	})
}

// habitsOf draws the habits for the test of a cell. A cell with a habit of its own always has that, and has others only
// in a varied test, because they may keep it from its stage.
func (s *search) habitsOf(c *stages.Cell, seed uint64, isVaried bool) []string {
	drawn := s.system.DrawHabits(seed)
	if !s.hasHabit(c.Habit) {
		return drawn
	}
	name, _, _ := strings.Cut(c.Habit, "=")
	others := lists.Filter(drawn, func(habit string) bool { return isVaried && !strings.HasPrefix(habit, name+"=") })
	return append(others, c.Habit)
}

// whyUntestable says why the script of a rule or a cell cannot run. It returns "" if it can.
func (s *search) whyUntestable(rule rules.Rule) string {
	if _, support := s.scriptTest(rule, 0); !support.Works {
		return support.Why
	}
	return ""
}

// nextCell returns the cell that has had the fewest tests for its weight, or nil. Among equal ones it takes the cell
// whose procedure has had the fewest for each of its likely cells, then the longest script, and then the cell whose
// interruption has had the fewest in its procedure. The caller holds s.mu.
func (s *search) nextCell() *cell {
	if len(s.cells) == 0 {
		return nil
	}
	columnOf := func(c *cell) string { return c.Cell.Procedure + "." + c.Cell.Interruption }
	// begun counts the tests by procedure and by column, and likely counts the likely cells by procedure.
	begun := make(map[string]int)
	likely := make(map[string]int)
	for _, c := range s.cells {
		begun[c.Cell.Procedure] += c.begun
		begun[columnOf(c)] += c.begun
		if c.Cell.IsLikely {
			likely[c.Cell.Procedure]++
		}
	}
	unobserved := s.result.Stages.Unobserved(unobservedTests)
	cost := func(c *cell) float64 {
		weight := 1.0
		if c.Cell.IsLikely {
			weight = likelyCellWeight
		}
		if unobserved[c.line.Row()] {
			weight /= likelyCellWeight
		}
		return float64(c.begun+1) / weight
	}
	share := func(c *cell) float64 {
		return float64(begun[c.Cell.Procedure]) / float64(max(likely[c.Cell.Procedure], 1))
	}
	return slices.MinFunc(s.cells, func(a, b *cell) int {
		return cmp.Or(cmp.Compare(cost(a), cost(b)), cmp.Compare(share(a), share(b)),
			b.Repeats-a.Repeats, begun[columnOf(a)]-begun[columnOf(b)])
	})
}

// hasUntriedLikelyCell reports whether the next cell has had public bugs, but no test yet.
func (s *search) hasUntriedLikelyCell() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.nextCell()
	return next != nil && next.Cell.IsLikely && next.begun == 0
}

// startCell starts the test of the next cell. It reports false if there is none, or if the budget would end it before
// it has exposed a node.
func (s *search) startCell(ctx context.Context) bool {
	hasTime := s.hasTimeFor(cellElections)
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.nextCell()
	if c == nil || !hasTime {
		return false
	}
	c.begun++
	// The public bugs of a likely cell need nothing more.
	isVaried := c.begun > 1 || !c.Cell.IsLikely
	t := s.cellTest(c.Rule, s.nextScriptSeed(), isVaried)
	s.start(func() error { return s.runAndRecord(ctx, t, func(o *outcome) { s.recordCell(c, o) }) })
	return true
}

// cellTest draws the test of a cell that can be tested. The caller holds s.mu.
func (s *search) cellTest(rule rules.Rule, seed uint64, isVaried bool) test {
	plain := rule
	random := rand.New(rand.NewPCG(seed, firstCellSeed))
	oneIn := func(n int) bool { return random.IntN(n) == 0 }
	canKeepLog := rule.Cell.KeepsLog && slices.ContainsFunc(s.system.Settings, func(setting explore.Setting) bool {
		return keepSetting.MatchString(setting.Name)
	})
	var drawn []stages.Option
	if isVaried {
		drawn = s.drawOptions(rule, random)
	}
	if slices.ContainsFunc(drawn, func(o stages.Option) bool { return o.Snapshots }) {
		catchingUp := *rule.Cell
		catchingUp.Snapshots = true
		catchingUp.CatchesUp = true
		catchingUp.KeepsLog = false
		rule.Cell = &catchingUp
	}
	// These fields make [scriptSettings] choose low thresholds.
	rule.Snapshots = rule.Cell.Snapshots || canKeepLog || oneIn(2)
	isLarge := s.takeLargeEntries(rule)
	rule.Batches = oneIn(2) || isLarge
	rule.Timed = rule.Cell.CatchesUp
	t, _ := s.scriptTest(rule, seed)
	s.varyThresholds(&t.plan, rule, random)
	t.plan.Settings = append(t.plan.Settings, s.habitsOf(rule.Cell, seed, isVaried)...)
	least := 0
	for _, option := range slices.Concat(lists.Filter(rule.Cell.Options, s.supportsOption(rule)), drawn) {
		t.faults.Script.May = append(t.faults.Script.May, option.Name)
		least = max(least, option.MinNodes)
	}
	if slices.Contains(t.faults.Script.May, stages.Removals.Name) && oneIn(removalChance) {
		least = max(least, calibrationNodes+1)
	}
	if size := s.sizeOfAtLeast(rule, least); size > t.plan.Nodes {
		t.plan.Nodes = size
		t.plan.Hosts = s.Plan.Hosts[:min(len(s.Plan.Hosts), t.plan.Nodes)]
	}
	repeating := lists.Filter(s.system.Workloads, func(name string) bool { return slices.Contains(showRepetitions, name) })
	if len(repeating) > 0 && oneIn(repetitionChance) && !isLarge {
		t.plan.Workload = repeating[random.IntN(len(repeating))]
	} else {
		s.varyRegisters(&t.plan, isLarge || (rule.Cell.Snapshots || rule.Batches) && oneIn(largeValuesChance))
	}
	if t.options().Validate(t.plan) != nil {
		// The system or the user rules out one of these choices.
		t, _ = s.scriptTest(plain, seed)
	}
	return t
}

// takeLargeEntries reports whether the entries of a cell must exceed the limit of a message. That is so for the first
// short cell, because such a bug stops the cluster, and the proof of that takes most of a minute.
func (s *search) takeLargeEntries(rule rules.Rule) bool {
	if s.hadLargeEntries || rule.Repeats > 0 {
		return false
	}
	s.hadLargeEntries = true
	return true
}

// drawOptions draws at most one second procedure for the test of a cell, and some hardships.
func (s *search) drawOptions(rule rules.Rule, random *rand.Rand) (drawn []stages.Option) {
	overlaps := lists.Filter(rule.Cell.Overlaps, s.supportsOption(rule))
	if len(overlaps) > 0 && random.IntN(soleProcedureChance) > 0 {
		drawn = append(drawn, overlaps[random.IntN(len(overlaps))])
	}
	for _, hardship := range lists.Filter(stages.Hardships, s.supportsOption(rule)) {
		if random.IntN(hardshipChance) == 0 {
			drawn = append(drawn, hardship)
		}
	}
	return drawn
}

// supportsOption returns a function that reports whether the search can play a cell with an option.
func (s *search) supportsOption(rule rules.Rule) func(stages.Option) bool {
	return func(o stages.Option) bool {
		return s.supportOfRule(rule.With([]string{o.Name})).Works && s.sizeOfAtLeast(rule, o.MinNodes) > 0
	}
}

// sizeOfAtLeast returns the smallest cluster with a number of nodes or more on which the search can play a cell, or 0.
func (s *search) sizeOfAtLeast(rule rules.Rule, least int) int {
	for _, size := range rule.Sizes() {
		if size >= least && s.supportOfSize(rule, size).Works {
			return size
		}
	}
	return 0
}

// The thresholds that a cell draws are low enough for the changes that its script makes.
const leastThreshold, mostThreshold = 2, 100

var (
	// chunkSetting matches a setting that divides a snapshot into messages.
	chunkSetting = lazy.Compile(`(?i)chunk`)
	// keepSetting matches a setting for the number of entries that a compaction leaves.
	keepSetting = lazy.Compile(`(?i)keep|retain|trail`)
)

// varyThresholds draws the settings of snapshots for the test of a cell.
func (s *search) varyThresholds(plan *harness.Plan, rule rules.Rule, random *rand.Rand) {
	for _, setting := range s.system.Settings {
		if values := thresholdsFor(rule, setting); len(values) > 0 {
			isOwn := func(entry string) bool { return strings.HasPrefix(entry, setting.Name+"=") }
			plan.Settings = append(slices.DeleteFunc(plan.Settings, isOwn), setting.Name+"="+values[random.IntN(len(values))])
		}
	}
}

// thresholdsFor returns the values of a setting from which a cell draws. It returns none if the cell keeps the value of
// its script. The lowest thresholds hide the log and take most time, so only a script that waits for a node's own
// snapshot always has them. A compaction may leave no entry at all, because an empty log has bugs of its own.
func thresholdsFor(rule rules.Rule, setting explore.Setting) []string {
	within := func(least, most int) []string {
		return lists.Filter(setting.Values, func(value string) bool {
			number, err := strconv.Atoi(value)
			return err == nil && least <= number && number <= most
		})
	}
	switch {
	case !rule.Snapshots:
		return nil
	case chunkSetting.MatchString(setting.Name):
		return lists.Filter(setting.Values, func(value string) bool { return value == lowThreshold(setting.Values) })
	case keepSetting.MatchString(setting.Name) && rule.Cell.KeepsLog:
		return within(mostThreshold, math.MaxInt)
	case keepSetting.MatchString(setting.Name) && !rule.Cell.CatchesUp:
		return within(0, minThreshold)
	case keepSetting.MatchString(setting.Name):
		return within(0, mostThreshold)
	case snapshotSetting.MatchString(setting.Name) && rule.Cell.CatchesUp:
		return within(leastThreshold, mostThreshold)
	}
	return nil
}

// showRepetitions are the workloads in which a write that is applied twice has another result.
var showRepetitions = []string{"list-append", "counter"}

// varyRegisters lets the registers of a plan be deleted, and have large values if that is wanted.
func (s *search) varyRegisters(plan *harness.Plan, isLarge bool) {
	if !s.set[plankey.Deletes] {
		plan.Deletes = s.system.Deletes
	}
	if isLarge && !s.set[plankey.ValueSize] {
		plan.ValueSize = harness.Bytes(min(s.system.MaxValueSize, largeValueSize))
	}
}

// recordCell adds the test of a cell to the result.
func (s *search) recordCell(c *cell, o *outcome) {
	reach := c.ReachIn(o.run.History)
	failed := s.hasFailed(o)
	s.mu.Lock()
	if reach.Unfit && c.Cell.Forwards && !failed {
		s.leaveOutForwarding(reach.Why)
	} else {
		c.line.Add(interruptionOf(c.Rule, o, failed))
	}
	s.mu.Unlock()
	s.recordIfTested(o)
}

// interruptionOf counts the test of a script for its table. One that did not come to its end counts only if it has a
// finding, because the table shows what is missing.
func interruptionOf(script rules.Rule, o *outcome, failed bool) reports.Interruption {
	reach := script.ReachIn(o.run.History)
	if failed {
		reach = script.ReachAt(o.run.History, violationTime(o), true)
	}
	switch {
	case failed && reach.Why == "":
		return reports.Interruption{Tests: 1, Failed: 1}
	case o.decided() && len(reach.Evidence) > 0:
		return reports.Interruption{Tests: 1, Reached: 1, Evidence: reports.Lines(reach.Evidence[0])}
	case o.decided() && reach.Unobserved != "":
		return reports.Interruption{Tests: 1, Unconfirmed: 1, Why: reports.Lines(reach.Unobserved)}
	case !o.interrupted:
		return reports.Interruption{Tests: 1, Why: reports.Lines(cmp.Or(reach.Why, o.title()))}
	}
	return reports.Interruption{}
}

// leaveOutForwarding ends the tests of the cells whose followers must forward writes. The caller holds s.mu.
func (s *search) leaveOutForwarding(why string) {
	for i, rule := range rules.Cells() {
		if line := &s.result.Stages[i]; rule.Cell.Forwards && line.Tests == 0 {
			line.Why = why
		}
	}
	s.cells = slices.DeleteFunc(s.cells, func(c *cell) bool { return c.Cell.Forwards })
}
