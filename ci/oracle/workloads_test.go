package oracle

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/internal/workloads/plainlock"
	"github.com/capsize-raft/capsize/workloads"
)

// workload is a built-in workload with some promises, a correct system for it, and its oracle.
type workload struct {
	name    string
	variant string // tells the entries of one name apart
	model   consistency.Model
	lock    declared.Lock
	system  func(*rand.Rand) system
	results map[string]shape
	oracle  func(history) truth
	waits   bool // the final reads are repeated after the copies have had time to converge
	length  int  // of a history without its final reads; 0 stands for usualLength
}

const (
	usualLength = 7
	leaseTicks  = 12
)

func (w *workload) String() string {
	return strings.Join(strings.Fields(w.name+" "+w.variant+" "+string(w.model)), ",")
}

// history returns a history of a correct system.
func (w *workload) history(random *rand.Rand) history {
	return simulate(w.system(random), random, cmp.Or(w.length, usualLength), w.waits || w.model == consistency.Eventual)
}

// canReport reports whether an adapter can report an answer. It makes an operation with any other one indeterminate.
func (w *workload) canReport(op *operation) bool {
	switch {
	case op.outcome != ok:
		return true
	case w.name == "kafka":
		return isKafkaAnswer(op)
	case op.f == "watch":
		return !slices.ContainsFunc(steps(op.value), func(change histories.Micro) bool {
			return change.F != map[bool]string{true: "delete", false: "put"}[change.Value.IsNil()]
		})
	}
	return !op.value.IsNil() || !slices.Contains([]string{"add-and-get", "generate", "echo"}, op.f)
}

// checkers returns the checkers that a run of the workload has besides those of every run.
func (w *workload) checkers(t *testing.T) []checkers.Checker {
	t.Helper()
	built, err := load.Workloads[w.name](load.Options{Nodes: nodes, Deletes: w.variant == "deletes", Lock: w.lock})
	if err != nil {
		t.Fatal(err)
	}
	if w.model != "" {
		if err := built.(workloads.Promiser).Promise(w.model); err != nil {
			t.Fatal(err)
		}
	}
	// The oracles say only whether a history has a violation, and the histories of kafka have no final polls.
	all := built.Checkers(checkers.Limits{AllowIncomplete: w.name == "kafka"})
	if w.name == "lock" && w.lock.IsStated {
		all = append(all, plainlock.Holders{Lease: w.lock.Lease})
	}
	return all
}

func allWorkloads() []*workload {
	all := append(registerWorkloads(), collectionWorkloads()...)
	for _, change := range []string{"append", "w"} {
		name := map[string]string{"append": "list-transactions", "w": "register-transactions"}[change]
		add := func(model consistency.Model, before ordering) {
			all = append(all, &workload{
				name: name, model: model, system: transactionalStore(change), results: map[string]shape{"txn": someSteps},
				oracle: judgeTransactions(change, before), length: 5,
			})
		}
		add("", inRealTime)
		add(consistency.StrongSessionSerializable, inEachProcess)
		add(consistency.Serializable, inAnyOrder)
	}
	return append(all, otherWorkloads()...)
}

var (
	readsNumber = map[string]shape{"read": oneNumber}
	readsList   = map[string]shape{"read": numbers}
)

func registerWorkloads() []*workload {
	usual := registers("read", "write", "cas")
	deleting := registers("read", "read", "write", "write", "cas", "cas", "delete")
	linearizable := withRisingRevisions(withSessions(judgeRegisters(inRealTime)))
	stale := registers("read", "stale", "stale", "write", "write", "cas")
	all := []*workload{
		{name: "register", system: usual, oracle: linearizable},
		{name: "register", variant: "deletes", system: deleting, oracle: linearizable},
		{
			name: "register", model: consistency.Sequential, system: usual,
			oracle: withSessions(judgeRegisters(inEachProcess)),
		},
		{name: "register", model: consistency.Regular, system: usual, oracle: judgeWeakRegisters(everyRead)},
		{name: "register", model: consistency.Eventual, system: usual, oracle: judgeWeakRegisters(isLastOnItsNode)},
		{name: "contention", system: registers("read", "cas", "cas", "cas"), oracle: linearizable},
		{name: "stale-reads", system: stale, oracle: linearizable},
		{name: "stale-reads", model: consistency.Regular, system: stale, oracle: judgeWeakRegisters(everyRead)},
		{name: "local-reads", system: usual, oracle: linearizable},
		{name: "members-register", system: usual, oracle: linearizable},
	}
	for _, w := range all {
		w.results = readsNumber
	}
	return all
}

func collectionWorkloads() (all []*workload) {
	add := func(w workload, model consistency.Model, oracle func(history) truth) {
		w.model = model
		w.oracle = oracle
		all = append(all, &w)
	}
	lists := workload{name: "list-append", system: storeOf(list, "list-", changesOrReads("append", "read"))}
	lists.results = readsList
	add(lists, "", withRisingRevisions(withSessions(list.judge(inRealTime))))
	add(lists, consistency.Sequential, withSessions(list.judge(inEachProcess)))

	sets := workload{name: "set", system: storeOf(set, "set-", changesOrReads("add", "read")), results: readsList}
	add(sets, "", withRisingRevisions(withSessions(set.judge(inRealTime))))
	add(sets, consistency.Sequential, withSessions(set.judge(inEachProcess)))
	add(sets, consistency.Regular, judgeWeakSets(everyRead))
	add(sets, consistency.Eventual, judgeWeakSets(isLastOnItsNode))

	counters := workload{name: "counter", system: storeOf(counter, "counter-", counterRequest)}
	counters.results = map[string]shape{"read": oneNumber, "add-and-get": oneNumber}
	add(counters, "", withRisingRevisions(withSessions(counter.judge(inRealTime))))
	add(counters, consistency.Sequential, withSessions(counter.judge(inEachProcess)))
	add(counters, consistency.Regular, judgeWeakCounters(everyRead))
	add(counters, consistency.Eventual, judgeWeakCounters(isLastOnItsNode))

	queueRequest := changesOrReads("enqueue", "dequeue", "dequeue", "read")
	queues := workload{name: "queue", system: storeOf(queue, "queue-", queueRequest)}
	queues.results = map[string]shape{"read": numbers, "dequeue": oneNumber}
	add(queues, "", withRisingRevisions(queue.judge(inRealTime)))
	add(queues, consistency.Sequential, queue.judge(inEachProcess))
	add(queues, consistency.Regular, judgeWeakQueues(false))
	add(queues, consistency.Eventual, judgeWeakQueues(true))
	return all
}

func otherWorkloads() []*workload {
	copiesOfSet := copies(set, changesOrReads("add", "read"))
	noLease := declared.Lock{IsStated: true}
	leased := declared.Lock{IsStated: true, Lease: leaseTicks * tick, Renews: true, Fencing: true}
	return []*workload{
		{
			name: "bank", system: storeOf(bank, "bank-", bankRequest), results: readsList,
			oracle: withRisingRevisions(bank.judge(inRealTime)),
		},
		{
			name: "ranges", system: spaces, results: map[string]shape{"range": someSteps},
			oracle: withRisingRevisions(space.judge(inRealTime)),
		},
		{
			name: "watch", system: watches, results: map[string]shape{"range": someSteps, "watch": someSteps},
			oracle: judgeWatches,
		},
		{name: "lock", system: fencedLocks, results: readsNumber, oracle: judgeFencedLock, length: 16},
		{
			name: "lock", variant: "no-lease", lock: noLease, system: fencedLocks, results: readsNumber,
			oracle: judgeExclusiveLock, length: 16,
		},
		{name: "plain-lock", lock: noLease, system: plainLocks(false), oracle: judgePlainLock(0, false), length: 10},
		{
			name: "plain-lock", variant: "lease", lock: leased, system: plainLocks(true),
			oracle: judgePlainLock(leaseTicks, true), length: 10,
		},
		{
			name: "kafka", system: brokers, oracle: judgeKafka, length: 9,
			results: map[string]shape{"send": someSteps, "poll": someSteps, "assign": someSteps},
		},
		{name: "broadcast", system: copiesOfSet, results: readsList, oracle: judgePresence, waits: true},
		{name: "g-set", system: copiesOfSet, results: readsList, oracle: judgePresence, waits: true},
		{
			name: "g-counter", system: copies(counter, addsOrReads(1, 2, 5)), results: readsNumber,
			oracle: judgeTotals, waits: true,
		},
		{
			name: "pn-counter", system: copies(counter, addsOrReads(-3, 1, 5)), results: readsNumber,
			oracle: judgeTotals, waits: true,
		},
		{
			name: "unique-ids", system: services("generate"), results: map[string]shape{"generate": oneNumber},
			oracle: judgeIdentifiers,
		},
		{name: "echo", system: services("echo"), results: map[string]shape{"echo": oneNumber}, oracle: judgeEchoes},
	}
}
