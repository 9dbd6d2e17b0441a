package search

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestOnlyTheFaultsThatAreNotPromisedAreAdvised(t *testing.T) {
	// Each key is the only promise of the system, and the value says whether the advice must name declared.LateNode.
	for promise, wantsAdvice := range map[string]bool{declared.LateNode: false, declared.EmptyNode: true} {
		t.Run(promise, func(t *testing.T) {
			s := calibrated(t, plans.Default())
			s.subject.System.Survives = []string{promise}
			if advice := s.conclusion().missingPromises(); strings.Contains(advice, declared.LateNode) != wantsAdvice {
				t.Errorf("with %s the advice is %q, want %s in it: %t", promise, advice, declared.LateNode, wantsAdvice)
			}
		})
	}
}

func TestTheMostValuableMissingAbilityIsNamed(t *testing.T) {
	// Each key lists the faults and workloads that the system has, and the value is the first word of the advice.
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
			has := func(name string) bool { return slices.Contains(strings.Fields(parts), name) }
			works := func(fault schedule.Fault, _ schedule.Params) bool { return has(fault.About().Name) }
			if got, _, _ := strings.Cut(missingAbility(works, has), " "); got != want {
				t.Errorf("the advice begins with %q, want %q", got, want)
			}
		})
	}
}

func TestTheChangesOfGroupsAreAdvisedOnlyToASystemThatHasGroups(t *testing.T) {
	s := calibrated(t, plans.Default())
	// The system of the default plan can have several groups.
	system, err := harness.Space(&s.subject.Plan)
	if err != nil {
		t.Fatalf("describing the system of the default plan: %v", err)
	}
	s.subject.System = system
	// The node has no ability, so no fault of the groups works.
	s.subject.Described.Survey = schedule.Survey{"n1": nil}
	advice := strings.Join(s.conclusion().groupAdvice(), " ")
	for _, want := range []string{"`.Group`", "`recreate`"} {
		if !strings.Contains(advice, want) {
			t.Errorf("with groups the advice is %q, want %s in it", advice, want)
		}
	}
	s.subject.System.MaxGroups = 0
	if advice := s.conclusion().groupAdvice(); advice != nil {
		t.Errorf("without groups the advice is %q, want none", advice)
	}
}
