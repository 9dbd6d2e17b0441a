package faults

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestAStepAfterRecoveryPostponesTheLaterOnes(t *testing.T) {
	first := []string{"1s kill n1 ", "3s start n1"}
	for name, c := range map[string]struct {
		recoveredAt time.Duration // 0: never
		want        []string
	}{
		"a cluster that recovers": {
			5*time.Second - poll/2, append(first, "5s kill n2 ", "6s start n2", "7s kill n3 ", "8s start n3"),
		},
		"a cluster that is stuck": {0, first},
	} {
		p := newPrograms(t)
		cluster := p.cluster()
		var await func()
		var ended error
		cluster.Procedures.Go = func(f func()) { await = f }
		cluster.AwaitRecovery = func(ctx context.Context) { ended = ctx.Err() }
		n := New(schedule.Schedule{Steps: []schedule.Step{
			{At: time.Second, Duration: 2 * time.Second, Fault: "kill", Target: "n1"},
			{At: 2 * time.Second, Duration: time.Second, Fault: "kill", Target: "n2", AfterRecovery: true},
			{At: 4 * time.Second, Duration: time.Second, Fault: "kill", Target: "n3"},
		}}, cluster, func(histories.Event) {})
		p.until(n, 3*time.Second-poll)
		if await != nil {
			t.Errorf("%s: the recovery is awaited during the step before", name)
		}
		if c.recoveredAt > 0 {
			p.until(n, c.recoveredAt)
			await()
		}
		p.until(n, time.Minute)
		n.HealAll(time.Minute)
		if c.recoveredAt == 0 {
			await()
		}
		if diff := cmp.Diff(c.want, p.log); diff != "" || (ended != nil) != (c.recoveredAt == 0) {
			t.Errorf("%s: the wait ended with %v (-want +got)\n%s", name, ended, diff)
		}
	}
}
