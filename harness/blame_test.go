package harness

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/agent"
)

func TestWhatANodeDidIsNoFailureOfTheHarness(t *testing.T) {
	const full = "write history.jsonl: no space left on device"
	exit := describeExit("n1", agent.Exited{Status: "exit status 2"}, "panic")
	silent := (&notServing{"n2", errors.New("timeout")}).Error()
	history := []histories.Event{{Fault: &histories.Fault{Phase: histories.Stuck}, Error: "add n3: no leader"}}
	own, notes := withoutConsequences([]string{exit, full, silent, "heal: add n3: no leader"}, history)
	if !slices.Equal(own, []string{full}) || len(notes) != 3 {
		t.Errorf("of the harness: %q; notes: %q", own, notes)
	}
	for problem, harness := range map[string]bool{exit: false, silent: false, full: true} {
		if got := failedHeadline(problem); strings.Contains(got, "harness") != harness {
			t.Error(got)
		}
	}
}
