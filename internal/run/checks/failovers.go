package checks

// This file demands that an application gives the same answers under each leader, on a node that has caught up
// from a snapshot, after a restart and after an upgrade.
//
// It catches state that an application keeps outside of its replicated log, or leaves out of its snapshots. Answers
// that also change by themselves, such as a time or an expiring session, must not be accused. This package makes the
// steps, and [application.Comparison] decides whether a step has changed an answer.

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/disturb"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/workloads/application"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

var readsAnswered = demands.Demand{
	Key: histories.ReadsAnswered, Checker: demands.Progress, Class: demands.Liveness,
	Met:     "the reads were answered after each failover",
	Unmet:   "a read gets no answer after a failover",
	Excuses: demands.NeedsEveryNode,
}

// Failovers compares the answers.
type Failovers struct {
	*probe.Env
	Members *members.Check
}

// FailoversApply reports whether a workload has an application's own reads.
func FailoversApply(workload workloads.Workload) bool {
	own, is := workload.(*application.Workload)
	return is && own.HasReads()
}

// Run compares the answers if the cluster has recovered, and reports whether other checks may follow.
func (c Failovers) Run(ctx context.Context) bool {
	if !FailoversApply(c.Workload) || !c.Recovery.Healed || !c.Recovery.ReadsAnswered || !c.MayProbe(ctx) {
		return true
	}
	if !c.Demands.Write(ctx, probe.WriteHealed, "", c.Nodes) {
		return false
	}
	c.Say("comparing the answers of the reads")
	return disturb.Run(ctx, c.Members, c.Failovers, compareAnswers)
}

// compareAnswers makes all steps in one session.
func compareAnswers(ctx context.Context, s *disturb.Session) bool {
	if len(s.Faults) > 0 && !s.NeedAllToVote(ctx, "the answers were compared without a failover") {
		s.Faults = nil
	}
	f := &steps{Session: s, client: s.Requests.NewClient()}
	defer f.client.Close()
	f.client.Timeout = max(s.AnswerTimeout, s.OpTimeout)
	f.answers = s.Workload.(*application.Workload).NewComparison(f, s.RecoveryLimit, s.Random)
	if !f.answers.Repeat(ctx, f.round) || s.Upgrade != nil && !f.answers.Once(ctx, f.upgrade) {
		return false
	}
	for _, text := range f.untested {
		f.answers.Note(evidence.AnswersUntested, "%s", text)
	}
	if f.hasRestored {
		f.answers.Note(evidence.AnswersRestored, "every node was seen to have a snapshot at its restart")
	}
	f.answers.Conclude()
	return true
}

// steps makes the steps that must change no answer. Unlike other checks, it writes nothing between recording the
// answers and comparing them. Its methods report whether the round can continue.
type steps struct {
	*disturb.Session
	answers *application.Comparison
	client  *probe.Client

	// untested describes what the current round could not test.
	untested []string
	// hasRestored is true if all nodes have restarted from snapshots.
	hasRestored bool
	// hasInstalled is true once an absent node was seen to be sent a snapshot.
	hasInstalled bool
}

// These are the findings for an answer that has changed, by the step that has changed it.
var (
	betweenNodes = titled("Two nodes give different answers", application.LookAtApply)
	underLeader  = titled("An answer changed under a new leader", application.LookAtApply)
	afterAbsence = titled("An answer differs on a node that caught up", application.LookAtRestore)
	afterRestart = titled("An answer changed after a restart", application.LookAtRestore)
	afterUpgrade = titled("An answer changed after an upgrade", "how the new release reads old snapshots and entries")
)

func titled(title, lookAt string) evidence.ApplicationFinding {
	return evidence.ApplicationFinding{Title: title, LookAt: lookAt}
}

// round begins with the leaders, because a snapshot or a restart would repair a node that the faults have damaged. Its
// first changes also decide the entries that earlier leaders have left.
func (f *steps) round(ctx context.Context) bool {
	f.untested = nil
	defer f.BringAllBack(ctx)
	if !f.answers.Change(ctx) || !f.answers.Record(ctx) || !f.compare(ctx, betweenNodes, "while all nodes were idle") {
		return false
	}
	if len(f.Faults) == 0 {
		return true
	}
	return f.underEach(ctx, f.Nodes, underLeader, "") && f.catchUp(ctx) && f.restart(ctx) && f.catchUpRunning(ctx)
}

func (f *steps) compare(ctx context.Context, finding evidence.ApplicationFinding, after string) bool {
	return f.compareAfter(ctx, application.Step{
		ApplicationFinding: finding, Describe: func() string { return after }, IsElection: finding == underLeader,
	})
}

// compareAfter gives the nodes the time to start, and to elect a leader, before it demands an answer.
func (f *steps) compareAfter(ctx context.Context, step application.Step) (isSame bool) {
	served := f.Demand(ctx, readsAnswered, "", step.Describe(), func() (err error) {
		for end := f.Clock.Now() + f.Patience(); ; {
			isSame, err = f.answers.Compare(ctx, step)
			if err == nil || errors.Is(err, probe.ErrUndecided) || f.Clock.Now() > end {
				return err
			}
		}
	})
	return served && isSame
}

// underEach compares the answers while each of the nodes leads. The text earlier describes the previous step, if there
// was one.
func (f *steps) underEach(
	ctx context.Context, nodes []string, finding evidence.ApplicationFinding, earlier string,
) bool {
	after := func(text string) string {
		if earlier == "" {
			return "after " + text
		}
		return earlier + ", and " + text
	}
	leader := f.AwaitLeader(ctx)
	if !f.Can.ReportsLeader() && !f.ReadsLogs() || leader == "" {
		return f.withoutEach(ctx, finding, after)
	}
	left := probe.Except(f.Traits.MayLead(nodes), leader)
	for try := 0; try < 2*len(f.Nodes) && len(left) > 0 && (f.CanTransfer() || f.Spare() > 0); try++ {
		if !f.replaceLeader(ctx, left[try%len(left)], left) {
			return false
		}
		leader = f.AwaitLeader(ctx)
		if slices.Contains(left, leader) && !f.compare(ctx, finding, after(leader+" had become the leader")) {
			return false
		}
		left = probe.Except(left, leader)
	}
	if len(left) > 0 && earlier == "" {
		f.untested = append(f.untested, "the answers were not compared under every leader, because not every node "+
			"could be made the leader; `transfer` in the system file does that best")
	}
	return true
}

// withoutEach replaces a leader that is not known, by taking each node away in turn.
func (f *steps) withoutEach(
	ctx context.Context, finding evidence.ApplicationFinding, after func(string) string,
) bool {
	if len(f.Nodes) > 1 && len(f.untested) == 0 {
		f.untested = append(f.untested, "the answers may not have been compared under every leader, because the leader "+
			"is not known; add `status` to the system file")
	}
	if f.Spare() == 0 {
		return true
	}
	for _, node := range f.Nodes {
		if !f.TakeAway(ctx, f.Absences()[0], node) {
			return false
		}
		if !f.compare(ctx, finding, after(f.DescribeAbsent())) || !f.BringBack(ctx, node) {
			return false
		}
	}
	return true
}

// replaceLeader tries to make next the leader, or any of the wanted nodes if the system has no transfers. It sends no
// write.
func (f *steps) replaceLeader(ctx context.Context, next string, wanted []string) bool {
	if f.CanTransfer() {
		return f.DemandTransfer(ctx, next)
	}
	await := func() bool {
		f.awaitElection(ctx)
		return true
	}
	// A node that has missed the entry of the new leader could not win the next election.
	return f.ForceElection(ctx, f.Absences()[0], wanted, await) && f.Sleep(ctx, 10*probe.RetryPause)
}

func (f *steps) awaitElection(ctx context.Context) {
	isKnown := f.Can.ReportsLeader() || f.ReadsLogs()
	for end := f.Clock.Now() + f.Patience(); isKnown && f.Clock.Now() < end && ctx.Err() == nil; {
		if f.AwaitLeader(ctx) != "" {
			return
		}
	}
}

// catchUp lets a follower miss so many changes that it is probably sent a snapshot.
func (f *steps) catchUp(ctx context.Context) bool {
	if f.Spare() == 0 {
		f.untested = append(f.untested, "the answers were not compared on a node that had missed changes, because the "+
			"cluster is not expected to serve without one of its nodes")
		return true
	}
	node := disturb.Pick(f.Random, probe.Except(f.Nodes, f.AwaitLeader(ctx)))
	how := f.Absences()[0]
	// A kill is better than a pause, after which the node would find the missed entries in its connections.
	if f.May(faultspec.ProbeKill) {
		how = disturb.Killed
	}
	return f.compareAfterAbsence(ctx, how, node)
}

// catchUpRunning lets a follower get a snapshot while it still has its old state in memory. Only that shows a Restore
// which keeps old data or a cache, because a restarted process has neither.
func (f *steps) catchUpRunning(ctx context.Context) bool {
	if !f.hasInstalled || !f.May(faultspec.ProbeKill) {
		return true
	}
	node := disturb.Pick(f.Random, probe.Except(f.Nodes, f.AwaitLeader(ctx)))
	how := f.Absences()[0]
	// A paused node finds several snapshots in its connections, which often leads to an open bug of hashicorp/raft.
	if f.May(faultspec.ProbePartition) {
		how = disturb.Isolated
	}
	return f.compareAfterAbsence(ctx, how, node)
}

func (f *steps) compareAfterAbsence(ctx context.Context, how disturb.Absence, node string) bool {
	began := f.Now()
	if !f.TakeAway(ctx, how, node) || !f.DemandWrite(ctx, probe.WriteAbsent, node, f.DescribeAbsent()) {
		return false
	}
	if how != disturb.Killed {
		f.answers.ChangeAgain(ctx)
	}
	if !f.prepareSnapshots(ctx) || !f.BringBack(ctx, node) {
		return false
	}
	isInstalled := func() bool { return f.Observer.Snapshots.Saw(node, began, loglines.Installs) }
	f.awaitSnapshots(ctx, isInstalled)
	describe := func() string {
		if isInstalled() {
			return "after " + node + " was " + how.State + " and then sent a snapshot"
		}
		return "after " + node + " was " + how.State + " and had missed changes"
	}
	if !f.compareAfter(ctx, application.Step{ApplicationFinding: afterAbsence, Describe: describe}) {
		return false
	}
	isSame := f.underEach(ctx, []string{node}, afterAbsence, describe())
	f.hasInstalled = f.hasInstalled || isInstalled()
	if !f.hasInstalled {
		f.untested = append(f.untested, "no node was seen to be sent a snapshot while the answers were compared; let "+
			"the system keep fewer entries of its log")
	}
	return isSame
}

// prepareSnapshots sends changes, lets the nodes take snapshots of them, and records the answers.
func (f *steps) prepareSnapshots(ctx context.Context) bool {
	began := f.Now()
	if !f.answers.Change(ctx) {
		return false
	}
	f.maintain(ctx)
	f.awaitSnapshots(ctx, func() bool { return f.Observer.Snapshots.Saw(f.Present()[0], began, loglines.Takes) })
	return f.answers.Record(ctx)
}

// maintain performs each action of the system on each node, because one of them may take a snapshot.
func (f *steps) maintain(ctx context.Context) {
	actions := f.Maintenance()
	for _, name := range slices.Sorted(maps.Keys(actions)) {
		for _, node := range f.Session.Present() {
			// A node may refuse, and the comparison says so if it sees no snapshot.
			_ = f.Request(ctx, probe.TransferTimeout, func(ctx context.Context) error { return actions[name](ctx, node) })
		}
	}
}

// awaitSnapshots waits a while for a condition, because many systems look only periodically whether a snapshot is due.
func (f *steps) awaitSnapshots(ctx context.Context, isMet func() bool) {
	const longest = 5 * time.Second
	if slices.ContainsFunc(f.Nodes, f.hasSnapshot) {
		f.WaitUntil(ctx, longest, isMet)
	}
}

func (f *steps) hasSnapshot(node string) bool {
	return f.Observer.Snapshots.Saw(node, 0, loglines.Takes, loglines.Installs, loglines.Loads)
}

// restart kills all nodes, so that each has only its snapshot and the rest of its log.
func (f *steps) restart(ctx context.Context) bool {
	if !f.May(faultspec.ProbeKill) {
		f.untested = append(f.untested, "the answers were not compared after a restart, which needs `data` in the "+
			"system file, and kill among the faults")
		return true
	}
	if !f.prepareSnapshots(ctx) || !f.TakeAway(ctx, disturb.Killed, f.Nodes...) {
		return false
	}
	// This wait lets the observer notice that nobody leads.
	f.AwaitLeader(ctx)
	if !f.BringBack(ctx, f.Nodes...) {
		return false
	}
	f.awaitElection(ctx)
	story := "after all nodes had restarted"
	f.hasRestored = len(lists.Filter(f.Nodes, f.hasSnapshot)) == len(f.Nodes)
	if f.hasRestored {
		story += " from their snapshots"
	}
	return f.compare(ctx, afterRestart, story) && f.underEach(ctx, f.Nodes, afterRestart, story)
}

// upgrade restarts one node after the other in the new release.
func (f *steps) upgrade(ctx context.Context) bool {
	if !f.prepareSnapshots(ctx) {
		return false
	}
	for _, node := range slices.Backward(f.Present()) {
		if !f.TakeAway(ctx, disturb.Killed, node) {
			return false
		}
		f.Upgrade(node)
		if !f.BringBack(ctx, node) {
			return false
		}
	}
	const story = "after all nodes were upgraded"
	return f.compare(ctx, afterUpgrade, story) && f.underEach(ctx, f.Nodes, afterUpgrade, story)
}

// Present implements [application.Cluster], like the methods below.
func (f *steps) Present() []string { return f.LeaderFirst(f.Session.Present()) }

func (f *steps) Send(ctx context.Context, node, name, key string, value int64) (answer declared.Answer, err error) {
	timeout := f.client.Timeout
	err = f.client.Ask(ctx, node, func(ctx context.Context, client systems.KV) (err error) {
		answer, err = client.(declared.Client).Send(ctx, name, key, value)
		return err
	})
	if err == nil {
		f.Activity.Note()
		// Each timeout has doubled this value, so each answer halves it again.
		f.client.Timeout = max(timeout/2, f.AnswerTimeout, f.OpTimeout)
	}
	return answer, err
}

func (f *steps) HasLoadedSnapshot(node string, since time.Duration) bool {
	return f.Observer.Snapshots.Saw(node, since, loglines.Installs, loglines.Loads)
}

func (f *steps) Now() time.Duration { return f.History.Elapsed() }

func (f *steps) Record(e histories.Event) {
	e.Error = probe.ShortText(errors.New(e.Error))
	f.Env.Record(e)
}
