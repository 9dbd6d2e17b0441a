package checkers

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// lose records that the harness found a node lost, and since when it was.
func (l *timeline) lose(at, since float64, node string) {
	l.at(at, histories.Event{
		Process: histories.Observer, Type: histories.Info, F: histories.Lost, Node: node, Error: "its agent: it did not answer for 5s",
		Since: time.Duration(since * float64(time.Second)),
	})
}

func (l *timeline) exit(at float64, node string) {
	l.at(at, histories.Event{Process: histories.Observer, Type: histories.Info, F: "exit", Node: node, Error: node + " exited", Exit: &histories.Exit{Code: 2}})
}

func TestTheEndOfAProcessOnALostHostIsNoEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		history func(l *timeline)
		want    Verdict
	}{
		"after the loss was noticed":                  {func(l *timeline) { l.lose(9, 4, "n3"); l.exit(10, "n3") }, Unknown},
		"between the loss and its notice":             {func(l *timeline) { l.exit(5, "n3"); l.lose(9, 4, "n3") }, Unknown},
		"before the loss":                             {func(l *timeline) { l.exit(3, "n3"); l.lose(9, 4, "n3") }, Invalid},
		"on another host":                             {func(l *timeline) { l.exit(5, "n1"); l.lose(9, 4, "n3") }, Invalid},
		"after a loss of which it is not known since": {func(l *timeline) { l.lose(9, 0, "n3"); l.exit(10, "n3") }, Unknown},
		"between two losses":                          {func(l *timeline) { l.lose(6, 4, "n3"); l.exit(7, "n3"); l.lose(9, 8, "n3") }, Unknown},
	} {
		var l timeline
		l.asks("n1", 1, 2, histories.OK, false)
		c.history(&l)
		result := judged(t, &Exits{}, l.events)
		if result.Verdict != c.want || c.want == Unknown && !strings.Contains(result.Summary, "has lost n3 (its agent") {
			t.Errorf("%s: %s: %s", name, result.Verdict, result.Summary)
		}
	}
}

func TestSilenceAfterALossIsNoEvidence(t *testing.T) {
	for since, want := range map[float64]Verdict{6: Unknown, 30: Invalid} {
		var l timeline
		l.asks("n1", 5, 6, histories.OK, true)
		l.asks("n2", 6, 7, histories.OK, true)
		l.asks("n3", 7, 18, histories.Info, true)
		l.lose(40, since, "n3")
		if result := judged(t, &Liveness{Bound: 10 * time.Second}, l.events); result.Verdict != want {
			t.Errorf("lost since %.0f s: %s: %s", since, result.Verdict, result.Summary)
		}
	}
}
