package stores

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

// EtcdCheckers returns the checkers for a history of requests to etcd.
func EtcdCheckers(events []histories.Event, limits checkers.Limits) []checkers.Checker {
	e := etcdOf(histories.Operations(events))
	if !slices.ContainsFunc(events, func(e histories.Event) bool { return e.F == etcdWatch }) {
		return []checkers.Checker{e.checker(ignoreEvents, limits)}
	}
	requests := &etcdRequests{Checker: e.checker(settleByEvents, limits), etcd: e}
	return []checkers.Checker{requests, etcdWatches{requests}}
}

// EtcdGap says why a history of etcd cannot have begun with the empty store, or returns nothing.
func EtcdGap(events []histories.Event) string {
	operations := histories.Operations(events)
	var lowest *histories.Operation
	for i := range operations {
		op := &operations[i]
		if op.Type == histories.OK && revisionOf(op) > 0 && (lowest == nil || revisionOf(op) < revisionOf(lowest)) {
			lowest = op
		}
	}
	if lowest == nil {
		return ""
	}
	reachable := int64(1)
	for i := range operations {
		op := &operations[i]
		mayPrecede := op == lowest || op.Invoked < lowest.Returned && op.Type != histories.Fail && revisionOf(op) == 0
		if mayPrecede && !onlyReads(*op) {
			reachable++
		}
	}
	if revisionOf(lowest) <= reachable {
		return ""
	}
	return fmt.Sprintf("the lowest revision in a response is %d, but an empty store has revision 1", revisionOf(lowest))
}

// eventUse is what a model does with the events of watches.
type eventUse uint8

const (
	ignoreEvents   eventUse = iota
	settleByEvents          // an unanswered request makes no revision that an event contradicts
	requireEvents           // each revision has exactly the events that the model derives
)

func (e *etcd) model(use eventUse) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return &store{revision: e.first, compacted: notCompacted} },
		Step: func(s, input, _ any) (bool, any) { return e.step(s.(*store), input.(histories.Operation), use) },

		Equal:             func(a, b any) bool { return e.equal(a.(*store), b.(*store)) },
		DescribeOperation: func(input, _ any) string { return describe(input.(histories.Operation)) },
		DescribeState:     func(s any) string { return s.(*store).String() },
	}
}

func (e *etcd) checker(use eventUse, limits checkers.Limits) *linearizability.Checker {
	ofStore := func(key string) bool { return key != etcdWatch }
	return &linearizability.Checker{Model: e.model(use), Reads: onlyReads, Optional: true, Keys: ofStore, Limits: limits}
}

func onlyReads(op histories.Operation) bool {
	steps, _ := op.Input.Micros()
	return !has(steps, "compact") && !has(steps, "put") && !has(steps, "delete") && !has(steps, "revoke")
}

// etcdRequests checks the requests of a history with watches, whose events spare the search most orders.
type etcdRequests struct {
	*linearizability.Checker
	etcd *etcd

	// agreement says whether an order of the requests has exactly the events of all watches. Empty: not decided yet.
	agreement checkers.Verdict
	verdict   checkers.Verdict // of Check
}

// attributionTime bounds a search that only decides how a violation is described.
const attributionTime = 2 * time.Second

// Check blames the requests only if they have no order by themselves, or if that cannot be decided quickly.
func (r *etcdRequests) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	result := r.decide(ctx, run)
	r.verdict = result.Verdict
	return result
}

func (r *etcdRequests) decide(ctx context.Context, run *checkers.Run) checkers.Result {
	if r.agreesWithWatches(ctx, run) == checkers.Valid {
		return r.etcd.checker(requireEvents, r.Limits).Check(ctx, run)
	}
	settled := r.Checker.Check(ctx, run)
	if settled.Verdict != checkers.Invalid || len(r.etcd.unanswered) == 0 {
		return settled
	}
	limits := r.Limits
	limits.Timeout = attributionTime
	if alone := r.etcd.checker(ignoreEvents, limits).Check(ctx, run); alone.Verdict != checkers.Unknown {
		return alone
	}
	settled.Summary = "if the unanswered requests took effect as the watches say, then " + settled.Summary
	return settled
}

func (r *etcdRequests) agreesWithWatches(ctx context.Context, run *checkers.Run) checkers.Verdict {
	if r.agreement != "" {
		return r.agreement
	}
	r.agreement = checkers.Unknown
	note := func(order checkers.Order) error {
		r.agreement = order.Verdict
		return nil
	}
	if err := r.etcd.checker(requireEvents, r.Limits).Orders(ctx, r.withEnd(run), note); err != nil {
		r.agreement = checkers.Unknown
	}
	return r.agreement
}

// etcdEnd is an operation behind all others. It demands the revision of the last event, which may be that of an
// unanswered request.
const etcdEnd = "etcd-end"

func (r *etcdRequests) withEnd(run *checkers.Run) *checkers.Run {
	last := run.History[len(run.History)-1]
	invoke := histories.Event{Index: last.Index + 1, Time: last.Time, Process: math.MaxInt32, F: etcdEnd}
	completion := invoke
	completion.Index++
	completion.Type = histories.OK
	return &checkers.Run{History: append(slices.Clip(run.History), invoke, completion)}
}

// firstMismatch compares the watches with the longest order of the requests that it finds. It returns the first
// difference, if any, and the request of that revision.
func (r *etcdRequests) firstMismatch(ctx context.Context, run *checkers.Run) (*mismatch, []histories.Operation) {
	var history []porcupine.Operation
	for _, op := range histories.Operations(r.withEnd(run).History) {
		end := int64(op.Returned)
		if op.Type == histories.Info {
			end = search.Never
		}
		if op.F != etcdWatch && op.Type != histories.Fail {
			history = append(history, porcupine.Operation{Input: op, Call: int64(op.Invoked), Return: end})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, attributionTime)
	defer cancel()
	reads := func(input any) bool { return onlyReads(input.(histories.Operation)) }
	model := search.Model{Model: r.Model, Reads: reads, Optional: true}
	state := model.Init().(*store)
	for _, i := range search.Check(ctx, model, history, search.Limits{}).Order {
		op := history[i].Input.(histories.Operation)
		_, next := r.etcd.step(state, op, settleByEvents)
		if next.revision > state.revision {
			if m := r.etcd.watched.compare(next); m != nil {
				return m, []histories.Operation{op}
			}
		}
		state = next
	}
	return r.etcd.watched.firstAfter(state.revision), nil
}
