package transactions_test

import (
	"fmt"

	"github.com/capsize-raft/capsize/internal/checkers/transactions"
)

// Two transactions read the same list and then both append to it.
func ExampleCheck() {
	update := func(id int, value int64) transactions.Txn {
		return transactions.Txn{ID: id, Process: id, Call: 1, Return: 2, Micros: []transactions.Micro{
			{F: "r", Key: "x", List: []int64{}},
			{F: "append", Key: "x", Value: value},
		}}
	}
	txns := []transactions.Txn{update(1, 10), update(2, 20)}
	result := transactions.Check(txns, transactions.Options{Model: transactions.SnapshotIsolation})
	fmt.Println(result.Verdict)
	for _, anomaly := range result.Anomalies {
		fmt.Println(anomaly.Kind)
	}
	// Output:
	// invalid
	// lost-update
	// G2-item
}
