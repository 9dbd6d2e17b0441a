package checkers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// QuorumServes checks that the cluster serves while faults last: wherever they leave a connected quorum of running
// nodes, an operation must succeed within Bound. Bound begins anew with each fault that may cost another election.
//
// The result is invalid only for operations that were sent after Bound, when none had succeeded since its beginning,
// and all nodes had been asked. A success on any node counts, since a client may have tried several. Once an update has
// succeeded, the same is demanded of the updates alone, because a cluster that commits nothing can still answer reads.
type QuorumServes struct {
	Bound  time.Duration // 0: nothing is judged
	Copies int           // how many nodes hold a copy of the data; 0: all
	// Partial: the system serves even if other nodes reach a part of the quorum, like a Raft with PreVote and
	// CheckQuorum.
	Partial bool
}

// ServingEvidence has the times in which a quorum did not serve.
type ServingEvidence struct {
	Bound   time.Duration `json:"bound"`
	Judged  time.Duration `json:"judged"`  // the total time of quorums that lasted longer than Bound
	Longest time.Duration `json:"longest"` // the longest time of one quorum
	Slowest time.Duration `json:"slowest"` // the longest time until a quorum served
	Silent  []Silence     `json:"silent,omitempty"`
}

// Silence is a time in which a quorum answered no operation.
type Silence struct {
	Quorum    []string      `json:"quorum"`
	Since     time.Duration `json:"since"` // when the quorum was there, and no other fault had an effect
	From      time.Duration `json:"from"`  // when clients sent the first operation without success
	To        time.Duration `json:"to"`    // when the last of them failed
	Failed    int           `json:"failed"`
	Updates   bool          `json:"updates,omitempty"` // only the updates failed
	Situation *Situation    `json:"situation"`
	// Operations are the first that were sent after the bound.
	Operations []histories.Operation `json:"operations"`
}

// maxSilentOperations is the number of operations that are listed for a silence.
const maxSilentOperations = 10

// Name is "quorum-serves".
func (*QuorumServes) Name() string { return "quorum-serves" }

// Timed is true: see [Result].
func (*QuorumServes) Timed() bool { return true }

// Check reads the history until the final reads, which the checker liveness judges, or until the harness lost a host.
func (s *QuorumServes) Check(_ context.Context, run *Run) Result {
	if s.Bound == 0 {
		return skipped(NeedServeLimit, "no time limit is set (--serve-within)", new(ServingEvidence))
	}
	isOperation := func(e histories.Event) bool { return e.Process >= 0 && !e.Final }
	learners := histories.InitialLearners(run.History)
	return eachGroup(run, isOperation, func(own *Run, split *histories.Split, group string) Result {
		copies := min(cmp.Or(s.Copies, len(run.Nodes)), len(run.Nodes)-len(learners))
		groups := split.Names() // an operation may need any of them
		if group != "" {
			voters, _ := split.Voters(group)
			own.Nodes, groups = among(run.Nodes, voters), []string{group}
		}
		for _, name := range groups {
			_, fewest := split.Voters(name)
			copies = min(copies, cmp.Or(fewest, copies))
		}
		return s.check(own, copies, group != "")
	})
}

// check judges one group. If it is one of several, the clients may leave it alone for a long time.
func (s *QuorumServes) check(run *Run, copies int, sparse bool) Result {
	sent := *run
	var hasStarts bool // the clients then leave the cluster alone too, while their programs start
	sent.History, hasStarts = withoutUnsent(run.History)
	evidence := s.watch(&sent, copies, &quorumWatch{sparse: sparse || hasStarts})
	if len(evidence.Silent) == 0 && evidence.Longest > s.Bound {
		evidence.Silent = s.watch(&sent, copies, &quorumWatch{sparse: true, updates: true}).Silent
	}
	for i := range evidence.Silent {
		silence := &evidence.Silent[i]
		silence.Situation = SituationOf(run, silence.From, silence.To)
	}
	return evidence.judge(len(run.Nodes))
}

// watch passes the history to a new watch, and returns its evidence.
func (s *QuorumServes) watch(run *Run, copies int, watch *quorumWatch) *ServingEvidence {
	watch.evidence = &ServingEvidence{Bound: s.Bound}
	losses := Losses(run.History)
	quorums := newQuorums(run, copies, s.Partial)
	for i := range run.History {
		e := &run.History[i]
		isFinalRead := e.Process >= 0 && e.Final
		isAfterLoss := len(losses) > 0 && e.Time >= losses[0].Since
		if isFinalRead || isAfterLoss {
			break
		}
		switch {
		case e.Process >= 0:
			if !watch.began {
				watch.began = true
				watch.begin(quorums.serving(), e.Time)
			}
			watch.operation(e)
		case quorums.note(e) && watch.began:
			watch.begin(quorums.serving(), e.Time)
		}
		watch.now = e.Time
	}
	watch.begin(serving{}, watch.now)
	return watch.evidence
}

func (e *ServingEvidence) judge(nodes int) Result {
	result := Result{Verdict: Valid, Evidence: e}
	switch {
	case len(e.Silent) > 0:
		s := slices.MaxFunc(e.Silent, func(a, b Silence) int { return int(a.To - a.From - b.To + b.From) })
		missing := "operation"
		if s.Updates {
			missing = "update"
		}
		result.Verdict = Invalid
		result.Summary = fmt.Sprintf("%s of %d nodes were running and connected, but no %s succeeded for %s (%s to %s); "+
			"the limit is %s", lists.And(s.Quorum), nodes, missing, seconds(s.To-s.From), Clock(s.From), Clock(s.To), e.Bound)
	case e.Judged > 0:
		result.Summary = fmt.Sprintf("every connected quorum served within %s; the limit is %s", seconds(e.Slowest), e.Bound)
	case e.Longest > e.Bound:
		return skipped(NeedMoreClients, "the clients did not ask every node of a connected quorum", e)
	default:
		return skipped(NeedLongerFaults, fmt.Sprintf("the faults left no connected quorum alone for longer than the "+
			"limit, %s (at most %s)", e.Bound, seconds(e.Longest)), e)
	}
	return result
}

// quorumWatch follows the operations while one quorum must serve.
type quorumWatch struct {
	evidence *ServingEvidence
	sent     histories.Pairing
	pending  int  // the number of operations in sent
	began    bool // the clients have
	now      time.Duration
	sparse   bool          // the operations are only a part of all, such as those of one group
	answered time.Duration // when the last of them ended
	updates  bool          // only the updates count
	updated  bool          // one of them has succeeded, so the clients send them correctly

	quorum serving
	since  time.Duration // the quorum is the same
	served bool

	// Since the last success:
	trying bool
	from   time.Duration   // when the first operation was sent
	asked  map[string]bool // nodes to which one was sent
	failed int
	silent bool // the evidence has this silence as its last
}

// begin ends the time of the present quorum, unless it continues, and begins that of another.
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
			Silence{Quorum: w.quorum.members, Since: w.since, From: w.from, Updates: w.updates})
	}
	silence := &w.evidence.Silent[len(w.evidence.Silent)-1]
	silence.To, silence.Failed = done.Time, w.failed
	if len(silence.Operations) < maxSilentOperations {
		silence.Operations = append(silence.Operations, histories.OperationOf(*invoke, *done))
	}
}
