package phases

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/faults/stall"
	"github.com/capsize-raft/capsize/internal/run/clock"
)

// electionWatch is how long the nodes of a cluster that has not served are polled. One poll could fall between two
// leaders. The polls begin only after the start has failed, so they change no test that begins.
const electionWatch = 3 * time.Second

// watchedNode is what the polls of a node have shown. With several Raft groups, it has the statuses of the first.
type watchedNode struct {
	first, last histories.Status
	knowsLeader bool // in some poll, of some group
}

// explainNoLeader returns the error for started nodes of which a majority answers, but none leads or knows a leader.
// It returns nil without that evidence.
func (r *Run) explainNoLeader(ctx context.Context, launcher Launcher, nodes []string) error {
	if r.followers.anyServed() {
		return nil
	}
	describe := r.describeStatuses
	if r.status.ask == nil {
		describe = r.describeRefusals
	}
	evidence, witness := describe(ctx, nodes)
	if evidence == "" {
		return nil
	}
	err := fmt.Errorf("no node leads %s after their start (%s): %s. %s does not serve requests%s",
		r.startLimit(), stall.ReadyLimitKey, evidence, witness, r.lastStartError(witness)+logTail(ctx, launcher, witness))
	return &NodeError{Leaderless: true, Err: err}
}

// describeStatuses returns the roles and terms of the nodes, and a node that answers; nothing if they do not show a
// cluster without a leader.
func (r *Run) describeStatuses(ctx context.Context, nodes []string) (evidence, witness string) {
	watched := r.watchUnderRequests(ctx, nodes)
	var descriptions, answering []string
	for i, w := range watched {
		if w.knowsLeader {
			return "", ""
		}
		if w.last.Role != "" {
			answering = append(answering, nodes[i])
		}
		descriptions = append(descriptions, nodes[i]+" "+w.String())
	}
	if 2*len(answering) <= len(nodes) {
		return "", ""
	}
	evidence = strings.Join(descriptions, ", ")
	if slices.ContainsFunc(r.watchElection(ctx, nodes), func(w watchedNode) bool { return w.knowsLeader }) {
		evidence += ". They elected a leader once the requests had stopped, so a request may restart an election timer"
	}
	return evidence, answering[0]
}

// watchUnderRequests is like watchElection, but goes on with the requests of the start, because they may be what
// prevents an election.
func (r *Run) watchUnderRequests(ctx context.Context, nodes []string) []watchedNode {
	asking := clock.Start(ctx, r.Clock, func(ctx context.Context) error {
		return clock.Each(ctx, r.Clock, nodes, r.Serves)
	})
	watched := r.watchElection(ctx, nodes)
	asking.Stop()
	ending, cancel := r.Clock.WithTimeout(ctx, ReturnLimit)
	defer cancel()
	_, _ = asking.Await(ending) // the start has failed already
	if r.followers.anyServed() {
		return nil
	}
	return watched
}

// watchElection polls the nodes for a while. It returns nothing if a poll does not return.
func (r *Run) watchElection(ctx context.Context, nodes []string) []watchedNode {
	watched := make([]watchedNode, len(nodes))
	end := r.Clock.Now() + electionWatch
	watch := func(ctx context.Context, node string) error {
		for more := true; more; more = r.Clock.Now() < end && clock.Sleep(ctx, r.Clock, r.status.rate.interval) {
			if status, err := r.poll(ctx, node); err == nil {
				watched[slices.Index(nodes, node)].add(status)
			}
		}
		return ctx.Err()
	}
	ctx, cancel := r.Clock.WithTimeout(ctx, electionWatch+r.status.rate.timeout+ReturnLimit)
	defer cancel()
	polls := clock.Start(ctx, r.Clock, func(ctx context.Context) error { return clock.Each(ctx, r.Clock, nodes, watch) })
	returned, err := polls.Await(ctx)
	if !returned {
		return nil
	}
	r.closeStatusClients()
	if err != nil {
		return nil
	}
	return watched
}

func (w *watchedNode) add(polled histories.Status) {
	groups := polled.EachGroup()
	if len(groups) == 0 {
		groups = []histories.GroupStatus{{Status: polled}}
	}
	for _, g := range groups {
		w.knowsLeader = w.knowsLeader || g.Role == "leader" || g.Leader != ""
	}
	if w.first.Role == "" {
		w.first = groups[0].Status
	}
	w.last = groups[0].Status
}

// String returns the predicate of a sentence about the node.
func (w watchedNode) String() string {
	switch {
	case w.last.Role == "":
		return "reports no role"
	case w.first.Term < w.last.Term:
		return fmt.Sprintf("is a %s in term %d (up from %d within %s)", w.last.Role, w.last.Term, w.first.Term, electionWatch)
	}
	return "is a " + w.last.Role + histories.InTerm(" in term %d", w.last.Term)
}

// describeRefusals is like describeStatuses for a system without a status, each of whose nodes must have refused its
// last request without naming a leader.
func (r *Run) describeRefusals(_ context.Context, nodes []string) (evidence, witness string) {
	last := r.startErrors.all()
	for _, node := range nodes {
		if !knowsNoLeader(last[node]) {
			return "", ""
		}
	}
	return "every node says that it does not lead, and the system has no status with their roles and terms", nodes[0]
}

// noLeader matches the words with which a node says that it knows no leader.
var noLeader = lazy.Compile(
	`(?i)\bno[ _-]?(known |cluster |raft )?leader|leader (is )?(not (found|known|elected)|unknown)`)

func knowsNoLeader(answer error) bool {
	if refusal, refuses := errors.AsType[*histories.NotLeader](answer); refuses {
		return refusal.Leader == ""
	}
	return answer != nil && noLeader.MatchString(answer.Error())
}

// lastStartError returns the last error of a node as the end of a sentence, if it has had one.
func (r *Run) lastStartError(node string) string {
	if err := r.startErrors.all()[node]; err != nil {
		return ": " + shortText(err)
	}
	return ""
}
