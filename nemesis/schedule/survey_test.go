package schedule_test

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	. "github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestASurveyTellsWhatWorksAndWhyNot(t *testing.T) {
	can := faultspec.Ability{Name: faultspec.Partitions, How: "nftables"}
	cannot := faultspec.Ability{Name: faultspec.Partitions, Why: "it takes CAP_NET_ADMIN"}
	partition := about("partition")
	for name, c := range map[string]struct {
		survey Survey
		want   Support
	}{
		"all can":     {Survey{"n1": {can}, "n2": {can}}, Support{Works: true, How: "nftables"}},
		"one cannot":  {Survey{"n1": {can}, "n2": {cannot}}, Support{Lack: faultspec.MachineLacks, Why: "it takes CAP_NET_ADMIN"}},
		"an old one":  {Survey{"n1": {}}, Support{Lack: faultspec.MachineLacks, Why: `its agent does not know the ability "partitions"`}},
		"two reasons": {Survey{"n1": {cannot}, "n2": {{Name: faultspec.Partitions, Why: "no kernel"}}}, Support{Lack: faultspec.MachineLacks, Why: "n1: it takes CAP_NET_ADMIN; n2: no kernel"}},
	} {
		if got := c.survey.Support(partition, partition.WithDefaults(nil)); got != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
	schedule := Schedule{Random: []RandomSteps{{From: []string{"partition", "kill"}}}, Steps: []Step{{Fault: "pause"}, {Fault: "partition"}}}
	survey := Survey{"n1": {cannot}}
	if err := survey.Check(schedule); err == nil || !strings.Contains(err.Error(), `schedule step 2: fault: invalid value "partition": want a fault that this cluster supports`) {
		t.Error(err)
	}
	if err := (Survey{"n1": {can}}).Check(schedule); err != nil {
		t.Error(err)
	}
	if missing := survey.Missing(schedule); len(missing) != 1 || missing[0] != "partition: it takes CAP_NET_ADMIN" {
		t.Error(missing)
	}
	drawn := Schedule{Seed: 1, Random: []RandomSteps{{From: []string{"partition", "kill"}, Interval: 2 * time.Second}}}.Expand(Circumstances{Nodes: names(5), TimeLimit: time.Minute, Works: survey.Works})
	if len(drawn.Steps) == 0 || survey.Check(drawn) != nil {
		t.Errorf("%+v", drawn)
	}
}

func TestASurveyWithoutAnAbilityRefusesWhatNeedsIt(t *testing.T) {
	survey := Survey{"n1": {{Name: faultspec.LimitIO, How: "cgroup"}, {Name: faultspec.LimitCPU, How: "cgroup"}}}
	lacking := survey.Without(faultspec.LimitIO, "the disk is covered")
	if support := lacking.Support(about("io"), nil); support.Works || support.Why != "the disk is covered" {
		t.Errorf("io: %+v", support)
	}
	if support := lacking.Support(about("cpu"), nil); !support.Works {
		t.Errorf("cpu: %+v", support)
	}
	if support := survey.Support(about("io"), nil); !support.Works {
		t.Errorf("the survey itself has changed: %+v", support)
	}
}

func TestAScheduleNeedsWhatItsStepsAndItsDrawsDo(t *testing.T) {
	for name, c := range map[string]struct {
		schedule Schedule
		needs    bool
	}{
		"nothing":               {Schedule{}, false},
		"other steps":           {Schedule{Steps: []Step{{Fault: "kill"}, {Fault: "file"}}}, false},
		"a step":                {Schedule{Steps: []Step{{Fault: "kill"}, {Fault: "kill-at"}}}, true},
		"a draw of the package": {Schedule{Random: []RandomSteps{{From: []string{"disk"}}}}, true},
		"a draw of all":         {Schedule{Random: []RandomSteps{{From: []string{"all"}}}}, true},
		"another draw":          {Schedule{Random: []RandomSteps{{From: []string{"kill", "clock"}}}}, false},
	} {
		if got := c.schedule.Needs(agent.Disks); got != c.needs {
			t.Errorf("%s: %t", name, got)
		}
	}
}
