package schedule_test

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func surveyWithout(lacking ...string) schedule.Survey {
	survey := schedule.Survey{}
	for _, fault := range schedule.Faults() {
		for _, name := range fault.About().Abilities() {
			survey["n1"] = append(survey["n1"], faultspec.Ability{Name: name, How: "somehow"})
		}
	}
	for _, name := range lacking {
		survey = survey.Without(name, "not here")
	}
	return survey
}

func randomFrom(entries string, seed uint64) schedule.Schedule {
	return schedule.Schedule{
		Seed: seed, Random: []schedule.RandomSteps{{From: strings.Fields(entries), Interval: 3 * time.Second}},
	}
}

func TestANamedFaultThatCannotHappenIsRefused(t *testing.T) {
	survey := surveyWithout(faultspec.Disks, schedule.Membership, schedule.JointMembership, schedule.Demotion)
	for _, c := range []struct {
		entries, optional string
		nodes             int
		limit             time.Duration
		want              string
	}{
		{"kill pause", "", 3, time.Minute, ""},
		{"all", "", 3, time.Minute, ""},
		{"kill disk", "kill disk", 3, time.Minute, ""},
		{"kill power-failure", "", 3, time.Minute, "power-failure: not here"},
		{"all disk membership", "", 3, time.Minute, "disk: not here; membership: not here"},
		{"split-learner", "", 5, time.Minute, "split-learner: it needs the fault"},
		{"packet", "", 1, time.Minute, "packet: it needs at least 2 nodes"},
		{"kill pause partition packet clock resource", "", 3, 3 * time.Second, "no time is left"},
	} {
		_, err := randomFrom(c.entries, 1).ExpandNamed(schedule.Circumstances{
			Nodes: []string{"n1", "n2", "n3", "n4", "n5"}[:c.nodes], TimeLimit: c.limit, Works: survey.Works, Survey: survey,
			Optional: strings.Fields(c.optional),
		})
		_, refused := errors.AsType[*schedule.Refusal](err)
		if c.want == "" && err != nil || c.want != "" && (!refused || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s on %d nodes: %v, want %q", c.entries, c.nodes, err, c.want)
		}
	}
}

func TestEveryNamedFaultGetsAStep(t *testing.T) {
	c := schedule.Circumstances{Nodes: []string{"n1", "n2", "n3"}, TimeLimit: 12 * time.Second}
	const entries = "kill term crash-loop"
	hasAll := func(s schedule.Schedule) bool { return s.Uses("term") && s.Uses("crash-loop") }
	redrawn := 0
	for seed := range uint64(30) {
		planned := randomFrom(entries, seed)
		got, err := planned.ExpandNamed(c)
		if err != nil || !hasAll(got) || got.Seed != seed {
			t.Fatalf("seed %d: %v, %+v", seed, err, got)
		}
		first := planned.Expand(c)
		if !hasAll(first) {
			redrawn++
		} else if !slices.EqualFunc(first.Steps, got.Steps, func(a, b schedule.Step) bool { return reflect.DeepEqual(a, b) }) {
			t.Errorf("seed %d: a complete draw was replaced", seed)
		}
	}
	if redrawn == 0 {
		t.Error("no first draw missed an entry, so the test shows nothing")
	}
}
