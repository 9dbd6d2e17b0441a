package operations

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/memory"
	"github.com/capsize-raft/capsize/internal/checkers/transactions"
)

// Transactions checks the isolation of transactions by the cycles of their dependencies, and by a search for their
// order: see package transactions. A transaction is an operation "txn" with micro-operations on lists ("append" and
// "r") or on registers ("w" and "r").
type Transactions struct {
	// Model is the required model, where 0 means strict serializability.
	Model  transactions.Model
	Limits checkers.Limits
}

// Name is "transactions".
func (*Transactions) Name() string { return "transactions" }

const committed = "transactions"

// Check judges all transactions together.
func (t *Transactions) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	history := ofRun(run)
	// A history in memory cannot fail to be read.
	result, _ := t.judge(ctx, run, func(context.Context) source { return history })
	return result
}

// CheckFile is Check for a history in a file. It keeps what transactions returned, but only the operations of
// violations.
func (t *Transactions) CheckFile(ctx context.Context, run *checkers.Run, path string) (checkers.Result, error) {
	// Without a collection, the next checker's garbage would pile up to twice the size of this one's graph.
	defer runtime.GC()
	return t.judge(ctx, run, func(ctx context.Context) source { return ofFile(ctx, path) })
}

// CheckLog is CheckFile for a caller that has added all operations of the file to a log. It reads the file only for the
// operations of violations.
func (t *Transactions) CheckLog(
	ctx context.Context, run *checkers.Run, log *TransactionLog, path string,
) (checkers.Result, error) {
	return t.judgeLog(ctx, run, log, time.Now(), func(ctx context.Context) source { return ofFile(ctx, path) })
}

func (t *Transactions) judge(
	ctx context.Context, run *checkers.Run, of func(context.Context) source,
) (checkers.Result, error) {
	started, limit := time.Now(), memory.Begin(t.Limits.Memory)
	defer limit.End()
	loading, stop := context.WithCancel(ctx)
	defer stop()
	ended := ""
	read, err := transactionsOf(of(loading), func() bool {
		switch {
		case ended != "":
		case t.Limits.Timeout > 0 && time.Since(started) >= t.Limits.Timeout:
			ended = fmt.Sprintf("the time limit of %s ended", t.Limits.Timeout)
		case limit.Reached():
			ended = fmt.Sprintf("the memory limit of %d MiB ended", t.Limits.Memory>>20)
		default:
			return true
		}
		stop()
		return false
	})
	switch {
	case ended != "":
		summary := ended + " before all transactions were read"
		return checkers.Result{Verdict: checkers.Unknown, Summary: summary, Unfinished: true}, nil
	case err != nil:
		return checkers.Result{}, err
	}
	return t.judgeLog(ctx, run, read, started, of)
}

func (t *Transactions) judgeLog(
	ctx context.Context, run *checkers.Run, read *TransactionLog, started time.Time, of func(context.Context) source,
) (checkers.Result, error) {
	switch {
	case read.invalid != "":
		return checkers.Result{Verdict: checkers.Unknown, Summary: read.invalid}, nil
	case ctx.Err() != nil:
		return checkers.Result{Verdict: checkers.Unknown, Summary: "the check was interrupted"}, nil
	}
	read.txns.SortByID()
	loaded := memory.Begin(t.Limits.Memory)
	defer loaded.End()
	checked := read.txns.Check(transactions.Options{Model: t.Model, Limit: transactions.Limit{
		Time: t.Limits.Timeout, Elapsed: time.Since(started), Interrupted: ctx.Done(),
		Memory: int64(t.Limits.Memory), Used: int64(t.Limits.Memory) - loaded.Room(),
	}})
	operations, err := operationsOf(ctx, of, &read.txns, checked.Anomalies)
	if err != nil {
		return checkers.Result{}, err
	}
	result := t.result(run, operations, read.hasRead, checked)
	// The reader of another tool's history has its own check of this, which knows more forms of answers.
	if result.Verdict == checkers.Valid && read.mismatch != "" && len(run.Nodes) > 0 {
		result.Verdict = checkers.Unknown
		result.Summary = read.mismatch
	}
	return result, nil
}

// TransactionLog is what a history has of transactions. Its zero value is empty.
type TransactionLog struct {
	txns transactions.History
	// hasRead is true if one of them has the result of a read.
	hasRead bool
	// invalid describes the first invalid transaction, which the event invalidAt has invoked. It is empty if there is
	// none.
	invalid   string
	invalidAt int
	// mismatch describes a transaction whose answer has other steps than its request. It is empty if there is none, or if
	// another package has filled the log.
	mismatch string
	buffer   []transactions.Micro
}

// Add adds an operation if it is a transaction.
func (l *TransactionLog) Add(op *histories.Operation) {
	if op.F != checkers.Txn {
		return
	}
	txn, err := transactionOf(op, l.buffer)
	if err != nil && (l.IsValid() || op.Invoked < l.invalidAt) {
		l.invalidAt = op.Invoked
		l.invalid = fmt.Sprintf("invalid transaction at event %d: %v", op.Invoked, err)
	}

	l.txns.Add(txn)
	l.hasRead = l.hasRead || hasRead(txn)
	l.buffer = txn.Micros
}

// IsValid reports whether all transactions consist of reads, writes and appends.
func (l *TransactionLog) IsValid() bool { return l.invalid == "" }

// Bytes estimates the size of the log.
func (l *TransactionLog) Bytes() int64 { return l.txns.Bytes() }

// transactionsOf reads the transactions of a history. It calls mayContinue regularly, and ignores the remaining
// operations once that returns false.
func transactionsOf(history source, mayContinue func() bool) (*TransactionLog, error) {
	// look is the number of transactions between two calls of mayContinue.
	const look = 1 << 12
	read := new(TransactionLog)
	count := 0
	err := history(func(op *histories.Operation) {
		if op.F != checkers.Txn || count > 0 && count%look == 0 && !mayContinue() {
			return
		}
		count++
		read.Add(op)
		if read.mismatch == "" && op.Type == histories.OK && !RepeatsRequest(op.Input, op.Output, false /* mayFillIn */) {
			read.mismatch = fmt.Sprintf("the answer to a transaction has other steps than its request, so it is unknown what "+
				"the system did: process %d%s sent %.200s and got %.200s", op.Process, checkers.On(*op), op.Input, op.Output)
		}
	})
	return read, err
}

// operationsOf returns the operations of anomalies by their position in txns. It stops reading after the last one.
func operationsOf(
	ctx context.Context, of func(context.Context) source, txns *transactions.History, anomalies []transactions.Anomaly,
) (map[int]histories.Operation, error) {
	if len(anomalies) == 0 {
		return nil, nil
	}
	positions := make(map[int]int) // The key is the index of the invocation.
	for _, a := range anomalies {
		for _, at := range a.Txns {
			positions[txns.ID(at)] = at
		}
	}
	reading, stop := context.WithCancel(ctx)
	defer stop()
	operations := make(map[int]histories.Operation)
	err := of(reading)(func(op *histories.Operation) {
		if at, is := positions[op.Invoked]; is {
			operations[at] = *op
		}
		if len(operations) == len(positions) {
			stop()
		}
	})
	if len(operations) == len(positions) {
		return operations, nil
	}
	return operations, err
}

// result returns the result of a check. Reads reports whether a transaction read anything.
func (t *Transactions) result(
	run *checkers.Run, operations map[int]histories.Operation, reads bool, checked transactions.Result,
) checkers.Result {
	found := checkers.NewFindings(run, committed)
	found.Count(committed, checked.Txns)
	found.Count("dependencies", checked.Edges)
	model := cmp.Or(t.Model, transactions.StrictSerializable)
	for _, a := range checked.Anomalies {
		if !model.Implies(a.RulesOut) {
			continue // It only violates models that are not required.
		}
		core := lists.Map(a.Txns, func(at int) histories.Operation { return operations[at] })
		found.AddOrder(string(a.Kind), core, orderOf(a),
			fmt.Sprintf("%s, which %s forbids: %s", a.Kind, forbidder(a, model),
				strings.TrimPrefix(a.Text, string(a.Kind)+": ")))
	}
	for kind, n := range checked.Counts {
		if checkers.CountOf(found, string(kind)) > 0 {
			checkers.Recount(found, string(kind), n)
		}
	}
	result := found.Result()
	result.Unfinished = checked.Unfinished
	evidence := checkers.Find[*checkers.FindingsEvidence](result)
	if checked.Verdict != transactions.Unknown {
		for _, m := range transactions.Models() {
			list := &evidence.Satisfied
			if slices.Contains(checked.Violated, m) {
				list = &evidence.Violated
			}
			*list = append(*list, m.String())
		}
	}
	switch checked.Verdict {
	case transactions.Invalid:
		result.Verdict = checkers.Invalid
		result.Summary = fmt.Sprintf("not %s%s: %s", model, left(checked.Strongest), result.Summary)
	case transactions.Unknown:
		result.Verdict = checkers.Unknown
		result.Summary = "undecided whether the transactions are " + model.String() + ": " + checked.Reason
	default:
		if checked.Txns > 0 && !reads {
			result.Verdict = checkers.Unknown
			result.Summary = fmt.Sprintf("nothing was tested: none of %d transactions has a read", checked.Txns)
			break
		}
		// The anomalies may violate a stronger model than the required one.
		if checked.Txns > 0 {
			result.Verdict = checkers.Valid
			result.Summary = fmt.Sprintf("%d transactions with %d dependencies are %s", checked.Txns, checked.Edges, model)
			though := ", though not "
			if !checked.Proven {
				result.Summary = fmt.Sprintf("no anomaly of these kinds was found in %d transactions with %d dependencies: %s; "+
					"that does not prove that they are %s", checked.Txns, checked.Edges, soughtFor(model), model)
				though = ", and they are not "
			}
			if len(checked.Violated) > 0 {
				result.Summary += though + checked.Violated[0].String()
			}
			if !checked.Proven {
				result = t.Limits.MarkIncomplete(result)
			}
		}
	}
	return result
}

// forbidder returns the model that the explanation of an anomaly names, which is the weakest that forbids it. Those
// between read committed and snapshot isolation are little known, so they are named only to a user who requires one.
func forbidder(a transactions.Anomaly, required transactions.Model) transactions.Model {
	const snapshots = transactions.SnapshotIsolation
	if required.Implies(snapshots) && snapshots.Implies(a.RulesOut) && a.RulesOut.Implies(transactions.ReadAtomic) {
		return snapshots
	}
	return a.RulesOut
}

// soughtFor lists the anomalies that the cycle search looks for to refute a model.
func soughtFor(model transactions.Model) string {
	var kinds []string
	for _, class := range []struct {
		forbiddenBy transactions.Model
		kinds       string
	}{
		{transactions.ReadUncommitted, "values that were never written, G0"},
		{transactions.ReadCommitted, "G1a, G1b, G1c"},
		{transactions.ConsistentView, "lost updates, G-single"},
		{transactions.SnapshotIsolation, "G-nonadjacent"},
		{transactions.Serializable, "G2-item"},
	} {
		if model.Implies(class.forbiddenBy) {
			kinds = append(kinds, class.kinds)
		}
	}
	return strings.Join(kinds, ", ")
}

// left names the strongest model that no anomaly rules out.
func left(strongest transactions.Model) string {
	if strongest == 0 {
		return ""
	}
	return fmt.Sprintf(" (%s is not ruled out)", strongest)
}

// orderOf returns the dependencies of a cycle. Each leads from a transaction of the violation to the next one.
func orderOf(a transactions.Anomaly) []checkers.Precedence {
	var order []checkers.Precedence
	for i, step := range a.Cycle {
		order = append(order, checkers.Precedence{
			From: i, To: (i + 1) % len(a.Cycle), Kind: checkers.PrecedenceKind(step.Kind), Key: step.Key,
			Values: step.Values, Why: step.Text,
		})
	}
	return order
}

// RepeatsRequest reports whether the answer to a transaction differs from its request only in the results of the reads.
// If mayFillIn is true, the answer may also give a value to any other step that the request has left without one.
func RepeatsRequest(request, answer histories.Value, mayFillIn bool) bool {
	asked, _ := request.Micros()
	done, _ := answer.Micros()
	if len(asked) != len(done) {
		return false
	}
	for i := range asked {
		a, b := &asked[i], &done[i]
		isOpen := a.F == "r" || mayFillIn && a.Value.IsNil()
		if a.F != b.F || a.Key != b.Key || !isOpen && !a.Value.Equal(b.Value) {
			return false
		}
	}
	return true
}

// hasRead reports whether a transaction has the result of a read.
func hasRead(txn transactions.Txn) bool {
	return txn.Type == transactions.OK &&
		slices.ContainsFunc(txn.Micros, func(m transactions.Micro) bool { return m.F == "r" })
}

// transactionOf converts an operation. It reuses the memory of a buffer for the micro-operations.
func transactionOf(op *histories.Operation, buffer []transactions.Micro) (transactions.Txn, error) {
	txn := transactions.Txn{ID: op.Invoked, Process: op.Process, Call: int64(op.Invoked), Return: int64(op.Returned)}
	value := op.Input
	switch op.Type {
	case histories.OK:
		value = op.Output
	case histories.Fail:
		txn.Type = transactions.Fail
	default:
		txn.Type, txn.Return = transactions.Info, transactions.Never
	}
	micros, ok := value.Micros()
	if !ok {
		return txn, fmt.Errorf("%s is not a list of micro-operations", value)
	}
	txn.Micros = buffer[:0]
	for i := range micros {
		m := &micros[i]
		txn.Micros = append(txn.Micros, transactions.Micro{})
		micro := &txn.Micros[i]
		micro.F, micro.Key, micro.Nil = m.F, m.Key, m.Value.IsNil()
		single, isSingle := m.Value.Int()
		list, isList := m.Value.Ints()
		switch {
		case m.F != "r" && m.F != "w" && m.F != "append":
			return txn, fmt.Errorf("micro-operation %q: want r, w or append", m.F)
		case m.F != "r" && !isSingle:
			return txn, fmt.Errorf("%s %s %s: want an integer", m.F, m.Key, m.Value)
		case isSingle:
			micro.Value = single
		case len(list) > 0:
			micro.List = list
		case isList:
			micro.List, micro.Nil = list, true
		}
	}
	return txn, nil
}
