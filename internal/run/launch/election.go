package launch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

// electionWatch is how long the nodes of a cluster that has not served are polled. One poll could fall between two
// leaders. The polls begin only after the start has failed, so they change no test that begins.
const electionWatch = 3 * time.Second

// watchedNode holds what the polls of a node have shown. If the node has several Raft groups, the statuses belong to
// its first group.
type watchedNode struct {
	first, last histories.Status
	// knowsLeader is true if any poll has shown a leader of any group.
	knowsLeader bool
	// keepsLeader is true if two polls in a row have shown a leader in the same term.
	keepsLeader bool
	// lastHasLeader is true if the last poll has shown a leader.
	lastHasLeader bool
}

// roleField collects whether the statuses have the field by which a system file recognizes a leader.
type roleField struct {
	mu      sync.Mutex
	isFound bool
	missing error
}

func (r *roleField) note(missing error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isFound = r.isFound || missing == nil
	r.missing = missing
}

// lack returns an error that names the field if no status has had it.
func (r *roleField) lack() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isFound {
		return nil
	}
	return r.missing
}

// explainNoLeader returns an error if a majority of the started nodes answers, but none of them leads or knows a
// leader. Without that evidence it returns nil.
func (s *Starter) explainNoLeader(ctx context.Context, launcher Launcher, nodes []string) error {
	if s.Answers.AnyServed() {
		return nil
	}
	describe := s.describeStatuses
	if s.Statuses.Ask == nil {
		describe = s.describeRefusals
	}
	var roles roleField
	watched := attached.With(ctx, func(v *attached.Values) { v.OnStatus = roles.note })
	evidence, witness := describe(watched, nodes)
	if evidence == "" {
		return nil
	}
	reelected := s.findReelected(ctx, launcher, nodes)
	if reelected != "" {
		witness = reelected
		evidence += ". The log of " + witness + " reports several elections in a row, so check whether its peers " +
			"wrongly include itself, and whether its heartbeats reach the others in time"
	}
	detail := logTail(ctx, launcher, witness)
	if last := s.lastError(witness); last != nil {
		detail = ": " + probe.ShortText(last) + detail
	}
	if lack := roles.lack(); lack != nil {
		// A server may also omit the field until it leads, unless it has served a request that only seems to have failed.
		hasServed := errors.As(s.lastError(witness), new(answers.Unreadable))
		err := fmt.Errorf("%w. %s does not serve requests %s after its start (%s)%s", lack, witness, s.Limit,
			faultspec.ReadyLimitKey, detail)
		return &NodeError{Leaderless: !hasServed, BriefLeaders: reelected != "", Err: err}
	}
	err := fmt.Errorf("no node leads %s after their start (%s): %s. %s does not serve requests%s",
		s.Limit, faultspec.ReadyLimitKey, evidence, witness, detail)
	return &NodeError{Leaderless: true, BriefLeaders: reelected != "", Err: err}
}

// electedLine matches the usual words with which a node says that it has won an election.
var electedLine = lazy.Compile(
	`(?i)\b(became|becomes|becoming|is( now)?|entering) (the )?leader( state| .*\bterm\b|\W*$)`)

// findReelected returns a node whose last log lines show that it has won several elections, or else the empty string.
// Polls miss a leader that lasts only a moment. With several Raft groups, each election may belong to another group.
func (s *Starter) findReelected(ctx context.Context, launcher Launcher, nodes []string) string {
	if s.Can.Groups > 1 {
		return ""
	}
	isElection := electedLine.MatchString
	if s.Can.LeaderLine != nil {
		isElection = s.Can.LeaderLine.MatchString
	}
	for _, node := range nodes {
		lines, err := launcher.LastLines(context.WithoutCancel(ctx), node)
		if err == nil && len(lists.Set(lists.Filter(lines, isElection))) >= minReelections {
			return node
		}
	}
	return ""
}

// minReelections is more than two, because a server and its library may both log one election.
const minReelections = 3

// describeStatuses describes the roles and terms of the nodes, and names a node that answers. Both results are empty
// unless the statuses show a cluster without a leader that lasts.
func (s *Starter) describeStatuses(ctx context.Context, nodes []string) (evidence, witness string) {
	watched := s.watchUnderRequests(ctx, nodes)
	var descriptions, answering []string
	for i, w := range watched {
		if w.keepsLeader || w.knowsLeader && w.last.Term < w.first.Term+minReelections {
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
	if slices.ContainsFunc(s.watchElection(ctx, nodes), func(w watchedNode) bool { return w.keepsLeader }) {
		evidence += ". They elected a leader once the requests had stopped, so a request may restart an election timer"
	}
	return evidence, answering[0]
}

// watchUnderRequests is like watchElection, but goes on with the requests of the start, because they may be what
// prevents an election.
func (s *Starter) watchUnderRequests(ctx context.Context, nodes []string) []watchedNode {
	asking := clock.Start(ctx, s.Clock, func(ctx context.Context) error {
		return clock.Each(ctx, s.Clock, nodes, s.Serves)
	})
	watched := s.watchElection(ctx, nodes)
	asking.Stop()
	asking.AwaitWithin(ctx, probe.ReturnLimit)
	if s.Answers.AnyServed() {
		return nil
	}
	return watched
}

// watchElection polls the nodes for a while. It returns nothing if a poll does not return.
func (s *Starter) watchElection(ctx context.Context, nodes []string) []watchedNode {
	watched := make([]watchedNode, len(nodes))
	end := s.Clock.Now() + electionWatch
	watch := func(ctx context.Context, node string) error {
		for more := true; more; more = s.Clock.Now() < end && s.Sleep(ctx, s.Statuses.Interval) {
			if status, err := s.Statuses.Poll(ctx, node); err == nil {
				watched[slices.Index(nodes, node)].add(status)
			}
		}
		return ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, electionWatch+s.Statuses.Timeout+probe.ReturnLimit)
	defer cancel()
	polls := clock.Start(ctx, s.Clock, func(ctx context.Context) error { return clock.Each(ctx, s.Clock, nodes, watch) })
	returned, err := polls.Await(ctx)
	if !returned {
		return nil
	}
	s.Statuses.Close()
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
	hasLeader := slices.ContainsFunc(groups, func(g histories.GroupStatus) bool {
		return g.Role == "leader" || g.Leader != ""
	})
	w.knowsLeader = w.knowsLeader || hasLeader
	w.keepsLeader = w.keepsLeader || hasLeader && w.lastHasLeader && w.last.Term == groups[0].Term
	w.lastHasLeader = hasLeader
	if w.first.Role == "" {
		w.first = groups[0].Status
	}
	w.last = groups[0].Status
}

// String describes the node in words that can follow its name.
func (w watchedNode) String() string {
	switch {
	case w.last.Role == "":
		return "reports no role"
	case w.first.Term < w.last.Term:
		return fmt.Sprintf("is a %s in term %d (up from %d within %s)", w.last.Role, w.last.Term, w.first.Term, electionWatch)
	}
	return "is a " + w.last.Role + histories.InTerm(" in term %d", w.last.Term)
}

// describeRefusals is like describeStatuses for a system without a status. Every node must have refused its last
// request without naming a leader.
func (s *Starter) describeRefusals(_ context.Context, nodes []string) (evidence, witness string) {
	if !lists.All(nodes, func(node string) bool { return knowsNoLeader(s.lastError(node)) }) {
		return "", ""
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
