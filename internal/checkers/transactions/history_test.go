package transactions

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

func TestListsThatShareMemoryKeepTheirElements(t *testing.T) {
	lists := [][]int64{{}, {1, 2}, {1}, {1, 2, 3}, {1, 4}, {2, 1, 3, 4}, {2, 1, 3, 4, 5}, {1, 2, 3}}
	var history History
	for _, list := range lists {
		borrowed := slices.Clone(list)
		history.Add(Txn{Micros: []Micro{{F: "r", Key: "k", List: borrowed}}})
		clear(borrowed)
	}
	for i, list := range lists {
		if stored := history.elements(&history.micros[i]); !slices.Equal(stored, list) {
			t.Errorf("%v became %v", list, stored)
		}
	}
	if want := 4; len(history.lists) != want {
		t.Errorf("the reads are stored as %v, want %d lists", history.lists, want)
	}
}

func TestASortedHistoryHasTheResultOfItsTransactionsInOrder(t *testing.T) {
	anomalies := 0
	for seed := range uint64(40) {
		rng := rand.New(rand.NewPCG(9, seed))
		txns := simulate(plan{
			discipline: readCommitted, registers: seed%2 == 0, txns: 30, clients: 4, keys: 4, microsMost: 4,
			infos: 0.05, fails: 0.05,
		}, rng)
		var history History
		for _, i := range rng.Perm(len(txns)) {
			history.Add(txns[i])
		}
		history.SortByID()
		got, want := history.Check(Options{}), Check(txns, Options{})
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d: %+v, want %+v", seed, got, want)
		}
		anomalies += len(got.Anomalies)
	}
	if anomalies == 0 {
		t.Error("no history has an anomaly, so this proves little")
	}
}
