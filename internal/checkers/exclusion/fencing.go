package exclusion

// This file checks the fencing tokens of locks: each grant of a lock has a greater token than all earlier grants
// of the lock, and no two owners have the same token. A grant is a successful "acquire" or "steal", and its revision is
// its token.

import (
	"cmp"
	"context"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// Fencing checks the tokens of each lock.
type Fencing struct {
	// Optional lets a grant have no token. It also lets a process get its token again after a release, because the lock
	// of another tool's history may be reentrant.
	Optional bool
	// MayShareOwner reports whether two grants to different processes may be to one owner. Nil: they are not.
	MayShareOwner func(a, b *histories.Operation) bool
}

// Name is "fencing".
func (*Fencing) Name() string { return "fencing" }

const granted = "locks granted"

// Check follows each lock in order of the events.
func (c *Fencing) Check(_ context.Context, run *checkers.Run) checkers.Result {
	found := checkers.NewFindings(run, granted)
	var pairing histories.Pairing
	highest := make(map[string]histories.Operation)          // by lock: the completed grant with the greatest token
	floor := make(map[int]histories.Operation)               // by process: highest at the start of its request
	tokens := make(map[string]map[int64]histories.Operation) // by lock
	released := make(map[tokenGrant]int)                     // the completion of the last release
	for i := range run.History {
		e := &run.History[i]
		if e.F == "release" && e.Type == histories.OK {
			released[tokenGrant{e.Key, e.Process}] = e.Index
		}
		if e.F != "acquire" && e.F != "steal" || e.Process < 0 {
			continue
		}
		if e.Type == histories.Invoke {
			floor[e.Process] = highest[e.Key]
		}
		invoke := pairing.Add(e)
		if invoke == nil {
			continue
		}
		if e.Refused {
			found.Count("refusals", 1)
		}
		if e.Type != histories.OK || c.Optional && e.Revision <= 0 {
			continue
		}
		op := histories.OperationOf(*invoke, *e)
		found.Count(granted, 1)
		if e.F == "steal" {
			found.Count("stolen", 1)
		}
		c.checkGrant(found, op, floor[e.Process], tokens[e.Key], released[tokenGrant{e.Key, e.Process}])
		if tokens[e.Key] == nil {
			tokens[e.Key] = make(map[int64]histories.Operation)
		}
		tokens[e.Key][e.Revision] = op
		if e.Revision > highest[e.Key].Revision {
			highest[e.Key] = op
		}
	}
	return found.Result()
}

// tokenGrant is a lock with a process that may hold it.
type tokenGrant struct {
	lock    string
	process int
}

// checkGrant compares a grant with the highest one before its request, and with all earlier ones by their tokens.
// released is the event at which its process last released the lock.
func (c *Fencing) checkGrant(
	found *checkers.Findings, op, before histories.Operation, earlier map[int64]histories.Operation, released int,
) {
	lock := cmp.Or(op.Key, "the lock")
	same, given := earlier[op.Revision]
	switch {
	case op.Revision <= 0:
		found.Add("lock without a token", []histories.Operation{op},
			"process %d%s acquired %s without a fencing token", op.Process, checkers.On(op), lock)
	case given && same.Process != op.Process && (c.MayShareOwner == nil || !c.MayShareOwner(&same, &op)):
		found.Add("duplicate token", []histories.Operation{same, op},
			"token %d of %s was assigned to process %d and to process %d", op.Revision, lock, same.Process, op.Process)
	case given && !c.Optional && same.Process == op.Process && (released > same.Returned || !same.Input.Equal(op.Input)):
		found.Add("duplicate token", []histories.Operation{same, op},
			"token %d of %s was assigned to process %d for two separate holds", op.Revision, lock, op.Process)
	case op.Revision < before.Revision:
		found.Add("token went back", []histories.Operation{before, op},
			"process %d acquired token %d of %s, and a later request of process %d returned the older token %d: the store "+
				"would reject the writes of the newer owner",
			before.Process, before.Revision, lock, op.Process, op.Revision)
	}
}
