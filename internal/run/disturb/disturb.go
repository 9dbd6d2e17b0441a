// Package disturb lets a check take nodes of the healed cluster away, move its leader and change its voters. It
// also injects the faults that a system's own file describes.
//
// A schedule does such things too, but under load, and its next fault or write often repairs what the previous fault
// has damaged. A [Session] takes one step at a time and runs no workload, so a check knows exactly what the cluster
// must do after each step.
//
// # What is set aside
//
// The excuse idle-leader (fact) allows a leader to apply committed entries only with the next write. The session sends
// that write, after which the leader must catch up. A system may also refuse a transfer, a demotion or a promotion, but
// it must not leave a promotion, or a transfer to a node that has led, without an answer.
package disturb

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

var writeRestarted = demands.Demand{
	Key: histories.WriteRestarted, Checker: demands.Progress, Class: demands.Liveness,
	Met:     "the cluster served after its restart",
	Unmet:   "no write was accepted after a restart of all nodes",
	Excuses: demands.NeedsEveryNode,
}

var learnerRead = demands.Demand{
	Key: "learner-read", Checker: demands.Progress, Class: demands.Liveness,
	Met:     "the learner NODE served a read",
	Unmet:   "the learner NODE serves no read",
	Excuses: demands.NeedsEveryNode,
}

// Session is a series of steps that share one source of randomness. It is for one goroutine.
//
// A method that takes a step or makes a demand reports whether the session can continue. It cannot continue after an
// unmet demand, or after a step whose result is unknown, because it is then unclear what may be demanded.
type Session struct {
	*probe.Env
	Members *members.Check
	// Faults are the kinds of step that the user allows. See [faultspec.ProbeFaults].
	Faults []string
	Random *rand.Rand
	// AllServeReads is true if [Session.FindReaders] has seen every node serve a read.
	AllServeReads bool

	stalls clock.StallMeter
	absent map[string]Absence
	// hasLed holds the nodes that have accepted a transfer of the leadership.
	hasLed map[string]bool
	// failedTransfers holds the nodes to which a transfer has failed. See [Session.TakeFailedTransfer].
	failedTransfers map[string]bool
}

// Check is a check that needs a session. It reports whether the session can continue.
type Check func(context.Context, *Session) bool

// Run runs checks in one session until one reports false, and reports whether none did. It then brings all absent nodes
// back.
func Run(ctx context.Context, m *members.Check, faults []string, checks ...Check) bool {
	s := &Session{
		Env: m.Env, Members: m, Faults: faults, Random: rand.New(rand.NewPCG(m.Seed, 0x70726f6265)),
		stalls: clock.StallMeter{Clock: m.Clock}, absent: make(map[string]Absence), hasLed: make(map[string]bool),
		failedTransfers: make(map[string]bool),
	}
	stopMeasuring := s.stalls.Start()
	defer stopMeasuring()
	defer s.BringAllBack(ctx)
	return lists.All(checks, func(check Check) bool { return check(ctx, s) })
}

// Absence is a way to take a node out of the cluster. An absent node sends nothing, so the others must work as if it
// were down.
type Absence struct {
	fault string
	// State describes the node in a message.
	State string
	// begins and ends are the keys of the requests with which the history records the absence.
	begins, ends string
}

// These are all kinds of absence.
var (
	paused   = Absence{faultspec.ProbePause, "paused", evidence.PauseRequested, evidence.ReturnRequested}
	Killed   = Absence{faultspec.ProbeKill, "killed", evidence.KillRequested, evidence.RestartRequested}
	Isolated = Absence{faultspec.ProbePartition, "isolated", evidence.IsolationRequested, evidence.ReturnRequested}
	muted    = Absence{faultspec.ProbePartition, "unable to send", evidence.MutingRequested, evidence.ReturnRequested}
)

// May reports whether the session may use a fault.
func (s *Session) May(fault string) bool { return slices.Contains(s.Faults, fault) }

// Absences returns the ways in which the session may take a node away.
func (s *Session) Absences() []Absence {
	return lists.Filter([]Absence{paused, Killed, Isolated, muted}, func(a Absence) bool { return s.May(a.fault) })
}

// AnyAbsence draws one of [Session.Absences].
func (s *Session) AnyAbsence() Absence { return Pick(s.Random, s.Absences()) }

// Pick draws one of the choices.
func Pick[T any](random *rand.Rand, choices []T) T { return choices[random.IntN(len(choices))] }

// Spare returns how many nodes may be absent while the others must serve.
func (s *Session) Spare() int {
	copies := len(s.Nodes)
	if s.Copies > 0 {
		copies = min(copies, s.Copies)
	}
	// A group may have replicas on only three of the nodes.
	if s.Groups.Count > 1 {
		copies = min(copies, 3)
	}
	if s.ServeWithin == 0 || len(s.Absences()) == 0 {
		return 0
	}
	return max(0, (copies-1)/2-s.NeverLeading())
}

// Present returns the nodes that are not absent.
func (s *Session) Present() []string {
	return schedule.Without(s.Nodes, slices.Collect(maps.Keys(s.absent)))
}

// DescribeAbsent says for a message which nodes are absent, and how.
func (s *Session) DescribeAbsent() string {
	return lists.Join(slices.Sorted(maps.Keys(s.absent)), " and ", func(node string) string {
		return node + " was " + s.absent[node].State
	})
}

// TakeAway makes nodes absent.
func (s *Session) TakeAway(ctx context.Context, how Absence, nodes ...string) bool {
	for _, node := range nodes {
		// The node counts as absent even after an error, so that the fault is undone in any case.
		s.absent[node] = how
		if !s.continuesAfterFault(ctx, s.setAbsent(ctx, node, how, true)) {
			return false
		}
	}
	return true
}

// BringBack ends the absence of nodes. It does not wait until they serve, because that would take a write.
func (s *Session) BringBack(ctx context.Context, nodes ...string) bool {
	var errs []error
	for _, node := range nodes {
		how := s.absent[node]
		delete(s.absent, node)
		errs = append(errs, s.setAbsent(ctx, node, how, false))
	}
	return s.continuesAfterFault(ctx, errors.Join(errs...))
}

// BringAllBack ends every absence.
func (s *Session) BringAllBack(ctx context.Context) {
	s.BringBack(ctx, slices.Sorted(maps.Keys(s.absent))...)
}

func (s *Session) setAbsent(ctx context.Context, node string, how Absence, absent bool) error {
	request := how.ends
	if absent {
		request = how.begins
	}
	s.Record(evidence.Request(request, node))
	switch how {
	case paused:
		return s.Cluster.SetPaused(ctx, node, absent)
	case Killed:
		return s.Cluster.SetKilled(ctx, node, absent)
	}
	var cuts []faultspec.Pair
	for _, from := range s.Nodes {
		for _, to := range probe.Except(s.Nodes, from) {
			if s.absent[from].fault == faultspec.ProbePartition || s.absent[to] == Isolated {
				cuts = append(cuts, faultspec.Pair{From: from, To: to})
			}
		}
	}
	return s.Cluster.SetCuts(ctx, cuts)
}

// RestartAll kills and starts all nodes, and demands that they recover.
func (s *Session) RestartAll(ctx context.Context) bool {
	if !s.TakeAway(ctx, Killed, s.Nodes...) || !s.BringBack(ctx, s.Nodes...) {
		return false
	}
	const situation = "all nodes were killed and started again"
	return s.DemandWrite(ctx, writeRestarted, "", situation) && s.DemandIdleCatchUp(ctx, situation, s.Nodes...)
}

// continuesAfterFault is like [Session.Continues] for the error of a fault. The system has no part in that failure, so
// nothing allows that the remaining checks are left out.
func (s *Session) continuesAfterFault(ctx context.Context, err error) bool {
	if err != nil && ctx.Err() == nil {
		s.LeaveUnchecked("a fault of the checks after healing has failed: %v", err)
	}
	return err == nil && s.MayProbe(ctx)
}

// Continues reports whether the session can continue after a request to the system has returned err. If that error has
// an excuse, it is set aside. Any other error is the refusal of something that the system has not promised.
func (s *Session) Continues(ctx context.Context, err error) bool {
	if ctx.Err() == nil {
		s.SetAsideUndecided(err)
	}
	s.NoteError(ctx, "--probe-faults ended early", err)
	return err == nil && s.MayProbe(ctx)
}

// WatchLoad returns a function that reports whether the machine has been overloaded since this call.
func (s *Session) WatchLoad() (wasOverloaded func() bool) { return s.stalls.Watch() }

// Patience returns the time for each demand, which is long enough for a node to start first.
func (s *Session) Patience() time.Duration { return max(s.DemandLimit(), s.ReadyLimit) }

// Demand records the result of check. The history does not have the steps of a session, so after must describe what has
// led to the demand. If the machine was overloaded meanwhile, Demand records that too, because it may excuse a failure.
func (s *Session) Demand(ctx context.Context, demand demands.Demand, node, after string, check func() error) bool {
	of := probe.Subject{Node: node, Since: s.History.Elapsed()}
	overloaded := s.WatchLoad()
	err := check()
	if ctx.Err() != nil || errors.Is(err, probe.ErrUndecided) {
		return s.Continues(ctx, err)
	}
	if err != nil && overloaded() {
		s.Record(histories.Event{F: histories.Probed, Key: histories.Overloaded, Since: of.Since})
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", after, err)
	}
	return s.Demands.RecordForQuorum(ctx, demand, of, err)
}

// DemandWrite demands that one of the nodes that are present accepts a write.
func (s *Session) DemandWrite(ctx context.Context, demand demands.Demand, node, after string) bool {
	return s.Demand(ctx, demand, node, after, func() error {
		return s.Requests.DemandWrite(ctx, s.LeaderFirst(s.Present()), s.Patience())
	})
}

// FindReaders finds out whether every node of the healthy cluster serves reads. Only then can a read be demanded of a
// node that has returned. If all nodes have served the reads of the workload, one that fails now must not turn that
// demand off. If none serves, the system may answer a read of an unused key with an error.
func (s *Session) FindReaders(ctx context.Context) {
	serves := func(node string) bool { return s.Requests.Demand(ctx, []string{node}, 0, s.Requests.Read) == nil }
	switch followers := s.Followers.Get(); {
	case followers.Refuse:
		s.AllServeReads = false
	case lists.All(s.Nodes, serves):
		s.AllServeReads = true
	default:
		s.AllServeReads = followers.ServeReads && slices.ContainsFunc(s.Nodes, serves)
	}
}

// DemandIdleCatchUp demands that nodes catch up, and then serve a read, although nobody writes.
func (s *Session) DemandIdleCatchUp(ctx context.Context, after string, nodes ...string) bool {
	return lists.All(nodes, func(node string) bool {
		catchesUp := func() error { return s.awaitCatchUp(ctx, node) }
		if s.Can.State != nil && !s.Demand(ctx, probe.IdleCatchUp, node, after, catchesUp) {
			return false
		}
		read := probe.IdleRead
		if s.Members.Requested.Is(node, faultspec.Learner) {
			read = learnerRead
		}
		return !s.AllServeReads || s.Demand(ctx, read, node, after, func() error {
			return s.Requests.Demand(ctx, []string{node}, s.Patience(), s.Requests.Read)
		})
	})
}

// errLeaderLags means that the node which stays behind the others is the leader.
var errLeaderLags = errors.New("although it leads")

// awaitCatchUp waits until a node has applied what the most advanced node has applied now. A node may learn only from
// the next write what is committed, if it is a follower, or a leader that adds no entry at the start of its term. So
// it gets that write before its lag is excused.
func (s *Session) awaitCatchUp(ctx context.Context, node string) error {
	var goal histories.State
	for _, other := range probe.Except(s.Present(), node) {
		if state, err := s.Progress.State(ctx, other); err == nil && state.At > goal.At {
			goal = state
		}
	}
	lag := s.awaitState(ctx, node, goal)
	if lag == nil || errors.Is(lag, probe.ErrUndecided) {
		return lag
	}
	excused := probe.Undecided(grounds.ByFact("idle-leader"), "a leader has caught up only with the next write",
		node+": "+lag.Error())
	if !errors.Is(lag, errLeaderLags) {
		excused = s.Progress.ExcuseIdleLag(ctx, node, lag)
	}
	if !errors.Is(excused, probe.ErrUndecided) {
		return lag
	}
	if err := s.Requests.DemandWrite(ctx, s.LeaderFirst(s.Present()), s.Patience()); err != nil {
		return fmt.Errorf("%w, and no write is accepted: %w", lag, err)
	}
	if err := s.awaitState(ctx, node, goal); err != nil {
		return fmt.Errorf("even after a write: %w", err)
	}
	s.SetAsideUndecided(excused)
	return nil
}

// awaitState waits until a node has reached a state. The result is undecided for a node that is slow but advances, or
// that does not answer.
func (s *Session) awaitState(ctx context.Context, node string, goal histories.State) error {
	var reached uint64
	began := s.Clock.Now()
	advanced := began
	for {
		isLast := s.Clock.Now()-began > s.Patience()
		state, err := s.Progress.State(ctx, node)
		leader := s.Leader()
		if state.At > reached {
			reached = state.At
			advanced = s.Clock.Now()
		}
		switch {
		case err == nil && (state.At >= goal.At || maps.Equal(state.Parts, goal.Parts)):
			return nil
		case !isLast && s.Sleep(ctx, probe.RetryPause):
		case s.Clock.Now()-advanced < s.Patience()/2:
			return probe.StillAdvances(node, reached, goal.At)
		case err != nil:
			return s.Members.AllowForLearner(node, probe.SilentNode(node, "`state`", err))
		case leader == node:
			return fmt.Errorf("it stays at change %d of %d, %w", state.At, goal.At, errLeaderLags)
		default:
			return fmt.Errorf("it stays at change %d, and other nodes have applied %d", state.At, goal.At)
		}
	}
}
