package harness

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/programs"
	node "github.com/capsize-raft/capsize/programs/raftnode"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/systems/command"
	"github.com/capsize-raft/capsize/systems/dragonboat"
	"github.com/capsize-raft/capsize/systems/etcd"
	"github.com/capsize-raft/capsize/systems/etcdraft"
	"github.com/capsize-raft/capsize/systems/example"
	"github.com/capsize-raft/capsize/systems/hashicorp"
	"github.com/capsize-raft/capsize/systems/library"
	"github.com/capsize-raft/capsize/systems/maelstrom"
	"github.com/capsize-raft/capsize/systems/nats"
	"github.com/capsize-raft/capsize/systems/ovsdb"
	"github.com/capsize-raft/capsize/systems/raftnode"
	"github.com/capsize-raft/capsize/systems/redis"
	"github.com/capsize-raft/capsize/systems/rqlite"
	"github.com/capsize-raft/capsize/systems/zookeeper"
)

// slowElection is the time for systems whose leader is missed only after 10 s, as in NATS, and for those that Capsize
// does not know.
const slowElection = 30 * time.Second

// systemsByName has the values of Plan.System. To add a system, add a line or call
// [RegisterSystem].
var systemsByName = newRegistry("system", map[string]System{
	"raftnode": {
		Client: referenceClient, New: referenceNode, Arguments: true, ServeWithin: 15 * time.Second, AnyQuorum: true,
		Vary: varyFlags(referenceSettings), StableLeader: hasOwnProgram,
		Groups: func(p *Plan) (systems.Groups, error) { return raftnode.Groups(p.Groups), nil },
	},

	// Databases.
	"etcd": {
		Client: always(etcd.Client()), Version: etcd.ValidVersion, New: makeEtcd, Arguments: true, AppliedTerm: true,
		ServeWithin: 15 * time.Second, Vary: varyEtcd, StableLeader: etcdHasPreVote,
		Source: etcd.Source, Simulated: etcd.Simulated, simulatedVersion: etcd.Release,
	},
	"nats": {
		Client: always(nats.Client()), Version: anyVersion, New: makeNATS, ServeWithin: slowElection,
		Copies: nats.MaxReplicas, Groups: func(p *Plan) (systems.Groups, error) { return nats.Groups(p.Groups), nil },
		Source: nats.Source, Simulated: nats.Simulated,
		sizes: []int{3, nats.MaxReplicas}, // otherwise a node has no replica, and the states cannot be compared
	},
	"ovsdb": {Client: always(ovsdb.Client()), New: makeOVSDB(ovsdb.Options{}), ServeWithin: slowElection},
	"ovsdb-plain": {
		Client: always(ovsdb.Client()), New: makeOVSDB(ovsdb.Options{Plain: true}), ServeWithin: slowElection,
	},
	"redis-sentinel": {Client: always(redis.Client()), New: makeRedis, AppliedTerm: true},
	"rqlite": {
		Client: clientOfSpec(rqlite.Spec), Version: rqlite.ValidVersion, New: makeRqlite, ServeWithin: slowElection,
		Vary: varyOfSpec(sync.OnceValues(rqlite.Spec)),
	},
	"zookeeper": {
		Client: always(zookeeper.Client()), New: makeZooKeeper, AppliedTerm: true, ServeWithin: slowElection,
	},

	// Raft libraries, each with a key-value store of Capsize.
	"dragonboat":     librarySystem(dragonboat.Library, dragonboat.Simulated),
	"etcd-raft":      librarySystem(etcdraft.Library, etcdraft.Simulated).withPreVote(),
	"hashicorp-raft": librarySystem(hashicorp.Library, hashicorp.Simulated),

	// Systems of the user.
	"command": {
		Client: specClient, New: makeFromSpec(false), reuse: makeFromSpec(true), Vary: varyOfFile,
		ServeWithin: slowElection, Groups: groupsOfFile,
	},
	"example":   {Client: exampleClient, New: makeExample},
	"maelstrom": {Client: maelstromClient, New: makeMaelstrom, Arguments: true},
})

// makeSystem returns the system of the plan. It may build its program, unless that is installed.
func (p *Plan) makeSystem(ctx context.Context, installed bool) (systems.System, error) {
	resolved := *p // hosts of several platforms make the system concurrently
	if err := resolved.resolveSecrets(); err != nil {
		return nil, err
	}
	registered := systemsByName.get(p.System)
	create := registered.New
	if registered.reuse != nil && (installed || build.IsInstalled()) {
		create = registered.reuse
	}
	system, err := create(ctx, p)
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

func specClient(p *Plan) (systems.KV, error) { return clientOfSpec(p.systemSpec)(p) }

// referenceClient rejects flags that the reference node would reject. Another program may have others.
func referenceClient(p *Plan) (systems.KV, error) {
	if p.NodeBinary == "" {
		if err := node.CheckFlags(p.NodeArgs); err != nil {
			return nil, &UsageError{"node-args", strings.Join(p.NodeArgs, ","), err.Error()}
		}
		if err := node.CheckFlags(p.flags()); err != nil {
			return nil, &UsageError{"settings", strings.Join(p.Settings, ","), err.Error()}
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
		Binary: node.Path, Arguments: node.Args, Flags: p.flags(), Seed: p.Seed, Retries: 1, Groups: p.Groups,
	})
}

func makeEtcd(ctx context.Context, p *Plan) (systems.System, error) {
	options := etcd.Options{Binary: p.NodeBinary, Version: p.SystemVersion, Settings: p.Settings, Arguments: p.NodeArgs}
	if p.Schedule != "" {
		planned, err := nemesis.LoadSchedule(p.Schedule)
		if err != nil {
			return nil, err
		}
		options.Failpoints = planned.Uses("failpoint")
	}
	return etcd.New(ctx, options)
}

// etcdHasPreVote reports whether the release is known to be 3.5 or later, and no flag may turn its default off.
func etcdHasPreVote(p *Plan) bool {
	return hasOwnProgram(p) && etcd.IsAtLeast(p.etcdVersion(), 5) &&
		!strings.Contains(strings.Join(p.NodeArgs, " "), "pre-vote")
}

// hasOwnProgram reports whether the nodes run the program that the adapter knows.
func hasOwnProgram(p *Plan) bool { return p.NodeBinary == "" }

// withPreVote returns a copy of a system whose own program turns PreVote on.
func (s System) withPreVote() System {
	s.StableLeader = hasOwnProgram
	return s
}

func exampleClient(p *Plan) (systems.KV, error) {
	if p.NodeBinary == "" {
		return nil, &UsageError{"node-binary", "", "want a program that answers lines, such as docs/examples/lines/node.py"}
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

func makeRqlite(ctx context.Context, p *Plan) (systems.System, error) {
	settings := strings.Join(p.Settings, " ")
	return rqlite.New(ctx, rqlite.Options{Binary: p.NodeBinary, Version: p.SystemVersion, Settings: settings})
}

func makeNATS(ctx context.Context, p *Plan) (systems.System, error) {
	return nats.New(ctx, nats.Options{Binary: p.NodeBinary, Version: p.SystemVersion, Buckets: p.Groups})
}

func makeRedis(ctx context.Context, p *Plan) (systems.System, error) {
	return redis.New(ctx, p.NodeBinary)
}

// librarySystem returns the system of a store on a Raft library, in any release.
func librarySystem(l library.Library, simulated systems.Simulated) System {
	return System{
		Client:  clientOfSpec(l.Spec),
		Version: anyVersion,
		Module:  l.Module, ServeWithin: slowElection, Vary: varyOfSpec(sync.OnceValues(l.Spec)),
		Groups: func(p *Plan) (systems.Groups, error) { return l.Groups(p.Groups), nil },
		New:    makeLibrary(l, false), reuse: makeLibrary(l, true),
		Simulated: simulated,
		Source: func(ctx context.Context, version string) (systems.Source, error) {
			root, err := SourceRoot()
			if err != nil {
				return systems.Source{}, err
			}
			return l.Source(ctx, root, version)
		},
	}
}

func makeLibrary(l library.Library, installed bool) func(context.Context, *Plan) (systems.System, error) {
	return func(ctx context.Context, p *Plan) (systems.System, error) {
		options := library.Options{
			Binary: p.NodeBinary, Version: p.SystemVersion, Settings: strings.Join(p.Settings, " "), Groups: p.Groups,
			Reuse: installed,
		}
		if options.Binary == "" {
			var err error
			if options.Source, err = SourceRoot(); err != nil {
				return nil, fmt.Errorf("build the node of %s: %w", l.Name, err)
			}
		}
		return l.New(ctx, options)
	}
}

func groupsOfFile(p *Plan) (systems.Groups, error) {
	spec, err := p.systemSpec()
	if err != nil {
		return systems.Groups{}, err
	}
	return spec.Layout(), nil
}

// anyVersion accepts releases of Go modules.
func anyVersion(version string) error {
	if !semver.MatchString(version) {
		return errors.New("want a release such as v1.7.3")
	}
	return nil
}

var semver = lazy.Compile(`^v\d+\.\d+\.\d+(-[0-9A-Za-z.-]+)?$`)

func makeFromSpec(installed bool) func(context.Context, *Plan) (systems.System, error) {
	return func(ctx context.Context, p *Plan) (systems.System, error) {
		spec, err := p.systemSpec()
		if err != nil {
			return nil, err
		}
		return newCommandSystem(ctx, spec, installed)
	}
}

// newCommandSystem returns the system of a file, after its install command unless that has run before.
func newCommandSystem(ctx context.Context, spec *command.Spec, installed bool) (systems.System, error) {
	if installed || build.IsInstalled() {
		spec.Install = nil
	}
	return command.New(ctx, spec)
}

func maelstromClient(p *Plan) (systems.KV, error) {
	if p.NodeBinary == "" {
		return nil, &UsageError{"node-binary", "", "want a program that implements Maelstrom's protocol (docs/maelstrom.md)"}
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
	})
}

// systemSpec reads the system file of the plan.
func (p *Plan) systemSpec() (*command.Spec, error) {
	if p.SystemFile == "" {
		return nil, &UsageError{"system-file", "", "want a YAML file that describes the system (docs/your-own-raft.md)"}
	}
	text, _ := yamlfile.Read(p.SystemFile) // Load reports an error
	path, _ := filepath.Abs(p.SystemFile)
	key := fmt.Sprintf("%q %d %d %q %s", path, p.Nodes, p.Groups, p.Settings, text)
	specs.Lock()
	defer specs.Unlock()
	spec := specs.parsed[key]
	if spec == nil {
		var err error
		if spec, err = p.loadSpec(); err != nil {
			return nil, err
		}
		if len(specs.parsed) >= maxSpecs {
			clear(specs.parsed)
		}
		specs.parsed[key] = spec
	}
	return new(*spec), nil // callers change its fields
}

// specs has the system files that were read last. A run asks dozens of times for its file, and parsing it each time
// would take as long as a simulation.
var specs = struct {
	sync.Mutex
	parsed map[string]*command.Spec
}{parsed: make(map[string]*command.Spec)}

const maxSpecs = 64

func (p *Plan) loadSpec() (*command.Spec, error) {
	spec, err := command.Load(p.SystemFile)
	if err != nil {
		return nil, &UsageError{"system-file", p.SystemFile, err.Error()}
	}
	if err := spec.Set(p.Settings); err != nil {
		return nil, &UsageError{"settings", strings.Join(p.Settings, ","), err.Error()}
	}
	if p.Groups > 0 && p.Groups <= spec.MaxGroups { // validateGroups rejects any other number
		if err := spec.SetGroups(p.Groups); err != nil {
			return nil, &UsageError{"system-file", p.SystemFile, fmt.Sprintf("with %d groups: %v", p.Groups, err)}
		}
	}
	if err := spec.Try(p.Nodes); err != nil {
		return nil, &UsageError{"system-file", p.SystemFile, fmt.Sprintf("with %d nodes: %v", p.Nodes, err)}
	}
	return spec, nil
}

// lacksCAS reports whether the system file has no compare-and-swap.
func (p *Plan) lacksCAS() bool {
	if p.SystemFile == "" {
		return false
	}
	spec, err := p.systemSpec()
	return err == nil && !spec.Swaps() // Validate reports an invalid file
}

// systemName returns the name of the system, with its release if the plan has one.
func (p *Plan) systemName() string {
	if p.SystemVersion != "" {
		return p.systemTitle() + "-" + p.SystemVersion
	}
	return p.systemTitle()
}

// systemTitle returns the name of the system without its release.
func (p *Plan) systemTitle() string {
	if p.SystemFile != "" {
		if spec, err := p.systemSpec(); err == nil {
			return spec.Name
		}
	}
	return p.System
}

// documentedErrors returns a function that recognizes the errors which the system's documentation
// lists; nil if the adapter has no list.
func (p *Plan) documentedErrors() func(text string) bool {
	system, known := systemsByName.find(p.System)
	if !known { // registered in another program, whose run is judged here
		return nil
	}
	client, err := system.Client(p)
	if err != nil {
		return nil
	}
	return systems.ClientCapabilitiesOf(client).Documented
}

// Systems returns the values of Plan.System.
func Systems() []string { return systemsByName.names() }
