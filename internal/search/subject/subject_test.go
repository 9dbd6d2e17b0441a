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
			if want := c.lack == ""; got.Works != want {
				t.Errorf("the rule works: %t, want %t", got.Works, want)
			}
			if got.Lack != c.lack {
				t.Errorf("the lack is %q, want %q", got.Lack, c.lack)
			}
			if !strings.Contains(got.Why, c.says) {
				t.Errorf("the reason is %q, want it to contain %q", got.Why, c.says)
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
			_, support := s.ScriptTest(rule, 1)
			if wantWorks := want == ""; support.Works != wantWorks {
				t.Errorf("the rule works: %t, want %t", support.Works, wantWorks)
			}
			if !strings.Contains(support.Why, want) {
				t.Errorf("the reason is %q, want it to contain %q", support.Why, want)
			}
		})
	}
}

func TestAScriptOfThreeNodesRunsOnTheBestDeclaredSize(t *testing.T) {
	s := subjecttest.Calibrated(harness.DefaultPlan(), true)
	rule, _ := rules.Named("log-survives-restart")
	for _, c := range []struct {
		name  string
		sizes []int
		want  int
	}{
		{"its own size", []int{3, 5}, 3},
		{"the smallest odd size", []int{4, 5, 7}, 5},
		{"the only size", []int{7}, 7},
		{"an even size", []int{2, 4}, 4},
		{"no suitable size", []int{2, 8}, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			s.System.Sizes = c.sizes
			// A rule that is not supported gets an empty test, which has no nodes.
			if test, _ := s.ScriptTest(rule, 1); test.Plan.Nodes != c.want {
				t.Errorf("of %v it gets %d nodes, want %d", c.sizes, test.Plan.Nodes, c.want)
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
			if got := strings.Join(may, " "); got != c.want {
				t.Errorf("the further rounds are %q, want %q", got, c.want)
			}
			if got, want := rule.With(may).Rounds, 1+len(may); got != want {
				t.Errorf("the rule has %d rounds, want %d", got, want)
			}
		})
	}
}
