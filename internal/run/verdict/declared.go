package verdict

import (
	"fmt"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// Declared are the optional checks that a system file asks for. Checkers skip what they have no input for, so a mistake
// in such a key would only make the test weaker.
type Declared struct {
	Revisions bool // every acknowledged write has one
	Trace     bool // every node writes one
	Swaps     bool // clients can compare and swap

	// If one of these never matches, the run only gets advice.
	StatusLeader, StatusTerm string // as they are written; empty: the file lacks them
	LeaderLine               bool
}

// minSample is the number of operations from which none with some property is no accident.
const minSample = 20

// unmet returns what a run lacks although its system file declares it; "" if nothing.
func (d Declared) unmet(run *rundir.Run) string {
	if !d.Revisions && !d.Trace && !d.Swaps {
		return ""
	}
	var ok, writes, revisions, swaps, swapped, refused, refusedInVain int
	for _, op := range histories.Operations(run.History.Events) {
		if op.Type == histories.OK {
			ok++
		}
		switch {
		case op.F == "write" && op.Type == histories.OK:
			writes++
			if op.Revision != 0 {
				revisions++
			}
		case op.F == "cas":
			swaps++
			if op.Type == histories.OK {
				swapped++
			}
			if op.Refused {
				refused++
			}
			if pair, _ := op.Input.Ints(); op.Refused && len(pair) == 2 && op.Output.Equal(histories.Int(pair[0])) {
				refusedInVain++
			}
		}
	}
	switch {
	case d.Revisions && writes >= minSample && revisions == 0:
		return fmt.Sprintf("`revision` selected nothing in the answers to %d writes, so no revision was checked", writes)
	case d.Trace && ok >= minSample && len(run.Traces) == 0:
		return "no node wrote the file that `trace` names, so Raft's invariants were not checked"
	case d.Swaps && swapped == 0 && refusedInVain > 0:
		return fmt.Sprintf("no compare-and-swap succeeded, and %d were refused although they found the expected value: "+
			"does `cas` send .Expected as the system wants it?", refusedInVain)
	case d.Swaps && swapped+refused == 0 && min(swaps, writes) >= minSample && swaps >= writes/2:
		return fmt.Sprintf("none of %d compare-and-swaps succeeded or was refused, while %d writes succeeded: correct "+
			"the request or the rules of `cas`", swaps, writes)
	}
	return ""
}
