package local

import (
	"net"
	"os/exec"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// Each round routes the last cluster's address into a VPN. The kernel's choice of a route is the witness.
func TestTheNodesNetworkCoversNoRoute(t *testing.T) {
	testenv.Slow(t)
	if !proctest.InNamespace(t, "CAPSIZE_LOCAL_TEST") {
		return
	}
	configure := func(lines ...string) {
		t.Helper()
		if err := ip(t.Context(), nil, lines); err != nil {
			t.Fatal(err)
		}
	}
	next := func(routed string) string {
		c := spaced(t, "vpn")
		if route, _ := exec.Command("ip", "route", "get", routed).CombinedOutput(); !strings.Contains(string(route), "vpn0") {
			t.Errorf("the cluster has taken the route: %s", route)
		}
		host, _, _ := net.SplitHostPort(c.Listen("n1", "peer"))
		if err := c.Close(t.Context()); err != nil || host == routed {
			t.Fatalf("n1 is at %s: %v", host, err)
		}
		proctest.Eventually(t, "the cluster's link is gone", func() bool {
			links, _ := exec.Command("ip", "link").Output()
			return !strings.Contains(string(links), ": cz")
		})
		return host
	}
	configure("link set lo up", "link add vpn0 up type veth peer name far", "link set far up", "route add 0.0.0.0/1 dev vpn0")
	address := next("10.0.0.1")
	if !strings.HasPrefix(address, "10.") {
		t.Errorf("a default route was avoided: %s", address)
	}
	configure("route add " + address + " dev vpn0 table 52")
	address = next(address)
	configure("route add 10.0.0.0/8 dev vpn0")
	next(address)
	configure("route add 172.16.0.0/12 dev vpn0", "route add blackhole 198.18.0.0/15", "route add 192.168.0.0/16 dev vpn0")
	if subnet, err := freeSubnet(1); err == nil || !strings.Contains(err.Error(), "cover all private ranges") {
		t.Errorf("%s, %v", subnet, err)
	}
}

func FuzzRoutedIn(f *testing.F) {
	f.Add("default via 10.1.2.3 dev eth0 onlink\n0.0.0.0/1 dev tun0\nlocal 127.0.0.0/8 dev lo table local")
	f.Fuzz(func(t *testing.T, routes string) {
		taken := routedIn(routes + "\n10.0.0.0/8 dev tun0")
		if last := taken[len(taken)-1]; last.String() != "10.0.0.0/8" {
			t.Errorf("the last route is %s", last)
		}
	})
}
