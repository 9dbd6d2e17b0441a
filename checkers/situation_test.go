package checkers

import (
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

func TestASituationHasTheFaultsAndLeadersOfItsTime(t *testing.T) {
	const s = time.Second
	led := func(at time.Duration, node, role string, term uint64) histories.Event {
		return histories.Event{Time: at, Process: histories.Observer, Type: histories.Info, Node: node, Status: &histories.Status{Up: true, Role: role, Term: term}}
	}
	details := map[string]string{"pause": "n1", "disk": "full at n1"} // a recording from elsewhere may have none
	fault := func(at time.Duration, id int, name string, phase histories.Phase) histories.Event {
		return histories.Event{Time: at, Process: histories.Nemesis, Type: histories.Info, F: name, Fault: &histories.Fault{ID: id, Name: name, Phase: phase, Nodes: []string{"n1"}, Detail: details[name]}}
	}
	run := &Run{History: []histories.Event{
		fault(1*s, 1, "kill", histories.TookEffect), led(1*s, "n1", "leader", 2), fault(2*s, 1, "kill", histories.Healed),
		led(3*s, "n1", "follower", 3), led(3*s, "n2", "leader", 3), fault(4*s, 2, "pause", histories.TookEffect),
		led(6*s, "n2", "follower", 4), led(6*s, "n3", "leader", 4), fault(7*s, 2, "pause", histories.Healed),
		fault(8*s, 3, "disk", histories.TookEffect), led(9*s, "n1", "leader", 5),
		{Time: 30 * s, Process: histories.Observer, Type: histories.Info, F: histories.Lost, Node: "n3", Error: "its agent", Since: 25 * s},
	}}
	for _, test := range []struct {
		from, to        time.Duration
		faults, leaders []string
	}{
		{5 * s, 7 * s, []string{"pause n1 (from 4.000 s to 7.000 s)"}, []string{"n2 in term 3", "n3 in term 4, seen at 6.000 s"}},
		{4500 * time.Millisecond, 5 * s, []string{"pause n1 (from 4.000 s on)"}, []string{"n2 in term 3"}},
		{1500 * time.Millisecond, 2500 * time.Millisecond, []string{"kill n1 (from 1.000 s to 2.000 s)"}, []string{"n1 in term 2"}},
		{0, 500 * time.Millisecond, nil, nil},
		{10 * s, 20 * s, []string{"disk full at n1 (from 8.000 s on)"}, []string{"n1 in term 5", "n3 in term 4"}},
		{26 * s, 27 * s, []string{"disk full at n1 (from 8.000 s on)", "lost by the harness: n3 (its agent) (from 25.000 s on)"}, []string{"n1 in term 5", "n3 in term 4"}},
	} {
		got := SituationOf(run, test.from, test.to)
		if !slices.Equal(got.Faults, test.faults) || !slices.Equal(got.Leaders, test.leaders) {
			t.Errorf("from %s to %s: %q, %q", test.from, test.to, got.Faults, got.Leaders)
		}
	}
}

func TestAFaultWhoseHealingHasBegunIsNotSaidToGoOn(t *testing.T) {
	kill := func(at time.Duration, phase histories.Phase) histories.Event {
		fault := &histories.Fault{ID: 1, Name: "kill", Phase: phase, Nodes: []string{"n1"}}
		return histories.Event{Time: at * time.Second, Process: histories.Nemesis, Fault: fault}
	}
	run := &Run{History: []histories.Event{kill(1, histories.TookEffect), kill(3, histories.Heal), kill(9, histories.Healed)}}
	for at, want := range map[time.Duration]string{
		2: "kill n1 (from 1.000 s on)", 4: "kill n1 (from 1.000 s until its healing, which began at 3.000 s)",
	} {
		if got := SituationOf(run, 0, at*time.Second).Faults; !slices.Equal(got, []string{want}) {
			t.Errorf("at %d s: got %q, want %q", at, got, want)
		}
	}
}
