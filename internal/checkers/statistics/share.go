package statistics

import (
	"context"
	"fmt"
	"strconv"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Share demands that a share of all operations succeeds, as Maelstrom's flag --availability does. A refusal of a
// compare-and-swap counts as a success.
type Share struct{ Least float64 }

// ParseShare reads "total" or a number from 0 to 1.
func ParseShare(text string) (share float64, isValid bool) {
	if text == "total" {
		return 1, true
	}
	share, err := strconv.ParseFloat(text, 64)
	return share, err == nil && 0 <= share && share <= 1
}

// Name is "success-share".
func (Share) Name() string { return "success-share" }

// Timed is true, because an overloaded machine can let an operation time out.
func (Share) Timed() bool { return true }

// Check counts the operations of the workload, without the final reads.
func (s Share) Check(_ context.Context, run *checkers.Run) checkers.Result {
	all := lists.Filter(histories.Operations(run.History), func(op histories.Operation) bool { return !op.Final })
	failed := lists.Filter(all, func(op histories.Operation) bool { return op.Type != histories.OK && !op.Refused })
	succeeded := len(all) - len(failed)
	summary := fmt.Sprintf("%d of %d operations succeeded, and %.4g %% must", succeeded, len(all), 100*s.Least)
	if float64(succeeded) >= s.Least*float64(len(all)) {
		return checkers.Result{Verdict: checkers.Valid, Summary: summary}
	}
	summary += fmt.Sprintf("; the first one that did not was a %s at %s: %s", failed[0].F, failed[0].Node, failed[0].Error)
	result := checkers.Result{Verdict: checkers.Invalid, Title: "Too few operations succeeded", Summary: summary}
	return result.WithFindings(checkers.Finding{
		Class: checkers.ClassLiveness, From: failed[0].Call, To: failed[len(failed)-1].Call, Text: summary,
	})
}
