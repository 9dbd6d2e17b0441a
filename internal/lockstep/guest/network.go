package guest

import (
	"encoding/json"
	"net/netip"
	"unsafe"
)

// HostRange has addresses that every supervised process can bind and reach.
var HostRange = netip.MustParsePrefix("10.77.0.0/16")

// Network lets processes act as hosts with their own addresses, although they share one loopback interface. Real hosts
// would be partitioned by dropping packets, which TCP retransmits in real time. Here their connections lead through
// proxies instead, without their knowledge.
type Network struct {
	Hosts  []Host
	Routes []Route
}

// Host is the processes that begin a program in a directory or below it, and their descendants. When they bind a socket
// to all addresses or to loopback, they get an address that no other host uses.
type Host struct {
	Directory string
	Address   netip.Addr // in [HostRange]
}

// Route redirects connections of TCP.
type Route struct {
	// From is the host whose connections are redirected. It is zero for the processes of no host.
	From netip.Addr
	// A connection to Asked leads to Actual, and comes from the address Source.
	Asked, Actual netip.AddrPort
	Source        netip.Addr
}

// SetNetwork applies a network to the programs that begin from now on.
func SetNetwork(network Network) error {
	text, err := json.Marshal(network)
	if err != nil {
		return err
	}
	return request(UseNetwork, int64(len(text)), unsafe.Pointer(&text[0]))
}
