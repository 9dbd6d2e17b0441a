package consensus

import (
	"regexp"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/traces"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

func TestLogsAreComparedWithinEachGeneration(t *testing.T) {
	anew := loglines.Preamble(false, 1)
	leaders := &Leaders{LogLine: regexp.MustCompile(`leads (\d+)`)}
	votes := &Votes{Line: regexp.MustCompile(`vote (?P<term>\d+) (?P<candidate>\w+)`), AfterSync: true}
	applied := &AppliedEntries{Line: regexp.MustCompile(`apply (?P<index>\d+) (?P<digest>\w+)`)}
	for name, c := range map[string]struct {
		checker checkers.Checker
		n1, n2  string
		want    checkers.Verdict
	}{
		"a leader in each":        {leaders, "leads 2\n", anew + "leads 2\n", checkers.Valid},
		"a line that a kill cuts": {leaders, "leads 2\n", "leads 2" + anew + "leads 2\n", checkers.Valid},
		"two in the second":       {leaders, anew + "leads 2\n", anew + anew + "leads 2\n", checkers.Invalid},
		"a vote in each":          {votes, "vote 2 a\n" + anew + "vote 2 b\n", "", checkers.Valid},
		"two votes in the second": {votes, anew + "vote 2 a\n" + anew + "vote 2 b\n", "", checkers.Invalid},
		"an entry in each":        {applied, "apply 1 a\n", anew + "apply 1 b\n", checkers.Valid},
		"two entries in one":      {applied, anew + "apply 1 a\n", anew + "apply 1 b\n", checkers.Invalid},
	} {
		run := &checkers.Run{Nodes: []string{"n1", "n2"}, Logs: checktest.Traces(t, map[string]string{"n1": c.n1, "n2": c.n2})}
		if got := c.checker.Check(t.Context(), run); got.Verdict != c.want {
			t.Errorf("%s: %s: %s", name, got.Verdict, got.Summary)
		}
	}
}

func TestStatusesAreComparedWithinEachGeneration(t *testing.T) {
	for name, c := range map[string]struct {
		checker checkers.Checker
		node    string
		term    uint64
	}{"another leader": {&Leaders{}, "n2", 5}, "a lower term": {&traces.Invariants{}, "n1", 2}} {
		for generation, want := range map[uint64]checkers.Verdict{1: checkers.Invalid, 2: checkers.Valid} {
			before := checktest.Says("n1", "leader", 5)
			before.Status.Generation = 1
			after := checktest.Says(c.node, "leader", c.term)
			after.Status.Generation = generation
			after.Time = 5 * time.Second
			run := &checkers.Run{Nodes: []string{"n1", "n2"}, History: []histories.Event{before, after}}
			if got := c.checker.Check(t.Context(), run); got.Verdict != want {
				t.Errorf("%s in generation %d: %s: %s", name, generation, got.Verdict, got.Summary)
			}
		}
	}
}
