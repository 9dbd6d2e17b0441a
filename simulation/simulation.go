// Package simulation tests a Raft that is written in Go in virtual time: all nodes, their network, disks and clients
// run in one process, in the bubble of testing/synctest, where an hour takes seconds. Clients, faults, checkers and
// reports are those of real runs.
//
//	func TestStore(t *testing.T) {
//		plan := simulation.Plan{Explore: true}
//		simulation.Test(t, plan, func(n *simulation.Node) (simulation.Server, error) { return Open(n) })
//	}
//
// The system under test must leave its process only through the [Node]: a goroutine that waits for a real socket, or
// for a channel from outside the bubble, stops the virtual time, and the test fails with its stack. Everything else,
// such as timers, locks and busy loops, works as it is, because [Test] builds the test again with hooks in Go's
// runtime.
//
// A [Server] has the methods that the workload names, by default Get and Put of register.Store. It can also have its
// CompareAndSwap and the methods of [Reporter] and [Stater], and the node can compare entries with [Node.Logged] and
// [Node.Applied]: the more is known of a node, the more bugs are detected.
package simulation

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	_ "github.com/capsize-raft/capsize/internal/nemesis/catalog" // registers the faults
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

// Plan is the configuration of a test. Zero fields have their defaults. All times except Budget are virtual.
type Plan struct {
	Nodes int // default 3; Explore draws at least 2
	// Seeds is how many seeds are tried, from 1 on; default 100. Each is a cluster with operations and faults of its own.
	Seeds int
	// Budget ends the test after this real time, whatever the number of seeds; 0: only the test's deadline does.
	Budget time.Duration
	// Explore makes each seed of [Test] another test, which finds more bugs. The seed then draws the nodes, the time
	// limit, the register workload, the clients, their rate and timeout, and the faults, unless their fields are set. The
	// faults include power failures and clocks. It cannot be combined with Schedule, NemesisInterval or "none".
	Explore bool
	// Rules makes [Test] run the script of each rule of Raft instead, as checker rules does, in a subtest that is named
	// after the rule. A subtest is skipped if its rule is not applicable or its situation was not reached. Each has one
	// seed by default. The scripts choose the faults, so Rules cannot be combined with Explore, Nemesis or Schedule.
	// The first subtest, setup, has no faults, and ends the test if the cluster serves no request.
	Rules bool
	// Election is about how long the cluster takes to replace a leader, which is the unit of time of the scripts;
	// default 1.5 s.
	Election time.Duration

	TimeLimit     time.Duration // of the clients; default 1 minute
	Workload      workloads.Workload
	Concurrency   int           // number of clients; default 5
	Rate          float64       // operations per second of all clients; default 100
	OpTimeout     time.Duration // default 2 s
	RecoveryLimit time.Duration // for each node to answer after all faults are healed; default 30 s
	// ServeWithin is the time until an operation succeeds while faults leave a connected quorum. The default
	// is 30 s, and a negative time sets no limit.
	ServeWithin time.Duration

	// Nemesis has the fault groups from which faults are chosen at random; default partition, pause, kill and packet;
	// "none": no faults. NemesisInterval is the mean time between two faults; default 5 s.
	Nemesis         []string
	NemesisInterval time.Duration
	// Schedule, if not nil, replaces Nemesis.
	Schedule *schedule.Schedule

	// Groups describes the Raft groups of a server that has several. Each gets one write before the clients begin, and
	// must still have that value after healing. The server needs the methods of the register workload for that.
	Groups systems.Groups

	// Expect is the checker that must find a violation, such as linearizability: the test passes when a seed fails, and
	// only then. With it a node that has a bug on purpose shows that the test can fail. If the seeds do not find
	// it, they are tried again with Explore, for another Budget.
	Expect string

	// given is the plan as the user has passed it to Test, without defaults.
	given *Plan
	// idle is the longest pause of the clients.
	idle time.Duration
	// registers has the options of Workload, or is nil if the user has chosen that.
	registers *register.Options
}

// Server is a running node of the system under test.
type Server interface {
	// Close stops the node in an orderly way. It can do nothing, because the node is killed afterwards. Only without
	// the hooks does a killed node continue to run: then Close is called for it too, and has no effect on others.
	Close() error
}

// Reporter is implemented by servers that know their role. Faults can then hit the leader, and a term with two leaders
// is detected. Role and term can be read one after the other.
type Reporter interface {
	Status() histories.Status
}

// Stater is implemented by servers that report a digest of what they have applied: see [histories.State]. After all
// faults are healed, the nodes must agree.
type Stater interface {
	State() histories.State
}

// Transferer is implemented by servers that can transfer leadership. The fault transfer asks the leader.
type Transferer interface {
	TransferTo(node string) error
}

// forTest returns the plan that [Test] searches.
func (p Plan) forTest() (Plan, error) {
	p.given = new(p)
	if p.Rules && (p.Explore || p.Nemesis != nil || p.Schedule != nil || p.Election < 0) {
		return p, errors.New("with Rules the scripts choose the faults: want no Explore, no Nemesis, no Schedule and no " +
			"negative Election")
	}
	if p.Explore && !p.canExplore() {
		return p, errors.New(`with Explore each seed draws its faults: want no Schedule, no NemesisInterval and not "none"`)
	}
	if p.Schedule != nil && p.Schedule.Script != nil {
		const allowed = "steps, because Plan.Rules chooses the scripts"
		return p, &schedule.Error{Key: "script", Value: p.Schedule.Script.Rule, Allowed: allowed}
	}
	return p.withDefaults()
}

// canExplore reports whether a plan leaves it open when faults happen.
func (p *Plan) canExplore() bool {
	return p.Schedule == nil && p.NemesisInterval == 0 && !slices.Equal(p.Nemesis, []string{"none"})
}

func (p Plan) withDefaults() (Plan, error) {
	p.Nodes = cmp.Or(p.Nodes, 3)
	p.Seeds = cmp.Or(p.Seeds, 100)
	p.TimeLimit = cmp.Or(p.TimeLimit, time.Minute)
	p.OpTimeout = cmp.Or(p.OpTimeout, 2*time.Second)
	p.Concurrency = cmp.Or(p.Concurrency, 5)
	p.Rate = cmp.Or(p.Rate, 100)
	p.RecoveryLimit = cmp.Or(p.RecoveryLimit, 30*time.Second)
	p.NemesisInterval = cmp.Or(p.NemesisInterval, 5*time.Second)
	p.ServeWithin = cmp.Or(p.ServeWithin, 30*time.Second)
	if p.Workload == nil {
		p.useRegisters(register.Options{})
	}
	if p.Nemesis == nil {
		p.Nemesis = []string{"partition", "pause", "kill", "packet"}
	}
	return p, p.validate()
}

func (p *Plan) validate() error {
	if p.Nodes < 1 || p.Seeds < 1 || p.Concurrency < 1 || p.Rate <= 0 || p.TimeLimit <= 0 {
		return fmt.Errorf("%d nodes, %d seeds, %d clients, %g operations per second for %s: want more than 0 of each",
			p.Nodes, p.Seeds, p.Concurrency, p.Rate, p.TimeLimit)
	}
	return p.faults().Validate(p.nodeNames(), p.TimeLimit)
}

// faults returns the faults that the plan asks for, whose random parts are not expanded.
func (p *Plan) faults() schedule.Schedule {
	switch {
	case p.Schedule != nil:
		return *p.Schedule
	case slices.Equal(p.Nemesis, []string{"none"}):
		return schedule.Schedule{}
	}
	return schedule.Schedule{Random: []schedule.RandomSteps{{From: p.Nemesis, Interval: p.NemesisInterval}}}
}

func (p *Plan) nodeNames() []string { return plans.NodeNames(p.Nodes) }

// Test tries the plan with many seeds, on all cores, and fails at the first violation. start starts a node from its
// disk; it is called again after a kill. The test also fails if too many of its seeds are undecided.
//
// The seeds run in other processes, which have the flags of the test. Their program is this test, built again with
// hooks in the runtime; the first such build compiles the standard library. With the hooks a seed also chooses the
// order of goroutines, so it always gives the same history. If the build is not possible, Test says so and continues
// without them.
//
// A failed seed is made smaller: fewer and shorter faults, fewer clients and operations, as long as the same check
// fails. It is then repeated in a new process. The failure has the explanation, the path of the report, and commands
// that repeat the smallest test, also under Delve. The test must not be parallel to others.
func Test(t *testing.T, plan Plan, start func(n *Node) (Server, error)) {
	t.Helper()
	plan, err := plan.forTest()
	if err != nil {
		t.Fatalf("simulation: %v", err)
	}
	call := callOf(t)
	if served := os.Getenv(simulatorVariable); served != "" {
		if served == call {
			simulate(t, &plan, start)
		}
		return
	}
	r, err := newRunner(t, call, &plan, start)
	if err != nil {
		t.Fatalf("simulation: %v", err)
	}
	if plan.Rules {
		r.testRules()
	} else {
		r.testSeeds()
	}
}

// Environment variables of a test.
const (
	seedVariable    = "CAPSIZE_SEED"    // the only seed to try, or a smaller test
	shrinkVariable  = "CAPSIZE_SHRINK"  // the real time for making a failed seed smaller
	overlayVariable = "CAPSIZE_OVERLAY" // never: do not build the test again with the hooks

	// simulatorVariable is set for the processes of a search. It names the call of Test that they serve.
	simulatorVariable = "CAPSIZE_SIMULATION_WORKER"
	// filesVariable has the directory for the files of nodes, which a search removes after it has ended its processes.
	filesVariable = "CAPSIZE_SIMULATION_FILES"
)

// never is the value of CAPSIZE_OVERLAY that turns the build off.
const never = "0"

// calls counts the calls of Test by each test.
var calls sync.Map

// callOf names a call of Test, so that another process finds it. That process also runs the tests around this one, and
// its subtests.
func callOf(t *testing.T) string {
	call := 1
	if before, again := calls.LoadOrStore(t.Name(), call); again {
		call += before.(int)
		calls.Store(t.Name(), call)
	} else {
		t.Cleanup(func() { calls.Delete(t.Name()) })
	}
	return fmt.Sprintf("%s#%d", t.Name(), call)
}
