package processes

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

func TestTheEndOfAProcessOnALostHostIsNoEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		history func(l *checktest.Timeline)
		want    checkers.Verdict
	}{
		"after the loss was noticed":                  {func(l *checktest.Timeline) { l.Lose(9, 4, "n3"); l.Exit(10, "n3") }, checkers.Unknown},
		"between the loss and its notice":             {func(l *checktest.Timeline) { l.Exit(5, "n3"); l.Lose(9, 4, "n3") }, checkers.Unknown},
		"before the loss":                             {func(l *checktest.Timeline) { l.Exit(3, "n3"); l.Lose(9, 4, "n3") }, checkers.Invalid},
		"on another host":                             {func(l *checktest.Timeline) { l.Exit(5, "n1"); l.Lose(9, 4, "n3") }, checkers.Invalid},
		"after a loss of which it is not known since": {func(l *checktest.Timeline) { l.Lose(9, 0, "n3"); l.Exit(10, "n3") }, checkers.Unknown},
		"between two losses":                          {func(l *checktest.Timeline) { l.Lose(6, 4, "n3"); l.Exit(7, "n3"); l.Lose(9, 8, "n3") }, checkers.Unknown},
	} {
		var l checktest.Timeline
		l.Asks("n1", 1, 2, histories.OK, false)
		c.history(&l)
		result := checktest.Judged(t, &Exits{}, l.Events)
		if result.Verdict != c.want || c.want == checkers.Unknown && !strings.Contains(result.Summary, "has lost n3 (its agent") {
			t.Errorf("%s: %s: %s", name, result.Verdict, result.Summary)
		}
	}
}
