// Package raftnode describes Capsize's reference node as a system under test. Its client uses the node's HTTP
// interface, and can retry an operation because the node's sessions apply it once.
package raftnode

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/systems"
)

// Options select the node program and its settings.
type Options struct {
	Binary    string        // path of the built program
	Arguments []string      // inserted before the node's own arguments
	Flags     []string      // appended to them, such as --snapshot-entries=100; of a repeated flag the last counts
	Seed      uint64        // for the election time-outs
	Tick      time.Duration // length of a tick; 0: the program's default
	Retries   int           // how many times a client retries an indeterminate operation
	Groups    int           // number of Raft groups; 0 means 1
}

// Groups describes that number of Raft groups. The name of a group is its number.
func Groups(count int) systems.Groups {
	groups := systems.Groups{Max: kv.MaxGroups, FixedMembers: count > 1}
	if count > 1 {
		for i := range count {
			groups.Names = append(groups.Names, strconv.Itoa(i))
		}
		groups.Of = func(key string) string { return groups.Names[kv.GroupOf(key, count)] }
	}
	return groups
}

// System is the reference node as a system under test.
type System struct {
	options Options
	web     *web.Client // for requests about the nodes themselves
	// isSimulated is true in the simulator of Go programs.
	isSimulated bool
}

// New returns the system.
func New(options Options) (*System, error) {
	if options.Binary == "" {
		return nil, fmt.Errorf("reference node: no program")
	}
	if options.Retries < 0 || options.Retries > 10 {
		return nil, fmt.Errorf("reference node: %d retries: want 0 to 10", options.Retries)
	}
	return &System{options: options, web: web.New()}, nil
}

// Simulated is the [systems.Simulated] of the reference node.
func Simulated(setup systems.Setup) (systems.System, systems.Groups, error) {
	flags := lists.Map(setup.Settings, func(setting string) string { return "--" + setting })
	options := Options{
		Binary: program, Flags: append(flags, setup.Arguments...), Seed: setup.Seed, Retries: 1, Groups: setup.Groups,
	}
	return &System{options: options, web: web.New(), isSimulated: true}, Groups(setup.Groups), nil
}

const (
	program    = "raftnode"
	dataDir    = "data"
	clientPort = "client"
	peerPort   = "peer"

	// A snapshot every few seconds, and a log that is too short for a node that was cut off for as long: it needs the
	// snapshot. With the program's own limits no run of usual length would have one.
	snapshotEntries = "1000"
	keepEntries     = "500"
)

// Name returns "raftnode".
func (s *System) Name() string { return "raftnode" }

// Ports returns the ports for clients and peers.
func (s *System) Ports() []clusters.Port {
	return []clusters.Port{{Name: clientPort, Number: 7080}, {Name: peerPort, Number: 7070, Peer: true}}
}

// Client returns a client without a connection. A type assertion on it shows what the clients of Open can do.
func Client() systems.KV { return new(client) }

// Files returns the program.
func (s *System) Files(context.Context) ([]clusters.File, error) {
	return []clusters.File{{Local: s.options.Binary, Name: program, Mode: 0o755}}, nil
}

// Process returns the command line of a node.
func (s *System) Process(c clusters.Cluster, node string) clusters.Process {
	peers := lists.Join(c.Nodes(), ",", func(peer string) string { return peer + "=" + announced(c, peer, peerPort) })
	return s.process(c, node, "--peers", peers)
}

// announced returns the address under which the other nodes know a port of a node.
func announced(c clusters.Cluster, node, port string) string {
	return clusters.ByName(c, node, c.Listen(node, port))
}

// process returns the command line of a node that finds the other nodes by the flag origin.
func (s *System) process(c clusters.Cluster, node, origin, others string) clusters.Process {
	dir := c.Host(node).Dir()
	// The members advertise the addresses of Listen to each other. A proxy between two nodes has its own
	// address on each node.
	var dial []string
	for _, peer := range c.Nodes() {
		address := clusters.ByName(c, peer, c.Dial(node, peer, peerPort))
		if peer != node && address != announced(c, peer, peerPort) {
			dial = append(dial, peer+"="+address)
		}
	}
	argv := append([]string{path.Join(dir, program)}, s.options.Arguments...)
	argv = append(argv,
		"--name", node, origin, others, "--dial", strings.Join(dial, ","),
		"--listen-peer", c.Listen(node, peerPort), "--listen-client", c.Listen(node, clientPort),
		"--data", path.Join(dir, dataDir), "--trace", path.Join(dir, s.traceFile()),
		"--seed", fmt.Sprint(s.options.Seed), "--snapshot-entries", snapshotEntries, "--keep-entries", keepEntries,
	)
	if s.options.Tick > 0 {
		argv = append(argv, "--tick", s.options.Tick.String())
	}
	if s.options.Groups > 1 {
		argv = append(argv, "--groups", strconv.Itoa(s.options.Groups))
	}
	argv = append(argv, s.options.Flags...)
	process := clusters.Process{
		Name: "db", Argv: argv, Dir: dir, Log: path.Join(dir, "db.log"), Data: path.Join(dir, dataDir),
		WAL: walFiles, Stop: clusters.Stop{Within: 20 * time.Second},
	}
	if s.isSimulated {
		process.Trace = path.Join(dir, s.traceFile())
		// Without GOGC each start allocates a ballast, which takes longer than the rest of a simulation.
		process.Env = []string{"GOGC=100"}
	}
	return process
}

// traceFile returns the name of a node's trace, whose extension selects the compression. The trace of a simulation is
// short, and compressing it would only take time from other tests.
func (s *System) traceFile() string {
	if s.isSimulated {
		return "trace.jsonl"
	}
	return "trace.jsonl.zst"
}

// Artifacts returns the protocol trace; the log is always collected. If a node is killed, the newest events of a
// compressed trace are in a separate tail.
func (s *System) Artifacts(string) map[string]string {
	trace := s.traceFile()
	tail := trace + ".tail"
	return map[string]string{trace: trace, tail: tail}
}

// Status asks a node for its status. The request does not need a leader.
func (s *System) Status(ctx context.Context, c clusters.Cluster, node string) (histories.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	status, err := s.ask(ctx, c, node)
	if err != nil {
		return histories.Status{}, err
	}
	of := func(group statusAnswer) histories.Status {
		return histories.Status{
			Up: true, ID: status.ID, Term: group.Term, Role: group.Role, Leader: group.Leader,
			Last: group.Last, Commit: group.Commit, Applied: group.Applied, Snapshot: group.Snapshot,
		}
	}
	if status.Groups == nil {
		return of(status), nil
	}
	groups := make([]histories.GroupStatus, len(status.Groups))
	for i, group := range status.Groups {
		groups[i] = histories.GroupStatus{Group: strconv.Itoa(i), Status: of(group)}
	}
	return histories.Status{Up: true, Groups: &groups}, nil
}

// Clock asks a node for its wall clock.
func (s *System) Clock(ctx context.Context, c clusters.Cluster, node string) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	status, err := s.ask(ctx, c, node)
	return status.Time, err
}

// State asks a node for digests of what it has applied. The request does not need a leader.
func (s *System) State(ctx context.Context, c clusters.Cluster, node string) (histories.State, error) {
	var answer stateAnswer
	if err := s.call(ctx, c, node, http.MethodGet, "/v1/state", nil, &answer); err != nil {
		return histories.State{}, fmt.Errorf("state of %s: %w", node, err)
	}
	if answer.Groups == nil {
		return answer.state(), nil
	}
	groups := make(map[string]histories.State)
	for i, group := range answer.Groups {
		groups[strconv.Itoa(i)] = group.state()
	}
	return histories.State{Groups: groups}, nil
}

// stateAnswer is the state of a node, or of one of its groups, in the node's own format.
type stateAnswer struct {
	Applied uint64        `json:"applied"`
	Log     string        `json:"log"`
	Digest  string        `json:"digest"`
	Content string        `json:"content"`
	Members []member      `json:"members"`
	Groups  []stateAnswer `json:"groups"`
}

func (a stateAnswer) state() histories.State {
	return histories.State{At: a.Applied, Parts: map[string]string{
		"log": a.Log, "digest of changes": a.Digest, "content": a.Content,
		"members": lists.Join(a.Members, ", ", member.String),
	}}
}

// statusAnswer is a node's status in its own format.
type statusAnswer struct {
	ID       uint64         `json:"id"`
	Term     uint64         `json:"term"`
	Role     string         `json:"role"`
	Leader   string         `json:"leader"`
	Commit   uint64         `json:"commit"`
	Applied  uint64         `json:"applied"`
	Last     uint64         `json:"last"`
	Snapshot uint64         `json:"snapshot"`
	Time     time.Time      `json:"time"`
	Groups   []statusAnswer `json:"groups"`
}

func (s *System) ask(ctx context.Context, c clusters.Cluster, node string) (statusAnswer, error) {
	status, err := s.get(ctx, "http://"+c.Dial(clusters.Client, node, clientPort)+"/v1/status")
	if err != nil {
		return statusAnswer{}, fmt.Errorf("status of %s: %w", node, err)
	}
	return status, nil
}

func (s *System) get(ctx context.Context, url string) (status statusAnswer, err error) {
	err = s.web.GetJSON(ctx, url, nil, &status)
	return status, err
}

// Capabilities returns the capabilities of the reference node. The nodes of several groups cannot change.
func (s *System) Capabilities() systems.Capabilities {
	var membership systems.Membership
	if s.options.Groups <= 1 {
		membership = s
	}
	return systems.Capabilities{
		Status: s.Status, State: s.State, Clock: s.Clock, Membership: membership, Artifacts: s.Artifacts, Checksums: true,
		PeersByName: true, Limits: s.limits(), GroupChanges: s.groupChanges(),
		// All releases read each other's data.
		Downgrade: func(context.Context, clusters.Cluster) error { return nil },
	}
}

// limits returns the limits of the node, of which the flag --sessions lowers one.
func (s *System) limits() systems.Limits {
	limits := systems.Limits(requestLimits())
	most := limits.Sessions
	for _, flag := range s.options.Flags {
		var sessions int
		if _, err := fmt.Sscanf(flag, "--sessions=%d", &sessions); err == nil {
			limits.Sessions = min(cmp.Or(sessions, most), most)
		}
	}
	return limits
}

// Open returns a client that uses node first.
func (s *System) Open(c clusters.Cluster, node string) (systems.KV, error) {
	return newClient(c, node, s.options.Retries)
}

const statusLimit = 500 * time.Millisecond
