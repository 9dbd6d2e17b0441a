package leaders

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/answers"
	"github.com/capsize-raft/capsize/internal/base/lazy"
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
	g.reads.add(node, err)
	if g.reads.allAreClear(nodes) {
		g.followers.AmbiguousReads = false
	}
	if g.reads.allServe(nodes) {
		g.followers.ServeReads = true
	}
}

// observeWrite is like observeRead for an update.
func (g *Guess) observeWrite(nodes []string, node string, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.writes.add(node, err)
	if g.writes.allAreClear(nodes) {
		g.followers.Ambiguous = false
	}
	if g.writes.allServe(nodes) {
		g.followers.Refuse = false
	}
}

// minStreak is the number of answers in a row that every node must give. Two nodes would prove nothing, because a
// deposed leader may serve beside the new one. Neither would a few answers, if each key has a leader of its own.
const minStreak = 8

// streaks counts the latest answers of each node.
type streaks map[string]streak

type streak struct {
	served int
	clear  int // were served or redirected
}

func (s *streaks) add(node string, err error) {
	if *s == nil {
		*s = make(streaks)
	}
	last := (*s)[node]
	switch {
	case isServed(err):
		(*s)[node] = streak{served: last.served + 1, clear: last.clear + 1}
	case IsRedirect(err):
		(*s)[node] = streak{clear: last.clear + 1}
	default:
		delete(*s, node)
	}
}

func (s streaks) allServe(nodes []string) bool {
	return !slices.ContainsFunc(nodes, func(node string) bool { return s[node].served < minStreak })
}

// allAreClear reports whether no node answers with ambiguous errors, while one serves.
func (s streaks) allAreClear(nodes []string) bool {
	serves := func(node string) bool { return s[node].served >= minStreak }
	fails := func(node string) bool { return s[node].clear < minStreak }
	return slices.ContainsFunc(nodes, serves) && !slices.ContainsFunc(nodes, fails)
}

func isServed(err error) bool { return err == nil || errors.As(err, new(*histories.Refusal)) }

// IsRedirect reports whether a node has refused a request because it is not the leader.
func IsRedirect(err error) bool { return errors.As(err, new(*histories.NotLeader)) }

// unreachable matches the errors of operating systems and client libraries for a port that nobody has opened.
var unreachable = lazy.Compile(`(?i)conn(ection)?[ _]?refused|(failed to|could not|cannot|unable to) connect`)

// IsAnswer reports whether a node has answered with this error, as opposed to a timeout or a lost connection. A client
// program reports its own failure to connect in the same way as an answer, and not always as not-sent.
func IsAnswer(err error) bool {
	answer, answered := errors.AsType[answers.Error](err)
	return answered && !errors.Is(err, histories.ErrNotSent) && !unreachable.MatchString(answer.Text)
}
