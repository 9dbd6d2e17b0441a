package harness

import (
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestOnlySkippedFaultsThatWereAskedForAreNoted(t *testing.T) {
	without := func(lacking ...string) schedule.Survey {
		var all, lacked []string
		for _, fault := range schedule.Faults() {
			about := fault.About()
			if all = append(all, about.Abilities()...); slices.Contains(lacking, about.Name) {
				lacked = append(lacked, about.Abilities()...)
			}
		}
		survey := schedule.Survey{}
		for _, name := range all {
			survey["n1"] = append(survey["n1"], faultspec.Ability{Name: name, How: "somehow"})
		}
		for _, name := range lacked {
			survey = survey.Without(name, "not here")
		}
		return survey
	}
	for _, c := range []struct{ nemesis, lacking, want string }{
		{"partition pause kill", "freeze", ""},
		{"pause freeze", "freeze", "freeze: not here"},
		{"partition pause kill", "partition freeze", "partition: not here"},
		{"all", "freeze packet", "packet, freeze, hold; checker doctor gives the reasons"},
		{"all", "", ""},
	} {
		planned := schedule.Schedule{Random: []schedule.RandomSteps{{From: strings.Fields(c.nemesis)}}}
		if got := skippedFaults(planned, without(strings.Fields(c.lacking)...)); got != c.want {
			t.Errorf("--nemesis %s without %s: %q, want %q", c.nemesis, c.lacking, got, c.want)
		}
	}
}
