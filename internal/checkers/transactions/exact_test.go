package transactions

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

// readsCommitted reports whether the transactions have an order of commits in which each read returns, below the writes
// of its own transaction, some state that earlier commits left.
func readsCommitted(txns []Txn, before func(a, b *Txn) bool) bool {
	done := make([]bool, len(txns))
	var search func(states []store) bool
	search = func(states []store) bool {
		missing := false
		for i := range txns {
			missing = missing || txns[i].Type == OK && !done[i]
			if done[i] || txns[i].Type == Fail || early(txns, done, i, before) {
				continue
			}
			writes, legal := Txn{Type: txns[i].Type}, true
			for _, m := range txns[i].Micros {
				if m.F != "r" {
					writes.Micros = append(writes.Micros, m)
					continue
				}
				upToRead := Txn{Type: writes.Type, Micros: append(slices.Clone(writes.Micros), m)}
				legal = legal && slices.ContainsFunc(states, func(s store) bool { _, ok := run(&upToRead, s); return ok })
			}
			if !legal {
				continue
			}
			next := maps.Clone(states[len(states)-1])
			wrote, _ := run(&writes, next)
			maps.Copy(next, wrote)
			if done[i] = true; search(append(states, next)) {
				return true
			}
			done[i] = false
		}
		return !missing
	}
	return search([]store{{}})
}

// repeat maps the values of registers to a few.
func repeat(txns []Txn, values int64) {
	for i := range txns {
		for j := range txns[i].Micros {
			txns[i].Micros[j].Value %= values
		}
	}
}

// This brute force has no definition of four models, which have tests of their own. Each of them must be proven if the
// next stronger one holds.
var nextStronger = map[Model]Model{
	ReadUncommitted: ReadCommitted, StrongSessionReadUncommitted: StrongSessionReadCommitted,
	MonotonicAtomicView: SnapshotIsolation, StrongReadUncommitted: StrongReadCommitted,
}

func TestEveryModelIsDecidedAsByBruteForce(t *testing.T) {
	refuted, bySearch := make(map[Model]int), 0
	for seed := range checktest.SoakCount(t, 3000) {
		rng := rand.New(rand.NewPCG(4, uint64(seed)))
		txns := small(rng, seed%3 > 0, rng.IntN(2) == 0)
		if len(txns) > 5 {
			continue
		}
		if seed%3 == 2 {
			repeat(txns, 2+rng.Int64N(2))
		}
		holds := truth(txns)
		holds[RepeatableRead] = holds[Serializable]
		holds[ReadCommitted] = readsCommitted(txns, anyOrder)
		holds[StrongSessionReadCommitted] = readsCommitted(txns, sessionOrder)
		holds[StrongReadCommitted] = readsCommitted(txns, realtimeOrder)
		for _, m := range byVisibility {
			holds[m] = holds[StrongSessionSnapshotIsolation] || visible(txns, m)
		}
		for _, m := range Models() {
			result := Check(txns, Options{Model: m})
			ok := result.Proven == holds[m] && (result.Verdict == Invalid) != holds[m]
			if slices.Contains(byVisibility, m) && result.Verdict != Invalid && !result.Proven {
				ok = len(result.Unchecked) > 0 || m.Implies(ParallelSnapshotIsolation) // which is not always decided
			}
			if stronger, is := nextStronger[m]; is {
				holds[m] = holds[stronger]
				ok = result.Proven || !holds[m]
			}
			explained := slices.ContainsFunc(result.Anomalies, func(a Anomaly) bool { return m.Implies(a.RulesOut) })
			if !ok || explained != (result.Verdict == Invalid) {
				t.Fatalf("seed %d, %v: brute force says %v, but %+v\n%s", seed, m, holds[m], result, script(txns))
			}
			for _, violated := range result.Violated {
				if holds[violated] {
					t.Fatalf("seed %d: %v holds, but %+v\n%s", seed, violated, result, script(txns))
				}
			}
			if result.Verdict == Invalid {
				refuted[m]++
			}
			bySearch += result.Counts[NoOrder]
		}
	}
	if len(refuted) < len(Models()) || bySearch == 0 {
		t.Errorf("refuted %v, %d by the search: this proves little", refuted, bySearch)
	}
}

func TestLongerHistoriesOfCorrectStoresAreProven(t *testing.T) {
	const fewer = 100 // than in the other tests, because each history is about that many times longer
	for seed := range max(24, checktest.SoakCount(t, 24*fewer)/fewer) {
		rng := rand.New(rand.NewPCG(5, uint64(seed)))
		p := plan{
			discipline: discipline(seed % int(readUncommitted)), registers: seed%4 > 0, txns: 300, clients: 2 + rng.IntN(6),
			keys: 2 + rng.IntN(6), microsMost: 4, infos: 0.03, fails: 0.05,
		}
		txns := simulate(p, rng)
		if p.registers && seed%2 == 0 && p.discipline != sessions && p.discipline != serializable {
			repeat(txns, 5)
		}
		if result := Check(txns, Options{Model: promises[p.discipline]}); !result.Proven {
			t.Errorf("seed %d, %+v: %v, not proven: %s", seed, p, result.Verdict, result.Reason)
		}
	}
}

func TestTheCycleSearchStandsIfTheSearchHasNoMemory(t *testing.T) {
	// A stale read at the end leaves no strictly serial order, which could be found in less memory than the cycles.
	stale := Txn{ID: 2000, Process: 1 << 20, Call: 1 << 20, Return: 1 << 20, Micros: []Micro{{F: "r", Key: "0", Nil: true}}}
	txns := append(traffic(2000, 10, true), stale)
	if result := Check(txns, Options{Model: Serializable}); !result.Proven {
		t.Errorf("without a limit: %+v", result)
	}
	for memory := int64(1 << 16); ; memory += memory / 8 {
		if result := Check(txns, Options{Model: Serializable, Limit: Limit{Memory: memory}}); result.Verdict != Unknown {
			if result.Verdict != Valid || result.Proven {
				t.Errorf("with %d bytes: %+v", memory, result)
			}
			return
		}
	}
}

func TestReadUncommittedIsProvenUnlessAReadMayHideACycleOfWrites(t *testing.T) {
	for name, c := range map[string]struct {
		text    string
		verdict Verdict
		proven  bool
	}{
		"an intermediate value":   {"1: w x 1, w x 2\n 2: r x 1", Valid, true},
		"an intermediate element": {"1: append x 1, append x 2\n 2: r x [1]", Valid, true},
		"a cycle of reads":        {"1: w x 1, r y 2\n 2: w y 2, r x 1", Valid, true},
		"a cycle of writes":       {"1: append x 1, append y 1\n 2: append x 2, append y 2\n 3: r x [1 2], r y [2 1]", Invalid, false},
		"that cycle in reads with an aborted element": {
			"1: append x 1, append y 1\n 2: append x 2, append y 2\n 3 fail: append x 3\n 4: r x [1 2 3], r y [2 1]", Invalid, false,
		},
		"an aborted element without that cycle": {
			"1: append x 1, append y 1\n 2: append x 2, append y 2\n 3 fail: append x 3\n 4: r x [1 3 2], r y [1 2]", Valid, false,
		},
	} {
		result := Check(parse(t, c.text), Options{Model: ReadUncommitted})
		if result.Verdict != c.verdict || result.Proven != c.proven {
			t.Errorf("%s: %+v", name, result)
		}
	}
}

func TestAnUpdateOfAListPrecedesTheAppendsThatNobodyHasRead(t *testing.T) {
	for text, want := range map[string]Verdict{
		"1: r x [], append y 1\n 2: r y [], append x 3, append y 2": Invalid,
		"1: r x [], append y 1\n 2: r y [], append x 3":             Valid,
	} {
		if result := Check(parse(t, text), Options{Model: ConsistentView}); result.Verdict != want {
			t.Errorf("%s: %+v", text, result)
		}
	}
}
