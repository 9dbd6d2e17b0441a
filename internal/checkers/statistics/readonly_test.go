package statistics

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

func TestASystemThatAnswersOnlyReadsIsUndecided(t *testing.T) {
	const (
		write, failure, read = "invoke write n1; ok write n1; ", "invoke write n1; fail write n1; ", "invoke read n1; ok read n1; "
		begin, end           = "inject 1 kill n1; landed 1 kill n1; ", "heal 1 kill n1; healed 1 kill n1; "
	)
	readsOnly := strings.Repeat(read+failure, 20)
	for name, c := range map[string]struct{ script, says string }{
		"from the start":          {readsOnly, "none of 20 updates succeeded"},
		"in a short history":      {read + failure + read + failure, "none of 2 updates succeeded"},
		"an update may have":      {failure + "invoke write n1; info write n1; " + read, ""},
		"since a fault":           {write + begin + end + readsOnly, "all 20 updates failed"},
		"only during a fault":     {write + begin + readsOnly + end + read, ""},
		"until it has recovered":  {write + begin + end + readsOnly + write, ""},
		"shortly before the end":  {write + begin + end + read + strings.Repeat(failure, 12), ""},
		"no read succeeds either": {read + write + begin + end + strings.Repeat(failure, 40) + read, ""},
		"the workload only reads": {strings.Repeat(read, 20), ""},
	} {
		run := &checkers.Run{History: checktest.Scripted(strings.TrimSuffix(c.script, "; "))}
		for i := range run.History {
			run.History[i].Time = time.Duration(i) * 100 * time.Millisecond
		}
		got := (&Stats{MinimumOK: 1}).Check(t.Context(), run)
		if (got.Verdict == checkers.Unknown) != (c.says != "") || !strings.Contains(got.Summary, c.says) {
			t.Errorf("%s: %s: %s", name, got.Verdict, got.Summary)
		}
	}
}
