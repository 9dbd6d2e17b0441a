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
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/systems"
)

// Spec is a system file, which says how a node is started and how a client talks to it.
type Spec struct {
	// Name is the name of the system in reports.
	Name string `yaml:"name"`

	ProgramKeys        `yaml:",inline"`
	NodeKeys           `yaml:",inline"`
	systems.Properties `yaml:",inline"`
	StorageKeys        `yaml:",inline"`
	RequestKeys        `yaml:",inline"`
	LogKeys            `yaml:",inline"`
	GroupKeys          `yaml:",inline"`
	PromiseKeys        `yaml:",inline"`

	// Directory is the base of relative paths. The default is the directory of the file.
	Directory string `yaml:"directory"`
	// CopyOf names the original file, and is set only in the copy that a run saves.
	CopyOf *Origin `yaml:"copy-of,omitempty"`

	origin *Origin    // of the copies of this file; nil if it was not read from one
	root   *yaml.Node // has the lines of the keys
	// text is what the file was decoded from.
	text []byte
	// skipped is the error of [checkWritten]. Only a new run is refused for it, so that a stored one opens.
	skipped error

	lines      systems.LogLines
	expected   *regexp.Regexp
	start, env []textTemplate
	settings   settings
	names      []string // of the groups of this run; nil: unknown
	groupBy    textTemplate
	calls      map[string]*Call // by their keys in the file
}

// File is a file, or a directory with up to 10,000 files, that a node needs.
type File struct {
	// From is a path relative to the system file, or a program in `$PATH`.
	From string `yaml:"from"`
	// To is a path below the node's directory, or an absolute one in an image. The default is the base name of From.
	To string `yaml:"to"`
	// Mode has the permissions in octal. The default is 0755, but the files of a directory keep their own.
	Mode uint32 `yaml:"mode"`
	// Or is the path to copy if From does not exist.
	Or string `yaml:"or,omitempty"`
	// Template is true if each file is a template. Such files must be in UTF-8, and their total size is at most 256 KiB.
	Template bool `yaml:"template,omitempty"`
}

// Port is a port of a node.
type Port struct {
	// Number is the port's number. On loopback, a free port replaces it.
	Number int `yaml:"number"`
	// Peer is true if nodes connect to each other at this port. Set it also for `client` if followers forward requests
	// there.
	Peer bool `yaml:"peer"`
	// TLS is true if the port has TLS. Nodes and clients then get certificates, and requests to it use HTTPS.
	TLS bool `yaml:"tls,omitempty"`
}

// Requests says how clients read and write: with HTTP requests, with gRPC calls or with a program.
type Requests struct {
	// Program is the command line of a client program, which replaces the requests. Each argument is a template.
	Program []string `yaml:"program"`
	// Workloads lists the workloads that the program supports in addition to the register workloads.
	Workloads []string `yaml:"workloads"`
	// Registers is false if the program reads and writes no registers. The default is true, unless the file has Changes.
	Registers *bool `yaml:"registers,omitempty"`
	// Queue adapts the workload `queue` to the system.
	Queue Queue `yaml:"queue,omitempty"`
	// Lock adapts the workloads `plain-lock` and `lock` to the system.
	Lock Lock `yaml:"lock,omitempty"`
	// Swaps is true if the program performs compare-and-swaps.
	Swaps *bool `yaml:"swaps,omitempty"`
	// Deletes is true if the program deletes keys.
	Deletes bool `yaml:"deletes,omitempty"`
	// Watches is true if the program watches keys.
	Watches bool `yaml:"watches,omitempty"`

	program []textTemplate
	port    textTemplate
	headers []header // those of Headers that use kept values

	// Port is a template that names the port for a request, usually by `.Group`. The default is `client`.
	Port string `yaml:"port,omitempty"`
	// Headers has the headers of all requests.
	Headers map[string]string `yaml:"headers"`
	// Get is the request that reads a register.
	Get *Request `yaml:"get"`
	// GetStale is a read that may return a stale value.
	GetStale *Request `yaml:"get-stale"`
	// Put is the request that writes `.Value` to a register.
	Put *Request `yaml:"put"`
	// CAS is the request that writes `.Value` only if the register has the value `.Expected`.
	CAS *Request `yaml:"cas"`
	// Delete is the request that removes a key. If the answer has a revision, it must be the revision of the removal.
	Delete *Request `yaml:"delete,omitempty"`
	// Watch is the request of the workload `watch`. That workload also needs revisions in the answers of Put.
	Watch *Watch `yaml:"watch,omitempty"`
	// Operations has the requests of other workloads, as in `set: {add: …, read: …}`. docs/client-programs.md has the
	// names of the operations.
	Operations map[string]map[string]*Request `yaml:"operations,omitempty"`
	// Changes has up to 50 requests that change an application's state, by names of your choice.
	Changes map[string]*OwnRequest `yaml:"changes,omitempty"`
	// Reads has up to 50 requests that read an application's state.
	Reads map[string]*OwnRequest `yaml:"reads,omitempty"`

	own []declared.Request
	// forModel has the requests that need a value which no request keeps, so that only a model can send them.
	forModel []declared.Request
	// acquire has the key keep of the request that acquires a plain lock.
	acquire SequenceStep
}

// Queue is what the queues of a system cannot do.
type Queue struct {
	// Drain is true if a queue cannot be read. Clients then dequeue until it is empty.
	Drain bool `yaml:"drain,omitempty"`
	// Keys limits the number of queues. With 2, Capsize uses only `queue-1`, `queue-2`, `capsize-ready` and
	// `capsize-emergency`. By default, clients keep using new queues.
	Keys int `yaml:"keys,omitempty"`
}

// Request is an HTTP request, or a call of a gRPC method.
type Request struct {
	// Before lists up to ten steps that run first, on the same node and within the same timeout.
	Before []*SequenceStep `yaml:"before,omitempty"`

	// Method is an HTTP method, or a gRPC method such as `kv.Store/Get`. A gRPC call has a body in JSON, and no path.
	Method string `yaml:"method"`
	// Path is a template of the path, with its query.
	Path string `yaml:"path"`
	// Body is a template of the body.
	Body string `yaml:"body"`
	// Answers lists what the answers mean. The first entry that matches decides, and an operation without a match is
	// indeterminate.
	Answers []Answer `yaml:"answers"`
	// Headers maps the names of headers to templates. A header here overrides the same header in `client.headers`. An
	// empty header is not sent.
	Headers map[string]string `yaml:"headers,omitempty"`

	where      string // the key in the file
	headers    []header
	path, body textTemplate
	returns    result
	grpc       *grpcMethod // nil for an HTTP request
	// isRepeatable is true if the server removes duplicates of this request.
	isRepeatable bool
	// returnsBody is true for a request of an application whose result is in the body, although no rule selects it.
	returnsBody bool
}

// Answer says what an answer means. An entry matches if all of its conditions hold.
type Answer struct {
	// Status is the HTTP status that the answer must have.
	Status int `yaml:"status"`
	// Match is a regular expression that must match the body, or the message of a gRPC error.
	Match string `yaml:"match"`
	// Code is the gRPC status that the answer must have, such as `OK` or `NOT_FOUND`.
	Code string `yaml:"code,omitempty"`
	// If is a template that tests `.Answer`, and must give `true`.
	If string `yaml:"if"`
	// Means is `ok`, `not-found` (the key has no value), `refused` (a condition was false), `not-leader` (no effect, so
	// another node is asked), `fail` (no effect, ever) or `unknown` (indeterminate). A watch also has `compacted`. If in
	// doubt, write `unknown`, because a wrong `fail` accuses a correct system.
	Means string `yaml:"means"`
	// Leader selects the leader's name, address or URL for `not-leader`. The default is the header Location.
	Leader string `yaml:"leader"`
	// Value selects the result. For a refused compare-and-swap, it selects the value that the register had.
	Value string `yaml:"value"`
	// Revision selects a number that counts the changes to the whole store, such as a log index. A read must return the
	// revision of the last change to its key.
	Revision string `yaml:"revision"`

	status          int // from Status or Code
	match           *regexp.Regexp
	value, revision selector
	leader          selector
	condition       *condition
}

// Stop is how a node is shut down gracefully: by a signal or by a command.
type Stop struct {
	// Before lists steps that run before the node is stopped, and may take 3s together. If a step fails, the node gets
	// Signal, which is SIGTERM by default.
	Before []*SequenceStep `yaml:"before,omitempty"`

	// Signal is `TERM`, `INT`, `QUIT`, `HUP`, `USR1` or `USR2`.
	Signal string `yaml:"signal"`
	// Command runs on the node instead of a signal.
	Command []string `yaml:"command"`

	// Within promises that a node exits in this time unless another fault is active. A hang is then a violation, instead
	// of a warning.
	Within time.Duration `yaml:"within,omitempty"`

	command []textTemplate
}

// Status is how a node reports its role and term. A request has a timeout of 0.4s.
type Status struct {
	Request `yaml:",inline"`
	ByGroup `yaml:",inline"`
	// Port is the name of the port for the request. The default is `client`.
	Port string `yaml:"port,omitempty"`
	// Command runs on the node instead of a request, in its directory. The first 32 KiB of its output are the answer.
	Command []string `yaml:"command"`
	// Program is true if the client program performs the call instead.
	Program bool `yaml:"program,omitempty"`
	// Match is a regular expression for a status in plain text. Selectors refer to its capture groups as `$1`, `$2` and
	// so on.
	Match string `yaml:"match"`
	// Leader is a template that tests `.Answer`, and gives `true` on the leader.
	Leader string `yaml:"leader"`
	// Term selects the term.
	Term string `yaml:"term"`
	// Last selects the current index of the last entry in the log, whether it is committed or not.
	Last string `yaml:"last,omitempty"`
	// Commit selects the current commit index.
	Commit string `yaml:"commit,omitempty"`
	// Snapshot selects the last index that the snapshot covers.
	Snapshot string `yaml:"snapshot,omitempty"`
	// Members selects the voters of a group, by name or address. The default is the nodes that report the group.
	Members string `yaml:"members,omitempty"`
	// AppliedTerm is true if the status reports the term of the last applied entry, instead of the current term. Only
	// then may the reported term decrease at a restart.
	AppliedTerm bool `yaml:"applied-term"`
	// Consistent is true if the node reads its role and term at the same moment. Two leaders of one term are then a
	// violation.
	Consistent bool `yaml:"consistent"`

	call                   Call
	match                  *regexp.Regexp
	leader                 *condition
	term, members          selector
	last, commit, snapshot selector
}

// State is how a node reports a digest of what it has applied.
type State struct {
	Request `yaml:",inline"`
	ByGroup `yaml:",inline"`
	// Port is the name of the port for the request. The default is `client`.
	Port string `yaml:"port,omitempty"`
	// Program is true if the client program performs the call instead.
	Program bool `yaml:"program,omitempty"`
	// At selects the index or revision of the last change.
	At string `yaml:"at"`
	// Parts maps a name for each part of the state to the selector of that part's digest.
	Parts map[string]string `yaml:"parts"`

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
	err = s.tryFirstNodes()
	if err == nil {
		err = s.trySettings()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, s.withLine(err))
	}
	return s, nil
}

// ParseTested is like [Parse] for a file whose templates are known to work with each value of its settings. Trying them
// takes most of the time of Parse, and a simulator reads the file for each test.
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
	if err == nil {
		err = s.readModel()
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
		s.Client.compileHeaders, s.compileGRPC, s.checkKeptNames,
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

// tryFirstNodes is [Spec.Try] while the size of the cluster is unknown. Trying all nodes with each setting would take
// longer than a simulation.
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
