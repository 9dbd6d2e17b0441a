package search

import (
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestTheMostValuableMissingAbilityIsNamed(t *testing.T) {
	for has, want := range map[string]string{
		"":                                       "`members`",
		"transfer maintain watch":                "`members`",
		"replace":                                "`client.watch`",
		"remove watch maintain":                  "`restore`",
		"remove watch rebuild":                   "`maintenance`",
		"remove watch restore maintain":          "`transfer`",
		"remove watch restore maintain transfer": "",
	} {
		performs := func(name string) bool { return slices.Contains(strings.Fields(has), name) }
		works := func(fault schedule.Fault, _ schedule.Params) bool { return performs(fault.About().Name) }
		if got, _, _ := strings.Cut(missingAbility(works, performs), " "); got != want {
			t.Errorf("with %q: %q, want %q", has, got, want)
		}
	}
}
