package nemesis

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

var fiveNodes = []string{"n1", "n2", "n3", "n4", "n5"}

func TestAQuorumIsNotRemoved(t *testing.T) {
	for _, c := range []struct {
		fault, target string
		params        map[string]string
		want          bool
	}{
		{"remove", "n1,n2", nil, true},
		{"remove", "n1,n2,n3", nil, false},
		{"remove", "n1,n2,n3", map[string]string{"voters": "2"}, true},
		{"demote", schedule.All, map[string]string{"voters": "1"}, false},
		{"replace", schedule.Minority, nil, true},
		{"churn", schedule.All, map[string]string{"voters": "5"}, false},
		{"churn", schedule.All, nil, true},
		{"transfer", schedule.Minority, nil, false},
		{"transfer", schedule.Follower, nil, true},
	} {
		s := Schedule{Seed: 1, Steps: []Step{{Duration: time.Second, Fault: c.fault, Target: c.target, Params: c.params}}}
		_, err := s.Plan(1, View{Nodes: fiveNodes, Leader: "n1"})
		var wrong *schedule.Error
		if (err == nil) != c.want || err != nil && (!errors.As(err, &wrong) || wrong.Step != 1) {
			t.Errorf("%s of %s %v: %v", c.fault, c.target, c.params, err)
		}
	}
}

func TestASystemThatMakesOneChangeAtATimeIsAskedForNoOther(t *testing.T) {
	for _, demotes := range []bool{false, true} {
		demotion := faultspec.Ability{Name: schedule.Demotion, Why: "no learners"}
		if demotes {
			demotion.How = "its own interface"
		}
		survey := schedule.Survey{"n1": {
			{Name: schedule.Membership, How: "its own interface"}, {Name: schedule.JointMembership, Why: "one at a time"}, demotion,
		}}
		random := Schedule{Random: []schedule.RandomSteps{{From: []string{"membership"}, Interval: time.Second}}}.
			Expand(schedule.Circumstances{Nodes: fiveNodes, TimeLimit: time.Minute, Works: survey.Works})
		seen := make(map[string]bool)
		for _, step := range random.Steps {
			seen[step.Fault] = true
		}
		if !seen["remove"] || !seen["transfer"] || seen["demote"] != demotes || seen["replace"] {
			t.Errorf("demotes %v: random: %v", demotes, seen)
		}
	}
}

func TestWithoutAnInterfaceMembersAreNeitherDrawnNorChanged(t *testing.T) {
	for _, works := range []bool{false, true} {
		ability := faultspec.Ability{Name: schedule.Membership, Why: "no interface"}
		if works {
			ability.How = "its own interface"
		}
		survey := schedule.Survey{"n1": {ability}}
		step := Step{Duration: time.Second, Fault: "remove"}
		if err := survey.Check(Schedule{Steps: []Step{step}}); (err == nil) != works {
			t.Errorf("works %v: a step gives %v", works, err)
		}
		random := Schedule{Random: []schedule.RandomSteps{{From: []string{"membership"}, Interval: time.Second}}}.
			Expand(schedule.Circumstances{Nodes: fiveNodes, TimeLimit: 20 * time.Second, Works: survey.Works})
		if (len(random.Steps) > 0) != works {
			t.Errorf("works %v: %d steps are random", works, len(random.Steps))
		}
	}
	e := newInjector(Config{Nodes: fiveNodes, Processes: map[string]clusters.Process{"n1": {Data: "data"}}}, nil)
	for _, name := range schedule.FaultsIn("membership") {
		fault := faultOf(Planned{Fault: name})
		planned := Planned{Nodes: fiveNodes[:1], Params: fault.About().WithDefaults(nil)}
		if _, err := fault.Inject(t.Context(), e, planned); err == nil || !strings.Contains(err.Error(), "has no interface") {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := fault.Heal(t.Context(), e, planned); err != nil {
			t.Errorf("%s: its heal: %v", name, err)
		}
	}
}
