package clientloop

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// Followers is how the healthy followers of a system answer.
type Followers struct {
	Refuse bool // only the leader serves writes
	// Ambiguous: they answer writes with an error that does not say whether the write took effect. AmbiguousReads: reads
	// too.
	Ambiguous, AmbiguousReads bool
	ServeReads                bool // all nodes have served the reads of the workload at the same time
}

// AmbiguousGrace is how long a node must answer with an ambiguous error while another one serves, until it counts as a
// follower. The error may also be that of a node which is still starting.
const AmbiguousGrace = 2 * time.Second

// Guess has what the start of a cluster has suggested about its followers, and corrects that when later answers
// contradict it. The zero value assumes nothing. It is safe for concurrent use.
type Guess struct {
	mu            sync.Mutex
	followers     Followers
	reads, writes streaks
}

// Get returns the present guess.
func (g *Guess) Get() Followers {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.followers
}

// Update changes the guess.
func (g *Guess) Update(change func(*Followers)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change(&g.followers)
}

// observeRead records the answer of the first node that was asked for a read.
func (g *Guess) observeRead(nodes []string, node string, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.reads.add(node, len(nodes), err)
	if g.reads.clear.complete >= minRounds {
		g.followers.AmbiguousReads = false
	}
	if g.reads.served.complete >= minRounds {
		g.followers.ServeReads = true
	}
}

// observeWrite is like observeRead for an update.
func (g *Guess) observeWrite(nodes []string, node string, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.writes.add(node, len(nodes), err)
	if g.writes.clear.complete >= minRounds {
		g.followers.Ambiguous = false
	}
	if g.writes.served.complete >= minRounds {
		g.followers.Refuse = false
	}
}

// minRounds is how often all nodes must answer in turn. Each node serves while it leads, a deposed leader may serve
// beside the new one, and each key may have a leader of its own, so fewer nodes or rounds would prove nothing.
const minRounds = 6

// rounds counts how often every node has given some kind of answer, since one has last given another.
type rounds struct {
	complete int
	nodes    []string // that have answered in the present round
}

func (r *rounds) add(node string, nodes int) {
	if !slices.Contains(r.nodes, node) {
		r.nodes = append(r.nodes, node)
	}
	if len(r.nodes) >= nodes {
		r.complete++
		r.nodes = r.nodes[:0]
	}
}

// streaks has the latest answers to one kind of operation.
type streaks struct {
	served    rounds
	clear     rounds // were served or redirected
	hasLeader bool   // a node has served in the present round of clear; during an election all may redirect
}

// add records an answer. A timeout or a lost connection says nothing about how followers answer.
func (s *streaks) add(node string, nodes int, err error) {
	switch {
	case isServed(err):
		s.served.add(node, nodes)
		s.hasLeader = true
	case IsRedirect(err):
		s.served = rounds{}
	case IsAnswer(err):
		*s = streaks{}
	default:
		return
	}
	if s.hasLeader {
		s.clear.add(node, nodes)
		s.hasLeader = len(s.clear.nodes) > 0
	}
}

func isServed(err error) bool { return err == nil || errors.As(err, new(*histories.Refusal)) }

// IsRedirect reports whether a node has refused a request because it is not the leader.
func IsRedirect(err error) bool { return errors.As(err, new(*histories.NotLeader)) }

// unreachable has the words of operating systems and client libraries for a port that nobody has opened.
var unreachable = []string{
	"connection refused", "connectionrefused", "econnrefused", "failed to connect", "could not connect",
	"cannot connect", "unable to connect",
}

// IsAnswer reports whether a node has answered with this error, as opposed to a timeout or a lost connection. A client
// program reports its own failure to connect in the same way as an answer, and not always as not-sent.
func IsAnswer(err error) bool {
	answer, answered := errors.AsType[answers.Error](err)
	text := strings.ToLower(answer.Text)
	says := func(words string) bool { return strings.Contains(text, words) }
	return answered && !errors.Is(err, histories.ErrNotSent) && !slices.ContainsFunc(unreachable, says)
}
