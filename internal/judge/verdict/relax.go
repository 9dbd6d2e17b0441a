package verdict

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// relax takes the results out of a history that known findings are about, and reports whether there were any. A read
// then counts as failed, and any other operation as indeterminate. Both only allow more, so every violation that
// remains is one of the real history.
func relax(events []histories.Event, found []knownFinding) (changed bool) {
	if len(found) == 0 {
		return false
	}
	operations := histories.Operations(events)
	blamed := make(map[int]bool) // by the index of the completion
	for _, f := range found {
		if f.Conflict == nil {
			continue
		}
		for _, op := range blamedFor(f, operations) {
			blamed[op.Returned] = true
		}
	}
	for i := range events {
		e := &events[i]
		isFailedRead := e.Type == histories.Fail && e.F == "read"
		if !blamed[e.Index] || e.Process < 0 || e.Type == histories.Info || isFailedRead {
			continue
		}
		e.Type = histories.Info
		if e.F == "read" {
			e.Type = histories.Fail
		}
		e.Refused = false
		e.Revision = 0
		changed = true
	}
	return changed
}

// blamedFor returns the operations whose results make up a finding.
func blamedFor(f knownFinding, all []histories.Operation) []histories.Operation {
	subject, hasSubject := f.Conflict.SubjectOperation()
	changes := lists.Filter(f.Conflict.Core, func(op histories.Operation) bool { return op.F != "read" })
	switch {
	case f.IsLoss() && len(changes) > 0:
		isAlike := func(op histories.Operation) bool {
			return hasSubject && op.F == "read" && op.Key == subject.Key && op.Output.Equal(subject.Output)
		}
		if f.Kind == string(checkers.LostWrite) { // other reads may have seen the write before it was lost
			return append(changes, lists.Filter(all, isAlike)...)
		}
		return changes
	case !hasSubject:
		return f.Conflict.Core
	case f.Kind == string(checkers.StaleRead) && subject.F == "read" && f.entry.Cause == "":
		return append(staleLike(subject, all, f.entry.Match == ""), subject)
	}
	return []histories.Operation{subject}
}

// staleLike returns the other reads of a key that can be explained like a stale one, because checking again for each of
// them would take too long. Those are the reads of the same value at the same node, and with anyValue all reads of a
// value that was written before. The last final read of each node remains, so that a lost write is still found.
func staleLike(stale histories.Operation, all []histories.Operation, anyValue bool) (reads []histories.Operation) {
	ofKey := lists.Filter(all, func(op histories.Operation) bool { return op.Key == stale.Key })
	lastFinal := make(map[string]int) // by node
	for _, op := range ofKey {
		if op.Final && op.Type == histories.OK {
			lastFinal[op.Node] = op.Returned
		}
	}
	for _, read := range ofKey {
		isLastOfNode := read.Final && lastFinal[read.Node] == read.Returned
		if read.F != "read" || read.Type != histories.OK || isLastOfNode {
			continue
		}
		isSame := read.Node == stale.Node && read.Output.Equal(stale.Output)
		writesIt := func(op histories.Operation) bool { return op.Call <= read.Return && writes(op, read.Output) }
		if isSame || anyValue && (read.Output.IsNil() || slices.ContainsFunc(ofKey, writesIt)) {
			reads = append(reads, read)
		}
	}
	return reads
}

// writes reports whether an operation may have set a register to a value.
func writes(op histories.Operation, value histories.Value) bool {
	if op.Type == histories.Fail {
		return false
	}
	if pair, _ := op.Input.Ints(); op.F == "cas" && len(pair) == 2 {
		return value.Equal(histories.Int(pair[1]))
	}
	return op.F == "write" && op.Input.Equal(value)
}

// asKnownStaleRead names a finding a stale read if all stale reads are known, and one explains it just as well.
//
// Suppose that two writes overlap, a late follower returns the first, and the leader then returns the second. If every
// read is trusted, the first write came last and was lost. If reads may be stale, nothing was lost. The history is
// checked again without the follower's read, so a loss for which there is other evidence is still found.
func asKnownStaleRead(f checkers.Finding, run *judged) checkers.Finding {
	kind := string(checkers.StaleRead)
	if f.Conflict == nil || f.Kind == kind || run.Known == nil || !run.Known(kind, "") {
		return f
	}
	core := f.Conflict.Core
	for i, read := range core {
		if read.F == "read" && mayHaveBeenOverwritten(read, core) && catchesUpAfter(read, run.History) {
			stale := *f.Conflict
			stale.Subject = &i
			f.Conflict = &stale
			f.Kind, f.RunKind = kind, kind
			f.Title = "Stale read on " + read.Node
			break
		}
	}
	return f
}

// catchesUpAfter reports whether the node of a read has later returned another value. Otherwise it may have diverged.
func catchesUpAfter(read histories.Operation, events []histories.Event) bool {
	return slices.ContainsFunc(events, func(e histories.Event) bool {
		isLaterRead := e.Type == histories.OK && e.F == "read" && e.Time > read.Return
		return isLaterRead && e.Node == read.Node && e.Key == read.Key && !e.Value.Equal(read.Output)
	})
}

// mayHaveBeenOverwritten reports whether the write that a read has returned overlaps another write, which had also
// begun before the read ended. Only reads can then tell which of the two came last.
func mayHaveBeenOverwritten(read histories.Operation, core []histories.Operation) bool {
	at := slices.IndexFunc(core, func(op histories.Operation) bool { return writes(op, read.Output) })
	if at < 0 || core[at].Call > read.Return {
		return false
	}
	write := core[at]
	return slices.ContainsFunc(core, func(other histories.Operation) bool {
		overlaps := other.Call <= write.Return && write.Call <= other.Return
		return other.F == "write" && other.Invoked != write.Invoked && overlaps && other.Call <= read.Return
	})
}
