package sources

// This file draws variants of a test that has found a bug.
//
// A seed gives the same history only with the same builds of the system and of Capsize, and a shrunk test has just
// enough time for that one history. So another build needs many attempts, and more room. A variant has the same faults
// in the same order, but other seeds and other times between them, and it may repeat them.

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// nearbyTest is the part of a test that its variants change.
type nearbyTest struct {
	Faults    schedule.Schedule
	TimeLimit time.Duration
}

// The bounds of a variant. Times mostly grow, because shrinking has made them as short as possible.
const (
	// One variant in unchangedOneIn differs only in its seeds.
	unchangedOneIn = 8
	// Each time between two steps is multiplied by a factor in this range.
	minFactor, maxFactor = 0.7, 3.0
	// maxRounds is how often a variant may play the steps of the test. Each round is a further attempt at the bug that
	// needs no new cluster.
	maxRounds = 4
	// maxLength limits a variant with several rounds. A longer test already has room for many attempts.
	maxLength = 30 * time.Second
	// The election time of a script is multiplied by a factor in this range, because it comes from a measurement that
	// has about this error.
	minElectionFactor, maxElectionFactor = 0.8, 1.5
	// [nearbyTest.Similar] draws a deviation from this range. It then multiplies or divides each time by at most
	// 1+deviation.
	minDeviation, maxDeviation = 0.01, 0.5
)

// Variant returns the variant of the test that seed selects. It does not modify t.
func (t nearbyTest) Variant(seed uint64) nearbyTest {
	random := rand.New(rand.NewPCG(seed, 0))
	t.Faults.Seed = seed
	if random.IntN(unchangedOneIn) == 0 {
		return t
	}
	if t.Faults.Script != nil {
		return t.withOtherElection(random)
	}
	rounds := 1
	if !t.hasOvertime() && !slices.ContainsFunc(t.Faults.Steps, hasLastingEffect) {
		rounds += random.IntN(maxRounds)
	}
	variant := t.withoutSteps()
	for range rounds {
		variant.TimeLimit += margin(t, random)
		variant.addRound(t, func() float64 { return between(random, minFactor, maxFactor) })
		variant.addLastMargin(t, random)
		if variant.TimeLimit+t.TimeLimit > maxLength {
			// Another round would probably make the variant too long.
			break
		}
	}
	return variant
}

// Similar returns a variant for the original seed of the test, whose times differ only a little. After a small edit of
// the system, that seed still chooses the same nodes, operations and timeouts, which a rare bug may all need. The
// argument selects only the new times.
func (t nearbyTest) Similar(seed uint64) nearbyTest {
	random := rand.New(rand.NewPCG(seed, 0))
	if t.Faults.Script != nil {
		return t.withOtherElection(random)
	}
	largestFactor := 1 + between(random, minDeviation, maxDeviation)
	variant := t.withoutSteps()
	variant.addRound(t, func() float64 { return between(random, 1/largestFactor, largestFactor) })
	variant.addLastMargin(t, random)
	return variant
}

// withOtherElection returns the test with another election time for its script, which it must have. A script derives
// its times from that one.
func (t nearbyTest) withOtherElection(random *rand.Rand) nearbyTest {
	script := *t.Faults.Script
	script.Election = scale(script.Election, between(random, minElectionFactor, maxElectionFactor))
	t.Faults.Script = &script
	return t
}

// withoutSteps returns the test without steps and with a time limit of 0, so that rounds can be added to it.
func (t nearbyTest) withoutSteps() nearbyTest {
	t.Faults.Steps = nil
	t.Faults.Coverage = nil
	t.TimeLimit = 0
	return t
}

// hasOvertime reports whether a step outlasts the time limit. It does so to show that a quorum is stuck, for which the
// clients continue.
func (t nearbyTest) hasOvertime() bool {
	return slices.ContainsFunc(t.Faults.Steps, func(step schedule.Step) bool {
		return !step.DuringStart && endOf(step) > t.TimeLimit
	})
}

// stretchedTimes maps the time limit of a test, and each beginning and end of a step, to its time in a round that
// begins at start. Each gap between two of these instants gets a factor of its own, so the steps keep their order, and
// the same ones overlap. The gaps after the time limit stay as long as they are.
func (t nearbyTest) stretchedTimes(start time.Duration, factor func() float64) map[time.Duration]time.Duration {
	instants := []time.Duration{t.TimeLimit}
	for _, step := range t.Faults.Steps {
		instants = append(instants, step.At, endOf(step))
	}
	slices.Sort(instants)

	moved := make(map[time.Duration]time.Duration)
	var previous time.Duration
	now := start
	for _, at := range slices.Compact(instants) {
		gap := at - previous
		if at <= t.TimeLimit {
			gap = scale(gap, factor())
		}
		now += gap
		moved[at] = now
		previous = at
	}
	return moved
}

// addRound appends the steps of the original after the time limit of t, at the times of [nearbyTest.stretchedTimes],
// and moves the time limit to the end of that round.
func (t *nearbyTest) addRound(original nearbyTest, factor func() float64) {
	moved := original.stretchedTimes(t.TimeLimit, factor)
	for _, step := range original.Faults.Steps {
		if step.DuringStart {
			// The times of such a step do not count from the start of the clients, so it does not move.
			step.Duration = scale(step.Duration, factor())
			t.Faults.Steps = append(t.Faults.Steps, step)
			continue
		}
		step.Duration = moved[endOf(step)] - moved[step.At]
		step.At = moved[step.At]
		if !step.IsRandom() {
			// An entry lets the nemesis skip the step if the faults of an earlier round are still healing.
			step.Entry = step.Fault
		}
		t.Faults.Steps = append(t.Faults.Steps, step)
	}
	t.TimeLimit = moved[original.TimeLimit]
}

// addLastMargin lets the clients work after a round, unless a step of the round outlasts them.
func (t *nearbyTest) addLastMargin(original nearbyTest, random *rand.Rand) {
	if !original.hasOvertime() {
		t.TimeLimit += margin(original, random)
	}
}

// margin draws a time before or after a round, during which the clients work without faults. It is at most a quarter of
// the original test, or a second if that is longer.
func margin(original nearbyTest, random *rand.Rand) time.Duration {
	longest := max(original.TimeLimit/4, time.Second)
	return scale(longest, random.Float64())
}

// hasLastingEffect reports whether a step changes the cluster for good. Repeating such a step would give a different
// test, or one that a correct system need not survive.
func hasLastingEffect(step schedule.Step) bool {
	fault, known := schedule.Named(step.Fault)
	if !known || step.DuringStart {
		// Nothing says what an unknown fault leaves behind, and a cluster has only one first start.
		return true
	}
	about := fault.About()
	breaksAssumption := func(beyond func(schedule.Params) schedule.Assumption) bool {
		return beyond != nil && beyond(about.WithDefaults(step.Params)).Why != ""
	}
	changesCluster := about.ChangesMembers() || about.Upgrades() || step.IsEmergency()
	return changesCluster || breaksAssumption(about.Beyond) || breaksAssumption(about.BeyondOnLoss)
}

// between draws a factor from least to most, whose logarithm is uniformly distributed.
func between(random *rand.Rand, least, most float64) float64 {
	return least * math.Pow(most/least, random.Float64())
}

// scale multiplies d by factor, and rounds the result to whole milliseconds. The result is 0 only if d is.
func scale(d time.Duration, factor float64) time.Duration {
	if d == 0 {
		return 0
	}
	return max(time.Millisecond, time.Duration(float64(d)*factor).Round(time.Millisecond))
}

// endOf returns the time at which a step ends.
func endOf(step schedule.Step) time.Duration { return step.At + step.Duration }
