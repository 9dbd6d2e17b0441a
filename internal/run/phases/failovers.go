package phases

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/nodes/requests"
	"github.com/capsize-raft/capsize/internal/run/application"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// failovers makes the steps that must change no answer of an application. Unlike the other probes, it writes nothing
// between the recording of the answers and their comparison. Its methods report whether the round can continue.
type failovers struct {
	*prober
	answers *application.Comparison
	clients *writer

	untested    []string // what the present round has not reached
	hasRestored bool     // all nodes have restarted from snapshots
}

// The titles of an answer that has changed.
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

// ComparesAnswers reports whether the workload has an application's own reads.
func (r *Run) ComparesAnswers() bool {
	own, is := r.Workload.(*application.Workload)
	return is && own.HasReads()
}

// compareAnswers precedes the other probes, whose faults could repair a node. It reports whether they may follow.
func (r *Run) compareAnswers(ctx context.Context) bool {
	if !r.demandWrite(ctx, histories.WriteHealed, "", r.Nodes) {
		return false
	}
	r.Say("comparing the answers of the reads")
	return r.probeWith(ctx, r.Failovers, func(p *prober, ctx context.Context) bool {
		if len(p.faults) > 0 && !p.allVote(ctx) {
			r.Note("the answers were compared without a failover, because not every node is known to vote")
			p.faults = nil
		}
		f := &failovers{prober: p, clients: r.newWriter()}
		defer f.clients.open.Close()
		f.clients.timeout = max(r.AnswerTimeout, r.OpTimeout)
		f.answers = r.Workload.(*application.Workload).NewComparison(f, r.RecoveryLimit, p.random)
		if !f.answers.Repeat(ctx, f.round) || r.Upgrade != nil && !f.answers.Once(ctx, f.upgrade) {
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
	})
}

// round begins with the leaders, because a snapshot or a restart would repair a node that the faults have damaged. Its
// first changes also decide the entries that earlier leaders have left.
func (f *failovers) round(ctx context.Context) bool {
	f.untested = nil
	defer func() { f.bringBack(ctx, slices.Sorted(maps.Keys(f.absent))...) }()
	if !f.answers.Change(ctx) || !f.answers.Record(ctx) || !f.compare(ctx, betweenNodes, "while all nodes were idle") {
		return false
	}
	if len(f.faults) == 0 {
		return true
	}
	return f.underEach(ctx, f.Nodes, underLeader, "") && f.catchUp(ctx) && f.restart(ctx)
}

func (f *failovers) compare(ctx context.Context, finding evidence.ApplicationFinding, after string) bool {
	return f.compareAfter(ctx, application.Step{ApplicationFinding: finding, Describe: func() string { return after }})
}

// compareAfter gives the nodes the time to start, and to elect a leader, before it demands an answer.
func (f *failovers) compareAfter(ctx context.Context, step application.Step) (isSame bool) {
	served := f.demand(ctx, histories.ReadsAnswered, "", step.Describe(), func() (err error) {
		for end := f.Clock.Now() + f.patience(); ; {
			isSame, err = f.answers.Compare(ctx, step)
			if err == nil || errors.Is(err, errUndecided) || f.Clock.Now() > end {
				return err
			}
		}
	})
	return served && isSame
}

// underEach compares the answers while each of some nodes leads. earlier describes the step before, or is empty.
func (f *failovers) underEach(
	ctx context.Context, nodes []string, finding evidence.ApplicationFinding, earlier string,
) bool {
	after := func(text string) string {
		if earlier == "" {
			return "after " + text
		}
		return earlier + ", and " + text
	}
	leader := f.leader(ctx)
	if !f.Can.ReportsLeader() && !f.ReadsLogs() || leader == "" {
		return f.withoutEach(ctx, finding, after)
	}
	left := schedule.Without(f.Traits.MayLead(nodes), []string{leader})
	for try := 0; try < 2*len(f.Nodes) && len(left) > 0 && (f.transfers() || f.spare() > 0); try++ {
		if !f.replaceLeader(ctx, left[try%len(left)], left) {
			return false
		}
		leader = f.leader(ctx)
		if slices.Contains(left, leader) && !f.compare(ctx, finding, after(leader+" had become the leader")) {
			return false
		}
		left = schedule.Without(left, []string{leader})
	}
	if len(left) > 0 && earlier == "" {
		f.untested = append(f.untested, "the answers were not compared under every leader, because not every node "+
			"could be made the leader; `transfer` in the system file does that best")
	}
	return true
}

// withoutEach replaces a leader that is not known, by taking each node away in turn.
func (f *failovers) withoutEach(
	ctx context.Context, finding evidence.ApplicationFinding, after func(string) string,
) bool {
	if len(f.Nodes) > 1 && len(f.untested) == 0 {
		f.untested = append(f.untested, "the answers may not have been compared under every leader, because the leader "+
			"is not known; add `status` to the system file")
	}
	if f.spare() == 0 {
		return true
	}
	for _, node := range f.Nodes {
		if !f.takeAway(ctx, f.absences()[0], node) {
			return false
		}
		if !f.compare(ctx, finding, after(f.describeAbsent())) || !f.bringBack(ctx, node) {
			return false
		}
	}
	return true
}

// replaceLeader is like [prober.changeLeader], but sends no write.
func (f *failovers) replaceLeader(ctx context.Context, next string, wanted []string) bool {
	if f.transfers() {
		return f.demandTransfer(ctx, next)
	}
	await := func() bool {
		f.awaitLeader(ctx)
		return true
	}
	// A node that has missed the entry of the new leader could not win the next election.
	return f.forceElection(ctx, f.absences()[0], wanted, await) && f.Sleep(ctx, 10*probePause)
}

func (f *failovers) awaitLeader(ctx context.Context) {
	isKnown := f.Can.ReportsLeader() || f.ReadsLogs()
	for end := f.Clock.Now() + f.patience(); isKnown && f.Clock.Now() < end && ctx.Err() == nil; {
		if f.leader(ctx) != "" {
			return
		}
	}
}

// catchUp lets a follower miss so many changes that it is probably sent a snapshot.
func (f *failovers) catchUp(ctx context.Context) bool {
	if f.spare() == 0 {
		f.untested = append(f.untested, "the answers were not compared on a node that had missed changes, because the "+
			"cluster is not expected to serve without one of its nodes")
		return true
	}
	node := pick(f.random, schedule.Without(f.Nodes, []string{f.leader(ctx)}))
	how := f.absences()[0]
	if f.may(faultspec.ProbeKill) { // a paused node would find the entries in its connections
		how = killed
	}
	began := f.Now()
	if !f.takeAway(ctx, how, node) || !f.demandService(ctx, histories.WriteAbsent, node, f.describeAbsent()) {
		return false
	}
	if !f.prepareSnapshots(ctx) || !f.bringBack(ctx, node) {
		return false
	}
	isInstalled := func() bool { return f.Observer.snapshots.has(node, began, loglines.Installs) }
	f.awaitSnapshots(ctx, isInstalled)
	describe := func() string {
		if isInstalled() {
			return "after " + node + " was " + how.state + " and then sent a snapshot"
		}
		return "after " + node + " was " + how.state + " and had missed changes"
	}
	if !f.compareAfter(ctx, application.Step{ApplicationFinding: afterAbsence, Describe: describe}) {
		return false
	}
	isSame := f.underEach(ctx, []string{node}, afterAbsence, describe())
	if !isInstalled() {
		f.untested = append(f.untested, "no node was seen to be sent a snapshot while the answers were compared; let "+
			"the system keep fewer entries of its log")
	}
	return isSame
}

// prepareSnapshots sends changes, lets the nodes take snapshots of them, and records the answers.
func (f *failovers) prepareSnapshots(ctx context.Context) bool {
	began := f.Now()
	if !f.answers.Change(ctx) {
		return false
	}
	f.maintain(ctx)
	f.awaitSnapshots(ctx, func() bool { return f.Observer.snapshots.has(f.Present()[0], began, loglines.Takes) })
	return f.answers.Record(ctx)
}

// maintain performs each action of the system on each node, because one of them may take a snapshot.
func (f *failovers) maintain(ctx context.Context) {
	actions := f.Maintenance()
	for _, name := range slices.Sorted(maps.Keys(actions)) {
		for _, node := range f.present() {
			// A node may refuse, and the comparison says so if it sees no snapshot.
			_ = f.request(ctx, transferTimeout, func(ctx context.Context) error { return actions[name](ctx, node) })
		}
	}
}

// awaitSnapshots waits a while for a condition, because many systems look only periodically whether a snapshot is due.
func (f *failovers) awaitSnapshots(ctx context.Context, isMet func() bool) {
	const longest = 5 * time.Second
	isUsual := slices.ContainsFunc(f.Nodes, f.hasSnapshot)
	for end := f.Clock.Now() + longest; isUsual && !isMet() && f.Clock.Now() < end && f.Sleep(ctx, probePause); {
	}
}

func (f *failovers) hasSnapshot(node string) bool {
	return f.Observer.snapshots.has(node, 0, loglines.Takes, loglines.Installs, loglines.Loads)
}

// restart kills all nodes, so that each has only its snapshot and the rest of its log.
func (f *failovers) restart(ctx context.Context) bool {
	if !f.may(faultspec.ProbeKill) {
		f.untested = append(f.untested, "the answers were not compared after a restart, which needs `data` in the "+
			"system file, and kill among the faults")
		return true
	}
	if !f.prepareSnapshots(ctx) || !f.takeAway(ctx, killed, f.Nodes...) {
		return false
	}
	f.leader(ctx) // so that the observer notices that nobody leads
	if !f.bringBack(ctx, f.Nodes...) {
		return false
	}
	f.awaitLeader(ctx)
	story := "after all nodes had restarted"
	f.hasRestored = len(lists.Filter(f.Nodes, f.hasSnapshot)) == len(f.Nodes)
	if f.hasRestored {
		story += " from their snapshots"
	}
	return f.compare(ctx, afterRestart, story) && f.underEach(ctx, f.Nodes, afterRestart, story)
}

// upgrade restarts one node after the other in the new release.
func (f *failovers) upgrade(ctx context.Context) bool {
	if !f.prepareSnapshots(ctx) {
		return false
	}
	for _, node := range slices.Backward(f.Present()) {
		if !f.takeAway(ctx, killed, node) {
			return false
		}
		f.Upgrade(node)
		if !f.bringBack(ctx, node) {
			return false
		}
	}
	const story = "after all nodes were upgraded"
	return f.compare(ctx, afterUpgrade, story) && f.underEach(ctx, f.Nodes, afterUpgrade, story)
}

// Present implements [application.Cluster], like the methods below.
func (f *failovers) Present() []string { return f.leaderFirst(f.present()) }

func (f *failovers) Send(ctx context.Context, node, name, key string, value int64) (answer requests.Answer, err error) {
	timeout := f.clients.timeout
	err = f.clients.ask(ctx, node, func(ctx context.Context, client systems.KV) (err error) {
		answer, err = client.(requests.Client).Send(ctx, name, key, value)
		return err
	})
	if err == nil {
		f.activity.Note()
		f.clients.timeout = max(timeout/2, f.AnswerTimeout, f.OpTimeout) // it has doubled with each timeout
	}
	return answer, err
}

func (f *failovers) HasLoadedSnapshot(node string, since time.Duration) bool {
	return f.Observer.snapshots.has(node, since, loglines.Installs, loglines.Loads)
}

func (f *failovers) Now() time.Duration { return f.History.Elapsed() }

func (f *failovers) Sleep(ctx context.Context, d time.Duration) bool {
	return clock.Sleep(ctx, f.Clock, d)
}

func (f *failovers) Record(e histories.Event) {
	e.Error = shortText(errors.New(e.Error))
	Observed(f.History, e)
}
