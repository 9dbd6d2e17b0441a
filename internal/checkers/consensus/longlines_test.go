package consensus

import (
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

func TestAValueAtTheEndOfALongLineIsJudgedUnlessItMayBeCut(t *testing.T) {
	checker := &AppliedEntries{Line: regexp.MustCompile(`apply (?P<index>\d+) (?P<digest>\w+)`)}
	for name, c := range map[string]struct {
		length    int
		end       string
		isVirtual bool
		want      checkers.Verdict
	}{
		"a real process":                        {70_000, "", false, checkers.Invalid},
		"the length at which logs were cut":     {releasedLineSize, "", false, checkers.Invalid},
		"a simulated process":                   {70_000, "", true, checkers.Unknown},
		"a simulated process with a short line": {64_000, "", true, checkers.Invalid},
		"text follows the value":                {70_000, ".", true, checkers.Invalid},
	} {
		line := func(last string) string {
			const begin = "apply 2 "
			return "apply 1 a\n" + begin + strings.Repeat("x", c.length-len(begin)-1) + last + c.end + "\n"
		}
		logs := checktest.Traces(t, map[string]string{"n1": line("a"), "n2": line("b")})
		got := checker.Check(t.Context(), &checkers.Run{Nodes: []string{"n1", "n2"}, Logs: logs, Virtual: c.isVirtual})
		if got.Verdict != c.want {
			t.Errorf("%s: %s: %.200s", name, got.Verdict, got.Summary)
		}
	}
}
