package packets

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// The tests of this file run in a network namespace of their own: the test binary calls
// itself in one. Nothing outside of it is touched.

const (
	roleVariable = "PACKETS_TEST_ROLE"
	patience     = 5 * time.Second
)

func TestMain(m *testing.M) {
	switch os.Getenv(roleVariable) {
	case "network":
		for _, line := range []string{"link set lo up", "-6 address add fd00::1/128 dev lo nodad", "-6 address add fd00::2/128 dev lo nodad"} {
			if out, err := exec.Command("ip", strings.Fields(line)...).CombinedOutput(); err != nil {
				fmt.Fprintf(os.Stderr, "prepare the network namespace: ip %s: %v: %s\n", line, err, out)
				os.Exit(1)
			}
		}
	case "agent": // shapes until it is killed
		s, err := Open("capsize_agent", netip.Addr{}, 1)
		if err == nil {
			err = s.Set(map[netip.Addr]faultspec.Shape{netip.MustParseAddr("127.0.0.2"): {Delay: faultspec.MaxDelay}})
		}
		fmt.Println("set", err)
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(0)
	}
	os.Exit(m.Run())
}

var addresses = map[string]struct{ self, peer, other string }{
	"IPv4": {"127.0.0.1", "127.0.0.2", "127.0.0.3"},
	"IPv6": {"fd00::1", "fd00::2", "::1"},
}

func newShaper(t *testing.T) *Shaper {
	t.Helper()
	s, err := Open("capsize_test", netip.Addr{}, 1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

func set(t *testing.T, s *Shaper, source string, shape faultspec.Shape) {
	t.Helper()
	if err := s.Set(map[netip.Addr]faultspec.Shape{netip.MustParseAddr(source): shape}); err != nil {
		t.Fatal(err)
	}
}

// arrival is a datagram that arrived.
type arrival struct {
	number uint32
	took   time.Duration
	after  time.Duration // the first was sent
}

// exactly is a number of due datagrams that is known before they are sent.
func exactly(n int) func() int { return func() int { return n } }

// send sends n numbered datagrams, and returns what arrives. It waits patiently for as many as due returns after the
// last was sent, and then until nothing arrives for silence.
func send(t *testing.T, from, to string, n int, due func() int, silence time.Duration) []arrival {
	t.Helper()
	receiver, err := net.ListenPacket("udp", net.JoinHostPort(to, "0"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = receiver.Close() }()
	_ = receiver.(*net.UDPConn).SetReadBuffer(4 << 20)
	sender, err := net.DialUDP("udp", &net.UDPAddr{IP: net.ParseIP(from)}, receiver.LocalAddr().(*net.UDPAddr))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = sender.Close() }()
	began := make([]time.Time, n)
	for i := range n {
		began[i] = time.Now()
		if _, err := sender.Write(binary.BigEndian.AppendUint32(make([]byte, 96, 100), uint32(i))); err != nil {
			t.Fatal(err)
		}
	}
	least := due()
	var arrived []arrival
	for buffer := make([]byte, 1000); ; {
		within := silence
		if len(arrived) < least {
			within = patience
		}
		_ = receiver.SetReadDeadline(time.Now().Add(within))
		size, _, err := receiver.ReadFrom(buffer)
		if err != nil {
			return arrived
		}
		number := binary.BigEndian.Uint32(buffer[size-4:])
		arrived = append(arrived, arrival{number, time.Since(began[number]), time.Since(began[0])})
	}
}

func about(got uint64, want, n float64) bool {
	return float64(got) > want*n-0.05*n && float64(got) < want*n+0.05*n
}

func TestEachEffectIsSeenByTheReceiverAndOnlyThere(t *testing.T) {
	testenv.Slow(t)
	if !proctest.InNamespace(t, roleVariable) {
		return
	}
	const n, silence = 1000, 150 * time.Millisecond
	for name, a := range addresses {
		for _, effect := range []struct {
			name  string
			shape faultspec.Shape
			check func(arrived []arrival, c faultspec.Count) bool
		}{
			{"nothing", faultspec.Shape{}, func(arrived []arrival, c faultspec.Count) bool {
				return len(arrived) == n && c == faultspec.Count{Seen: n}
			}},
			{"delay", faultspec.Shape{Delay: 50 * time.Millisecond}, func(arrived []arrival, c faultspec.Count) bool {
				soonest := slices.MinFunc(arrived, func(a, b arrival) int { return int(a.took - b.took) }).took
				return len(arrived) == n && c.Delayed == n && soonest >= 50*time.Millisecond
			}},
			{"loss", faultspec.Shape{Loss: 0.3}, func(arrived []arrival, c faultspec.Count) bool {
				return about(c.Lost, 0.3, n) && uint64(len(arrived)) == n-c.Lost
			}},
			{"duplicate", faultspec.Shape{Duplicate: 0.3}, func(arrived []arrival, c faultspec.Count) bool {
				return about(c.Duplicated, 0.3, n) && uint64(len(arrived)) == n+c.Duplicated
			}},
			{"reorder", faultspec.Shape{Delay: 50 * time.Millisecond, Reorder: 0.3}, func(arrived []arrival, c faultspec.Count) bool {
				return len(arrived) == n && c.Reordered > n/5 &&
					!slices.IsSortedFunc(arrived, func(a, b arrival) int { return int(a.number) - int(b.number) })
			}},
			{"corrupt", faultspec.Shape{Corrupt: 0.3}, func(arrived []arrival, c faultspec.Count) bool {
				return about(c.Corrupted, 0.3, n) && uint64(len(arrived)) == n-c.Corrupted
			}},
			{"rate", faultspec.Shape{Rate: 1 << 20}, func(arrived []arrival, c faultspec.Count) bool { // 1000 packets of 128 bytes or more
				return len(arrived) == n && arrived[n-1].after > 120*time.Millisecond && c.Limited > n/2
			}},
		} {
			t.Run(name+" "+effect.name, func(t *testing.T) {
				s := newShaper(t)
				set(t, s, a.peer, effect.shape)
				counted := func() faultspec.Count { return s.Counts()[netip.MustParseAddr(a.peer)] }
				passed := func() int {
					proctest.Eventually(t, "the packets are read", func() bool { return counted().Seen >= n })
					c := counted()
					return int(n + c.Duplicated - c.Lost - c.Corrupted)
				}
				arrived := send(t, a.peer, a.self, n, passed, silence)
				count := counted()
				if len(arrived) == 0 || count.Seen != n || !effect.check(arrived, count) {
					t.Errorf("%d arrived of %d by %s: %+v", len(arrived), n, s.How(), count)
				}
				other := send(t, a.other, a.self, 100, exactly(100), silence)
				if len(other) != 100 || len(s.Counts()) != 1 {
					t.Errorf("%d of 100 arrived from an address that is not shaped", len(other))
				}
				if err := s.Set(nil); err != nil {
					t.Fatal(err)
				}
				healed := send(t, a.peer, a.self, 100, exactly(100), silence)
				if len(healed) != 100 || counted() != count {
					t.Errorf("%d of 100 arrive after the heal, %+v", len(healed), s.Counts())
				}
			})
		}
	}
}

func TestAHealLetsGoAtOnceWhatIsHeld(t *testing.T) {
	testenv.Slow(t)
	if !proctest.InNamespace(t, roleVariable) {
		return
	}
	s := newShaper(t)
	set(t, s, "127.0.0.2", faultspec.Shape{Delay: faultspec.MaxDelay})
	healed := make(chan error, 1)
	go func() {
		for end := time.Now().Add(patience); s.Counts()[netip.MustParseAddr("127.0.0.2")].Delayed < 10 && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
		healed <- s.Set(nil)
	}()
	if arrived := send(t, "127.0.0.2", "127.0.0.1", 10, exactly(10), time.Second); len(arrived) != 10 {
		t.Errorf("%d of 10 arrived", len(arrived))
	}
	if err := <-healed; err != nil {
		t.Error(err)
	}
}

func TestAnAgentThatIsKilledLeavesNothingBehind(t *testing.T) {
	testenv.Slow(t)
	if !proctest.InNamespace(t, roleVariable) {
		return
	}
	agent := exec.Command(os.Args[0])
	agent.Env = append(os.Environ(), roleVariable+"=agent")
	in, err := agent.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = in.Close() }()
	out, err := agent.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := agent.Start(); err != nil {
		t.Fatal(err)
	}
	said := make([]byte, 100)
	if n, err := out.Read(said); err != nil || string(said[:n]) != "set <nil>\n" {
		t.Errorf("the agent says %q, %v", said[:n], err)
	}
	if arrived := send(t, "127.0.0.2", "127.0.0.1", 5, exactly(0), 100*time.Millisecond); len(arrived) != 0 {
		t.Errorf("%d datagrams arrived within 100 ms", len(arrived))
	}
	_ = agent.Process.Kill()
	_ = agent.Wait()
	if arrived := send(t, "127.0.0.2", "127.0.0.1", 5, exactly(5), 500*time.Millisecond); len(arrived) != 5 {
		t.Errorf("%d of 5 datagrams arrive after the agent was killed", len(arrived))
	}
}

func TestTheProtectedAddressIsNeverShaped(t *testing.T) {
	if !proctest.InNamespace(t, roleVariable) {
		return
	}
	s, err := Open("capsize_test", netip.MustParseAddr("127.0.0.2"), 1)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	err = s.Set(map[netip.Addr]faultspec.Shape{netip.MustParseAddr("::ffff:127.0.0.2"): {Loss: 1}})
	if err == nil || !strings.Contains(err.Error(), "controller's session") {
		t.Errorf("got %v", err)
	}
}

func TestADelayIsOverWhenAnotherShapeOfItsSourceStays(t *testing.T) {
	testenv.Slow(t)
	if !proctest.InNamespace(t, roleVariable) {
		return
	}
	s := newShaper(t)
	set(t, s, "127.0.0.2", faultspec.Shape{Delay: 3 * time.Second, Loss: 0.01})
	if arrived := send(t, "127.0.0.2", "127.0.0.1", 20, exactly(0), 100*time.Millisecond); len(arrived) > 0 {
		t.Fatalf("%d arrived, though all are held", len(arrived))
	}
	set(t, s, "127.0.0.2", faultspec.Shape{Loss: 0.01})
	arrived := send(t, "127.0.0.2", "127.0.0.1", 20, exactly(0), time.Second)
	if len(arrived) < 15 {
		t.Errorf("%d of 20 arrived within a second after the delay was over", len(arrived))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.held) > 0 {
		t.Errorf("%d are held, and there is no delay any more", len(s.held))
	}
}

// kernelNumber returns a field of the last line with a prefix in a file of /proc/net.
func kernelNumber(t *testing.T, file, prefix string, field int) (n uint64) {
	t.Helper()
	text, err := os.ReadFile("/proc/net/" + file)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, prefix) {
			n, _ = strconv.ParseUint(strings.Fields(line)[field], 10, 64) // a heading is followed by its numbers
		}
	}
	return n
}

// The kernel is the witness: it counts queued packets, and datagrams that reach a closed port.
func TestEveryPacketOfALongDelayArrivesOrIsCounted(t *testing.T) {
	testenv.Slow(t)
	if !proctest.InNamespace(t, roleVariable) {
		return
	}
	s, source := newShaper(t), netip.MustParseAddr("127.0.0.2")
	const size, fit = 128, 20000
	s.mu.Lock()
	s.room = fit * (packetOverhead + size)
	s.mu.Unlock()
	set(t, s, source.String(), faultspec.Shape{Delay: faultspec.MaxDelay})
	sender, err := net.ListenUDP("udp", &net.UDPAddr{IP: source.AsSlice()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = sender.Close() }()
	var sent uint64
	flood := func(n, size int) {
		for range n {
			if _, err := sender.WriteToUDPAddrPort(make([]byte, size-28), netip.MustParseAddrPort("127.0.0.1:9")); err != nil {
				t.Error(err)
			}
			sent++
		}
	}
	arrived := func() uint64 { return kernelNumber(t, "snmp", "Udp:", 2) }
	for sent < fit+1000 {
		flood(1000, size)
		proctest.Eventually(t, "the packets are read", func() bool { return s.Counts()[source].Seen == sent })
	}
	proctest.Eventually(t, "the surplus arrives", func() bool { return arrived() == 1000 })
	held := kernelNumber(t, "netfilter/nfnetlink_queue", "", 2)
	if unread, err := s.Unread(); held != fit || s.Counts()[source].Early != 1000 || unread != 0 || err != nil {
		t.Errorf("%d are held, %d unread (%v): %+v", held, unread, err, s.Counts())
	}
	s.mu.Lock() // the shaper does not read
	flood(1000, 60000)
	s.mu.Unlock()
	unread, err := s.Unread()
	if err != nil || unread == 0 {
		t.Errorf("%d unread: %v", unread, err)
	}
	if err := s.Set(nil); err != nil {
		t.Fatal(err)
	}
	proctest.Eventually(t, "all others arrive", func() bool { return arrived() == sent-unread })
}

// Rootless Podman has a user namespace, and no CAP_NET_RAW.
func TestPacketsAreShapedInAUserNamespace(t *testing.T) {
	testenv.Slow(t)
	if os.Getenv(roleVariable) == "" {
		inside := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		inside.Env = append(os.Environ(), roleVariable+"=network")
		inside.SysProcAttr = &syscall.SysProcAttr{
			Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNET,
			UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		}
		if out, err := inside.CombinedOutput(); inside.Process == nil || strings.HasPrefix(string(out), "prepare") {
			t.Skipf("no user namespace: %v %s", err, out)
		} else if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	expect := func(s *Shaper, shape faultspec.Shape, want int) {
		t.Helper()
		set(t, s, "127.0.0.2", shape)
		if got := len(send(t, "127.0.0.2", "127.0.0.1", 10, exactly(want), 500*time.Millisecond)); got != want {
			t.Errorf("%+v: %d arrived, want %d", shape, got, want)
		}
	}
	s := newShaper(t)
	expect(s, faultspec.Shape{Duplicate: 1}, 20)
	expect(s, faultspec.Shape{Corrupt: 1}, 0)
	_ = s.Close()
	runtime.LockOSThread() // capabilities belong to the thread, which ends with the test
	only := [2]unix.CapUserData{{Effective: 1 << unix.CAP_NET_ADMIN, Permitted: 1 << unix.CAP_NET_ADMIN}}
	if err := unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &only[0]); err != nil {
		t.Fatal(err)
	}
	s = newShaper(t)
	expect(s, faultspec.Shape{Loss: 1}, 0)
	expect(s, faultspec.Shape{Delay: time.Millisecond}, 10)
	err := s.Set(map[netip.Addr]faultspec.Shape{netip.MustParseAddr("127.0.0.2"): {Duplicate: 1}})
	if err == nil || !strings.Contains(err.Error(), "CAP_NET_RAW") {
		t.Errorf("duplicates without raw sockets: %v", err)
	}
}
