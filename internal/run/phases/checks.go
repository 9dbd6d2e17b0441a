package phases

import (
	"context"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/checks"
	"github.com/capsize-raft/capsize/internal/run/disturb"
)

// A check examines the healed cluster, and reports whether the checks after it in its section may still run.
type check func(context.Context) bool

// checks returns all checks of the healed cluster, in their order.
//
// Raft repairs most damage at the next write, election or restart, and the evidence is then gone. So the checks that
// only read come first, then the checks that write, and the checks that inject faults come last.
func (r *Run) checks() []check {
	env := r.Env
	stuckKeys := &checks.StuckKeys{Env: env, Old: r.oldKeys}
	rejoin := checks.Rejoins{Env: env, Members: r.Members}
	allDemandsMet := func(context.Context) bool { return !env.Demands.AnyUnmet() }
	if len(env.Questions) > 0 {
		// The run is the control of another one, and has already answered its questions.
		return nil
	}
	return []check{
		// These two settle which nodes have to answer the final reads.
		step(r.replicas.RestoreAll),
		step(r.followers.Review),
		r.finalReads.Run,

		// The groups are written to before the states are compared, because the followers of an idle group may lag until
		// its next write.
		section(env.MayProbe,
			step(r.groups.DemandWrites),
			step(r.recreate.AfterHealing),
		),
		step(r.preload.Read),
		section(env.MayProbe, step(r.groups.DemandLeaders)),
		checks.States{Env: env}.Run,

		// From here on the checks write. If that changes a key of the workload, the old keys must be read first.
		when(func() bool { return env.ProbeRepeatsUpdate }, step(r.oldKeys.Run)),
		step(r.statuses.TestIndexes),

		// An application's answers are judged before the faults of other checks can repair one of its nodes.
		step(r.changes.Run),
		checks.Failovers{Env: env, Members: r.Members}.Run,

		// This does not wait for the next section, which is skipped if the unfinished change keeps a node down.
		step(r.Members.DemandJointLeft),

		// Each of these relies on the ones before it, so the first failure ends the section.
		section(r.writes.IsDue,
			r.withProbeFaults(checks.CheckAfterIdling),
			r.writes.AfterHealing,
			checks.OneCluster{Env: env, Members: r.Members, StartWasDisturbed: r.FirstStart.FaultTime > 0}.Run,
			r.Members.AfterHealing,
			rejoin.IfStateLags,

			// A new leader may release a stuck key, so the keys come before the leader changes. But the history lacks the
			// writes to stuck keys, so they have to wait if the final reads are going to be repeated.
			when(func() bool { return !env.SeeksLatentDamage() || !env.ReadsAreLatest() },
				step(r.oldKeys.Run), step(stuckKeys.Run), allDemandsMet),
			r.writes.WithEachNode,

			// The absences come first, because a new leader would repair a follower that the current one neglects. The limits
			// come last, because their large values slow down every later restart.
			r.withProbeFaults(checks.BeginLatent,
				checks.Absences,
				checks.CheckStableLeader,
				checks.ReadFromEachLeader,
				checks.ReadAfterRestart,
				checks.FewVoters,
				checks.Limits,
			),

			// This may wait for the next polls, so it comes after the faults, whose times a saved test must keep.
			rejoin.IfStatusLags,
		),

		// The keys are checked now unless that has happened above, and the preload must have survived all other checks.
		step(r.oldKeys.Run),
		step(stuckKeys.Run),
		step(r.preload.ReadAgain),
		when(env.SeeksLatentDamage, step(r.changes.Run)),
		step(r.changes.AtLoneLeader),
	}
}

// runInOrder runs checks until one reports false, and reports whether none did.
func runInOrder(ctx context.Context, checks []check) bool {
	return lists.All(checks, func(c check) bool { return c(ctx) })
}

// step returns a check that never keeps the later checks from running.
func step(run func(context.Context)) check {
	return func(ctx context.Context) bool {
		run(ctx)
		return true
	}
}

// section groups checks, so that one which reports false ends only this group.
func section(checks ...check) check {
	return step(func(ctx context.Context) { runInOrder(ctx, checks) })
}

// when skips checks unless a condition holds at their turn.
func when(holds func() bool, checks ...check) check {
	return func(ctx context.Context) bool { return !holds() || runInOrder(ctx, checks) }
}

// withProbeFaults runs checks in one session with the faults of --probe-faults. Without such faults it skips them.
func (r *Run) withProbeFaults(checks ...disturb.Check) check {
	return when(r.Env.SeeksLatentDamage, func(ctx context.Context) bool {
		return disturb.Run(ctx, r.Members, r.Env.ProbeFaults, checks...)
	})
}
