package stores

import (
	"context"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/watches"
)

// etcdWatch is the function and the key of one response to a watch. Its request is a micro-operation "key" or "prefix"
// with the revision after which changes are expected, and its result has the changes up to its own revision. A change
// may be followed by "creates", with 1 or 0, and by "previous", with the entry that it replaced.
const etcdWatch = "etcd-watch"

// etcdWatches compares the watches in a history of etcd with its requests, which were checked before.
type etcdWatches struct{ requests *etcdRequests }

// Name is "watch".
func (etcdWatches) Name() string { return "watch" }

const responses = "responses to watchers"

// Check compares the watches with what the responses state, and then with what the model derives. The latter needs an
// order of the requests.
func (w etcdWatches) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	found := checkers.NewFindings(run, responses)
	compareWithResponses(found, histories.Operations(run.History))
	result := found.Result()
	if result.Verdict != checkers.Valid {
		return result
	}
	switch agreement := w.requests.agreesWithWatches(ctx, run); {
	case agreement == checkers.Valid:
		return result
	case agreement == checkers.Unknown || w.requests.verdict == checkers.Invalid:
		result.Verdict = checkers.Unknown
		result.Summary = "no order of the requests was found, so the changes that the watches must show are not known"
		return result
	}
	if m, core := w.requests.firstMismatch(ctx, run); m != nil {
		found.Add(m.kind, append(core, withoutDetails(*m.response)), "%s", m.text())
	} else {
		found.Add("unexpected change", nil, "no order of the requests has the changes that the watches report")
	}
	return found.Result()
}

// withoutDetails returns a response with only its changes, and without the key that is none of the store.
func withoutDetails(response histories.Operation) histories.Operation {
	results, _ := response.Output.Micros()
	response.Output = histories.Micros(lists.Filter(results, isChange)...)
	response.Key = ""
	return response
}

// compareWithResponses treats the whole store as one log.
func compareWithResponses(found *checkers.Findings, operations []histories.Operation) {
	log := watches.NewLog(found, "the store")
	leased := leasedKeys(operations)
	for i := range operations {
		op := &operations[i]
		steps, _ := op.Input.Micros()
		if op.F != etcdWatch {
			addRequests(log, op, leased)
			addEntries(log, op)
		} else if len(steps) == 1 && op.Type == histories.OK {
			found.Count(responses, 1)
			*op = withoutDetails(*op)
			log.Watched(op, steps[0].Revision, keysOf(steps[0]))
		}
	}
	log.Check()
}

// keysOf returns which keys the request of a watch covers.
func keysOf(request histories.Micro) func(key string) bool {
	if request.F == "prefix" {
		return func(key string) bool { return strings.HasPrefix(key, request.Key) }
	}
	return func(key string) bool { return key == request.Key }
}

// leasedKeys returns the keys that may have been attached to each lease.
func leasedKeys(operations []histories.Operation) map[int64]map[string]bool {
	keys := make(map[int64][]string)
	for i := range operations {
		steps, _ := operations[i].Input.Micros()
		for _, step := range steps {
			if step.F == "put" && step.Revision != 0 {
				keys[step.Revision] = append(keys[step.Revision], step.Key)
			}
		}
	}
	leased := make(map[int64]map[string]bool)
	for lease, list := range keys {
		leased[lease] = lists.Set(list)
	}
	return leased
}

// addRequests adds the changes that an operation has made. Without a response, it may have taken either branch.
func addRequests(log *watches.Log, op *histories.Operation, leased map[int64]map[string]bool) {
	steps, _ := op.Input.Micros()
	results, _ := op.Output.Micros()
	revision := revisionOf(op)
	if op.Type == histories.OK {
		steps = branch(steps, has(results, "else"))
	}
	for _, step := range steps {
		change := histories.Micro{F: step.F, Key: step.Key, Value: step.Value, Revision: revision}
		switch {
		case step.F == "revoke":
			lease, _ := step.Value.Int()
			for key := range leased[lease] {
				log.Requested(op, histories.Micro{F: "delete", Key: key, Revision: revision})
			}
		case step.F == "put", step.F == "delete" && reportsDeleted(results, step.Key, 1):
			log.Requested(op, change)
			if revision > 0 {
				log.Confirmed(op, change)
			}
		case step.F == "delete" && !reportsDeleted(results, step.Key, 0):
			log.Requested(op, change)
		}
	}
}

// reportsDeleted reports whether a response has this count for the deletion of a key.
func reportsDeleted(results []histories.Micro, key string, count int64) bool {
	return slices.ContainsFunc(results, func(r histories.Micro) bool {
		return r.F == "deleted" && r.Key == key && r.Value.Equal(histories.Int(count))
	})
}

// addEntries adds the changes that a read has returned, since their own requests may have had no response.
func addEntries(log *watches.Log, op *histories.Operation) {
	steps, _ := op.Input.Micros()
	if has(steps, "keys") { // its entries have no values
		return
	}
	results, _ := op.Output.Micros()
	for _, r := range results {
		if fields, _ := r.Value.Ints(); len(fields) == 3 && fields[1] > 0 {
			log.Confirmed(op, histories.Micro{F: "put", Key: r.Key, Value: histories.Int(fields[0]), Revision: fields[1]})
		}
	}
}
