// Package probe has what a check of a live cluster works with.
//
// A check gets an [Env]. It reaches the cluster only through the adapter of the system and through the small interface
// [Cluster], so the fake of package probetest can stand in for both. It waits and starts concurrent work only through
// the clock of the Env, so the same code works in real and in virtual time.
//
// A demand is something that a correct cluster must do, such as accepting a write after all faults are healed. A check
// sends its [Requests], decides whether the demand was met, and records that with [Demands]. The function
// service.Probes later turns each unmet demand in the history into a finding. If the harness could not find out, the
// error wraps [ErrUndecided], and the excuse of that error decides whether the run can still be valid.
//
// # What is set aside
//
// The excuse slow-progress (fact) covers a node that has not caught up but still advances when its time is over. The
// states must still agree after healing. The excuse stale-reads-allowed (statement) lets the read of a check miss a
// write for a while. It needs a weaker consistency model or a known stale read, and a write that stays missing is a
// violation. The excuse idle-follower (fact) covers a follower whose status shows all committed entries, but a lower
// commit index. It applies only while nobody writes.
//
// # Adding a check
//
// A check is one file in internal/run/checks, and then applies to every kind of run. fewvoters.go is an example.
//
//  1. Write the file. Its comment says what it checks, which bug that catches, and which correct behaviour it must
//     not accuse. If it needs faults, it gets a disturb.Session instead of an Env. Declare each demand as a
//     demands.Demand, whose key is a string literal. If an unmet demand may be harmless, return [Undecided] with the
//     ground of the excuse. Pass any other answer that looks like a violation, and that the check drops, to
//     [Env.SetAside].
//  2. Run "go test ./ci/lint -run CatalogOfDemands -update", which copies the demands into the catalog by which stored
//     runs are judged.
//  3. Test it against the fake cluster of package probetest, with bugs for which it must fire and with correct
//     behaviour for which it must not.
//  4. Add it to the list in internal/run/phases/checks.go, before any check whose writes or faults would repair what it
//     looks for. If it also acts before the faults are healed, it needs a field in phases.Run.
//
// A check that decides from the whole history, such as package statuses, has a checker of its own in place of step 2.
package probe

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/internal/run/observer"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Cluster lets a check disturb the nodes. The history does not record these faults, and no method waits until a node
// serves again.
type Cluster interface {
	SetPaused(ctx context.Context, node string, paused bool) error
	SetKilled(ctx context.Context, node string, killed bool) error
	// SetCuts cuts these links, and restores all others.
	SetCuts(ctx context.Context, pairs []faultspec.Pair) error
	// IsLost reports whether the harness has lost a node, so that nothing can be demanded of it.
	IsLost(node string) bool
	// Condition returns what is already known of the verdict.
	Condition() Condition
}

// Condition is what is known of the verdict while a run is active.
type Condition int

const (
	// NoViolationYet means that no live checker has reported a violation.
	NoViolationYet Condition = iota
	// Violated means that a violation has stopped the clients, so further demands would add nothing.
	Violated
	// Broken means that a node has also died, so the others may never serve again.
	Broken
)

// Env is the environment that the checks of one run share. State that only one check needs belongs to that check.
type Env struct {
	Config

	Requests Requests
	Demands  Demands
	Statuses Statuses
	Progress Progress
	Timeouts Timeouts
	// Marks writes a value and finds it again with the operations that the system has, which need not be registers.
	Marks marks.Marks
	// Activity tells a search that the test is making progress. It may be nil.
	Activity *announce.Meter

	// Loop runs the clients of the workload. It is empty until the test begins.
	Loop *clientloop.Loop
	// Outcomes counts the successful operations of the workload, and those that failed because their condition was false.
	Outcomes struct{ OK, Refused atomic.Int64 }
	// IsScripted is true once a script has replaced the workload.
	IsScripted bool
	// Followers holds the current guess about how a healthy follower answers.
	Followers clientloop.Guess
	// InitialLearners are the nodes that did not become voters during the start.
	InitialLearners []string
	// Generation counts how often the cluster has been restored or rebuilt.
	Generation atomic.Uint64
	// RevisionsRestarted is set once a new generation may have begun to count its revisions again. They are no longer
	// recorded then, because the checkers compare the revisions of the whole run.
	RevisionsRestarted atomic.Bool

	Recovery Recovery
}

// Recovery holds what the healing and the earlier checks have found out, as far as later checks depend on it.
type Recovery struct {
	// Healed is true if no fault is left.
	Healed bool
	// Limit is how long a node may make no progress with its final reads, and how long the states may take to agree.
	Limit time.Duration
	// ReadsAnswered is true if every node has answered its final reads in time.
	ReadsAnswered bool
	// NodeLags is true if the state of a node has stopped advancing before it caught up.
	NodeLags bool
}

// NewEnv fills in the defaults of a configuration, and returns its environment.
func NewEnv(c Config) *Env {
	c.AnswerTimeout = cmp.Or(c.AnswerTimeout, time.Second)
	c.GroupWriters = cmp.Or(c.GroupWriters, 16)
	ignore := func(string, ...any) {}
	if c.Say == nil {
		c.Say = ignore
	}
	if c.Note == nil {
		c.Note = ignore
	}
	if c.Interruption == nil {
		c.Interruption = &Interruption{Clock: c.Clock}
	}
	e := &Env{Config: c, Loop: new(clientloop.Loop), Marks: marks.Of(c.Can)}
	e.Requests.env = e
	e.Demands.env = e
	e.Progress.env = e
	e.Timeouts.env = e
	e.Statuses.init(e)
	return e
}

// MayProbe reports whether an unmet demand would be new evidence against the system.
func (e *Env) MayProbe(ctx context.Context) bool {
	return ctx.Err() == nil && e.Cluster.Condition() == NoViolationYet && !slices.ContainsFunc(e.Nodes, e.Cluster.IsLost)
}

// SeeksLatentDamage reports whether the user has asked for --probe-faults, and the cluster has recovered well enough
// for them.
func (e *Env) SeeksLatentDamage() bool {
	return len(e.ProbeFaults) > 0 && e.Recovery.Healed && e.Recovery.ReadsAnswered
}

// Record adds events to the history in the name of the observer.
func (e *Env) Record(events ...histories.Event) {
	for _, event := range events {
		observer.Record(e.History, event)
	}
}

// SetAside records that a check treats something as harmless although it looks like a violation. The ground of the
// excuse decides whether the run can still be valid. [aside.Observation] explains the subject and the detail.
func (e *Env) SetAside(excuse grounds.Excuse, subject, detail string) {
	e.AskControl(excuse, subject, detail, "")
}

// AskControl is like [Env.SetAside] for a guess that a second run without faults can settle. It returns the ID of the
// observation.
func (e *Env) AskControl(guess grounds.Excuse, subject, detail, question string) (id string) {
	o := aside.Observe(guess, secrets.Hide(subject), answers.Shorten(secrets.Hide(detail)))
	o.Question = question
	event := o.Event()
	event.Since = e.History.Elapsed()
	e.Record(event)
	return o.ID()
}

// LeaveUnchecked records that a check has left something out, so that the run is at best unknown. It does nothing if
// the run cannot be valid anyway. If the cause of the gap may be a bug of the system, set a guess aside instead.
func (e *Env) LeaveUnchecked(format string, args ...any) {
	if e.MayBeValid() {
		text := ShortText(fmt.Errorf(format, args...))
		e.Record(histories.Event{F: demands.Unchecked, Since: e.History.Elapsed(), Error: text})
	}
}

// MayBeValid reports whether neither a violation nor an unmet demand has ruled out a valid verdict so far.
func (e *Env) MayBeValid() bool {
	return e.Cluster.Condition() == NoViolationYet && !e.Demands.AnyUnmet()
}

// NoteError adds an error to the notes of the report. It does nothing if err is nil, or if ctx has ended, because the
// interruption has then probably caused the error.
func (e *Env) NoteError(ctx context.Context, text string, err error) {
	if err != nil && ctx.Err() == nil {
		e.Note("%s: %s", text, ShortText(err))
	}
}

// Leader returns the node that was last seen to lead the main Raft group, or "" if none is known.
func (e *Env) Leader() string {
	leader, _ := e.Observer.Leader()
	return leader
}

// LeaderFirst returns the nodes, beginning with the leader if that is known and among them.
func (e *Env) LeaderFirst(nodes []string) []string {
	if leader := e.Leader(); slices.Contains(nodes, leader) {
		return append([]string{leader}, Except(nodes, leader)...)
	}
	return nodes
}

// ReadsLogs reports whether only the logs of the nodes say who leads.
func (e *Env) ReadsLogs() bool {
	return e.Statuses.Ask == nil && (e.Can.LeaderLine != nil || e.Can.RoleLine != nil)
}

// CanSpareNode reports whether the system promises to serve while one of its nodes is stopped.
func (e *Env) CanSpareNode() bool {
	tolerated := (len(e.Nodes) - len(e.InitialLearners) - 1) / 2
	return tolerated > e.NeverLeading() && e.ServeWithin > 0
}

// RetryPause is the time between two tries of a demand.
const RetryPause = 50 * time.Millisecond

// Sleep waits for a duration. It reports false if ctx has ended.
func (e *Env) Sleep(ctx context.Context, d time.Duration) bool { return clock.Sleep(ctx, e.Clock, d) }

// WaitUntil tests a condition after each [RetryPause], and reports whether it came true within the limit.
func (e *Env) WaitUntil(ctx context.Context, limit time.Duration, isMet func() bool) bool {
	end := e.Clock.Now() + limit
	for !isMet() {
		if e.Clock.Now() >= end || !e.Sleep(ctx, RetryPause) {
			return false
		}
	}
	return true
}

// Await calls f concurrently, and returns its error. The client of a system may ignore its context, so Await stops
// waiting after the timeout, and returns [ErrStuckClient].
func (e *Env) Await(ctx context.Context, timeout time.Duration, f func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	returned, err := clock.Start(limited, e.Clock, f).Await(limited)
	return errorOfWait(ctx, returned, err)
}

// AwaitSteps is like [Env.Await] for work whose length is unknown. It goes on waiting for as long as f calls step
// within each timeout.
func (e *Env) AwaitSteps(
	ctx context.Context, timeout time.Duration, f func(ctx context.Context, step func()) error,
) error {
	var steps atomic.Int64
	work := clock.Start(ctx, e.Clock, func(ctx context.Context) error { return f(ctx, func() { steps.Add(1) }) })
	defer work.Stop()
	returned, err := e.AwaitProgress(ctx, work, timeout, steps.Load)
	return errorOfWait(ctx, returned, err)
}

// AwaitProgress is like [clock.Group.Await], but also ends after a whole timeout in which a counter has not changed.
func (e *Env) AwaitProgress(
	ctx context.Context, work *clock.Group, timeout time.Duration, steps func() int64,
) (returned bool, err error) {
	for {
		before := steps()
		limited, cancel := context.WithTimeout(ctx, timeout)
		returned, err = work.Await(limited)
		cancel()
		if returned || ctx.Err() != nil || steps() == before {
			return returned, err
		}
	}
}

func errorOfWait(ctx context.Context, returned bool, err error) error {
	switch {
	case returned:
		return err
	case ctx.Err() != nil:
		return ErrUndecided
	}
	return ErrStuckClient
}

// readsPerClient is the number of reads from which it is worth starting another client.
const readsPerClient = 256

// ClientsFor returns how many clients each of some nodes gets for a number of reads. Together they are about as many as
// the workload has, so that the reads keep up with what that has written, and do not overload the system.
func (e *Env) ClientsFor(reads, nodes int) int {
	return max(1, min(reads/readsPerClient, (e.Concurrency+nodes-1)/nodes))
}

// Retry calls try until it succeeds or pause reports false. A try that the end of ctx has cut short explains nothing,
// so Retry prefers the error before it.
func Retry(ctx context.Context, try func() error, pause func() bool) (last error) {
	for {
		err := try()
		if err == nil {
			return nil
		}
		if ctx.Err() == nil {
			last = err
		}
		if !pause() {
			return cmp.Or(last, err)
		}
	}
}

// Except returns the nodes without one of them.
func Except(nodes []string, node string) []string { return schedule.Without(nodes, []string{node}) }

// ShortText returns the text of an error without secrets, and short enough for the history.
func ShortText(err error) string { return answers.Shorten(secrets.Hide(err.Error())) }
