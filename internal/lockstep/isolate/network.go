//go:build linux && amd64

package isolate

import (
	"encoding/binary"
	"fmt"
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
	hosts := localRoute{guest.HostRange.Addr().As4(), uint8(guest.HostRange.Bits())}
	for _, route := range []localRoute{{[4]byte{127, 0, 0, 0}, 8}, {[4]byte{127, 0, 0, 1}, 32}, hosts} {
		if err := route.acknowledgeAtOnce(); err != nil {
			return fmt.Errorf("turn off delayed acknowledgements: %w", err)
		}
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

// localRoute makes a range of addresses those of the loopback interface.
type localRoute struct {
	destination [4]byte
	prefix      uint8
}

// acknowledgeAtOnce adds or replaces the route, with the option quickack (see rtnetlink(7)). Otherwise Nagle's
// algorithm would hold back data until a real timer sends the acknowledgement.
func (r localRoute) acknowledgeAtOnce() error {
	const loopbackIndex = 1
	number := func(n uint32) []byte { return binary.NativeEndian.AppendUint32(nil, n) }
	attribute := func(kind uint16, value []byte) []byte {
		return append(tracee.Bytes([]unix.RtAttr{{Len: uint16(unix.SizeofRtAttr + len(value)), Type: kind}}), value...)
	}
	body := slices.Concat(
		tracee.Bytes([]unix.RtMsg{{
			Family: unix.AF_INET, Dst_len: r.prefix, Table: unix.RT_TABLE_LOCAL, Protocol: unix.RTPROT_KERNEL,
			Scope: unix.RT_SCOPE_HOST, Type: unix.RTN_LOCAL,
		}}),
		attribute(unix.RTA_DST, r.destination[:]),
		attribute(unix.RTA_PREFSRC, []byte{127, 0, 0, 1}),
		attribute(unix.RTA_OIF, number(loopbackIndex)),
		attribute(unix.RTA_METRICS, attribute(unix.RTAX_QUICKACK, number(1))))
	header := tracee.Bytes([]unix.NlMsghdr{{
		Len: uint32(unix.SizeofNlMsghdr + len(body)), Type: unix.RTM_NEWROUTE,
		Flags: unix.NLM_F_REQUEST | unix.NLM_F_ACK | unix.NLM_F_CREATE | unix.NLM_F_REPLACE,
	}})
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
