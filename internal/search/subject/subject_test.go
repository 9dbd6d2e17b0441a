package subject_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/systems/example"
)

func TestShardsShareNoTest(t *testing.T) {
	seen := make(map[uint64]bool)
	for shard := 1; shard <= 3; shard++ {
		s := &subject.Subject{Plan: harness.Plan{Seed: 7}, Shard: shard, Shards: 3}
		for range 10 {
			seen[s.NextSeed()] = true
		}
	}
	if len(seen) != 30 {
		t.Errorf("the shards have %d different seeds, want 30", len(seen))
	}
}

func TestARuleSaysWhoLacksWhatForIt(t *testing.T) {
	noRoot := []faultspec.Ability{{Name: faultspec.Disks, Why: "it takes root"}}
	plain := phases.Abilities("mine", new(systems.Capabilities))
	for _, c := range []struct {
		rule    string
		missing []faultspec.Ability
		durable bool
		lack    faultspec.Lack
		says    string
	}{
		{"failed-sync", nil, true, "", ""},
		{"failed-sync", noRoot, true, faultspec.MachineLacks, "it needs the fault disk: it takes root"},
		{"failed-sync", noRoot, false, faultspec.SystemLacks, "`data`"},
		{"log-survives-restart", nil, false, faultspec.SystemLacks, "`data`"},
		{"new-member-catches-up", plain, true, faultspec.SystemLacks, "`members`"},
		{"new-member-catches-up", nil, false, faultspec.SystemLacks, "`data`"},
		{"failed-transfer-ends", plain, true, faultspec.SystemLacks, "`transfer`"},
	} {
		t.Run(c.rule, func(t *testing.T) {
			s := subjecttest.Calibrated(harness.DefaultPlan(), c.durable)
			s.Described.Survey["n1"] = slices.Concat(c.missing, s.Described.Survey["n1"])
			rule, _ := rules.Named(c.rule)
			got := s.SupportOfRule(rule)
			if got.Lack != c.lack || !strings.Contains(got.Why, c.says) || got.Works != (c.lack == "") {
				t.Errorf("the support of the rule is %+v, want the lack %q and a reason with %q", got, c.lack, c.says)
			}
		})
	}
}

func TestVirtualTimeNamesTheMissingKeyOrKindOfFault(t *testing.T) {
	s := subjecttest.Calibrated(harness.DefaultPlan(), true)
	s.Described.Survey = (&virtual.System{Adapter: example.System{}, Data: "data"}).Survey()
	for name, want := range map[string]string{
		"snapshot-is-sent-again": "cluster: it needs the fault packet with kind=reset",
		"new-member-catches-up":  "system: example has no interface for membership changes (`members`",
	} {
		t.Run(name, func(t *testing.T) {
			rule, _ := rules.Named(name)
			if got := s.SupportOfRule(rule); !strings.HasPrefix(string(got.Lack)+": "+got.Why, want) {
				t.Errorf("the support of the rule is %+v, want a lack and a reason that begin with %q", got, want)
			}
		})
	}
}

func TestARuleSaysWhatTheSystemLacks(t *testing.T) {
	s := subjecttest.Calibrated(harness.DefaultPlan(), false)
	s.System.Sizes = []int{3, 5}
	for name, want := range map[string]string{
		"log-is-repaired":      "",
		"log-survives-restart": "`data`",
		"half-commits-nothing": "4 or 6 nodes",
		"follower-read":        "linearizable reads",
	} {
		t.Run(name, func(t *testing.T) {
			rule, _ := rules.Named(name)
			if _, lack := s.ScriptTest(rule, 1); !strings.Contains(lack.Why, want) || lack.Works != (want == "") {
				t.Errorf("the support of the rule is %+v, want the reason %q", lack, want)
			}
		})
	}
}

func TestAScriptOfThreeNodesRunsOnTheSmallestClusterThatItCanDivide(t *testing.T) {
	s := subjecttest.Calibrated(harness.DefaultPlan(), true)
	rule, _ := rules.Named("log-survives-restart")
	for want, sizes := range map[int][]int{3: {3, 5}, 5: {4, 5, 7}, 7: {7}, 4: {2, 4}, 0: {2, 8}} {
		t.Run(fmt.Sprintf("sizes=%v", sizes), func(t *testing.T) {
			s.System.Sizes = sizes
			if test, _ := s.ScriptTest(rule, 1); test.Plan.Nodes != want {
				t.Errorf("of %v it gets %d nodes, want %d", sizes, test.Plan.Nodes, want)
			}
		})
	}
}

func TestARuleHasOnlyTheFurtherRoundsThatTheSystemPromisesToSurvive(t *testing.T) {
	rule, _ := rules.Named("follower-catches-up")
	for _, c := range []struct {
		isDurable      bool
		survives, want string
	}{
		{isDurable: false},
		{isDurable: true, want: "idle-restart"},
		{isDurable: true, survives: "empty-node", want: "idle-restart idle-wipe"},
	} {
		t.Run(fmt.Sprintf("isDurable=%v,survives=%v", c.isDurable, c.survives), func(t *testing.T) {
			s := subjecttest.Calibrated(harness.DefaultPlan(), c.isDurable)
			s.System.Survives = strings.Fields(c.survives)
			scripted, support := s.ScriptTest(rule, 1)
			if !support.Works {
				t.Fatalf("the rule does not apply: %s", support.Why)
			}
			may := scripted.Faults.Script.May
			if rounds := rule.With(may).Rounds; strings.Join(may, " ") != c.want || rounds != 1+len(may) {
				t.Errorf("got %d rounds with %q, want the first round and %q", rounds, may, c.want)
			}
		})
	}
}
