package local

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/platform"
)

// network is the network of a cluster in which each node has its own address. Each node has a
// network namespace. All of them are connected to one bridge, which this machine can reach. The
// bridge is in a namespace too, where no rule of this machine's packet filter affects it.
//
// It needs root, also in a user namespace with its own /run.
type network struct {
	prefix string // of the names of the namespaces
	subnet string // the first three bytes of the addresses
	nodes  []string

	addresses []string   // of the nodes
	newest    netip.Addr // the address that a node has moved to last
}

const (
	namespacePrefix = "capsize-"
	hub             = "net" // the namespace with the bridge
	ourAddress      = "254"
	networkLimit    = 20 * time.Second // to create or remove it
	// limitRetransmits limits the time after a partition until a connection retransmits, if the
	// kernel supports that (Linux 6.15).
	limitRetransmits = "for f in /proc/sys/net/ipv4/tcp_rto_max_ms; do [ ! -w $f ] || echo 1000 > $f; done"
)

// newNetwork creates the namespaces. The caller must close the network even after an error.
func newNetwork(run string, nodes []string) (*network, error) {
	for _, tool := range []string{"ip", "nsenter"} {
		if _, err := exec.LookPath(tool); err != nil {
			return nil, fmt.Errorf("network namespaces need the command %s (Debian: apt-get install iproute2 util-linux): %w",
				tool, err)
		}
	}
	if os.Geteuid() != 0 {
		return nil, errors.New("network namespaces need root: run as root, on a kernel that allows user namespaces, or " +
			"with --cluster docker. " + platform.UserNamespaces)
	}
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(run)) // never fails
	subnet, err := freeSubnet(hash.Sum32())
	if err != nil {
		return nil, err
	}
	// The name includes the process ID, by which Clean recognizes namespaces without an owner.
	s := &network{prefix: fmt.Sprintf("%s%d-%s-", namespacePrefix, os.Getpid(), run), subnet: subnet, nodes: nodes}
	for i := range nodes {
		s.addresses = append(s.addresses, subnet+"."+strconv.Itoa(i+1))
	}
	return s, s.create(fmt.Sprintf("cz%08x", hash.Sum32()))
}

func (s *network) create(outside string) error {
	ctx, cancel := context.WithTimeout(context.Background(), networkLimit)
	defer cancel()
	machine := []string{"netns add " + s.prefix + hub}
	bridge := []string{
		"link add name bridge0 type bridge", "link set dev bridge0 up", "link set dev outside master bridge0",
		"link set dev outside up",
	}
	for _, node := range s.nodes {
		machine = append(machine, "netns add "+s.prefix+node)
		bridge = append(bridge,
			fmt.Sprintf("link add name to-%s type veth peer name eth0 netns %s", node, s.prefix+node),
			fmt.Sprintf("link set dev to-%s master bridge0", node), fmt.Sprintf("link set dev to-%s up", node))
	}
	machine = append(machine,
		fmt.Sprintf("link add name %s type veth peer name outside netns %s", outside, s.prefix+hub),
		fmt.Sprintf("addr add %s.%s/24 dev %s", s.subnet, ourAddress, outside), fmt.Sprintf("link set dev %s up", outside))
	err := ip(ctx, nil, machine)
	if err == nil {
		err = ip(ctx, []string{"-n", s.prefix + hub}, bridge)
	}
	for i, node := range s.nodes {
		if err == nil {
			err = ip(ctx, []string{"-n", s.prefix + node}, []string{
				"link set dev lo up", fmt.Sprintf("addr add %s/24 dev eth0", s.addresses[i]), "link set dev eth0 up",
			})
		}
		if err == nil {
			err = run(exec.CommandContext(ctx, "nsenter", "--net="+s.file(node), "sh", "-c", limitRetransmits))
		}
	}
	if err != nil {
		return fmt.Errorf("create the nodes' network namespaces: %w", err)
	}
	return nil
}

// ClientAddress returns the address at which nodes in network namespaces see this machine. It is invalid without them.
func (c *Cluster) ClientAddress() netip.Addr {
	if c.network == nil {
		return netip.Addr{}
	}
	return netip.MustParseAddr(c.network.subnet + "." + ourAddress)
}

// file returns the path of a node's namespace.
func (s *network) file(node string) string { return filepath.Join(netnsDir, s.prefix+node) }

// enter returns the prefix of a command line that runs it on a node.
func (s *network) enter(node string) []string { return []string{"nsenter", "--net=" + s.file(node)} }

// close removes the namespaces, and with them the links between them.
func (s *network) close() error {
	var problems []error
	for _, node := range slices.Concat(s.nodes, []string{hub}) {
		if _, err := os.Lstat(s.file(node)); err == nil {
			problems = append(problems, removeNamespace(s.prefix+node))
		}
	}
	return errors.Join(problems...)
}

// netnsDir is the directory in which ip keeps named namespaces (ip-netns(8)).
const netnsDir = "/run/netns"

func removeNamespace(name string) error {
	ctx, cancel := context.WithTimeout(context.Background(), networkLimit)
	defer cancel()
	return run(exec.CommandContext(ctx, "ip", "netns", "delete", name))
}

// ip runs a batch of commands until one fails.
func ip(ctx context.Context, flags, lines []string) error {
	cmd := exec.CommandContext(ctx, "ip", append(flags, "-batch", "-")...)
	cmd.Stdin = strings.NewReader(strings.Join(lines, "\n") + "\n")
	return run(cmd)
}

func run(cmd *exec.Cmd) error {
	output, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(cmd.Args, " "), err, bytes.TrimSpace(output))
	}
	return nil
}
