// Package etcd describes etcd as a system under test: Debian's package, a given program, or any release that
// Go's module proxy serves. Its client uses etcd's HTTP gateway, because etcd's own clients retry requests
// without the checker's knowledge.
package etcd

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/systems/release"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/systems"
)

// Options select the etcd to run.
type Options struct {
	Binary  string // path of the program; empty: build Version, or use the installed program
	Version string // a release, such as v3.5.2, or the absolute path of a working copy
	// Settings are NAME=VALUE, and become flags before Arguments. Only [VerifySetting] is no flag.
	Settings []string
	// Arguments are appended to the command line, such as --snapshot-count=100.
	Arguments []string
	// Failpoints builds Version with its failpoints, and lets the nodes serve them.
	Failpoints bool
	// Builder builds Version.
	Builder release.Builder
}

// VerifySetting is the name of the setting for the variable ETCD_VERIFY, which enables etcd's own assertions since 3.6.
// A node that violates one panics. The default is "all".
const VerifySetting = "verify"

// System is etcd as a system under test.
type System struct {
	binary    string
	version   string // of binary if it was built; empty otherwise
	builder   release.Builder
	arguments []string
	verify    string
	web       *web.Client

	hasFailpoints, servesFailpoints bool

	runCommand atomic.Pointer[systems.RunCommand]

	mu      sync.Mutex
	members map[uint64]string           // node names by member ID
	listed  map[string][]systems.Member // latest list of members, by the node that returned it
	leaving map[string]bool             // nodes that are removed, or are being removed
}

// New finds or builds the program. The first build of a version takes a minute or two.
func New(ctx context.Context, options Options) (*System, error) {
	binary, err := programOf(ctx, options)
	if err != nil {
		return nil, fmt.Errorf("etcd: %w", err)
	}
	if options.Binary != "" {
		options.Version = ""
	}
	return &System{
		version: options.Version, builder: options.Builder,
		hasFailpoints: options.Binary != "" || options.Version != "", servesFailpoints: options.Failpoints,
		binary: binary, arguments: options.flags(), web: web.New(), members: make(map[uint64]string),
		leaving: make(map[string]bool), verify: options.verify(),
	}, nil
}

// Release is the default release in virtual time, where an installed program cannot run.
const Release = "v3.7.5"

// Source returns the source of a release, which it downloads.
func Source(ctx context.Context, version string) (systems.Source, error) {
	source, err := sourceOf(version)
	if err != nil {
		return systems.Source{}, err
	}
	return source.Download(ctx)
}

// Simulated is the [systems.Simulated] of etcd.
func Simulated(setup systems.Setup) (systems.System, systems.Groups, error) {
	options := Options{Binary: program, Settings: setup.Settings, Arguments: setup.Arguments}
	system, err := New(context.Background(), options)
	return system, systems.Groups{}, err
}

// flags returns the arguments that follow those of the adapter.
func (o Options) flags() (flags []string) {
	for _, setting := range o.Settings {
		ms, err := strconv.Atoi(strings.TrimPrefix(setting, "election-timeout="))
		if err == nil && ms < 500 { // etcd rejects an election timeout below five of its default heartbeats
			flags = slices.Insert(flags, 0, fmt.Sprint("--heartbeat-interval=", ms/10))
		}
		if !strings.HasPrefix(setting, VerifySetting+"=") {
			flags = append(flags, "--"+setting)
		}
	}
	return append(flags, o.Arguments...)
}

// verify returns the value of ETCD_VERIFY.
func (o Options) verify() string {
	for _, setting := range slices.Backward(o.Settings) {
		if value, is := strings.CutPrefix(setting, VerifySetting+"="); is {
			return value
		}
	}
	return "all"
}

func programOf(ctx context.Context, options Options) (string, error) {
	switch {
	case options.Binary != "":
		return options.Binary, nil
	case options.Version == "" && options.Failpoints:
		return "", errors.New("an installed program has no failpoints: choose a release with --system-version")
	case options.Version == "":
		return release.Installed("etcd",
			"install it (Debian: apt-get install etcd-server), name the program with --node-binary, or a release with "+
				"--system-version")
	default:
		source, err := sourceOf(options.Version)
		if err != nil {
			return "", err
		}
		source.Failpoints = options.Failpoints
		return options.Builder.Build(ctx, source)
	}
}

// older are the pseudo-versions of releases whose modules cannot be required by their version number.
var older = map[string]string{
	"v3.4.3":  "v0.0.0-20191023171146-3cf2f69b5738",
	"v3.4.14": "v0.5.0-alpha.5.0.20201125193152-8a03d2e9614b",
}

var versionForm = lazy.Compile(`^v3\.(\d+)\.\d+(-[a-z]+\.\d+)?$`)

// The modules of etcd since 3.5.
const (
	serverModule = "go.etcd.io/etcd/server/v3"
	toolModule   = "go.etcd.io/etcd/etcdutl/v3"
	apiModule    = "go.etcd.io/etcd/api/v3"
)

// serverIn returns the directory of the server's module in a working copy, which is the repository or only that module.
func serverIn(dir string) string {
	if inner := filepath.Join(dir, "server"); workcopy.ModuleIn(inner) == serverModule {
		return inner
	}
	return dir
}

// releaseOf returns a version, or the release on which a working copy is based. All modules of etcd have one version.
func releaseOf(version string) string {
	if workcopy.Is(version) {
		return workcopy.Required(serverIn(version), apiModule)
	}
	return version
}

// sourceOf returns the source of a release or of a working copy.
func sourceOf(version string) (release.Source, error) {
	if workcopy.Is(version) {
		dir := serverIn(version)
		return release.Source{Name: "etcd", Module: serverModule, Version: dir}, workcopy.Check(dir, serverModule)
	}
	part := versionForm.FindStringSubmatch(version)
	if part == nil {
		return release.Source{}, fmt.Errorf("version %q: want one such as v3.5.2, or a directory", version)
	}
	if minor, err := strconv.Atoi(part[1]); err == nil && minor >= 5 {
		return release.Source{Name: "etcd", Module: serverModule, Version: version}, nil
	}
	pseudo, known := older[version]
	if !known {
		return release.Source{}, fmt.Errorf("version %s: before v3.5.0 only v3.4.3 and v3.4.14 can be built; name another "+
			"program with --node-binary", version)
	}
	return release.Source{Name: "etcd", Module: "go.etcd.io/etcd", Version: pseudo}, nil
}

// ValidVersion returns an error if a release or a working copy cannot be built.
func ValidVersion(version string) error {
	_, err := sourceOf(version)
	return err
}

const (
	program    = "etcd"
	dataDir    = "data"
	clientPort = "client"
	peerPort   = "peer"
	failPort   = "failpoints"

	statusLimit = 500 * time.Millisecond
)

// Name returns "etcd".
func (s *System) Name() string { return "etcd" }

// Version returns the output of etcd --version.
func (s *System) Version(ctx context.Context) (string, error) { return release.Version(ctx, s.binary) }

// Ports returns the ports for clients, peers and failpoints.
func (s *System) Ports() []clusters.Port {
	ports := []clusters.Port{{Name: clientPort, Number: 2379}, {Name: peerPort, Number: 2380, Peer: true}}
	if s.servesFailpoints {
		ports = append(ports, clusters.Port{Name: failPort, Number: 22381})
	}
	return ports
}

// Capabilities returns the capabilities of etcd. OneAddress: the members' IDs are hashes of the peer
// addresses, which must be the same on all nodes. SingleChanges: etcd makes one change at a time and cannot
// demote a voter.
func (s *System) Capabilities() systems.Capabilities {
	can := systems.Capabilities{
		OneAddress: true, Status: s.Status, State: s.State, LeaderLine: leaderLine, Version: s.Version,
		Membership: s, SingleChanges: true, Maintain: s.Maintain, Release: s.release, Downgrade: s.downgrade,
		JoinErrors: joinErrors,
		Maintenance: map[string]func(context.Context, clusters.Cluster, string) error{
			"compact": s.compact, "defragment": s.Maintain,
		},
		DirectClients: true,
		Limits:        s.limits(),
		UseCommands:   func(run systems.RunCommand) { s.runCommand.Store(&run) },
		Restore:       s.restore(), Rebuild: &systems.Rebuild{Process: s.survivor, KeepsRevisions: true},
	}
	if s.hasFailpoints {
		can.Failpoints = func(c clusters.Cluster, node string) string { return c.Dial(clusters.Client, node, failPort) }
	}
	return can
}

// Files returns the program.
func (s *System) Files(context.Context) ([]clusters.File, error) {
	return []clusters.File{{Local: s.binary, Name: program, Mode: 0o755}}, nil
}

// Process returns the command line of a node.
func (s *System) Process(c clusters.Cluster, node string) clusters.Process {
	return s.process(c, node, c.Nodes(), "new")
}

// process returns the command line of a node of a new or an existing cluster with these members.
func (s *System) process(c clusters.Cluster, node string, members []string, state string) clusters.Process {
	dir := c.Host(node).Dir()
	initial := lists.Join(members, ",", func(peer string) string { return peer + "=" + peerURL(c, peer) })
	client, peer := "http://"+c.Listen(node, clientPort), peerURL(c, node)
	env := []string{"ETCD_VERIFY=" + s.verify}
	if s.servesFailpoints {
		env = append(env, "GOFAIL_HTTP="+c.Listen(node, failPort))
	}
	return clusters.Process{
		Name: "db", Dir: dir, Log: path.Join(dir, "db.log"), Data: path.Join(dir, dataDir), Env: env,
		Argv: append([]string{
			path.Join(dir, program), "--name", node, "--data-dir", path.Join(dir, dataDir),
			"--listen-client-urls", client, "--advertise-client-urls", client,
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
			"--initial-cluster", initial, "--initial-cluster-state", state,
			"--logger", "zap", "--log-outputs", "stderr",
		}, s.arguments...),
	}
}

// Open returns a client that talks to node only.
func (s *System) Open(c clusters.Cluster, node string) (systems.KV, error) {
	return &client{web: web.New(), base: baseOf(c, node)}, nil
}

func baseOf(c clusters.Cluster, node string) string {
	return "http://" + c.Dial(clusters.Client, node, clientPort)
}

// Status asks a node for its status. etcd reports the term of the entry that it applied last, but its current
// leader, so the two can be from different times.
func (s *System) Status(ctx context.Context, c clusters.Cluster, node string) (histories.Status, error) {
	s.mu.Lock()
	leaving := s.leaving[node]
	s.mu.Unlock()
	if leaving {
		return histories.Status{},
			fmt.Errorf("status of %s: not requested, since the node is being removed and etcd would panic (etcd issue 21966)",
				node)
	}
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	api := client{web: s.web, base: baseOf(c, node)}
	var answer struct {
		Header struct {
			Member uint64 `json:"member_id,string"`
		} `json:"header"`
		Leader  uint64 `json:"leader,string"`
		Index   uint64 `json:"raftIndex,string"`
		Term    uint64 `json:"raftTerm,string"`
		Applied uint64 `json:"raftAppliedIndex,string"`
	}
	if err := api.call(ctx, "/v3/maintenance/status", struct{}{}, &answer); err != nil {
		return histories.Status{}, fmt.Errorf("status of %s: %w", node, err)
	}
	status := histories.Status{
		Up: true, Loose: true, ID: answer.Header.Member, Term: answer.Term, Role: "follower", Commit: answer.Index,
		Applied: answer.Applied,
		Leader:  s.nameOf(ctx, api, answer.Leader),
	}
	if answer.Leader == answer.Header.Member && answer.Leader != 0 {
		status.Role = "leader"
	}
	return status, nil
}

// nameOf returns the name of a member, or "" if it is unknown.
func (s *System) nameOf(ctx context.Context, api client, id uint64) string {
	s.mu.Lock()
	name, known := s.members[id]
	s.mu.Unlock()
	if known || id == 0 {
		return name
	}
	list, err := api.members(ctx)
	if err != nil {
		return ""
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range list {
		if m.Name != "" {
			s.members[m.ID] = m.Name
		}
	}
	return s.members[id]
}

// Maintain defragments the database of a node.
func (s *System) Maintain(ctx context.Context, c clusters.Cluster, node string) error {
	api := client{web: s.web, base: baseOf(c, node)}
	if err := api.call(ctx, "/v3/maintenance/defragment", struct{}{}, new(struct{})); err != nil {
		return fmt.Errorf("defragment %s: %w", node, err)
	}
	return nil
}

// compact discards the revisions before the latest one that a node has.
func (s *System) compact(ctx context.Context, c clusters.Cluster, node string) error {
	api := client{web: s.web, base: baseOf(c, node)}
	var latest struct {
		Header header `json:"header"`
	}
	if err := api.call(ctx, "/v3/kv/range", rangeRequest{Key: []byte("/"), Serializable: true}, &latest); err != nil {
		return fmt.Errorf("revision of %s: %w", node, err)
	}
	if err := api.call(ctx, "/v3/kv/compaction", latest.Header, new(struct{})); err != nil {
		return fmt.Errorf("compact through %s: %w", node, err)
	}
	return nil
}

// State asks a node for the hash of its keys at its latest revision. It uses the request by which etcd's
// members detect corruption, since the gateway of 3.4 has none.
func (s *System) State(ctx context.Context, c clusters.Cluster, node string) (histories.State, error) {
	answer, err := s.hashOf(ctx, "http://"+c.Dial(clusters.Client, node, peerPort)+"/members/hashkv")
	if err != nil {
		return histories.State{}, fmt.Errorf("state of %s: %w", node, err)
	}
	return histories.State{At: answer.Header.Revision, Parts: map[string]string{
		fmt.Sprint("keys since compaction ", answer.Compact): fmt.Sprintf("%08x", answer.Hash),
	}}, nil
}

// hashAnswer has plain numbers, unlike the answers of the gateway.
type hashAnswer struct {
	Header struct {
		Revision uint64 `json:"revision"`
	} `json:"header"`
	Hash    uint32 `json:"hash"`
	Compact int64  `json:"compact_revision"`
}

func (s *System) hashOf(ctx context.Context, url string) (answer hashAnswer, err error) {
	err = s.web.GetJSON(ctx, url, strings.NewReader(`{"revision":0}`), &answer)
	return answer, err
}

// joinErrors matches the errors of a joining node whose configured members are outdated or do not answer. etcd exits
// then, and must be restarted with the current ones. With ETCD_VERIFY, its last line complains about the log that it
// has not created yet. The last alternative is how a member can end that learns of its removal while it starts.
var joinErrors = regexp.MustCompile(`error validating peerURLs|member count is unequal|` +
	`unmatched member while checking PeerURLs|couldn't find local name|has already been bootstrapped|` +
	`could not retrieve cluster information|cannot fetch cluster info from peer urls|` +
	`Verification failed.*member/wal: no such file|listener failed.*server is stopping`)

// leaderLine matches the log line of a new leader. etcd's status has leader and term from different times.
var leaderLine = regexp.MustCompile(`\b[0-9a-f]+ became leader at term (\d+)`)

// limits returns the defaults of --max-request-bytes and --max-txn-ops, unless an argument changes a limit. A request
// also has a key and a header. An append has at most 1 MiB of entries.
func (s *System) limits() systems.Limits {
	changesLimit := func(argument string) bool {
		return strings.Contains(argument, "-max-") || strings.Contains(argument, "-quota-")
	}
	if slices.ContainsFunc(s.arguments, changesLimit) {
		return systems.Limits{}
	}
	return systems.Limits{ValueBytes: 3<<19 - 256, Operations: 128, BatchBytes: 1 << 20}
}
