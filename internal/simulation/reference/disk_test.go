package reference

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/raftnode/files/crashfs"
	"github.com/capsize-raft/capsize/workloads/register"
)

func TestAFaultOfTheDiskCountsOnlyIfItAffectsAnOperation(t *testing.T) {
	type params = map[string]string
	for _, c := range []struct {
		params          params
		affects, blocks bool
	}{
		{params{"kind": "slow", "delay": "10s", "files": "*.wal"}, true, true},
		{params{"kind": "slow", "delay": "10s", "files": "*.other"}, false, false},
		{params{"kind": "stall", "on": "write"}, true, true},
		{params{"kind": "stall", "after": "1000000"}, false, false},
		{params{"kind": "short"}, true, false},
	} {
		o := optionsFor(1, registers(t, register.Usual), 5*time.Second)
		o.Schedule = schedule.Schedule{Steps: []schedule.Step{
			{At: time.Second, Duration: 3 * time.Second, Fault: "disk", Target: "all", Params: c.params},
		}}
		r := Run(t.Context(), o)
		affects := false
		blocks := true
		for _, e := range r.Events {
			if e.Fault != nil && e.Fault.Phase == histories.TookEffect {
				affects = true
				if proof := e.Fault.Proof[0]; !strings.Contains(proof, "have affected") || strings.Contains(proof, " 0 ") {
					t.Errorf("%v: the evidence is %q", c.params, proof)
				}
			}
			if e.Type == histories.OK && e.F == "write" && e.Time > 2*time.Second && e.Time < 4*time.Second {
				blocks = false
			}
		}
		if affects != c.affects || blocks != c.blocks || r.Broken != "" {
			t.Errorf("%v: took effect: %v, blocked the writes: %v %s", c.params, affects, blocks, r.Broken)
		}
	}
}

func TestARateOfReadsHoldsUpTheNextSyncInVirtualTime(t *testing.T) {
	c := &cluster{random: rand.New(rand.NewPCG(1, 0))}
	d := &badDisk{FS: crashfs.New(1), cluster: c}
	d.WriteFile("data/file", make([]byte, 3000))
	d.set([]faultspec.Rule{{On: faultspec.OnRead, Effect: faultspec.EffectDelay, Rate: 1000}})
	for range 2 {
		began := c.now
		_, err := d.ReadFile("data/file")
		synced := false
		d.syncLogAfter(0, func() { synced = true })
		c.runUntil(time.Hour, func() bool { return synced })
		if took := (c.now - began).Round(time.Millisecond); err != nil || took != 3*time.Second {
			t.Errorf("it took %s; %v", took, err)
		}
	}
}
