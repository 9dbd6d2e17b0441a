package search

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/run/rules"
	"github.com/capsize-raft/capsize/nemesis/agent"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestARuleNamesTheKeyThatASystemFileLacks(t *testing.T) {
	for _, c := range []struct {
		rule, lacks string
		durable     bool
		want        string
	}{
		{"failed-sync", "", true, ""},
		{"failed-sync", agent.Disks, false, "it needs `data` in the system file"},
		{"failed-sync", agent.Disks, true, "it needs the fault disk, which is not available: no way"},
		{"log-survives-restart", "", false, "it needs `data` in the system file"},
		{"new-member-catches-up", schedule.Removal, true, "it needs `members` with `list` and `remove` in"},
		{"new-member-catches-up", "", false, "it needs `data` in the system file"},
		{"learner-does-not-count", schedule.Demotion, true, "it needs `members` with `demote` and `promote` in"},
		{"failed-transfer-ends", schedule.Transfers, true, "it needs `transfer` in the system file"},
	} {
		s := calibratedWith(t, harness.DefaultPlan(), c.durable)
		s.Plan.SystemFile = "mine.yaml"
		s.described.Survey = s.described.Survey.Without(c.lacks, "no way")
		rule, _ := rules.Named(c.rule)
		if lack := s.lackFor(rule); !strings.HasPrefix(lack, c.want) || (lack == "") != (c.want == "") {
			t.Errorf("%+v: %q", c, lack)
		}
	}
}
