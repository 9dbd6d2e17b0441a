package command

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// result is what an operation returns.
type result int

const (
	number    result = iota
	list             // of numbers
	numbers          // a transaction: the result of each read is a number
	lists            // a transaction: the result of each read is a list
	changes          // of a watch
	entries          // of a range or a log
	lockToken        // optional, and of any form
	nothing
)

// operations are the workloads that requests can describe besides those of registers, and what each of their
// operations returns.
var operations = map[string]map[string]result{
	"list-append":           {"append": nothing, "read": list},
	"set":                   {"add": nothing, "read": list},
	"counter":               {"add": nothing, "add-and-get": number, "read": number},
	"queue":                 {"enqueue": nothing, "dequeue": number, "read": list},
	"unique-ids":            {"generate": number},
	"list-transactions":     {"txn": lists},
	"register-transactions": {"txn": numbers},
	declared.PlainLock:      {declared.Acquire: lockToken, declared.Renew: lockToken, declared.Release: nothing},
}

// compileOperations validates the requests of the other workloads. Each workload needs all of its operations.
func (c *Requests) compileOperations() error {
	for _, workload := range slices.Sorted(maps.Keys(c.Operations)) {
		where, written := "client.operations."+workload, c.Operations[workload]
		want, known := operations[workload]
		if !known {
			if workload == declared.Application {
				return fmt.Errorf("%s: want these requests in client.changes and client.reads", where)
			}
			if slices.Contains(mainWorkloads, workload) {
				return fmt.Errorf("%s: only a client program can perform this workload (docs/client-programs.md)", where)
			}
			return fmt.Errorf("client.operations: unknown workload %q; %s",
				workload, mistakes.Suggest(workload, slices.Sorted(maps.Keys(operations))))
		}
		for _, f := range slices.Sorted(maps.Keys(written)) {
			if _, known := want[f]; !known {
				return fmt.Errorf("%s: unknown operation %q; %s", where, f, mistakes.Suggest(f, slices.Sorted(maps.Keys(want))))
			}
		}
		for _, f := range slices.Sorted(maps.Keys(want)) {
			r := written[f]
			isQueueRead := workload == queueWorkload && f == "read"
			switch {
			case isQueueRead && c.Queue.Drain && r != nil:
				return fmt.Errorf("%s.read: it would never be sent, because client.queue.drain is true", where)
			case isQueueRead && c.Queue.Drain, f == declared.Renew && r == nil:
				continue
			case isQueueRead && r == nil:
				return fmt.Errorf("%s: want a request for read too, or queue: {drain: true} in client", where)
			case r == nil:
				return fmt.Errorf("%s: want a request for %s too", where, f)
			}
			if err := r.compileOperation(where+"."+f, want[f]); err != nil {
				return err
			}
		}
	}
	return nil
}

// PerformsAll reports whether the file describes the operations of a workload.
func (c *client) PerformsAll(workload string) bool {
	return c.spec.Client.declares(workload) || workload == watchWorkload && c.spec.Watches()
}

// PerformByName performs an operation of a workload with the request in the file.
func (c *client) PerformByName(
	ctx context.Context, workload, f, key string, value histories.Value,
) (histories.Reply, error) {
	switch {
	case workload == watchWorkload && c.spec.Watches():
		return performOnSpace(ctx, c, f, key, value)
	case workload == declared.Application:
		return c.own().perform(ctx, f, key, value)
	case workload == declared.PlainLock:
		return c.system.performOnPlainLock(ctx, c.sendToLock, f, key, value)
	}
	r := c.spec.Client.Operations[workload][f]
	if r == nil {
		err := fmt.Errorf("the file of %s has no request for %s of the workload %s", c.spec.Name, f, workload)
		return histories.Reply{}, histories.InHarness(err)
	}
	o := operation{Key: key}
	if micros, ok := value.Micros(); ok {
		o.Value = transaction(micros)
	} else if n, ok := value.Int(); ok {
		o.Value = n
	}
	reply, err := c.perform(ctx, r, o)
	if err != nil {
		return reply, err
	}
	return reply, missingResult(workload, f, reply.Value)
}

// needsResult has, by workload, the operation for which nothing is no possible result.
var needsResult = map[string]string{"counter": "add-and-get", "unique-ids": "generate", "echo": "echo"}

// missingResult returns an error if a successful operation that always has a result has returned nothing. A history
// would show its argument instead, so an echo or a sum could pass for the right one.
func missingResult(workload, f string, result histories.Value) error {
	if !result.IsNil() || needsResult[workload] != f {
		return nil
	}
	return answers.Unreadable{Err: fmt.Errorf("%s has succeeded without a value, but it must return a number", f)}
}

// transaction is the value of a transaction in a template. It prints as in a history.
type transaction []histories.Micro

func (t transaction) String() string { return histories.Micros(t...).String() }

// withResults returns the transaction with the results of its reads. An answer has a result for each
// micro-operation, or only for each read.
func (t transaction) withResults(results []any, read func(any) (histories.Value, error)) (histories.Value, error) {
	done, next := slices.Clone(t), 0
	for i := range done {
		if done[i].F != "r" {
			continue
		}
		at := next
		if len(results) == len(t) {
			at = i
		}
		if next++; at >= len(results) {
			break
		}
		var err error
		if done[i].Value, err = read(results[at]); err != nil {
			return histories.Nil, err
		}
	}
	if len(results) != len(t) && len(results) != next {
		return histories.Nil, fmt.Errorf("%d results for the transaction %s: want one for each read, "+
			"or for each micro-operation", len(results), t)
	}
	return histories.Micros(done...), nil
}
