package schedule_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestAStepDuringTheStartMustNeedNoCluster(t *testing.T) {
	for step, want := range map[string]string{
		"during-start: true, fault: late-start, target: n1":                 "<nil>",
		"during-start: true, fault: kill, target: one":                      "<nil>",
		"fault: late-start, target: n1":                                     "during-start: true with this fault",
		"during-start: true, fault: kill, target: leader":                   "nodes without a role",
		"during-start: true, fault: amnesia, target: n1":                    "during the start",
		"during-start: true, fault: kill, target: n1, after-recovery: true": "a step without when",
	} {
		s, err := schedule.Parse([]byte("steps: [{at: 0s, duration: 5s, " + step + "}]"))
		if err == nil {
			err = s.Validate([]string{"n1", "n2", "n3"}, time.Minute)
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", step, err, want)
		}
	}
}
