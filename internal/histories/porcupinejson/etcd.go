package porcupinejson

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
	"github.com/capsize-raft/capsize/internal/histories/reading"
)

// The robustness tests of etcd store each request with its response (tests/robustness/model in etcd's repository). Each
// becomes one operation on the whole store, with the micro-operations that package internal/foreign/stores documents.

// etcdFields are the fields of requests and responses, at any depth.
var etcdFields = strings.Fields(`Type LeaseGrant LeaseRevoke Range Txn Defragment Compact LeaseID Start End Limit
	KeysOnly Revision Conditions OperationsOnSuccess OperationsOnFailure Key ExpectedRevision ExpectedVersion Put Delete
	Value Hash Failure Results KVs Count Deleted ModRevision Version ClientError Error Persisted PersistedRevision
	member-id Request Responses WithPrefix WithProgressNotify WithPrevKV Events IsProgressNotify Time IsCreate PrevValue`)

// isEtcd reports whether an input is that of etcd's robustness tests.
func isEtcd(input *edn.Value) bool {
	_, txn := input.Get("Txn")
	_, ranges := input.Get("Range")
	return txn || ranges && get(*input, "Type").Text == "range" && get(*input, "Range").Kind == edn.Map
}

// get returns a field of nested objects, and nil if it is missing.
func get(v edn.Value, path ...string) edn.Value {
	for _, name := range path {
		v, _ = v.Get(name)
	}
	return v
}

// noteUnknown adds the fields that a later version of etcd may have, so that the user is asked for them.
func (f fields) noteUnknown(v *edn.Value, given map[string]string) {
	for i := range v.Items {
		if item := &v.Items[i]; v.Kind != edn.Map || i%2 == 1 {
			f.noteUnknown(item, given)
		} else if !slices.Contains(etcdFields, item.Text) {
			f.meaning(item.Text, given, nil)
		}
	}
}

func (f *file) ofEtcd(op *operation, input, output *edn.Value) error {
	f.inputs.noteUnknown(input, f.given.Input)
	f.outputs.noteUnknown(output, f.given.Output)
	var steps, results []histories.Micro
	name := get(*input, "Type").Text
	if revision := get(*output, "Revision").Int; revision > 0 {
		results = append(results, histories.Micro{F: "revision", Value: histories.Int(revision)})
	}
	switch name {
	case "range":
		steps = rangeOf(get(*input, "Range"))
		results = append(results, entriesOf(get(*output, "Range"))...)
	case "txn":
		var err error
		if steps, err = transactionOf(get(*input, "Txn")); err != nil {
			return err
		}
		results = append(results, resultsOf(get(*input, "Txn"), get(*output, "Txn"))...)
	case "leaseGrant":
		steps = []histories.Micro{{F: "grant", Value: histories.Int(get(*input, "LeaseGrant", "LeaseID").Int)}}
	case "leaseRevoke":
		steps = []histories.Micro{{F: "revoke", Value: histories.Int(get(*input, "LeaseRevoke", "LeaseID").Int)}}
	case "compact":
		steps = []histories.Micro{{F: "compact", Revision: get(*input, "Compact", "Revision").Int}}
		results = nil // the revision in its response is not linearizable
	}
	r := response{own: true, outcome: histories.OK}
	r.err = cmp.Or(get(*output, "Error").Text, get(*output, "ClientError").Text)
	refusal, refused := refusalOf(output)
	switch {
	case refused && (name == "range" || name == "compact"):
		results = []histories.Micro{refusal}
	case r.err == "" && get(*output, "Persisted").Int != 1:
	case name == "range" || name == "leaseGrant": // neither changes a key
		r.outcome = histories.Fail
		results = steps
	default:
		r.outcome = histories.Info
		results = steps
	}
	f.keepList(op, argument, histories.Micros(steps...))
	f.keepList(op, result, histories.Micros(results...))
	op.request, op.answer = f.requests.number(request{name: "etcd-" + name, own: true}), f.responses.number(r)
	op.key = f.keys.number("")
	return nil
}

// refusalOf returns the result of a request whose revision etcd does not have.
func refusalOf(output *edn.Value) (result histories.Micro, refused bool) {
	const compacted, future = "required revision has been compacted", "required revision is a future revision"
	switch answer := get(*output, "ClientError").Text; {
	case strings.Contains(answer, compacted):
		return histories.Micro{F: "compacted"}, true
	case strings.Contains(answer, future):
		return histories.Micro{F: "future"}, true
	case strings.Contains(get(*output, "Error").Text, compacted):
		return histories.Micro{F: "compacted-error"}, true
	}
	return result, false
}

func rangeOf(r edn.Value) []histories.Micro {
	first := histories.Micro{F: "get", Key: get(r, "Start").Text, Revision: get(r, "Revision").Int}
	end := get(r, "End").Text
	if end == "" {
		return []histories.Micro{first}
	}
	if first.F, first.Value = "range", histories.Int(get(r, "Limit").Int); get(r, "KeysOnly").Int == 1 {
		first.F = "keys"
	}
	return []histories.Micro{first, {F: "until", Key: end}}
}

func transactionOf(txn edn.Value) (steps []histories.Micro, err error) {
	for _, c := range get(txn, "Conditions").Items {
		revision := get(c, "ExpectedRevision").Int
		step := histories.Micro{F: "if-revision", Key: get(c, "Key").Text, Value: histories.Int(revision)}
		if version := get(c, "ExpectedVersion").Int; version > 0 {
			step.F, step.Value = "if-version", histories.Int(version)
		}
		steps = append(steps, step)
	}
	for i, branch := range []edn.Value{get(txn, "OperationsOnSuccess"), get(txn, "OperationsOnFailure")} {
		if i == 1 && len(branch.Items) > 0 {
			steps = append(steps, histories.Micro{F: "else"})
		}
		for _, o := range branch.Items {
			switch put := get(o, "Put"); get(o, "Type").Text {
			case "range-operation":
				steps = append(steps, rangeOf(get(o, "Range"))...)
			case "put-operation":
				steps = append(steps, histories.Micro{
					F: "put", Key: get(put, "Key").Text, Value: histories.Int(valueOf(put)), Revision: get(put, "LeaseID").Int,
				})
			case "delete-operation":
				steps = append(steps, histories.Micro{F: "delete", Key: get(o, "Delete", "Key").Text})
			default:
				return nil, fmt.Errorf("an operation of etcd has the Type %.100s: want range-operation, put-operation or "+
					"delete-operation", get(o, "Type"))
			}
		}
	}
	return steps, nil
}

// valueOf returns the value of a put or an entry. Of a long value, the tests keep only a hash.
func valueOf(entry edn.Value) int64 {
	if hash := get(entry, "Value", "Hash").Int; hash != 0 {
		return hash
	}
	return histories.Word(get(entry, "Value", "Value").Text)
}

func resultsOf(request, response edn.Value) (results []histories.Micro) {
	branch, answers := get(request, "OperationsOnSuccess"), get(response, "Results").Items
	if get(response, "Failure").Int == 1 {
		branch, results = get(request, "OperationsOnFailure"), []histories.Micro{{F: "else"}}
	}
	for i, o := range branch.Items[:min(len(branch.Items), len(answers))] {
		switch get(o, "Type").Text {
		case "range-operation":
			results = append(results, entriesOf(answers[i])...)
		case "delete-operation":
			deleted := histories.Micro{F: "deleted", Key: get(o, "Delete", "Key").Text}
			if count, reported := answers[i].Get("Deleted"); reported {
				deleted.Value = histories.Int(count.Int)
			}
			results = append(results, deleted)
		}
	}
	return results
}

func entriesOf(r edn.Value) (entries []histories.Micro) {
	for _, kv := range get(r, "KVs").Items {
		entries = append(entries, histories.Micro{F: "entry", Key: get(kv, "Key").Text, Value: entryOf(kv)})
	}
	count := histories.Micro{F: "count"}
	if n, reported := r.Get("Count"); reported {
		count.Value = histories.Int(n.Int)
	}
	return append(entries, count)
}

func entryOf(kv edn.Value) histories.Value {
	return histories.Ints(valueOf(kv), get(kv, "ModRevision").Int, get(kv, "Version").Int)
}

func (f *file) hasSeveralClients() bool {
	for i := range f.count {
		if f.at(i).process != f.at(0).process {
			return true
		}
	}
	return false
}

// describeEtcd gives the requests of etcd their meanings.
func (m *meanings) describeEtcd() {
	for _, r := range m.requests.all {
		switch r.name {
		case "etcd-range", "etcd-txn", "etcd-leaseGrant", "etcd-leaseRevoke", "etcd-compact", etcdWatch:
		case "etcd-defragment":
			m.report.Operations[r.name] = reading.Ignore
		default:
			m.report.Operations[r.name] = reading.Open
		}
	}
	m.report.Format = "the operations of etcd's robustness tests"
	m.report.Notes = append(m.report.Notes, "ranges, conditions, revisions and compactions are checked on the whole "+
		"store, which begins empty; a change with an error is indeterminate; the events in watch.json are compared with "+
		"the changes that follow from the requests")
}
