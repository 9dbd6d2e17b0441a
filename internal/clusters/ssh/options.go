package ssh

import (
	"context"
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/clusters/ssh/openssh"
)

// Options configure a cluster of existing hosts.
type Options struct {
	Run        string   // the run's ID
	Hosts      []string // of each node, in order: see HostSyntax; the default user is root
	Key        string   // path of the private key; empty means the keys of the configuration and the agent
	KnownHosts string   // path of the known_hosts file; empty means the files of the configuration
	Config     string   // path of the configuration, or "none"; empty means that of the user and the system
	Ports      []clusters.Port
	Dir        string // absolute, on the hosts; empty means /var/lib/capsize/<run>
	Keep       bool   // keep the run's directory on the hosts
	Preflight  Preflight
}

const maxJumps = 8

// resolver turns the names of hosts into machines.
type resolver struct {
	Options
	gateways map[string]*Gateway // by the value of ProxyJump, so that hosts share a gateway
}

func newResolver(o Options) *resolver { return &resolver{o, make(map[string]*Gateway)} }

// machines returns how to reach the hosts.
func (o Options) machines(ctx context.Context) ([]Machine, error) {
	r := newResolver(o)
	machines := make([]Machine, 0, len(o.Hosts))
	for i, host := range o.Hosts {
		machine, err := r.node(ctx, host)
		if err != nil {
			return nil, fmt.Errorf("ssh cluster: host %q: %w", host, err)
		}
		machine.Node = fmt.Sprintf("n%d", i+1)
		machines = append(machines, machine)
	}
	return machines, nil
}

// node returns the machine of a node. Key and KnownHosts replace the files of the configuration.
func (r *resolver) node(ctx context.Context, host string) (Machine, error) {
	destination, bound, err := parseHost(host)
	if err != nil {
		return Machine{}, err
	}
	s, err := openssh.Resolve(ctx, r.Config, destination, "root")
	if err != nil && ctx.Err() == nil && r.Config == "" && r.Key != "" && r.KnownHosts != "" {
		r.Preflight.say("the SSH configuration is skipped: %v", err) // the options suffice
		r.Config = openssh.NoConfig
		s, err = openssh.Resolve(ctx, r.Config, destination, "root")
	}
	if err != nil {
		return Machine{}, err
	}
	if r.Key != "" {
		s.IdentityFiles, s.IdentitiesOnly = nil, true
	}
	if r.KnownHosts != "" {
		s.KnownHostsFiles = nil
	}
	m, err := r.machine(ctx, destination, s, 0)
	m.Bound = bound
	return m, err
}

// gateway returns the last jump host of a chain. Key and KnownHosts add to the files of the
// configuration, because a jump host often has other keys than the nodes.
func (r *resolver) gateway(ctx context.Context, chain []string, depth int) (*Gateway, error) {
	name, last := strings.Join(chain, ","), len(chain)-1
	if g, ok := r.gateways[name]; ok {
		return g, nil
	}
	if depth > maxJumps {
		return nil, fmt.Errorf("more than %d jump hosts: does ProxyJump of %s form a loop?", maxJumps, name)
	}
	destination, _, err := parseHost(strings.TrimPrefix(chain[last], "ssh://"))
	if err != nil {
		return nil, fmt.Errorf("jump host %q: %w", chain[last], err)
	}
	s, err := openssh.Resolve(ctx, r.Config, destination, "")
	if err != nil {
		return nil, err
	}
	if last > 0 {
		s.ProxyJump, s.ProxyCommand = chain[:last], ""
	}
	m, err := r.machine(ctx, destination, s, depth)
	if err != nil {
		return nil, err
	}
	r.gateways[name] = &Gateway{machine: m, logins: make(chan struct{}, maxLogins)}
	return r.gateways[name], nil
}

// loginCommand returns the command with which the user reaches a destination as this program does.
func (r *resolver) loginCommand(d openssh.Destination) string {
	command := []string{"ssh"}
	if r.Config != "" {
		command = append(command, "-F", r.Config)
	}
	if r.KnownHosts != "" {
		command = append(command, "-o", "UserKnownHostsFile="+r.KnownHosts)
	}
	if d.Port != 0 {
		command = append(command, "-p", fmt.Sprint(d.Port))
	}
	command = append(command, strings.TrimPrefix(d.User+"@"+d.Host, "@"))
	return lists.Join(command, " ", words.Shell)
}

// machine returns the machine with the settings of a destination that the user has named.
func (r *resolver) machine(
	ctx context.Context, named openssh.Destination, s openssh.Settings, depth int,
) (Machine, error) {
	s.Login = r.loginCommand(named)
	if r.Key != "" {
		s.IdentityFiles = append([]string{r.Key}, s.IdentityFiles...)
	}
	if r.KnownHosts != "" {
		s.KnownHostsFiles = append([]string{r.KnownHosts}, s.KnownHostsFiles...)
	}
	known, err := openssh.ReadKnownHost(s)
	if err != nil {
		return Machine{}, err
	}
	m := Machine{
		Address: s.Host, Port: s.Port, User: s.User, HostKey: known.Check, KeyAlgorithms: known.Algorithms(), settings: s,
		alias: named.Host,
	}
	if len(s.ProxyJump) > 0 {
		m.Through, err = r.gateway(ctx, s.ProxyJump, depth+1)
	}
	return m, err
}
