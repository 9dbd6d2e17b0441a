package deploy

import (
	"context"
	"reflect"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/systems"
)

// changeable is a system whose members can be changed.
type changeable struct{ systems.Membership }

func TestTheNemesisHasEverythingThatPlanAndSystemSay(t *testing.T) {
	d := deployed(t, Plan{ReadyLimit: time.Hour, Seed: 7}, alone{}, silent{})
	d.Controller = new(control.Controller)
	d.schedule = nemesis.Schedule{Seed: 7}
	d.Can = systems.Capabilities{
		Membership: changeable{}, AdminTimeout: time.Minute,
		Clock:      func(context.Context, clusters.Cluster, string) (time.Time, error) { return time.Time{}, nil },
		Maintain:   func(context.Context, clusters.Cluster, string) error { return nil },
		Failpoints: func(clusters.Cluster, string) string { return "" },
	}
	d.releases = new(releases)
	d.plan.Known = known.List{{Kind: known.Crash, Match: "a bug"}}
	d.Phases = d.newPhases()
	d.Phases.Env.Traits.DiskErrorsNeedRestart = true
	config := d.nemesisConfig()
	if config.ReadyLimit != time.Hour {
		t.Errorf("a node that was restarted may take %s, want the plan's hour", config.ReadyLimit)
	}
	for field, value := range reflect.ValueOf(config).Fields() {
		if value.IsZero() && field.Name != "Feed" { // Only the nemesis of the later steps gets it.
			t.Errorf("%s is not set", field.Name)
		}
	}
}
