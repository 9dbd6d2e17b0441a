package harness

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestAPlanUpgradesToAReleaseThatTheSystemHas(t *testing.T) {
	program := filepath.Join(t.TempDir(), "node")
	if err := os.WriteFile(program, nil, 0o755); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "schedule.yaml")
	for name, c := range map[string]struct {
		change func(*Plan)
		steps  string
		want   string // in the error; empty: none
	}{
		"a version":            {func(p *Plan) { p.System, p.UpgradeTo = "etcd", "v3.6.0" }, "", ""},
		"a program":            {func(p *Plan) { p.UpgradeTo = program }, "", ""},
		"a revision":           {func(p *Plan) { p.UpgradeTo = "HEAD~2" }, "", ""},
		"no version":           {func(p *Plan) { p.System, p.UpgradeTo = "etcd", "latest" }, "", "such as v3.5.2"},
		"no program":           {func(p *Plan) { p.UpgradeTo = program + "2" }, "", "existing program"},
		"no revision":          {func(p *Plan) { p.UpgradeTo = "--output=x" }, "", "git revision"},
		"a system of one":      {func(p *Plan) { p.System, p.UpgradeTo = "zookeeper", "v3.9.0" }, "", "has no versions"},
		"no faults":            {func(p *Plan) { p.UpgradeTo, p.Nemesis = program, []string{"none"} }, "", "--nemesis upgrade"},
		"no release":           {func(p *Plan) { p.Nemesis = []string{"kill", "upgrade"} }, "", "--upgrade-to"},
		"a step":               {func(p *Plan) { p.System = "etcd" }, "to: v3.6.0", ""},
		"a step without one":   {func(*Plan) {}, "pause: 1s", "release to upgrade to"},
		"a step that takes it": {func(p *Plan) { p.UpgradeTo = program }, "pause: 1s", ""},
		"a wrong step":         {func(p *Plan) { p.System = "etcd" }, "to: v4", "such as v3.5.2"},
	} {
		plan := DefaultPlan()
		c.change(&plan)
		if c.steps != "" {
			text := "steps: [{at: 1s, duration: 2s, fault: upgrade, params: {" + c.steps + "}}]"
			if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
			plan.Schedule = file
		}
		err := Validate(&plan)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

func TestRandomSchedulesUpgradeOnlyToANamedRelease(t *testing.T) {
	for _, c := range []struct {
		nemesis, to string
		want        bool
	}{{"kill", "HEAD", true}, {"all", "HEAD", true}, {"kill", "", false}} {
		plan := DefaultPlan()
		plan.Nemesis, plan.UpgradeTo, plan.Seed = []string{c.nemesis}, c.to, 1
		planned, err := mustResolve(t, plan).faults()
		if err != nil {
			t.Fatal(err)
		}
		planned = planned.Expand(schedule.Circumstances{Nodes: plan.NodeNames(), TimeLimit: 10 * plan.TimeLimit})
		if planned, err = mustResolve(t, plan).withUpgrades(planned); err != nil {
			t.Fatal(err)
		}
		at := slices.IndexFunc(planned.Steps, func(s schedule.Step) bool { return s.Fault == plans.UpgradeFault })
		if (at >= 0) != c.want || at >= 0 && planned.Steps[at].Params["to"] != c.to {
			t.Errorf("%+v: step %d of %+v", c, at, planned.Steps)
		}
	}
}

func TestAnApplicationWithoutReadsIsUpgradedByAFault(t *testing.T) {
	const withChanges = `name: app
start: [./app]
data: data
ports: {client: {number: 8000}, peer: {number: 8001, peer: true}}
releases: {v2: {start: [./app2]}}
client:
  changes: {add: {method: POST, path: /add}}
`
	for reads, wantsFault := range map[string]bool{"": true, "  reads: {all: {method: GET, path: /all}}": false} {
		plan := DefaultPlan()
		plan.SystemFile = filepath.Join(t.TempDir(), "app.yaml")
		plan.Workload = "application"
		plan.Nemesis = []string{"kill"}
		plan.UpgradeTo = "v2"
		if err := os.WriteFile(plan.SystemFile, []byte(withChanges+reads), 0o644); err != nil {
			t.Fatal(err)
		}
		KeepSystemFile(&plan)
		if err := systemFileOf(&plan).err; err != nil {
			t.Fatal(err)
		}
		faults, final := plan.RandomFaults(), plan.FinalUpgrade()
		if slices.Contains(faults, plans.UpgradeFault) != wantsFault || (final == "") != wantsFault {
			t.Errorf("with %q, the faults are %v and the final upgrade is %q", reads, faults, final)
		}
	}
}
