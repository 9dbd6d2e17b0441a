package local

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// spaced creates a cluster in namespaces if this machine supports that.
func spaced(t *testing.T, run string) *Cluster {
	t.Helper()
	ports := []clusters.Port{{Name: "peer", Number: 7070, Peer: true}, {Name: "client", Number: 7080}}
	c, err := New(Options{Run: run, Dir: filepath.Join(t.TempDir(), "cluster"), Nodes: 3, Ports: ports, Namespaces: true})
	if err != nil {
		if os.Geteuid() == 0 && os.Getenv("CAPSIZE_REQUIRE_DOCKER") != "" {
			t.Fatal(err)
		}
		t.Skipf("no network namespaces here: %v", err)
	}
	t.Cleanup(func() { _ = c.Close(context.Background()) })
	return c
}

func TestInNamespacesEachNodeHasAnAddressOfItsOwn(t *testing.T) {
	testenv.Slow(t)
	c := spaced(t, "ns-a")
	other := spaced(t, "ns-b")
	if c.Kind() != "netns" || len(c.Links("n1")) != 0 {
		t.Errorf("%s with %v", c.Kind(), c.Links("n1"))
	}
	if c.Listen("n1", "peer") == other.Listen("n1", "peer") {
		t.Errorf("two clusters have %s", c.Listen("n1", "peer"))
	}
	// A node responds to this machine and to another node.
	host, port, _ := net.SplitHostPort(c.Listen("n1", "client"))
	server := script(t, fmt.Sprintf(`exec perl -MIO::Socket::INET -e '$s = IO::Socket::INET->new(LocalAddr => "%s", LocalPort => %s, Listen => 5, ReuseAddr => 1) or die $!; print "ready\n"; $| = 1; STDOUT->flush; while ($c = $s->accept) { print $c $c->peerhost, "\n"; close $c }'`, host, port))
	serving := attach(t, c.Host("n1"), server)
	if line, err := bufio.NewReader(serving).ReadString('\n'); line != "ready\n" {
		t.Fatalf("%q: %v", line, err)
	}
	ask := func(name string) string {
		conn, err := net.DialTimeout("tcp", c.Dial(clusters.Client, "n1", "client"), 5*time.Second)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		defer func() { _ = conn.Close() }() // read to its end
		line, _ := bufio.NewReader(conn).ReadString('\n')
		return strings.TrimSpace(line)
	}
	if got := ask("this machine"); !strings.HasSuffix(got, ".254") || !strings.HasPrefix(got, "10.") {
		t.Errorf("this machine asks from %q", got)
	}
	client := script(t, fmt.Sprintf(`exec perl -MIO::Socket::INET -e '$s = IO::Socket::INET->new(PeerAddr => "%s:%s", Timeout => 5) or die $!; print scalar <$s>'`, host, port))
	line, err := bufio.NewReader(attach(t, c.Host("n2"), client)).ReadString('\n')
	n2, _, _ := net.SplitHostPort(c.Listen("n2", "client"))
	if strings.TrimSpace(line) != n2 {
		t.Errorf("n2 asks from %q: %v", line, err)
	}
}

func TestNamespacesAreRemoved(t *testing.T) {
	c := spaced(t, "ns-c")
	ofThisRun := func(name string) bool { return strings.Contains(name, c.network.prefix) } // a killed run may have left others
	if removed, err := Clean(false); err != nil || slices.ContainsFunc(removed, ofThisRun) {
		t.Errorf("of a run that goes on %v was removed: %v", removed, err)
	}
	if err := c.Close(t.Context()); err != nil {
		t.Error(err)
	}
	left, err := filepath.Glob(filepath.Join(netnsDir, c.network.prefix+"*"))
	if err != nil || len(left) > 0 {
		t.Errorf("left: %v (%v)", left, err)
	}
	// A killed run left this namespace; no process has this ID.
	if err := ip(t.Context(), nil, []string{"netns add capsize-4194304999-x-n1"}); err != nil {
		t.Fatal(err)
	}
	if removed, err := Clean(false); err != nil || len(removed) != 1 || removed[0] != "capsize-4194304999-x-n1" {
		t.Errorf("%v: %v", removed, err)
	}
}

func TestOnlyOurNamespacesAreOurs(t *testing.T) {
	for name, want := range map[string]int{"capsize-12-run-n1": 12, "capsize-x-run-n1": 0, "other-12-n1": 0, "capsize-": 0, "capsize-12": 0} {
		if pid, ours := ownerOf(name); ours != (want > 0) || ours && pid != want {
			t.Errorf("%s: %d, %v", name, pid, ours)
		}
	}
}
