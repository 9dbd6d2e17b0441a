package proctest

import (
	"net"
	"os"
	"os/exec"
	"testing"
)

func TestNobodyElseGetsTheAddress(t *testing.T) {
	if !InNamespace(t, "CAPSIZE_PROCTEST") {
		return
	}
	if out, err := exec.Command("ip", "link", "set", "lo", "up").CombinedOutput(); err != nil {
		t.Skipf("%v: %s", err, out)
	}
	if err := os.WriteFile("/proc/sys/net/ipv4/ip_local_port_range", []byte("40000 40003"), 0); err != nil {
		t.Skip(err)
	}
	address := Address(t, "127.0.0.1")
	for range 2 { // the other two ports are free
		other, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil || other.Addr().String() == address {
			t.Fatalf("%v on %s, which is reserved", err, address)
		}
		defer func() { _ = other.Close() }() // it has no connections
	}
	if other, err := net.Listen("tcp", "127.0.0.1:0"); err == nil {
		t.Errorf("the kernel chose %s, and %s is reserved", other.Addr(), address)
	}
	for range 2 {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		_ = listener.Close() // likewise
	}
}
