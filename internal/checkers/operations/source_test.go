package operations

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

// revised is a history of registers whose revisions are sometimes wrong.
func revised(random *rand.Rand) (events []histories.Event) {
	const clients = 4
	var open [clients]*histories.Event
	process := [clients]int{0, 1, 2, 3}
	next := clients
	value := map[string]int64{}
	for revision := int64(1); len(events) < 150; {
		c := random.IntN(clients)
		e := open[c]
		switch {
		case e == nil:
			e = &histories.Event{Process: process[c], F: "read", Key: string(rune('a' + random.IntN(2)))}
			if random.IntN(2) == 0 {
				e.F, e.Value = "write", histories.Int(int64(len(events)))
			}
			open[c] = e
		case random.IntN(20) == 0:
			e.Type, e.Value, open[c] = histories.Info, histories.Nil, nil
			process[c] = next
			next++
		default:
			if e.Type, open[c] = histories.OK, nil; e.F == "write" {
				revision++
				value[e.Key], _ = e.Value.Int()
				value["revision of "+e.Key] = revision
			}
			if e.Revision = value["revision of "+e.Key]; e.Revision > 0 {
				e.Value = histories.Int(value[e.Key])
			}
			if e.Revision > 0 && random.IntN(100) == 0 {
				e.Revision = max(1, e.Revision-random.Int64N(3))
			}
		}
		e.Index, e.Time = len(events), time.Duration(len(events))
		events = append(events, *e)
	}
	return events
}

// appended is a history of transactions on lists. Some reads miss the last element.
func appended(random *rand.Rand) (events []histories.Event) {
	const clients = 4
	var open [clients]*histories.Event
	process, next := [clients]int{0, 1, 2, 3}, clients
	lists := map[string][]int64{"a": nil, "b": nil}
	for len(events) < 80 {
		c := random.IntN(clients)
		e := open[c]
		switch {
		case e == nil:
			e = &histories.Event{Process: process[c], F: checkers.Txn}
			e.Value = histories.Micros(histories.Micro{F: "r", Key: string(rune('a' + random.IntN(2)))},
				histories.Micro{F: "append", Key: string(rune('a' + random.IntN(2))), Value: histories.Int(int64(len(events)))})
			open[c] = e
		case random.IntN(20) == 0:
			e.Type, open[c], process[c] = histories.Info, nil, next
			next++
		default:
			micros, _ := e.Value.Micros()
			read, add := micros[0], micros[1]
			list := lists[read.Key]
			if len(list) > 0 && random.IntN(100) == 0 {
				list = list[:len(list)-1]
			}
			read.Value = histories.Ints(slices.Clone(list)...)
			element, _ := add.Value.Int()
			lists[add.Key] = append(lists[add.Key], element)
			e.Type, e.Value, open[c] = histories.OK, histories.Micros(read, add), nil
		}
		e.Index, e.Time = len(events), time.Duration(len(events))
		events = append(events, *e)
	}
	return events
}

func TestTransactionsInAFileAreJudgedLikeTheirHistory(t *testing.T) {
	verdicts := make(map[checkers.Verdict]int)
	for seed := range uint64(100) {
		run := &checkers.Run{History: appended(rand.New(rand.NewPCG(seed, 1)))}
		want := new(Transactions).Check(t.Context(), run)
		got, err := new(Transactions).CheckFile(t.Context(), &checkers.Run{}, checktest.WrittenFile(t, run.History))
		if diff := cmp.Diff(want, got, cmp.Comparer(histories.Value.Equal)); err != nil || diff != "" {
			t.Fatalf("seed %d: %v: (-history +file)\n%s", seed, err, diff)
		}
		verdicts[got.Verdict]++
	}
	if verdicts[checkers.Valid] < 20 || verdicts[checkers.Invalid] < 20 {
		t.Errorf("%v: the mix proves little", verdicts)
	}
}

// What a checker says of a file is what it says of the history in it.
func TestAFileIsJudgedLikeItsHistory(t *testing.T) {
	verdicts := make(map[checkers.Verdict]int)
	for seed := range uint64(100) {
		run := &checkers.Run{History: revised(rand.New(rand.NewPCG(seed, 1)))}
		path := checktest.WrittenFile(t, run.History)
		for _, c := range []checkers.Checker{&Sessions{}, &Revisions{}} {
			want := c.Check(t.Context(), run)
			got, err := c.(fileChecker).CheckFile(t.Context(), &checkers.Run{}, path)
			if diff := cmp.Diff(want, got, cmp.Comparer(histories.Value.Equal)); err != nil || diff != "" {
				t.Fatalf("seed %d: %s: %v: (-history +file)\n%s", seed, c.Name(), err, diff)
			}
			verdicts[got.Verdict]++
		}
		stopped, stop := context.WithCancel(t.Context())
		stop()
		if _, err := new(Revisions).CheckFile(stopped, run, path); !errors.Is(err, context.Canceled) {
			t.Fatalf("a check that was stopped: %v", err)
		}
	}
	if verdicts[checkers.Valid] < 20 || verdicts[checkers.Invalid] < 20 {
		t.Errorf("%v: the mix proves little", verdicts)
	}
}

type fileChecker interface {
	CheckFile(ctx context.Context, run *checkers.Run, path string) (checkers.Result, error)
}
