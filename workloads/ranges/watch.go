package ranges

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/watches"
)

// watchChecker checks the results of watches as package watches describes, that no watch of a healthy cluster stays
// behind an acknowledged write, that reads return only what was written, and that the final reads miss no write.
type watchChecker struct {
	within time.Duration // see [WatchOptions]
}

// Name is "watch".
func (*watchChecker) Name() string { return "watch" }

// Check checks each space by itself.
func (c *watchChecker) Check(_ context.Context, run *checkers.Run) checkers.Result {
	operations := histories.Operations(run.History)
	if key, unreadable := onlyOtherKeys(operations); unreadable {
		return checkers.Result{Verdict: checkers.Unknown, Summary: fmt.Sprintf("no change that a watcher received has a "+
			"key of the workload, so the client probably reads the keys wrongly: one of them is %q", key)}
	}
	found := checkers.NewFindings(run, watches.Received)
	logs := make(map[string]*watches.Log)
	var order []*watches.Log
	for i := range operations {
		op := &operations[i]
		if logs[op.Key] == nil {
			logs[op.Key] = watches.NewLog(found, op.Key)
			order = append(order, logs[op.Key])
		}
		addTo(logs[op.Key], op)
	}
	for _, log := range order {
		log.Check()
	}
	checkReads(found, operations)
	checkFinalReads(found, operations)
	checkDeletes(found, operations)
	result := found.Result()
	if result.Verdict == checkers.Invalid {
		return result
	}
	return followProgress(run).judge(found, c.within)
}

// checkReads reports each read with a value that no client can have put into that item by then.
func checkReads(found *checkers.Findings, operations []histories.Operation) {
	type write struct {
		space, item string
		value       int64
	}
	invoked := make(map[write]int) // the first invocation
	for i := range slices.Backward(operations) {
		op := &operations[i]
		if two, _ := op.Input.Ints(); op.F == Put && len(two) == 2 && op.Type != histories.Fail {
			invoked[write{op.Key, strconv.FormatInt(two[0], 10), two[1]}] = op.Invoked
		}
	}
	for i := range operations {
		op := &operations[i]
		if op.F != Range || op.Type != histories.OK {
			continue
		}
		items, _ := op.Output.Micros()
		for _, item := range items {
			value, _ := item.Value.Int()
			if at, isPut := invoked[write{op.Key, item.Key, value}]; !isPut || at > op.Returned {
				found.Add("unwritten value", []histories.Operation{*op},
					"a read%s returned %s for item %s of %s, which no client had put there", checkers.On(*op), item.Value,
					item.Key, op.Key)
				break
			}
		}
	}
}

// checkDeletes reports two deletes that both claim to have removed an item at one revision. A watch shows only one.
func checkDeletes(found *checkers.Findings, operations []histories.Operation) {
	type deletion struct {
		space          string
		item, revision int64
	}
	first := make(map[deletion]*histories.Operation)
	for i := range operations {
		op := &operations[i]
		item, isSingle := op.Input.Int()
		if op.F != Delete || !isSingle || !confirmsChange(op) {
			continue
		}
		d := deletion{op.Key, item, op.Revision}
		if first[d] == nil {
			first[d] = op
			continue
		}
		found.Add("contradiction", []histories.Operation{*first[d], *op},
			"two deletes of item %d of %s were both acknowledged with revision %d", item, op.Key, op.Revision)
	}
}

// isItem reports whether the key of a change is within its space. Clients return any other key as they have got it.
func isItem(key string) bool { return key != "" && strings.Trim(key, "0123456789") == "" }

// onlyOtherKeys reports whether watchers have received changes but none of an item, and returns one of the keys.
func onlyOtherKeys(operations []histories.Operation) (key string, only bool) {
	for i := range operations {
		if operations[i].F != Watch {
			continue
		}
		changes, _ := operations[i].Output.Micros()
		for _, change := range changes {
			if isItem(change.Key) {
				return "", false
			}
			key, only = change.Key, true
		}
	}
	return key, only
}

func addTo(log *watches.Log, op *histories.Operation) {
	request := func(f string, item int64, value histories.Value) {
		change := histories.Micro{F: f, Key: strconv.FormatInt(item, 10), Value: value, Revision: op.Revision}
		log.Requested(op, change)
		if confirmsChange(op) {
			log.Confirmed(op, change)
		}
	}
	one, single := op.Input.Int()
	two, _ := op.Input.Ints()
	switch {
	case op.F == Watch && op.Type == histories.OK:
		log.Watched(op, one, isItem)
	case op.F == Put && len(two) == 2:
		request(Put, two[0], histories.Int(two[1]))
	case op.F == Delete && single:
		request(Delete, one, histories.Nil)
	case op.F == DeleteRange && len(two) == 2:
		for item := max(two[0], 0); item < min(two[1], Items); item++ {
			request(Delete, item, histories.Nil)
		}
	}
}

// confirmsChange reports whether an operation has changed a certain item at its revision. The response to the deletion
// of a range does not say which items existed.
func confirmsChange(op *histories.Operation) bool {
	ofOneItem := op.F == Put || op.F == Delete
	return ofOneItem && op.Type == histories.OK && op.Revision > 0
}
