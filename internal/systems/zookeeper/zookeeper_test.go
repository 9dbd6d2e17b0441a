package zookeeper

import (
	"cmp"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads/register"
)

var (
	_ systems.System      = System{}
	_ register.StaleStore = (*client)(nil)
)

// pair is a cluster of two nodes.
type pair struct {
	clusters.Cluster // nothing else is called
	address          string
}

func (pair) Nodes() []string                 { return []string{"n1", "n2"} }
func (pair) Listen(node, port string) string { return "10.0.0." + node[1:] + ":" + numbers[port] }
func (p pair) Dial(_, _, _ string) string    { return cmp.Or(p.address, "127.0.0.1:1") }
func (pair) Host(string) clusters.Host       { return host{} }

var numbers = map[string]string{clientPort: "2181", peerPort: "2888", electionPort: "3888"}

type host struct{ clusters.Host }

func (host) Dir() string { return "/d" }

func TestTheConfigurationListsAllServers(t *testing.T) {
	argv := System{}.Process(pair{}, "n2").Argv
	if id := argv[len(argv)-2]; id != "2" {
		t.Errorf("n2 has the number %s", id)
	}
	for _, want := range []string{"dataDir=/d/data\n", "clientPortAddress=10.0.0.2\n", "server.1=10.0.0.1:2888:3888\nserver.2=10.0.0.2:2888:3888"} {
		if !strings.Contains(argv[len(argv)-1], want) {
			t.Errorf("no %q in %s", want, argv[len(argv)-1])
		}
	}
}

func TestARequestThatWasNotSentFails(t *testing.T) {
	testenv.Slow(t)
	kv, err := System{}.Open(pair{}, "n1")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := kv.Put(t.Context(), "x", 5); histories.Outcome(err) != histories.Fail {
		t.Errorf("nothing listens: %v", err)
	}
	if _, err := (System{}).Status(t.Context(), pair{}, "n1"); err == nil {
		t.Error("an unreachable node has a status")
	}
}

// dropping starts a server that opens sessions, has no keys, and closes the connection of each write without
// an answer.
func dropping(t *testing.T) (address string, sessions chan struct{}, writes *atomic.Int32) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	sessions, writes = make(chan struct{}, 100), new(atomic.Int32)
	serve := func(conn net.Conn) {
		defer func() { _ = conn.Close() }()
		for first := true; ; first = false {
			var size uint32
			if binary.Read(conn, binary.BigEndian, &size) != nil {
				return
			}
			packet := make([]byte, size)
			if _, err := io.ReadFull(conn, packet); err != nil {
				return
			}
			if first { // version, time-out, session, password
				_ = binary.Write(conn, binary.BigEndian, []uint32{36, 0, 4000, 0, 7, 16, 0, 0, 0, 0})
				sessions <- struct{}{}
				continue
			}
			const getData, setData, noNode = 4, 5, -101
			switch binary.BigEndian.Uint32(packet[4:]) {
			case getData: // number of the request, of the last change, error
				_ = binary.Write(conn, binary.BigEndian, []int32{16, int32(binary.BigEndian.Uint32(packet)), 0, 0, noNode})
			case setData:
				writes.Add(1)
				return
			}
		}
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go serve(conn)
		}
	}()
	return listener.Addr().String(), sessions, writes
}

func TestTheLibraryReconnectsAndSendsNothingTwice(t *testing.T) {
	testenv.Slow(t)
	address, sessions, writes := dropping(t)
	kv, err := System{}.Open(pair{address: address}, "n1")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = kv.Close() }()
	if _, err := kv.Put(t.Context(), "x", 5); histories.Outcome(err) != histories.Info {
		t.Errorf("a write whose answer was lost: %v", err)
	}
	for range 2 {
		select {
		case <-sessions:
		case <-time.After(time.Minute):
			t.Fatal("the library did not reconnect")
		}
	}
	if got, err := kv.(*client).GetStale(t.Context(), "x"); err != nil || !got.Value.IsNil() {
		t.Errorf("%s, %v", got.Value, err)
	}
	if n := writes.Load(); n != 1 {
		t.Errorf("the write arrived %d times", n)
	}
}

func TestTheLeaderLogsItsEpoch(t *testing.T) {
	for zxid, want := range map[string]string{"0x100000000": "1", "0x1000000000": "10", "0xa00000000": "", "0x100000001": ""} {
		got := ""
		if part := leaderLine.FindStringSubmatch("Have quorum of supporters, sids: [[1, 3]]; starting up and setting last processed zxid: " + zxid); part != nil {
			got = part[1]
		}
		if got != want {
			t.Errorf("%s: epoch %q, want %q", zxid, got, want)
		}
	}
}

func TestANodeReportsItsRole(t *testing.T) {
	const want = "Zookeeper version: 3.8.0-${mvngit.commit.id}, built on 2024-12-29 17:54 UTC\nOutstanding: 0\nZxid: 0x300000007\nMode: leader\nNode count: 5\n"
	status, err := statusOf(want)
	if want := (histories.Status{Up: true, Loose: true, Role: "leader", Term: 3}); err != nil || status != want {
		t.Errorf("%+v, %v", status, err)
	}
	if _, err := statusOf("This ZooKeeper instance is not currently serving requests\n"); err == nil {
		t.Error("a node without a leader has a role")
	}
}

func FuzzStatus(f *testing.F) {
	f.Add("Zxid: 0x300000007\nMode: leader\n")
	f.Fuzz(func(t *testing.T, want string) {
		if status, err := statusOf(want); err == nil && status.Role == "" {
			t.Errorf("%q has no role", want)
		}
	})
}
