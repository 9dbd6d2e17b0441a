package harness

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/faultspec"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/membership"
)

// requestedMembers has the members that the acknowledged changes have asked for.
type requestedMembers struct {
	mu   sync.Mutex
	last map[string]clusters.MemberOp // the last acknowledged change of a node; without one it is a voter
	// unsure has the nodes with a request that may have had no answer. It can take effect at any later time, so nothing
	// is demanded of them.
	unsure     map[string]bool
	hadLearner bool
}

const (
	slowChange  = time.Second     // a change that takes longer may have repeated a request after a timeout
	changeGrace = 2 * time.Second // for any node to list an acknowledged change, before a write shows that one must
)

// statesAfter has what a node may be after a change. A new voter may begin as a learner, until it has caught up.
var statesAfter = map[clusters.MemberOp][]faultspec.State{
	clusters.AddVoter: {faultspec.Voter, faultspec.Learner}, clusters.PromoteMember: {faultspec.Voter},
	clusters.AddLearner: {faultspec.Learner}, clusters.DemoteMember: {faultspec.Learner},
	clusters.RemoveMember: {faultspec.Removed},
}

// note records the result of a change. repeated: it may have had a request without an answer.
func (r *requestedMembers) note(changes []clusters.MemberChange, err error, repeated bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last == nil {
		r.last, r.unsure = make(map[string]clusters.MemberOp), make(map[string]bool)
	}
	for _, change := range changes {
		if err == nil {
			r.last[change.Node] = change.Op
			r.hadLearner = r.hadLearner || statesAfter[change.Op][0] == faultspec.Learner
		}
		if err == nil && repeated || err != nil && histories.Outcome(err) != histories.Fail {
			r.unsure[change.Node] = true
		}
	}
}

// states returns what a node may be, the requested state first; nil if it may be anything.
func (r *requestedMembers) states(node string) []faultspec.State {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch op, changed := r.last[node]; {
	case r.unsure[node]:
		return nil
	case changed:
		return statesAfter[op]
	}
	return statesAfter[clusters.PromoteMember]
}

// summary returns the nodes that were changed, and whether any was a learner at some time.
func (r *requestedMembers) summary() (changed []string, hadLearner bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.last)), r.hadLearner
}

func (r *requestedMembers) is(node string, state faultspec.State) bool {
	return slices.Equal(r.states(node), []faultspec.State{state})
}

func (r *requestedMembers) learners() []string {
	changed, _ := r.summary()
	return lists.Filter(changed, func(node string) bool { return r.is(node, faultspec.Learner) })
}

// compare returns an error if a list contradicts the requests.
func (r *requestedMembers) compare(nodes []string, list []clusters.Member) error {
	for _, node := range nodes {
		is, want := faultspec.Removed, r.states(node)
		own := lists.Filter(list, func(m clusters.Member) bool { return m.Node == node })
		if len(own) > 0 && own[0].Voter {
			is = faultspec.Voter
		} else if len(own) > 0 {
			is = faultspec.Learner
		}
		switch {
		case want == nil, slices.ContainsFunc(own, func(m clusters.Member) bool { return m.Joint }):
		case len(own) > 1:
			return fmt.Errorf("%s is %d members", node, len(own))
		case !slices.Contains(want, is):
			return fmt.Errorf("%s is %s, but should be %s", node, is, want[0])
		}
	}
	return nil
}

// checkList compares the list of one node with the requests. Without an answer the error is errUndecided.
func (d *deployment) checkList(ctx context.Context, node string) error {
	list, err := d.members().List(ctx, node)
	if err != nil {
		return errUndecided
	}
	if err := d.requested.compare(d.cluster.Nodes(), list); err != nil {
		return fmt.Errorf("on %s %w (it lists %s)", node, err, membership.Describe(list))
	}
	return nil
}

// checkAnyList returns nil if any node lists the requested members. A node that the changes have added, or that is
// removed, cannot lead, so it need not answer.
func (d *deployment) checkAnyList(ctx context.Context, changes []clusters.MemberChange) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	nodes := d.cluster.Nodes()
	results := make([]error, len(nodes))
	var asking sync.WaitGroup
	for i, node := range nodes {
		asking.Go(func() {
			if results[i] = d.checkList(ctx, node); results[i] == nil {
				cancel()
			}
		})
	}
	if asking.Wait(); slices.Contains(results, nil) {
		return nil
	}
	mismatch := errUndecided
	for i, node := range slices.Backward(nodes) {
		added := slices.ContainsFunc(changes, func(c clusters.MemberChange) bool {
			return c.Node == node && (c.Op == clusters.AddVoter || c.Op == clusters.AddLearner)
		})
		switch {
		case added || d.requested.is(node, faultspec.Removed):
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
func (d *deployment) demandChange(ctx context.Context, changes []clusters.MemberChange) {
	since := d.run.recorder.Elapsed()
	err := d.checkAnyList(ctx, changes)
	for end := time.Now().Add(changeGrace); err != nil && time.Now().Before(end) && control.Sleep(ctx, probePause); {
		err = d.checkAnyList(ctx, changes)
	}
	for try := 0; try < 2 && err != nil && !errors.Is(err, errUndecided); try++ {
		if err = errUndecided; d.write(ctx, d.cluster.Nodes(), 0, anyWrite) == nil {
			err = d.checkAnyList(ctx, changes)
		}
	}
	nodes := slices.Compact(lists.Map(changes, func(c clusters.MemberChange) string { return c.Node }))
	d.recordProbe(histories.MembersChanged, strings.Join(nodes, " and "), since, err)
}

// probeMembers demands that every node lists the requested members, and that a learner catches up. The learners of a
// schedule are too short-lived for that, so it demotes a node of its own. It reports whether all nodes still vote.
func (p prober) probeMembers(ctx context.Context) bool {
	nodes := p.cluster.Nodes()
	changed, hadLearner := p.requested.summary()
	for _, node := range nodes {
		if len(changed) > 0 && !p.await(ctx, histories.MembersHealed, node, func() error { return p.checkList(ctx, node) }) {
			return false
		}
	}
	demotes := p.can.Membership != nil && (!p.can.SingleChanges || p.can.Demotes)
	leader, _, _ := p.observer.Leader()
	at := slices.IndexFunc(nodes, func(node string) bool { return node != leader && p.requested.states(node) != nil })
	if !demotes || !hadLearner && !p.run.plan.ProbeEachNode || len(nodes) < 3 || at < 0 {
		return true
	}
	change := func(op clusters.MemberOp) bool {
		ctx, cancel := context.WithTimeout(ctx, p.limit)
		defer cancel()
		return p.members().Change(ctx, clusters.MemberChange{Op: op, Node: nodes[at]}) == nil
	}
	return change(clusters.DemoteMember) && p.demandWrite(ctx, histories.WriteHealed, "", nodes) &&
		p.demandCatchUp(ctx, nodes[at]) && change(clusters.PromoteMember)
}

// demandCatchUp demands that a learner applies what the most advanced node has applied now. A learner that is slow
// but makes progress is not accused.
func (p prober) demandCatchUp(ctx context.Context, learner string) bool {
	for _, applied := range []func(context.Context, string) (uint64, error){p.appliedByStatus, p.appliedByState} {
		var goal uint64
		for _, node := range p.cluster.Nodes() {
			index, _ := applied(ctx, node) // 0 without an answer
			goal = max(goal, index)
		}
		if goal == 0 {
			continue
		}
		first, _ := applied(ctx, learner)
		advanced := time.Now()
		return p.await(ctx, histories.LearnerCatchUp, learner, func() error {
			index, err := applied(ctx, learner)
			if index > first {
				first, advanced = index, time.Now()
			}
			switch {
			case index >= goal:
				return nil
			case err != nil || time.Since(advanced) < p.limit/2:
				return errUndecided
			}
			return fmt.Errorf("it stays at index %d, and other nodes have applied %d", index, goal)
		})
	}
	return true
}

func (p prober) appliedByStatus(ctx context.Context, node string) (uint64, error) {
	if p.can.Status == nil {
		return 0, errUndecided
	}
	if status := p.observer.poll(ctx, node); status.Up {
		for _, g := range status.EachGroup() { // a group that lags keeps the sum below that of another node
			status.Applied += g.Applied
		}
		return status.Applied, nil
	}
	return 0, errUndecided
}

func (p prober) appliedByState(ctx context.Context, node string) (uint64, error) {
	if p.can.State == nil {
		return 0, errUndecided
	}
	ctx, cancel := context.WithTimeout(ctx, stateTimeout)
	defer cancel()
	state, err := p.can.State(ctx, p.cluster, node)
	for _, g := range state.Groups {
		state.At += g.At
	}
	return state.At, err
}

// await repeats a check until it succeeds or the limit is over, and records its last result.
func (p prober) await(ctx context.Context, key, node string, check func() error) bool {
	since, end := p.run.recorder.Elapsed(), time.Now().Add(p.limit)
	for {
		last := time.Now().After(end)
		if err := check(); err == nil || last {
			return p.recordProbe(key, node, since, err)
		}
		if !control.Sleep(ctx, probePause) {
			return false
		}
	}
}
