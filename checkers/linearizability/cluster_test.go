package linearizability

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func TestOnlyAReadAfterAWaitProvesALossOrADivergence(t *testing.T) {
	reads := func(values ...string) string {
		return "p1 n1 read\np1 ok " + values[0] + "\np2 n2 read\np2 ok " + values[1] + "\n"
	}
	written := "p1 n1 write 1\np1 ok\np1 n1 write 2\np1 ok\n"
	lost, diverged := written+reads("1", "1")+"wait\n"+reads("1", "1"), written+reads("2", "1")+"wait\n"+reads("2", "1")
	partition := func(phase histories.Phase, at time.Duration) histories.Event {
		return histories.Event{Process: histories.Nemesis, Type: histories.Info, Time: at, Fault: &histories.Fault{Phase: phase}}
	}
	for name, c := range map[string]struct {
		history string
		faults  []histories.Event
		want    checkers.Anomaly
	}{
		"lost":                    {lost, nil, checkers.LostWrite},
		"diverged":                {diverged, nil, checkers.DivergedReplica},
		"old without a wait":      {strings.Replace(lost, "wait\n", "", 1), nil, checkers.StaleRead},
		"differ without a wait":   {strings.Replace(diverged, "wait\n", "", 1), nil, checkers.StaleRead},
		"caught up":               {written + reads("2", "1") + "wait\n" + reads("2", "2"), nil, checkers.StaleRead},
		"one node was read again": {written + reads("1", "1") + "wait\np1 n1 read\np1 ok 1", nil, checkers.StaleRead},
		"still partitioned":       {diverged, []histories.Event{partition(histories.TookEffect, 0)}, checkers.StaleRead},
		"healed just before": {
			diverged, []histories.Event{partition(histories.TookEffect, 0), partition(histories.Healed, 4*time.Second)},
			checkers.StaleRead,
		},
	} {
		events := script(t, c.history)
		for _, e := range c.faults {
			e.Index = len(events)
			events = append(events, e)
		}
		result := ofRegisters().Check(t.Context(), &checkers.Run{History: events})
		if got := checkers.Find[*checkers.LinearizabilityEvidence](result).Violations[0].Anomaly; got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestAWriteIsLostIfOnlyTheLeaderAnswersReadsAndLacksIt(t *testing.T) {
	const reads = "p1 n1 read\np1 ok\np2 n2 read\np2 ok\n"
	for passedOn, want := range map[bool]checkers.Anomaly{true: checkers.LostWrite, false: checkers.StaleRead} {
		events := script(t, "p1 n1 write 1\np1 ok\n"+reads+"wait\n"+reads)
		for i := range events[2:] {
			e := &events[2+i]
			e.Final = true
			if e.Type == histories.OK || !passedOn {
				e.Node = "n1"
			}
		}
		result := ofRegisters().Check(t.Context(), &checkers.Run{Nodes: []string{"n1", "n2"}, History: events})
		if got := checkers.Find[*checkers.LinearizabilityEvidence](result).Violations[0].Anomaly; got != want {
			t.Errorf("n2 passed its reads on: %t: %s, want %s", passedOn, got, want)
		}
	}
}

func TestADivergedReplicaIsTheNodeThatLacksTheValueInTheEnd(t *testing.T) {
	const staleOnN2 = "p1 n1 write 1\np1 ok\np1 n1 write 2\np1 ok\np2 n2 read\np2 ok 1\nwait\n"
	for want, lastReads := range map[string]string{
		" on n1": "p1 n1 read\np1 ok 1\np2 n2 read\np2 ok 2\n",
		" on n2": "p1 n1 read\np1 ok 2\np2 n2 read\np2 ok 1\n",
	} {
		result := ofRegisters().Check(t.Context(), &checkers.Run{History: script(t, staleOnN2+lastReads)})
		f := checkers.Conflicts(result)[0].Finding()
		if f.Name != "Diverged replica" || f.Place != want {
			t.Errorf("got %s%s, want a diverged replica%s", f.Name, f.Place, want)
		}
	}
}

func TestSeveralNodesAreNotBlamedForLackingAWriteThatWasNeverAcknowledged(t *testing.T) {
	const reads = "p2 n3 read\np2 ok 2\np3 n1 read\np3 ok 1\np4 n2 read\np4 ok 1\n"
	for result, want := range map[string]string{"ok": " on n1 and n2", "info": " of key k17"} {
		history := script(t, "p1 n1 write 1\np1 ok\np1 n1 write 2\np1 "+result+"\n"+reads+"wait\n"+reads)
		f := checkers.Conflicts(ofRegisters().Check(t.Context(), &checkers.Run{History: history}))[0].Finding()
		if f.Name != "Diverged replica" || f.Place != want {
			t.Errorf("the write ends as %s: got %s%s, want a diverged replica%s", result, f.Name, f.Place, want)
		}
	}
}
