package eventual

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/big"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// totals checks the last read of each node: it must return the sum of all acknowledged numbers and of some
// indeterminate ones, and the same as on every other node.
type totals struct{}

// Name is "eventual-total".
func (totals) Name() string { return "eventual-total" }

// Timed is true: see [checkers.Result].
func (totals) Timed() bool { return true }

// steady is the time for which two nodes must return different totals without a change before they count as different
// for ever: until then, an indeterminate addition may be on its way.
const steady = 3 * time.Second

// Check reads the history once.
func (totals) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	found := checkers.NewFindings(run, "last reads")
	var adds []histories.Operation // acknowledged
	var sum int64
	var unknown []int64
	last := make(map[string]*final)
	for _, op := range histories.Operations(run.History) {
		delta, isAdd := op.Input.Int()
		total, isRead := op.Output.Int()
		switch {
		case op.F == Add && isAdd && op.Type == histories.OK:
			adds, sum = append(adds, op), sum+delta
		case op.F == Add && isAdd && op.Type == histories.Info:
			unknown = append(unknown, delta)
		case op.F == Read && op.Final && op.Type == histories.OK && (isRead || op.Output.IsNil()): // nothing counts as 0
			if before := last[copyOf(op)]; before == nil || before.total != total {
				last[copyOf(op)] = &final{total: total, since: op.Return}
			}
			last[copyOf(op)].read = op
		}
	}
	if spread := spreadOf(unknown); spread > maxSpread {
		return checkers.Result{Verdict: checkers.Unknown, Summary: fmt.Sprintf(
			"the indeterminate additions add up to %.0f, and their sums can be listed only up to %d", spread, maxSpread)}
	}
	possible := sumsOf(ctx, sum, unknown)
	if ctx.Err() != nil {
		return checkers.Result{Verdict: checkers.Unknown, Summary: "the check was interrupted"}
	}
	found.Count("indeterminate additions", len(unknown))
	nodes := slices.Sorted(maps.Keys(last))
	for i, node := range nodes {
		found.Count("last reads", 1)
		at := last[node]
		if !possible.has(at.total) {
			core, hint := lostAdd(adds, sum-at.total)
			found.Add("wrong total", append(core, at.read),
				"the last read%s returned %d, but the acknowledged additions make %d%s%s",
				checkers.On(at.read), at.total, sum, also(len(unknown)), hint)
			continue
		}
		for _, other := range nodes[:i] {
			if b := last[other]; b.total != at.total && min(at.read.Call, b.read.Call)-max(at.since, b.since) >= steady {
				found.Add("different totals", []histories.Operation{b.read, at.read},
					"%s still returned %d when %s returned %d, long after the last addition",
					other, b.total, node, at.total)
				break
			}
		}
	}
	return found.Result()
}

// final is the total that a node returned last.
type final struct {
	total int64
	since time.Duration // of its first final read
	read  histories.Operation
}

func also(unknown int) string {
	if unknown == 0 {
		return ""
	}
	return fmt.Sprintf(", and no choice of the %d indeterminate ones makes up for the difference", unknown)
}

// lostAdd returns the only addition of the missing number, if there is one.
func lostAdd(adds []histories.Operation, missing int64) (only []histories.Operation, hint string) {
	for _, op := range adds {
		if delta, _ := op.Input.Int(); delta == missing {
			if only != nil {
				return nil, ""
			}
			only = []histories.Operation{op}
			hint = fmt.Sprintf(". The difference, %d, is what process %d added%s", missing, op.Process, checkers.On(op))
		}
	}
	return only, hint
}

// sums is a set of numbers: bit i stands for lowest + i.
type sums struct {
	lowest int64
	bits   *big.Int
}

// maxSpread bounds the bits of the possible sums.
const maxSpread = 1 << 30

func spreadOf(deltas []int64) (spread float64) {
	for _, delta := range deltas {
		spread += math.Abs(float64(delta))
	}
	return spread
}

// sumsOf returns what the indeterminate additions can make of a sum: each has taken effect or not.
func sumsOf(ctx context.Context, sum int64, unknown []int64) sums {
	s := sums{lowest: sum, bits: big.NewInt(1)}
	for _, delta := range unknown {
		if ctx.Err() != nil {
			break
		}
		// Either the lowest sum includes a negative number, and the others lack it, or it lacks a positive one.
		s.lowest += min(delta, 0)
		s.bits.Or(s.bits, new(big.Int).Lsh(s.bits, uint(max(delta, -delta))))
	}
	return s
}

func (s sums) has(total int64) bool {
	at := total - s.lowest
	return at >= 0 && at < int64(s.bits.BitLen()) && s.bits.Bit(int(at)) == 1
}
