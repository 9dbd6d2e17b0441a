package phases

import (
	"context"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/leaders"
	"github.com/capsize-raft/capsize/internal/run/load"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/workloads"
)

// scriptedCluster is a [Cluster] whose faults a script can choose.
type scriptedCluster interface {
	// Script returns the script of the schedule, or nil.
	Script() *schedule.Script
	// Perform is that of [moves.Cluster]. It may be called while [Cluster].Inject runs its work, also without a script.
	Perform(step schedule.Step, listen func(histories.Event)) (end func())
}

// transparentCluster is the [Cluster] of reference nodes, which knows their statuses without a request.
type transparentCluster interface {
	Status(node string) histories.Status
}

// work runs the script of the schedule, or else the clients of the workload.
func (r *Run) work(ctx, working context.Context, loop *clientloop.Loop) error {
	cluster, can := r.Cluster.(scriptedCluster)
	if !can || cluster.Script() == nil {
		r.addExtraClients(loop)
		return r.runClients(ctx, working, loop)
	}
	script := cluster.Script()
	rule, known := rules.Named(script.Rule)
	if !known {
		return fmt.Errorf("there is no rule %q", script.Rule)
	}
	// A script reads mostly at leaders, so its answers would suggest that every node always serves.
	guess := r.followers.guess.Get()
	defer r.followers.guess.Update(func(f *leaders.Followers) { *f = guess })
	callers := loop.NewCallers()
	defer callers.Close(r.Nodes...)
	scene := r.forScript(cluster, callers)
	rule.With(script.May).Describe(&scene)
	player := moves.New(scene)
	loop.Generator = scriptedReads{loop.Generator, player}

	working, cancel := r.Clock.WithTimeout(working, r.End-r.History.Elapsed())
	defer cancel()
	playing := clock.Start(working, r.Clock, func(ctx context.Context) error {
		return player.Play(ctx, rule.Script, rule.Rounds, rule.Repeats)
	})
	return r.awaitClients(ctx, working, playing)
}

// AwaitsSnapshots reports whether the script of the run looks for snapshots in the logs of the nodes, so that
// [Run.Logged] needs their lines.
func (r *Run) AwaitsSnapshots() bool {
	cluster, can := r.Cluster.(scriptedCluster)
	return can && cluster.Script() != nil && rules.AwaitsSnapshots(cluster.Script().Rule)
}

// addExtraClients adds the extra clients to a loop that has not started, if the plan has them.
func (r *Run) addExtraClients(loop *clientloop.Loop) {
	if !r.ExtraClients {
		return
	}
	extra := load.ExtraClients{
		Nodes: r.Nodes, Clients: r.Clients, OpTimeout: r.OpTimeout, Crashes: r.Observer.crashes.Load,
		Leader: func() string {
			leader, _ := r.Observer.Leader()
			return leader
		},
	}
	loop.Threads = extra.Threads()
	loop.Generator = extra.Beside(loop.Generator)
}

// scriptedReads replaces the final reads of a workload by those of the keys that a script has written.
type scriptedReads struct {
	workloads.Generator
	player *moves.Player
}

func (s scriptedReads) Final() []workloads.Op { return s.player.FinalReads() }

// forScript returns the cluster as the moves of a script need it.
func (r *Run) forScript(cluster scriptedCluster, callers *clientloop.Callers) moves.Cluster {
	followers, _ := r.followers.result()
	c := moves.Cluster{
		Nodes: r.Nodes, Clock: r.Clock, Seed: r.ProbeSeed, Callers: callers, Perform: cluster.Perform,
		Marks:    marks.In(r.Workload.Name(), r.Can.Queues),
		Election: cluster.Script().Election, OpTimeout: r.OpTimeout, Patience: r.probeLimit(), TimeLimit: r.End,
		Resets: cluster.Script().Resets, Options: cluster.Script().May,
		StatusAdvice: r.Can.StatusAdvice, NeverLead: r.Traits.NeverLead,
		Follow: r.Follow, Recorded: r.Observer.latestOf, Snapshots: &r.Observer.transfers,
		OnlyLeaderWrites: followers.Refuse, Record: func(e histories.Event) { Observed(r.History, e) },
	}
	if transparent, is := r.Cluster.(transparentCluster); is {
		c.Status = func(_ context.Context, node string) histories.Status { return transparent.Status(node) }
		c.IsReference = true
		c.AsksNodes = true
	} else if r.status.ask != nil || r.ReadsLogs() {
		c.Status = r.latestStatus
		c.AsksNodes = r.Can.Status != nil || r.Can.ClientStatus && r.Groups.Count <= 1
	}
	if r.Can.Membership != nil {
		c.Transfer = r.Members().Transfer
		c.NoDemotion = !r.canDemote()
		c.Members = r.describeList
		c.PrepareRemovals = r.Members().prepareRemovals
		c.Intercept = r.Members().intercept
		c.Demands.Members = r.demandMembersUnder
		c.Demands.CatchUp = r.demandCatchUp
	}
	c.AllVote = r.needsMajority()
	c.OtherQuorums = r.otherQuorums()
	c.CountsAllVotes = r.countsAllVotes
	c.ReviewVoters = r.reviewVoters
	if r.anyMajorityServes() {
		c.Demands.Write = r.demandNeeding
	}
	if registers, has := r.Workload.(interface{ Updates() []string }); has {
		c.Updates = registers.Updates()
	}
	return c
}

// anyMajorityServes reports whether the system promises that, so that each node has a vote and a copy of every key.
func (r *Run) anyMajorityServes() bool {
	hasAllCopies := r.Copies == 0 || r.Copies >= len(r.Nodes)
	return hasAllCopies && r.ServeWithin > 0 && r.neverLeading() == 0
}

// needsMajority reports whether a commit is known to need a majority of the voters.
func (r *Run) needsMajority() bool {
	if r.otherQuorums() != "" {
		return false
	}
	return r.anyMajorityServes() || r.Traits.IsSelfManaged() && r.neverLeading() == 0
}

// otherQuorums implements [moves.Cluster].OtherQuorums.
func (r *Run) otherQuorums() string {
	switch {
	case r.Traits.FlexibleQuorums:
		return "the system declares `flexible-quorums`"
	case r.Consistency == consistency.Eventual:
		return "the system promises only eventual consistency"
	case r.Traits.IsSelfManaged() && r.Can.Membership == nil:
		return "the system manages its members, and its file has no `members.list`"
	case !r.Traits.IsSelfManaged() && r.Copies > 0 && r.Copies < len(r.Nodes):
		return "not every node has a vote"
	}
	return ""
}

// demandNeeding asks each node of a quorum that has been silent for a write once more, and records the result.
func (r *Run) demandNeeding(ctx context.Context, needed string, quorum []string, silence time.Duration) {
	demand := histories.Event{Key: histories.WriteNeeding, Node: needed, Since: r.History.Elapsed() - silence}
	err := r.demandAnyWrite(ctx, quorum, 0)
	if err != nil {
		err = fmt.Errorf("only %s were connected: %w", lists.And(quorum), err)
	}
	r.recordDemand(ctx, demand, err)
}

// latestStatus asks a node for its status if that is cheap, and otherwise returns what the observer knows. It records
// nothing, because the history must have the statuses of a node in the order in which the node has given them.
func (r *Run) latestStatus(ctx context.Context, node string) histories.Status {
	status := histories.Status{Up: true}
	if r.Can.Status != nil {
		status = r.currentStatus(ctx, node)
		if status.Groups == nil {
			return status
		}
	}
	if polled := r.Observer.latestOf(node); r.Can.ClientStatus && polled.Groups == nil {
		return polled
	}
	if leader, _ := r.Observer.Leader(); leader == node {
		status.Role = "leader"
	}
	return status
}
