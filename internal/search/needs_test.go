package search

import (
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/systems/example"
)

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
		s := calibratedWith(t, harness.DefaultPlan(), c.durable)
		s.described.Survey["n1"] = slices.Concat(c.missing, s.described.Survey["n1"])
		rule, _ := rules.Named(c.rule)
		got := s.supportOfRule(rule)
		if got.Lack != c.lack || !strings.Contains(got.Why, c.says) || got.Works != (c.lack == "") {
			t.Errorf("%s, which should say %q: %+v", c.rule, c.says, got)
		}
	}
}

func TestVirtualTimeNamesTheMissingKeyOrKindOfFault(t *testing.T) {
	s := calibrated(t, harness.DefaultPlan())
	s.described.Survey = (&virtual.System{Adapter: example.System{}, Data: "data"}).Survey()
	for name, want := range map[string]string{
		"snapshot-is-sent-again": "cluster: it needs the fault packet with kind=reset",
		"new-member-catches-up":  "system: example has no interface for membership changes (`members`",
	} {
		rule, _ := rules.Named(name)
		if got := s.supportOfRule(rule); !strings.HasPrefix(string(got.Lack)+": "+got.Why, want) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
