package clusters

import (
	"net/netip"
	"slices"
	"testing"
)

func TestAddressesAreTakenInTurn(t *testing.T) {
	subnet, inUse := netip.MustParsePrefix("10.0.0.0/29"), []string{"10.0.0.2", "10.0.0.3"}
	var last netip.Addr
	var got []string
	for range 4 {
		address, err := NextAddress(subnet, inUse, &last)
		if err != nil {
			t.Fatal(err)
		}
		inUse[0], got = address, append(got, address)
	}
	if want := []string{"10.0.0.4", "10.0.0.5", "10.0.0.2", "10.0.0.4"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if address, err := NextAddress(subnet, []string{"10.0.0.2", "10.0.0.3", "10.0.0.4", "10.0.0.5"}, &last); err == nil {
		t.Errorf("a full subnet has the free address %s", address)
	}
}
