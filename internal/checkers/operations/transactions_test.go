package operations

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/transactions"
)

// writesAndReads is a history in which one process writes a register and reads it, again and again.
func writesAndReads(n int) (events []histories.Event) {
	for i := range n {
		value := histories.Micros(
			histories.Micro{F: "w", Key: "a", Value: histories.Int(int64(i))},
			histories.Micro{F: "r", Key: "a", Value: histories.Int(int64(i))},
		)
		events = append(events, histories.Event{Index: 2 * i, F: checkers.Txn, Value: value},
			histories.Event{Index: 2*i + 1, F: checkers.Txn, Value: value, Type: histories.OK})
	}
	return events
}

func TestASummaryNamesOnlyAProvenModel(t *testing.T) {
	checker := &Transactions{Model: transactions.Serializable, Limits: checkers.Limits{AllowIncomplete: true}}
	if r := checker.Check(t.Context(), &checkers.Run{History: writesAndReads(3)}); !strings.HasSuffix(r.Summary, "are serializable") {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
	r := checker.result(&checkers.Run{}, nil, true, transactions.Result{Verdict: transactions.Valid, Txns: 3})
	if r.Verdict != checkers.Valid || !r.Incomplete || !strings.HasPrefix(r.Summary, "no anomaly of these kinds was found") {
		t.Errorf("without a proof: %s: %s", r.Verdict, r.Summary)
	}
}

func TestOnlyAProofIsValidByDefault(t *testing.T) {
	checker := new(Transactions)
	for proven, want := range map[bool]checkers.Verdict{true: checkers.Valid, false: checkers.Unknown} {
		r := checker.result(&checkers.Run{}, nil, true, transactions.Result{Verdict: transactions.Valid, Txns: 3, Proven: proven})
		if r.Verdict != want || r.Incomplete == proven {
			t.Errorf("proven %v: %+v", proven, r)
		}
	}
}

func TestReadingTransactionsObeysTheTimeout(t *testing.T) {
	path := checktest.WrittenFile(t, writesAndReads(5000))
	for timeout, want := range map[time.Duration]checkers.Verdict{time.Nanosecond: checkers.Unknown, time.Hour: checkers.Valid} {
		r, err := (&Transactions{Limits: checkers.Limits{Timeout: timeout}}).CheckFile(t.Context(), &checkers.Run{}, path)
		if err != nil || r.Verdict != want || strings.Contains(r.Summary, "before all transactions") != (want == checkers.Unknown) {
			t.Errorf("within %s: %s: %s, %v", timeout, r.Verdict, r.Summary, err)
		}
	}
}
