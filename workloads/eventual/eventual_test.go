package eventual

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/workloads/workloadtest"
	"github.com/capsize-raft/capsize/workloads"
)

// replica returns elements only after a number of reads, and never returns the lost one.
type replica struct {
	elements    []int64
	late, reads int
	lost        int64
}

func (r *replica) AddToCopy(_ context.Context, element int64) (histories.Reply, error) {
	if element != r.lost {
		r.elements = append(r.elements, element)
	}
	return histories.Reply{}, nil
}

func (r *replica) ReadCopy(context.Context) (histories.Reply, error) {
	r.reads++
	if r.reads <= r.late {
		return histories.Reply{Value: histories.Ints()}, nil
	}
	return histories.Reply{Value: histories.Ints(r.elements...)}, nil
}

func TestElementsMayArriveLateButMustNotBeLost(t *testing.T) {
	for name, c := range map[string]struct {
		replica replica
		want    checkers.Verdict
	}{
		"at once":           {replica{}, checkers.Valid},
		"late":              {replica{late: 30}, checkers.Valid},
		"never":             {replica{late: 1000}, checkers.Invalid},
		"a probe's element": {replica{elements: []int64{2_000_001}}, checkers.Valid},
		"an invented one":   {replica{elements: []int64{9999}}, checkers.Invalid},
		"one not":           {replica{lost: 20}, checkers.Invalid},
	} {
		w := New(GSet)
		w.pause = 0
		workloadtest.Misuse(t, w, &c.replica)
		result := workloadtest.Judge(t, w, workloadtest.Run(t, w, 7, 100, func(int) any { return &c.replica }))["eventual-presence"]
		if result.Verdict != c.want || c.replica.lost > 0 && !strings.Contains(result.Summary, "acknowledged 20") {
			t.Errorf("%s: %s: %s", name, result.Verdict, result.Summary)
		}
	}
	if result := (presence{}).Check(t.Context(), &checkers.Run{}); result.Verdict != checkers.Unknown {
		t.Errorf("of nothing: %s", result.Verdict)
	}
}

func TestAFinalReadWaitsForMissingElements(t *testing.T) { synctest.Test(t, finalReadWaits) }

func finalReadWaits(t *testing.T) {
	w := New(Broadcast)
	g := w.NewGenerator(1, 1)
	for range 5 {
		op, _ := g.Next(workloads.Moment{}).Op()
		g.Completed(histories.Operation{F: op.F, Input: op.Value, Type: histories.OK})
	}
	ctx, cancel := context.WithTimeout(t.Context(), 40*time.Millisecond)
	defer cancel()
	late := &replica{late: 1, elements: []int64{4, 3, 2, 1}}
	reply, err := w.Perform(ctx, late, workloads.Op{F: Read, Final: true})
	if elements, _ := reply.Value.Elements(); err != nil || len(elements) != 4 || ctx.Err() != nil {
		t.Errorf("%v, %v", reply, err)
	}
}

func TestAHistoryGrowsLinearlyAndEnds(t *testing.T) {
	g, volume := New(GSet).NewGenerator(1, 1).(*generator), int64(0)
	for step := g.Next(workloads.Moment{}); !step.Ends(); step = g.Next(workloads.Moment{}) {
		if op, _ := step.Op(); op.F == Read {
			volume += g.last
		}
	}
	if volume > 25*g.last {
		t.Errorf("%d elements are read for %d", volume, g.last)
	}
}

func TestTheDelayOfAnElementEndsWithTheLastReadWithoutIt(t *testing.T) {
	known := map[int64]histories.Operation{7: {Return: 10}, 8: {Return: 20}}
	read := func(at time.Duration, elements ...int64) histories.Operation {
		return histories.Operation{Call: at, Output: histories.Ints(elements...)}
	}
	got := delays(known, []histories.Operation{read(5), read(15, 7), read(40, 8), read(50, 7, 8)})
	if want := []time.Duration{30, 0}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestAnAnswerThatWasCutMayHaveTheMissingElement(t *testing.T) {
	for cut, want := range map[bool]checkers.Verdict{false: checkers.Invalid, true: checkers.Unknown} {
		history := []histories.Event{
			{Type: histories.Invoke, F: Add, Value: histories.Int(1)}, {Type: histories.OK, F: Add, Value: histories.Int(1)},
			{Type: histories.Invoke, F: Read, Final: true}, {Type: histories.OK, F: Read, Final: true, Value: histories.Ints()},
			{Type: histories.Invoke, F: Read, Final: true}, {Type: histories.Info, F: Read, Final: true, Cut: cut},
		}
		for i := range history {
			history[i].Index, history[i].Time, history[i].Node = i, time.Duration(i), "n1"
		}
		if got := (presence{}).Check(t.Context(), &checkers.Run{History: history}); got.Verdict != want {
			t.Errorf("cut: %v: %s: %s", cut, got.Verdict, got.Summary)
		}
	}
}
