package phases

import (
	"cmp"
	"context"
	"fmt"
	"path"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/run/checks"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// keyScanner is a [Cluster] that can find the keys of a script in the files of its nodes.
type keyScanner interface {
	// LookAtKeys is a [follow.Source].
	LookAtKeys(ctx context.Context, skipped map[string]int) map[string]keyscan.Report
}

// playScript plays the script of the schedule in place of the workload.
func (r *Run) playScript(ctx, working context.Context) error {
	script := r.cluster.Script()
	rule, known := rules.Named(script.Rule)
	if !known {
		return fmt.Errorf("there is no rule %q", script.Rule)
	}
	// A script reads mostly at leaders, so its answers would suggest that every node always serves.
	guess := r.Env.Followers.Get()
	defer r.Env.Followers.Update(func(f *clientloop.Followers) { *f = guess })
	callers := r.Env.Loop.NewCallers()
	defer callers.Close(r.Env.Nodes...)
	scene := r.forScript(script, callers)
	rule = rule.With(script.May)
	rule.Describe(&scene)
	player := moves.New(scene)
	r.Env.Loop.Generator = scriptedReads{r.Env.Loop.Generator, player}
	r.Env.IsScripted = true
	working, cancel := context.WithTimeout(working, r.Env.End-r.Env.History.Elapsed())
	defer cancel()
	playing := clock.Start(working, r.Env.Clock, func(ctx context.Context) error {
		return player.Play(ctx, rule.Script, rule.Rounds, rule.Repeats)
	})
	return r.clients.AwaitReturn(ctx, working, playing)
}

// awaitsSnapshots reports whether the run has a script that looks for snapshots in the logs of the nodes.
func (r *Run) awaitsSnapshots() bool {
	script := r.cluster.Script()
	return script != nil && rules.AwaitsSnapshots(script.Rule)
}

// scriptedReads makes the final reads cover the keys that a script has written, instead of the workload's keys.
type scriptedReads struct {
	workloads.Generator
	player *moves.Player
}

func (s scriptedReads) Final() []workloads.Op { return s.player.Clients.FinalReads() }

// forScript returns the cluster as the moves of a script need it.
func (r *Run) forScript(script *schedule.Script, callers *clientloop.Callers) moves.Cluster {
	env := r.Env
	c := moves.Cluster{
		Nodes: env.Nodes, Clock: env.Clock, Seed: env.Seed, Callers: callers, Perform: r.cluster.Perform,
		Marks:    marks.ForScript(env.Workload, env.Can.Queues),
		Election: script.Election, OpTimeout: env.OpTimeout, Patience: env.DemandLimit(), TimeLimit: env.End,
		Resets: script.Resets, Options: script.May, StatusAdvice: env.Can.StatusAdvice, NeverLead: env.Traits.NeverLead,
		Follow: r.lookAtKeys, Recorded: env.Observer.Latest, Snapshots: &r.snapshotLog,
		OnlyLeaderWrites: env.Followers.Get().Refuse, Record: func(e histories.Event) { env.Record(e) },
		AllVote: env.NeedsMajority(), OtherQuorums: env.OtherQuorums(),
		CountsAllVotes: r.unasked.CountsAllVotes, ReviewVoters: r.unasked.ReviewNode,
		RemovesDuplicates: env.Traits.RemovesDuplicates, HoldProbes: r.Starter.HoldProbes,
		Demands: moves.Demands{
			IdleCatchUp: checks.Idle{Env: env}.DemandCatchUp,
			Rejoin:      checks.Rejoins{Env: env, Members: r.Members}.Demand,
			SameState:   checks.Untouched{Env: env}.CompareStates,
			Read:        checks.Untouched{Env: env}.DemandRead,
			BarrenTerms: checks.Untouched{Env: env}.ReportBarrenTerms,
		},
	}
	if env.Statuses.Ask != nil || env.ReadsLogs() {
		c.Status = r.latestStatus
		c.AsksNodes = env.Can.Status != nil || env.Can.ClientStatus && env.Groups.Count <= 1
		c.StaleStatuses = env.Can.Status == nil
	}
	if env.Can.Membership != nil {
		c.Transfer = r.Members.Transfer
		c.NoDemotion = !env.CanDemote()
		c.Members = r.Members.DescribeList
		c.PrepareRemovals = r.Members.PrepareRemovals
		c.Intercept = r.Members.Intercept
		c.Demands.Members = r.Members.DemandUnder
		c.Demands.CatchUp = r.Members.DemandCatchUp
	}
	if env.AnyMajorityServes() {
		c.Demands.Write = r.writes.FromQuorum
	}
	if registers, has := env.Workload.(interface{ Updates() []string }); has {
		c.Updates = registers.Updates()
	}
	return c
}

// latestStatus asks a node for its status if that is cheap, and otherwise returns what the observer knows.
func (r *Run) latestStatus(ctx context.Context, node string) histories.Status {
	status := histories.Status{Up: true}
	if r.Env.Can.Status != nil {
		status = r.Env.Statuses.Current(ctx, node)
		if status.Groups == nil {
			return status
		}
	}
	if polled := r.Env.Observer.Latest(node); r.Env.Can.ClientStatus && polled.Groups == nil {
		return polled
	}
	if r.Env.Leader() == node {
		status.Role = "leader"
	}
	return status
}

// followKeys begins to look for the keys of the run's script in the files of the nodes. The function stop takes the
// last look.
func (r *Run) followKeys(ctx context.Context) (stop func()) {
	cluster, can := r.cluster.(keyScanner)
	if !can || r.cluster.Script() == nil {
		return func() {}
	}
	r.scriptKeys = follow.NewCollector(r.Env.Nodes, cluster.LookAtKeys, r.Env.History.Elapsed)
	record := r.Env.Loop.Record
	r.Env.Loop.Record = func(e histories.Event) histories.Event {
		r.scriptKeys.Note(e)
		return record(e)
	}
	r.scriptKeys.Look(ctx)
	// The first look was slow, and so has said little about the offsets of the clocks.
	r.scriptKeys.Look(ctx)
	return func() { r.scriptKeys.Look(context.WithoutCancel(ctx)) }
}

// lookAtKeys looks at the files of all nodes, and then returns [Run.Followed]. It is safe for concurrent use.
func (r *Run) lookAtKeys(ctx context.Context) *follow.Record {
	if r.scriptKeys != nil {
		r.scriptKeys.Look(ctx)
	}
	return r.Followed()
}

// Followed returns what the files of the nodes have shown of the script's keys so far, or nil if nobody looks at them.
// Later looks do not change the result.
func (r *Run) Followed() *follow.Record {
	if r.scriptKeys == nil {
		return nil
	}
	return r.scriptKeys.Record()
}

// FilesWithKeys returns where a node's process may store keys, which is its data directory or else the directory of its
// host. Files that it writes only for the checker are left out.
func FilesWithKeys(host clusters.Host, process clusters.Process, can *systems.Capabilities) keyscan.Directory {
	ignored := []string{process.Log, process.Trace, process.Rotate, process.Fsyncs}
	if can.Messages != "" {
		ignored = append(ignored, path.Join(host.Dir(), can.Messages))
	}
	if can.Artifacts != nil {
		for name := range can.Artifacts(host.Name()) {
			ignored = append(ignored, path.Join(host.Dir(), name))
		}
	}
	return keyscan.DirectoryOf(cmp.Or(process.Data, host.Dir()), ignored...)
}
