//go:build linux && amd64

package supervisor

import (
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// This file keeps the options of TCP from the kernel that would let one of its timers, which run in real time, affect a
// connection. A program reads them back as it has set them.

type option struct{ level, name int32 }

// keptOptions are these options.
var keptOptions = []option{
	// Go asks for a probe after 15 s. If the peer has closed its end, the probe resets the connection.
	keepIdle, {unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT},
	// These hold back data, a connection or its close for some time.
	{unix.IPPROTO_TCP, unix.TCP_CORK}, {unix.IPPROTO_TCP, unix.TCP_DEFER_ACCEPT}, {unix.IPPROTO_TCP, unix.TCP_CONGESTION},
	{unix.SOL_SOCKET, unix.SO_MAX_PACING_RATE}, linger,
	// The kernel drops a segment that no longer fits, and sends it again after a timeout.
	{unix.SOL_SOCKET, unix.SO_RCVBUF}, forcedBuffer, {unix.IPPROTO_TCP, unix.TCP_WINDOW_CLAMP},
}

var (
	keepIdle     = option{unix.IPPROTO_TCP, unix.TCP_KEEPIDLE}
	linger       = option{unix.SOL_SOCKET, unix.SO_LINGER}
	forcedBuffer = option{unix.SOL_SOCKET, unix.SO_RCVBUFFORCE}
)

// socketOption is an option of the socket with an inode.
type socketOption struct {
	inode uint64
	option
}

// optionTraps returns the traps for the options of sockets.
func optionTraps() (traps []trap) {
	type s = *supervisor
	const level, name = 1, 2 // the arguments
	for _, l := range []int32{unix.SOL_SOCKET, unix.IPPROTO_TCP} {
		var names []uint32
		for _, kept := range keptOptions {
			if kept.level == l {
				names = append(names, uint32(kept.name))
			}
		}
		traps = append(traps,
			on(s.setOption, unix.SYS_SETSOCKOPT).when(level, unix.BPF_JEQ, uint32(l)).when(name, unix.BPF_JEQ, names...),
			on(s.getOption, unix.SYS_GETSOCKOPT).when(level, unix.BPF_JEQ, uint32(l)).when(name, unix.BPF_JEQ, names...))
	}
	return append(traps,
		on(s.describeConnection, unix.SYS_GETSOCKOPT).when(level, unix.BPF_JEQ, unix.IPPROTO_TCP).
			when(name, unix.BPF_JEQ, unix.TCP_INFO),
		// Messages would bear the real time.
		on(refuse("setsockopt with SO_TIMESTAMP", unix.ENOPROTOOPT), unix.SYS_SETSOCKOPT).
			when(level, unix.BPF_JEQ, unix.SOL_SOCKET).
			when(name, unix.BPF_JEQ, unix.SO_TIMESTAMP, unix.SO_TIMESTAMPNS, unix.SO_TIMESTAMPING, unix.SO_TIMESTAMP_NEW,
				unix.SO_TIMESTAMPNS_NEW, unix.SO_TIMESTAMPING_NEW))
}

// borrowOption returns the option that a call names. It reports false unless the socket is one of TCP.
func (t *thread) borrowOption() (_ socketOption, ok bool) {
	if t.borrow(t.Arg(0), 0) < 0 || !isTCP(t.own()) {
		return socketOption{}, false
	}
	return socketOption{statusOf(t.own()).Ino, option{int32(t.Arg(1)), int32(t.Arg(2))}}, true
}

func (s *supervisor) setOption(t *thread) bool {
	const maxSize = 16 // of the name of an algorithm
	key, ok := t.borrowOption()
	given := make([]byte, min(max(int32(t.Arg(4)), 0), maxSize))
	if !ok || len(given) == 0 || !t.Read(t.Arg(3), given) {
		return true // the kernel knows the right error
	}
	if key.option == linger {
		delete(s.network.options, key)
		if asked := t.Load[unix.Linger](t.Arg(3)); asked.Onoff == 0 || asked.Linger == 0 { // close does not wait
			return true
		}
		_ = unix.SetsockoptLinger(t.own(), unix.SOL_SOCKET, unix.SO_LINGER, new(unix.Linger)) // it is a socket
	}
	if s.network.options == nil {
		s.network.options = make(map[socketOption][]byte)
		s.network.sample, _ = unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0) // its use reports an error
	}
	if err := unix.SetsockoptString(s.network.sample, int(key.level), int(key.name), string(given)); err != nil {
		return t.answerWith(err)
	}
	if key.option == forcedBuffer {
		key.name = unix.SO_RCVBUF
	}
	value := make([]byte, maxSize)
	size := uint32(len(value))
	_, _, _ = unix.RawSyscall6(unix.SYS_GETSOCKOPT, uintptr(s.network.sample), uintptr(key.level), uintptr(key.name),
		uintptr(unsafe.Pointer(&value[0])), uintptr(unsafe.Pointer(&size)), 0)
	s.network.options[key] = value[:size]
	return t.answer(0)
}

func (s *supervisor) getOption(t *thread) bool {
	const usualIdleSeconds = 7200 // the namespace has a value that no program could set
	key, ok := t.borrowOption()
	value := s.network.options[key]
	if value == nil && key.option == keepIdle {
		value = tracee.Bytes([]int32{usualIdleSeconds})
	}
	room := t.Load[int32](t.Arg(4))
	if !ok || value == nil || room <= 0 {
		return true
	}
	value = value[:min(len(value), int(room))]
	t.Store(t.Arg(4), int32(len(value)))
	return !t.Write(t.Arg(3), value) || t.answer(0)
}

// describeConnection handles TCP_INFO, and removes what the kernel has measured in real time.
func (s *supervisor) describeConnection(t *thread) bool {
	const roundTrip, timeout = 50, 200_000 // in microseconds
	if !s.finishCall(t) {
		return false
	}
	if t.Result() != 0 {
		return true
	}
	var info [1]unix.TCPInfo
	text := tracee.Bytes(info[:])
	text = text[:min(len(text), int(t.Load[uint32](t.Arg(4))))]
	t.Read(t.Arg(3), text)
	real := info[0]
	info[0] = unix.TCPInfo{
		State: real.State, Options: real.Options, Rto: timeout, Snd_mss: real.Snd_mss, Rcv_mss: real.Rcv_mss,
		Unacked: real.Unacked, Sacked: real.Sacked, Pmtu: real.Pmtu, Rtt: roundTrip, Min_rtt: roundTrip,
		Snd_ssthresh: real.Snd_ssthresh, Snd_cwnd: real.Snd_cwnd, Advmss: real.Advmss, Reordering: real.Reordering,
		Bytes_acked: real.Bytes_acked, Bytes_received: real.Bytes_received, Notsent_bytes: real.Notsent_bytes,
		Bytes_sent: real.Bytes_sent, Snd_wnd: real.Snd_wnd,
	}
	t.Write(t.Arg(3), text)
	return true
}
