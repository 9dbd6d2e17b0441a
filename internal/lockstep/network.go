//go:build linux && amd64

package lockstep

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/guest"
	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// tcpSettings keep TCP from needing the timers of the kernel, which run in real time. On loopback a segment then
// arrives before the call that sends it returns.
var tcpSettings = map[string]string{
	"ipv4/tcp_autocorking":           "0",
	"ipv4/tcp_slow_start_after_idle": "0",
	"ipv4/tcp_max_tw_buckets":        "0",
	"ipv4/tcp_moderate_rcvbuf":       "0",
	"ipv4/tcp_no_metrics_save":       "1",
	"ipv4/tcp_early_retrans":         "0",
	"ipv4/tcp_timestamps":            "0",
	"ipv4/tcp_pacing_ss_ratio":       "1000", // percent of a rate that is measured in real time
	"ipv4/tcp_pacing_ca_ratio":       "1000",
	"ipv4/tcp_keepalive_time":        "1000000", // seconds
	"ipv4/tcp_wmem":                  "4096 4194304 4194304",
	"ipv4/tcp_rmem":                  "4096 4194304 4194304",
	"ipv4/tcp_congestion_control":    "reno",
}

func prepareNetwork() error {
	if err := raiseLoopback(); err != nil {
		return fmt.Errorf("start the loopback interface: %w", err)
	}
	for name, value := range tcpSettings {
		if err := os.WriteFile("/proc/sys/net/"+name, []byte(value), 0); err != nil {
			return fmt.Errorf("configure TCP: %w", err)
		}
	}
	ipv4 := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("127.0.0.1/32"), guest.HostRange}
	for _, route := range ipv4 {
		if err := changeRoute(unix.RTM_NEWROUTE, route); err != nil {
			return fmt.Errorf("turn off delayed acknowledgements: %w", err)
		}
	}
	// No new route can take the place of the kernel's own one for IPv6. A machine without IPv6 has none.
	ipv6 := netip.MustParsePrefix("::1/128")
	if changeRoute(unix.RTM_DELROUTE, ipv6) != nil {
		return nil
	}
	if err := changeRoute(unix.RTM_NEWROUTE, ipv6); err != nil {
		return fmt.Errorf("turn off delayed acknowledgements for IPv6: %w", err)
	}
	return nil
}

func raiseLoopback() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(fd) }() // nothing was sent
	request, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_UP | unix.IFF_LOOPBACK | unix.IFF_RUNNING)
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, request)
}

// changeRoute adds, replaces or deletes the route that makes some addresses those of the loopback interface. It has the
// option quickack (see rtnetlink(7)). Otherwise Nagle's algorithm would hold back data until a real timer sends the
// acknowledgement. It also has a long rto_min, because the probe of a full window changes how much fits later.
func changeRoute(request uint16, addresses netip.Prefix) error {
	const loopbackIndex = 1
	// With more than 17 s, a closed socket would stay in FIN_WAIT2 and keep its port until a real timer expires.
	const longestTimeoutMilliseconds = 15_000
	number := func(n uint32) []byte { return binary.NativeEndian.AppendUint32(nil, n) }
	attribute := func(kind uint16, value []byte) []byte {
		return append(tracee.Bytes([]unix.RtAttr{{Len: uint16(unix.SizeofRtAttr + len(value)), Type: kind}}), value...)
	}
	family, source := uint8(unix.AF_INET6), []byte(nil)
	if addresses.Addr().Is4() {
		family = unix.AF_INET
		source = attribute(unix.RTA_PREFSRC, []byte{127, 0, 0, 1})
	}
	body := slices.Concat(
		tracee.Bytes([]unix.RtMsg{{
			Family: family, Dst_len: uint8(addresses.Bits()), Table: unix.RT_TABLE_LOCAL, Protocol: unix.RTPROT_KERNEL,
			Scope: unix.RT_SCOPE_HOST, Type: unix.RTN_LOCAL,
		}}),
		attribute(unix.RTA_DST, addresses.Addr().AsSlice()),
		source,
		attribute(unix.RTA_OIF, number(loopbackIndex)),
		attribute(unix.RTA_METRICS, slices.Concat(
			attribute(unix.RTAX_QUICKACK, number(1)),
			attribute(unix.RTAX_LOCK, number(1<<unix.RTAX_RTO_MIN)),
			attribute(unix.RTAX_RTO_MIN, number(longestTimeoutMilliseconds)))))
	flags := uint16(unix.NLM_F_REQUEST | unix.NLM_F_ACK)
	if request == unix.RTM_NEWROUTE {
		flags |= unix.NLM_F_CREATE | unix.NLM_F_REPLACE
	}
	header := tracee.Bytes([]unix.NlMsghdr{{Len: uint32(unix.SizeofNlMsghdr + len(body)), Type: request, Flags: flags}})
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(fd) }() // the answer was read
	if _, err := unix.Write(fd, append(header, body...)); err != nil {
		return err
	}
	answer := make([]byte, 4096)
	if _, err := unix.Read(fd, answer); err != nil {
		return err
	}
	if code := int32(binary.NativeEndian.Uint32(answer[unix.SizeofNlMsghdr:])); code != 0 {
		return unix.Errno(-code)
	}
	return nil
}
