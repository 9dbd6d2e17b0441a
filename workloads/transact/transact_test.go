package transact

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/workloads/workloadtest"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// memory is a store of lists and registers. old, from the hundredth transaction on, makes reads
// see what was there some transactions ago.
type memory struct {
	lists map[string][]int64
	past  []map[string][]int64
	old   int
	drop  bool // the second write of each transaction from then on
}

func (m *memory) transact(micros []histories.Micro, read func(list []int64) histories.Value) (histories.Reply, error) {
	seen := m.lists
	if m.old > 0 && len(m.past) > 100 {
		seen = m.past[len(m.past)-m.old]
	}
	next := make(map[string][]int64)
	maps.Copy(next, m.lists)
	done, writes := slices.Clone(micros), 0
	for i, d := range done {
		if d.F == Read {
			list := next[d.Key]
			if m.old > 0 && len(m.past) > 100 {
				list = seen[d.Key]
			}
			done[i].Value = read(list)
			continue
		}
		if writes++; m.drop && writes > 1 && len(m.past) > 100 {
			continue
		}
		value, _ := d.Value.Int()
		next[d.Key] = append(slices.Clone(next[d.Key]), value)
	}
	m.past = append(m.past, next)
	m.lists = next
	return histories.Reply{Value: histories.Micros(done...)}, nil
}

func (m *memory) TransactLists(_ context.Context, micros []histories.Micro) (histories.Reply, error) {
	return m.transact(micros, func(list []int64) histories.Value { return histories.Ints(list...) })
}

func (m *memory) TransactRegisters(_ context.Context, micros []histories.Micro) (histories.Reply, error) {
	return m.transact(micros, func(list []int64) histories.Value {
		if len(list) == 0 {
			return histories.Nil
		}
		return histories.Int(list[len(list)-1])
	})
}

func judged(t *testing.T, m *memory) map[string]checkers.Result {
	t.Helper()
	results := make(map[string]checkers.Result)
	for _, make := range []func(rolling.Limits) (*Workload, error){NewLists, NewRegisters} {
		w, err := make(rolling.Limits{})
		if err != nil {
			t.Fatal(err)
		}
		m.lists, m.past = nil, nil
		workloadtest.Misuse(t, w, m)
		results[w.Name()] = workloadtest.Judge(t, w, workloadtest.Run(t, w, 7, 400, func(int) any { return m }))["transactions"]
	}
	return results
}

func TestTransactionsOneAfterTheOtherAreValid(t *testing.T) {
	for name, r := range judged(t, &memory{}) {
		if r.Verdict != checkers.Valid || !strings.Contains(r.Summary, "are strict-serializable") {
			t.Errorf("%s: %s: %s", name, r.Verdict, r.Summary)
		}
	}
}

// replica commits at once, and passes its writes to the other one after some transactions.
type replica struct {
	values  map[string]histories.Value
	pending []histories.Micro
	other   *replica
}

func (r *replica) TransactRegisters(_ context.Context, micros []histories.Micro) (histories.Reply, error) {
	done := slices.Clone(micros)
	for i, d := range done {
		if d.F == Read {
			done[i].Value = r.values[d.Key]
			continue
		}
		r.values[d.Key] = d.Value
		r.pending = append(r.pending, d)
	}
	if len(r.pending) > 5 {
		for _, w := range r.pending {
			r.other.values[w.Key] = w.Value
		}
		r.pending = nil
	}
	return histories.Reply{Value: histories.Micros(done...)}, nil
}

func TestReplicasSatisfyReadCommittedAndNoMore(t *testing.T) {
	for model, want := range map[consistency.Model]checkers.Verdict{
		"": checkers.Invalid, consistency.SnapshotIsolation: checkers.Invalid, consistency.ReadCommitted: checkers.Valid,
	} {
		w, err := NewRegisters(rolling.Limits{})
		if err == nil && model != "" {
			err = w.Promise(model)
		}
		if err != nil {
			t.Fatal(err)
		}
		one, two := &replica{values: make(map[string]histories.Value)}, &replica{values: make(map[string]histories.Value)}
		one.other, two.other = two, one
		events := workloadtest.Run(t, w, 7, 400, func(thread int) any { return []*replica{one, two}[thread%2] })
		result := workloadtest.Judge(t, w, events)["transactions"]
		if result.Verdict != want {
			t.Errorf("%s: %s: %s", model, result.Verdict, result.Summary)
		}
		evidence := checkers.Find[*checkers.FindingsEvidence](result)
		if !slices.Contains(evidence.Satisfied, "read-committed") || !slices.Contains(evidence.Violated, "snapshot-isolation") {
			t.Errorf("%s: satisfied %v, violated %v", model, evidence.Satisfied, evidence.Violated)
		}
	}
	if w, _ := NewLists(rolling.Limits{}); w.Promise(consistency.Linearizable) == nil {
		t.Error("transactions are judged as registers")
	}
}

func TestWrongTransactionsAreFound(t *testing.T) {
	for name, m := range map[string]*memory{"old reads": {old: 3}, "lost writes": {drop: true}} {
		for workload, r := range judged(t, m) {
			if r.Verdict != checkers.Invalid || len(checkers.Find[*checkers.FindingsEvidence](r).Violations) == 0 || len(checkers.Find[*checkers.FindingsEvidence](r).Violations[0].Core) == 0 {
				t.Errorf("%s, %s: %s: %s", workload, name, r.Verdict, r.Summary)
			}
		}
	}
}
