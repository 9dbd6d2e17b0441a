package story

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/run/timeline"
)

var five = []string{"n1", "n2", "n3", "n4", "n5"}

// split returns the cut links between groups of nodes such as "n1 n2|n3". Each other node is alone.
func split(groups string) (cut []string) {
	for _, from := range five {
		for _, to := range five {
			together := from == to
			for group := range strings.SplitSeq(groups, "|") {
				together = together || strings.Contains(group, from) && strings.Contains(group, to)
			}
			if !together {
				cut = append(cut, from+">"+to)
			}
		}
	}
	return cut
}

func TestTheLinksAreDescribedByWhoCannotReachWhom(t *testing.T) {
	for want, cut := range map[string][]string{
		"All nodes are connected":                  {"client>n1"},
		"All links are cut":                        split(""),
		"n3 is cut off":                            split("n1 n2 n4 n5"),
		"n1 and n2 are cut off from n3, n4 and n5": split("n1 n2|n3 n4 n5"),
		"Only n2 and n4 are connected":             split("n2 n4"),
		"n1 cannot reach n2 or n3":                 {"n1>n2", "n1>n3"},
		"n1, n2 and n3 cannot reach n4":            {"n1>n4", "n2>n4", "n3>n4"},
		"n1 and n2 cannot reach n4 or n5, and n4 and n5 cannot reach n1 or n2": split("n1 n2 n3|n3 n4 n5"),
		"Most nodes reach only some of the others":                             split("n1 n2|n2 n3|n3 n4|n4 n5|n5 n1"),
	} {
		if got := (&teller{&timeline.Timeline{Nodes: five}}).describeLinks(cut); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
