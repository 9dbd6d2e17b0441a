package kafka

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/workloads/workloadtest"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// broker has the logs in memory. From the hundredth message on, wrong may change what it appends; sparse leaves gaps
// between offsets.
type broker struct {
	logs      map[string][][2]int64
	committed map[string]int64
	sent      int
	sparse    bool
	silent    bool // it does not answer each twentieth message
	wrong     func(b *broker, key string, message int64) (offset int64, done bool)
}

func (b *broker) next(key string) int64 {
	log := b.logs[key]
	if len(log) == 0 {
		return 0
	}
	if last := log[len(log)-1][0]; !b.sparse {
		return last + 1
	} else {
		return last + 3
	}
}

func (b *broker) Send(_ context.Context, key string, message int64) (int64, error) {
	b.sent++
	if b.wrong != nil && b.sent == 100 {
		if offset, done := b.wrong(b, key, message); done {
			return offset, nil
		}
	}
	offset := b.next(key)
	b.logs[key] = append(b.logs[key], [2]int64{offset, message})
	if b.silent && b.sent%20 == 0 {
		return 0, errors.New("no answer")
	}
	return offset, nil
}

func (b *broker) Poll(_ context.Context, from map[string]int64) (map[string][][2]int64, error) {
	found := make(map[string][][2]int64)
	for key, offset := range from {
		for _, m := range b.logs[key] {
			if m[0] >= offset && len(found[key]) < 2 {
				found[key] = append(found[key], m)
			}
		}
	}
	return found, nil
}

func (b *broker) CommitOffsets(_ context.Context, offsets map[string]int64) error {
	maps.Copy(b.committed, offsets)
	return nil
}

func (b *broker) CommittedOffsets(_ context.Context, keys []string) (map[string]int64, error) {
	found := maps.Clone(b.committed)
	maps.DeleteFunc(found, func(key string, _ int64) bool { return !slices.Contains(keys, key) })
	return found, nil
}

func TestWrongLogsAreFoundAndGapsAndSilenceAreAllowed(t *testing.T) {
	for name, c := range map[string]struct {
		broker broker
		kind   string // of the violation; empty: none
	}{
		"correct":         {broker{}, ""},
		"sparse offsets":  {broker{sparse: true}, ""},
		"without answers": {broker{silent: true}, ""},
		"a lost message": {broker{wrong: func(b *broker, key string, _ int64) (int64, bool) {
			offset := b.next(key)
			b.logs[key] = append(b.logs[key], [2]int64{offset + 1, 1_000_000}) // so that the offset is not used again
			return offset, true
		}}, "lost write"},
		"a message twice": {broker{wrong: func(b *broker, key string, message int64) (int64, bool) {
			b.logs[key] = append(b.logs[key], [2]int64{b.next(key), message})
			return 0, false
		}}, "duplicate"},
		"an offset used again": {broker{wrong: func(b *broker, key string, message int64) (int64, bool) {
			return b.next(key) - 1, true
		}}, "inconsistent offset"},
	} {
		c.broker.logs, c.broker.committed = make(map[string][][2]int64), make(map[string]int64)
		w, err := New(rolling.Limits{})
		if err != nil {
			t.Fatal(err)
		}
		w.pause = 0
		workloadtest.Misuse(t, w, &c.broker)
		result := workloadtest.Judge(t, w, workloadtest.Run(t, w, 7, 800, func(int) any { return &c.broker }))["kafka"]
		if (result.Verdict == checkers.Invalid) != (c.kind != "") || result.Verdict == checkers.Unknown {
			t.Errorf("%s: %s: %s", name, result.Verdict, result.Summary)
		}
		if counts := checkers.Find[*checkers.FindingsEvidence](result).Counts; c.kind != "" && counts[c.kind] == 0 {
			t.Errorf("%s: %v", name, counts)
		}
	}
}

// A node that needs long for the last messages must not be said to have lost them.
func TestFinalPollsWaitForMessages(t *testing.T) {
	w, err := New(rolling.Limits{Keys: 1})
	if err != nil {
		t.Fatal(err)
	}
	w.pause = time.Millisecond
	b := &broker{logs: make(map[string][][2]int64), committed: make(map[string]int64)}
	g := w.NewGenerator(1, 1)
	send := histories.Micros(histories.Micro{F: "send", Key: "1", Value: histories.Ints(4, 9)})
	g.Next(workloads.Moment{}) // makes the process known
	g.Completed(histories.Operation{F: "send", Type: histories.OK, Output: send})
	final := g.Final()
	for i, op := range final {
		if i == 2 {
			b.logs["1"] = [][2]int64{{4, 9}}
		}
		reply, err := w.Perform(t.Context(), b, op)
		if got := reply.Value.String(); err != nil || strings.Contains(got, "[4,9]") != (i == 2) {
			t.Errorf("final poll %d: %s, %v", i, got, err)
		}
	}
}
