package conform

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/internal/workloads/model"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/bank"
)

const (
	workloadOperations = 60
	// maxRepeats limits the dequeues that drain a queue of such a test.
	maxRepeats = 4 * workloadOperations
)

// ofWorkload is the guarantee for the operations of a workload.
func ofWorkload(w workloads.Workload) guarantee {
	if w.Name() == "watch" {
		return ofWatches(w)
	}
	test := func(ctx context.Context, b *bench) (Outcome, string) {
		if w.Name() == "lock" {
			if outcome, seen := b.contendForLock(ctx, w); outcome != Kept {
				return outcome, seen
			}
		}
		return b.performWorkload(ctx, w)
	}
	if w.Name() == declared.Model {
		return guarantee{w.Name(), "the model accepts the answers of a healthy cluster, and refuses wrong ones", test}
	}
	return guarantee{w.Name(), "operations of the workload, one after the other, return what its checkers accept", test}
}

// performWorkload performs operations one after the other, at all nodes in turn. Without concurrency and faults, a
// violation is a mistake of the adapter.
func (b *bench) performWorkload(ctx context.Context, w workloads.Workload) (Outcome, string) {
	if b.marks.SharesKey() && w.Name() == b.marks.Workload() { // the earlier tests have left elements in its queue
		outcome, seen := b.onFirstNode(ctx, func(c client, key string) (Outcome, string, error) {
			_, _, err := c.find(ctx, key, b.value())
			if errors.Is(err, marks.ErrUnknown) { // the queue is empty nevertheless
				err = nil
			}
			return Kept, "", err
		})
		if outcome != Kept {
			return outcome, seen
		}
	}
	s := sequence{workload: w, generator: w.NewGenerator(1, 1), started: time.Now(), errors: make(map[string]error)}
	return b.extend(ctx, s, "without any fault")
}

// extend adds operations and the final reads to a sequence, and judges it.
func (b *bench) extend(ctx context.Context, s sequence, when string) (Outcome, string) {
	s.nodes = b.Cluster.Nodes()
	c, err := b.open(s.nodes[0])
	if err != nil {
		return result(Broken, "%v", err)
	}
	defer c.close()
	s.client = c.leaderClient
	for _, node := range s.nodes { // now, because the start of a program must not count as the time of an operation
		if _, err := c.Of(node); err != nil {
			return result(Broken, "open a client of %s: %v", node, err)
		}
	}
	s.generate(ctx)
	if s.workload.Name() == b.marks.Workload() {
		b.unfinished = new(s)
		s.events = slices.Clone(s.events)
	}
	s.readFinal(ctx)
	for _, f := range slices.Sorted(maps.Keys(s.errors)) {
		if err := s.errors[f]; err != nil {
			return result(Broken, "no %s succeeded %s: %v", f, when, err)
		}
	}
	judges := s.workload.Checkers(checkers.Limits{Timeout: retryLimit})
	for _, r := range judging.JudgeAll(ctx, &checkers.Run{History: s.events}, judges) {
		switch {
		case r.Verdict == checkers.Invalid:
			return result(Broken, "%s: %s", when, r.Summary)
		case r.Mistake != "":
			return result(Broken, "%s", r.Mistake)
		}
	}
	if own, hasModel := s.workload.(*model.Workload); hasModel {
		return judgeSensitivity(own.SensitivityIn(ctx, s.events))
	}
	return result(Kept, "%d operations: %s", len(s.events)/2, strings.Join(slices.Sorted(maps.Keys(s.errors)), ", "))
}

// judgeSensitivity demands that a model has refused some of the wrong answers that it was shown.
func judgeSensitivity(byRequest map[string]model.Sensitivity) (Outcome, string) {
	var all model.Sensitivity
	var unchecked []string
	for _, name := range slices.Sorted(maps.Keys(byRequest)) {
		all.Tried += byRequest[name].Tried
		all.Refused += byRequest[name].Refused
		if byRequest[name].Refused == 0 {
			unchecked = append(unchecked, name)
		}
	}
	if all.Refused == 0 {
		return result(Broken, "the model has accepted all of %d changed answers, so it cannot find a bug: call require "+
			"with what an answer must be", all.Tried)
	}
	seen := fmt.Sprintf("the model accepts the real answers, and refuses %d of %d changed ones", all.Refused, all.Tried)
	if len(unchecked) > 0 {
		seen += "; it has refused nothing in its function for " + lists.And(unchecked)
	}
	return Kept, seen
}

// workloadSurvives is the test of data-stays for a workload in which no value can be looked up. Its checkers notice,
// for example, an identifier that is given out again.
func workloadSurvives(ctx context.Context, b *bench) (Outcome, string) {
	if b.unfinished == nil {
		return Untested, "the workload has performed no operation"
	}
	outcome, seen := b.restartNodes(ctx, b.Cluster.Nodes()...)
	if outcome != Kept {
		return outcome, seen
	}
	return b.extend(ctx, *b.unfinished, "after a restart of all nodes")
}

// sequence is a history of one operation after the other.
type sequence struct {
	workload  workloads.Workload
	generator workloads.Generator
	client    *leaderClient
	nodes     []string // get the operations in turn
	process   int
	started   time.Time
	events    []histories.Event
	errors    map[string]error // by operation: why it failed; nil if it has ever succeeded
}

// generate performs the next operations of the generator.
func (s *sequence) generate(ctx context.Context) {
	end := time.Now().Add(retryLimit)
	var last workloads.Op
	for left := workloadOperations; left > 0 && time.Now().Before(end); {
		step := s.generator.Next(workloads.Moment{Now: time.Since(s.started), Process: s.process})
		if until, sleeps := step.Until(); sleeps {
			wait.Sleep(ctx, until-time.Since(s.started))
			continue
		}
		op, performs := step.Op()
		if !performs {
			break // a single client has nothing more to do
		}
		s.generator.Completed(s.perform(ctx, op))
		last = op
		left--
	}
	if s.workload.Name() == "bank" { // so few transfers rarely empty an account
		const overdraft = 1000
		s.perform(ctx, workloads.Op{F: bank.Transfer, Key: last.Key, Value: histories.Ints(0, 1, overdraft)})
	}
}

func (s *sequence) readFinal(ctx context.Context) {
	for _, op := range s.generator.Final() {
		for range maxRepeats {
			if done := s.perform(ctx, op); done.Type != histories.OK || op.IsAnswered(done) {
				break
			}
		}
	}
}

func (s *sequence) perform(ctx context.Context, op workloads.Op) histories.Operation {
	c := s.client
	c.Home = s.nodes[len(s.events)/2%len(s.nodes)]
	invoke := s.record(histories.Event{
		Process: s.process, F: op.F, Key: op.Key, Value: op.Value, Node: c.Home, Stale: op.Stale, Final: op.Final,
	})
	ctx, cancel := context.WithTimeout(ctx, operationLimit)
	defer cancel()
	reply, err := c.ask(ctx, func(kv systems.KV) (histories.Reply, error) {
		return workloads.PerformWith(ctx, s.workload, kv, op)
	})
	if before, tried := s.errors[op.F]; !tried || before != nil {
		s.errors[op.F] = err
	}
	done := s.record(histories.Completion(invoke, reply, err))
	if done.Type == histories.Info {
		s.process++
	}
	return histories.OperationOf(invoke, done)
}

func (s *sequence) record(e histories.Event) histories.Event {
	e.Index, e.Time = len(s.events), time.Since(s.started)
	s.events = append(s.events, e)
	return e
}

// ofLargeValues is the guarantee of a system that stores text.
var ofLargeValues = guarantee{"large-values", "a read returns the text of the largest value unchanged", largeValues}

func largeValues(ctx context.Context, b *bench) (Outcome, string) {
	size := b.capabilities.Limits.ValueBytes
	ctx = payload.WithExactSize(ctx, size)
	return b.onFirstNode(ctx, func(c client, key string) (Outcome, string, error) {
		value := b.value()
		if _, err := c.put(ctx, key, value); err != nil {
			return "", "", fmt.Errorf("put of %d bytes: %w", size, err)
		}
		got, err := c.get(ctx, key)
		if err != nil {
			return "", "", fmt.Errorf("get of %d bytes: %w", size, err)
		}
		if !got.Value.Equal(histories.Int(value)) {
			return Broken, fmt.Sprintf("a text of %d bytes was acknowledged, but a read returned another value", size), nil
		}
		return Kept, fmt.Sprintf("%d bytes", size), nil
	})
}
