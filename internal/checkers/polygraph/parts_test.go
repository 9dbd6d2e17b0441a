package polygraph

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

// scattered returns transactions with random times, each on one of three pairs of keys.
func scattered(random *rand.Rand) *History {
	h := &History{Keys: 6}
	var free [3]int64 // by process
	for range 3 + random.IntN(7) {
		process := random.IntN(len(free))
		txn := Txn{Process: process, Call: free[process] + random.Int64N(6)}
		txn.Return = txn.Call + random.Int64N(12)
		free[process] = txn.Return + 1
		pair := random.Int32N(3)
		for key := 2 * pair; key < 2*pair+2; key++ {
			switch random.IntN(4) {
			case 0:
				txn.Reads = append(txn.Reads, Access{Key: key, Nil: true})
			case 1:
				txn.Writes = append(txn.Writes, Access{Key: key, Value: int64(len(h.Txns))})
			}
		}
		if len(h.Txns) > 0 && random.IntN(2) == 0 {
			txn.Reads = append(txn.Reads, h.Txns[random.IntN(len(h.Txns))].Writes...)
		}
		h.Txns = append(h.Txns, txn)
	}
	return h
}

func TestPartsAreDecidedAsTheWholeInEveryModel(t *testing.T) {
	outcomes := make(map[Outcome]int)
	for seed := range checktest.SoakCount(t, 2000) {
		h := scattered(rand.New(rand.NewPCG(6, uint64(seed))))
		for _, isolation := range []Isolation{Serial, Snapshot, Committed} {
			for _, order := range []Order{AnyOrder, ProcessOrder, RealTime} {
				options := Options{Isolation: isolation, Order: order}
				result := CheckParts(h, options)
				if want := Check(h, options).Outcome; result.Outcome != want {
					t.Fatalf("seed %d, %+v: outcome %d, want %d\n%+v", seed, options, result.Outcome, want, h.Txns)
				}
				for _, p := range result.Premises {
					if (p.Kind == ReadsFrom || p.Kind == NotBetween) && !slices.Contains(h.Txns[p.Txn].Reads, p.Read) {
						t.Fatalf("seed %d, %+v: the history has no such read: %+v", seed, options, p)
					}
				}
				outcomes[result.Outcome]++
			}
		}
	}
	if outcomes[Illegal] < outcomes[Legal]/10 || outcomes[Legal] < outcomes[Illegal]/10 {
		t.Errorf("the outcomes %v prove little", outcomes)
	}
}

func TestAPartThatIsTooHardHidesNoViolation(t *testing.T) {
	h := store{txns: 300, processes: 5, keys: 3, accesses: 3, values: 5, lag: 20}.run(rand.New(rand.NewPCG(7, 7)))
	options := Options{Order: ProcessOrder, MaxSteps: 1, StepsPerTxn: 200}
	if outcome := CheckParts(h, options).Outcome; outcome != Undecided {
		t.Fatalf("the hard part alone has the outcome %d", outcome)
	}
	h.Keys += 2
	for process, key := range []int32{3, 4} { // a write skew
		h.Txns = append(h.Txns, Txn{
			Process: process, Call: 1e6, Return: 1e6, Reads: []Access{{Key: key, Nil: true}}, Writes: []Access{{Key: 7 - key}},
		})
	}
	if result := CheckParts(h, options); !slices.Equal(result.Txns(), []int32{300, 301}) {
		t.Errorf("%+v", result)
	}
}

func TestTheStepsGrowLinearlyWithTheHistory(t *testing.T) {
	stepsPerTxn := func(txns int) int64 {
		p := newProblem(store{txns: txns, processes: 10, keys: 5, accesses: 4, lag: 15}.run(rand.New(rand.NewPCG(8, 8))), Options{})
		if outcome := p.solve().Outcome; outcome != Legal {
			t.Fatalf("%d transactions: the outcome is %d", txns, outcome)
		}
		return p.steps / int64(txns)
	}
	if short, long := stepsPerTxn(4000), stepsPerTxn(40_000); long > 2*short {
		t.Errorf("a transaction takes %d steps in a short history, and %d in a long one", short, long)
	}
}
