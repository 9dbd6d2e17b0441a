package server

import (
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/raftnode/files"
	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/raftnode/replica"
)

// Config configures a node. Every field down to HeartbeatTicks is required, but only one of Peers
// and Join.
type Config struct {
	Name    string // of this node
	Cluster string // nodes reject peers and data of other clusters
	// Peers are the first members of a new cluster, including this node: the same list in the same
	// order for each of them. A member's ID is its position, from 1.
	Peers []Peer
	// Join is the client address, host:port, of a member of the cluster that this node was or will
	// be added to, or several addresses, separated by commas. A node without data asks them until
	// one of them lists it as a member.
	Join           string
	ListenPeer     string // host:port
	ListenClient   string // host:port
	DataDir        string // created if missing
	Tick           time.Duration
	ElectionTicks  int // minimum number of ticks without a leader before an election
	HeartbeatTicks int

	// Dial are addresses, by member name, that this node connects to instead of those that the
	// members announce: of proxies, for example.
	Dial      []Peer
	TraceFile string // empty: no trace
	Seed      uint64 // of the random election timeouts
	// The node takes a snapshot after SnapshotEntries entries or SnapshotBytes bytes of entries,
	// and keeps KeepEntries entries before it in the log. 0 means the default of package replica.
	SnapshotEntries, SnapshotBytes, KeepEntries uint64
	// SnapshotRate limits the stream of a snapshot, in bytes per second; 0: no limit.
	SnapshotRate int64
	FS           files.FS // nil: the operating system's
	Logf         func(format string, args ...any)

	MessageBytes uint64 // of the entries in a message, unless one is larger; 0 means the default
	Limits       replica.Limits

	// Groups is the number of Raft groups, which is the same on all members and never changes; 0 means 1. Several
	// groups need Peers, because their nodes are fixed.
	Groups int
}

// Peer is a node's name and address.
type Peer struct {
	Name    string
	Address string // host:port
}

// ParsePeers parses a list such as n1=127.0.0.1:7001,n2=127.0.0.1:7002.
func ParsePeers(list string) ([]Peer, error) {
	var peers []Peer
	if list == "" {
		return nil, nil
	}
	for item := range strings.SplitSeq(list, ",") {
		name, address, ok := strings.Cut(strings.TrimSpace(item), "=")
		if !ok {
			return nil, fmt.Errorf("peer %q: want name=host:port", item)
		}
		peers = append(peers, Peer{Name: name, Address: address})
	}
	return peers, nil
}

var namePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

func validateName(what, name string) error {
	if !namePattern.MatchString(name) {
		return fmt.Errorf("%s %q: want letters, digits, dots, dashes and underscores, at most %d", what,
			name, replica.MaxNameBytes)
	}
	return nil
}

func validateAddress(what, address string) error {
	if _, port, err := net.SplitHostPort(address); err != nil || port == "" || len(address) > replica.MaxAddressBytes {
		return fmt.Errorf("%s: address %q: want host:port", what, address)
	}
	return nil
}

// Validate returns an error if the configuration is invalid.
func (c *Config) Validate() error {
	if err := validateName("name", c.Name); err != nil {
		return err
	}
	if c.Cluster == "" || len(c.Cluster) > 64 {
		return fmt.Errorf("cluster id %q: want 1 to 64 bytes", c.Cluster)
	}
	if err := c.validateMembers(); err != nil {
		return err
	}
	for what, address := range map[string]string{"peer": c.ListenPeer, "client": c.ListenClient} {
		if _, _, err := net.SplitHostPort(address); err != nil {
			return fmt.Errorf("%s listen address %q: want host:port", what, address)
		}
	}
	switch {
	case c.DataDir == "":
		return errors.New("data directory: want a path")
	case c.Tick < time.Millisecond || c.Tick > time.Minute:
		return fmt.Errorf("tick %s: want 1ms to 1m", c.Tick)
	case c.HeartbeatTicks < 1:
		return fmt.Errorf("heartbeat ticks %d: want 1 or more", c.HeartbeatTicks)
	case c.ElectionTicks <= c.HeartbeatTicks:
		return fmt.Errorf("election ticks %d: want more than the %d heartbeat ticks", c.ElectionTicks, c.HeartbeatTicks)
	case c.Limits.InflightMessages < 0:
		return fmt.Errorf("inflight messages %d: want a number, or 0 for the default", c.Limits.InflightMessages)
	case c.Groups < 0 || c.Groups > kv.MaxGroups:
		return fmt.Errorf("groups %d: want 1 to %d", c.Groups, kv.MaxGroups)
	case c.Groups > 1 && c.Join != "":
		return errors.New("join: the nodes of a cluster with several groups cannot change: want peers")
	case c.SnapshotRate < 0:
		return fmt.Errorf("snapshot rate %d: want bytes per second, or 0 for no limit", c.SnapshotRate)
	}
	return nil
}

func (c *Config) validateMembers() error {
	switch {
	case len(c.Peers) == 0 && c.Join == "":
		return errors.New("peers: want the members of a new cluster, or a member to join")
	case len(c.Peers) > 0 && c.Join != "":
		return errors.New("peers: want the members of a new cluster, or a member to join, not both")
	}
	for _, address := range c.joinAddresses() {
		if err := validateAddress("join", address); err != nil {
			return err
		}
	}
	for what, list := range map[string][]Peer{"peer": c.Peers, "dial": c.Dial} {
		seen := map[string]bool{}
		for _, p := range list {
			if err := validateName(what+" name", p.Name); err != nil {
				return err
			}
			if seen[p.Name] {
				return fmt.Errorf("%s %s is listed twice", what, p.Name)
			}
			seen[p.Name] = true
			if err := validateAddress(what+" "+p.Name, p.Address); err != nil {
				return err
			}
		}
		if what == "peer" && len(list) > 0 && !seen[c.Name] {
			return fmt.Errorf("this node, %s, is not among the peers", c.Name)
		}
	}
	return nil
}

// peerCluster returns the cluster's name in the transport, which thereby rejects a peer with another number of groups.
func (c *Config) peerCluster() string {
	if c.Groups > 1 {
		return fmt.Sprintf("%s with %d groups", c.Cluster, c.Groups)
	}
	return c.Cluster
}

// joinAddresses returns the members to ask, or none if the node belongs to a new cluster.
func (c *Config) joinAddresses() []string {
	if c.Join == "" {
		return nil
	}
	return strings.Split(c.Join, ",")
}

// initialMembers returns the first members of a new cluster, or none if the node joins one.
func (c *Config) initialMembers() []replica.Member {
	var members []replica.Member
	for i, p := range c.Peers {
		members = append(members, replica.Member{ID: uint64(i) + 1, Name: p.Name, Address: p.Address})
	}
	return members
}

// segmentBytes returns the size of a file of the log; 0 for the default. A snapshot releases only
// whole files, so frequent snapshots need small files.
func (c *Config) segmentBytes() int64 {
	const perEntry, least, most = 64, 4 << 10, 16 << 20
	if c.SnapshotEntries == 0 || c.SnapshotEntries >= most/perEntry {
		return 0
	}
	return max(least, perEntry*int64(c.SnapshotEntries))
}
