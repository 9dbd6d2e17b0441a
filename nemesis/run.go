package nemesis

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/lockstep/guest"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
	"github.com/capsize-raft/capsize/internal/nemesis/scheduler"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Run runs the schedule in real time, beginning now. It returns when all steps have ended and are healed. If ctx ends
// before, active faults are healed at once. The log has the result of each fault, failures included; Run returns an
// error only if the schedule is not valid. With a script or a feed it returns only after ctx has ended.
func (n *Nemesis) Run(ctx context.Context) error {
	if err := n.config.Schedule.Validate(n.config.Nodes, 0); err != nil {
		return err
	}
	n.mu.Lock()
	n.start = time.Now()
	n.run = ctx
	n.mu.Unlock()
	alarm := guest.NewAlarm(func() { wait.Notify(n.changed) })
	defer alarm.Close()
	watchCtx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	for watchesLogs := false; ctx.Err() == nil; {
		n.schedule(ctx, func(now time.Duration) {
			n.reveal(now)
			n.scheduler.Run(now)
		})
		if !watchesLogs && n.Known().WatchesLogs() {
			watchesLogs = true
			watching.Go(func() { n.watchLogs(watchCtx) })
		}
		if !n.awaitWork(ctx, alarm) {
			break
		}
	}
	n.schedule(ctx, func(now time.Duration) {
		n.reveal(histories.Forever)
		n.scheduler.Stop(now)
	})
	n.running.Wait()
	return nil
}

// newScheduler returns a scheduler without steps. It calls these functions with n.mu, so they must not wait.
func (n *Nemesis) newScheduler() *scheduler.Scheduler {
	return scheduler.New(n.config.Schedule, scheduler.Nemesis{
		Nodes: n.config.Nodes, Groups: n.config.Groups, Unhealed: n.activeStepsLocked, VerifiesLate: true,
		AwaitRecovery: n.awaitRecovery, Go: n.running.Go,
		Leader: func() (string, bool) { return n.leader, n.isBlind },
		Inject: func(s *scheduler.Step) { n.begin(n.steps[s.ID-1]) },
		Heal:   func(s *scheduler.Step) { n.steps[s.ID-1].end(cmp.Or(s.Cause, errTimeOver)) },
		Miss:   func(s *scheduler.Step, err error) { n.missed = append(n.missed, miss{s.Planned, err}) },
	})
}

// add adds a step. The caller holds n.mu.
func (n *Nemesis) add(given Step) *liveStep {
	s := new(liveStep)
	n.scheduler.Add(&s.Step, given)
	n.steps = append(n.steps, s)
	return s
}

// begin starts the goroutine of a step. The caller holds n.mu.
func (n *Nemesis) begin(s *liveStep) {
	planned := s.Planned
	n.active[s.ID] = planned
	n.began[s.ID] = planned
	ctx, end := context.WithCancelCause(n.run)
	s.end = end
	n.running.Go(func() { n.runStep(ctx, s, planned) })
}

// schedule calls a method of the scheduler that may begin steps. It asks for the leader and records without the lock,
// because both may cause a call of Observe, or wait for one.
func (n *Nemesis) schedule(ctx context.Context, method func(now time.Duration)) {
	leader, known := "", false
	if n.config.Leader != nil {
		leader, known = n.config.Leader(ctx)
	}
	if !known || !slices.Contains(n.config.Nodes, leader) {
		leader = ""
	}
	isBlind := n.config.InTurn != nil && n.config.InTurn()

	n.mu.Lock()
	n.leader = leader
	n.isBlind = isBlind
	if wait.Closed(n.kept) {
		n.scheduler.BeginNoMore()
	}
	method(n.elapsed())
	missed := n.missed
	n.missed = nil
	n.mu.Unlock()

	for _, m := range missed {
		n.failed(m.planned, m.err)
	}
}

// awaitWork waits until the scheduler may have something to do, or ctx ends. It reports false if it never will.
func (n *Nemesis) awaitWork(ctx context.Context, alarm *guest.Alarm) bool {
	n.mu.Lock()
	due := n.nextOfFeed()
	if at, more := n.scheduler.Next(); more {
		due = min(due, at)
	}
	isOver := n.scheduler.IsOver()
	now := n.elapsed()
	n.mu.Unlock()
	if isOver && n.config.Schedule.Script == nil && n.config.Feed == nil {
		return false
	}
	alarm.Set(due - now)
	select {
	case <-n.changed:
	case <-ctx.Done():
	}
	return true
}

// update changes the state of the scheduler, and lets Run act on that.
func (n *Nemesis) update(change func(now time.Duration)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change(n.elapsed())
	wait.Notify(n.changed)
}

// elapsed returns the time of the schedule, which is 0 until Run is called. The caller holds n.mu.
func (n *Nemesis) elapsed() time.Duration {
	if n.start.IsZero() {
		return 0
	}
	return time.Since(n.start)
}

// Observe begins and ends the steps that wait for an event. It can be called concurrently.
func (n *Nemesis) Observe(e schedule.Event) {
	if !n.hasTriggers.Load() {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.scheduler.Observe(n.elapsed(), e) {
		wait.Notify(n.changed)
	}
}

// Perform begins a valid step that the schedule does not have, such as one of its script, and returns a function that
// ends it early. Neither waits: listen gets each event of the step, and must not block. Perform does nothing after
// [Nemesis.Run] has returned, or its context has ended.
func (n *Nemesis) Perform(step Step, listen func(histories.Event)) (end func()) {
	var s *liveStep
	n.update(func(now time.Duration) {
		n.reveal(histories.Forever) // the steps of the schedule keep their numbers
		step.At = now
		s = n.add(step)
		s.IsUnplanned = true
		s.listen = listen
	})
	return func() { n.update(s.Shorten) }
}

// awaitRecovery returns when every node serves and has caught up, or when ctx ends.
func (n *Nemesis) awaitRecovery(ctx context.Context) {
	// The checks at the end of the run report the error.
	_ = wait.ForEach(n.config.Nodes, func(node string) error { return n.config.Ready(ctx, node) })
	if n.config.CatchUp != nil {
		n.config.CatchUp(ctx)
	}
}

// logPoll is how often the logs are read while a schedule has steps that wait for a line.
const logPoll = 50 * time.Millisecond

// watchLogs passes the lines that the processes log to Observe, until ctx ends.
func (n *Nemesis) watchLogs(ctx context.Context) {
	_ = wait.ForEach(n.config.Nodes, func(node string) error {
		next := int64(-1)
		for more := true; more; more = wait.Sleep(ctx, logPoll) {
			reply, err := control.Call(ctx, n.config.Controller, node, agent.Lines{
				Process: n.config.Processes[node].Name, From: next,
			})
			if err != nil {
				continue // the agent may be lost, which the controller reports
			}
			next = reply.Next
			for _, line := range reply.Lines {
				for text := range logfile.Shown(line) {
					n.Observe(schedule.Event{Node: node, Log: text})
				}
			}
		}
		return nil
	})
}
