package verdict

import (
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// Declared are the optional checks that a system file asks for. Checkers skip what they have no input for, so a mistake
// in such a key would only make the test weaker.
type Declared struct {
	Revisions bool // every acknowledged write has one
	Trace     bool // every node writes one
	Swaps     bool // clients can compare and swap

	// If one of these never matches, the run gets advice: see [unmatched].
	StatusLeader, StatusTerm string // as they are written; empty: the file lacks them
}

// minSample is the number of operations from which none with some property is no accident.
const minSample = 20

// judge returns what a run has shown of the declared features. One that the run has not tried enough is absent.
func (d Declared) judge(n usage, hasTraces bool) rundir.Features {
	features := make(rundir.Features)
	add := func(name string, declared, worked bool, doubt string) {
		switch {
		case !declared:
		case worked:
			features[name] = rundir.Feature{Worked: 1}
		case doubt != "":
			features[name] = rundir.Feature{Doubted: 1, Doubt: doubt}
		}
	}
	add("revision", d.Revisions, n.revisions > 0, n.doubtOfRevisions())
	add("trace", d.Trace, hasTraces, n.doubtOfTrace())
	add("cas", d.Swaps, n.swapped > 0, n.doubtOfSwaps())
	return features
}

// usage counts the operations that say something about the system file. Those without an answer do not, and neither do
// the errors of an outage, because faults can cause both for any request.
type usage struct {
	ok, writes, revisions                  int
	swaps, swapped, refused, refusedInVain int
	// starvedSwaps counts the compare-and-swaps without an answer, and lostSwaps those of them that followed a successful
	// write.
	starvedSwaps, lostSwaps int
}

func usageOf(operations []histories.Operation) (n usage) {
	serves := true // the latest write has succeeded
	for i := range operations {
		op := &operations[i]
		if op.Type == histories.OK {
			n.ok++
		}
		switch op.F {
		case "write":
			serves = op.Type == histories.OK
			n.addWrite(op)
		case "cas":
			n.addSwap(op, serves)
		}
	}
	return n
}

func (n *usage) addWrite(op *histories.Operation) {
	if op.Type != histories.OK {
		return
	}
	n.writes++
	if op.Revision != 0 {
		n.revisions++
	}
}

func (n *usage) addSwap(op *histories.Operation, serves bool) {
	switch {
	case op.Type == histories.OK:
		n.swapped++
	case op.Refused:
		n.refused++
		if pair, _ := op.Input.Ints(); len(pair) == 2 && op.Output.Equal(histories.Int(pair[0])) {
			n.refusedInVain++
		}
	case !serves || op.Returned < 0 || answers.Lost.MatchString(op.Error):
		n.starvedSwaps++
		if serves {
			n.lostSwaps++
		}
		return
	}
	n.swaps++
}

func (n *usage) doubtOfRevisions() string {
	if n.writes < minSample {
		return ""
	}
	return fmt.Sprintf("`revision` selected nothing in the answers to %d writes, so no revision was checked", n.writes)
}

func (n *usage) doubtOfTrace() string {
	if n.ok < minSample {
		return ""
	}
	return "no node wrote the file that `trace` names, so Raft's invariants were not checked"
}

func (n *usage) doubtOfSwaps() string {
	if n.refused == 0 && min(n.swaps, n.writes) >= minSample && n.swaps >= n.writes/2 {
		return fmt.Sprintf("none of %d compare-and-swaps succeeded or was refused, while %d writes succeeded: correct "+
			"the request or the rules of `cas`", n.swaps, n.writes)
	}
	return ""
}

// adviceOnRefusals says how a system file can cause refusals that name the expected value, which are a violation.
func (t *trial) adviceOnRefusals() []string {
	if !t.options.HasSystemFile || t.usage.refusedInVain == 0 {
		return nil
	}
	advice := "if the server reads the value of a refusal only after its comparison, do not report that value"
	if t.usage.swapped == 0 {
		advice = "none succeeded, so check that `cas` sends .Expected as the system wants it"
	}
	return []string{"compare-and-swaps were refused although they found the expected value; " + advice}
}

// noteStarvedSwaps says so if no compare-and-swap was tested. A search repeats that only if no fault explains it.
func (t *trial) noteStarvedSwaps(j *rundir.Judgement) {
	const caveat = "no compare-and-swap got an answer while the cluster served, so none was checked"
	if t.usage.swaps > 0 || t.usage.starvedSwaps == 0 {
		return
	}
	j.Notes = append(j.Notes, caveat)
	if len(t.timeline.Faults) == 0 {
		j.Caveats = append(j.Caveats, caveat)
	}
}

// doubtIn returns the first doubt about a feature; "" if there is none.
func doubtIn(features rundir.Features) string {
	for _, name := range slices.Sorted(maps.Keys(features)) {
		if doubt := features[name].Doubt; doubt != "" {
			return doubt
		}
	}
	return ""
}
