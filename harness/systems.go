package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/checkers/statistics"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/programs"
	node "github.com/capsize-raft/capsize/internal/programs/raftnode"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/internal/systems/etcd"
	"github.com/capsize-raft/capsize/internal/systems/library"
	"github.com/capsize-raft/capsize/internal/systems/maelstrom"
	"github.com/capsize-raft/capsize/internal/systems/nats"
	"github.com/capsize-raft/capsize/internal/systems/ovsdb"
	"github.com/capsize-raft/capsize/internal/systems/raftnode"
	"github.com/capsize-raft/capsize/internal/systems/redis"
	"github.com/capsize-raft/capsize/internal/systems/release"
	"github.com/capsize-raft/capsize/internal/systems/rqlite"
	"github.com/capsize-raft/capsize/internal/systems/zookeeper"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/systems/example"
)

// slowElection is the time for systems whose leader is missed only after 10 s, as in NATS, and for those that Capsize
// does not know.
const slowElection = 30 * time.Second

// systemsByName has the values of Plan.System. To add a system, add a line or call
// [RegisterSystem].
var systemsByName = newRegistry("system", map[string]System{
	"raftnode": {
		Client: referenceClient, New: referenceNode, Arguments: true, ServeWithin: 15 * time.Second, AnyQuorum: true,
		Vary: varyReference, StableLeader: hasOwnProgram, maxValueSize: kv.MaxValueBytes, isReference: true,
		Source: referenceSource, Simulated: raftnode.Simulated,
		Groups: func(p *Plan) (systems.Groups, error) { return raftnode.Groups(p.Groups), nil },
		survives: []string{
			declared.LateNode, declared.EarlyPartition, declared.EarlyCrash, declared.UnresolvedNames,
			declared.InterruptedChange,
		},
	},

	// Databases.
	"etcd": {
		Client: always(etcd.Client()), Version: etcd.ValidVersion, build: makeEtcd, Arguments: true, AppliedTerm: true,
		ServeWithin: 15 * time.Second, Source: etcd.Source, Simulated: etcd.Simulated, simulatedVersion: etcd.Release,
		Vary:          func(p *Plan) (map[string][]string, error) { return withoutArguments(p, etcdOptions(p).Vary()), nil },
		StableLeader:  func(p *Plan) bool { return etcdOptions(p).HasPreVote() },
		fixedSettings: func(p *Plan) []string { return etcdOptions(p).FixedSettings() },
		maxValueSize:  700 << 10, // a request has at most 1.5 MiB, and a compare-and-swap has two values

		hasWorkingCopies: true, survives: []string{declared.LateNode, declared.EarlyPartition},
	},
	"nats": {
		Client: always(nats.Client()), Version: versionOf(nats.Module), build: makeNATS, ServeWithin: slowElection,
		Copies: nats.MaxReplicas, Groups: func(p *Plan) (systems.Groups, error) { return nats.Groups(p.Groups), nil },
		Source: nats.Source, Simulated: nats.Simulated, hasWorkingCopies: true, maxPutSize: 512 << 10,
		release: nats.Release, simulatedVersion: nats.Release,
		sizes: []int{3, nats.MaxReplicas}, // otherwise a node has no replica, and the states cannot be compared
	},
	"ovsdb": {Client: always(ovsdb.Client()), New: makeOVSDB(ovsdb.Options{}), ServeWithin: slowElection},
	"ovsdb-plain": {
		Client: always(ovsdb.Client()), New: makeOVSDB(ovsdb.Options{Plain: true}), ServeWithin: slowElection,
	},
	"redis-sentinel": {Client: always(redis.Client()), New: makeRedis, AppliedTerm: true},
	"rqlite": {
		Client: clientOfSpec(rqlite.Spec), Version: rqlite.ValidVersion, build: makeRqlite, ServeWithin: slowElection,
		Vary: varyOfSpec(sync.OnceValues(rqlite.Spec)), hasWorkingCopies: true, release: rqlite.Release,
	},
	"zookeeper": {
		Client: always(zookeeper.Client()), New: makeZooKeeper, AppliedTerm: true, ServeWithin: slowElection,
	},

	// Raft libraries, each with a key-value store of Capsize.
	"dragonboat":     librarySystem(library.Dragonboat, library.SimulatedDragonboat),
	"etcd-raft":      librarySystem(library.EtcdRaft, library.SimulatedEtcdRaft).withPreVote(),
	"hashicorp-raft": librarySystem(library.Hashicorp, library.SimulatedHashicorp),

	// Systems of the user.
	plankey.SystemOfFile: {}, // see [systemOfFile]
	"example":            {Client: exampleClient, New: makeExample},
	"maelstrom": {
		Client: maelstromClient, New: makeMaelstrom, Arguments: true, isExercise: true,
		Vary: maelstromSettings, fixedSettings: func(*Plan) []string { return []string{isDurable, hasStatus} },
	},
})

// making says how the programs of a system are built.
type making struct {
	release.Builder
	// isInstalled is true if an earlier run has run the install command of the system.
	isInstalled bool
}

// makeSystem returns the system of a plan, with its programs for this machine.
func (o RunOptions) makeSystem(ctx context.Context, p *resolvedPlan) (systems.System, error) {
	return o.makeSystemFor(ctx, p, clusters.Platform{})
}

// makeSystemFor returns the system of a plan, and builds its programs for a platform unless the session has them.
func (o RunOptions) makeSystemFor(
	ctx context.Context, p *resolvedPlan, target clusters.Platform,
) (systems.System, error) {
	copied := *p // Hosts of several platforms make the system concurrently.
	if err := copied.resolveSecrets(); err != nil {
		return nil, err
	}
	if p.system.build == nil {
		system, err := p.system.New(ctx, &p.Plan)
		return system, build.ExplainMissingGo(err)
	}
	builder := release.Builder{Target: target, Built: &o.Session.programs}
	system, err := p.system.build(ctx, &p.Plan, making{builder, o.Installed || build.IsInstalled()})
	return system, build.ExplainMissingGo(err)
}

func always(client systems.KV) func(*Plan) (systems.KV, error) {
	return func(*Plan) (systems.KV, error) { return client, nil }
}

// clientOfSpec returns a constructor of clients for a system that a built-in system file describes.
func clientOfSpec(read func() (*command.Spec, error)) func(*Plan) (systems.KV, error) {
	read = sync.OnceValues(read) // validating a matrix creates thousands of clients
	return func(*Plan) (systems.KV, error) {
		spec, err := read()
		if err != nil {
			return nil, err
		}
		return command.Client(spec), nil
	}
}

// referenceClient rejects flags that the reference node would reject. Another program may have others.
func referenceClient(p *Plan) (systems.KV, error) {
	if p.NodeBinary == "" {
		if err := node.CheckFlags(p.NodeArgs); err != nil {
			return nil, invalid("node-args", strings.Join(p.NodeArgs, ","), err.Error())
		}
		if err := node.CheckFlags(flagsOf(p)); err != nil {
			return nil, invalid("settings", strings.Join(p.Settings, ","), err.Error())
		}
	}
	return raftnode.Client(), nil
}

func referenceNode(_ context.Context, p *Plan) (systems.System, error) {
	node, err := build.Find(programs.Raftnode, p.NodeBinary)
	if err != nil {
		return nil, err
	}
	return raftnode.New(raftnode.Options{
		Binary: node.Path, Arguments: node.Args, Flags: flagsOf(p), Seed: p.Seed, Retries: 1, Groups: p.Groups,
	})
}

func referenceSource(context.Context, string) (systems.Source, error) {
	root, err := build.SourceRoot()
	return systems.Source{Dir: root, Package: "./cmd/raftnode"}, err
}

func makeEtcd(ctx context.Context, p *Plan, how making) (systems.System, error) {
	options := etcdOptions(p)
	options.Builder = how.Builder
	if p.Schedule != "" {
		planned, err := schedule.Load(p.Schedule)
		if err != nil {
			return nil, err
		}
		options.Failpoints = planned.Uses("failpoint")
	}
	return etcd.New(ctx, options)
}

func etcdOptions(p *Plan) etcd.Options {
	options := etcd.Options{Binary: p.NodeBinary, Version: p.SystemVersion, Settings: p.Settings, Arguments: p.NodeArgs}
	if p.Cluster == plans.Virtual && hasOwnProgram(p) { // otherwise no version means the one that is installed
		options.Version = cmp.Or(p.SystemVersion, etcd.Release)
	}
	return options
}

// hasOwnProgram reports whether the nodes run the program that the adapter knows.
func hasOwnProgram(p *Plan) bool { return p.NodeBinary == "" }

// withPreVote returns a copy of a system whose own program turns PreVote on, unless a setting says otherwise.
func (s System) withPreVote() System {
	s.StableLeader = func(p *Plan) bool {
		// A lost or late message can cause an election at any time.
		hasMessageFault := cmp.Or(lastSetting(p, "message-fault"), "false") != "false"
		return hasOwnProgram(p) && cmp.Or(lastSetting(p, "pre-vote"), "true") == "true" && !hasMessageFault
	}
	return s
}

func exampleClient(p *Plan) (systems.KV, error) {
	if p.NodeBinary == "" {
		return nil, invalid("node-binary", "", "want a program that answers lines, such as docs/examples/lines/node.py")
	}
	return new(example.Client), nil
}

func makeExample(_ context.Context, p *Plan) (systems.System, error) {
	path, err := filepath.Abs(p.NodeBinary)
	return example.System{Program: path}, err
}

func makeOVSDB(options ovsdb.Options) func(context.Context, *Plan) (systems.System, error) {
	return func(ctx context.Context, p *Plan) (systems.System, error) {
		options := options
		options.Binary = p.NodeBinary
		return ovsdb.New(ctx, options)
	}
}

func makeZooKeeper(context.Context, *Plan) (systems.System, error) { return zookeeper.System{}, nil }

func makeRqlite(ctx context.Context, p *Plan, how making) (systems.System, error) {
	settings := strings.Join(p.Settings, " ")
	return rqlite.New(ctx, rqlite.Options{
		Binary: p.NodeBinary, Version: p.SystemVersion, Settings: settings, Builder: how.Builder,
	})
}

func makeNATS(ctx context.Context, p *Plan, how making) (systems.System, error) {
	return nats.New(ctx, nats.Options{
		Binary: p.NodeBinary, Version: p.SystemVersion, Buckets: p.Groups, Builder: how.Builder,
	})
}

func makeRedis(ctx context.Context, p *Plan) (systems.System, error) {
	return redis.New(ctx, p.NodeBinary)
}

// librarySystem returns the system of a store on a Raft library, in any release or a working copy.
func librarySystem(l library.Library, simulated systems.Simulated) System {
	return System{
		Client:  clientOfSpec(l.Spec),
		Version: versionOf(l.Module), hasWorkingCopies: true, isLibrary: true, release: l.Release,
		Module: l.Module, ServeWithin: slowElection, Vary: varyLibrary(l), habits: l.AllHabits(),
		Groups:    func(p *Plan) (systems.Groups, error) { return l.Groups(p.Groups), nil },
		build:     makeLibrary(l),
		Simulated: simulated, survives: []string{declared.LateNode, declared.EarlyPartition, declared.InterruptedChange},
		Source: func(ctx context.Context, version string) (systems.Source, error) {
			root, err := build.SourceRoot()
			if err != nil {
				return systems.Source{}, err
			}
			return l.Source(ctx, root, version)
		},
	}
}

func makeLibrary(l library.Library) func(context.Context, *Plan, making) (systems.System, error) {
	return func(ctx context.Context, p *Plan, how making) (systems.System, error) {
		entries, err := ownKnown(*p)
		if err != nil {
			return nil, err
		}
		options := library.Options{
			Binary: p.NodeBinary, Version: p.SystemVersion, Settings: strings.Join(p.Settings, " "), Groups: p.Groups,
			Builder: how.Builder, HookOpenBugs: len(entries.Causes()) > 0,
		}
		if options.Binary == "" {
			if options.Source, err = build.SourceRoot(); err != nil {
				return nil, fmt.Errorf("build the node of %s: %w", l.Name, err)
			}
		}
		return l.New(ctx, options)
	}
}

// versionOf returns a function that accepts the releases and the working copies of a Go module.
func versionOf(module string) func(version string) error {
	return func(version string) error {
		if workcopy.Is(version) {
			return workcopy.Check(version, module)
		}
		if !semver.MatchString(version) {
			return errors.New("want a release such as v1.7.3, or a directory")
		}
		return nil
	}
}

var semver = lazy.Compile(`^v\d+\.\d+\.\d+(-[0-9A-Za-z.-]+)?$`)

// systemOfFile returns the system that a file describes.
func systemOfFile(spec *command.Spec) System {
	create := func(ctx context.Context, _ *Plan, how making) (systems.System, error) {
		own := *spec
		if how.isInstalled {
			own.Install = nil
		}
		return command.New(ctx, &own)
	}
	return System{
		Client: func(*Plan) (systems.KV, error) { return command.Client(spec), nil },
		build:  create, ServeWithin: slowElection,
		Vary:   func(*Plan) (map[string][]string, error) { return spec.Vary, nil },
		Groups: func(*Plan) (systems.Groups, error) { return spec.Layout(), nil },
		sizes:  slices.Compact(slices.Sorted(slices.Values(spec.ClusterSizes))), maxValueSize: spec.MaxValueSize,
	}
}

// The settings by which the author of a Maelstrom program says what it can do. No search draws them.
const (
	isDurable = "durable" // it keeps its state in its working directory
	hasStatus = "status"  // it reports its role and term
)

// topology is the setting that says which neighbours a node of a broadcast has.
const topology = "topology"

// availability is the setting with the share of the operations that must succeed, even during faults.
const availability = "availability"

// availabilityCheckers returns the checker of that setting, if the plan has it.
func (p *resolvedPlan) availabilityCheckers() []checkers.Checker {
	least, isSet := statistics.ParseShare(lastSetting(&p.Plan, availability))
	if !isSet || !p.system.isExercise {
		return nil
	}
	return []checkers.Checker{statistics.Share{Least: least}}
}

func maelstromSettings(p *Plan) (map[string][]string, error) {
	booleans := []string{"false", "true"}
	values := map[string][]string{isDurable: booleans, hasStatus: booleans}
	for _, setting := range p.Settings {
		switch name, value, _ := strings.Cut(setting, "="); {
		case name == topology && slices.Contains(maelstrom.Topologies(), value):
			values[topology] = maelstrom.Topologies()
		case name == topology:
			return nil, InvalidValue("settings", setting, "one of the topologies "+strings.Join(maelstrom.Topologies(), ", "))
		case name == availability:
			if _, isValid := statistics.ParseShare(value); !isValid {
				return nil, InvalidValue("settings", setting, "total, or a share of the operations such as 0.95")
			}
			values[availability] = []string{value}
		case !slices.Contains(booleans, value):
			return nil, InvalidValue("settings", setting, isDurable+"=true, "+hasStatus+"=true or "+topology+"=NAME")
		}
	}
	return values, nil
}

// lastSetting returns the last value that the plan gives a setting, or nothing.
func lastSetting(p *Plan, setting string) (last string) {
	for _, given := range p.Settings {
		if name, value, _ := strings.Cut(given, "="); name == setting {
			last = value
		}
	}
	return last
}

// declares reports whether the last value of a setting is true.
func declares(p *Plan, setting string) bool { return lastSetting(p, setting) == "true" }

// claimsDurability reports whether the system claims that a node keeps what is in its data directory.
func (p *resolvedPlan) claimsDurability() bool {
	return !p.system.isExercise || declares(&p.Plan, isDurable)
}

func maelstromClient(p *Plan) (systems.KV, error) {
	if p.NodeBinary == "" {
		return nil, invalid("node-binary", "", "want a program that implements Maelstrom's protocol (docs/histories.md)")
	}
	return maelstrom.Client(), nil
}

func makeMaelstrom(_ context.Context, p *Plan) (systems.System, error) {
	bridge, err := build.Find(programs.Bridge, "")
	if err != nil {
		return nil, err
	}
	return maelstrom.New(maelstrom.Options{
		Node: p.NodeBinary, Args: p.NodeArgs, Bridge: bridge.Path, BridgeArgs: bridge.Args, Workload: p.Workload,
		Status: declares(p, hasStatus), Topology: lastSetting(p, topology),
	})
}

// documentedErrors returns a function that recognizes the errors which the system's documentation
// lists; nil if the adapter has no list.
func (p *resolvedPlan) documentedErrors() func(text string) bool {
	if p.system.Client == nil { // registered in another program, whose run is judged here
		return nil
	}
	client, err := p.client()
	if err != nil {
		return nil
	}
	return systems.ClientCapabilitiesOf(client).Documented
}

// Systems returns the values of Plan.System.
func Systems() []string { return systemsByName.names() }
