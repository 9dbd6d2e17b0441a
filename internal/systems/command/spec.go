// Package command describes a system under test by a YAML file: how a node is started, and which HTTP or gRPC
// requests, or which client program, read and write a key. Systems in any language can be tested without Go
// code. docs/your-own-raft.md explains the file with an example that runs.
package command

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/nodes/requests"
	"github.com/capsize-raft/capsize/internal/nodes/traits"
)

// Spec is a system file, which says how a node is started and how a client talks to it.
type Spec struct {
	Name string `yaml:"name"`
	// Install is a command, such as a build, that runs on this machine in the file's directory before
	// anything else.
	Install []string `yaml:"install"`
	// Package is the Go package of the node's program, which checker simulate builds: a directory relative to the
	// file, or an import path of the module there.
	Package string `yaml:"package,omitempty"`
	// Packages has the Go packages of the client program and of the commands, by the names of their programs. They are
	// written like Package, and checker simulate runs them inside the simulation.
	Packages map[string]string `yaml:"packages,omitempty"`
	// BuildFlags are flags of the go command for Package and Packages. Without -tags among them, those of Install apply.
	BuildFlags []string `yaml:"build-flags,omitempty"`
	// VirtualDate is the day on which virtual time begins, such as 2026-01-01. Empty: 2000-01-01.
	VirtualDate string `yaml:"virtual-date,omitempty"`
	// Image is a container image with the node's program. It is started as the image says, unless Start or Args is set.
	Image string `yaml:"image,omitempty"`
	// Args replace the image's CMD, the arguments of its entry point. They are templates like Start.
	Args []string `yaml:"args,omitempty"`
	// Aliases are further host names in Docker, each with the node to which it leads.
	Aliases map[string]string `yaml:"aliases,omitempty"`
	// WorkingDir replaces the image's WORKDIR.
	WorkingDir string `yaml:"working-dir,omitempty"`
	// Files are copied to each node before it starts.
	Files []File `yaml:"files"`
	// Ports are the ports that a node binds, by name. The port for clients is named "client".
	Ports map[string]Port `yaml:"ports"`
	// Authority is a reference such as secret(file:authority.pem) to the certificate and the private key that sign the
	// certificates of the nodes and clients. If it is empty, Capsize makes an authority of its own.
	Authority string `yaml:"authority,omitempty"`
	// OneAddress is true if the nodes advertise one address, the same for all peers and clients.
	OneAddress bool `yaml:"one-address"`
	// PeersByName is true if the nodes find each other by the host names that .Dial then returns, and so survive a change
	// of their IP addresses.
	PeersByName bool `yaml:"peers-by-name,omitempty"`
	// Start is the command line of a node. Each argument is a template; empty results are omitted.
	Start []string `yaml:"start"`
	// Env are environment variables of the process, NAME=value. Each is a template. The file may have a map instead.
	Env []string `yaml:"env"`
	// Vary has the system's own settings by name, each with the values to test. The first value is the default.
	// Templates get the value of a run from .Setting, and --settings chooses one.
	Vary map[string][]string `yaml:"vary,omitempty"`
	// ClusterSizes are the numbers of nodes that the system supports. A search tests these and no others, and reports a
	// size with which the system does not start. Empty: a search tries 1 to 7 nodes, and leaves out those that fail.
	ClusterSizes []int `yaml:"cluster-sizes,omitempty"`
	// StartAfter makes the nodes start one after the other. With "serving" each waits until the one before it serves
	// requests, and with a duration such as "2s" for that long. Empty: all start at once.
	StartAfter string `yaml:"start-after,omitempty"`
	// Ready succeeds once a node that has started accepts requests. Until then nothing else is sent to it.
	Ready *Call `yaml:"ready,omitempty"`
	// Form are the steps that form a cluster of the started nodes. It is empty if the nodes do that on their
	// own.
	Form []Step `yaml:"form"`
	// AfterRestart are the steps that a node needs after each start but its first, such as unsealing. They follow Ready,
	// each is repeated until it succeeds, and until then nothing else is sent to the node.
	AfterRestart []*SequenceStep `yaml:"after-restart,omitempty"`
	// ReadyLimit is how long a node may take from its start until it serves, unless --ready-limit is given. 0: 20s.
	ReadyLimit time.Duration `yaml:"ready-limit,omitempty"`
	// AdminTimeout is how long a request or a command may take that is no operation of a client, such as a step of form
	// or a change of the members. 0: see docs/system-file.md.
	AdminTimeout time.Duration `yaml:"admin-timeout,omitempty"`
	// Stop is how a node is shut down gracefully; nil means SIGTERM.
	Stop *Stop `yaml:"stop"`
	// Data is the directory, below the node's, of what the node must not lose. It is created before each start.
	// With an Image it may be an absolute path, such as /data.
	Data string `yaml:"data"`
	// CreatesData is true if the node creates Data itself, and must not find it at its first start. Nil: a run finds that
	// out if the cluster does not start with the directory.
	CreatesData *bool `yaml:"creates-data,omitempty"`
	// MaxValueSize is the size of the largest value that the system stores, in bytes. The requests of get, put and cas
	// must then work with text as well as with integers. 0: values are integers.
	MaxValueSize int64 `yaml:"max-value-size,omitempty"`
	// MaxKeySize and MaxBatchSize are the bytes of the largest key, and of the largest unit in which the system sends,
	// stores or applies several writes.
	MaxKeySize   int `yaml:"max-key-size,omitempty"`
	MaxBatchSize int `yaml:"max-batch-size,omitempty"`
	// Consistency has the models that the system promises. Each workload is checked for the first one that it has.
	// Empty: each for its strictest.
	Consistency Models `yaml:"consistency,omitempty"`
	// Checksums is true if a node detects damaged files and messages, so that it must never answer wrongly after them.
	Checksums bool `yaml:"checksums,omitempty"`
	// WALFiles is the pattern of the segments of the log, the only files in Data that a crash can leave incomplete.
	// Empty: any file can be.
	WALFiles string `yaml:"wal-files,omitempty"`
	// Trace is the file, below the node's directory, to which a node appends the events of the protocol in the format
	// of docs/logs-and-traces.md.
	Trace  string   `yaml:"trace,omitempty"`
	Client Requests `yaml:"client"`
	Status *Status  `yaml:"status"`
	State  *State   `yaml:"state"`
	// Protos are the .proto files or descriptor sets with the gRPC methods that the file calls. Without them, the types
	// come from the server's reflection.
	Protos []string `yaml:"protos,omitempty"`
	// ProtoPaths are directories in which the imports of Protos are searched first.
	ProtoPaths []string `yaml:"proto-paths,omitempty"`
	// Members is how the members are listed and changed, for the faults of the group membership.
	Members *Members `yaml:"members,omitempty"`
	// Transfer makes the node of its templates the leader.
	Transfer *MemberCall `yaml:"transfer,omitempty"`
	// Recreate is how a Raft group is deleted and created again, for the fault recreate-group.
	Recreate *Recreate `yaml:"recreate,omitempty"`
	// Maintenance has the actions of the fault maintain, by name.
	Maintenance map[string]*Action `yaml:"maintenance,omitempty"`
	// Faults are the system's own faults, by name, for the fault custom.
	Faults map[string]*Fault `yaml:"faults,omitempty"`
	// Checks are commands that judge a run besides the checkers, by name.
	Checks map[string]Check `yaml:"checks,omitempty"`
	// LeaderLine matches the log line of a node that becomes the leader. Its first group is the term.
	LeaderLine string `yaml:"leader-line"`
	// RoleLine, VoteLine and ApplyLine match the log lines of a node that takes a role, grants a vote and applies an
	// entry. docs/logs-and-traces.md has the names of their groups.
	RoleLine  string `yaml:"role-line,omitempty"`
	VoteLine  string `yaml:"vote-line,omitempty"`
	ApplyLine string `yaml:"apply-line,omitempty"`
	// VoteLineAfterSync is true if a vote is durable when it is logged, so that a restart must not undo it.
	VoteLineAfterSync bool `yaml:"vote-line-after-sync,omitempty"`
	// Groups is the number of Raft groups on a node; 0 means one for each of GroupNames, or else 1.
	Groups int `yaml:"groups,omitempty"`
	// MaxGroups is the largest value of the flag --groups, which templates get as .Groups. 0: the number is fixed.
	MaxGroups int `yaml:"max-groups,omitempty"`
	// GroupNames are the names of the groups. The default is 0, 1, 2 …
	GroupNames []string `yaml:"group-names,omitempty"`
	// GroupBy is a template that gives the name of the group that holds .Key, or "hash" for the CRC-32 of the key
	// modulo the number of groups. Requests get the name as .Group.
	GroupBy string `yaml:"group-by,omitempty"`
	// SpanGroups is true if a transaction may have keys of several groups.
	SpanGroups bool `yaml:"span-groups,omitempty"`
	// Expected matches the errors that the system documents; if empty, no error is unexpected.
	Expected string `yaml:"expected-errors"`
	// Known are findings that runs and searches count and go past.
	Known []Known `yaml:"known,omitempty"`
	// ServeWithin is how long a connected quorum may take until it serves: a duration, or "none" for no limit.
	ServeWithin string `yaml:"serve-within"`
	// AnyQuorum is true if a connected quorum serves even while other nodes reach a part of it, as with PreVote.
	AnyQuorum bool `yaml:"any-quorum"`
	// StableLeader is true if a follower that returns from a partition causes no election, as with PreVote.
	StableLeader bool `yaml:"stable-leader,omitempty"`
	// Traits are further keys that say how the system behaves.
	Traits traits.Declared `yaml:",inline"`
	// Restore and Rebuild are what operators do in an emergency, for the faults of these names.
	Restore *Restore `yaml:"restore,omitempty"`
	Rebuild *Rebuild `yaml:"rebuild,omitempty"`
	// Releases are other releases of the system, by name, for the fault upgrade.
	Releases map[string]Release `yaml:"releases,omitempty"`
	// Failpoints is the name of the port at which a node serves its failpoints as gofail does; empty: it has none.
	Failpoints string `yaml:"failpoints,omitempty"`
	// Directory is the base of relative paths; empty means the directory of the file.
	Directory string `yaml:"directory"`
	// CopyOf is set only in the copy that a run saves.
	CopyOf *Origin `yaml:"copy-of,omitempty"`

	origin *Origin    // of the copies of this file; nil if it was not read from one
	root   *yaml.Node // has the lines of the keys
	// text is what the file was decoded from.
	text []byte
	// skipped is the error of [checkWritten]. Only a new run is refused for it, so that a stored one opens.
	skipped error

	leaderLine, roleLine, voteLine, applyLine *regexp.Regexp

	expected   *regexp.Regexp
	start, env []textTemplate
	settings   settings
	names      []string // of the groups of this run; nil: unknown
	groupBy    textTemplate
	calls      map[string]*Call // by their keys in the file
}

// File is a file or a directory that a node needs.
type File struct {
	From string `yaml:"from"` // relative to the YAML file's directory; a plain name is also looked up in $PATH
	To   string `yaml:"to"`   // below the node's directory, or absolute in an image; empty: the base name of From
	Mode uint32 `yaml:"mode"` // 0: 0755, and in a directory each file's own
	// Or replaces From if that does not exist, as for a tool that has another name in older releases.
	Or string `yaml:"or,omitempty"`
	// Template is true if the file, or each file of the directory, is a template like Start.
	Template bool `yaml:"template,omitempty"`
}

// Port is a port of a node.
type Port struct {
	Number int  `yaml:"number"` // used if each node has its own IP address
	Peer   bool `yaml:"peer"`   // for connections between nodes; those of clients too if the name is "client"
	// TLS is true if the port has TLS. Nodes and clients then get certificates, and requests to it use HTTPS.
	TLS bool `yaml:"tls,omitempty"`
}

// Requests are how clients read and write keys: with HTTP requests, with gRPC calls or with a program.
type Requests struct {
	// Program is a command line that runs on the checker's machine, in the file's directory, once for each
	// client. Each argument is a template, in which .Dial returns the address of a port of the client's node,
	// and .Peers all nodes.
	// The program reads operations as JSON lines and prints an answer to each: see docs/client-programs.md.
	Program []string `yaml:"program"`
	// Workloads are the workloads that the program supports besides those with reads, writes and
	// compare-and-swaps of registers.
	Workloads []string `yaml:"workloads"`
	// Registers is false if the program performs only its Workloads, and no reads and writes of registers. Nil: true,
	// unless there are Changes.
	Registers *bool `yaml:"registers,omitempty"`
	// Queue adapts the workload "queue" to the system.
	Queue Queue `yaml:"queue,omitempty"`
	// Lock adapts the workloads "plain-lock" and "lock" to the system.
	Lock Lock `yaml:"lock,omitempty"`
	// Swaps says whether the program performs compare-and-swaps. Nil: it gets none, and a run says so.
	Swaps *bool `yaml:"swaps,omitempty"`
	// Deletes and Watches are true if the program deletes keys, and if it watches them.
	Deletes bool `yaml:"deletes,omitempty"`
	Watches bool `yaml:"watches,omitempty"`

	program []textTemplate
	port    textTemplate
	headers []header // those of Headers that use kept values

	// Port is a template that gives the name of the port for a request, usually by .Group. Empty: "client".
	Port    string            `yaml:"port,omitempty"`
	Headers map[string]string `yaml:"headers"`
	Get     *Request          `yaml:"get"`
	// GetStale is a read that may return a stale value, for the workloads with stale reads.
	GetStale *Request `yaml:"get-stale"`
	Put      *Request `yaml:"put"`
	CAS      *Request `yaml:"cas"`
	// Delete removes a key. Its answer means "not-found" if the key did not exist.
	Delete *Request `yaml:"delete,omitempty"`
	// Watch is the request of the workload "watch", which also uses Get, Put and Delete.
	Watch *Watch `yaml:"watch,omitempty"`
	// Operations are the requests for the operations of other workloads, by the names of the workload and of the
	// operation in a history.
	Operations map[string]map[string]*Request `yaml:"operations,omitempty"`
	// Changes and Reads are the requests of an application, by names of your choice, for the workload "application".
	Changes map[string]*OwnRequest `yaml:"changes,omitempty"`
	Reads   map[string]*OwnRequest `yaml:"reads,omitempty"`

	own []requests.Request
	// acquire has the key keep of the request that acquires a plain lock.
	acquire SequenceStep
}

// Queue is what the queues of a system cannot do.
type Queue struct {
	// Drain is true if a queue cannot be read. Clients then dequeue until it is empty.
	Drain bool `yaml:"drain,omitempty"`
	// Keys is the number of queues that clients use for a whole run. 0: they keep replacing queues by new ones.
	Keys int `yaml:"keys,omitempty"`
}

// Request is an HTTP request or a call of a gRPC method. The first of Answers that matches gives the outcome; without a
// match the operation is indeterminate.
type Request struct {
	// Before are requests or commands that precede this one. Later templates can use the values that they keep.
	Before []*SequenceStep `yaml:"before,omitempty"`

	// Method is an HTTP method, or a gRPC method such as kv.Store/Get, which has a body in JSON and no path.
	Method  string   `yaml:"method"`
	Path    string   `yaml:"path"` // a template of the path, with its query
	Body    string   `yaml:"body"` // a template of the body
	Answers []Answer `yaml:"answers"`
	// Headers are templates. They replace those of the same name that all requests have.
	Headers map[string]string `yaml:"headers,omitempty"`

	where      string // the key in the file
	headers    []header
	path, body textTemplate
	returns    result
	grpc       *grpcMethod // nil for an HTTP request
	// isRepeatable is true if the server removes duplicates of this request.
	isRepeatable bool
}

// Answer is a rule for the outcome of a request.
type Answer struct {
	Status int    `yaml:"status"` // the HTTP status of the answer; 0: any
	Match  string `yaml:"match"`  // a regular expression of the body; empty: any
	// Code is the status of a gRPC answer, such as OK or NOT_FOUND. The body of an error is its message.
	Code string `yaml:"code,omitempty"`
	// If is a template that must return "true". Its data is that of the request's templates, and the answer
	// as .Answer.
	If string `yaml:"if"`
	// Means is "ok", "not-found" (ok, the key has no value), "refused" (a compare-and-swap that found another
	// value), "not-leader" (had no effect and never will, but another node can execute it), "fail" (had no
	// effect and never will) or "unknown" (indeterminate). A [Watch] also has "compacted".
	Means string `yaml:"means"`
	// Leader selects the leader in an answer that means not-leader: a node's name, its address or a URL. The
	// default is the header Location.
	Leader string `yaml:"leader"`
	// Value selects the value in the answer to get, and to a refused cas: a path in JSON such as
	// "kvs.0.value", in which a name can be a template over the operation and "*" stands for each element of an
	// array, "body" for the whole body, or "$1" for a group of Match. Append "| base64" if the value is encoded.
	Value    string `yaml:"value"`
	Revision string `yaml:"revision"` // selects the revision, in the same syntax

	status          int // from Status or Code
	match           *regexp.Regexp
	value, revision selector
	leader          selector
	condition       *condition
}

// Stop is how a node is shut down gracefully: by a signal or by a command.
type Stop struct {
	// Before are requests or commands that precede it. If one fails, the node gets the signal, or else SIGTERM.
	Before []*SequenceStep `yaml:"before,omitempty"`

	Signal  string   `yaml:"signal"`  // TERM, INT, QUIT, HUP, USR1 or USR2
	Command []string `yaml:"command"` // runs on the node, in its directory; templates as in start

	// Within promises that a node exits in this time, such as 10s, unless another fault is active. A node that hangs
	// is then a violation, instead of a warning.
	Within time.Duration `yaml:"within,omitempty"`

	command []textTemplate
}

// Status is how a node reports its role and term: to a request, to a command, or to the client program.
type Status struct {
	Request `yaml:",inline"`
	ByGroup `yaml:",inline"`
	// Port is the name of the port to which the request is sent. Empty: that of the clients.
	Port string `yaml:"port,omitempty"`
	// runs on the node, in its directory; templates as in start; its output is the answer
	Command []string `yaml:"command"`
	// Program is true if the client program answers the operation "status".
	Program bool   `yaml:"program,omitempty"`
	Match   string `yaml:"match"`  // a regular expression of the answer, for groups in Term
	Leader  string `yaml:"leader"` // template over the answer; the node leads if the result is "true"
	Term    string `yaml:"term"`   // selects the term in the answer
	// Last, Commit and Snapshot select the indexes of the last entry in the log, of the last committed one, and of the
	// last one that a snapshot covers. They are evidence for the scripts of rules, and the checker statuses judges them.
	Last     string `yaml:"last,omitempty"`
	Commit   string `yaml:"commit,omitempty"`
	Snapshot string `yaml:"snapshot,omitempty"`
	// Members selects the voters of a group, by their names or addresses. Empty: the nodes that report the group.
	Members string `yaml:"members,omitempty"`
	// AppliedTerm is true if the term is that of the last change that the node applied, which may decrease at
	// a restart. Otherwise it is the node's current term, which must never decrease.
	AppliedTerm bool `yaml:"applied-term"`
	// Consistent is true if role and term are from the same time. Two leaders of one term are then a
	// violation.
	Consistent bool `yaml:"consistent"`

	call                   Call
	match                  *regexp.Regexp
	leader                 *condition
	term, members          selector
	last, commit, snapshot selector
}

// State is how a node reports a digest of what it has applied, to compare replicas.
type State struct {
	Request `yaml:",inline"`
	ByGroup `yaml:",inline"`
	// Port is the name of the port to which the request is sent. Empty: that of the clients.
	Port string `yaml:"port,omitempty"`
	// Program is true if the client program answers the operation "state".
	Program bool              `yaml:"program,omitempty"`
	At      string            `yaml:"at"`    // selects the index or revision of the last change
	Parts   map[string]string `yaml:"parts"` // selectors of digests, by the name of what they cover

	call  Call
	at    selector
	parts map[string]selector
}

// The values of Answer.Means.
const (
	meansOK        = "ok"
	meansNotFound  = "not-found"
	meansRefused   = "refused"
	meansNotLeader = "not-leader"
	meansFail      = "fail"
	meansUnknown   = "unknown"
	meansCompacted = "compacted"
)

// Load reads and validates a file.
func Load(path string) (*Spec, error) {
	data, err := yamlfile.Read(path)
	if err != nil {
		return nil, err
	}
	s, err := Parse(path, data, filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	s.origin, err = originOf(path, data)
	return s, err
}

// Parse reads and validates the text of a file. Relative paths in it begin at directory, unless the file
// names another one.
func Parse(path string, data []byte, directory string) (*Spec, error) {
	s, err := ParseTested(path, data, directory)
	if err != nil || s.CopyOf != nil { // the original of a copy has passed this
		return s, err
	}
	if err := s.trySettings(); err != nil {
		return nil, fmt.Errorf("%s: %w", path, s.withLine(err))
	}
	return s, nil
}

// ParseTested is like [Parse] for a file that is known to work with each value of its settings. Trying those takes most
// of the time of Parse, and a search reads the file of a built-in system for each test.
func ParseTested(path string, data []byte, directory string) (*Spec, error) {
	s := &Spec{text: data}
	err := yamlfile.DecodeSaved(data, &document{s})
	if errors.Is(err, yamlfile.ErrEmpty) {
		return nil, fmt.Errorf("%s: %w: remove it, and let checker init create a system file", path, err)
	}
	if err != nil {
		explained := cmp.Or(mistakes.UnquotedTemplate(data), mistakes.InYAML(err, reflect.TypeFor[Spec]()))
		return nil, fmt.Errorf("%s: %w", path, explained)
	}
	err = s.compileAll()
	if err == nil && s.Directory == "" {
		s.Directory, err = filepath.Abs(directory)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, s.withLine(err))
	}
	return s, nil
}

// compileAll validates a file that has just been decoded, and compiles its templates and patterns.
func (s *Spec) compileAll() error {
	for _, compile := range []func() error{
		s.compile, s.checkTimeouts, s.compileAfterRestart, s.compileFaults, s.compileChecks, s.compileSequences,
		s.Client.compileHeaders, s.compileGRPC, s.checkKeptNames, s.tryFirstNodes,
	} {
		if err := compile(); err != nil {
			return err
		}
	}
	return nil
}

// nodesChecked is larger than any usual cluster: a file that names the fifth node is correct for five nodes.
const nodesChecked = 25

// Try executes the templates of each node of a cluster of that size, and returns the first error. Once a node
// is started it is too late for that.
func (s *Spec) Try(nodes int) error { return s.try(nodes, nodes) }

// tryFirstNodes is [Spec.Try] while the size of the cluster is unknown. A search reads the file for each test, and all
// nodes would take longer than a simulation.
func (s *Spec) tryFirstNodes() error { return s.try(2, nodesChecked) }

// try is [Spec.Try] for the first nodes of the cluster.
func (s *Spec) try(first, nodes int) error {
	templates := slices.Concat(s.start, s.env)
	if s.Stop != nil {
		templates = append(templates, s.Stop.command...)
	}
	view := s.sampleView(nodes)
	client := clientViewOf(view, view.listen)
	if view.hasTLS {
		client.tlsDir = "/"
	}
	for _, t := range s.Client.program {
		if err := t.try(client); err != nil {
			return err
		}
	}
	for view.Index, view.Node = range view.all[:first] {
		for _, t := range templates {
			if err := cmp.Or(t.try(&view), t.try(view.inEmergency()), t.try(view.atRestart())); err != nil {
				return err
			}
		}
		if err := s.tryJoining(view); err != nil {
			return err
		}
		for _, key := range slices.Sorted(maps.Keys(s.calls)) {
			if err := s.calls[key].try(&view); err != nil {
				return err
			}
		}
	}
	return nil
}

// sampleView returns data with which the templates of a node are tried. The caller chooses the node.
func (s *Spec) sampleView(nodes int) nodeView {
	view := nodeView{
		Dir: "/", Groups: s.groupCount(), settings: s.settings, ports: slices.Sorted(maps.Keys(s.Ports)),
		listen: func(string, string) string { return "127.0.0.1:1" },
		dial:   func(string, string, string) string { return "127.0.0.1:1" },
		hasTLS: s.usesTLS(),
	}
	for i := range nodes {
		view.all = append(view.all, fmt.Sprintf("n%d", i+1))
	}
	return view
}
