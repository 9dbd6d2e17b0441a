package agent

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/nftables"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/packets"
)

const filterPriority = -300 // before connection tracking (-200), so that established connections are cut too

// filter is a barrier in the kernel: an nftables table that drops, on input, all packets from the addresses of cut
// peers. Blackhole routes would be no real partition, since they make a local connect(2) fail at once, while a cut
// network is silent.
//
// Clients have the address of the controller, like its session. So only packets to the system's client ports are
// dropped, on input, and packets from them, on output, which does not affect the session. Answers are dropped on
// output, since the agent cannot filter on the checker's machine.
//
// A peer cannot attribute an address that is new, or that several hosts have. So the sender drops what it sends from
// such an address to a cut peer.
//
// If the filter's socket cannot own the table (see package packets), the addresses in the sets expire unless the agent
// renews them. So a partition ends even if the guardian is killed together with the agent.
type filter struct {
	node      string
	table     *nftables.Table
	peers     map[string]netip.Addr
	ports     []int
	session   sshOrigin     // the controller's
	client    netip.Addr    // where clients come from
	probePort uint16        // 0: none
	expiry    time.Duration // of the addresses in a table without an owner

	aliases map[netip.Addr]string
	cut     []faultspec.Pair
	carried map[faultspec.Pair]uint64 // what the cut has dropped before the sets were filled again

	conn  *packets.TableConn
	made  bool // the table exists
	owned bool // the table ends with the socket
}

// newFilter returns the barrier, or why it does not work on this host.
func newFilter(run string, h *Hello) (barrier, error) {
	f := &filter{
		node: h.Node, peers: make(map[string]netip.Addr), ports: h.ClientPorts, session: sshSession(),
		table: &nftables.Table{Family: nftables.TableFamilyINet, Name: tableName(run, h.Node)},
	}
	for name, peer := range h.Peers {
		if peer.Address == "" {
			continue
		}
		address, err := netip.ParseAddr(peer.Address)
		if err != nil {
			return nil, fmt.Errorf("address of %s: %w", name, err)
		}
		f.peers[name] = address.Unmap().WithZone("") // packets have none
	}
	if h.WithoutSSH {
		f.session = sshOrigin{from: h.Clients}
	}
	f.expiry = 2 * h.Lease
	f.client = f.session.from
	if h.LocalClients {
		f.client = f.peers[h.Node]
	}
	if probe, err := netip.ParseAddrPort(h.Peers[h.Node].Probe); err == nil {
		f.probePort = probe.Port()
	}
	// The table exists as long as the agent. A cut is one short transaction that fills its sets. With empty sets it
	// drops nothing.
	if err := f.put(drops{}); err != nil {
		if errors.Is(err, os.ErrPermission) {
			err = fmt.Errorf("%w (this takes root or CAP_NET_ADMIN)", err)
		}
		return nil, fmt.Errorf("nftables: %w", err)
	}
	return f, nil
}

func (f *filter) block(pairs []faultspec.Pair) ([]Dropped, error) {
	wanted := make(drops)
	for _, pair := range pairs {
		if err := f.add(wanted, pair); err != nil {
			return nil, fmt.Errorf("block %s to %s: %w", pair.From, pair.To, err)
		}
	}
	before, err := f.dropped()
	if err == nil {
		err = f.put(wanted)
	}
	if err == nil {
		f.cut, f.carried = pairs, make(map[faultspec.Pair]uint64)
	}
	return before, err
}

// add adds this node's part of cutting a pair.
func (f *filter) add(wanted drops, pair faultspec.Pair) error {
	switch {
	case pair == faultspec.Pair{From: clusters.Client, To: f.node}:
		wanted.add(requests, f.client)
		return f.clients()
	case pair == faultspec.Pair{From: f.node, To: clusters.Client}:
		wanted.add(answers, f.client)
		return f.clients()
	case pair.To == f.node:
		address, known := f.peers[pair.From]
		if !known {
			return fmt.Errorf("the address of %s is not known here", pair.From)
		}
		if address == f.session.from {
			return fmt.Errorf("the controller's session comes from %s too and would be cut", address)
		}
		wanted.add(fromPeers, f.addressesOf(pair.From)...)
	case pair.From == f.node:
		isSession := func(address netip.Addr) bool { return address == f.session.from }
		wanted.add(strays, slices.DeleteFunc(f.addressesOf(pair.To), isSession)...)
		wanted.add(announced, append(f.addressesOf(f.node), f.session.from)...)
	}
	return nil
}

// addressesOf returns the address of a node, and its aliases.
func (f *filter) addressesOf(node string) []netip.Addr {
	addresses := []netip.Addr{f.peers[node]}
	for alias, owner := range f.aliases {
		if owner == node {
			addresses = append(addresses, alias)
		}
	}
	return addresses
}

func (f *filter) alias(aliases map[netip.Addr]string) error {
	if len(f.cut) == 0 {
		f.aliases = aliases
		return nil
	}
	before, err := f.dropped() // by the aliases that the sets have
	if err != nil {
		return err
	}
	f.aliases = aliases
	if _, err := f.block(f.cut); err != nil {
		return err
	}
	for _, one := range before {
		f.carried[one.Pair] = one.Amount
	}
	return nil
}

func (f *filter) move(node string, address netip.Addr) error {
	if err := f.prepare(); err != nil {
		return err
	}
	f.peers[node] = address
	for _, s := range setsOf(knocks) {
		if err := f.conn.AddAddresses(f.set(s), address); err != nil {
			return f.abandon(err)
		}
	}
	return f.flush()
}

func (f *filter) renew() error {
	if f.owned && f.made {
		return nil
	}
	return f.alias(f.aliases)
}

func (f *filter) leftover() string {
	if f.owned {
		return ""
	}
	return f.table.Name
}

// clients returns why clients cannot be cut, or nil.
func (f *filter) clients() error {
	switch {
	case len(f.ports) == 0:
		return errors.New("the system has no port for clients")
	case !f.client.IsValid():
		return errors.New("the address of clients is not known: SSH_CONNECTION, which sshd sets, does not tell it")
	case slices.Contains(f.ports, f.session.port):
		return fmt.Errorf("clients use port %d, which is also that of the controller's session", f.session.port)
	}
	return nil
}

// answer is never asked of a node without links: the controller connects to its client
// ports and looks at what is counted here.
func (f *filter) used() []string { return nil }

func (f *filter) answer(string, []byte) error {
	return errors.New("the node has no link from clients")
}

// sshOrigin is where the controller's SSH session comes from, and the port of sshd.
type sshOrigin struct {
	from netip.Addr // invalid where that is not known
	port int
}

// sshSession reads what sshd writes: "address port address port" of client and server.
func sshSession() sshOrigin {
	fields := strings.Fields(os.Getenv("SSH_CONNECTION"))
	if len(fields) != 4 {
		return sshOrigin{}
	}
	from, err := netip.ParseAddr(fields[0])
	if err != nil {
		return sshOrigin{}
	}
	port, _ := strconv.Atoi(fields[3]) // 0 is no port of clients
	return sshOrigin{from.Unmap().WithZone(""), port}
}

// put drops what is wanted and nothing else, in one transaction.
func (f *filter) put(wanted drops) error {
	if err := f.prepare(); err != nil {
		return err
	}
	for _, s := range dropSets {
		set := f.set(s)
		f.conn.FlushSet(set)
		if err := f.conn.AddAddresses(set, wanted[s.sort]...); err != nil {
			return f.abandon(err)
		}
	}
	return f.flush()
}

// prepare opens the netlink socket and makes the table, without an address to drop.
func (f *filter) prepare() error {
	if err := f.open(); err != nil || f.made {
		return err
	}
	var err error
	if f.owned, err = f.conn.Create(f.table); err != nil {
		return f.abandon(err)
	}
	f.made = true
	if err := f.addRules(); err != nil {
		return f.abandon(err)
	}
	return f.flush()
}

// open makes sure that there is a socket, and gives it time for one operation.
func (f *filter) open() (err error) {
	if f.conn == nil {
		f.conn, err = packets.OpenTables()
	}
	if err != nil {
		return err
	}
	return f.conn.RenewDeadline()
}

// flush sends all changes since the last flush, in one transaction.
func (f *filter) flush() error {
	if err := f.conn.Flush(); err != nil {
		return f.abandon(err)
	}
	return nil
}

// abandon closes the socket after an error, since answers to the failed request may still arrive. The kernel deletes
// the table with it if the socket owns it.
func (f *filter) abandon(err error) error {
	err = fmt.Errorf("table %s: %w", f.table.Name, err)
	if f.conn != nil {
		err = errors.Join(err, f.conn.CloseLasting())
	}
	f.conn, f.made = nil, f.made && !f.owned
	return err
}

// remove deletes the table.
func (f *filter) remove() error {
	if !f.made {
		return nil
	}
	if err := f.open(); err != nil {
		return f.abandon(err)
	}
	f.conn.DelTable(f.table)
	if err := f.flush(); err != nil {
		return err
	}
	f.made = false
	return nil
}

func (f *filter) dropped() ([]Dropped, error) {
	counts, err := f.count(fromPeers, strays, requests, answers)
	for pair, amount := range f.carried {
		counts[pair] += amount
	}
	return inPairs(counts), err
}

func (f *filter) knocked() (map[string]uint64, error) {
	counts, err := f.count(knocks)
	byPeer := make(map[string]uint64)
	for pair, amount := range counts {
		byPeer[pair.From] = amount
	}
	return byPeer, err
}

// count reads the counters of some kinds of packets.
func (f *filter) count(sorts ...string) (map[faultspec.Pair]uint64, error) {
	counts := make(map[faultspec.Pair]uint64)
	if !f.made {
		return counts, nil
	}
	if err := f.open(); err != nil {
		return counts, f.abandon(err)
	}
	for _, s := range setsOf(sorts...) {
		elements, err := f.conn.GetSetElements(f.set(s))
		if err != nil {
			return counts, f.abandon(fmt.Errorf("read counters: %w", err))
		}
		for _, element := range elements {
			address, ok := netip.AddrFromSlice(element.Key)
			if !ok || element.Counter == nil || element.Counter.Packets == 0 {
				continue
			}
			for _, pair := range f.pairs(s.sort, address) {
				counts[pair] += element.Counter.Packets
			}
		}
	}
	return counts, nil
}

// pairs returns the pairs of a counted address: one, unless peers share it.
func (f *filter) pairs(sort string, address netip.Addr) []faultspec.Pair {
	switch sort {
	case requests:
		return []faultspec.Pair{{From: clusters.Client, To: f.node}}
	case answers:
		return []faultspec.Pair{{From: f.node, To: clusters.Client}}
	}
	var pairs []faultspec.Pair
	for _, name := range slices.Sorted(maps.Keys(f.peers)) {
		switch {
		case f.peers[name] != address && f.aliases[address] != name:
		case sort == strays:
			pairs = append(pairs, faultspec.Pair{From: f.node, To: name})
		default:
			pairs = append(pairs, faultspec.Pair{From: name, To: f.node})
		}
	}
	return pairs
}

func (f *filter) close() error {
	err := f.remove()
	if f.conn != nil {
		err = errors.Join(err, f.conn.CloseLasting())
		f.conn = nil
	}
	return err
}
