package agent

import (
	"encoding/binary"
	"maps"
	"math"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/nemesis/agent/packets"
)

// The kinds of packets that the filter drops.
const (
	fromPeers = "peers"    // everything from a peer
	requests  = "requests" // what clients send to the client ports
	answers   = "answers"  // what the client ports send to clients
	strays    = "strays"   // what this host sends to a peer from an address that is not announced
)

// The kinds of packets that pass.
const (
	announced = "announced" // from an address that the peers attribute to this host
	knocks    = "knocks"    // probes over TCP, which are counted
)

// drops has the addresses for each kind of packets.
type drops map[string][]netip.Addr

// add skips duplicates, and the zero address.
func (d drops) add(sort string, addresses ...netip.Addr) {
	for _, address := range addresses {
		if address.IsValid() && !slices.Contains(d[sort], address) {
			d[sort] = append(d[sort], address)
		}
	}
}

// dropSet is a set of addresses of one family, each with a counter, and the rule for one kind of packets from or
// to them.
type dropSet struct {
	sort   string
	family packets.Family
}

// dropSets are the sets that a cut fills, in the order of their rules.
var dropSets = setsOf(fromPeers, requests, answers, announced, strays)

func setsOf(sorts ...string) (all []dropSet) {
	for _, sort := range sorts {
		for _, family := range packets.Families {
			all = append(all, dropSet{sort, family})
		}
	}
	return all
}

func (f *filter) set(s dropSet) *nftables.Set {
	set := &nftables.Set{Table: f.table, Name: s.sort + s.family.Suffix, KeyType: s.family.Key, Counter: true}
	if !f.owned && s.sort != knocks {
		set.HasTimeout, set.Timeout = true, f.expiry
	}
	return set
}

// loopbackIndex is the number of the interface lo in every network namespace.
const loopbackIndex = 1

const (
	sourcePort      = 0 // offsets in the headers of TCP and UDP (RFC 9293, RFC 768)
	destinationPort = 2
)

// expressions returns those of the rule. The lookup of the address is last, since it increments the counter. A fragment
// without a transport header passes the rules for client ports, but the first fragment does not, so the packet cannot
// be reassembled.
func (s dropSet) expressions(set, ports, transports *nftables.Set) []expr.Any {
	address, port := s.family.Source, uint32(destinationPort)
	if s.sort == answers || s.sort == strays {
		address, port = s.family.Destination, sourcePort
	}
	all := ofFamily(s.family.Protocol)
	verdict := expr.VerdictDrop
	switch s.sort {
	case announced, knocks:
		verdict = expr.VerdictAccept
	case strays: // a floating address of the peer may have moved to this host
		all = append(all,
			&expr.Meta{Key: expr.MetaKeyOIF, Register: 1},
			&expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: binary.NativeEndian.AppendUint32(nil, loopbackIndex)},
		)
	case requests, answers:
		all = append(all,
			&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: 1},
			&expr.Lookup{SourceRegister: 1, SetName: transports.Name, SetID: transports.ID},
			&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: port, Len: 2},
			&expr.Lookup{SourceRegister: 1, SetName: ports.Name, SetID: ports.ID},
		)
	}
	return append(all,
		&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: address, Len: s.family.Key.Bytes},
		&expr.Lookup{SourceRegister: 1, SetName: set.Name, SetID: set.ID},
		&expr.Verdict{Kind: verdict},
	)
}

func ofFamily(protocol byte) []expr.Any {
	return []expr.Any{
		&expr.Meta{Key: expr.MetaKeyNFPROTO, Register: 1},
		&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: []byte{protocol}},
	}
}

// neighbours accepts neighbour discovery (RFC 4861: ICMPv6 types 133 to 137). Like ARP for IPv4, which this filter does
// not affect, it is necessary to send to a peer. Without the advertisements of a cut peer, a cut of one direction would
// cut both.
func neighbours() []expr.Any {
	return append(ofFamily(unix.NFPROTO_IPV6),
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: 1},
		&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: []byte{unix.IPPROTO_ICMPV6}},
		&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: 0, Len: 1},
		&expr.Cmp{Op: expr.CmpOpGte, Register: 1, Data: []byte{133}},
		&expr.Cmp{Op: expr.CmpOpLte, Register: 1, Data: []byte{137}},
		&expr.Verdict{Kind: expr.VerdictAccept},
	)
}

// addRules adds the chains, the sets, and their rules to the table.
func (f *filter) addRules() error {
	input := f.conn.AddFilterChain(f.table, "input", nftables.ChainHookInput, filterPriority)
	output := f.conn.AddFilterChain(f.table, "output", nftables.ChainHookOutput, filterPriority)
	for _, chain := range []*nftables.Chain{input, output} {
		f.conn.AddRule(&nftables.Rule{Table: f.table, Chain: chain, Exprs: neighbours()})
	}

	transports := &nftables.Set{Table: f.table, Name: "transports", KeyType: nftables.TypeInetProto}
	ports := &nftables.Set{Table: f.table, Name: "ports", KeyType: nftables.TypeInetService}
	var numbers []nftables.SetElement
	for _, port := range f.ports {
		numbers = append(numbers, nftables.SetElement{Key: binary.BigEndian.AppendUint16(nil, uint16(port))})
	}
	if err := f.conn.AddSet(transports, []nftables.SetElement{
		{Key: []byte{unix.IPPROTO_TCP}}, {Key: []byte{unix.IPPROTO_UDP}},
	}); err != nil {
		return err
	}
	if err := f.conn.AddSet(ports, numbers); err != nil {
		return err
	}
	for _, s := range dropSets {
		set := f.set(s)
		if err := f.conn.AddSet(set, nil); err != nil {
			return err
		}
		chain := output
		if s.sort == fromPeers || s.sort == requests {
			chain = input
		}
		f.conn.AddRule(&nftables.Rule{Table: f.table, Chain: chain, Exprs: s.expressions(set, ports, transports)})
	}
	return f.countKnocks()
}

// countKnocks counts the TCP segments from each peer to the port of probes. The chain is the last one, so a counted
// segment has passed partitions, packet faults and the host's own firewall.
func (f *filter) countKnocks() error {
	chain := f.conn.AddFilterChain(f.table, "probes", nftables.ChainHookInput, math.MaxInt32-1)
	peers := make(drops)
	peers.add(knocks, slices.Collect(maps.Values(f.peers))...)
	for _, s := range setsOf(knocks) {
		set := f.set(s)
		if err := f.conn.AddSet(set, nil); err != nil {
			return err
		}
		if err := f.conn.AddAddresses(set, peers[knocks]...); err != nil {
			return err
		}
		f.conn.AddRule(&nftables.Rule{Table: f.table, Chain: chain, Exprs: append([]expr.Any{
			&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: 1},
			&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: []byte{unix.IPPROTO_TCP}},
			&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: destinationPort, Len: 2},
			&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: binary.BigEndian.AppendUint16(nil, f.probePort)},
		}, s.expressions(set, nil, nil)...)})
	}
	return nil
}
