package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/systems"
)

// System is a system that a YAML file describes.
type System struct {
	spec     *Spec
	web      *web.Client
	grpc     grpcTransport // nil if the file calls no gRPC method
	requests atomic.Int64

	tls       clientTLS
	templates *[]fileTemplate // pointers keep the type comparable; nil: none
	readiness *readiness

	// commandsRunIn is the cluster of the status command, whose output may name members by their addresses.
	commandsRunIn atomic.Pointer[clusters.Cluster]
	roster        *roster
	runCommand    atomic.Pointer[systems.RunCommand]
	kept          *keptStore
	keptByKey     *keptStore // by the requests of an application
	grants        *lockGrants
	formed        atomic.Bool // the steps of form have succeeded

	failure       firstError // of a template for a command, a file or a call
	unreadLearner firstError // of members.list.learner, for a member that was made a learner
	wrongIndex    firstError // of an index in the status that a client program has answered
	omitted       omissions
}

// New reads the secrets that the file names, runs its install command, and returns the system.
func New(ctx context.Context, spec *Spec) (systems.System, error) {
	if err := secrets.Resolve(spec.Directory, spec); err != nil {
		return nil, fmt.Errorf("%s: %w", spec.Name, err)
	}
	if err := spec.install(ctx); err != nil {
		return nil, err
	}
	system, err := newSystem(spec)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", spec.Name, err)
	}
	return system, nil
}

// newSystem reads the templates among the files and the proto files, which the install command may have written.
func newSystem(spec *Spec) (s *System, err error) {
	templates, err := spec.readTemplates(2)
	if err != nil {
		return nil, err
	}
	for _, t := range templates {
		if err := secrets.Resolve(spec.Directory, t.text); err != nil {
			return nil, fmt.Errorf("files: %s: %w", t.Name, err)
		}
		mask.LearnTemplate(t.text)
	}
	spec.LearnSecrets()
	s = &System{
		spec: spec, templates: &templates, readiness: new(readiness), roster: new(roster), kept: newKeptStore(),
		keptByKey: newKeptStore(), grants: &lockGrants{byOwner: make(map[int64]grant)},
	}
	s.grpc, err = spec.newGRPCTransport()
	if err != nil {
		return nil, err
	}
	s.tls, err = newClientTLS(spec)
	s.web = web.NewTLS(s.tls.config)
	return s, err
}

// Capabilities returns what the file describes.
func (s *System) Capabilities() systems.Capabilities {
	c := systems.Capabilities{
		Properties: s.spec.Properties, LogLines: s.spec.lines, Groups: cmp.Or(s.spec.Groups, len(s.spec.GroupNames)),
		Notes: s.spec.notes, UseCommands: s.useCommands, Mistake: s.mistake, Starting: s.starting, Faults: s.faults(),
		MainWorkload: s.spec.MainWorkload(), Queues: s.spec.Queues(), ClientPrograms: len(s.spec.Client.Program) > 0,
	}
	c.Limits = systems.Limits{
		KeyBytes: s.spec.MaxKeySize, ValueBytes: int(s.spec.MaxValueSize), BatchBytes: s.spec.MaxBatchSize,
	}
	c.DirectClients = len(s.spec.Client.Program) == 0 // a program may ask any node
	if s.spec.Status != nil {
		c.ProposeIndexes = s.proposeIndexes
	}
	switch status := s.spec.Status; {
	case status == nil:
	case status.Program:
		c.ClientStatus = true
	case len(status.Command) > 0:
		c.StatusCommand = &systems.StatusCommand{Line: s.statusLine, Parse: s.parseStatus, Ask: s.statusByCommand}
	default:
		c.Status = s.status
	}
	if s.spec.Restore != nil {
		c.Restore = s.restore()
	}
	if s.spec.Rebuild != nil {
		c.Rebuild = s.rebuild()
	}
	s.addMembership(&c)
	s.addGroupChanges(&c)
	s.addRecreate(&c.GroupChanges)
	s.addMaintenance(&c)
	if s.spec.State != nil {
		c.State = s.state
	}
	if s.spec.waitsForNodes() {
		c.Ready = s.ready
	}
	if s.spec.Stop.dependsOnAnswers() {
		c.Stopping = s.stopping
	}
	if len(s.spec.Form) > 0 {
		c.Form = s.form
	}
	if s.spec.Trace != "" {
		c.Artifacts = func(string) map[string]string { return map[string]string{s.spec.Trace: "trace.jsonl"} }
	}
	if port := s.spec.Failpoints; port != "" {
		c.Failpoints = func(c clusters.Cluster, node string) string { return c.Dial(clusters.Client, node, port) }
	}
	return c
}

// Name returns the name in the file.
func (s *System) Name() string { return s.spec.Name }

// Ports returns the ports in the file, sorted by name.
func (s *System) Ports() []clusters.Port {
	var ports []clusters.Port
	for name, port := range s.spec.Ports {
		shared := port.Peer && name == "client"
		ports = append(ports, clusters.Port{Name: name, Number: port.Number, Peer: port.Peer && !shared, Shared: shared})
	}
	slices.SortFunc(ports, func(a, b clusters.Port) int { return strings.Compare(a.Name, b.Name) })
	return ports
}

// Process returns the command line of a node. Its templates were executed when the file was read.
func (s *System) Process(c clusters.Cluster, node string) clusters.Process {
	return s.process(c, s.viewOf(c, node))
}

// process returns a process without arguments, which cannot be started, if one of its templates fails.
func (s *System) process(c clusters.Cluster, view *nodeView) clusters.Process {
	dir := view.Dir
	process := clusters.Process{Name: "db", Dir: dir, Log: path.Join(dir, "db.log"), Secrets: s.kept.latestSecrets()}
	var startErr, envErr, filesErr, stopErr error
	process.Argv, startErr = s.commandLine(s.spec.start, view, dir)
	process.Env, envErr = fillAll(s.spec.env, view)
	process.Files, filesErr = s.textFiles(c, view)
	if containers, ok := c.(clusters.Imager); ok && s.spec.Image != "" {
		image := containers.Image()
		process.Dir, process.User = cmp.Or(s.spec.WorkingDir, image.WorkingDir, "/"), image.User
		if len(s.spec.Start)+len(s.spec.Args) == 0 {
			process.Argv = image.Cmd
		}
		if len(s.spec.Start) == 0 {
			process.Argv = slices.Concat(image.Entrypoint, process.Argv)
		}
	} else if len(s.spec.Args) > 0 && s.spec.Package != "" {
		// A simulation has no image, so the program of the package stands for its entry point.
		process.Argv = slices.Insert(process.Argv, 0, "./"+s.spec.Name)
	}
	if stop := s.spec.Stop; stop != nil {
		process.Stop.Signal, process.Stop.Within = stop.Signal, stop.Within
		process.Stop.Argv, stopErr = s.commandLine(stop.command, view, dir)
	}
	if err := cmp.Or(startErr, envErr, filesErr, stopErr); err != nil {
		s.failure.note(err)
		process.Argv = nil
	}
	if s.spec.Data != "" {
		process.Data = s.spec.dataIn(dir)
		process.WAL = s.spec.WALFiles
		process.MakesData = s.spec.CreatesData != nil && *s.spec.CreatesData
	}
	if s.spec.Trace != "" {
		process.Trace = path.Join(dir, s.spec.Trace)
	}
	return process
}

// viewOf returns the data for a node's templates.
func (s *System) viewOf(c clusters.Cluster, node string) *nodeView {
	dial := func(from, to, port string) string {
		address := c.Listen(to, port)
		if from != to {
			address = c.Dial(from, to, port)
		}
		if s.spec.PeersByName {
			return clusters.ByName(c, to, address)
		}
		return address
	}
	history := s.roster.historyOf(node)
	return &nodeView{
		Node: node, Index: slices.Index(c.Nodes(), node), Dir: c.Host(node).Dir(), Groups: s.spec.groupCount(),
		settings: s.spec.settings, all: c.Nodes(), ports: slices.Sorted(maps.Keys(s.spec.Ports)),
		Incarnation: history.incarnation, Restart: history.isRestart(), kept: &kept{values: s.kept.of(node), optional: true},
		listen: c.Listen, dial: dial, hasTLS: s.spec.usesTLS(),
	}
}

// commandLine executes the templates of a command line. A program with a relative path is one below the
// node's directory dir, or in an image one below its working directory.
func (s *System) commandLine(list []textTemplate, view any, dir string) ([]string, error) {
	argv, err := fillAll(list, view)
	s.failure.note(err)
	if len(argv) > 0 && s.spec.Image == "" && !strings.HasPrefix(argv[0], "/") && strings.Contains(argv[0], "/") {
		argv[0] = path.Join(dir, argv[0])
	}
	return argv, err
}

// fillAll returns the arguments or the variables that templates give.
func fillAll(list []textTemplate, view any) ([]string, error) {
	var words []string
	for _, t := range list {
		word, err := t.fill(view)
		if err != nil {
			return nil, t.explain(err, view)
		}
		for part := range strings.SplitSeq(word, newArgument) {
			if strings.Contains(part, "\x00") {
				return nil, fmt.Errorf("%s: the result has a zero byte, which a process cannot get", t.parsed.Name())
			}
			if part != "" {
				words = append(words, part)
			}
		}
	}
	return words, nil
}

// Open returns a client that talks only to node.
func (s *System) Open(c clusters.Cluster, node string) (systems.KV, error) {
	if len(s.spec.Client.Program) > 0 {
		client := s.newProgram(c, node)
		starting, cancel := context.WithTimeout(context.Background(), startup.Timeout)
		defer cancel()
		if err := client.start(starting); err != nil {
			return nil, errors.Join(err, client.Close())
		}
		return client, nil
	}
	return newClient(&client{
		spec: s.spec, web: web.NewTLS(s.tls.config), dial: dialer(c, node), nodeAt: s.nodeAt(c), requests: &s.requests,
		system: s, cluster: c, node: node,
	}), nil
}

// newProgram returns a client whose program is not started yet.
func (s *System) newProgram(c clusters.Cluster, node string) *programClient {
	own := nodeView{
		Node: node, Index: slices.Index(c.Nodes(), node), Groups: s.spec.groupCount(), settings: s.spec.settings,
		all: c.Nodes(), ports: slices.Sorted(maps.Keys(s.spec.Ports)), listen: c.Listen,
		kept: &kept{values: s.kept.of(node), optional: true},
	}
	view := clientViewOf(own, func(to, port string) string { return c.Dial(clusters.Client, to, port) })
	var err error
	if s.spec.usesTLS() {
		view.tlsDir, err = s.tls.write()
	}
	argv, argvErr := fillAll(s.spec.Client.program, view)
	return &programClient{
		spec: s.spec, system: s, node: node, cluster: c, argv: argv, nodeAt: s.nodeAt(c),
		ready: s.readyAt(c, node), tlsDir: view.tlsDir, unusable: cmp.Or(err, argvErr), omitted: &s.omitted,
	}
}

// Client returns a client without a connection. A type assertion on it shows what the clients of Open can do.
func Client(spec *Spec) systems.KV {
	if len(spec.Client.Program) > 0 {
		return &programClient{spec: spec}
	}
	return newClient(&client{spec: spec})
}
