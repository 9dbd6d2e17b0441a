package deploy

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/clusters/docker"
	"github.com/capsize-raft/capsize/internal/clusters/local"
	"github.com/capsize-raft/capsize/internal/clusters/ssh"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
	"github.com/capsize-raft/capsize/internal/programs"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// Needs are the demands of a run's faults on its cluster.
type Needs struct {
	Disks  bool // containers have the rights that disk faults need
	Probes bool // the agents reach each other at the probe port
	Names  bool // the nodes have host names, and their addresses can change
	// OnlyNodeLinks: no fault affects the links of the clients, so these need no proxies.
	OnlyNodeLinks bool
	// AllFaults: the user wants to know about every fault that the hosts lack, not only about those of the plan.
	AllFaults bool
}

// Install creates the cluster, copies the programs to its hosts, starts the agents, and asks them which faults they
// support.
func (d *Deployment) Install(ctx context.Context, need Needs) (schedule.Survey, error) {
	system, err := d.plan.MakeSystem(ctx, clusters.Platform{})
	if err != nil {
		return nil, err
	}
	d.System = system
	d.Can = systems.CapabilitiesOf(system)
	d.built = time.Now()
	d.record.DescribeSystem(d.Can, d.plan.System.Groups.Count)
	if err := d.listFiles(ctx); err != nil {
		return nil, err
	}
	// A system file may use the names in any run. Other systems do without them, and their clients without tunnels.
	need.Names = d.Can.PeersByName && (need.Names || d.plan.Spec != nil)
	cluster, err := d.makeCluster(ctx, need)
	if err != nil {
		return nil, err
	}
	d.Cluster = cluster
	if containers, ok := cluster.(*docker.Cluster); ok {
		AnnounceRemains(ctx)
		engine := containers.Engine(ctx)
		d.record.Update(func(f *rundir.Facts) { f.Environment.Engine = engine })
	}
	if err := launch.CheckProcesses(system, cluster); err != nil {
		return nil, err
	}
	if d.Can.Image != "" && len(system.Process(cluster, cluster.Nodes()[0]).Argv) == 0 {
		return nil, fmt.Errorf("no entry point or command of the image %s is known: add start to the system file",
			d.Can.Image)
	}
	if err := d.connect(ctx); err != nil {
		return nil, err
	}
	abilities, err := d.Controller.Survey(ctx)
	if err != nil {
		return nil, fmt.Errorf("ask the agents which faults they support: %w", err)
	}
	survey := schedule.Survey(abilities)
	d.addMembership(survey)
	for ability, why := range d.Intolerances() {
		survey = survey.Without(ability, why)
	}
	if system.Process(cluster, cluster.Nodes()[0]).Data == "" {
		why := system.Name() + " names no data directory (data in a system file)"
		survey = survey.Without(agent.Disks, why).Without(faultspec.DataFiles, why)
		survey = survey.Without(schedule.Restores, why).Without(schedule.Rebuilds, why)
	}
	if d.plan.UpgradeTo != "" {
		why := "it works only in the first release, and --upgrade-to names another"
		survey = survey.Without(schedule.GroupMembers, why)
		survey = survey.Without(schedule.Restores, why).Without(schedule.Rebuilds, why)
	}
	d.survey = survey
	return survey, nil
}

// makeCluster creates the hosts.
func (d *Deployment) makeCluster(ctx context.Context, need Needs) (clusters.Cluster, error) {
	system := d.System
	size := func(ctx context.Context, platform clusters.Platform) (int64, error) {
		return d.installer.Size(ctx, d.files, platform)
	}
	d.addLeftovers()
	switch d.plan.Cluster {
	case "docker":
		options := docker.Options{
			Run: d.record.ID, Image: d.plan.Image, Nodes: len(d.plan.Nodes), Ports: system.Ports(), Disks: need.Disks,
			Preflight: ssh.Preflight{Programs: size}, Say: d.progress.Say, Names: need.Names,
		}
		if d.Can.Image != "" {
			options.Image = d.Can.Image
			options.Agent = d.staticAgent
			d.omitAgentFile()
		}
		if d.plan.Spec != nil {
			options.Aliases = d.plan.Spec.Aliases
		}
		return docker.New(ctx, options)
	case "kubernetes":
		return d.makePods(ctx, need)
	case "ssh":
		return ssh.New(ctx, ssh.Options{
			Run: d.record.ID, Hosts: d.plan.Hosts, Key: d.plan.SSHKey, KnownHosts: d.plan.SSHKnownHosts,
			Config: d.plan.SSHConfig, Ports: system.Ports(), Keep: d.plan.KeepData,
			Preflight: ssh.Preflight{
				Programs: size, ProbePort: cmp.Or(d.plan.ProbePort, faultspec.ProbePort), Probes: need.Probes,
				Say: d.progress.Say, OmitFaults: !need.AllFaults,
			},
		})
	default:
		dir, err := d.makeHostsDir()
		if err != nil {
			return nil, fmt.Errorf("make a directory for the nodes, whose files have secrets: %w", err)
		}
		return local.New(local.Options{
			Run: d.record.ID, Dir: dir, Nodes: len(d.plan.Nodes), Ports: system.Ports(),
			BasePort: d.plan.BasePort, Keep: d.plan.KeepData, Names: need.Names, DirectClients: need.OnlyNodeLinks,
			Namespaces: d.plan.Cluster == "netns" || systems.CapabilitiesOf(system).OneAddress,
		})
	}
}

// newInstaller returns an installer that calls remake to build the system for hosts of another platform.
func (p *Plan) newInstaller(remake build.MakeSystem) *build.Installer {
	if p.Spec != nil { // its install command knows no target, and must not run twice
		remake = nil
	}
	return &build.Installer{Remake: remake, Pinned: p.Pinned}
}

// listFiles records the files that every host gets.
func (d *Deployment) listFiles(ctx context.Context) error {
	agent, err := build.Find(programs.Agent, d.plan.AgentBinary)
	if err != nil {
		return err
	}
	files, err := d.System.Files(ctx)
	if err != nil {
		return fmt.Errorf("prepare %s: %w", d.System.Name(), err)
	}
	release := releaseOf(ctx, d.System, files, d.plan.Module)
	d.record.Update(func(f *rundir.Facts) { f.Release = cmp.Or(f.Release, release) })
	d.files = append(files, clusters.File{Local: agent.Path, Name: programs.Agent, Mode: 0o755})
	d.agentArgs = agent.Args
	d.installer = d.plan.newInstaller(d.plan.MakeSystem)
	return nil
}

// omitAgentFile is for hosts that get their agent in another way.
func (d *Deployment) omitAgentFile() {
	d.files = slices.DeleteFunc(d.files, func(f clusters.File) bool { return f.Name == programs.Agent })
}

// staticAgent returns the command line of an agent that runs in any container of a platform. Its program is a file on
// this machine.
func (d *Deployment) staticAgent(ctx context.Context, platform clusters.Platform) ([]string, error) {
	agent, err := build.Find(programs.Agent, d.plan.AgentBinary)
	if err == nil {
		agent.Path, err = build.Static(ctx, agent.Path, platform)
	}
	return append([]string{agent.Path}, agent.Args...), err
}

// connect copies the programs to every host, starts the agents with further arguments, and connects to them.
func (d *Deployment) connect(ctx context.Context, args ...string) error {
	var attach func() (io.ReadWriteCloser, error)
	if shared := d.plan.Agent; shared != nil && d.Cluster.Kind() == "local" && d.plan.AgentBinary == "" {
		attach = func() (io.ReadWriteCloser, error) { return shared.Attach(args...) }
		d.omitAgentFile()
	}
	err := d.everyNode(ctx, func(ctx context.Context, node string) error {
		return d.installer.CopyTo(ctx, d.Cluster.Host(node), d.files)
	})
	if err != nil {
		return fmt.Errorf("install: %w", err)
	}
	d.Controller, err = control.Connect(ctx, d.Cluster, control.Options{
		Run: d.record.ID, Attach: attach,
		Argv: func(node string) []string {
			return slices.Concat([]string{path.Join(d.Cluster.Host(node).Dir(), programs.Agent)}, d.agentArgs, args)
		},
		ProbePort:   d.plan.ProbePort,
		Port:        d.System.Ports()[0].Name, // all ports of a node have the same address
		ClientPorts: clientPorts(d.System.Ports()),
		// Containers remain for inspection until checker clean. SSH hosts must be free for the next run.
		StopOnExpiry: d.Cluster.Kind() != "docker",
		OnExit:       d.exited,
		OnLost:       d.recordLoss,
		OnStart:      d.beforeStart,
		OnStop:       d.beforeStop,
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
