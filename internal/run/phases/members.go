package phases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/adapters/listed"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/statuses"
	"github.com/capsize-raft/capsize/nemesis/membership"
)

// Members changes the members of a system, and demands that each acknowledged change has its result. A nemesis calls
// the adapter through it, so that the probes know which members were requested. It is safe for concurrent use.
type Members struct{ run *Run }

// Members returns the members of a system that has [systems.Capabilities].Membership.
func (r *Run) Members() Members { return Members{r} }

// List returns the members according to one node.
func (m Members) List(ctx context.Context, node string) ([]clusters.Member, error) {
	list, err := m.run.Can.Membership.Members(ctx, m.run.Hosts, node)
	if err == nil && m.run.History != nil {
		m.run.memberLists.note(m.run.History, node, list)
		m.run.judgeList(list)
	}
	return list, err
}

// Change makes changes at once.
func (m Members) Change(ctx context.Context, changes ...clusters.MemberChange) error {
	r := m.run
	ctx = m.passInterception(ctx)
	began := r.Clock.Now()
	watched, unanswered := answers.WatchMissing(ctx)
	for _, change := range changes {
		r.watch.tell(func(w *statuses.Watcher) { w.BeginChange(change.Node) })
	}
	end := r.requested.begin(changes)
	err := r.Can.Membership.Change(watched, r.Hosts, changes...)
	r.requested.note(changes, err, unanswered() || r.Clock.Now()-began > slowChange)
	end()
	for _, change := range changes {
		r.watch.tell(func(w *statuses.Watcher) { w.EndChange(change.Node) })
	}
	if err == nil && !r.Traits.IsSelfManaged() {
		r.demandChange(ctx, changes)
	}
	return err
}

// Limits returns the changes that the system cannot make.
func (m Members) Limits() clusters.MemberLimits {
	limits := m.run.Can.MemberLimits
	limits.NoDemotion = !m.run.canDemote()
	return limits
}

// Transfer makes a node the leader.
func (m Members) Transfer(ctx context.Context, to string) error {
	return m.run.Can.Membership.Transfer(m.passInterception(ctx), m.run.Hosts, to)
}

// interception is a script's wish to act just before the next request to a leader.
type interception struct {
	leader string
	before func(context.Context)
}

// intercept implements [moves.Cluster].Intercept.
func (m Members) intercept(leader string, before func(context.Context)) (end func()) {
	m.run.interception.Store(&interception{leader, before})
	return func() { m.run.interception.Store(nil) }
}

// passInterception returns the context for a request. If a script intercepts it, it lists the members for the adapter,
// and then waits for the script.
func (m Members) passInterception(ctx context.Context) context.Context {
	i := m.run.interception.Swap(nil)
	if i == nil {
		return ctx
	}
	known := m.listsOf(ctx, i.leader)
	i.before(ctx)
	return listed.With(ctx, known)
}

func (m Members) listsOf(ctx context.Context, nodes ...string) listed.Lists {
	known := make(listed.Lists)
	for _, node := range nodes {
		known[node], _ = m.List(ctx, node) // without a list the adapter asks again
	}
	return known
}

// prepareRemovals implements [moves.Cluster].PrepareRemovals.
func (m Members) prepareRemovals(ctx context.Context, leaders []string) (remove func(context.Context, string)) {
	known := m.listsOf(ctx, leaders...)
	return func(ctx context.Context, node string) {
		removal := clusters.MemberChange{Op: clusters.RemoveMember, Node: node}
		_ = m.Change(listed.With(ctx, known), removal) // a correct leader may refuse it
	}
}

// checkList compares the list of one node with the requests. Without an answer the error is errUndecided.
func (r *Run) checkList(ctx context.Context, node string) error {
	return r.checkListAbout(ctx, node, r.Nodes)
}

func (r *Run) checkListAbout(ctx context.Context, node string, about []string) error {
	list, err := r.Members().List(ctx, node)
	if err != nil {
		return errUndecided
	}
	if err := r.requested.compare(about, list); err != nil {
		members := cmp.Or(membership.Describe(list), "no members at all")
		return fmt.Errorf("on %s %w (it lists %s)", node, err, members)
	}
	return nil
}

// checkAnyList returns nil if any node lists the requested members. A node that the changes have added, or that is
// removed, cannot lead, so it need not answer.
func (r *Run) checkAnyList(ctx context.Context, changes []clusters.MemberChange) error {
	ctx, cancel := r.Clock.WithCancel(ctx)
	defer cancel()
	nodes := r.Nodes
	results := make([]error, len(nodes))
	_ = clock.Each(ctx, r.Clock, nodes, func(ctx context.Context, node string) error {
		err := r.checkList(ctx, node)
		results[slices.Index(nodes, node)] = err
		if err == nil {
			cancel()
		}
		return nil
	})
	if slices.Contains(results, nil) {
		return nil
	}
	mismatch := errUndecided
	for i, node := range slices.Backward(nodes) {
		added := slices.ContainsFunc(changes, func(c clusters.MemberChange) bool {
			return c.Node == node && (c.Op == clusters.AddVoter || c.Op == clusters.AddLearner)
		})
		switch {
		case added || r.requested.is(node, faultspec.Removed):
		case errors.Is(results[i], errUndecided):
			return errUndecided
		default:
			mismatch = results[i]
		}
	}
	return mismatch
}

// demandChange checks an acknowledged change before the nemesis corrects its result. Any node may lag, but not a
// leader that has committed a later write. That is tried twice, because a leader that restarts lags again.
func (r *Run) demandChange(ctx context.Context, changes []clusters.MemberChange) {
	since := r.History.Elapsed()
	err := r.checkAnyList(ctx, changes)
	end := r.Clock.Now() + changeGrace
	for err != nil && r.Clock.Now() < end && clock.Sleep(ctx, r.Clock, probePause) {
		err = r.checkAnyList(ctx, changes)
	}
	for try := 0; try < 2 && err != nil && !errors.Is(err, errUndecided); try++ {
		err = errUndecided
		if r.demandAnyWrite(ctx, r.Nodes, 0) == nil {
			err = r.checkAnyList(ctx, changes)
		}
	}
	nodes := slices.Compact(lists.Map(changes, func(c clusters.MemberChange) string { return c.Node }))
	demand := histories.Event{Key: histories.MembersChanged, Node: strings.Join(nodes, " and "), Since: since}
	r.recordDemand(ctx, demand, err)
}

// probeMembers demands that every node lists the requested members, and that a learner catches up. The learners of a
// schedule are too short-lived for that, so it demotes a node of its own. It reports whether all nodes still vote.
func (r *Run) probeMembers(ctx context.Context) bool {
	if r.Traits.IsSelfManaged() {
		return true
	}
	nodes := r.Nodes
	changed, hadLearner := r.requested.summary()
	for _, node := range nodes {
		check := func() error { return r.checkList(ctx, node) }
		if len(changed) > 0 && !r.demandSoon(ctx, histories.MembersHealed, node, r.probeLimit(), check) {
			return false
		}
	}
	leader, _ := r.Observer.Leader()
	at := slices.IndexFunc(nodes, func(node string) bool { return node != leader && r.requested.states(node) != nil })
	wantsLearner := hadLearner || r.ProbeEachNode
	if !wantsLearner || !r.canDemote() || len(nodes) < 3 || at < 0 {
		return true
	}
	change := func(op clusters.MemberOp) bool {
		ctx, cancel := r.Clock.WithTimeout(ctx, r.probeLimit())
		defer cancel()
		return r.Members().Change(ctx, clusters.MemberChange{Op: op, Node: nodes[at]}) == nil
	}
	Observed(r.History, evidence.Request(evidence.DemotionRequested, nodes[at]))
	return change(clusters.DemoteMember) && r.demandWrite(ctx, histories.WriteHealed, "", nodes) &&
		r.demandCatchUp(ctx, nodes[at]) && change(clusters.PromoteMember)
}

// describeList returns the members that a node lists, in the order of their names; "" without an answer.
func (r *Run) describeList(ctx context.Context, node string) string {
	list, err := r.Members().List(ctx, node)
	if err != nil {
		return ""
	}
	return describeMembers(list)
}

// demandMembersUnder demands that a leader lists the requested members, and that some of its followers list the same.
// They must agree even about a change without an answer, because they have the same log. A node need not answer.
func (r *Run) demandMembersUnder(ctx context.Context, leader string, followers []string) bool {
	if r.Traits.IsSelfManaged() {
		return true
	}
	known := lists.Filter(r.Nodes, func(node string) bool { return r.IsChangedAside == nil || !r.IsChangedAside(node) })
	return r.demandSoon(ctx, histories.MembersLed, leader, r.RecoveryLimit, func() error {
		if err := r.checkListAbout(ctx, leader, known); err != nil && !errors.Is(err, errUndecided) {
			return err
		}
		own := r.describeList(ctx, leader)
		for _, follower := range followers {
			if other := r.describeList(ctx, follower); own != "" && other != "" && other != own {
				return fmt.Errorf("%s lists %s, but its follower %s lists %s", leader, own, follower, other)
			}
		}
		return nil
	})
}

func (r *Run) canDemote() bool {
	hasRequest := r.Can.Demotes || !r.Can.SingleChanges
	return r.Can.Membership != nil && hasRequest && !r.Can.MemberLimits.NoDemotion
}

// demandCatchUp demands that a learner applies what the most advanced node has applied now. A learner that is slow
// but makes progress is not accused.
func (r *Run) demandCatchUp(ctx context.Context, learner string) bool {
	for _, applied := range []indexSource{r.appliedByStatus, r.appliedByState} {
		var goal uint64
		for _, node := range r.Nodes {
			index, _ := applied(ctx, node) // 0 without an answer
			goal = max(goal, index)
		}
		if goal == 0 {
			continue
		}
		return r.demandSoon(ctx, histories.LearnerCatchUp, learner, r.probeLimit(), r.progressTo(ctx, learner, goal, applied))
	}
	return true
}

// indexSource asks a node how far it has got.
type indexSource func(ctx context.Context, node string) (uint64, error)

// progressTo returns a check that a node has reached an index. It is undecided while the node makes progress.
func (r *Run) progressTo(ctx context.Context, node string, goal uint64, indexOf indexSource) func() error {
	reached, _ := indexOf(ctx, node)
	advanced := r.Clock.Now()
	return func() error {
		index, err := indexOf(ctx, node)
		if index > reached {
			reached = index
			advanced = r.Clock.Now()
		}
		switch {
		case index >= goal:
			return nil
		case err != nil || r.Clock.Now()-advanced < r.probeLimit()/2:
			return errUndecided
		}
		return fmt.Errorf("it stays at index %d, and other nodes have applied %d", index, goal)
	}
}

func (r *Run) appliedByStatus(ctx context.Context, node string) (uint64, error) {
	if r.Can.Status == nil {
		return 0, errUndecided
	}
	if status, err := r.poll(ctx, node); err == nil {
		for _, g := range status.EachGroup() { // a group that lags keeps the sum below that of another node
			status.Applied += g.Applied
		}
		return status.Applied, nil
	}
	return 0, errUndecided
}

func (r *Run) appliedByState(ctx context.Context, node string) (uint64, error) {
	if r.Can.State == nil {
		return 0, errUndecided
	}
	state, err := r.stateOf(ctx, node)
	for _, g := range state.Groups {
		state.At += g.At
	}
	return state.At, err
}

// demandSoon repeats a check until it succeeds or the limit is over, and records its last result.
func (r *Run) demandSoon(ctx context.Context, key, node string, limit time.Duration, check func() error) bool {
	demand := histories.Event{Key: key, Node: node, Since: r.History.Elapsed()}
	end := r.Clock.Now() + limit
	for {
		last := r.Clock.Now() > end
		if err := check(); err == nil || last {
			return r.recordDemand(ctx, demand, err)
		}
		if !clock.Sleep(ctx, r.Clock, probePause) {
			return false
		}
	}
}
