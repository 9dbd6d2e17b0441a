package eventual

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/workloads/workloadtest"
)

// total is a node's counter. It loses one of the additions, and does not answer some.
type total struct {
	sum         int64
	adds        int
	lost        int // the number of the lost addition
	unanswered  int // each so many additions; 0: none
	alsoWithout bool
}

func (c *total) AddToTotal(_ context.Context, delta int64) (histories.Reply, error) {
	c.adds++
	silent := c.unanswered > 0 && c.adds%c.unanswered == 0
	if c.adds != c.lost && !(silent && c.alsoWithout) {
		c.sum += delta
	}
	if silent {
		return histories.Reply{}, errors.New("no answer")
	}
	return histories.Reply{}, nil
}

func (c *total) ReadTotal(context.Context) (histories.Reply, error) {
	return histories.Reply{Value: histories.Int(c.sum)}, nil
}

func TestALostAdditionIsFoundAndAnIndeterminateOneIsAllowed(t *testing.T) {
	for name, c := range map[string]struct {
		counter total
		want    checkers.Verdict
	}{
		"all":                                {total{}, checkers.Valid},
		"indeterminate ones counted":         {total{unanswered: 20}, checkers.Valid},
		"indeterminate ones missing":         {total{unanswered: 20, alsoWithout: true}, checkers.Valid},
		"one lost":                           {total{lost: 20}, checkers.Invalid},
		"one lost beside indeterminate ones": {total{lost: 21, unanswered: 40}, checkers.Invalid},
	} {
		for _, workload := range []string{GCounter, PNCounter} {
			w, counter := NewCounters(workload), c.counter
			w.pause = 0
			workloadtest.Misuse(t, w, &counter)
			result := workloadtest.Judge(t, w, workloadtest.Run(t, w, 7, 200, func(int) any { return &counter }))["eventual-total"]
			if result.Verdict != c.want {
				t.Errorf("%s, %s: %s: %s", workload, name, result.Verdict, result.Summary)
			}
			if c.want == checkers.Invalid && c.counter.unanswered == 0 && !strings.Contains(result.Summary, "is what process") {
				t.Errorf("%s, %s: the lost addition is not named: %s", workload, name, result.Summary)
			}
		}
	}
}

func TestNodesMustNotKeepDifferentTotals(t *testing.T) {
	var events []histories.Event
	do := func(node string, at time.Duration, op histories.Event, outcome histories.Type, result histories.Value) {
		op.Node, op.Time, op.Index = node, at, len(events)
		done := op
		done.Type, done.Value, done.Index = outcome, result, op.Index+1
		events = append(events, op, done)
	}
	read := histories.Event{Process: 1, F: Read, Final: true}
	do("n1", 0, histories.Event{F: Add, Value: histories.Int(5)}, histories.Info, histories.Int(5))
	judge := func() checkers.Result { return totals{}.Check(t.Context(), &checkers.Run{History: events}) }
	do("n1", time.Second, read, histories.OK, histories.Int(5))
	do("n2", time.Second, read, histories.OK, histories.Int(0))
	if result := judge(); result.Verdict != checkers.Valid {
		t.Errorf("an addition on its way: %s: %s", result.Verdict, result.Summary)
	}
	do("n1", 9*time.Second, read, histories.OK, histories.Int(5))
	do("n2", 9*time.Second, read, histories.OK, histories.Int(0))
	if result := judge(); result.Verdict != checkers.Invalid {
		t.Errorf("for ever different: %s: %s", result.Verdict, result.Summary)
	}
	do("n2", 10*time.Second, read, histories.OK, histories.Int(5))
	if result := judge(); result.Verdict != checkers.Valid {
		t.Errorf("late, but the same: %s: %s", result.Verdict, result.Summary)
	}
}
