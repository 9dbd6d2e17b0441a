package service

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

// The group a on n1 to n3 serves all the time. The group b does not, and has n3 to n5.
func TestADeadGroupDoesNotHideBehindALiveOne(t *testing.T) {
	const withoutN5 = "n1>n5 n2>n5 n3>n5 n4>n5 n5>n1 n5>n2 n5>n3 n5>n4"
	for name, c := range map[string]struct {
		happens  func(o *checktest.Outage)
		violated string
	}{
		"a member is isolated": {func(o *checktest.Outage) { o.Injects(2, 1, "partition", withoutN5, "n5"); o.Clients(3, 30) }, "b"},
		"two other nodes and a member are paused": {func(o *checktest.Outage) {
			o.Injects(2, 1, "pause", "", "n1", "n2", "n5")
			o.Clients(3, 30)
		}, "b"},
		"two members are paused":  {func(o *checktest.Outage) { o.Injects(2, 1, "pause", "", "n4", "n5"); o.Clients(3, 30) }, ""},
		"it is asked only seldom": {func(o *checktest.Outage) { o.Clients(3, 4); o.Clients(25, 26) }, ""},
	} {
		o := &checktest.Outage{Nodes: []string{"n1", "n2", "n3", "n4", "n5"}}
		o.Reports(0, "n1", "a", "leader", 1, "n1", "n2", "n3")
		o.Reports(0, "n3", "b", "leader", 1, "n3", "n4", "n5")
		o.InGroup("a", func() { o.Clients(1, 30, o.Nodes...) })
		o.InGroup("b", func() { c.happens(o) })
		result, _ := judged(o, t, &QuorumServes{Bound: 10 * time.Second})
		checktest.WantGroup(t, name, result, c.violated)
	}
}

func TestANodeMustAnswerTheFinalReadsOfEachOfItsGroups(t *testing.T) {
	for members, violated := range map[string]string{"n1 n2": "b", "n1": ""} {
		o := &checktest.Outage{Nodes: []string{"n1", "n2"}}
		o.Reports(0, "n1", "b", "leader", 1, strings.Fields(members)...)
		o.InGroup("a", func() { o.Asks("n1", 1, 1.1, histories.OK, true); o.Asks("n2", 1.1, 1.2, histories.OK, true) })
		o.InGroup("b", func() { o.Asks("n1", 1.2, 1.3, histories.OK, true); o.Asks("n2", 1.3, 11, histories.Info, true) })
		o.At(12, histories.Event{Process: histories.Observer, F: histories.Probed, Key: histories.WriteHealed, Group: "b"})
		result := (&Liveness{Bound: 10 * time.Second}).Check(t.Context(), &checkers.Run{Nodes: o.Nodes, History: o.Events})
		checktest.WantGroup(t, members, result, violated)
	}
}
