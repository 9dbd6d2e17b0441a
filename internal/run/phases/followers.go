package phases

import (
	"context"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/leaders"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// followers has what the start of a cluster has shown about the answers of its followers.
type followers struct {
	mu                sync.Mutex
	guess             leaders.Guess
	guessedReads      bool     // the start has set AmbiguousReads
	served            bool     // a node has served a write and a read
	servers, refusers []string // the nodes that have served and refused a write; the latest is last
	finished          bool     // the lists are complete
}

// refusalGrace is how long a follower that refuses requests is asked again, once another node serves requests. Most
// such nodes never serve them.
const refusalGrace = time.Second

// grace returns how long a node must answer with this error to count as a follower; 0 if it does not count. An
// ambiguous error counts only where followers do not serve, as most nodes would otherwise have served by now.
func (f *followers) grace(err error, nodes int) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case !f.served:
		return 0
	case leaders.IsRedirect(err), leaders.IsAnswer(err) && f.guess.Get().Ambiguous:
		return refusalGrace
	case leaders.IsAnswer(err) && !f.finished && 2*len(f.servers) <= nodes:
		return leaders.AmbiguousGrace
	}
	return 0
}

func (f *followers) anyServed() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.served
}

// add records that a node has served a write if err is nil, and otherwise that it keeps refusing with err. It reports
// whether the node is the first follower with an ambiguous error.
func (f *followers) add(node string, err error) (firstAmbiguous bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.served = true
	if f.finished {
		return false
	}
	list := &f.refusers
	if err == nil {
		list = &f.servers
	}
	*list = append(schedule.Without(*list, []string{node}), node)
	if f.guess.Get().Ambiguous || !leaders.IsAnswer(err) {
		return false
	}
	f.guess.Update(func(guess *leaders.Followers) { guess.Ambiguous = true })
	return true
}

// noteReady records that a node is ready. err is its last answer, which is nil unless it is a follower that refuses.
func (r *Run) noteReady(ctx context.Context, node string, client systems.KV, err error) {
	if r.followers.add(node, err) {
		r.Note("%s answers writes with an error while another node serves them (%s), so it is taken for a follower. "+
			"Such a write counts as indeterminate. If the error proves that it had no effect, describe it as not-leader",
			node, shortText(err))
		limited, cancel := r.Clock.WithTimeout(ctx, maxAnswerTimeout)
		defer cancel()
		readErr := r.readReadyKey(limited, client)
		r.followers.guess.Update(func(guess *leaders.Followers) { guess.AmbiguousReads = leaders.IsAnswer(readErr) })
	}
	r.startErrors.set(node, nil)
	if r.AfterServing != nil {
		r.AfterServing(ctx, node)
	}
}

// finish ends the start.
func (f *followers) finish() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.finished = true
	f.guessedReads = f.guess.Get().AmbiguousReads
	refuse := len(f.servers) > 0 && len(f.refusers) >= len(f.servers)
	f.guess.Update(func(guess *leaders.Followers) { guess.Refuse = refuse })
}

// result returns how followers answer. If only the leader serves writes, leader is the node that served last.
func (f *followers) result() (guess leaders.Followers, leader string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	guess = f.guess.Get()
	if guess.Refuse {
		leader = f.servers[len(f.servers)-1]
	}
	return guess, leader
}

// mustServeReads reports whether no other node may serve the final reads of this one, because a healthy follower serves
// reads itself. A learner need not.
func (r *Run) mustServeReads(node string) bool {
	return r.followers.guess.Get().ServeReads && r.requested.is(node, faultspec.Voter)
}

// reviewFollowers withdraws the guess that followers answer reads with errors, if the healed cluster contradicts it.
// The guess lets another node serve the final reads of a node that has failed for good.
func (r *Run) reviewFollowers(ctx context.Context, limit time.Duration) {
	guess := &r.followers.guess
	if guess.Get().AmbiguousReads && r.isFollowerHealthier(ctx, limit) {
		guess.Update(func(f *leaders.Followers) { f.AmbiguousReads = false })
	}
	if r.followers.guessedReads && !guess.Get().AmbiguousReads {
		r.Note("the followers answered with errors only while they started, so such an answer no longer counts as healthy")
	}
}

// isFollowerHealthier reports whether a follower keeps serving or redirecting reads while another node fails. That must
// last until the limit, because a deposed leader may serve for a while. It returns early when all followers agree.
func (r *Run) isFollowerHealthier(ctx context.Context, limit time.Duration) bool {
	ctx, cancel := r.Interruption.Phase(ctx, ReadDeadline, r.longestDemand(limit))
	defer cancel()
	end := r.Clock.Now() + limit
	since := clock.Never
	for {
		served, redirected, failures := r.readFromEach(ctx)
		healthy := served + redirected
		switch {
		case served > 0 && len(failures) == 0, served == 1 && healthy == 1 && len(failures) == 1:
			return false
		case served > 0 && healthy > 1:
			since = min(since, r.Clock.Now())
		default:
			since = clock.Never
		}
		if r.Clock.Now() >= end || !clock.Sleep(ctx, r.Clock, probePause) {
			return since <= end-limit/4
		}
	}
}

// readFromEach sends a read to every node. failures has the unmatched statuses, and 0 for any other error.
func (r *Run) readFromEach(ctx context.Context) (served, redirected int, failures map[uint16]bool) {
	failures = make(map[uint16]bool)
	for _, node := range r.Nodes {
		switch err := r.readFrom(ctx, node); {
		case err == nil:
			served++
		case leaders.IsRedirect(err):
			redirected++
		default:
			failures[answers.UnmatchedStatus(err)] = true
		}
	}
	return served, redirected, failures
}

func (r *Run) readFrom(ctx context.Context, node string) error {
	ctx, cancel := r.Clock.WithTimeout(ctx, r.AnswerTimeout+ReturnLimit)
	defer cancel()
	returned, err := clock.Start(ctx, r.Clock, func(ctx context.Context) error {
		w := r.newWriter()
		defer w.open.Close()
		return w.ask(ctx, node, r.readReadyKey)
	}).Await(ctx)
	if !returned {
		return errNoClient
	}
	return err
}
