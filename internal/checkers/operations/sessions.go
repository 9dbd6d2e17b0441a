package operations

import (
	"context"
	"fmt"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
)

// Sessions checks the four session guarantees of each process by the revisions in the answers: see [guarantee].
// Linearizability implies them, but this check uses another algorithm. It ignores reads that may be stale.
type Sessions struct{}

// Name is "sessions".
func (*Sessions) Name() string { return "sessions" }

const comparedPairs = "operations compared with an earlier one of their session"

// Check compares the operations of each process. Without revisions the result is skipped.
func (s *Sessions) Check(_ context.Context, run *checkers.Run) checkers.Result {
	result, _ := s.judge(run, ofRun(run)) // A history in memory cannot fail to be read.
	return result
}

// CheckFile is Check for a history in a file. It keeps only the last revisions of each process.
func (s *Sessions) CheckFile(ctx context.Context, run *checkers.Run, path string) (checkers.Result, error) {
	return s.judge(run, ofFile(ctx, path))
}

// compareSessions compares the operations of each process, and counts those with a revision. It adds each key that a
// client may have deleted to deleted, and takes a read that finds nothing there for one without a revision. That rests
// on the recorded delete: if a key was never deleted, a read that finds nothing counts as older than every write.
func compareSessions(run *checkers.Run, all source, deleted map[string]bool) (_ result, known int, err error) {
	checker := newGuaranteeChecker(guaranteeOptions{OneOrder: true})
	several := judging.AllowedValues(run, 0)("") > 1
	err = all(func(op *histories.Operation) {
		if op.F == "delete" && op.Type != histories.Fail {
			deleted[op.Key] = true
		}
		if guaranteed(op) {
			known += int(min(op.Revision, 1))
			version := seen(op)
			if !version.Write && op.Output.IsNil() && deleted[op.Key] {
				version.Version = unknown
			}
			if version.Order = op.Group; several && op.Group == "" { // Each Raft group counts its own revisions.
				version.Order = op.Key
			}
			checker.Add(version)
		}
		if op.Type == histories.Info { // Its number is not used again.
			checker.End(op.Process)
		}
	})
	return checker.Result(), known, err
}

func (s *Sessions) judge(run *checkers.Run, all source) (checkers.Result, error) {
	deleted := make(map[string]bool)
	checked, known, err := compareSessions(run, all, deleted)
	// A read may come before the delete that it saw.
	if err == nil && len(deleted) > 0 && len(checked.Violations) > 0 {
		checked, known, err = compareSessions(run, all, deleted)
	}
	if err != nil {
		return checkers.Result{}, err
	}
	if known == 0 {
		return checkers.Skipped(checkers.NeedRevisions, "no answer came with a revision", nil), nil
	}
	operations, err := concerned(all, checked.Violations)
	if err != nil {
		return checkers.Result{}, err
	}
	found := checkers.NewFindings(run, comparedPairs)
	for _, g := range guarantees {
		found.Count(comparedPairs, checked.Compared[g])
	}
	for _, v := range checked.Violations {
		found.Add(string(v.Guarantee), []histories.Operation{operations[v.Earlier], operations[v.Later]},
			"%s is violated: %s", v.Guarantee, v.Text)
	}
	for g, n := range checked.Counts {
		checkers.Recount(found, string(g), n)
	}
	result := found.Result()
	if result.Verdict == checkers.Valid {
		result.Summary = fmt.Sprintf("all session guarantees hold in %d comparisons of two operations of a session",
			checkers.Find[*checkers.FindingsEvidence](result).Counts[comparedPairs])
	}
	return result, nil
}

// guaranteed reports whether the guarantees apply to an operation.
func guaranteed(op *histories.Operation) bool { return op.Type == histories.OK && !op.Stale }

// seen returns the version that an operation read or wrote.
func seen(op *histories.Operation) sessionOp {
	reads := op.F == "read"
	version := op.Revision
	if version <= 0 && (!reads || !op.Output.IsNil()) { // An empty read is older than all writes.
		version = unknown
	}
	return sessionOp{Session: op.Process, Key: op.Key, Write: !reads, Version: version}
}

// concerned returns the operations of violations, by their index in the checker's input.
func concerned(all source, violations []violation) (map[int]histories.Operation, error) {
	operations := make(map[int]histories.Operation)
	if len(violations) == 0 {
		return operations, nil
	}
	wanted := make(map[int]bool)
	for _, v := range violations {
		wanted[v.Earlier], wanted[v.Later] = true, true
	}
	position := 0
	err := all(func(op *histories.Operation) {
		if !guaranteed(op) {
			return
		}
		if wanted[position] {
			operations[position] = *op
		}
		position++
	})
	return operations, err
}
