// Package explore chooses the tests of a search for bugs, for real and virtual time alike. [Draw] makes a test from a
// seed and a description of the system. It runs nothing, and its result is the same on every machine.
//
// No single test reveals every bug: frequent snapshots hide bugs in the repair of logs, and frequent elections hide a
// leader that waits forever. So each test omits most features and takes the others to an extreme (Groce et al., Swarm
// Testing, ISSTA 2012), and each quantity is drawn from several orders of magnitude.
//
// The faults of a test are arranged in lanes or in rounds. A lane is a sequence of steps that follow one another, and
// several lanes run side by side. A round is a few overlapping steps, and the next round waits until the cluster has
// recovered. Each step is made from a template, which names a fault with its target and parameters.
package explore

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/sizes"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// System is what is known of the system under test. Zero fields have their defaults.
type System struct {
	// Election is the time until the system serves again after it has lost its leader. It is the unit of all other times.
	// The default is one second.
	Election time.Duration
	// Latency is the duration of an operation without faults.
	Latency time.Duration
	// Throughput is the number of operations per second that one test may use. The default is 200.
	Throughput float64
	// BacklogRate is the number of operations per second with which a test may fill the logs while one node is absent. If
	// it is 0, no test does that.
	BacklogRate float64
	// MinOperations is how many operations the rate of each test allows within its time limit. The default is 300.
	MinOperations int
	// Length is about how long the clients of a test run. The default is 20 election times.
	Length time.Duration

	// MinNodes and MaxNodes bound the size of the cluster. The defaults are 1 and 7.
	MinNodes, MaxNodes int
	// Sizes has the only possible numbers of nodes in increasing order, unless it is empty.
	Sizes []int
	// Workloads has the workloads that the system supports. The default is register.
	Workloads []string
	// MaxValueSize is the size of the largest value in bytes. If it is 0, the clients write only integers.
	MaxValueSize int64
	// PreloadEntrySize is the number of bytes for each key that is written before a test. If it is 0, no test can begin
	// with such a state.
	PreloadEntrySize int64
	// Deletes is true if the clients can delete keys.
	Deletes bool
	// ExtraClients is true if tests may have [Test].ExtraClients.
	ExtraClients bool
	// MaxLinkDelay is the longest delay of a link. If it is 0, the links cannot be delayed.
	MaxLinkDelay time.Duration

	// Works reports whether the cluster has a fault, and the system claims to survive it. If it is nil, all faults work.
	Works func(schedule.Fault, schedule.Params) bool
	// Leaderless is true if no step can target the leader or a follower.
	Leaderless bool
	// Checksums is true if the system promises to detect changed bits in its files and messages.
	Checksums bool
	// Survives has the promises under the key survives of a system file. See [System.DrawLifecycle].
	Survives []string
	// AwaitsRecovery says that the nemesis obeys [schedule.Step].AfterRecovery.
	AwaitsRecovery bool
	// HidesRaces says that a goroutine is overtaken only while the fault cpu limits its node.
	HidesRaces bool
	// Probes says that tests have the time to probe the healed cluster with further faults.
	Probes bool
	// ServeWithin is the time in which a connected quorum must serve. If it is 0, that is not judged.
	ServeWithin time.Duration
	// HasDefaultLimit is true if ServeWithin is not the user's, so that the limits of a quorum follow the elections.
	HasDefaultLimit bool
	// AnyQuorum is true if a quorum must serve even while other nodes reach a part of it.
	AnyQuorum bool
	// Settings has the settings of the system for which each test draws a value.
	Settings []Setting
	// Habits has the settings that generated scripts draw too. See [System.DrawHabits].
	Habits []Setting
	// Events has the events that earlier tests have seen, and for which a step can wait.
	Events []Event
	// Covered says how often each fault has taken effect in the search, so that rare ones are preferred. If it is nil, no
	// fault is preferred.
	Covered map[string]int
	// Focus is the kind of test that [DrawDense] draws.
	Focus Focus
	// WantsAbsences asks for a test in which an absent node misses deletes, and needs a snapshot. Such a test needs
	// AwaitsRecovery and three nodes.
	WantsAbsences bool

	// MaxGroups is the largest number of Raft groups that a test can ask for. If it is 0, their number is fixed.
	MaxGroups int
	// Groups describes the system with a number of groups, where 0 stands for its default. If it is nil, the system has
	// one group.
	Groups func(count int, workload string) Groups
}

// Setting is a setting of the system, with the values to try.
type Setting struct {
	Name   string
	Values []string
	// Pace has, for each value, the factor by which it changes System.Election. It is nil if no value changes that.
	Pace []float64
	// Low is the value that makes snapshots frequent. It is empty if there is none.
	Low string
}

// ByTime repeats the faster values of a setting, so that the tests with each listed value take about the same time.
// Otherwise a few slow tests would take most of it. A setting without Pace is returned as it is, and any other loses
// its Low.
func (s Setting) ByTime() Setting {
	// maxCopies keeps one very fast value from getting nearly all tests.
	const maxCopies = 20
	if s.Pace == nil {
		return s
	}
	repeated := Setting{Name: s.Name}
	slowest := slices.Max(s.Pace)
	for i, pace := range s.Pace {
		// Adding a half rounds to the nearest number.
		copies := int(min(slowest/pace+0.5, maxCopies))
		for range copies {
			repeated.Values = append(repeated.Values, s.Values[i])
			repeated.Pace = append(repeated.Pace, pace)
		}
	}
	return repeated
}

// Test is one test. Its plan has only the options that [Draw] chooses, and the others are zero.
//
// The faults are drawn from Nemesis, or from all faults if that is empty. The last of them may continue in the
// Overtime. Settings are in the order of System.Settings.
type Test struct {
	plans.Plan
	// Schedule has the faults, and hides the option that names a file with them.
	Schedule schedule.Schedule
}

const (
	// maxBytesPerSecond limits the writes of large values, so that a test does not fill the disk.
	maxBytesPerSecond = 4 << 20
	// These replace the fields of a [System] that are zero.
	defaultMaxNodes        = 7
	defaultThroughput      = 200
	defaultMinOperations   = 300
	defaultLengthElections = 20
	// linkDelaysPerElection is the least number of link delays that fit into an election time. With longer delays, the
	// system might not keep a leader.
	linkDelaysPerElection = 25
	// maxKeys is the most keys that are drawn for the clients of an ordinary test.
	maxKeys = 32
	// clientsPerKey gives a test with many clients more keys, because many clients on one key are slow to check.
	clientsPerKey = 8
)

// Draw returns the test of a seed. The fields of fixed that are not zero stay, except for Settings, Schedule,
// Deletes, ExtraClients and ProbeFaults, which the caller should leave zero. Values are drawn for fixed fields too, so
// that fixing one does not in itself shift the later draws.
func Draw(seed uint64, system System, fixed Test) Test {
	if len(system.Sizes) == 0 || fixed.Nodes != 0 {
		return drawIgnoringSizes(seed, system, fixed)
	}
	// Each size gets two seeds in a row, because only one of the two has rounds.
	fixed.Nodes = inTurn(seed/2, system.Sizes)
	if t := drawIgnoringSizes(seed, system, fixed); len(t.Schedule.Steps) > 0 {
		return t
	}
	// The faults need more nodes than that size has.
	fixed.Nodes = slices.Max(system.Sizes)
	return drawIgnoringSizes(seed, system, fixed)
}

// drawIgnoringSizes is like [Draw], but ignores System.Sizes. The order of its draws from each stream must not change,
// because a seed would then get another test.
func drawIgnoringSizes(seed uint64, system System, fixed Test) Test {
	d := mainDice(seed)
	t := fixed
	var election time.Duration
	// The settings must be the first draw, because ElectionOf repeats it.
	t.Settings, election = d.settings(&system)
	length := cmp.Or(system.Length, defaultLengthElections*election)
	// The time limit differs from that length by up to a half.
	t.TimeLimit = cmp.Or(t.TimeLimit, d.duration(length/2, 3*length/2))
	t.Workload = cmp.Or(t.Workload, inTurn(seed, system.Workloads), "register")
	longestDelay := min(system.MaxLinkDelay, election/linkDelaysPerElection)
	if d.chance(linkDelayOdds) && longestDelay >= time.Millisecond {
		t.LinkDelay = cmp.Or(t.LinkDelay, d.duration(time.Millisecond, longestDelay))
	}
	t.drawClients(d, &system, election)
	t.Deletes = system.Deletes && newDice(seed, deletesStream).chance(deletesOdds)
	t.ExtraClients = system.ExtraClients && newDice(seed, extraClientsStream).chance(extraClientsOdds)
	groupDice := newDice(seed, groupsStream)
	groups := t.drawGroups(groupDice, &system)
	hasSeveralGroups := len(groups.Names) > 1
	if hasSeveralGroups {
		// A system can confuse its groups only if several of them are busy.
		t.Keys = cmp.Or(fixed.Keys, max(t.Keys, 2))
	}

	f := newFaults(d, &system, election, &t)
	if f.mayChooseFaults() && f.drawBacklog(&t, fixed, seed) {
		// The absence of one node is the only fault of such a test.
		return t
	}
	f.drawSchedule(&t, fixed, seed)
	if !hasSeveralGroups {
		// The order matters: a test with an emergency gets no change of its three nodes, and a join can follow such a
		// change.
		f.addEmergency(&t, fixed, seed)
		f.changeOneOfThree(&t, fixed, seed)
		f.addJoins(&t, seed)
	}
	f.addDelays(&t, seed)
	if system.Probes {
		t.ProbeFaults = f.drawProbeFaults(seed)
	}
	if hasSeveralGroups && !system.Leaderless {
		aimAtGroups(groupDice, t.Schedule.Steps, groups)
	}
	return t
}

// mayChooseFaults reports whether the faults of the test are still open: the user has named none, and the test is not
// one of those that have only corruptions.
func (f *faults) mayChooseFaults() bool { return len(f.named) == 0 && !f.corrupts }

// drawSchedule gives a test its main faults: absences if the system asks for them and allows them, and otherwise rounds
// or lanes.
func (f *faults) drawSchedule(t *Test, fixed Test, seed uint64) {
	if !f.mayChooseFaults() {
		f.drawLanes(t, fixed, seed)
		return
	}
	if f.system.WantsAbsences && f.drawAbsences(t, fixed, seed) {
		return
	}
	// One of each two consecutive seeds gets rounds, and the other one lanes.
	isTurnOfRounds := inTurn(seed, []bool{false, true})
	if f.system.AwaitsRecovery && isTurnOfRounds {
		f.drawRounds(t, fixed, seed)
	} else {
		f.drawLanes(t, fixed, seed)
	}
}

// mainDice returns the dice from which a test draws everything that has no random stream of its own.
func mainDice(seed uint64) dice { return newDice(seed, mainStream) }

// ElectionOf returns the time of an election with the settings of a seed's test.
func (s *System) ElectionOf(seed uint64) time.Duration {
	_, election := mainDice(seed).settings(s)
	return election
}

// settings returns a value for each setting of a system, and the time of an election with them.
func (d dice) settings(system *System) (settings []string, election time.Duration) {
	// Other times are fractions of an election in whole milliseconds, so below minElection they would hardly differ.
	const minElection = 20 * time.Millisecond
	election = cmp.Or(system.Election, time.Second)
	for _, setting := range system.Settings {
		i := d.IntN(len(setting.Values))
		settings = append(settings, setting.Name+"="+setting.Values[i])
		if setting.Pace != nil {
			election = time.Duration(float64(election) * setting.Pace[i])
		}
	}
	return settings, max(election, minElection)
}

// drawLanes gives a test the faults of [faults.phases]. Some tests also have waiting clients or a lasting fault. It
// replaces f.dice.
func (f *faults) drawLanes(t *Test, fixed Test, seed uint64) {
	t.Nodes = f.chooseNodes(cmp.Or(t.Nodes, f.system.MinNodes), cmp.Or(t.Nodes, f.system.MaxNodes, defaultMaxNodes))
	// With fewer clients than nodes, the leader might have none.
	t.Concurrency = cmp.Or(fixed.Concurrency, max(t.Concurrency, t.Nodes))
	f.lowSettings = f.system.LowSettings(t.Settings)
	t.Schedule = f.phases(seed, plans.NodeNames(t.Nodes))
	t.ProbeEachNode = t.ProbeEachNode || f.chance(probeEachNodeOdds)
	f.dice = newDice(seed, endingStream)
	switch kind := f.IntN(endingCases); {
	case kind < waitingCases:
		f.letClientsWait(t, fixed)
	case kind < waitingCases+lastingCases && f.system.ServeWithin > 0:
		f.addLasting(t, f.overtime(t))
	}
}

// drawProbeFaults gives some tests most of the faults that the probes can use, and that the schedule could have had.
func (f *faults) drawProbeFaults(seed uint64) []string {
	d := newDice(seed, probesStream)
	if f.corrupts || !d.chance(probeFaultsOdds) {
		return nil
	}
	return lists.Filter(faultspec.ProbeFaults(), func(name string) bool {
		hasTemplate := slices.ContainsFunc(f.templates, func(c template) bool { return c.about.Name == name })
		// The probe of the limits has no template, so it is possible unless the user has named the faults.
		probesLimits := name == faultspec.ProbeLimits && len(f.named) == 0
		isDrawn := d.chance(eachProbeFaultOdds)
		return isDrawn && (hasTemplate || probesLimits)
	})
}

// drawClients draws the number of clients, their keys and values, and their pace.
func (t *Test) drawClients(d dice, system *System, election time.Duration) {
	const (
		// A pause lasts from one to maxIdleElections election times. Longer ones would leave a test few operations.
		maxIdleElections = 8
		// The timeout is at least minTimeoutLatencies times as long as an operation takes without faults, and at least
		// half an election time. With a shorter one, many operations would have an unknown outcome.
		minTimeoutLatencies = 10
		// Unless operations are that slow, the timeout is at most maxTimeoutElections election times. It never exceeds
		// maxTimeout, because a client that waits sends nothing else.
		maxTimeoutElections = 4
		maxTimeout          = time.Minute
	)
	t.Concurrency = cmp.Or(t.Concurrency, d.pick(clientChoices))
	t.Keys = cmp.Or(t.Keys, int(d.magnitude(int64(1+t.Concurrency/clientsPerKey), maxKeys)))
	t.KeyDistribution = cmp.Or(t.KeyDistribution, d.pick([]string{"uniform", "zipfian"}))
	if d.chance(largeValuesOdds) && system.MaxValueSize > 0 {
		t.ValueSize = cmp.Or(t.ValueSize, sizes.Bytes(max(1, system.MaxValueSize>>d.pick(valueHalvings))))
	}
	if d.chance(idleClientsOdds) {
		t.Idle = cmp.Or(t.Idle, d.duration(election, maxIdleElections*election))
	}
	latency := system.Latency + 2*t.LinkDelay
	minTimeout := max(election/2, minTimeoutLatencies*latency)
	timeout := d.duration(minTimeout, max(minTimeout, maxTimeoutElections*election))
	t.OpTimeout = cmp.Or(t.OpTimeout, min(timeout, maxTimeout))
	t.Rate = cmp.Or(t.Rate, t.rate(system, d.pick(rateHalvings)))
}

// rate returns the throughput of a system after a number of halvings, but enough for its least number of operations.
func (t *Test) rate(system *System, halvings int) float64 {
	throughput := int64(cmp.Or(system.Throughput, defaultThroughput))
	operations := cmp.Or(system.MinOperations, defaultMinOperations)
	needed := int64(time.Duration(operations) * time.Second / t.TimeLimit)
	rate := max(throughput>>halvings, min(throughput, needed))
	// Only half of the operations write.
	diskLimit := 2 * maxBytesPerSecond / max(1, int64(t.ValueSize))
	return float64(max(1, min(rate, diskLimit)))
}

// normalizeSchedule sorts the steps of the test and limits their number. It must be called after steps were added.
func (t *Test) normalizeSchedule() {
	t.Schedule = t.Schedule.Expand(schedule.Circumstances{})
}

// inTurn returns the choice of a seed, or the zero value if there are no choices. The seeds form blocks in which each
// choice occurs once, so that a short search misses none. With three choices, the seeds 0 to 2 are a block, and so are
// 3 to 5. Each block draws its own order, because otherwise one of three shards would always get the same choice.
func inTurn[T any](seed uint64, choices []T) (choice T) {
	n := uint64(len(choices))
	if n == 0 {
		return choice
	}
	order := rand.New(rand.NewPCG(seed/n, n)).Perm(len(choices))
	return choices[order[seed%n]]
}

// DrawHabits returns the habits for the test of a seed as NAME=VALUE. A habit is a setting that chooses among several
// correct ways to implement Raft, such as how reads are confirmed. Habits that have their default, which is their first
// value, are omitted.
func (s *System) DrawHabits(seed uint64) (drawn []string) {
	d := newDice(seed, habitsStream)
	for _, habit := range s.Habits {
		value := d.pick(habit.Values)
		if value != habit.Values[0] {
			drawn = append(drawn, habit.Name+"="+value)
		}
	}
	return drawn
}
