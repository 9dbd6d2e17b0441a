package transactions

import (
	"math/rand/v2"
	"testing"

	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/polygraph"
)

// indexed returns a check of strict serializability that is ready to search for an order.
func indexed(txns []Txn) *check {
	history := new(History)
	for _, txn := range txns {
		history.Add(txn)
	}
	c := &check{
		history: history, txns: history.txns, options: Options{Model: StrictSerializable},
		found: Result{Counts: make(map[Kind]int)},
	}
	c.index()
	c.checkInternal()
	c.orders()
	return c
}

func TestASerialOrderIsFoundIfAndOnlyIfThePolygraphHasOne(t *testing.T) {
	outcomes := make(map[polygraph.Outcome]int)
	for seed := range checktest.SoakCount(t, 3000) {
		rng := rand.New(rand.NewPCG(11, uint64(seed)))
		txns := simulate(plan{
			discipline: discipline(seed % int(readUncommitted)), registers: true, txns: 5 + rng.IntN(40),
			clients: 2 + rng.IntN(10), keys: 2 + rng.IntN(8), microsMost: 4, infos: 0.1, fails: 0.05,
		}, rng)
		c := indexed(txns)
		if c.violated(StrictSerializable) {
			continue
		}
		history, _ := c.polygraph()
		want := polygraph.Check(history, c.searchOptions(StrictSerializable)).Outcome
		if got := c.findsStrictOrder(); got != (want == polygraph.Legal) {
			t.Fatalf("seed %d: an order was found: %v, but the polygraph has the outcome %v\n%s", seed, got, want, script(txns))
		}
		outcomes[want]++
	}
	if outcomes[polygraph.Legal] == 0 || outcomes[polygraph.Illegal] == 0 {
		t.Errorf("the outcomes are %v, which proves little", outcomes)
	}
}

func TestASerialOrderIsFoundAmongManyClients(t *testing.T) {
	for _, clients := range []int{1, 10, 40, 100} {
		txns := simulate(plan{
			discipline: strict, registers: true, txns: 2000, clients: clients, keys: 10, microsMost: 4, infos: 0.02,
		}, rand.New(rand.NewPCG(12, uint64(clients))))
		if !indexed(txns).findsStrictOrder() {
			t.Errorf("no order was found for %d clients", clients)
		}
	}
}
