package service

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// QuorumServes checks that the cluster serves while faults last: wherever they leave a connected quorum of running
// nodes, an operation must succeed within Bound. Bound begins anew with each fault that may cost another election.
//
// The result is invalid only for operations that were sent after Bound, when none had succeeded since its beginning,
// and all nodes had been asked. A success on any node counts, since a client may have tried several. Once an update has
// succeeded, the same is demanded of the updates alone, because a cluster that commits nothing can still answer reads.
type QuorumServes struct {
	// Bound is the time limit. If it is 0, nothing is judged.
	Bound time.Duration
	// Copies is the number of nodes that hold a copy of the data, where 0 means all.
	Copies int
	// Partial is true if the system serves even if other nodes reach a part of the quorum, like a Raft with PreVote and
	// CheckQuorum.
	Partial bool
	// Elections has the limits of a quorum without a leader. If it is nil, only Bound applies.
	Elections *Elections
}

// maxSilentOperations is the number of operations that are listed for a silence.
const maxSilentOperations = 10

// Name is "quorum-serves".
func (*QuorumServes) Name() string { return "quorum-serves" }

// Timed is true: see [checkers.Result].
func (*QuorumServes) Timed() bool { return true }

// Check reads the history until the final reads, which the checker liveness judges, or until the harness lost a host.
func (s *QuorumServes) Check(_ context.Context, run *checkers.Run) checkers.Result {
	if s.Bound == 0 {
		return checkers.Skipped(checkers.NeedServeLimit, "no time limit is set (--serve-within)",
			new(checkers.ServingEvidence))
	}
	isOperation := func(e histories.Event) bool { return e.Process >= 0 && !e.Final }
	learners := histories.InitialLearners(run.History)
	return judging.EachGroup(run, isOperation, func(
		own *checkers.Run, split *histories.Split, group string,
	) checkers.Result {
		copies := min(cmp.Or(s.Copies, len(run.Nodes)), len(run.Nodes)-len(learners))
		groups := split.Names() // An operation may need any of them.
		if group != "" {
			voters, _ := split.Voters(group)
			own.Nodes, groups = judging.Among(run.Nodes, voters), []string{group}
		}
		for _, name := range groups {
			_, fewest := split.Voters(name)
			copies = min(copies, cmp.Or(fewest, copies))
		}
		return s.check(own, copies, group != "", len(groups) <= 1)
	})
}

// check judges the operations of one group, or those that may need any group. If there are others, the clients may
// leave the group alone for a long time.
func (s *QuorumServes) check(run *checkers.Run, copies int, sparse, isOneGroup bool) checkers.Result {
	sent := *run
	var hasStarts bool // The clients then leave the cluster alone too, while their programs start.
	sent.History, hasStarts = withoutUnsent(run.History)
	sent.History = duringFaults(sent.History)
	unusedQuorums := func() *quorums {
		quorums := newQuorums(&sent, copies, s.Partial)
		quorums.isOneGroup = isOneGroup
		return quorums
	}
	follow := func(watch *quorumWatch) *checkers.ServingEvidence { return s.watch(&sent, unusedQuorums(), watch) }
	evidence := follow(&quorumWatch{sparse: sparse || hasStarts})
	if len(evidence.Silent) == 0 && evidence.Longest > s.Bound {
		evidence.Silent = follow(&quorumWatch{sparse: true, updates: true}).Silent
	}
	if s.Elections != nil {
		evidence.Silent = addSilences(evidence.Silent, s.Elections.leaderless(sent.History, unusedQuorums()))
	}
	for i := range evidence.Silent {
		silence := &evidence.Silent[i]
		silence.Situation = checkers.SituationOf(run, silence.From, silence.To)
	}
	result := checkers.JudgeServing(evidence, len(run.Nodes))
	isStall := func(e histories.Event) bool { return run.Faults.StallsDisk(e.Fault) }
	if !result.Skipped() || run.Traits.Promises(declared.StalledDisk) || !slices.ContainsFunc(run.History, isStall) {
		return result
	}
	// A stalled disk is the reason for the skip if the promise would have let a fault last long enough.
	sent.Traits.Survives = append(slices.Clone(run.Traits.Survives), declared.StalledDisk)
	if evidence.Longest <= s.Bound && follow(new(quorumWatch)).Longest > s.Bound {
		return checkers.Skipped(checkers.NeedStalledDisk, "Raft does not demand service while a disk is stalled", evidence)
	}
	return result
}

// duringFaults returns the events before the final reads, and before the harness has lost a host.
func duringFaults(history []histories.Event) []histories.Event {
	losses := checkers.Losses(history)
	for i := range history {
		e := &history[i]
		isFinalRead := e.Process >= 0 && e.Final
		isAfterLoss := len(losses) > 0 && e.Time >= losses[0].Since
		if isFinalRead || isAfterLoss {
			return history[:i]
		}
	}
	return history
}

// addSilences adds the further silences that overlap none of the known ones, so that an outage is reported once.
func addSilences(known, further []checkers.Silence) []checkers.Silence {
	return append(known, slices.DeleteFunc(further, func(one checkers.Silence) bool {
		return slices.ContainsFunc(known, func(other checkers.Silence) bool {
			return one.From <= other.To && other.From <= one.To
		})
	})...)
}

// watch passes the history to a new watch, and returns its evidence.
func (s *QuorumServes) watch(run *checkers.Run, quorums *quorums, watch *quorumWatch) *checkers.ServingEvidence {
	watch.evidence = &checkers.ServingEvidence{Bound: s.Bound}
	var operations histories.Pairing
	for i := range run.History {
		e := &run.History[i]
		switch {
		case e.Process >= 0:
			if !watch.began {
				watch.began = true
				watch.begin(quorums.serving(), e.Time)
			}
			watch.operation(e)
			invoke := operations.Add(e)
			isUpdate := invoke != nil && e.Type == histories.OK && histories.IsUpdate(invoke.F, invoke.Value)
			// A quorum that already had to serve keeps its time.
			if isUpdate && quorums.noteUpdate(invoke.Time) && watch.quorum.members == nil {
				watch.begin(quorums.serving(), e.Time)
			}
		case quorums.note(e) && watch.began:
			watch.begin(quorums.serving(), e.Time)
		}
		watch.now = e.Time
	}
	watch.begin(serving{}, watch.now)
	return watch.evidence
}

// quorumWatch follows the operations while one quorum must serve.
type quorumWatch struct {
	evidence *checkers.ServingEvidence
	sent     histories.Pairing
	// pending counts the operations in sent.
	pending int
	// began is true once the clients have begun.
	began bool
	now   time.Duration
	// sparse is true if the operations are only a part of all, for example if they are for one group.
	sparse bool
	// answered is when the last operation ended.
	answered time.Duration
	// updates is true if only the updates count.
	updates bool
	// updated is true once an update has succeeded, which shows that the clients send them correctly.
	updated bool

	quorum serving
	// since is when the present quorum began.
	since  time.Duration
	served bool

	// Since the last success:
	trying bool
	// from is when the first operation was sent.
	from time.Duration
	// asked has the nodes to which an operation was sent.
	asked  map[string]bool
	failed int
	// silent is true if the evidence has this silence as its last.
	silent bool
}

// begin ends the time of the present quorum, unless it continues, and begins the time of another.
func (w *quorumWatch) begin(next serving, at time.Duration) {
	if next.continues(w.quorum) {
		return
	}
	if lasted := at - w.since; w.quorum.members != nil {
		w.evidence.Longest = max(w.evidence.Longest, lasted)
		if lasted > w.evidence.Bound && w.served {
			w.evidence.Judged += lasted
		}
	}
	// A silence that only the end of its quorum has ended counts too, for as long as a request has waited in it.
	if w.trying && len(w.asked) == len(w.quorum.asked) {
		end := w.answered
		if w.pending > 0 {
			end = at
		}
		w.evidence.Slowest = max(w.evidence.Slowest, end-w.from)
	}
	w.quorum, w.since, w.served = next, at, false
	w.forget()
}

// forget begins a new silence.
func (w *quorumWatch) forget() {
	w.trying, w.asked, w.failed, w.silent = false, make(map[string]bool), 0, false
}

func (w *quorumWatch) operation(e *histories.Event) {
	if e.Type == histories.Invoke {
		if w.updates && !histories.IsUpdate(e.F, e.Value) {
			return
		}
		// Two failures with a long pause between them do not show that the group was silent meanwhile.
		if w.sparse && w.pending == 0 && e.Time-w.answered > w.evidence.Bound/4 {
			w.forget()
		}
		w.sent.Add(e)
		w.pending++
		if w.quorum.members != nil && !e.Stale && slices.Contains(w.quorum.asked, e.Node) {
			w.asked[e.Node] = true
			if !w.trying {
				w.trying, w.from = true, e.Time
			}
		}
		return
	}
	invoke := w.sent.Add(e)
	if invoke == nil {
		return
	}
	w.pending--
	w.answered, w.updated = e.Time, w.updated || e.Type == histories.OK
	if invoke.Stale || w.quorum.members == nil {
		return
	}
	if e.Type == histories.OK || e.Refused || e.Cut {
		if w.trying {
			w.evidence.Slowest = max(w.evidence.Slowest, e.Time-w.from)
		}
		w.served = true
		w.forget()
		return
	}
	if w.trying && invoke.Time >= w.from && slices.Contains(w.quorum.asked, invoke.Node) {
		w.fail(invoke, e)
	}
}

// fail notes an operation without success. It is evidence if it was sent after the bound, and every node was asked.
func (w *quorumWatch) fail(invoke, done *histories.Event) {
	w.failed++
	lacksUpdate := w.updates && !w.updated
	if invoke.Time < w.from+w.evidence.Bound || len(w.asked) < len(w.quorum.asked) || lacksUpdate {
		return
	}
	if !w.silent {
		w.silent = true
		w.evidence.Silent = append(w.evidence.Silent,
			checkers.Silence{Quorum: w.quorum.members, Since: w.since, From: w.from, Updates: w.updates})
	}
	silence := &w.evidence.Silent[len(w.evidence.Silent)-1]
	silence.To, silence.Failed = done.Time, w.failed
	if len(silence.Operations) < maxSilentOperations {
		silence.Operations = append(silence.Operations, histories.OperationOf(*invoke, *done))
	}
}
