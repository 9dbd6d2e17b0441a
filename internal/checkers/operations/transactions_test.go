package operations

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/check"
	"github.com/capsize-raft/capsize/internal/checkers/transactions"
	"github.com/capsize-raft/capsize/internal/checkers/written"
)

// writesAndReads is a history in which one process writes a register and reads it, again and again.
func writesAndReads(n int) (events []histories.Event) {
	for i := range n {
		value := histories.Micros(
			histories.Micro{F: "w", Key: "a", Value: histories.Int(int64(i))},
			histories.Micro{F: "r", Key: "a", Value: histories.Int(int64(i))},
		)
		events = append(events, histories.Event{Index: 2 * i, F: Txn, Value: value},
			histories.Event{Index: 2*i + 1, F: Txn, Value: value, Type: histories.OK})
	}
	return events
}

func TestASummaryNamesOnlyAProvenModel(t *testing.T) {
	checker := &Transactions{Model: transactions.Serializable, Limits: check.Limits{AllowIncomplete: true}}
	if r := checker.Check(t.Context(), &check.Run{History: writesAndReads(3)}); !strings.HasSuffix(r.Summary, "are serializable") {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
	r := checker.result(&check.Run{}, nil, true, transactions.Result{Verdict: transactions.Valid, Txns: 3})
	if r.Verdict != check.Valid || !r.Incomplete || !strings.HasPrefix(r.Summary, "no anomaly of these kinds was found") {
		t.Errorf("without a proof: %s: %s", r.Verdict, r.Summary)
	}
}

func TestOnlyAProofIsValidByDefault(t *testing.T) {
	checker := new(Transactions)
	for proven, want := range map[bool]check.Verdict{true: check.Valid, false: check.Unknown} {
		r := checker.result(&check.Run{}, nil, true, transactions.Result{Verdict: transactions.Valid, Txns: 3, Proven: proven})
		if r.Verdict != want || r.Incomplete == proven {
			t.Errorf("proven %v: %+v", proven, r)
		}
	}
}

func TestReadingTransactionsObeysTheTimeout(t *testing.T) {
	path := written.File(t, writesAndReads(5000))
	for timeout, want := range map[time.Duration]check.Verdict{time.Nanosecond: check.Unknown, time.Hour: check.Valid} {
		r, err := (&Transactions{Limits: check.Limits{Timeout: timeout}}).CheckFile(t.Context(), &check.Run{}, path)
		if err != nil || r.Verdict != want || strings.Contains(r.Summary, "before all transactions") != (want == check.Unknown) {
			t.Errorf("within %s: %s: %s, %v", timeout, r.Verdict, r.Summary, err)
		}
	}
}
