package model

import (
	"slices"

	"go.starlark.net/starlark"

	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/workloads"
)

// Marking returns the operations for scripts, which are a change of a new key and a final request that shows its
// effect.
// If the model has no such pair, they only keep the cluster busy.
func (w *Workload) Marking() workloads.Marking {
	var changes []declared.Request
	for _, name := range w.names {
		if r := w.requests[name]; !r.IsRead && len(r.Needs) == 0 {
			changes = append(changes, r)
		}
	}
	for _, change := range changes {
		for _, final := range w.model.final {
			if read := w.requests[final]; w.model.shows(read, change) {
				return markingOf(change, read)
			}
		}
	}
	marking := markingOf(changes[0], changes[0])
	marking.IsBlind = true
	return marking
}

func markingOf(change, read declared.Request) workloads.Marking {
	return workloads.Marking{
		Write:       func(key string, value int64) workloads.Op { return operationOf(change, key, value, nil) },
		Read:        func(key string) workloads.Op { return operationOf(read, key, finalValue, nil) },
		ReadChanges: !read.IsRead,
	}
}

// shows reports whether the model would notice that a change of a new key was lost, because it allows an answer to a
// request before that change which it refuses afterwards. A script may take some seconds until it sends that request.
func (m *Model) shows(read, change declared.Request) bool {
	const later = 10
	changed := slices.DeleteFunc(m.ask(m.initial, change, firstValue, 0).next, func(next string) bool {
		return slices.Contains(m.initial.each(), next)
	})
	after := m.ask(statesOf(changed), read, finalValue, later).answers
	isRefusedAfter := func(answer string) bool { return !slices.Contains(after, answer) }
	return len(after) > 0 && slices.ContainsFunc(m.ask(m.initial, read, finalValue, later).answers, isRefusedAfter)
}

// ask returns what a request can do at a time in seconds. An error in the model leaves that empty.
func (m *Model) ask(before states, r declared.Request, value int64, at float64) outcome {
	function, _ := m.functionOf(r.Name) // The model covers the request.
	o, err := m.step(before, function, &operation{
		request: r.Name, result: indeterminate, isRead: r.IsRead, isQuestion: true,
		value: starlark.MakeInt64(value), args: noArgs, began: at, ended: at,
	})
	if err != nil {
		return outcome{}
	}
	return o
}
