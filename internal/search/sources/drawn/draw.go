package drawn

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const (
	// A test lasts at least minLength, so that it has several faults.
	minLength = 5 * time.Second
	// minCheckTimeout is the shortest timeout that a checker gets.
	minCheckTimeout = 10 * time.Second
	// maxRejected is how many drawn plans in a row may be invalid. A plan is invalid if, for example, it has more nodes
	// than the system file allows.
	maxRejected = 100
	// basicElections is the length of a basic test in elections, which leaves time for several faults.
	basicElections = 20
	// earlyTests is the number of drawn tests at the start of a search that avoid the most expensive features.
	earlyTests = 2 * subject.BasicEvery
)

// In virtual time a test with more than fewGroups can take as long as a hundred others. Such tests are drawn only after
// earlyTests, and only while they have had less than one part in manyGroupsShare of the search.
const (
	fewGroups       = 8
	manyGroupsShare = 5
)

// These faults get tests in which there is no other fault.
const powerFailure, orderlyStop = "power-failure", "term"

// drawSeed returns the test of a seed. Its position in the sequence decides which kind of test it is. overhead is how
// long it takes to start, stop and judge a test.
func (s *Source) drawSeed(seed uint64, overhead time.Duration) trial.Test {
	system := s.subject.System
	preload := s.nextPreload()
	system.WantsAbsences = s.hasAbsences()
	if scripted, due := s.randomMoves(seed); due && !system.WantsAbsences && preload == 0 {
		return scripted
	}
	s.adaptToPosition(&system, seed)

	shortest, longest := s.lengthBounds(overhead)
	plan, faults := s.drawPlan(seed, system)
	basicLength := min(max(basicElections*system.ElectionOf(seed), shortest), longest)
	switch {
	case s.isDue(basicAt):
		plan, faults = s.subject.Basic(seed, system.Throughput, basicLength)
	case s.isDue(groupsAt) && system.MaxGroups > 1 && !s.subject.Set[plankey.RaftGroups]:
		plan, faults = s.basicWithGroups(seed, system.Throughput, basicLength)
	case preload > 0:
		system.Length = basicLength
		plan, faults = s.drawWithPreload(seed, system, preload)
	case plan.TimeLimit < shortest || plan.TimeLimit > longest:
		// Draw the test again with a suitable length. A time limit can be drawn as 3/2 of system.Length, so that must not
		// exceed 2/3 of the longest one.
		system.Length = min(max(plan.TimeLimit, shortest), max(shortest, 2*longest/3))
		plan, faults = s.drawPlan(seed, system)
	}
	s.scaleLimits(&plan, seed)
	s.allowForPreload(&plan)
	s.subject.LowerSnapshots(&plan, librarySnapshots[s.subject.DrawnTests%uint64(len(librarySnapshots))])
	if !s.subject.Set[plankey.CheckTimeout] {
		// One history must not take the rest of the budget, or exceed it by much.
		plan.CheckTimeout = min(plan.CheckTimeout, max(minCheckTimeout, s.subject.Left()/8).Round(time.Second))
	}
	if len(faults.Steps) == 0 && plan.Schedule == "" && !s.subject.Described.Durable {
		// The run draws the faults itself.
		plan.Nemesis = s.subject.Survivable(plan.Nemesis)
	}
	return trial.Test{Plan: plan, Faults: faults, Role: trial.Drawn}
}

// lengthBounds returns the shortest and the longest time for which the clients of the next test should run. overhead is
// how long it takes to start, stop and judge a test.
func (s *Source) lengthBounds(overhead time.Duration) (shortest, longest time.Duration) {
	// The last tests end with the budget.
	left := max(s.subject.Left()-overhead, minLength)
	// Many short tests find more than a few long ones, but the overhead must stay below a quarter of the time.
	shortest = min(max(7*overhead/2, minLength), left)
	// A test gets at most a quarter of the budget, unless that is too short for six elections.
	longest = min(max(shortest, s.subject.Budget/4, 6*s.subject.System.Election), left)
	return shortest, longest
}

// adaptToPosition changes the description of the system for the next test: it adds what earlier tests have seen, and
// limits the rate, the groups and the workloads to those that suit the position of the test in the search.
func (s *Source) adaptToPosition(system *explore.System, seed uint64) {
	system.Events = s.progress.Events()
	system.Covered = s.progress.Faults()
	isEarly := s.subject.DrawnTests <= earlyTests
	if !isEarly && s.subject.Budget >= subject.MinBudgetForProbes {
		// A short search has no time for a test in which a node misses a long backlog.
		system.BacklogRate = cmp.Or(s.subject.Timing.BacklogRate, system.Throughput)
	}
	if system.WantsAbsences {
		// The test derives its rate from the time of an election.
		system.Throughput = cmp.Or(s.subject.Timing.BacklogRate, system.Throughput)
	} else if s.subject.Timing.WallClock && s.subject.DrawnTests%subject.BasicEvery != busyAt {
		quietRate := max(subject.MinQuietRate, quietOperations/system.ElectionOf(seed).Seconds())
		system.Throughput = min(system.Throughput, quietRate)
	}
	groupsHadTheirShare := s.manyGroupsTook > time.Since(s.subject.Started)/manyGroupsShare
	avoidsManyGroups := isEarly || groupsHadTheirShare
	if !s.subject.Timing.WallClock && avoidsManyGroups {
		system.MaxGroups = min(system.MaxGroups, fewGroups)
	}
	system.Workloads = withMoreWatches(system.Workloads)
	hasFirstAbsences := system.WantsAbsences && s.subject.DrawnTests == s.subject.Timing.AbsencesAt[0]
	if hasFirstAbsences && slices.Contains(system.Workloads, "watch") {
		// The scripts have snapshots too, but never below an open watch.
		system.Workloads = []string{"watch"}
	}
}

// withMoreWatches lists the workload watch several times among many others, because the others share most of their
// code, so each of them needs fewer tests.
func withMoreWatches(workloads []string) []string {
	const workloadsPerCopy = 6
	if !slices.Contains(workloads, "watch") {
		return workloads
	}
	return slices.Concat(workloads, slices.Repeat([]string{"watch"}, len(workloads)/workloadsPerCopy))
}

// drawOnly draws a test that has a single kind of fault.
func (s *Source) drawOnly(fault string, seed uint64, system explore.System) (harness.Plan, schedule.Schedule) {
	plan := s.subject.Plan
	plan.Nemesis = []string{fault}
	return plan.Draw(seed, system, s.subject.Set.With(plankey.Nemesis).HasNamed)
}

// drawPlan draws the plan and the faults of an ordinary test. At the positions that are reserved for orderly stops or
// for power failures, the test has no other fault.
func (s *Source) drawPlan(seed uint64, system explore.System) (harness.Plan, schedule.Schedule) {
	if s.hasOnlyStops() {
		return s.drawOnly(orderlyStop, seed, system)
	}
	if !s.hasOnlyPowerFailures() {
		return s.subject.Plan.Draw(seed, system, s.subject.Set.HasNamed)
	}
	plan, faults := s.drawOnly(powerFailure, seed, system)
	// A file that a node writes only at its first start is durable after its first power failure. So that one hits all
	// nodes, and loses pages, which leaves such a file empty on some nodes and full of zeros on others.
	first := slices.IndexFunc(faults.Steps, func(step schedule.Step) bool { return step.When == nil })
	if first >= 0 {
		faults.Steps[first].Target = schedule.All
		faults.Steps[first].Params = schedule.Params{"lost": faultspec.PowerPages}
	}
	return plan, faults
}

// basicWithGroups is like [subject.Subject.Basic], but has several Raft groups that often take snapshots. The scripts
// have one group, so without this test a short search would seldom see the groups share their files and connections.
func (s *Source) basicWithGroups(seed uint64, rate float64, length time.Duration) (harness.Plan, schedule.Schedule) {
	groups := min(s.subject.System.MaxGroups, fewGroups)
	plan, faults := s.subject.Basic(seed, min(rate*float64(groups), s.subject.System.Throughput), length)
	plan.Groups = groups
	plan.ExtraClients = s.subject.Plan.ExtraClients
	s.lowerSnapshotSettings(&plan)
	return plan, faults
}

// lowerSnapshotSettings gives a plan the values that make snapshots frequent. The plan must be a drawn one, which has
// an entry for each setting of the system.
func (s *Source) lowerSnapshotSettings(plan *harness.Plan) {
	for _, setting := range s.subject.System.Settings {
		if setting.Low != "" {
			drawn := slices.IndexFunc(plan.Settings, func(entry string) bool {
				return strings.HasPrefix(entry, setting.Name+"=")
			})
			plan.Settings[drawn] = setting.Name + "=" + setting.Low
		}
	}
}

// librarySnapshots has the values of --library-snapshots that the drawn tests get in turn, beginning with the second
// one. Some tests leave the program as it is, because frequent snapshots hide the bugs of long logs. The number of
// values has no common divisor with [subject.BasicEvery], so each kind of test gets all of them.
var librarySnapshots = []int{0, 20, 50, 10, 0, 100, 1000}

// randomMoves returns a test whose script draws its moves, if one is due.
func (s *Source) randomMoves(seed uint64) (t trial.Test, due bool) {
	every := s.subject.Timing.MovesEvery
	if s.subject.DrawnTests%every != randomMovesAt%every || !s.subject.HasScripts() {
		return t, false
	}
	turn := s.subject.DrawnTests / every
	kinds := uint64(len(rules.Random))
	// Each script in rules.Random has more kinds of crashes than the one before. They take turns, because crashes can
	// hide what partitions cause. If the system does not support a script, the one before it is tried.
	for _, rule := range slices.Backward(rules.Random[:kinds-turn%kinds]) {
		// ScriptTest makes snapshots frequent if the rule says that it needs them, which it does in every second turn.
		rule.Snapshots = turn%2 == 1
		if t, support := s.subject.ScriptTest(rule, seed); support.Works {
			t.Plan.Settings = append(t.Plan.Settings, s.subject.System.DrawHabits(seed)...)
			return t, true
		}
	}
	return t, false
}

// scaleLimits adapts the limits of a test in real time to the time of an election with its settings, because the longer
// a stuck cluster is given, the likelier a chance election repairs it. The factor has a lower bound, because not all
// timers of a system become shorter with its elections.
func (s *Source) scaleLimits(plan *harness.Plan, seed uint64) {
	if !s.subject.Timing.WallClock {
		return
	}
	const leastFactor = 0.4
	factor := max(float64(s.subject.System.ElectionOf(seed))/float64(s.subject.System.Election), leastFactor)
	limits := map[*plankey.Key]*time.Duration{
		plankey.RecoveryLimit: &plan.RecoveryLimit, plankey.ReadyLimit: &plan.ReadyLimit,
	}
	for key, limit := range limits {
		if !s.subject.Set[key] {
			*limit = max(subject.MinLimit, time.Duration(factor*float64(*limit))).Round(time.Second)
		}
	}
}
