package invariants

import (
	"context"
	"fmt"
	"maps"
	"slices"
)

// The traces that etcd-raft writes with the build tag with_tla lack two things that the invariants need. A first pass
// over the traces of all nodes supplies both (tlasurvey.go), and a second pass translates the lines (tlamember.go).
//
// What is durable: the library traces a response when it queues the response, and a crash may then lose both the
// response and its state. The application must persist that state before it delivers the response. So a response counts
// only if the trace of its receiver has it.
//
// The entries: a line has only the length of the log. The log of a leader is its log at the election, followed by
// entries of its term, and a follower has a prefix of that log when it acknowledges an entry.

// TLAResult is the result of [Checker.CheckTLA].
type TLAResult struct {
	Report      Report
	Events      uint64            // of the library
	Owners      map[string]string // member to the node whose trace has its events
	Unsupported []Invariant       // the format has too little for them
}

// CheckTLA checks the traces, by node, that etcd-raft wrote with the build tag with_tla. It replaces [Checker.Add] and
// [Checker.Finish] for a checker without Options.OneClock.
func (c *Checker) CheckTLA(ctx context.Context, traces map[string]string) TLAResult {
	survey := newTLASurvey()
	read := func(yield func(owner string, l *tlaLine) error) {
		for _, owner := range slices.Sorted(maps.Keys(traces)) {
			if err := readTLA(ctx, traces[owner], func(l *tlaLine) error { return yield(owner, l) }); err != nil {
				c.Incomplete(owner, err.Error())
			}
		}
	}
	read(survey.add)
	survey.finish(c.Incomplete)
	result := TLAResult{
		Events: survey.events, Owners: make(map[string]string),
		Unsupported: []Invariant{
			LogMatching, StateMachine, PersistBeforeSend, Snapshots, Membership, LinearizableReads, ReplicationView,
		},
	}
	members := make(map[tlaID]*tlaMember)
	traced := make(map[string]bool)
	for member, owner := range survey.owners {
		members[member] = &tlaMember{checker: c, survey: survey, name: member.String(), owner: owner}
		result.Owners[member.String()], traced[owner] = owner, true
	}
	for owner := range traces {
		if !traced[owner] {
			c.Incomplete(owner, "its trace has no event of etcd-raft")
		}
	}
	read(func(owner string, l *tlaLine) error {
		if m := members[l.Node]; m != nil && m.owner == owner {
			return m.translate(l)
		}
		return fmt.Errorf("the event is of the unknown member %d", l.Node)
	})
	result.Report = c.Finish()
	result.Report.Retain(func(i Invariant) bool {
		switch {
		case len(c.holes) > 0: // lines have no numbers, so any line may be missing
			return i == ElectionSafety
		case survey.disputed: // a term does not identify a log
			return i <= VoteQuorum || i == TermMonotone
		}
		return !slices.Contains(result.Unsupported, i)
	})
	return result
}

// Retain removes the results of the invariants for which keep returns false.
func (r *Report) Retain(keep func(Invariant) bool) {
	listed := len(r.Violations)
	r.Violations = slices.DeleteFunc(r.Violations, func(v Violation) bool { return !keep(v.Invariant) })
	if len(r.Violations) < listed {
		r.More = 0 // not counted by invariant
	}
	r.Undecided = slices.DeleteFunc(r.Undecided, func(u Undecided) bool { return !keep(u.Invariant) })
	maps.DeleteFunc(r.Checks, func(i Invariant, _ uint64) bool { return !keep(i) })
}
