// Package command describes a system under test by a YAML file: how a node is started, and which HTTP
// requests, or which client program, read and write a key. Systems in any language can be tested without Go
// code. docs/your-own-raft.md explains the file with an example that runs.
package command

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/capsize-raft/capsize/mistakes"
	"github.com/capsize-raft/capsize/systems"
)

// Spec is the content of the file.
type Spec struct {
	Name string `yaml:"name"`
	// Install is a command, such as a build, that runs on this machine in the file's directory before
	// anything else.
	Install []string `yaml:"install"`
	// Package is the Go package of the node's program, which checker simulate builds: a directory relative to the
	// file, or an import path of the module there.
	Package string `yaml:"package,omitempty"`
	// Image is a container image with the node's program. It is started as the image says, unless Start or Args is set.
	Image string `yaml:"image,omitempty"`
	// Args replace the image's CMD, the arguments of its entry point. They are templates like Start.
	Args []string `yaml:"args,omitempty"`
	// Files are copied to each node before it starts.
	Files []File `yaml:"files"`
	// Ports are the ports that a node binds, by name. The port for clients is named "client".
	Ports map[string]Port `yaml:"ports"`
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
	// Templates get the value of a run from .Setting: see [Spec.Set].
	Vary map[string][]string `yaml:"vary,omitempty"`
	// ClusterSizes are the numbers of nodes that the system supports. A search tests these and no others, and reports a
	// size with which the system does not start. Empty: a search tries 1 to 7 nodes, and leaves out those that fail.
	ClusterSizes []int `yaml:"cluster-sizes,omitempty"`
	// StartAfter makes the nodes start one after the other: see [systems.Capabilities].
	StartAfter string `yaml:"start-after,omitempty"`
	// Form are the steps that form a cluster of the started nodes. It is empty if the nodes do that on their
	// own.
	Form []Step `yaml:"form"`
	// Stop is how a node is shut down gracefully; nil means SIGTERM.
	Stop *Stop `yaml:"stop"`
	// Data is the directory, below the node's, of what the node must not lose.
	Data string `yaml:"data"`
	// MaxValueSize is the size of the largest value that the system stores, in bytes. The requests of get, put and cas
	// must then work with text as well as with integers. 0: values are integers.
	MaxValueSize int64 `yaml:"max-value-size,omitempty"`
	// Checksums is true if a node detects damaged files and messages: see [systems.Capabilities].
	Checksums bool `yaml:"checksums,omitempty"`
	// Trace is the file, below the node's directory, to which a node appends the events of the protocol in the format
	// of package raftnode/trace.
	Trace  string   `yaml:"trace,omitempty"`
	Client Requests `yaml:"client"`
	Status *Status  `yaml:"status"`
	State  *State   `yaml:"state"`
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
	// ServeWithin is how long a connected quorum may take until it serves: see [systems.ParseServeWithin].
	ServeWithin string `yaml:"serve-within"`
	// AnyQuorum is true if it serves even when other nodes reach a part of the quorum.
	AnyQuorum bool `yaml:"any-quorum"`
	// Releases are other releases of the system, by name, for the fault upgrade.
	Releases map[string]Release `yaml:"releases,omitempty"`
	// Failpoints is the name of the port at which a node serves its failpoints as gofail does; empty: it has none.
	Failpoints string `yaml:"failpoints,omitempty"`
	// Directory is the base of relative paths; empty means the directory of the file.
	Directory string `yaml:"directory"`
	// CopyOf is set only in the copy that a run saves.
	CopyOf *Origin `yaml:"copy-of,omitempty"`

	origin *Origin // of the copies of this file; nil if it was not read from one

	leaderLine, roleLine, voteLine, applyLine *regexp.Regexp

	expected   *regexp.Regexp
	start, env []textTemplate
	settings   settings
	names      []string // of the groups of this run; nil: unknown
	groupBy    textTemplate
}

// File is a file or a directory that a node needs.
type File struct {
	From string `yaml:"from"` // relative to the YAML file's directory; a plain name is also looked up in $PATH
	To   string `yaml:"to"`   // below the node's directory; empty: the base name of From
	Mode uint32 `yaml:"mode"` // 0: 0755, and in a directory each file's own
}

// Port is a port of a node.
type Port struct {
	Number int  `yaml:"number"` // used if each node has its own IP address
	Peer   bool `yaml:"peer"`   // for connections between nodes
}

// Requests are how clients read and write keys: with HTTP requests or with a program.
type Requests struct {
	// Program is a command line that runs on the checker's machine, in the file's directory, once for each
	// client. Each argument is a template, in which .Dial returns the address of a port of the client's node.
	// The program reads operations as JSON lines and prints an answer to each: see docs/system-file.md.
	Program []string `yaml:"program"`
	// Workloads are the workloads that the program supports besides those with reads, writes and
	// compare-and-swaps of registers.
	Workloads []string `yaml:"workloads"`
	// Swaps says whether the program performs compare-and-swaps. Nil: it gets none, and a run says so.
	Swaps *bool `yaml:"swaps,omitempty"`

	program []textTemplate
	port    textTemplate

	// Port is a template that gives the name of the port for a request, usually by .Group. Empty: "client".
	Port    string            `yaml:"port,omitempty"`
	Headers map[string]string `yaml:"headers"`
	Get     *Request          `yaml:"get"`
	// GetStale is a read that may return a stale value, for the workloads with stale reads.
	GetStale *Request `yaml:"get-stale"`
	Put      *Request `yaml:"put"`
	CAS      *Request `yaml:"cas"`
	// Operations are the requests for the operations of other workloads, by the names of the workload and of the
	// operation in a history.
	Operations map[string]map[string]*Request `yaml:"operations,omitempty"`
}

// Request is an HTTP request. The first of Answers that matches gives the outcome; without a match the
// operation is indeterminate.
type Request struct {
	Method  string   `yaml:"method"`
	Path    string   `yaml:"path"` // template
	Body    string   `yaml:"body"` // template
	Answers []Answer `yaml:"answers"`

	path, body textTemplate
	returns    result
}

// Answer is a rule for the outcome of a request.
type Answer struct {
	Status int    `yaml:"status"` // 0: any
	Match  string `yaml:"match"`  // a regular expression of the body; empty: any
	// If is a template that must return "true". Its data is that of the request's templates, and the answer
	// as .Answer.
	If string `yaml:"if"`
	// Means is "ok", "not-found" (ok, the key has no value), "refused" (a compare-and-swap that found another
	// value), "not-leader" (had no effect and never will, but another node can execute it), "fail" (had no
	// effect and never will) or "unknown" (indeterminate).
	Means string `yaml:"means"`
	// Leader selects the leader in an answer that means not-leader: a node's name, its address or a URL. The
	// default is the header Location.
	Leader string `yaml:"leader"`
	// Value selects the value in the answer to get, and to a refused cas: a path in JSON such as
	// "kvs.0.value", in which a name can be a template over the operation and "*" stands for each element of an
	// array, "body" for the whole body, or "$1" for a group of Match. Append "| base64" if the value is encoded.
	Value    string `yaml:"value"`
	Revision string `yaml:"revision"` // selects the revision, in the same syntax

	match           *regexp.Regexp
	value, revision selector
	leader          selector
	condition       textTemplate
}

// Stop is how a node is shut down gracefully: by a signal or by a command.
type Stop struct {
	Signal  string   `yaml:"signal"`  // TERM, INT, QUIT, HUP, USR1 or USR2
	Command []string `yaml:"command"` // runs on the node, in its directory; templates as in start

	command []textTemplate
}

// Status is how a node reports its role and term: to a request, to a command, or to the client program.
type Status struct {
	Request `yaml:",inline"`
	ByGroup `yaml:",inline"`
	// runs on the node, in its directory; templates as in start; its output is the answer
	Command []string `yaml:"command"`
	// Program is true if the client program answers the operation "status".
	Program bool   `yaml:"program,omitempty"`
	Match   string `yaml:"match"`  // a regular expression of the answer, for groups in Term
	Leader  string `yaml:"leader"` // template over the answer; the node leads if the result is "true"
	Term    string `yaml:"term"`   // selects the term in the answer
	// Members selects the voters of a group, by their names or addresses. Empty: the nodes that report the group.
	Members string `yaml:"members,omitempty"`
	// AppliedTerm is true if the term is that of the last change that the node applied, which may decrease at
	// a restart. Otherwise it is the node's current term, which must never decrease.
	AppliedTerm bool `yaml:"applied-term"`
	// Consistent is true if role and term are from the same time. Two leaders of one term are then a
	// violation.
	Consistent bool `yaml:"consistent"`

	command       []textTemplate
	match         *regexp.Regexp
	leader        textTemplate
	term, members selector
}

// State is how a node reports a digest of what it has applied, to compare replicas.
type State struct {
	Request `yaml:",inline"`
	ByGroup `yaml:",inline"`
	// Program is true if the client program answers the operation "state".
	Program bool              `yaml:"program,omitempty"`
	At      string            `yaml:"at"`    // selects the index or revision of the last change
	Parts   map[string]string `yaml:"parts"` // selectors of digests, by the name of what they cover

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
)

// Load reads and validates a file.
func Load(path string) (*Spec, error) {
	data, err := os.ReadFile(path)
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
	s := new(Spec)
	decoder := yaml.NewDecoder(strings.NewReader(string(data)))
	decoder.KnownFields(true)
	if err := decoder.Decode(&document{s}); err != nil {
		return nil, fmt.Errorf("%s: %w", path, mistakes.InYAML(err, reflect.TypeFor[Spec]()))
	}
	for next := new(yaml.Node); decoder.Decode(next) == nil; {
		if content := next.Content[0]; content.Tag != "!!null" {
			return nil, fmt.Errorf("%s: line %d begins a second YAML document, which would be ignored: remove the --- "+
				"before it", path, content.Line)
		}
	}
	err := s.compile()
	if err == nil {
		err = s.Try(nodesChecked)
	}
	if err == nil {
		err = s.trySettings()
	}
	if err == nil && s.Directory == "" {
		s.Directory, err = filepath.Abs(directory)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return s, nil
}

// nodesChecked is larger than any usual cluster: a file that names the fifth node is correct for five nodes.
const nodesChecked = 25

// Try executes the templates of each node of a cluster of that size, and returns the first error. Once a node
// is started it is too late for that.
func (s *Spec) Try(nodes int) error { return s.try(nodes, nodes) }

// try is [Spec.Try] for the first nodes of the cluster.
func (s *Spec) try(first, nodes int) error {
	templates := slices.Concat(s.start, s.env)
	if s.Stop != nil {
		templates = append(templates, s.Stop.command...)
	}
	for i := range s.Form {
		templates = append(templates, s.Form[i].templates()...)
	}
	if s.Status != nil {
		templates = append(templates, s.Status.command...)
	}
	view := nodeView{
		Dir: "/", Groups: s.groupCount(), settings: s.settings, ports: slices.Sorted(maps.Keys(s.Ports)),
		listen: func(string, string) string { return "127.0.0.1:1" },
		dial:   func(string, string, string) string { return "127.0.0.1:1" },
	}
	for i := range nodes {
		view.all = append(view.all, fmt.Sprintf("n%d", i+1))
	}
	client := clientView{
		Node: "n1", Groups: view.Groups, settings: s.settings, ports: view.ports,
		dial: func(string) string { return "127.0.0.1:1" },
	}
	for _, t := range s.Client.program {
		if err := t.try(&client); err != nil {
			return err
		}
	}
	for view.Index, view.Node = range view.all[:first] {
		for _, t := range templates {
			if err := t.try(&view); err != nil {
				return err
			}
		}
	}
	return nil
}

var plainName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9._-]{0,60}$`)

// compile validates the file, and parses its templates and expressions.
func (s *Spec) compile() (err error) {
	if !plainName.MatchString(s.Name) {
		return fmt.Errorf("name: %q: want letters, digits, dot and dash", s.Name)
	}
	if len(s.Start) == 0 && s.Image == "" {
		return errors.New("start: want the command line of a node, or an image")
	}
	if len(s.Args) > 0 && (s.Image == "" || len(s.Start) > 0) {
		return errors.New("args: only the entry point of an image gets them; start is a whole command line")
	}
	if client, ok := s.Ports["client"]; !ok || client.Peer {
		return errors.New(`ports: want one named "client", without peer: true`)
	}
	for name, port := range s.Ports {
		if port.Number < 1 || port.Number > 65535 {
			return fmt.Errorf("ports: %s: number %d: want 1 to 65535", name, port.Number)
		}
	}
	for _, size := range s.ClusterSizes {
		if size < 1 {
			return fmt.Errorf("cluster-sizes: %d: want numbers of nodes, such as [1, 3, 5]", size)
		}
	}
	if _, known := s.Ports[s.Failpoints]; s.Failpoints != "" && !known {
		return fmt.Errorf("failpoints: %q: want the name of a port", s.Failpoints)
	}
	if s.Data != "" && !filepath.IsLocal(s.Data) {
		return fmt.Errorf("data: %q: want a directory below the node's", s.Data)
	}
	if s.Trace != "" && !filepath.IsLocal(s.Trace) {
		return fmt.Errorf("trace: %q: want a file below the node's directory", s.Trace)
	}
	if s.ServeWithin != "" {
		if _, err := systems.ParseServeWithin(s.ServeWithin); err != nil {
			return fmt.Errorf("serve-within: %q: %w", s.ServeWithin, err)
		}
	}
	if err := cmp.Or(s.compileSettings(), s.compileNode(), s.checkStartAfter(), s.compileLines(),
		s.compileGroups()); err != nil {
		return err
	}
	for i := range s.Form {
		if err := s.Form[i].compile(fmt.Sprintf("form[%d]", i)); err != nil {
			return err
		}
	}
	if s.Stop != nil {
		if err := s.Stop.compile(); err != nil {
			return err
		}
	}
	if s.expected, err = expression("expected-errors", s.Expected); err != nil {
		return err
	}
	for name := range s.Releases {
		if _, err := s.InRelease(name); err != nil {
			return err
		}
	}
	return s.compileRequests()
}

func (s *Spec) checkStartAfter() error {
	switch pause, err := time.ParseDuration(s.StartAfter); {
	case s.StartAfter == systems.Serving && len(s.Form) > 0:
		return errors.New("start-after: want a duration, because no node serves before the steps of form")
	case s.StartAfter != "" && s.StartAfter != systems.Serving && (err != nil || pause <= 0):
		return fmt.Errorf("start-after: %q: want serving, or a duration such as 2s", s.StartAfter)
	}
	return nil
}

// compileNode validates what can differ between releases.
func (s *Spec) compileNode() (err error) {
	for _, file := range s.Files {
		if file.From == "" || file.To != "" && !filepath.IsLocal(file.To) {
			return fmt.Errorf("files: from %q to %q: want a file, and a path below the node's directory", file.From, file.To)
		}
	}
	key, words := "start", s.Start
	if len(words) == 0 {
		key, words = "args", s.Args
	}
	if s.start, err = parseTemplates(key, words); err != nil {
		return err
	}
	s.env, err = parseTemplates("env", s.Env)
	return err
}

func (s *Spec) compileRequests() (err error) {
	c := &s.Client
	requests := c.Get != nil || c.GetStale != nil || c.Put != nil || c.CAS != nil || c.Operations != nil
	switch {
	case len(s.Client.Program) > 0 && requests:
		return errors.New("client: want either a program or requests")
	case len(s.Client.Program) == 0 && (s.Client.Get == nil || s.Client.Put == nil):
		return errors.New("client: want get and put, or a program")
	case len(s.Client.Program) == 0 && len(s.Client.Workloads) > 0:
		return errors.New("client.workloads: only a program has this key; client.operations has the requests of other " +
			"workloads")
	case len(s.Client.Program) == 0 && s.Client.Swaps != nil:
		return errors.New("client.swaps: only a program has this key; client.cas is the request of a compare-and-swap")
	case len(s.Client.Program) == 0 && s.Status != nil && s.Status.Program:
		return errors.New("status.program: want client.program too")
	case len(s.Client.Program) == 0 && s.State != nil && s.State.Program:
		return errors.New("state.program: want client.program too")
	}
	if s.Client.program, err = parseTemplates("client.program", s.Client.Program); err != nil {
		return err
	}
	for name, r := range map[string]*Request{
		"client.get": s.Client.Get, "client.get-stale": s.Client.GetStale, "client.put": s.Client.Put,
		"client.cas": s.Client.CAS,
	} {
		if r == nil {
			continue
		}
		returns := number
		if r == s.Client.Put {
			returns = nothing
		}
		if err := r.compileOperation(name, returns); err != nil {
			return err
		}
	}
	if err := s.Client.compileOperations(); err != nil {
		return err
	}
	if s.Status != nil {
		if err := s.Status.compile(); err != nil {
			return err
		}
	}
	if s.State != nil {
		return s.State.compile()
	}
	return nil
}

func (s *Stop) compile() (err error) {
	if (s.Signal == "") == (len(s.Command) == 0) {
		return errors.New("stop: want either a signal or a command")
	}
	if s.Signal != "" && !slices.Contains([]string{"TERM", "INT", "QUIT", "HUP", "USR1", "USR2"}, s.Signal) {
		return fmt.Errorf("stop.signal: %q: want TERM, INT, QUIT, HUP, USR1 or USR2", s.Signal)
	}
	s.command, err = parseTemplates("stop.command", s.Command)
	return err
}

// etcdStatus is the path of etcd's status. Its term is that of the last entry that the node applied
// (EtcdServer.setTerm).
const etcdStatus = "/v3/maintenance/status"

func (s *Status) compile() (err error) {
	if s.Program {
		if len(s.Command) > 0 || s.Method+s.Path+s.Body+s.Match+s.Leader+s.Term+s.Members+s.Incarnation != "" || s.isSet() {
			return errors.New("status: want no request, command or selector with program: true")
		}
		return nil
	}
	if len(s.Command) > 0 {
		if s.Method != "" || s.Path != "" || s.Body != "" {
			return errors.New("status: want either a command or a request")
		}
		if s.PerGroup {
			return errors.New("status.per-group: a command must print all groups: use each or group")
		}
		if s.command, err = parseTemplates("status.command", s.Command); err != nil {
			return err
		}
	} else if err := s.Request.compile("status", parseRequestTemplate, nothing); err != nil {
		return err
	}
	if s.match, err = expression("status.match", s.Match); err != nil {
		return err
	}
	if s.leader, err = parseTemplate("status.leader", s.Leader); err != nil {
		return err
	}
	if s.Path == etcdStatus {
		s.AppliedTerm = true // older files for etcd do not have the key
	}
	if s.Members != "" && !s.isSet() {
		return errors.New("status.members: want per-group, each or group too")
	}
	if s.members, err = parseSelector("status.members", s.Members); err != nil {
		return err
	}
	s.term, err = parseSelector("status.term", s.Term)
	return cmp.Or(err, s.ByGroup.compile("status", s.Match))
}

func (s *State) compile() (err error) {
	if s.Program {
		if s.Method+s.Path+s.Body+s.At+s.Incarnation != "" || len(s.Parts) > 0 || s.isSet() {
			return errors.New("state: want no request or selector with program: true")
		}
		return nil
	}
	err = cmp.Or(s.Request.compile("state", parseRequestTemplate, nothing), s.ByGroup.compile("state", ""))
	if err != nil {
		return err
	}
	if s.At == "" || len(s.Parts) == 0 {
		return errors.New("state: want at, and parts")
	}
	if s.at, err = parseSelector("state.at", s.At); err != nil {
		return err
	}
	s.parts = make(map[string]selector)
	for name, where := range s.Parts {
		if s.parts[name], err = parseSelector("state.parts."+name, where); err != nil {
			return err
		}
	}
	return nil
}

// compileOperation compiles the request of an operation.
func (r *Request) compileOperation(name string, returns result) error {
	if len(r.Answers) == 0 {
		return fmt.Errorf("%s.answers: want at least one rule: without rules every operation is indeterminate", name)
	}
	template := parseRequestTemplate
	if returns == numbers || returns == lists {
		template = parseTransactionTemplate
	}
	return r.compile(name, template, returns)
}

func (r *Request) compile(
	name string, template func(where, s string) (textTemplate, error), returns result,
) (err error) {
	r.returns = returns
	switch r.Method {
	case http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete, http.MethodPatch:
	default:
		return fmt.Errorf("%s.method: %q: want GET, PUT, POST, PATCH or DELETE", name, r.Method)
	}
	if !strings.HasPrefix(r.Path, "/") {
		return fmt.Errorf("%s.path: %q: want a path that begins with /", name, r.Path)
	}
	if r.path, err = template(name+".path", r.Path); err != nil {
		return err
	}
	if r.body, err = template(name+".body", r.Body); err != nil {
		return err
	}
	for i := range r.Answers {
		a, where := &r.Answers[i], fmt.Sprintf("%s.answers[%d]", name, i)
		switch a.Means {
		case meansOK, meansNotFound, meansRefused, meansNotLeader, meansFail, meansUnknown:
		default:
			return fmt.Errorf("%s.means: %q: want ok, not-found, refused, not-leader, fail or unknown", where, a.Means)
		}
		if a.Leader != "" && a.Means != meansNotLeader {
			return fmt.Errorf("%s.leader: only a rule with means: not-leader can select the leader", where)
		}
		if a.Means == meansOK && returns != nothing && name != "client.cas" && a.Value == "" {
			return fmt.Errorf("%s.value: want the path of the value in the answer", where)
		}
		if a.Value != "" && returns == nothing {
			return fmt.Errorf("%s.value: answers to this request have no value", where)
		}
		if a.match, err = expression(where+".match", a.Match); err != nil {
			return err
		}
		if a.condition, err = parseTemplate(where+".if", a.If); err != nil {
			return err
		}
		if a.value, err = parseSelector(where+".value", a.Value); err != nil {
			return err
		}
		if a.revision, err = parseSelector(where+".revision", a.Revision); err != nil {
			return err
		}
		if a.leader, err = parseSelector(where+".leader", a.Leader); err != nil {
			return err
		}
	}
	return nil
}

// expression compiles a regular expression. It returns nil for an empty pattern.
func expression(where, pattern string) (*regexp.Regexp, error) {
	if pattern == "" {
		return nil, nil
	}
	compiled, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", where, err)
	}
	return compiled, nil
}
