package harness

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/clusters/docker"
	"github.com/capsize-raft/capsize/clusters/local"
	"github.com/capsize-raft/capsize/clusters/ssh"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/agent"
	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/programs"
	"github.com/capsize-raft/capsize/systems"
)

// deployment is a system on a cluster, with an agent on every host.
type deployment struct {
	run        *run
	cluster    clusters.Cluster
	system     systems.System
	can        systems.Capabilities // of the system
	controller *control.Controller
	schedule   nemesis.Schedule // complete, with its random steps
	built      time.Time        // when the programs were ready

	files     []clusters.File  // for every host
	installer *build.Installer // of the files
	agentArgs []string

	served      atomic.Bool // a node has served a write and a read
	unexcused   atomic.Bool // a process has failed, and no fault excuses that
	followers   followers
	firstLeader string // the node that served at the start, if only the leader serves writes
	requested   requestedMembers
	nodeCheck   atomic.Pointer[nodeCheck] // nil until the clients begin
	startErrors startErrors
	releases    *releases // nil: no step upgrades the nodes

	mu       sync.Mutex
	stopping bool          // the harness stops the nodes, so their processes may exit
	serving  bool          // every node has served requests
	exits    int           // unexpected exits of processes
	died     chan nodeExit // unexpected exits before serving
}

const (
	takeDownLimit = time.Minute
	stopLimit     = 5 * time.Second
)

// deploy starts a cluster with the system, and waits until every node serves requests. After an error the deployment
// may be incomplete; the caller must take it down if it is not nil.
func (r *run) deploy(ctx context.Context, planned nemesis.Schedule) (*deployment, error) {
	started := time.Now()
	disks := planned.Needs(agent.Disks)
	d, survey, err := r.install(ctx, needs{
		disks: disks, probes: r.plan.needsProbes(planned), names: planned.Needs(schedule.NewAddresses),
	})
	if err != nil {
		return d, err
	}
	if d.schedule, err = r.makeSchedule(planned, survey); err != nil {
		return d, err
	}
	if err := d.installReleases(ctx); err != nil {
		return d, err
	}
	if err := d.start(ctx); err != nil {
		return d, err
	}
	if d.schedule.Uses("failpoint") {
		if err := nemesis.CheckFailpoints(ctx, d.schedule, d.failpoints()(d.cluster.Nodes()[0])); err != nil {
			return d, err
		}
	}
	r.progress.Say("%d nodes ready (%s cluster; built in %.1f s, started in %.1f s)",
		len(d.cluster.Nodes()), d.cluster.Kind(), d.built.Sub(started).Seconds(), time.Since(d.built).Seconds())
	return d, nil
}

// needs are the demands of a run's faults on its cluster.
type needs struct {
	disks  bool // containers have the rights that disk faults need
	probes bool // the agents reach each other at the probe port
	names  bool // the nodes have host names, and their addresses can change
	// allFaults: the user wants to know about every fault that the hosts lack, not only about those of the plan.
	allFaults bool
}

func (p *Plan) needsProbes(planned nemesis.Schedule) bool {
	return p.LinkDelay > 0 || slices.ContainsFunc([]string{"partition", "packet", "hold"}, func(fault string) bool {
		return planned.Uses(fault) || slices.Contains(planned.RandomFaults(), fault)
	})
}

// install creates the cluster, copies the programs to its hosts, starts the agents, and asks them which faults they
// support.
func (r *run) install(ctx context.Context, need needs) (*deployment, schedule.Survey, error) {
	system, err := r.plan.makeSystem(ctx)
	if err != nil {
		return nil, nil, err
	}
	d := &deployment{
		run: r, system: system, can: systems.CapabilitiesOf(system), built: time.Now(), died: make(chan nodeExit, maxNodes),
	}
	r.recordCapabilities(d.can)
	if err := d.listFiles(ctx); err != nil {
		return nil, nil, err
	}
	// A system file may use the names in any run. Other systems do without them, and their clients without tunnels.
	need.names = d.can.PeersByName && (need.names || r.plan.SystemFile != "")
	cluster, err := d.makeCluster(ctx, need)
	if err != nil {
		return nil, nil, err
	}
	d.cluster = cluster
	if containers, ok := cluster.(*docker.Cluster); ok {
		engine := containers.Engine(ctx)
		r.update(func(f *Facts) { f.Environment.Engine = engine })
	}
	if d.can.Image != "" && len(system.Process(cluster, cluster.Nodes()[0]).Argv) == 0 {
		return d, nil, fmt.Errorf("no entry point or command of the image %s is known: add start to the system file",
			d.can.Image)
	}
	if err := d.connect(ctx); err != nil {
		return d, nil, err
	}
	abilities, err := d.controller.Survey(ctx)
	if err != nil {
		return d, nil, fmt.Errorf("ask the agents which faults they support: %w", err)
	}
	survey := schedule.Survey(abilities)
	d.addMembership(survey)
	if system.Process(cluster, cluster.Nodes()[0]).Data == "" {
		why := system.Name() + " names no data directory (data in a system file)"
		survey = survey.Without(agent.Disks, why).Without(agent.DataFiles, why)
	}
	return d, survey, nil
}

// recordCapabilities records what the system reports about itself, so that checkers can tell a system without a status
// from a missing status.
func (r *run) recordCapabilities(can systems.Capabilities) {
	r.update(func(f *Facts) {
		f.States, f.DirectClients = can.State != nil, can.DirectClients
		f.LeaderLine, f.RoleLine, f.JoinErrors = textOf(can.LeaderLine), textOf(can.RoleLine), textOf(can.JoinErrors)
		f.VoteLine, f.ApplyLine = textOf(can.VoteLine), textOf(can.ApplyLine)
		f.VoteLineAfterSync, f.Groups, f.Checksums = can.VoteLineAfterSync, can.Groups, can.Checksums
		f.LeaderUnreported = !can.ReportsLeader() && can.Artifacts == nil && can.LeaderLine == nil && can.RoleLine == nil
	})
}

func textOf(pattern *regexp.Regexp) string {
	if pattern == nil {
		return ""
	}
	return pattern.String()
}

// addSystemNotes records what the adapter has noticed about the nodes.
func (d *deployment) addSystemNotes() {
	if d.can.Notes != nil {
		for _, note := range d.can.Notes() {
			d.run.note("%s", note)
		}
	}
}

// makeCluster creates the hosts.
func (d *deployment) makeCluster(ctx context.Context, need needs) (clusters.Cluster, error) {
	r, system := d.run, d.system
	size := func(ctx context.Context, platform clusters.Platform) (int64, error) {
		return d.installer.Size(ctx, d.files, platform)
	}
	r.addLeftovers()
	switch r.plan.Cluster {
	case "docker":
		options := docker.Options{
			Run: r.facts.ID, Image: r.plan.Image, Nodes: r.plan.Nodes, Ports: system.Ports(), Disks: need.disks,
			Preflight: ssh.Preflight{Programs: size}, Say: r.progress.Say, Names: need.names,
		}
		if d.can.Image != "" {
			options.Image, options.Agent = d.can.Image, d.staticAgent
			d.files = slices.DeleteFunc(d.files, func(f clusters.File) bool { return f.Name == programs.Agent })
		}
		return docker.New(ctx, options)
	case "kubernetes":
		return d.makePods(ctx, need)
	case "ssh":
		return ssh.New(ctx, ssh.Options{
			Run: r.facts.ID, Hosts: r.plan.Hosts, Key: r.plan.SSHKey, KnownHosts: r.plan.SSHKnownHosts,
			Config: r.plan.SSHConfig, Ports: system.Ports(), Keep: r.plan.KeepData,
			Preflight: ssh.Preflight{
				Programs: size, ProbePort: cmp.Or(r.plan.ProbePort, control.ProbePort), Probes: need.probes, Say: r.progress.Say,
				OmitFaults: !need.allFaults,
			},
		})
	default:
		return local.New(local.Options{
			Run: r.facts.ID, Dir: r.dir.Cluster(), Nodes: r.plan.Nodes, Ports: system.Ports(), BasePort: r.plan.BasePort,
			Keep: r.plan.KeepData, Names: need.names,
			Namespaces: r.plan.Cluster == "netns" || systems.CapabilitiesOf(system).OneAddress,
		})
	}
}

// newInstaller returns an installer that calls remake to build the system for hosts of another platform.
func (p *Plan) newInstaller(remake func(context.Context) (systems.System, error)) *build.Installer {
	if p.SystemFile != "" { // its install command knows no target, and must not run twice
		remake = nil
	}
	return &build.Installer{Remake: remake}
}

// listFiles records the files that every host gets.
func (d *deployment) listFiles(ctx context.Context) error {
	agent, err := build.Find(programs.Agent, d.run.plan.AgentBinary)
	if err != nil {
		return err
	}
	files, err := d.system.Files(ctx)
	if err != nil {
		return fmt.Errorf("prepare %s: %w", d.system.Name(), err)
	}
	release := releaseOf(ctx, d.system, files, systemsByName.get(d.run.plan.System).Module)
	d.run.update(func(f *Facts) { f.Release = release })
	d.files = append(files, clusters.File{Local: agent.Path, Name: programs.Agent, Mode: 0o755})
	d.agentArgs, d.installer = agent.Args, d.run.plan.newInstaller(d.run.plan.makeSystem)
	return nil
}

// staticAgent returns the command line of an agent that runs in any container of a platform. Its program is a file on
// this machine.
func (d *deployment) staticAgent(ctx context.Context, platform clusters.Platform) ([]string, error) {
	agent, err := build.Find(programs.Agent, d.run.plan.AgentBinary)
	if err == nil {
		agent.Path, err = build.Static(ctx, agent.Path, platform)
	}
	return append([]string{agent.Path}, agent.Args...), err
}

// connect copies the programs to every host, starts the agents and connects to them.
func (d *deployment) connect(ctx context.Context) error {
	err := d.everyNode(ctx, func(ctx context.Context, node string) error {
		return d.installer.CopyTo(ctx, d.cluster.Host(node), d.files)
	})
	if err != nil {
		return fmt.Errorf("install: %w", err)
	}
	d.controller, err = control.Connect(ctx, d.cluster, control.Options{
		Run: d.run.facts.ID,
		Argv: func(node string) []string {
			return append([]string{path.Join(d.cluster.Host(node).Dir(), programs.Agent)}, d.agentArgs...)
		},
		ProbePort:   d.run.plan.ProbePort,
		Port:        d.system.Ports()[0].Name, // all ports of a node have the same address
		ClientPorts: clientPorts(d.system.Ports()),
		// Containers remain for inspection until checker clean. SSH hosts must be free for the next run.
		StopOnExpiry: d.cluster.Kind() != "docker",
		OnExit:       d.exited,
		OnLost:       d.lost,
	})
	return err
}

// clientPorts returns the names of the ports that clients connect to.
func clientPorts(ports []clusters.Port) []string {
	var names []string
	for _, port := range ports {
		if !port.Peer {
			names = append(names, port.Name)
		}
	}
	return names
}

// process returns the process of a node.
func (d *deployment) process(node string) clusters.Process {
	return d.prepare(d.system.Process(d.cluster, node))
}

// prepare adds the plan's environment variables and secrets to a process, and what the faults of the schedule need.
func (d *deployment) prepare(process clusters.Process) clusters.Process {
	process = withAssertions(process)
	process.Env = slices.Concat(process.Env, d.run.plan.NodeEnv) // of two values the last counts
	process.KeepLines = slices.Concat(process.KeepLines, d.linesToKeep())
	process.MarkRestarts = cmp.Or(d.can.RoleLine, d.can.VoteLine, d.can.ApplyLine) != nil
	process = secrets.Rewrite(process, secrets.Expand)
	process.Secrets = append(secrets.All(), process.Secrets...)
	process.Clock = d.schedule.Needs(agent.Clocks)
	process.Disk, process.StrictNames = d.schedule.Needs(agent.Disks), d.run.plan.StrictNames
	return d.withFsyncs(process)
}

// clock returns a function that asks a node for its time; nil if the system does not report it.
func (d *deployment) clock() func(context.Context, string) (time.Time, error) {
	if d.can.Clock == nil {
		return nil
	}
	return func(ctx context.Context, node string) (time.Time, error) { return d.can.Clock(ctx, d.cluster, node) }
}

// start starts the system on every node, and waits until all serve requests.
func (d *deployment) start(ctx context.Context) error {
	if err := d.startProcesses(ctx); err != nil {
		return err
	}
	if err := d.waitReady(ctx); err != nil {
		return err
	}
	d.firstLeader = d.followers.finish()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.serving = true
	return nil
}

// startProcesses starts all nodes at once, or in order if the system needs that.
func (d *deployment) startProcesses(ctx context.Context) error {
	start := func(ctx context.Context, node string) error { return d.controller.Start(ctx, node, d.process(node)) }
	if d.can.StartAfter == "" {
		return d.everyNode(ctx, start)
	}
	pause, _ := time.ParseDuration(d.can.StartAfter) // 0 for systems.Serving
	nodes := d.cluster.Nodes()
	for i, node := range nodes {
		var err error
		if i > 0 && pause == 0 {
			err = d.awaitStart(ctx, func(ctx context.Context) error { return d.serves(ctx, nodes[i-1]) })
		} else if i > 0 && !control.Sleep(ctx, pause) {
			err = ctx.Err()
		}
		if err == nil {
			err = start(ctx, node)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// exited is called when a process exits that the nemesis did not kill.
func (d *deployment) exited(node string, exit agent.Exited) {
	d.mu.Lock()
	expected, serving := d.stopping, d.serving
	if !expected {
		d.exits++
	}
	d.mu.Unlock()
	if expected {
		return
	}
	event := d.run.recorder.Record(d.exitEvent(node, exit))
	if serving {
		if event.Exit.Excuse == "" && exit.Code > 0 { // a signal may come from the machine
			d.unexcused.Store(true)
		}
		d.run.note("%s", event.Error)
		return
	}
	select {
	case d.died <- nodeExit{node, exit}: // waitReady reports it
	default: // the channel has room for one exit of each node
	}
}

// crashed reports whether a process of a node has exited unexpectedly.
func (d *deployment) crashed() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.exits > 0
}

// everyNode calls do for all nodes concurrently, and returns the first error.
func (d *deployment) everyNode(ctx context.Context, do func(ctx context.Context, node string) error) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, node := range d.cluster.Nodes() {
		group.Go(func() error { return do(ctx, node) })
	}
	return group.Wait()
}
