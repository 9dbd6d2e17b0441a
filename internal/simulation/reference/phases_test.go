package reference

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/load"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/run/simulated"
	"github.com/capsize-raft/capsize/internal/systems/raftnode"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads/register"
)

// brokenProbes is a client that hides values or refuses writes once the workload has begun.
type brokenProbes struct {
	*probeClient
	bug string
}

func (b brokenProbes) Get(ctx context.Context, key string) (histories.Reply, error) {
	reply, err := b.probeClient.Get(ctx, key)
	if b.bug == "forgets-idle-group" {
		reply.Value = histories.Nil
	}
	return reply, err
}

func (b brokenProbes) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	if b.bug == "ends-read-only" && b.cluster.now > 0 {
		return histories.Reply{}, histories.Definite(errors.New("read-only"))
	}
	return b.probeClient.Put(ctx, key, value)
}

// The bugs and their titles are those of the table in ci/kinds.
func TestTheHealedClusterIsProbedAsInEveryKindOfRun(t *testing.T) {
	groups := raftnode.Groups(3)
	for bug, want := range map[string]string{
		"none":               "",
		"forgets-idle-group": "A write from before the faults was lost",
		"ends-read-only":     "No write was accepted after healing",
	} {
		o := optionsFor(2, registers(t, register.Usual), 2*time.Second)
		o.Schedule = schedule.Schedule{}
		placed := probe.GroupsOf(groups, load.NewPlacement(groups, o.Seed, "register", 5))
		o.Groups = Groups{Count: placed.Count, Main: placed.Main, Of: placed.Of, Keys: placed.Keys}
		c := newCluster(o)
		c.warmUp()
		config := c.phases()
		config.Adapter = simulated.Adapter(func(node string) systems.KV {
			return brokenProbes{newProbeClient(c, node), bug}
		})
		events := c.test(config).Events
		c.stop()
		result := service.Probes(events)[0].Check(t.Context(), &checkers.Run{History: events})
		if result.Title != want || (result.Verdict == checkers.Valid) != (want == "") {
			t.Errorf("%s: %s: %s", bug, result.Verdict, result.Summary)
		}
	}
}

func TestTheProbesForLatentDamageOnlyAddEventsAndAcceptTheReferenceNode(t *testing.T) {
	run := func(faults []string) []histories.Event {
		o := optionsFor(2, registers(t, register.Usual), 3*time.Second)
		o.ProbeFaults = faults
		return Run(t.Context(), o).Events
	}
	without, with := run(nil), run(faultspec.ProbeFaults())
	states := slices.IndexFunc(without, func(e histories.Event) bool { return e.State != nil })
	if !reflect.DeepEqual(without[:states], with[:states]) {
		t.Error("the probes have changed an earlier event")
	}
	met := make(map[string]bool)
	for _, e := range with {
		if e.F == histories.Probed && e.Error != "" {
			t.Errorf("%s of %s: %s", e.Key, e.Node, e.Error)
		}
		met[e.Key] = e.F == histories.Probed
	}
	for _, key := range []string{
		histories.IdleCatchUp, histories.WriteAbsent, histories.WriteNeeding, histories.ReadsAgain,
		histories.WriteRestarted, histories.TransferEnds, histories.WriteChanged, histories.ChangeEnds,
		histories.LimitServes, histories.LimitKept,
	} {
		if !met[key] {
			t.Errorf("%s was not demanded", key)
		}
	}
}

func TestASlowDiskLeavesTimeForElectionsAfterHealing(t *testing.T) {
	c := newCluster(optionsFor(1, registers(t, register.Usual), time.Second))
	defer c.stop()
	election := time.Duration(c.conditions.election) * tick
	slow, fast := c.hosts[0], c.hosts[1]
	slow.sync = election
	fast.sync = time.Millisecond
	c.warmUp()
	c.test(c.phases())
	if slow.sync > election/8 || fast.sync != time.Millisecond {
		t.Errorf("the syncs take %s and %s with an election timeout of %s", slow.sync, fast.sync, election)
	}
}

func TestASlowDiskBecomesFasterOnlyInALongOutage(t *testing.T) {
	c := newCluster(optionsFor(1, registers(t, register.Usual), time.Second))
	defer c.stop()
	election := time.Duration(c.conditions.election) * tick
	slow := c.hosts[0]
	slow.sync = election
	c.now = time.Hour
	phasesCluster{c}.Observe(schedule.Event{State: schedule.Acknowledged})

	c.now += c.options.RecoveryLimit / 4
	slow.syncTime()
	if slow.sync != election {
		t.Errorf("after a short outage a sync takes %s, want %s", slow.sync, election)
	}
	c.now += c.options.RecoveryLimit / 2
	slow.syncTime()
	if slow.sync > election/8 {
		t.Errorf("after a long outage a sync takes %s, with an election timeout of %s", slow.sync, election)
	}
}
