package local

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
)

// pools are the ranges from which the subnet of a cluster is chosen, the preferred one first: those for private use
// (RFC 1918), and for benchmarks (RFC 2544). A VPN often has a route to all of 10.0.0.0/8.
var pools = []netip.Prefix{
	netip.MustParsePrefix("10.128.0.0/9"), netip.MustParsePrefix("172.16.0.0/12"),
	netip.MustParsePrefix("198.18.0.0/15"), netip.MustParsePrefix("192.168.0.0/16"),
}

// minRouteBits: a wider route stands for the default route, as 0.0.0.0/1 and 128.0.0.0/1 of OpenVPN do.
const minRouteBits = 8

// freeSubnet returns the first three bytes of a subnet that overlaps no route of this machine. The table "local" has
// the machine's own addresses.
func freeSubnet(seed uint32) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), networkLimit)
	defer cancel()
	routes, err := exec.CommandContext(ctx, "ip", "-4", "route", "show", "table", "all").Output()
	if err != nil {
		return "", fmt.Errorf("choose a subnet: list the routes with ip: %w", err)
	}
	taken := routedIn(string(routes))
	for _, pool := range pools {
		first, size := pool.Addr().As4(), uint32(1)<<(24-pool.Bits())
		for i := range size {
			n := (seed + i*7919) % size // an odd step reaches every subnet
			subnet := netip.AddrFrom4([4]byte{first[0], first[1] + byte(n>>8), byte(n)})
			if !slices.ContainsFunc(taken, netip.PrefixFrom(subnet, 24).Overlaps) {
				return strings.TrimSuffix(subnet.String(), ".0"), nil
			}
		}
	}
	return "", errors.New("choose a subnet: the routes of this machine cover all private ranges (ip route show table " +
		"all): run as a user other than root, whose nodes get a network apart from the machine's")
}

// routedIn returns the destinations and gateways in the output of ip route.
func routedIn(routes string) (taken []netip.Prefix) {
	for word := range strings.FieldsSeq(routes) {
		if !strings.Contains(word, "/") {
			word += "/32"
		}
		if prefix, err := netip.ParsePrefix(word); err == nil && prefix.Bits() >= minRouteBits {
			taken = append(taken, prefix)
		}
	}
	return taken
}
