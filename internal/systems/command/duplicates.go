package command

import (
	"errors"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// This file decides which requests the key removes-duplicates lets a client repeat.

// requestField matches a template that uses the ID of its request.
var requestField = lazy.Compile(`\{\{[^}]*\.Request\b`)

// compileDuplicates marks the requests that may be repeated, and rejects a file that promises to remove duplicates but
// has no such request.
func (s *Spec) compileDuplicates() error {
	c := &s.Client
	if !s.Traits.RemovesDuplicates {
		return nil
	}
	if len(c.Program) > 0 {
		if c.hasRegisters() || slices.ContainsFunc(c.Workloads, allowsRepetition) {
			return nil
		}
		return errors.New("removes-duplicates: clients repeat only changes of registers, lists, sets, counters and " +
			"queues, and transactions, but the program performs none of these")
	}
	changes := []*Request{c.Put, c.CAS, c.Delete}
	for workload, byName := range c.Operations {
		for f, r := range byName {
			if allowsRepetition(workload) && f != "read" {
				changes = append(changes, r)
			}
		}
	}
	hasRepeatable := false
	for _, r := range changes {
		// The steps before a request would be repeated too, and might register a new session or refuse a swap that has
		// already taken effect.
		if r != nil && len(r.Before) == 0 && r.carriesID() {
			r.isRepeatable = true
			hasRepeatable = true
		}
	}
	if !hasRepeatable {
		return errors.New("removes-duplicates: no request can be repeated: want {{.Request}} in the path, the body or the " +
			"headers of client.put, cas, delete or a change in client.operations, and no steps before that request")
	}
	return nil
}

// allowsRepetition reports whether the changes of a workload may be repeated. The workload of registers has no name.
// Locks are left out, because their clients keep tokens and send further requests by themselves.
func allowsRepetition(workload string) bool {
	_, hasRequests := operations[workload]
	return workload == "" || hasRequests && workload != declared.PlainLock
}

// carriesID reports whether the request tells the server its ID.
func (r *Request) carriesID() bool {
	templates := slices.AppendSeq([]string{r.Path, r.Body}, maps.Values(r.Headers))
	return slices.ContainsFunc(templates, requestField.MatchString)
}

// isChange reports whether an operation of a client program changes data.
func (r request) isChange() bool {
	if r.Workload == "" {
		return slices.Contains([]string{"write", "cas", "delete"}, r.F)
	}
	return r.F != "read"
}
