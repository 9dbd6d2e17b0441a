package drawn

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/sizes"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const (
	// A test lasts at least minLength, so that it has several faults.
	minLength = 5 * time.Second
	// The timeout of a checker is lowered to one part in checkShare of the remaining budget, but not below
	// minCheckTimeout.
	checkShare      = 8
	minCheckTimeout = 10 * time.Second
	// maxRejected is how many drawn plans in a row may be invalid. A plan is invalid if, for example, it has more nodes
	// than the system file allows.
	maxRejected = 100
	// basicElections is the length of a basic test in elections, which leaves time for several faults.
	basicElections = 20
	// earlyTests is the number of drawn tests at the start of a search that avoid the most expensive features.
	earlyTests = 2 * subject.BasicEvery
)

// These values bound the time for which the clients of a test run. They are rules of thumb.
const (
	// Many short tests find more than a few long ones, but each of them pays the overhead of starting, stopping and
	// judging. So the clients run for at least minLengthInOverheads times the overhead. With a lower value, more of the
	// budget would go to overhead, and with a higher one there would be fewer tests.
	minLengthInOverheads = 3.5
	// A test gets at most one part in longestTestShare of the budget, so that a search has several tests. It may always
	// last for electionsBeyondShare elections, so that a slow system can still elect several leaders.
	longestTestShare     = 4
	electionsBeyondShare = 6
	// maxTimeLimitFactor is the factor by which a drawn time limit can exceed [explore.System.Length].
	maxTimeLimitFactor = 1.5
)

// minLimitFactor is the lowest factor by which scaleLimits multiplies a limit. Not all timers of a system become
// shorter with its elections, so with a much lower factor a healthy cluster could miss its limits.
const minLimitFactor = 0.4

// quietOperations is the number of operations per election time in most tests in real time. It is low, because the
// requests of one test take processor time from the other tests.
const quietOperations = 20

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

	plan, faults := s.drawForPosition(seed, system, preload, overhead)
	s.scaleLimits(&plan, seed)
	s.allowForPreload(&plan)
	s.limitCheckTimeout(&plan)
	s.subject.LowerSnapshots(&plan, librarySnapshots[s.subject.DrawnTests%uint64(len(librarySnapshots))])
	runDrawsFaults := len(faults.Steps) == 0 && plan.Schedule == ""
	if runDrawsFaults && !s.subject.Described.Durable {
		// The run must not draw a fault that the system does not claim to survive.
		plan.Nemesis = s.subject.Survivable(plan.Nemesis)
	}
	return trial.Test{Plan: plan, Faults: faults, Role: trial.Drawn}
}

// drawForPosition draws the kind of test that is due: a basic test, a basic test with several groups, a test with a
// preload, or else an ordinary one.
func (s *Source) drawForPosition(
	seed uint64, system explore.System, preload sizes.Bytes, overhead time.Duration,
) (plans.Plan, schedule.Schedule) {
	shortest, longest := s.lengthBounds(overhead)
	basicLength := min(max(basicElections*system.ElectionOf(seed), shortest), longest)
	mayChooseGroups := system.MaxGroups > 1 && !s.subject.Set[plankey.RaftGroups]
	switch {
	case s.isDue(basicAt):
		return s.subject.Basic(seed, system.Throughput, basicLength)
	case s.isDue(groupsAt) && mayChooseGroups:
		return s.basicWithGroups(seed, system.Throughput, basicLength)
	case preload > 0:
		system.Length = basicLength
		return s.drawWithPreload(seed, system, preload)
	default:
		return s.drawNearBounds(seed, system, shortest, longest)
	}
}

// drawNearBounds draws an ordinary test. If its time limit is not between shortest and longest, it draws the test once
// more with a length that is. The second time limit is drawn around that length, so it may still miss the bounds.
func (s *Source) drawNearBounds(
	seed uint64, system explore.System, shortest, longest time.Duration,
) (plans.Plan, schedule.Schedule) {
	plan, faults := s.drawPlan(seed, system)
	if shortest <= plan.TimeLimit && plan.TimeLimit <= longest {
		return plan, faults
	}
	maxLength := time.Duration(float64(longest) / maxTimeLimitFactor)
	system.Length = max(shortest, min(plan.TimeLimit, maxLength))
	return s.drawPlan(seed, system)
}

// limitCheckTimeout keeps the check of one history from taking the rest of the budget, or from exceeding it by much. It
// keeps a timeout that the user has set.
func (s *Source) limitCheckTimeout(plan *plans.Plan) {
	if s.subject.Set[plankey.CheckTimeout] {
		return
	}
	limit := max(minCheckTimeout, s.subject.Left()/checkShare).Round(time.Second)
	plan.CheckTimeout = min(plan.CheckTimeout, limit)
}

// lengthBounds returns the shortest and the longest time for which the clients of the next test should run. overhead is
// how long it takes to start, stop and judge a test.
func (s *Source) lengthBounds(overhead time.Duration) (shortest, longest time.Duration) {
	if !s.subject.Timing.WallClock {
		// All the time of a simulation is computation, so what exceeds its length would only grow with a longer test.
		overhead = 0
	}
	// The last tests end with the budget.
	left := max(s.inTestTime(s.subject.Left()-overhead), minLength)
	shortest = min(max(time.Duration(minLengthInOverheads*float64(overhead)), minLength), left)
	shareOfBudget := s.inTestTime(s.subject.Budget) / longestTestShare
	longest = min(max(shortest, shareOfBudget, electionsBeyondShare*s.subject.System.Election), left)
	return shortest, longest
}

// inTestTime returns how much time passes for the tests in a span of real time. That is less than the span if a
// simulation is slower than real time, as it is for a virtual machine under the supervisor.
func (s *Source) inTestTime(span time.Duration) time.Duration {
	if s.subject.Timing.WallClock {
		return span
	}
	return time.Duration(float64(span) / max(s.progress.Slowness(), 1))
}

// adaptToPosition changes the description of the system for the next test: it adds what earlier tests have seen, and
// limits the rate, the groups and the workloads to those that suit the position of the test in the search.
func (s *Source) adaptToPosition(system *explore.System, seed uint64) {
	system.Events = s.progress.Events()
	system.Covered = s.progress.Faults()
	system.Throughput = s.nextThroughput(system, seed)
	// A short search has no time for a test in which a node misses a long backlog.
	if !s.isEarly() && s.inTestTime(s.subject.Budget) >= subject.MinBudgetForProbes {
		system.BacklogRate = cmp.Or(s.subject.Timing.BacklogRate, s.subject.System.Throughput)
	}
	if s.avoidsManyGroups() {
		system.MaxGroups = min(system.MaxGroups, fewGroups)
	}
	system.Workloads = s.nextWorkloads(system)
}

// isEarly reports whether the next test is one of the first earlyTests.
func (s *Source) isEarly() bool { return s.subject.DrawnTests <= earlyTests }

// nextThroughput returns the number of operations per second that the next test may use.
func (s *Source) nextThroughput(system *explore.System, seed uint64) float64 {
	isBusy := s.subject.DrawnTests%subject.BasicEvery == busyAt
	switch {
	case system.WantsAbsences:
		// Such a test derives its rate from the time of an election, so this is only an upper bound.
		return cmp.Or(s.subject.Timing.BacklogRate, system.Throughput)
	case s.subject.Timing.WallClock && !isBusy:
		quietRate := max(subject.MinQuietRate, quietOperations/system.ElectionOf(seed).Seconds())
		return min(system.Throughput, quietRate)
	default:
		return system.Throughput
	}
}

// avoidsManyGroups reports whether the next test is limited to fewGroups.
func (s *Source) avoidsManyGroups() bool {
	if s.subject.Timing.WallClock {
		return false
	}
	hadTheirShare := s.manyGroupsTook > time.Since(s.subject.Started)/manyGroupsShare
	return s.isEarly() || hadTheirShare
}

// nextWorkloads returns the workloads from which the next test draws. The first test with absences has watches if the
// system does, because the scripts cause snapshots too, but never while a watch is open.
func (s *Source) nextWorkloads(system *explore.System) []string {
	hasFirstAbsences := system.WantsAbsences && s.subject.DrawnTests == s.subject.Timing.AbsencesAt[0]
	if hasFirstAbsences && slices.Contains(system.Workloads, "watch") {
		return []string{"watch"}
	}
	if slices.Contains(system.Workloads, declared.Model) {
		// The user's own promises get at least half of the tests.
		return slices.Concat(system.Workloads, slices.Repeat([]string{declared.Model}, len(system.Workloads)))
	}
	return withMoreWatches(system.Workloads)
}

// withMoreWatches lists the workload watch several times among many others, because the others share most of their
// code, so each of them needs fewer tests.
func withMoreWatches(workloads []string) []string {
	// The list gets one more copy of watch for every workloadsPerCopy workloads. A lower value favours watches more.
	const workloadsPerCopy = 6
	if !slices.Contains(workloads, "watch") {
		return workloads
	}
	return slices.Concat(workloads, slices.Repeat([]string{"watch"}, len(workloads)/workloadsPerCopy))
}

// drawOnly draws a test that has a single kind of fault.
func (s *Source) drawOnly(fault string, seed uint64, system explore.System) (plans.Plan, schedule.Schedule) {
	plan := s.subject.Plan
	plan.Nemesis = []string{fault}
	return s.subject.Draw(plan, seed, system, s.subject.Set.With(plankey.Nemesis))
}

// drawPlan draws the plan and the faults of an ordinary test. At the positions that are reserved for orderly stops or
// for power failures, the test has no other fault.
func (s *Source) drawPlan(seed uint64, system explore.System) (plans.Plan, schedule.Schedule) {
	if s.hasOnlyStops() {
		return s.drawOnly(orderlyStop, seed, system)
	}
	if !s.hasOnlyPowerFailures() {
		return s.subject.Draw(s.subject.Plan, seed, system, s.subject.Set)
	}
	plan, faults := s.drawOnly(powerFailure, seed, system)
	// Some files are written only at the first start of a node. Only its first power failure can show that such a file
	// was not synced, because whatever survives that one is durable. So the first timed step hits all nodes. It loses
	// pages, which leaves such a file empty on some nodes and full of zeros on others.
	first := slices.IndexFunc(faults.Steps, func(step schedule.Step) bool { return step.When == nil })
	if first >= 0 {
		faults.Steps[first].Target = schedule.All
		faults.Steps[first].Params = schedule.Params{"lost": faultspec.PowerPages}
	}
	return plan, faults
}

// basicWithGroups is like [subject.Subject.Basic], but has several Raft groups that often take snapshots. The scripts
// have one group, so without this test a short search would seldom see the groups share their files and connections.
func (s *Source) basicWithGroups(seed uint64, rate float64, length time.Duration) (plans.Plan, schedule.Schedule) {
	groups := min(s.subject.System.MaxGroups, fewGroups)
	plan, faults := s.subject.Basic(seed, min(rate*float64(groups), s.subject.System.Throughput), length)
	plan.Groups = groups
	plan.ExtraClients = s.subject.Plan.ExtraClients
	s.lowerSnapshotSettings(&plan)
	return plan, faults
}

// lowerSnapshotSettings replaces the values that were drawn for the settings of a plan with those that make snapshots
// frequent.
func (s *Source) lowerSnapshotSettings(plan *plans.Plan) {
	for _, setting := range s.subject.System.Settings {
		if setting.Low != "" {
			replaceValue(plan.Settings, setting.Name, setting.Low)
		}
	}
}

// replaceValue changes the first of the entries NAME=VALUE that has the given name. It does nothing if there is none.
func replaceValue(entries []string, name, value string) {
	prefix := name + "="
	if i := slices.IndexFunc(entries, func(entry string) bool { return strings.HasPrefix(entry, prefix) }); i >= 0 {
		entries[i] = prefix + value
	}
}

// librarySnapshots has the values of --library-snapshots that the drawn tests get in turn. The tests are numbered from
// 1, so the first one gets the value at index 1. The value 0 leaves the program as it is, because frequent snapshots
// hide the bugs of long logs. The number of values has no common divisor with [subject.BasicEvery], so each kind of
// test gets all of them.
var librarySnapshots = []int{0, 20, 50, 10, 0, 100, 1000}

// randomMoves returns a test whose script draws its moves, if one is due.
func (s *Source) randomMoves(seed uint64) (t trial.Test, due bool) {
	every := s.subject.Timing.MovesEvery
	if s.subject.DrawnTests%every != randomMovesAt%every || !s.subject.HasScripts() {
		return t, false
	}
	turn := s.subject.DrawnTests / every
	for _, rule := range randomRulesAt(turn) {
		// Every second turn has frequent snapshots, which ScriptTest arranges for a rule that says that it needs them.
		rule.Snapshots = turn%2 == 1
		if t, support := s.subject.ScriptTest(rule, seed); support.Works {
			t.Plan.Settings = append(t.Plan.Settings, s.subject.System.DrawHabits(seed)...)
			return t, true
		}
	}
	return t, false
}

// randomRulesAt returns the scripts with random moves in the order in which a turn tries them, until the system
// supports one. Each script in [rules.Random] has more kinds of crashes than the one before. They take turns in being
// tried first, because crashes can hide what partitions cause:
//
//	turns 0, 3, 6, ...: with power loss, with restarts, without crashes
//	turns 1, 4, 7, ...: with restarts, without crashes
//	turns 2, 5, 8, ...: without crashes
func randomRulesAt(turn uint64) []rules.Rule {
	mostCrashesFirst := slices.Clone(rules.Random)
	slices.Reverse(mostCrashesFirst)
	skipped := turn % uint64(len(mostCrashesFirst))
	return mostCrashesFirst[skipped:]
}

// scaleLimits adapts the limits of a test in real time to the time of an election with its settings, because the longer
// a stuck cluster is given, the likelier a chance election repairs it. It keeps a limit that the user has set,
// and shortens none below its default.
func (s *Source) scaleLimits(plan *plans.Plan, seed uint64) {
	if !s.subject.Timing.WallClock {
		return
	}
	factor := max(float64(s.subject.System.ElectionOf(seed))/float64(s.subject.System.Election), minLimitFactor)
	scale := func(key *plankey.Key, limit *time.Duration, least time.Duration) {
		if !s.subject.Set[key] {
			*limit = max(least, time.Duration(factor*float64(*limit))).Round(time.Second)
		}
	}
	scale(plankey.RecoveryLimit, &plan.RecoveryLimit, plans.Default().RecoveryLimit)
	scale(plankey.ReadyLimit, &plan.ReadyLimit, plans.Default().ReadyLimit)
}
