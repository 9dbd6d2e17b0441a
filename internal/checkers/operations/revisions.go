package operations

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// Revisions checks that each revision of a key has one value, and that each value that was written once has one
// revision. The linearizability checker checks that revisions do not decrease.
type Revisions struct{}

// Name is "revisions".
func (*Revisions) Name() string { return "revisions" }

const revisionPairs = "answers with a revision"

// Check reads the values and revisions in the answers to operations named read, write, cas and delete. Without
// revisions the result is skipped.
func (*Revisions) Check(_ context.Context, run *checkers.Run) checkers.Result {
	result, _ := judgeRevisions(run, ofRun(run)) // A history in memory cannot fail to be read.
	return result
}

// CheckFile is Check for a history in a file. It needs 32 bytes of memory for each operation.
func (*Revisions) CheckFile(ctx context.Context, run *checkers.Run, path string) (checkers.Result, error) {
	return judgeRevisions(run, ofFile(ctx, path))
}

// statement is the value and the revision of a register by an operation.
type statement struct {
	// writes is how often it may have written the value.
	writes  int32
	invoked int
	// revision is 0 if the answer has no revision.
	revision int64
	value    int64
}

// deleted is the value of a register after a delete.
const deleted = math.MinInt64

// valueText words the value of a statement.
func (s statement) valueText() string {
	if s.value == deleted {
		return "no value"
	}
	return fmt.Sprint("the value ", s.value)
}

// clash is a conflict between two statements.
type clash struct {
	kind         string
	first, other statement
}

func judgeRevisions(run *checkers.Run, all source) (checkers.Result, error) {
	// Each key has its own list, because many short lists are sorted faster than a long one.
	var lists [][]statement
	keys := make(map[string]int)
	found := checkers.NewFindings(run, revisionPairs)
	err := all(func(op *histories.Operation) {
		value, writer := writes(op)
		t := statement{value: value, invoked: op.Invoked}
		if writer {
			t.writes = 1
		}
		if writer && !run.Traits.RemovesDuplicates {
			t.writes = int32(max(1, op.Attempts))
		}
		if value, ok := holds(op); ok && op.Revision > 0 {
			t.value, t.revision = value, op.Revision
			found.Count(revisionPairs, 1)
		}
		if t.writes == 0 && t.revision == 0 {
			return
		}
		key, known := keys[op.Key]
		if !known {
			key = len(keys)
			keys[op.Key], lists = key, append(lists, nil)
		}
		lists[key] = append(lists[key], t)
	})
	if err != nil {
		return checkers.Result{}, err
	}
	if checkers.CountOf(found, revisionPairs) == 0 {
		return checkers.Skipped(checkers.NeedRevisions, "no answer came with a revision", nil), nil
	}
	var clashes []clash
	for _, list := range lists {
		clashes = append(append(clashes, twoValues(list)...), twoRevisions(list)...)
	}
	slices.SortFunc(clashes, func(a, b clash) int { return cmp.Compare(a.other.invoked, b.other.invoked) })
	explained := clashes[:min(len(clashes), checkers.MaxFindings)]
	operations := make(map[int]histories.Operation)
	for _, c := range explained {
		operations[c.first.invoked], operations[c.other.invoked] = histories.Operation{}, histories.Operation{}
	}
	if len(explained) > 0 {
		err = all(func(op *histories.Operation) {
			if _, wanted := operations[op.Invoked]; wanted {
				operations[op.Invoked] = *op
			}
		})
	}
	counts := make(map[string]int)
	for _, c := range clashes {
		counts[c.kind]++
	}
	for _, c := range explained {
		c.explain(found, operations[c.first.invoked], operations[c.other.invoked])
	}
	for kind, n := range counts {
		checkers.Recount(found, kind, n)
	}
	return found.Result(), err
}

const (
	oneRevision = "one revision, two values"
	oneValue    = "one value, two revisions"
)

func (c *clash) explain(found *checkers.Findings, first, other histories.Operation) {
	core := []histories.Operation{first, other}
	key := "the object"
	if other.Key != "" {
		key = "key " + other.Key
	}
	if c.kind == oneRevision {
		found.Add(c.kind, core, "%s: revision %d has %s in one answer and %s in another", key,
			c.first.revision, c.first.valueText(), strings.TrimPrefix(c.other.valueText(), "the value "))
	} else {
		found.Add(c.kind, core, "%s: %d was written once, but has revision %d in one answer and %d in another", key,
			c.first.value, c.first.revision, c.other.revision)
	}
}

// twoValues returns the answers whose value differs from the first answer with the same revision.
func twoValues(list []statement) (clashes []clash) {
	slices.SortFunc(list, func(a, b statement) int {
		return cmp.Or(cmp.Compare(a.revision, b.revision), cmp.Compare(a.invoked, b.invoked))
	})
	first := 0
	for i, t := range list {
		if t.revision != list[first].revision {
			first = i
		}
		if t.revision > 0 && t.value != list[first].value {
			clashes = append(clashes, clash{oneRevision, list[first], t})
		}
	}
	return clashes
}

// twoRevisions returns the answers whose revision differs from the first answer with the same value, for values that
// were written once.
func twoRevisions(list []statement) (clashes []clash) {
	slices.SortFunc(list, func(a, b statement) int {
		return cmp.Or(cmp.Compare(a.value, b.value), cmp.Compare(a.invoked, b.invoked))
	})
	for len(list) > 0 {
		end := slices.IndexFunc(list, func(t statement) bool { return t.value != list[0].value })
		if end < 0 {
			end = len(list)
		}
		writes, first := int32(0), -1
		for i, t := range list[:end] {
			if writes += t.writes; first < 0 && t.revision > 0 {
				first = i
			}
		}
		// A value may have several revisions only if the history has recorded several attempts to write it.
		if writes == 1 && first >= 0 {
			for _, t := range list[first:end] {
				if t.revision > 0 && t.revision != list[first].revision {
					clashes = append(clashes, clash{oneValue, list[first], t})
				}
			}
		}
		list = list[end:]
	}
	return clashes
}

// writes returns the value that an operation puts into a register if it takes effect.
func writes(op *histories.Operation) (int64, bool) {
	switch pair, _ := op.Input.Ints(); {
	case op.Type == histories.Fail:
		return 0, false
	case op.F == "write":
		return op.Input.Int()
	case op.F == "cas" && len(pair) == 2:
		return pair[1], true
	}
	return 0, false
}

// holds returns the value of the register after an operation, by its answer.
func holds(op *histories.Operation) (int64, bool) {
	switch {
	case op.Type == histories.OK && op.F == "read", op.Refused && op.F == "cas":
		return op.Output.Int()
	case op.Type == histories.OK && op.F == "delete":
		return deleted, true
	case op.Type == histories.OK:
		return writes(op)
	}
	return 0, false
}
