package transactions

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/polygraph"
)

// byVisibility are the models that [visible] decides.
var byVisibility = []Model{ReadAtomic, CausalCerone, Causal, Prefix, ParallelSnapshotIsolation, ConsistentView}

// commit is a transaction in an order, with the set of the earlier positions that it sees.
type commit struct {
	txn  *Txn
	sees uint
}

func writes(txn *Txn, key string) bool {
	return slices.ContainsFunc(txn.Micros, func(m Micro) bool { return m.F != "r" && m.Key == key })
}

// maySee reports whether the axioms of a model let the next transaction see these earlier ones and no others.
func maySee(m Model, order []commit, next commit) bool {
	for i, earlier := range order {
		seen := next.sees>>i&1 == 1
		conflicts, hidesElement := false, false
		for _, micro := range next.txn.Micros {
			wrote := writes(earlier.txn, micro.Key)
			conflicts = conflicts || wrote && micro.F != "r"
			for j := i + 1; wrote && micro.List != nil && j < len(order); j++ { // a list is read without gaps
				hidesElement = hidesElement || next.sees>>j&1 == 1 && writes(order[j].txn, micro.Key)
			}
		}
		switch {
		case seen && m != ReadAtomic && earlier.sees&^next.sees != 0:
		case !seen && hidesElement:
		case !seen && m == Causal && sessionOrder(earlier.txn, next.txn):
		case !seen && m == Prefix && next.sees>>i != 0:
		case !seen && m.Implies(ParallelSnapshotIsolation) && conflicts:
		default:
			continue
		}
		return false
	}
	return true
}

// snapshotOf returns the store with the writes that a transaction sees.
func snapshotOf(order []commit, sees uint) store {
	s := make(store)
	for i, earlier := range order {
		if sees>>i&1 == 1 {
			wrote, _ := run(&Txn{Type: Info, Micros: earlier.txn.Micros}, s)
			maps.Copy(s, wrote)
		}
	}
	return s
}

// visible tries each order of the transactions, and for each transaction each set of earlier ones that it may see.
func visible(txns []Txn, m Model) bool {
	before := anyOrder
	if m == Causal {
		before = sessionOrder
	}
	done := make([]bool, len(txns))
	var search func(order []commit) bool
	search = func(order []commit) bool {
		missing := false
		for i := range txns {
			missing = missing || txns[i].Type == OK && !done[i]
			if done[i] || txns[i].Type == Fail || early(txns, done, i, before) {
				continue
			}
			var tried []uint // to see more than one of these allows nothing new
			for sees := range uint(1) << len(order) {
				next := commit{&txns[i], sees}
				if slices.ContainsFunc(tried, func(less uint) bool { return less&^sees == 0 }) || !maySee(m, order, next) {
					continue
				}
				if _, ok := run(next.txn, snapshotOf(order, sees)); !ok {
					continue
				}
				tried = append(tried, sees)
				if done[i] = true; search(append(order, next)) {
					return true
				}
				done[i] = false
			}
		}
		return !missing
	}
	return search(nil)
}

// ofPartialViews returns a history in which each transaction sees a random choice of the earlier ones that m allows.
func ofPartialViews(rng *rand.Rand, m Model, registers bool) []Txn {
	txns := make([]Txn, 3+rng.IntN(3))
	var order []commit
	for i := range txns {
		txn := &txns[i]
		*txn = Txn{ID: i, Process: rng.IntN(4), Call: int64(2 * i), Return: int64(2*i + 1)}
		for j, k := range rng.Perm(3)[:1+rng.IntN(3)] {
			micro := Micro{F: "r", Key: strconv.Itoa(k % 2)}
			switch {
			case rng.IntN(len(txns)) >= i && registers:
				micro.F, micro.Value = "w", int64(3*i+j+1)
			case rng.IntN(len(txns)) >= i && !registers:
				micro.F, micro.Value = "append", int64(3*i+j+1)
			case !registers:
				micro.List = []int64{}
			}
			txn.Micros = append(txn.Micros, micro)
		}
		next := commit{txn, rng.UintN(1 << i)}
		for !maySee(m, order, next) {
			next.sees = rng.UintN(1 << i)
		}
		s, c := &simulation{registers: registers}, &client{wrote: store{}}
		for j := range txn.Micros {
			s.perform(c, &txn.Micros[j], snapshotOf(order, next.sees))
		}
		order = append(order, next)
	}
	return txns
}

func TestModelsBelowSnapshotIsolationAreDecidedAsByBruteForce(t *testing.T) {
	held, refuted, open := make(map[Model]int), make(map[Model]int), make(map[bool]int)
	count := checktest.SoakCount(t, 1000)
	for seed := range count {
		rng := rand.New(rand.NewPCG(6, uint64(seed)))
		txns := ofPartialViews(rng, byVisibility[max(0, rng.IntN(8)-3)], seed%2 == 0)
		if seed%3 == 0 {
			corrupt(rng, txns)
			separate(txns)
		}
		for _, m := range byVisibility {
			holds, result := visible(txns, m), Check(txns, Options{Model: m})
			explained := slices.ContainsFunc(result.Anomalies, func(a Anomaly) bool { return m.Implies(a.RulesOut) })
			switch {
			case holds && result.Proven && !slices.Contains(Check(txns, Options{}).Violated, m):
				held[m]++
			case !holds && result.Verdict == Invalid && explained:
				refuted[m]++
			case m.Implies(ParallelSnapshotIsolation) && result.Verdict == Valid && !result.Proven:
				open[holds]++
			default:
				t.Fatalf("seed %d, %v: brute force says %v, but %+v\n%s", seed, m, holds, result, script(txns))
			}
		}
	}
	t.Logf("held %v, refuted %v, not decided although it holds or not %v", held, refuted, open)
	if len(held) < len(byVisibility) || len(refuted) < len(byVisibility) || open[true]+open[false] > count/20 {
		t.Error("this proves little")
	}
}

func TestEachModelBelowSnapshotIsolationHasItsAnomaly(t *testing.T) {
	causal := []Model{ReadAtomic, CausalCerone, Causal}
	for _, c := range []struct {
		name, text, says string
		allows           []Model
	}{
		{"a fractured read", "1: append x 1, append y 1\n 2: r x [1], r y []", "T2 sees T1, which wrote 1 to y, but T2 read y = []", nil},
		{"one behind another element", "1: append x 1, append y 1\n 2: append x 2\n 3: r x [1 2], r y []", "with the 1 of T1", nil},
		{"one of registers", "1: w x 1, w y 1\n 2: w x 2, w y 2\n 3: r x 1, r y 2", "so T1 must precede T2", nil},
		{"a read that does not repeat", "1: w x 1\n 2: r x nil, r x 1", "and then", nil},
		{"an effect without its cause", "1: w x 1\n 2: r x 1, w y 1\n 3: r y 1, r x nil", "T3 sees T1", []Model{ReadAtomic}},
		{
			"a process that misses its write", "1 p1 @0-1: w x 1\n 2 p1 @2-3: r x nil", "process 1 ran T1 before T2",
			[]Model{ReadAtomic, CausalCerone, Prefix, ParallelSnapshotIsolation, ConsistentView},
		},
		{"a lost update", "1: r x nil, w x 1\n 2: r x nil, w x 2", "all wrote that key", append(causal, Prefix)},
		{
			"a long fork", "1: w x 1\n 2: w y 1\n 3: r x 1, r y nil\n 4: r x nil, r y 1", "a cycle of 4",
			append(causal, ParallelSnapshotIsolation, ConsistentView),
		},
		{"a write skew", "1: r x nil, w y 1\n 2: r y nil, w x 1", "", byVisibility},
	} {
		texts := ""
		for _, m := range byVisibility {
			result := Check(parse(t, c.text), Options{Model: m})
			if allowed := slices.Contains(c.allows, m); result.Proven != allowed || (result.Verdict == Invalid) == allowed {
				t.Errorf("%s, %v: %+v", c.name, m, result)
			}
			for _, a := range result.Anomalies {
				texts += a.Text + "\n"
			}
		}
		if !strings.Contains(texts, c.says) {
			t.Errorf("%s: want %q in\n%s", c.name, c.says, texts)
		}
	}
}

func TestLongHistoriesOfSnapshotsAreProvenCausal(t *testing.T) {
	for _, registers := range []bool{false, true} {
		p := plan{discipline: snapshot, registers: registers, txns: 2000, clients: 8, keys: 20, microsMost: 4, infos: 0.02}
		c := &check{options: Options{Model: Causal, Keep: 1}, history: new(History), found: Result{Counts: map[Kind]int{}}}
		for _, txn := range simulate(p, rand.New(rand.NewPCG(7, 1))) {
			c.history.Add(txn)
		}
		c.txns = c.history.txns
		c.index()
		c.orders()
		const stepsPerTxn = 400 // a fifth of the transactions, so that quadratic work would not fit
		if outcome := c.newVisibility(Causal, stepsPerTxn*2000).decide(); outcome != polygraph.Legal {
			t.Errorf("registers %v: outcome %d", registers, outcome)
		}
	}
}

// seesMonotonically reports whether each read of a transaction returns the store after some of the earlier ones, which
// include every writer of its key that a previous read has seen.
func seesMonotonically(txn *Txn, order []commit) bool {
	var seen uint
	own := Txn{Type: txn.Type}
	for _, m := range txn.Micros {
		if m.F != "r" {
			own.Micros = append(own.Micros, m)
			continue
		}
		upToRead := Txn{Type: txn.Type, Micros: append(slices.Clone(own.Micros), m)}
		length := len(order)
		for ; length >= 0; length-- {
			if _, ok := run(&upToRead, snapshotOf(order, 1<<length-1)); ok {
				break
			}
		}
		if length < 0 {
			return false
		}
		isHidden := txn.Type != OK || m.List == nil && writes(&own, m.Key) // A register shows only its last write.
		for i, earlier := range slices.Backward(order) {
			switch {
			case isHidden || !writes(earlier.txn, m.Key):
			case i < length:
				seen |= 1 << i
				isHidden = m.List == nil
			case seen>>i&1 == 1:
				return false
			}
		}
	}
	return true
}

// hasMonotonicViews tries each order of the transactions that may follow those in order.
func hasMonotonicViews(txns []Txn, order []commit) bool {
	missing := false
	for i := range txns {
		next := commit{txn: &txns[i]}
		if slices.Contains(order, next) || next.txn.Type == Fail {
			continue
		}
		missing = missing || next.txn.Type == OK
		if seesMonotonically(next.txn, order) && hasMonotonicViews(txns, append(order, next)) {
			return true
		}
	}
	return !missing
}

func TestMonotonicAtomicViewIsProvenAsByBruteForce(t *testing.T) {
	onlyMonotonic, notProven := 0, 0
	for seed := range checktest.SoakCount(t, 3000) {
		rng := rand.New(rand.NewPCG(8, uint64(seed)))
		txns := ofPartialViews(rng, ReadAtomic, seed%2 == 0)
		corrupt(rng, txns)
		separate(txns)
		holds := hasMonotonicViews(txns, nil)
		result := Check(txns, Options{Model: MonotonicAtomicView})
		switch {
		case result.Proven != holds:
			t.Fatalf("seed %d: brute force says %v, but %+v\n%s", seed, holds, result, script(txns))
		case holds && !visible(txns, ReadAtomic):
			onlyMonotonic++
		case !holds && result.Verdict == Valid:
			notProven++
		}
	}
	if onlyMonotonic == 0 || notProven == 0 {
		t.Errorf("%d histories lack only read atomic, and %d only monotonic views", onlyMonotonic, notProven)
	}
}
