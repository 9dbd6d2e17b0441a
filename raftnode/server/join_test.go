package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// log keeps what a node logs.
type log struct {
	mu    sync.Mutex
	lines []string
}

func (l *log) printf(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, fmt.Sprintf(format, args...))
}

func (l *log) count(text string) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, line := range l.lines {
		if strings.Contains(line, text) {
			n++
		}
	}
	return n
}

func TestANodeJoinsOnceItIsAMemberAndAnyMemberAnswers(t *testing.T) {
	testenv.Slow(t)
	c := startCluster(t, "n1", "n2")
	peer, logged := freeAddress(t), &log{}
	config := c.config("n9", peer)
	config.Logf = logged.printf
	// The first of these members is down, and the last one does not exist.
	config.Join = strings.Join([]string{freeAddress(t), c.configs["n1"].ListenClient, c.configs["n2"].ListenClient, freeAddress(t)}, ",")
	joined := make(chan *Server, 1)
	go func() {
		s, err := Start(t.Context(), config)
		if err != nil {
			t.Error(err)
		}
		joined <- s
	}()
	eventually(t, "n9 says what to do", func() bool {
		return logged.count("n9 is not a member yet") > 0
	})
	select {
	case <-joined:
		t.Fatal("a node that nobody added has joined")
	default:
	}
	c.change(fmt.Sprintf(`{"op":"add","name":"n9","address":"%s"}`, peer))
	s := <-joined
	if s == nil {
		return
	}
	if s.id != 3 {
		t.Errorf("n9 is member %d, want 3", s.id)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	waitForLeader(t, config.ListenClient)
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// After a restart, a node that has joined knows addresses only from its log, including its own. A newcomer with an
// empty log can answer such a leader only if the leader advertises the address that it has found there.
func TestARestartedNewcomerAnswersALeaderThatHasJoinedAndRestarted(t *testing.T) {
	c := startCluster(t, "n1")
	add := func(name string) Config {
		config := c.config(name, freeAddress(t))
		config.Join = c.configs["n1"].ListenClient
		c.change(fmt.Sprintf(`{"op":"add-learner","name":%q,"address":%q}`, name, config.ListenPeer))
		// This start stores the node's ID, but ends before the node receives an entry.
		s, err := Start(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		if err := s.close(); err != nil {
			t.Fatal(err)
		}
		return config
	}
	c.start(add("n2"))
	waitForLeader(t, c.configs["n2"].ListenClient)
	c.change(`{"op":"promote","name":"n2"}`)
	eventually(t, "n2 leads", func() bool {
		return call(t, "POST", c.url(c.leader(), "/v1/leader"), `{"to":"n2"}`).code == 200
	})
	c.start(add("n3"))
	waitForLeader(t, c.configs["n3"].ListenClient)
}

func TestANodeThatWaitsToJoinLogsWhyOnceAndCanBeStopped(t *testing.T) {
	logged := &log{}
	config := alone(t)
	config.Peers, config.Join, config.Logf = nil, "127.0.0.1:1", logged.printf
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		_, err := Start(ctx, config)
		ended <- err
	}()
	eventually(t, "a reason", func() bool { return logged.count("connection refused") > 0 })
	time.Sleep(3 * joinPause) // further rounds say the same
	if n := logged.count("join the cluster"); n != 1 {
		t.Errorf("%d lines say why it waits, want 1", n)
	}
	// A connection to a node that does not serve yet fails immediately.
	if _, err := http.Get("http://" + config.ListenClient + "/v1/status"); err == nil {
		t.Error("a node that has not joined answers")
	}
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("it ended with %v", err)
	}
}

// A partitioned member may list a joining node under an ID that it had before it was removed.
func TestOnlyAMemberWithAMajorityIdentifiesWhoJoins(t *testing.T) {
	c := startCluster(t, "n1", "n2")
	url := c.url("n1", "/v1/members")
	if got := call(t, "GET", url+"?consistency=linearizable", ""); got.code != 200 || !strings.Contains(got.body, `"name":"n2"`) {
		t.Errorf("with a majority: %+v", got)
	}
	c.stop("n2")
	if got := call(t, "GET", url+"?consistency=linearizable&timeout=300ms", ""); got.code == 200 {
		t.Errorf("without a majority: %+v", got)
	}
	if got := call(t, "GET", url, ""); got.code != 200 {
		t.Errorf("what n1 has applied takes no majority: %+v", got)
	}
	if got := call(t, "GET", url+"?consistency=strong", ""); got.code != 400 {
		t.Errorf("got %+v", got)
	}
}

func TestARemovedNodeEndsInGoodOrder(t *testing.T) {
	testenv.Slow(t)
	c := startCluster(t, "n1", "n2", "n3")
	c.stop("n3") // it will not hear of its removal by the log
	c.change(`{"op":"remove","name":"n3"}`)
	leader := c.leader()
	c.change(fmt.Sprintf(`{"op":"remove","name":"%s"}`, leader)) // it applies its own removal
	for _, name := range []string{"n3", leader} {
		var ended func() error
		logged := &log{}
		config := c.configs[name]
		config.Logf = logged.printf
		if name == leader { // its data says it too
			c.stop(name)
		}
		_, _, ended = launch(t, config)
		if err := ended(); err != nil {
			t.Errorf("%s ended with %v", name, err)
		}
		if logged.count("this node was removed from the cluster: it stops") != 1 {
			t.Errorf("%s does not say once why it ends: %q", name, logged.lines)
		}
	}
}

// Until a joint configuration is left, the votes of the members that it removes count (Raft paper
// 6).
func TestWhoLeavesIsReachedUntilTheJointChangeIsOver(t *testing.T) {
	c := startCluster(t, "n1", "n2", "n3")
	eventually(t, "n1 leads", func() bool { return call(t, "POST", c.url(c.leader(), "/v1/leader"), `{"to":"n1"}`).code == 200 })
	c.stop("n2")
	c.change(`{"op":"remove","name":"n2"},{"op":"remove","name":"n3"}`)
}
