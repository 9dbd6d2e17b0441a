// Package explore chooses the tests of a search for bugs, for real and virtual time alike. [Draw] makes a test from a
// seed and a description of the system. It runs nothing, and its result is the same on every machine.
//
// No single test reveals every bug: frequent snapshots hide bugs in the repair of logs, and frequent elections hide a
// leader that waits forever. So each test omits most features and takes the others to an extreme (Groce et al., Swarm
// Testing, ISSTA 2012), and each quantity is drawn from several orders of magnitude.
package explore

import (
	"cmp"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// System is what is known of the system under test. Zero fields have their defaults.
type System struct {
	// Election is the time until the system serves again after it has lost its leader; default 1 s. It is the unit of
	// all other times.
	Election   time.Duration
	Latency    time.Duration // of an operation without faults
	Throughput float64       // operations per second that one test may use; default 200
	// BacklogRate is the number of operations per second with which a test may fill the logs of the nodes while one of
	// them is absent; 0: no test does.
	BacklogRate float64
	// MinOperations is how many operations the rate of each test allows within its time limit; default 300.
	MinOperations int
	Length        time.Duration // about how long the clients of a test run; default 20 elections

	MinNodes, MaxNodes int           // default 1 and 7
	Sizes              []int         // if not empty, the only numbers of nodes, in increasing order
	Workloads          []string      // default register
	MaxValueSize       int64         // bytes; 0: the clients write only integers
	PreloadEntrySize   int64         // the bytes of each key of a preload; 0: no test can have one
	Deletes            bool          // the clients can delete keys
	ExtraClients       bool          // tests may have [Test].ExtraClients
	MaxLinkDelay       time.Duration // 0: the links cannot be delayed

	// Works reports whether the cluster has a fault, and the system claims to survive it. Nil: all faults work.
	Works      func(schedule.Fault, schedule.Params) bool
	Leaderless bool // no step can target the leader or a follower
	Checksums  bool // the system promises to detect changed bits in its files and messages
	// Survives is as in a system file; see [System.DrawLifecycle].
	Survives []string
	// AwaitsRecovery says that the nemesis obeys [schedule.Step].AfterRecovery.
	AwaitsRecovery bool
	// HidesRaces says that a goroutine is overtaken only while the fault cpu limits its node.
	HidesRaces bool
	// Probes says that tests have the time to probe the healed cluster with further faults.
	Probes bool
	// ServeWithin is the time in which a connected quorum must serve; 0: that is not judged. With AnyQuorum it must do so
	// even if other nodes reach a part of it.
	ServeWithin time.Duration
	AnyQuorum   bool
	Settings    []Setting
	Habits      []Setting // settings that generated scripts draw too; see [System.DrawHabits]
	Events      []Event

	// Covered says how often each fault has taken effect in the search, which prefers the rare ones. Nil: it does not.
	Covered map[string]int
	// WantsAbsences asks for a test in which an absent node misses deletes, and needs a snapshot. It needs
	// AwaitsRecovery and three nodes.
	WantsAbsences bool

	MaxGroups int // the largest number of Raft groups that can be asked for; 0: their number is fixed
	// Groups describes the system when a number of groups is asked for; 0 is its default. Nil: it has one group.
	Groups func(count int, workload string) Groups
}

// Setting is a setting of the system, with the values to try.
type Setting struct {
	Name   string
	Values []string
	Pace   []float64 // for each value, the factor by which it changes System.Election; nil: none does
	Low    string    // the value that makes snapshots frequent; empty: none does
}

// ByTime repeats the faster values of a setting, so that the tests with each listed value take about the same time.
// Otherwise a few slow tests would take most of it.
func (s Setting) ByTime() Setting {
	const maxCopies = 20
	if s.Pace == nil {
		return s
	}
	repeated := Setting{Name: s.Name}
	slowest := slices.Max(s.Pace)
	for i, pace := range s.Pace {
		for range int(min(slowest/pace+0.5, maxCopies)) {
			repeated.Values = append(repeated.Values, s.Values[i])
			repeated.Pace = append(repeated.Pace, pace)
		}
	}
	return repeated
}

// Test is one test. Its nodes are n1 to nN.
type Test struct {
	Nodes           int
	Groups          int // of Raft; 0: the system's default
	Workload        string
	Clients         int
	Rate            float64 // operations per second
	Keys            int
	KeyDistribution string
	ValueSize       int64         // of the largest values, in bytes
	Deletes         bool          // a register workload deletes keys
	ExtraClients    bool          // a register workload has clients that go on while the others wait
	Idle            time.Duration // the longest pause of all clients
	LinkDelay       time.Duration
	OpTimeout       time.Duration
	TimeLimit       time.Duration
	Overtime        time.Duration // for which the last fault may continue after TimeLimit, until a write succeeds
	ProbeEachNode   bool          // after healing, a write must succeed with each node as the leader, and without it
	ProbeFaults     []string      // with which the healed cluster is searched for latent damage
	Nemesis         []string      // the groups, faults and scenarios that the schedule is drawn from; empty: all
	Settings        []string      // NAME=VALUE, in the order of System.Settings
	Schedule        schedule.Schedule
}

const (
	maxNodes          = 7
	maxBytesPerSecond = 4 << 20 // of large values: a test must not fill the disk
)

// Draw returns the test of a seed. The fields of fixed that are not zero stay, except for Settings and Schedule.
// Values are drawn for them too, so that they do not change the rest of the test.
func Draw(seed uint64, system System, fixed Test) Test {
	if len(system.Sizes) == 0 || fixed.Nodes != 0 {
		return draw(seed, system, fixed)
	}
	fixed.Nodes = inTurn(seed/2, system.Sizes) // two seeds each, of which one has rounds
	if t := draw(seed, system, fixed); len(t.Schedule.Steps) > 0 {
		return t
	}
	fixed.Nodes = slices.Max(system.Sizes) // the faults need more nodes
	return draw(seed, system, fixed)
}

func draw(seed uint64, system System, fixed Test) Test {
	d := mainDice(seed)
	t := fixed
	var election time.Duration
	t.Settings, election = d.settings(&system)
	length := cmp.Or(system.Length, 20*election)
	t.TimeLimit = cmp.Or(t.TimeLimit, d.duration(length/2, 3*length/2))
	t.Workload = cmp.Or(t.Workload, inTurn(seed, system.Workloads), "register")
	longestDelay := min(system.MaxLinkDelay, election/25)
	if d.chance(weights.linkDelay) && longestDelay >= time.Millisecond {
		t.LinkDelay = cmp.Or(t.LinkDelay, d.duration(time.Millisecond, longestDelay))
	}
	t.drawClients(d, &system, election)
	forDeletes := dice{rand.New(rand.NewPCG(seed, 0x64656c657465))} // the rest of the test does not depend on it
	t.Deletes = system.Deletes && forDeletes.chance(weights.deletes)
	forExtra := dice{rand.New(rand.NewPCG(seed, 0x6578747261))} // likewise
	t.ExtraClients = system.ExtraClients && forExtra.chance(weights.extraClients)
	forGroups := dice{rand.New(rand.NewPCG(seed, 0x67726f757073))} // a test with one group does not depend on it
	groups := t.drawGroups(forGroups, &system)
	if len(groups.Names) > 1 { // they can only be confused if several of them are busy
		t.Keys = cmp.Or(fixed.Keys, max(t.Keys, 2))
	}

	faults := newFaults(d, &system, election, &t)
	isFree := len(t.Nemesis) == 0 && !faults.corrupts
	switch {
	case isFree && faults.drawBacklog(&t, fixed, seed):
		return t
	case isFree && system.WantsAbsences && faults.drawAbsences(&t, fixed, seed):
	case isFree && system.AwaitsRecovery && inTurn(seed, []bool{false, true}):
		faults.drawRounds(&t, fixed, seed)
	default:
		faults.drawLanes(&t, fixed, seed)
	}
	if len(groups.Names) <= 1 {
		faults.addEmergency(&t, fixed, seed)
		faults.changeOneOfThree(&t, fixed, seed)
		faults.addJoins(&t, seed)
	}
	faults.addDelays(&t, seed)
	if system.Probes {
		t.ProbeFaults = faults.drawProbeFaults(seed)
	}
	if len(groups.Names) > 1 && !system.Leaderless {
		aim(forGroups, t.Schedule.Steps, groups)
	}
	return t
}

func mainDice(seed uint64) dice { return dice{rand.New(rand.NewPCG(seed, 0x6578706c6f7265))} }

// ElectionOf returns the time of an election with the settings of a seed's test.
func (s *System) ElectionOf(seed uint64) time.Duration {
	_, election := mainDice(seed).settings(s)
	return election
}

// settings returns a value for each setting of a system, and the time of an election with them.
func (d dice) settings(system *System) (settings []string, election time.Duration) {
	election = cmp.Or(system.Election, time.Second)
	for _, setting := range system.Settings {
		i := d.IntN(len(setting.Values))
		settings = append(settings, setting.Name+"="+setting.Values[i])
		if setting.Pace != nil {
			election = time.Duration(float64(election) * setting.Pace[i])
		}
	}
	return settings, max(election, 20*time.Millisecond)
}

// drawLanes gives a test the faults of [faults.schedule]. Some tests also have waiting clients or a lasting fault.
func (f *faults) drawLanes(t *Test, fixed Test, seed uint64) {
	t.Nodes = f.chooseNodes(cmp.Or(t.Nodes, f.system.MinNodes), cmp.Or(t.Nodes, f.system.MaxNodes, maxNodes))
	t.Clients = cmp.Or(fixed.Clients, max(t.Clients, t.Nodes)) // or the leader may have none
	f.lowSettings = f.system.LowSettings(t.Settings)
	t.Schedule = f.schedule(seed, NodeNames(t.Nodes))
	t.ProbeEachNode = t.ProbeEachNode || f.chance(weights.probeEachNode)
	f.dice = dice{rand.New(rand.NewPCG(seed, 0x656e64))}
	switch kind := f.IntN(weights.endings); {
	case kind < weights.waiting:
		f.letClientsWait(t, fixed)
	case kind < weights.waiting+weights.lasting && f.system.ServeWithin > 0:
		f.addLasting(t, f.overtime(t))
	}
}

// drawProbeFaults gives some tests most of the faults that the probes can use, and that the schedule could have had.
func (f *faults) drawProbeFaults(seed uint64) []string {
	d := dice{rand.New(rand.NewPCG(seed, 0x6c6174656e74))} // the rest of the test does not depend on it
	if f.corrupts || !d.chance(weights.probeFaults) {
		return nil
	}
	return lists.Filter(faultspec.ProbeFaults(), func(name string) bool {
		works := slices.ContainsFunc(f.templates, func(c template) bool { return c.about.Name == name })
		works = works || name == faultspec.ProbeLimits && len(f.named) == 0
		return d.chance(weights.eachProbeFault) && works
	})
}

func (t *Test) drawClients(d dice, system *System, election time.Duration) {
	t.Clients = cmp.Or(t.Clients, pick(d, weights.clients))
	t.Keys = cmp.Or(t.Keys, int(d.magnitude(int64(1+t.Clients/8), 32))) // many clients on a key are slow to check
	t.KeyDistribution = cmp.Or(t.KeyDistribution, pick(d, []string{"uniform", "zipfian"}))
	if d.chance(weights.largeValues) && system.MaxValueSize > 0 {
		t.ValueSize = cmp.Or(t.ValueSize, max(1, system.MaxValueSize>>pick(d, weights.valueHalvings)))
	}
	if d.chance(weights.idleClients) {
		t.Idle = cmp.Or(t.Idle, d.duration(election, 8*election))
	}
	least := max(election/2, 10*(system.Latency+2*t.LinkDelay))
	t.OpTimeout = cmp.Or(t.OpTimeout, min(d.duration(least, max(least, 4*election)), time.Minute))
	t.Rate = cmp.Or(t.Rate, t.rate(system, pick(d, weights.rateHalvings)))
}

// rate returns the throughput of a system, halved that often, but enough for its least number of operations.
func (t *Test) rate(system *System, halvings int) float64 {
	most := int64(cmp.Or(system.Throughput, 200))
	rate := max(most>>halvings, min(most, int64(time.Duration(cmp.Or(system.MinOperations, 300))*time.Second/t.TimeLimit)))
	return float64(max(1, min(rate, 2*maxBytesPerSecond/max(1, t.ValueSize)))) // half of them read
}

// inTurn returns each choice once for as many consecutive seeds, so that a short search misses none. The order changes
// from round to round, because a shard takes only every nth seed.
func inTurn[T any](seed uint64, choices []T) (choice T) {
	n := uint64(len(choices))
	if n == 0 {
		return choice
	}
	return choices[rand.New(rand.NewPCG(seed/n, n)).Perm(len(choices))[seed%n]]
}

// NodeNames returns n1 to nN.
func NodeNames(n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprintf("n%d", i+1)
	}
	return names
}

// dice draws without floating-point functions, whose results differ between processors.
type dice struct{ *rand.Rand }

// chance reports true with these odds.
func (d dice) chance(o odds) bool { return d.IntN(o.m) < o.n }

// magnitude returns a number from least to most, at least 1. Each doubling has the same probability.
func (d dice) magnitude(least, most int64) int64 {
	least = max(least, 1)
	if most <= least {
		return least
	}
	low := least << d.IntN(bits.Len64(uint64((most-1)/least)))
	return low + d.Int64N(min(2*low, most)-low+1)
}

// duration is magnitude in whole milliseconds.
func (d dice) duration(least, most time.Duration) time.Duration {
	return time.Duration(d.magnitude(least.Milliseconds(), most.Milliseconds())) * time.Millisecond
}

func pick[T any](d dice, choices []T) T { return choices[d.IntN(len(choices))] }

// some returns about half of the choices, and at least one.
func some[T any](d dice, choices []T) (chosen []T) {
	sure := d.IntN(len(choices))
	for i, choice := range choices {
		if d.chance(weights.halfOfAGroup) || i == sure {
			chosen = append(chosen, choice)
		}
	}
	return chosen
}
