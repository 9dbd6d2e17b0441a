package causes

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func TestAFailedWriteThatTookEffectNamesEachNodeThatReceivedIt(t *testing.T) {
	for first, want := range map[error]string{
		&histories.NotLeader{Answer: "307"}: "likely: turned away by n2 (not the leader: 307)",
		histories.ErrNotSent:                "proven: the write of 7 ended with a definite failure on n3",
	} {
		failure := histories.Event{Index: 1, Type: histories.Fail, F: "write", Node: "n3"}
		failure.SetEarlier([]histories.Attempt{histories.AttemptOf("n2", first)})
		run := Run{
			History:    []histories.Event{{F: "write", Node: "n2", Value: histories.Int(7)}, failure},
			Violations: []checkers.Violation{{Core: []histories.Operation{{F: "read", Node: "n3", Output: histories.Int(7)}}}},
		}
		certainty, text, _ := strings.Cut(want, ": ")
		if c := run.Likely(); !strings.HasPrefix(degreeOf(c), certainty) || !strings.Contains(c.Text, text) {
			t.Errorf("after %v: %+v", first, c)
		}
	}
}
