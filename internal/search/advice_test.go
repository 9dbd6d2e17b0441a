package search

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/nodes/traits"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestOnlyTheFaultsThatAreNotPromisedAreAdvised(t *testing.T) {
	for promise, wantsAdvice := range map[string]bool{traits.LateNode: false, traits.EmptyNode: true} {
		t.Run(promise, func(t *testing.T) {
			s := calibrated(t, harness.DefaultPlan())
			s.subject.System.Survives = []string{promise}
			if advice := s.conclusion().missingPromises(); strings.Contains(advice, traits.LateNode) != wantsAdvice {
				t.Errorf("with %s the advice is %q, want %s in it: %t", promise, advice, traits.LateNode, wantsAdvice)
			}
		})
	}
}

func TestTheMostValuableMissingAbilityIsNamed(t *testing.T) {
	for parts, want := range map[string]string{
		"":                                       "`members`",
		"transfer maintain watch":                "`members`",
		"replace":                                "`client.watch`",
		"remove watch maintain":                  "`restore`",
		"remove watch rebuild":                   "`maintenance`",
		"remove watch restore maintain":          "`transfer`",
		"remove watch restore maintain transfer": "",
	} {
		t.Run(fmt.Sprintf("parts=%v", parts), func(t *testing.T) {
			has := strings.Fields(parts)
			performs := func(name string) bool { return slices.Contains(has, name) }
			works := func(fault schedule.Fault, _ schedule.Params) bool { return performs(fault.About().Name) }
			if got, _, _ := strings.Cut(missingAbility(works, performs), " "); got != want {
				t.Errorf("with %q the advice begins with %q, want %q", has, got, want)
			}
		})
	}
}

func TestTheChangesOfGroupsAreAdvisedOnlyToASystemThatHasGroups(t *testing.T) {
	s := calibrated(t, harness.DefaultPlan())
	system, err := s.subject.Plan.Space()
	if err != nil {
		t.Fatal(err)
	}
	s.subject.System = system
	s.subject.Described.Survey = schedule.Survey{"n1": nil}
	advice := strings.Join(s.conclusion().lifecycleAdvice(), " ")
	if !strings.Contains(advice, "`.Group`") || !strings.Contains(advice, "`recreate`") {
		t.Errorf("with groups the advice is %q, want `.Group` and `recreate`", advice)
	}
	s.subject.System.MaxGroups = 0
	if advice := s.conclusion().lifecycleAdvice(); advice != nil {
		t.Errorf("without groups the advice is %q, want none", advice)
	}
}
