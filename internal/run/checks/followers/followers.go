// Package followers finds out how a healthy follower of the system answers, and checks that guess again after healing.
//
// Followers may serve requests, redirect them, or answer them with a plain error. In the last case another node may
// serve a follower's final reads, which would hide a node that has failed for good. The check catches that: it
// withdraws the guess if one follower is healthy while another keeps failing. It must not accuse a system all of whose
// followers fail alike, or be misled by a deposed leader that still serves for a moment.
package followers

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/systems"
)

// Check collects the answers of the nodes during the start. It is safe for concurrent use.
type Check struct {
	*probe.Env
	Members *members.Check

	mu sync.Mutex
	// served is true once any node has served a write and a read.
	served atomic.Bool
	// servers and refusers are the nodes that have served or refused a write during the start, with the latest one last.
	servers, refusers []string
	startHasEnded     bool
	// guessedReads is true if the start has suggested that followers answer reads with errors.
	guessedReads bool
}

// refusalGrace is how long a follower that refuses requests is asked again once another node serves. It is short,
// because most such nodes never serve.
const refusalGrace = time.Second

// Grace returns how long a node must keep answering with this error to count as a healthy follower, or 0 if the error
// never counts. A plain error counts only while at most half of the nodes serve, because otherwise this system's
// followers evidently do serve.
func (c *Check) Grace(err error) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !c.served.Load():
		return 0
	case clientloop.IsRedirect(err), clientloop.IsAnswer(err) && c.Followers.Get().Ambiguous:
		return refusalGrace
	case clientloop.IsAnswer(err) && !c.startHasEnded && 2*len(c.servers) <= len(c.Nodes):
		return clientloop.AmbiguousGrace
	}
	return 0
}

// AnyServed reports whether any node has served a write and a read.
func (c *Check) AnyServed() bool { return c.served.Load() }

// NoteReady records that a node is ready. err is its last answer, which is nil unless it is a follower that refuses.
func (c *Check) NoteReady(ctx context.Context, node string, client systems.KV, err error) {
	if c.add(node, err) {
		c.Note("%s answers writes with an error while another node serves them (%s), so it is taken for a follower. "+
			"Such a write counts as indeterminate. If the error proves that it had no effect, describe it as not-leader",
			node, probe.ShortText(err))
		limited, cancel := context.WithTimeout(ctx, probe.MaxAnswerTimeout)
		defer cancel()
		readErr := c.Requests.Read(limited, client)
		c.Followers.Update(func(guess *clientloop.Followers) { guess.AmbiguousReads = clientloop.IsAnswer(readErr) })
	}
}

// add records that a node has served a write if err is nil, and otherwise that it keeps refusing with err. It reports
// whether the node is the first follower with an ambiguous error.
func (c *Check) add(node string, err error) (firstAmbiguous bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.served.Store(true)
	if c.startHasEnded {
		return false
	}
	list := &c.refusers
	if err == nil {
		list = &c.servers
	}
	*list = append(probe.Except(*list, node), node)
	if c.Followers.Get().Ambiguous || !clientloop.IsAnswer(err) {
		return false
	}
	c.Followers.Update(func(guess *clientloop.Followers) { guess.Ambiguous = true })
	return true
}

// EndStart concludes from the answers so far whether followers refuse writes.
func (c *Check) EndStart() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.startHasEnded = true
	c.guessedReads = c.Followers.Get().AmbiguousReads
	refuse := len(c.servers) > 0 && len(c.refusers) >= len(c.servers)
	c.Followers.Update(func(guess *clientloop.Followers) { guess.Refuse = refuse })
}

// OnlyServer returns the node that served last during the start if only the leader serves writes, and "" otherwise.
func (c *Check) OnlyServer() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.Followers.Get().Refuse {
		return ""
	}
	return c.servers[len(c.servers)-1]
}

// MustServeReads reports whether a node has to serve its final reads itself. A voter has to if healthy followers serve
// reads, whereas a learner never does.
func (c *Check) MustServeReads(node string) bool {
	return c.Followers.Get().ServeReads && c.Members.Requested.Is(node, faultspec.Voter)
}

// Review withdraws the guess that followers answer reads with errors, if the healed cluster contradicts it.
func (c *Check) Review(ctx context.Context) {
	guess := &c.Followers
	if guess.Get().AmbiguousReads && c.isFollowerHealthier(ctx, c.Recovery.Limit/2) {
		guess.Update(func(f *clientloop.Followers) { f.AmbiguousReads = false })
	}
	if c.guessedReads && !guess.Get().AmbiguousReads {
		c.Note("the followers answered with errors only while they started, so such an answer no longer counts as healthy")
	}
}

// isFollowerHealthier reports whether a follower keeps serving or redirecting reads while another node fails. That must
// last until the limit, because a deposed leader may serve for a while. It returns early when all followers agree.
func (c *Check) isFollowerHealthier(ctx context.Context, limit time.Duration) bool {
	ctx, cancel := c.Interruption.Phase(ctx, probe.ReadDeadline, c.Timeouts.LongestDemand(limit))
	defer cancel()
	end := c.Clock.Now() + limit
	since := clock.Never
	for {
		served, redirected, failures := c.readFromEach(ctx)
		healthy := served + redirected
		switch {
		case served > 0 && len(failures) == 0, served == 1 && healthy == 1 && len(failures) == 1:
			return false
		case served > 0 && healthy > 1:
			since = min(since, c.Clock.Now())
		default:
			since = clock.Never
		}
		if c.Clock.Now() >= end || !c.Sleep(ctx, probe.RetryPause) {
			return since <= end-limit/4
		}
	}
}

// readFromEach sends a read to every node. The set of failures holds the HTTP statuses that match no rule of the system
// file, and 0 for any other error.
func (c *Check) readFromEach(ctx context.Context) (served, redirected int, failures map[uint16]bool) {
	failures = make(map[uint16]bool)
	for _, node := range c.Nodes {
		read := func(ctx context.Context, sender *probe.Client) error { return sender.Ask(ctx, node, c.Requests.Read) }
		err := c.Requests.WithClient(ctx, c.AnswerTimeout+probe.ReturnLimit, read)
		switch {
		case err == nil:
			served++
		case clientloop.IsRedirect(err):
			redirected++
		default:
			failures[answers.UnmatchedStatus(err)] = true
		}
	}
	return served, redirected, failures
}
