package harness

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// System is a system under test that plans can name. Client and New are required.
type System struct {
	// Client returns a client without a connection. Its methods show which workloads the system supports.
	Client func(p *Plan) (systems.KV, error)
	// New returns the system. It may build programs.
	New func(ctx context.Context, p *Plan) (systems.System, error)
	// Version returns an error for an invalid version. Nil: the system has no versions.
	Version func(version string) error
	// Arguments: the program accepts further arguments, Plan.NodeArgs.
	Arguments bool
	// Vary returns the system's own settings, each with the values to test and the default first. New gets the values
	// of a run in Plan.Settings. Nil: the system has none.
	Vary func(p *Plan) (map[string][]string, error)
	// Module is the path of the Go module under test. Empty: the module of the program.
	Module string
	// AppliedTerm: the term in a node's status is that of the last change it applied.
	AppliedTerm bool
	// ServeWithin is how long a connected quorum may take until it serves, generously. 0:
	// the system promises none.
	ServeWithin time.Duration
	// AnyQuorum: the system serves even if other nodes reach a part of the quorum.
	AnyQuorum bool
	// StableLeader reports whether a follower that returns from a partition causes no election, as with PreVote. Nil: the
	// system does not promise that.
	StableLeader func(p *Plan) bool
	// Copies is the largest number of nodes that hold a copy of the data. 0: all do.
	Copies int
	// Groups returns the Raft groups that the system has with Plan.Groups, which is 0 for its default. Nil: it has one.
	Groups func(p *Plan) (systems.Groups, error)
	// Source returns the Go program of a node in a release, or in the default one. With Simulated it lets the system run
	// in virtual time. Nil: the system runs only as real processes.
	Source func(ctx context.Context, version string) (systems.Source, error)
	// Simulated is like New and Groups, for virtual time.
	Simulated systems.Simulated

	// sizes are the only numbers of nodes that a search draws. Nil: it draws any.
	sizes []int
	// survives is as in a system file.
	survives []string
	// maxValueSize is the size of the largest value that the system stores. 0: its clients write only integers.
	maxValueSize int64
	// maxPutSize replaces maxValueSize for a system whose clients have large values only in reads and writes.
	maxPutSize int64
	// habits are those settings of Vary that say how a node uses its library.
	habits map[string][]string
	// fixedSettings returns the settings that a search must not draw. It may be nil.
	fixedSettings func(p *Plan) []string
	// isReference is true for Capsize's own node. It can be simulated without its program, its releases are Git
	// revisions, its traces have one order, and it promises to work on any POSIX file system.
	isReference bool
	// isLibrary is true for Capsize's own store on a Raft library.
	isLibrary bool
	// isExercise is true for a program that Maelstrom runs. It implements one workload, may need no quorum, and claims
	// nothing about its working directory unless a setting says so, because Maelstrom never ends a node.
	isExercise bool
	// hasWorkingCopies is true if a version can also be a directory with the source: see package workcopy.
	hasWorkingCopies bool
	// release is the default release. It is empty if the system has no releases, or runs the one that is installed.
	release string
	// simulatedVersion is the default release of a server in virtual time.
	simulatedVersion string
	// build replaces New for a built-in system whose programs the session keeps.
	build func(context.Context, *Plan, making) (systems.System, error)
}

// Adapter returns a System for an adapter that does not depend on the plan.
func Adapter(system systems.System, client systems.KV) System {
	return System{Client: always(client), New: func(context.Context, *Plan) (systems.System, error) { return system, nil }}
}

// WithSource returns a copy of the system that also runs in virtual time. main is the import path of a node's program,
// which the module of the working directory must provide.
func (s System) WithSource(main string, simulated systems.Simulated) System {
	s.Source = func(context.Context, string) (systems.Source, error) { return systems.Source{Package: main}, nil }
	s.Simulated = simulated
	return s
}

// RegisterSystem adds a value for Plan.System. It panics if the name is taken.
func RegisterSystem(name string, system System) { systemsByName.add(name, system) }

// RegisterWorkload adds a value for Plan.Workload. It panics if the name is taken.
func RegisterWorkload(name string, make func(p *Plan) (workloads.Workload, error)) {
	workloadsByName.add(name, func(p *resolvedPlan) (workloads.Workload, error) { return make(&p.Plan) })
}

// addedCheckers has the constructors that were passed to RegisterChecker.
var addedCheckers struct {
	mu   sync.Mutex
	make []func(p *Plan) checkers.Checker
}

// RegisterChecker adds a checker to every run. For a plan that the checker does not apply to, make
// returns nil.
func RegisterChecker(make func(p *Plan) checkers.Checker) {
	addedCheckers.mu.Lock()
	defer addedCheckers.mu.Unlock()
	addedCheckers.make = append(addedCheckers.make, make)
}

func registeredCheckers(p *Plan) []checkers.Checker {
	addedCheckers.mu.Lock()
	defer addedCheckers.mu.Unlock()
	var all []checkers.Checker
	for _, make := range addedCheckers.make {
		if checker := make(p); checker != nil {
			all = append(all, checker)
		}
	}
	return all
}

// registry has the values of a key of the plan. Tests that run concurrently may add to it.
type registry[V any] struct {
	kind   string
	mu     sync.RWMutex
	byName map[string]V
}

func newRegistry[V any](kind string, builtIn map[string]V) *registry[V] {
	return &registry[V]{kind: kind, byName: builtIn}
}

func (r *registry[V]) add(name string, value V) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, taken := r.byName[name]; taken || name == "" {
		panic(fmt.Sprintf("register %s %q: the name is taken or empty", r.kind, name))
	}
	r.byName[name] = value
}

func (r *registry[V]) find(name string) (V, bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	value, known := r.byName[name]
	return value, known
}

// get returns the value with the name, which a valid plan has.
func (r *registry[V]) get(name string) V {
	value, _ := r.find(name)
	return value
}

func (r *registry[V]) names() []string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return slices.Sorted(maps.Keys(r.byName))
}
