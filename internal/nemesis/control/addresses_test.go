package control

import (
	"maps"
	"net/netip"
	"testing"
)

func TestOnlyItsOwnNewAliasesAreWithheldFromANode(t *testing.T) {
	kept := netip.MustParseAddr("192.0.2.1")
	added := netip.MustParseAddr("192.0.2.2")
	moved := netip.MustParseAddr("192.0.2.3")
	known := map[netip.Addr]string{kept: "n1", moved: "n2"}
	aliases := map[netip.Addr]string{kept: "n1", added: "n1", moved: "n1"}
	for node, want := range map[string]map[netip.Addr]string{"n1": {kept: "n1"}, "n2": maps.Clone(aliases)} {
		if got := withoutNewAliasesOf(node, aliases, known); !maps.Equal(got, want) {
			t.Errorf("%s gets %v, want %v", node, got, want)
		}
	}
}
