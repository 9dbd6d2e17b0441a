package clusters

// This file chooses the next address of a node.

import (
	"fmt"
	"net/netip"
	"slices"
)

// NextAddress returns an address of an IPv4 subnet that is not in use, and stores it in last. It takes the addresses in
// turn, beginning after the highest one in use, so that a former address stays unanswered for as long as possible. It
// omits the first address of hosts and the last one, where the checker's machine may be.
func NextAddress(subnet netip.Prefix, inUse []string, last *netip.Addr) (string, error) {
	if !last.IsValid() {
		for _, text := range inUse {
			if address, _ := netip.ParseAddr(text); last.Less(address) {
				*last = address
			}
		}
	}
	for range len(inUse) + 1 {
		*last = last.Next()
		if !subnet.Contains(last.Next().Next()) {
			*last = subnet.Addr().Next().Next()
		}
		if !slices.Contains(inUse, last.String()) {
			return last.String(), nil
		}
	}
	return "", fmt.Errorf("the subnet %s has no free address", subnet)
}
