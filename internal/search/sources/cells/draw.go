package cells

import (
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
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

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

// hasHabit reports whether the search may give the nodes a habit, which is written as NAME=VALUE.
func (s *Source) hasHabit(habit string) bool {
	name, value, _ := strings.Cut(habit, "=")
	return slices.ContainsFunc(s.subject.System.Habits, func(own explore.Setting) bool {
		return own.Name == name && slices.Contains(own.Values, value)
	})
}

// habitsOf draws the habits for the test of a cell. A cell with a habit of its own always has that, and has others only
// in a varied test, because they may keep it from its stage.
func (s *Source) habitsOf(c *stages.Cell, seed uint64, isVaried bool) []string {
	drawn := s.subject.System.DrawHabits(seed)
	if !s.hasHabit(c.Habit) {
		return drawn
	}
	name, _, _ := strings.Cut(c.Habit, "=")
	others := lists.Filter(drawn, func(habit string) bool { return isVaried && !strings.HasPrefix(habit, name+"=") })
	return append(others, c.Habit)
}

// cellTest draws the test of a cell. A varied test may also have a second procedure that overlaps the first, and some
// of [stages.Hardships].
func (s *Source) cellTest(rule rules.Rule, seed uint64, isVaried bool) trial.Test {
	plain := rule
	random := rand.New(rand.NewPCG(seed, subject.FirstScriptSeed))
	oneIn := func(n int) bool { return random.IntN(n) == 0 }
	canKeepLog := rule.Cell.KeepsLog && slices.ContainsFunc(s.subject.System.Settings, func(setting explore.Setting) bool {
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
	// These fields make the test choose low thresholds.
	rule.Snapshots = rule.Cell.Snapshots || canKeepLog || oneIn(2)
	isLarge := s.takeLargeEntries(rule)
	rule.Batches = oneIn(2) || isLarge
	rule.Timed = rule.Cell.CatchesUp
	t, _ := s.subject.ScriptTest(rule, seed)
	s.varyThresholds(&t.Plan, rule, random)
	t.Plan.Settings = append(t.Plan.Settings, s.habitsOf(rule.Cell, seed, isVaried)...)
	least := 0
	for _, option := range slices.Concat(lists.Filter(rule.Cell.Options, s.subject.SupportsOption(rule)), drawn) {
		t.Faults.Script.May = append(t.Faults.Script.May, option.Name)
		least = max(least, option.MinNodes)
	}
	if slices.Contains(t.Faults.Script.May, stages.Removals.Name) && oneIn(removalChance) {
		least = max(least, subject.CalibrationNodes+1)
	}
	if size := s.subject.SizeOfAtLeast(rule, least); size > t.Plan.Nodes {
		t.Plan.Nodes = size
		t.Plan.Hosts = s.subject.Plan.Hosts[:min(len(s.subject.Plan.Hosts), t.Plan.Nodes)]
	}
	repeating := lists.Filter(s.subject.System.Workloads, func(name string) bool {
		return slices.Contains(showRepetitions, name)
	})
	if len(repeating) > 0 && oneIn(repetitionChance) && !isLarge {
		t.Plan.Workload = repeating[random.IntN(len(repeating))]
	} else {
		wantsLarge := isLarge || (rule.Cell.Snapshots || rule.Batches) && oneIn(largeValuesChance)
		s.varyRegisters(&t.Plan, wantsLarge)
	}
	if t.Options().Validate(t.Plan) != nil {
		// The system or the user rules out one of these choices.
		t, _ = s.subject.ScriptTest(plain, seed)
	}
	return t
}

// takeLargeEntries reports whether the entries of a cell must exceed the limit of a message. That is so for the first
// short cell, because such a bug stops the cluster, and the proof of that takes most of a minute.
func (s *Source) takeLargeEntries(rule rules.Rule) bool {
	if s.hadLargeEntries || rule.Repeats > 0 {
		return false
	}
	s.hadLargeEntries = true
	return true
}

// drawOptions draws at most one second procedure for the test of a cell, and some hardships.
func (s *Source) drawOptions(rule rules.Rule, random *rand.Rand) (drawn []stages.Option) {
	overlaps := lists.Filter(rule.Cell.Overlaps, s.subject.SupportsOption(rule))
	if len(overlaps) > 0 && random.IntN(soleProcedureChance) > 0 {
		drawn = append(drawn, overlaps[random.IntN(len(overlaps))])
	}
	for _, hardship := range lists.Filter(stages.Hardships, s.subject.SupportsOption(rule)) {
		if random.IntN(hardshipChance) == 0 {
			drawn = append(drawn, hardship)
		}
	}
	return drawn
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
func (s *Source) varyThresholds(plan *harness.Plan, rule rules.Rule, random *rand.Rand) {
	for _, setting := range s.subject.System.Settings {
		if values := thresholdsFor(rule, setting); len(values) > 0 {
			isOwn := func(entry string) bool { return strings.HasPrefix(entry, setting.Name+"=") }
			value := values[random.IntN(len(values))]
			plan.Settings = append(slices.DeleteFunc(plan.Settings, isOwn), setting.Name+"="+value)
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
		return lists.Filter(setting.Values, func(value string) bool { return value == subject.LowThreshold(setting.Values) })
	case keepSetting.MatchString(setting.Name) && rule.Cell.KeepsLog:
		return within(mostThreshold, math.MaxInt)
	case keepSetting.MatchString(setting.Name) && !rule.Cell.CatchesUp:
		return within(0, subject.MinThreshold)
	case keepSetting.MatchString(setting.Name):
		return within(0, mostThreshold)
	case trial.SnapshotSetting.MatchString(setting.Name) && rule.Cell.CatchesUp:
		return within(leastThreshold, mostThreshold)
	}
	return nil
}

// showRepetitions are the workloads in which a write that is applied twice has another result.
var showRepetitions = []string{"list-append", "counter"}

// varyRegisters lets the registers of a plan be deleted, and have large values if that is wanted.
func (s *Source) varyRegisters(plan *harness.Plan, isLarge bool) {
	if !s.subject.Set[plankey.Deletes] {
		plan.Deletes = s.subject.System.Deletes
	}
	if isLarge && !s.subject.Set[plankey.ValueSize] {
		plan.ValueSize = harness.Bytes(min(s.subject.System.MaxValueSize, largeValueSize))
	}
}
