//go:build linux

package nemesis

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestHeldMessagesAndClientsAreReleasedAtAnElection(t *testing.T) {
	f := newFixture(t, 3)
	n := f.nemesis(Step{Fault: "hold", Duration: time.Hour},
		// Its probes must not wait for the held links.
		Step{Fault: "partition", Duration: time.Millisecond, Params: map[string]string{"kind": "links", "pairs": "n2>n3"},
			When: &schedule.Trigger{State: schedule.Leaderless}})
	talk := dialTest(t, f.Dial("n2", "n1", "peer"))
	over := make(chan error, 1)
	go func() { over <- n.Run(t.Context()) }()
	eventually(t, "the messages are held", func() bool { return slices.Contains(f.recorded.phases(1), histories.TookEffect) })
	talk.say("old")
	released := make(chan struct{})
	go func() { n.AwaitRelease(t.Context(), "n1"); close(released) }()
	n.AwaitRelease(t.Context(), "n2") // the clients of other nodes continue
	eventually(t, "the partition is healed", func() bool {
		n.Observe(schedule.Event{Node: "n1", State: schedule.Leaderless})
		return slices.Contains(f.recorded.phases(2), histories.Healed)
	})
	if talk.hears("old", 50*time.Millisecond) || wait.Closed(released) {
		t.Fatal("a message or a request was not held")
	}
	n.Observe(schedule.Event{Node: "n2", State: schedule.Elected})
	if <-released; !talk.hears("old", patience) {
		t.Error("the held message was lost")
	}
	if err := <-over; err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	expectPhases(t, f.recorded, 2, injectedAndHealed...)
}

func TestWithoutAnySourceEachNodeIsTakenForTheLeaderInTurn(t *testing.T) {
	registerOthers()
	synctest.Test(t, func(t *testing.T) {
		var steps []Step
		for i := range time.Duration(4) {
			steps = append(steps, Step{At: i * time.Hour, Duration: time.Second, Fault: "quick", Target: schedule.Leader})
		}
		log := &recorded{}
		n := New(Config{
			Nodes: []string{"n1", "n2", "n3"}, Schedule: Schedule{Steps: steps}, Log: log,
			Leader: func(context.Context) (string, bool) { return "", false }, InTurn: func() bool { return true },
		})
		if err := n.Run(t.Context()); err != nil {
			t.Fatal(err)
		}
		var targets []string
		for id := 1; id <= 4; id++ {
			fault := log.phase(t, id, histories.TookEffect).Fault
			targets = append(targets, strings.Join(fault.Nodes, ",")+fault.Leader) // the history must not claim a guess
		}
		if got := strings.Join(targets, " "); got != "n1 n2 n3 n1" {
			t.Errorf("targets %s", got)
		}
	})
}
