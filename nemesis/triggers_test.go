//go:build linux

package nemesis

import (
	"context"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestAStepBeginsAndEndsAtEvents(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 2)
	n := f.nemesis(Step{
		Duration: time.Minute, Fault: "pause", Target: schedule.Origin,
		When: &schedule.Trigger{State: schedule.Elected}, Until: &schedule.Trigger{State: schedule.Leaderless},
	})
	ended := make(chan error)
	go func() { ended <- n.Run(t.Context()) }()
	for len(n.Active()) == 0 {
		n.Observe(schedule.Event{Node: "n1", State: schedule.TwoLeaders}) // another event
		n.Observe(schedule.Event{Node: "n2", State: schedule.Elected})
		time.Sleep(time.Millisecond)
	}
	for over := false; !over; {
		n.Observe(schedule.Event{Node: "n2", State: schedule.Leaderless})
		select {
		case err := <-ended:
			over = true
			if err != nil {
				t.Error(err)
			}
		case <-time.After(time.Millisecond):
		}
	}
	expectPhases(t, f.recorded, 1, histories.Inject, histories.TookEffect, histories.Heal, histories.Healed)
	healed := f.recorded.phase(t, 1, histories.Healed).Fault
	if !slices.Equal(healed.Nodes, []string{"n2"}) || !slices.Contains(healed.Proof, "healed at the event: state leaderless") {
		t.Errorf("%+v", healed)
	}
}

// logFunc is a log that calls a function.
type logFunc func(histories.Event)

func (f logFunc) Record(e histories.Event) histories.Event { f(e); return e }

func TestAnEventDuringTheInjectionEndsAStep(t *testing.T) {
	registerOthers()
	synctest.Test(t, func(t *testing.T) {
		var n *Nemesis
		until := schedule.Trigger{State: schedule.Leaderless}
		n = New(Config{
			Schedule: Schedule{Steps: []Step{{Duration: time.Hour, Fault: "quick", Target: "n1", Until: &until}}},
			Nodes:    []string{"n1"}, Leader: func(context.Context) (string, bool) { return "", false },
			Log: logFunc(func(e histories.Event) {
				if e.Fault.Phase == histories.Inject {
					n.Observe(schedule.Event{Node: "n1", State: schedule.Leaderless})
				}
			}),
		})
		began := time.Now()
		if err := n.Run(t.Context()); err != nil || time.Since(began) >= time.Hour {
			t.Errorf("ended after %s, %v", time.Since(began), err)
		}
	})
}

func TestAnEventEndsNoStepThatIsKeptAndNoOtherBegins(t *testing.T) {
	registerOthers()
	for _, kept := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			log := &recorded{}
			n := New(Config{Nodes: []string{"n1"}, Log: log, Schedule: Schedule{Steps: []Step{
				{Duration: time.Hour, Fault: "quick", Target: "n1", Until: &schedule.Trigger{State: schedule.Leaderless}},
				{At: 2 * time.Minute, Duration: time.Second, Fault: "quick", Target: "n1"},
			}}})
			ctx, end := context.WithCancel(t.Context())
			ended := make(chan error)
			go func() { ended <- n.Run(ctx) }()
			time.Sleep(time.Minute)
			if kept {
				n.KeepActive()
			}
			n.Observe(schedule.Event{Node: "n1", State: schedule.Leaderless})
			time.Sleep(2 * time.Hour)
			if active := n.Active(); (len(active) == 1) != kept || (len(log.phases(2)) == 0) != kept {
				t.Errorf("kept: %t, active: %s, the second step: %s", kept, active, log.phases(2))
			}
			end()
			if err := <-ended; err != nil {
				t.Error(err)
			}
			expectPhases(t, log, 1, injectedAndHealed...)
		})
	}
}

func TestAStepWithoutItsEventIsMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &recorded{}
		step := Step{Duration: time.Minute, Fault: "pause", When: &schedule.Trigger{State: schedule.TwoLeaders}}
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if err := New(Config{Nodes: []string{"n1"}, Log: log, Schedule: Schedule{Steps: []Step{step}}}).Run(ctx); err != nil {
			t.Error(err)
		}
		expectPhases(t, log, 1, histories.Missed)
	})
}

func TestAStepBeginsAtALineOfALog(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 2)
	n := f.nemesis(Step{Duration: short, Fault: "pause", Target: schedule.Origin, When: &schedule.Trigger{Log: "election won"}})
	ended := make(chan error)
	go func() { ended <- n.Run(t.Context()) }()
	log, err := os.OpenFile(n.config.Processes["n2"].Log, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = log.Close() }()
	for over := false; !over; {
		if _, err := log.WriteString("election won: term=2\n"); err != nil { // again, since only later lines count
			t.Fatal(err)
		}
		select {
		case err := <-ended:
			over = true
			if err != nil {
				t.Error(err)
			}
		case <-time.After(logPoll):
		}
	}
	expectPhases(t, f.recorded, 1, histories.Inject, histories.TookEffect, histories.Heal, histories.Healed)
	if nodes := f.recorded.phase(t, 1, histories.TookEffect).Fault.Nodes; !slices.Equal(nodes, []string{"n2"}) {
		t.Errorf("paused %s", nodes)
	}
}
