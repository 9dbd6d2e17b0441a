package search

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const (
	// A test lasts at least minLength, so that it has several faults.
	minLength = 5 * time.Second
	// minCheckTimeout is the shortest timeout that a checker gets.
	minCheckTimeout = 10 * time.Second
	// maxRejected is how many drawn plans in a row may be invalid, as are those with more nodes than a system file has.
	maxRejected = 100
)

// draw returns the next test of this shard.
func (s *search) draw() (next test, err error) {
	overhead := s.meanOverhead()
	s.mu.Lock()
	defer s.mu.Unlock()
	for range maxRejected {
		next = s.drawSeed(s.nextSeed(), overhead)
		if err = next.options().Validate(next.plan); err == nil {
			return next, nil
		}
		if s.withNodes(next.plan.Nodes).Validate() != nil {
			s.tally.LeaveOut(clustersOf(next.plan.Nodes) + ", which the description of the system does not allow")
		}
	}
	return test{}, err
}

// drawSeed returns the test of a seed. overhead is how long it takes to start, stop and judge a test.
func (s *search) drawSeed(seed uint64, overhead time.Duration) test {
	system := s.system
	preload := s.nextPreload()
	system.WantsAbsences = s.hasAbsences()
	if scripted, due := s.randomMoves(seed); due && !system.WantsAbsences && preload == 0 {
		return scripted
	}
	system.Events = s.coverage.events()
	system.Covered = s.coverage.Faults
	if s.drawnTests > 2*basicEvery && s.Budget >= minBudgetForProbes {
		// A short search has no time for a test in which a node misses a long backlog.
		system.BacklogRate = cmp.Or(s.timing.backlogRate, system.Throughput)
	}
	if system.WantsAbsences {
		// The test derives its rate from the time of an election.
		system.Throughput = cmp.Or(s.timing.backlogRate, system.Throughput)
	} else if s.timing.wallClock && s.drawnTests%basicEvery != busyAt {
		system.Throughput = min(system.Throughput, max(minQuietRate, quietOperations/system.ElectionOf(seed).Seconds()))
	}
	if !s.timing.wallClock && (s.drawnTests <= 2*basicEvery || s.withManyGroups > time.Since(s.started)/manyGroupsShare) {
		system.MaxGroups = min(system.MaxGroups, fewGroups)
	}
	system.Workloads = withMoreWatches(system.Workloads)
	if system.WantsAbsences && s.drawnTests == s.timing.absencesAt[0] && slices.Contains(system.Workloads, "watch") {
		// The scripts have snapshots too, but never below an open watch.
		system.Workloads = []string{"watch"}
	}
	// Many short tests find more than a few long ones, but starting and judging must stay below a quarter of the time.
	// The last ones end with the budget.
	left := max(s.left()-overhead, minLength)
	shortest := min(max(7*overhead/2, minLength), left)
	longest := min(max(shortest, s.Budget/4, 6*system.Election), left)
	plan, faults := s.drawPlan(seed, system)
	basicLength := min(max(20*system.ElectionOf(seed), shortest), longest)
	switch {
	case s.isDue(basicAt):
		plan, faults = s.basic(seed, system.Throughput, basicLength)
	case s.isDue(groupsAt) && system.MaxGroups > 1 && !s.set[plankey.RaftGroups]:
		plan, faults = s.basicWithGroups(seed, system.Throughput, basicLength)
	case preload > 0:
		system.Length = basicLength
		plan, faults = s.drawWithPreload(seed, system, preload)
	case plan.TimeLimit < shortest || plan.TimeLimit > longest:
		system.Length = min(max(plan.TimeLimit, shortest), max(shortest, 2*longest/3))
		plan, faults = s.drawPlan(seed, system)
	}
	s.scaleLimits(&plan, seed)
	s.allowForPreload(&plan)
	s.lowerSnapshots(&plan, librarySnapshots[s.drawnTests%uint64(len(librarySnapshots))])
	if !s.set[plankey.CheckTimeout] {
		// One history must not take the rest of the budget, or exceed it by much.
		plan.CheckTimeout = min(plan.CheckTimeout, max(minCheckTimeout, s.left()/8).Round(time.Second))
	}
	if len(faults.Steps) == 0 && plan.Schedule == "" && !s.described.Durable {
		// The run draws the faults itself.
		plan.Nemesis = s.survivable(plan.Nemesis)
	}
	return test{plan: plan, faults: faults, role: drawn}
}

// In real time the requests of a test take processor time from the faults of others. So most tests have only a number
// of operations for each election, and the one at busyAt among each [basicEvery] has the full rate.
const (
	quietOperations = 20
	minQuietRate    = 40
	busyAt          = 7
)

// withMoreWatches lists the workload watch several times among many others, because those share most of their code.
func withMoreWatches(workloads []string) []string {
	const workloadsPerCopy = 6
	if !slices.Contains(workloads, "watch") {
		return workloads
	}
	return slices.Concat(workloads, slices.Repeat([]string{"watch"}, len(workloads)/workloadsPerCopy))
}

// In virtual time a test with more than fewGroups can take as long as a hundred others. Such tests are drawn only after
// the first ones, and only while they have had less than one part in manyGroupsShare of the search.
const (
	fewGroups       = 8
	manyGroupsShare = 5
)

// basicEvery says how many tests there are for each basic one, which comes first.
const basicEvery = 8

// These are the positions of the tests with fixed faults among each [basicEvery] tests.
const (
	basicAt         = 1
	powerFailuresAt = 2
	groupsAt        = 3
)

// hasAbsences reports whether an absent node is to miss many changes in the next test. Without snapshots or changes of
// the members it would only get entries, which the other tests cover.
func (s *search) hasAbsences() bool {
	hasSnapshots := slices.ContainsFunc(s.system.Settings, func(own explore.Setting) bool { return own.Low != "" })
	isUseful := hasSnapshots || s.system.Works(withDefaults("remove"))
	return isUseful && slices.ContainsFunc(s.timing.absencesAt, s.isDue)
}

// isDue reports whether the next test has a position, and the user has left its faults to the search.
func (s *search) isDue(position uint64) bool {
	return s.drawnTests%basicEvery == position && !s.set.HasAny(plankey.ChoosesFaults)
}

const powerFailure, orderlyStop = "power-failure", "term"

// hasOnlyPowerFailures reports whether the next test has no other fault. Such a test follows each basic one.
func (s *search) hasOnlyPowerFailures() bool {
	return s.timing.testsPowerAlone && s.isDue(powerFailuresAt) && s.system.Works(withDefaults(powerFailure))
}

// hasOnlyStops reports whether the next test has only orderly stops. In real time a minute has too few faults to leave
// it to chance whether the code for a shutdown runs, so the first test whose faults are not fixed is such a test.
func (s *search) hasOnlyStops() bool {
	position := uint64(groupsAt)
	if s.system.MaxGroups > 1 {
		position = busyAt
	}
	isDue := s.drawnTests == position && s.isDue(position)
	return isDue && s.timing.wallClock && s.system.Works(withDefaults(orderlyStop))
}

// drawOnly draws a test that has a single kind of fault.
func (s *search) drawOnly(fault string, seed uint64, system explore.System) (harness.Plan, schedule.Schedule) {
	plan := s.Plan
	plan.Nemesis = []string{fault}
	return plan.Draw(seed, system, s.set.With(plankey.Nemesis).HasNamed)
}

// drawPlan draws the plan and the faults of the next test, unless that is a basic one.
func (s *search) drawPlan(seed uint64, system explore.System) (harness.Plan, schedule.Schedule) {
	if s.hasOnlyStops() {
		return s.drawOnly(orderlyStop, seed, system)
	}
	if !s.hasOnlyPowerFailures() {
		return s.Plan.Draw(seed, system, s.set.HasNamed)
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

// basic returns the test of checker run without flags, at the pace of the system. Most bugs need no more than that, and
// a short search has too few tests to leave it to chance whether one of them isolates a leader that has clients.
func (s *search) basic(seed uint64, rate float64, length time.Duration) (harness.Plan, schedule.Schedule) {
	election := s.system.ElectionOf(seed).Round(time.Millisecond)
	plan := s.Plan
	plan.NemesisInterval = 3 * election
	plan.NemesisOverlap = 1
	if !s.set[plankey.Nodes] {
		plan.Nodes = s.calibrationPlan().Nodes
	}
	if !s.set[plankey.TimeLimit] {
		plan.TimeLimit = length.Round(time.Millisecond)
	}
	if !s.set[plankey.Rate] {
		plan.Rate = max(1, math.Round(rate))
	}
	if !s.set[plankey.ExtraClients] {
		plan.ExtraClients = !s.set[plankey.Concurrency]
	}
	if !s.set[plankey.OpTimeout] {
		// Clients must not wait for a deposed leader until it has noticed.
		plan.OpTimeout = min(max(election/4, 10*s.system.Latency), plan.OpTimeout).Round(time.Millisecond)
	}
	fixed := s.set.With(plankey.All...)
	fixed[plankey.MinOK] = s.set[plankey.MinOK]
	return plan.Draw(seed, s.system, fixed.HasNamed)
}

// basicWithGroups is like [search.basic], but has several Raft groups that often take snapshots. The scripts have one
// group, so without this test a short search would seldom see the groups share their files and connections.
func (s *search) basicWithGroups(seed uint64, rate float64, length time.Duration) (harness.Plan, schedule.Schedule) {
	groups := min(s.system.MaxGroups, fewGroups)
	plan, faults := s.basic(seed, min(rate*float64(groups), s.system.Throughput), length)
	plan.Groups = groups
	plan.ExtraClients = s.Plan.ExtraClients
	s.lowerSnapshotSettings(&plan)
	return plan, faults
}

// lowerSnapshotSettings gives a drawn plan the values that make snapshots frequent.
func (s *search) lowerSnapshotSettings(plan *harness.Plan) {
	for _, setting := range s.system.Settings {
		if setting.Low != "" {
			drawn := slices.IndexFunc(plan.Settings, func(entry string) bool {
				return strings.HasPrefix(entry, setting.Name+"=")
			})
			plan.Settings[drawn] = setting.Name + "=" + setting.Low
		}
	}
}

// nextSeed returns the seed of the next test of this shard. The seeds of a search are consecutive, and begin at a
// random number so that searches with similar seeds share no tests.
func (s *search) nextSeed() uint64 {
	s.drawnTests++
	return rand.New(rand.NewPCG(s.Plan.Seed, 0)).Uint64N(1<<31) + s.drawnTests*uint64(s.Shards) + uint64(s.Shard)
}
