package harness

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/findings/known/shipped"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestARunSavesTheShippedFindingsOfItsSystem(t *testing.T) {
	for _, system := range []string{"hashicorp-raft", "etcd-raft", "dragonboat", "etcd", "nats", "raftnode"} {
		plan := DefaultPlan()
		plan.System = system
		hasHint := mustResolve(t, plan).shippedHint() != ""
		plan.Known = plans.KnownFindings{shippedFindings}
		resolved := mustResolve(t, plan)
		if err := resolved.validateKnown(); err != nil {
			t.Errorf("%s: %v", system, err)
		}
		entries := resolved.knownFindings()
		if want := shipped.Of(system) != nil; len(entries) > 0 != want || hasHint != want || want == (system == "raftnode") {
			t.Errorf("%s has %d entries, and a hint: %t", system, len(entries), hasHint)
		}
		resolved.applyDefaults()
		saved := mustResolve(t, resolved.Plan)
		if slices.Contains(saved.Known, shippedFindings) || !slices.Equal(saved.knownFindings(), entries) {
			t.Errorf("%s saves %q", system, saved.Known)
		}
	}
}

func TestAnEntryForAFormerLineOfTheNodeGetsTheCauseOfItsBug(t *testing.T) {
	for log, want := range map[string][]string{
		`the terms \d+ and \d+ are stored in a race`: {"hashicorp-raft-term"}, "snapshot": nil,
	} {
		plan := DefaultPlan()
		plan.System = "hashicorp-raft"
		plan.Known = plans.KnownFindings{"{kind: any, log: '" + log + "'}"}
		if got := mustResolve(t, plan).knownFindings(); got[0].Log != log || !slices.Equal(got.Causes(), want) {
			t.Errorf("%s gives %v", log, got)
		}
	}
}

func TestASearchDrawsTheHabitsThatThePlanLeavesOpen(t *testing.T) {
	drawn := func(plan Plan) string {
		space, err := Space(&plan)
		if err != nil {
			t.Fatal(err)
		}
		var all []string
		for seed := range uint64(200) {
			all = append(all, space.DrawHabits(seed)...)
		}
		slices.Sort(all)
		return strings.Join(slices.Compact(all), " ")
	}
	plan := DefaultPlan()
	plan.System = "etcd-raft"
	plan.Settings = []string{"pre-vote=false"}
	got := drawn(plan)
	if !strings.Contains(got, "joint=explicit joint=implicit joint=lasting") || strings.Contains(got, "joint=auto") {
		t.Errorf("drawn: %s", got)
	}
	plan.NodeBinary = "node"
	if got := drawn(plan); got != "" {
		t.Errorf("drawn for a program that may lack the flags: %s", got)
	}
}

func TestAnEntryWithAnEmptyConditionIsRefusedButAStoredRunOpens(t *testing.T) {
	const other = "{kind: lost-write, note: ''}"
	for condition, isEmpty := range map[string]bool{
		"log: #124 from the cache": true, "match: ''": true, "rule: ~": true, "fault: null": true, "cause:": true,
		"log: '#124 from the cache'": false, "name: ''": false,
	} {
		list := "\n  - kind: stale-read\n    " + condition + "\n  - " + other + "\n"
		system := "name: store\nports: {client: {number: 1}}\nstart: [store]\nclient: {program: [cat]}\n"
		for place, text := range map[string]string{"list": list, "plan": "known:" + list, "system": system + "known:" + list} {
			path := filepath.Join(t.TempDir(), "file.yaml")
			err := os.WriteFile(path, []byte(text), 0o600)
			plan := DefaultPlan()
			switch place {
			case "list":
				plan.Known = plans.KnownFindings{path}
			case "plan":
				plan, err = rundir.LoadPlan(path)
			case "system":
				plan.System = "command"
				plan.SystemFile = path
			}
			if err != nil {
				t.Fatal(err)
			}
			err = Validate(&plan)
			if (err != nil) != isEmpty || isEmpty && !strings.Contains(err.Error(), "is empty: remove that key") {
				t.Errorf("%s in a %s: %v", condition, place, err)
			}
			if place == "list" && isEmpty {
				continue // A run stores the entries of a file, and not its name.
			}
			entries := mustResolve(t, plan).knownFindings()
			hasEntry := slices.ContainsFunc(entries, func(e known.Entry) bool { return e.Kind == "stale-read" })
			if hasEntry == isEmpty || !entries.Has("lost-write", "") {
				t.Errorf("%s in a %s gives %v", condition, place, entries)
			}
		}
	}
}
