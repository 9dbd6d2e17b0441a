package harness

import (
	"fmt"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/subject"
)

func TestTheElectionTimeoutSetsThePace(t *testing.T) {
	setting := func(name string, values ...string) explore.Setting {
		return explore.Setting{Name: name, Values: values}
	}
	for _, c := range []struct {
		settings []explore.Setting
		want     string
	}{
		{[]explore.Setting{setting("election-timeout", "1s", "250ms")}, "[[1 0.25]]"},
		{[]explore.Setting{setting("snapshot", "8", "2"), setting("tick-milliseconds", "50", "100")}, "[[] [1 2]]"},
		{[]explore.Setting{setting("election-timeout-max", "4", "2"), setting("election-timeout-min", "2", "1")}, "[[1 0.5] []]"},
		{[]explore.Setting{setting("election-timeout", "1s", "250"), setting("tick", "", "5")}, "[[] []]"},
		{[]explore.Setting{setting("election-timeout", "0", "5s"), setting("tick", "5", "-1")}, "[[] []]"},
	} {
		addPace(c.settings)
		if got := fmt.Sprint(lists.Map(c.settings, func(s explore.Setting) []float64 { return s.Pace })); got != c.want {
			t.Errorf("%v: want %s", c.settings, c.want)
		}
	}
}

func TestWithItsOwnHeartbeatTheElectionTimeoutOfEtcdCanBeSetButIsNotDrawn(t *testing.T) {
	plan := DefaultPlan()
	plan.System, plan.NodeArgs = "etcd", []string{"--heartbeat-interval=100"}
	if space, err := Space(&plan); err != nil || len(space.Settings) != 1 || space.Settings[0].Name != "snapshot-count" {
		t.Errorf("%v, %v", space.Settings, err)
	}
	plan.Settings = []string{"election-timeout=2000"}
	if err := mustResolve(t, plan).validateSettings(); err != nil {
		t.Error(err)
	}
}

// subjectOf returns what a search knows about a plan without building its system.
func subjectOf(t *testing.T, plan Plan) *subject.Subject {
	t.Helper()
	s := new(subject.Subject)
	if err := mustResolve(t, plan).describeSpace(&s.Described); err != nil {
		t.Fatal(err)
	}
	s.System = s.Described.Space
	return s
}

func TestASearchDrawsTheWatchesAndDeletesThatASystemHas(t *testing.T) {
	for _, c := range []struct {
		file string
		set  []string
		want string
	}{
		{"etcd.yaml", nil, "watches true, deletes true"},
		{"etcd.yaml", []string{"deletes"}, "watches true, deletes false"},
		{"bully/bully.yaml", nil, "watches false, deletes false"},
	} {
		plan := DefaultPlan()
		plan.System, plan.SystemFile = "command", "../docs/examples/"+c.file
		s := subjectOf(t, plan)
		var watches, deletes bool
		for seed := range uint64(20) {
			drawn, _ := s.Draw(plan, seed, s.System, plankey.SetOf(func(key string) bool { return slices.Contains(c.set, key) }))
			watches = watches || drawn.Workload == "watch"
			deletes = deletes || drawn.Deletes
		}
		if got := fmt.Sprintf("watches %v, deletes %v", watches, deletes); got != c.want {
			t.Errorf("%s with %v set: %s", c.file, c.set, got)
		}
	}
}

func TestEtcdVariesOnlyTheSettingsThatItsReleaseHas(t *testing.T) {
	for _, c := range []struct {
		cluster, version string
		has              bool
	}{
		{"local", "", false}, {"local", "v3.5.17", false}, {"local", "v3.6.0", true},
		{"virtual", "", true}, {"virtual", "v3.5.17", false},
	} {
		settings, err := systemsByName.get("etcd").Vary(&Plan{System: "etcd", Cluster: c.cluster, SystemVersion: c.version})
		if err != nil || (settings["snapshot-catchup-entries"] != nil) != c.has || settings["snapshot-count"] == nil {
			t.Errorf("%+v: %v, %v", c, settings, err)
		}
	}
}
