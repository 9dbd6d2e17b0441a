package polygraph

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

// store describes a simulated store, which runs transactions one after the other.
type store struct {
	txns, processes, keys int
	accesses              int // of a transaction, at most
	values                int // 0: each is written once
	lag                   int // by how many transactions a read may be stale, though never for its own process
	skew                  int // by how many transactions the clocks of the processes differ
}

// run returns a history that is serializable in the order of each process.
func (s store) run(random *rand.Rand) *History {
	type write struct {
		at    int
		value int64
	}
	h, log := &History{Keys: s.keys}, make([][]write, s.keys)
	seen, free, clock := make([]int, s.processes), make([]int64, s.processes), make([]int64, s.processes)
	for p := range clock {
		clock[p] = 10 * random.Int64N(int64(s.skew+1))
	}
	for i := range s.txns {
		p, writes := random.IntN(s.processes), random.IntN(2) == 0
		now, spread := 10*int64(i+s.processes)+clock[p], 5*int64(s.processes)
		txn := Txn{Process: p, Call: max(free[p], now-random.Int64N(spread))}
		txn.Return = max(txn.Call, now+random.Int64N(spread))
		if free[p], seen[p] = txn.Return+1, max(seen[p], i-random.IntN(s.lag+1)); writes {
			seen[p] = i
		}
		first := random.IntN(s.keys)
		for n := range 1 + random.IntN(min(s.accesses, s.keys)) {
			a := Access{Key: int32((first + n) % s.keys), Value: int64(i)}
			if s.values > 0 {
				a.Value = random.Int64N(int64(s.values))
			}
			if writes && (n == 0 || random.IntN(2) == 0) {
				txn.Writes, log[a.Key] = append(txn.Writes, a), append(log[a.Key], write{i, a.Value})
				continue
			}
			at, _ := slices.BinarySearchFunc(log[a.Key], seen[p]+1, func(w write, at int) int { return w.at - at })
			if a.Value, a.Nil = 0, at == 0; at > 0 {
				a.Value = log[a.Key][at-1].value
			}
			txn.Reads = append(txn.Reads, a)
		}
		h.Txns = append(h.Txns, txn)
	}
	return h
}

// serial tries all orders that agree with the order of each process.
func serial(h *History) bool {
	tried := make(map[string]bool)
	var try func(done uint64, state []Access) bool
	try = func(done uint64, state []Access) bool {
		name := fmt.Sprint(done, state)
		if tried[name] {
			return false
		}
		tried[name] = true
		waiting := make(map[int]bool)
		for t, txn := range h.Txns {
			if done>>t&1 == 1 || waiting[txn.Process] {
				continue
			}
			waiting[txn.Process] = true
			next := slices.Clone(state)
			for _, w := range txn.Writes {
				next[w.Key] = w
			}
			if !slices.ContainsFunc(txn.Reads, func(r Access) bool { return r != state[r.Key] }) && try(done|1<<t, next) {
				return true
			}
		}
		return len(waiting) == 0
	}
	state := make([]Access, h.Keys)
	for k := range state {
		state[k] = Access{Key: int32(k), Nil: true}
	}
	return try(0, state)
}

// satisfiable reports whether some order of their transactions satisfies premises.
func satisfiable(r Result) bool {
	txns, position := r.Txns(), make(map[int32]int)
	holds := func(p Premise) bool {
		before := func(a, b int32) bool { return position[a] < position[b] }
		between := slices.ContainsFunc(p.Writers, func(w int32) bool {
			return before(w, p.Txn) && (p.Kind == ReadsFrom || before(p.Other, w))
		})
		return between || p.Kind == NotBetween && before(p.Txn, p.Other) || p.Kind == InProcess && before(p.Other, p.Txn)
	}
	var try func() bool
	try = func() bool {
		for _, t := range txns {
			if position[t] == 0 {
				position[t] = len(position) + 1
				if try() {
					return true
				}
				delete(position, t)
			}
		}
		return len(position) == len(txns) && !slices.ContainsFunc(r.Premises, func(p Premise) bool { return !holds(p) })
	}
	return try()
}

// These histories are long enough to need guesses and conflicts, which those of the checkers' own tests seldom do.
func TestTheSearchAgreesWithBruteForce(t *testing.T) {
	outcomes := make(map[Outcome]int)
	for seed := range checktest.SoakCount(t, 600) {
		random := rand.New(rand.NewPCG(1, uint64(seed)))
		h := store{
			txns: 8 + random.IntN(20), processes: 2 + random.IntN(4), keys: 1 + random.IntN(4), accesses: 3,
			values: 3 * random.IntN(3), lag: random.IntN(8), skew: random.IntN(30),
		}.run(random)
		for range random.IntN(4) {
			reads, writes := h.Txns[random.IntN(len(h.Txns))].Reads, h.Txns[random.IntN(len(h.Txns))].Writes
			if len(reads) > 0 && len(writes) > 0 {
				reads[0] = writes[0]
			}
		}
		result := Check(h, Options{Order: ProcessOrder})
		if want := serial(h); result.Outcome == Undecided || (result.Outcome == Legal) != want {
			t.Fatalf("seed %d: outcome %d, but brute force says %v\n%+v", seed, result.Outcome, want, h.Txns)
		}
		if result.Outcome == Illegal && len(result.Txns()) <= 6 && satisfiable(result) {
			t.Fatalf("seed %d: the premises do not contradict each other: %+v", seed, result.Premises)
		}
		outcomes[result.Outcome]++
	}
	if outcomes[Illegal] < outcomes[Legal]/10 || outcomes[Legal] < outcomes[Illegal]/10 {
		t.Errorf("the outcomes %v prove little", outcomes)
	}
}

func TestEachLimitEndsTheSearch(t *testing.T) {
	h := store{txns: 3000, processes: 10, keys: 3, accesses: 2, lag: 20}.run(rand.New(rand.NewPCG(2, 2)))
	for i, options := range []Options{{MaxSteps: 300_000}, {MaxMemory: 1 << 16}, {Stopped: func() bool { return true }}} {
		if options.Order = ProcessOrder; Check(h, options).Outcome != Undecided {
			t.Errorf("limit %d did not end the search", i)
		}
	}
	if outcome := Check(h, Options{Order: ProcessOrder}).Outcome; outcome != Legal {
		t.Errorf("without limits the outcome is %d", outcome)
	}
}

func BenchmarkCheck(b *testing.B) {
	for _, s := range []store{
		{processes: 10, keys: 1, accesses: 1, lag: 50},
		{processes: 100, keys: 1, accesses: 1, lag: 1000},
		{processes: 10, keys: 1, accesses: 1, skew: 25_000},
		{processes: 10, keys: 5, accesses: 1, lag: 50},
		{processes: 50, keys: 5, accesses: 1, lag: 500},
		{processes: 20, keys: 100, accesses: 1, lag: 500},
		{processes: 10, keys: 5, accesses: 1, skew: 1000},
		{processes: 20, keys: 10, accesses: 4},
		{processes: 10, keys: 10, accesses: 4, lag: 50},
		{processes: 5, keys: 5, accesses: 3, values: 5, txns: 1000},
	} {
		if s.txns == 0 {
			s.txns = 25_000
		}
		h := s.run(rand.New(rand.NewPCG(3, 3)))
		b.Run(fmt.Sprint(s), func(b *testing.B) {
			for b.Loop() {
				if Check(h, Options{Order: ProcessOrder, MaxSteps: 400_000_000}).Outcome != Legal {
					b.Error("not decided as legal")
				}
			}
		})
	}
}
